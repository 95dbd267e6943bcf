"""A standby of 256 MiB beside an etcd whose responses are larger than that.

usage: small_standby_test.py --server STELED [--etcd ETCD] [TEST...]
"""

import grpc

from follow_case import HarmCase, start_steled, urls
from memory_cgroup import MemoryCgroup
from moving_case import main

LARGE = {"key": b"large/", "range_end": b"large0"}


class SmallStandbyTest(HarmCase):
    def setUp(self):
        super().setUp()
        try:
            cgroup = MemoryCgroup(256 << 20)
        except OSError as error:
            self.skipTest(f"no cgroup: {error}")
        self.addCleanup(cgroup.remove)
        (self.standby,) = self.prepare(
            1, [f"--follow={urls(self.source)}", "--follow-check-interval=2s"])
        self.standby.wrap = cgroup.wrap
        self.addCleanup(self.standby.end)
        start_steled(self.standby)
        self.await_equal()

    def await_equal(self):
        revision = self.etcd.revision()
        self.await_status([self.standby], "equal",
                          lambda status: status.get("equal_revision", 0) >= revision, 180)

    def test_it_catches_up_and_refuses_what_it_cannot_forward(self):
        self.standby.stop()
        for number in range(150):
            self.etcd.put(b"large/%d" % number, bytes(1_000_000))
        start_steled(self.standby)
        self.await_equal()
        with self.assertRaises(grpc.RpcError) as refusal:
            self.standby.call("KV", "DeleteRange", **LARGE, prev_kv=True)
        self.assertIn("may have taken effect", refusal.exception.details())
        self.assertEqual(self.standby.call("KV", "Range", **LARGE, count_only=True).count, 0)

    def test_one_large_revision_costs_one_snapshot(self):
        for number in range(500):
            self.etcd.put(b"large/%d/" % number + bytes(50_000), b"")
        self.await_equal()
        before = self.standby.log().count("copying a snapshot")
        self.etcd.call("KV", "DeleteRange", **LARGE)
        self.await_equal()
        self.standby.put(b"later")
        self.await_equal()
        self.assertEqual(self.standby.log().count("copying a snapshot"), before + 1)


if __name__ == "__main__":
    main()
