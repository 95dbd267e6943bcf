"""Deletes of many keys in a member with a memory limit (docs/limits.md, "Large deletes").

The member runs in a cgroup where the test may make one, and its peak RSS is checked in any case.
The default is 250,000 keys and 192 MiB; STELE_PROCESS_SCALE=20 gives five million keys and 1 GiB.
usage: large_delete_test.py --server STELED [TEST...]"""

import os
import pathlib
import shutil
import sys
import tempfile
import time
import unittest

import wire_client
from etcdctl_cluster import SANITIZED
from members import Member, start_all
from memory_cgroup import MemoryCgroup
from waiting import eventually
from wire_client import WireClient, failure_of

SERVER = None
SCALE = float(os.environ.get("STELE_PROCESS_SCALE", "1"))
KEYS = round(250_000 * SCALE)
LIMIT_MIB = min(1024, round(192 * max(SCALE, 1)))
KEYS_PER_TXN = 5000
LEASE = 7
RANGE = dict(key=b"/big/", range_end=b"/big0")
DELETE = 1  # mvccpb.Event.DELETE
wire_client.PATIENCE_S = max(60, 25 * SCALE) * (4 if SANITIZED else 1)


def key_of(number):
    return b"/big/%032d" % number  # 37 bytes


class LargeDeleteTest(unittest.TestCase):
    hashes = set()  # HashKV after each delete of all keys, however it was made

    @classmethod
    def setUpClass(cls):
        """Fills one data directory, of which each test gets a copy."""
        directory = tempfile.TemporaryDirectory(prefix="stele-large-delete-")
        cls.addClassCleanup(directory.cleanup)
        cls.cgroup = None
        try:
            cls.cgroup = MemoryCgroup(LIMIT_MIB << 20)
            cls.addClassCleanup(cls.cgroup.remove)
        except OSError as error:
            print(f"no cgroup, only the peak RSS is checked: {error}", file=sys.stderr)
        cls.member = Member(SERVER, pathlib.Path(directory.name), "m0",
                            [f"--max-txn-ops={KEYS_PER_TXN}"])
        cls.addClassCleanup(cls.member.end)
        start_all([cls.member])
        client = WireClient(cls.member.address)
        client.call("Lease", "LeaseGrant", ID=LEASE, TTL=3600)
        for first in range(0, KEYS, KEYS_PER_TXN):
            client.txn(success=[dict(request_put=dict(key=key_of(n), value=b"value", lease=LEASE))
                                for n in range(first, min(KEYS, first + KEYS_PER_TXN))])
        cls.revision = client.put(b"/other", b"stays").header.revision
        client.close()
        cls.member.process.terminate()
        cls.member.process.wait(timeout=wire_client.PATIENCE_S)
        cls.data = cls.member.data_dir
        cls.filled = cls.data.rename(cls.data.parent / "filled")
        if cls.cgroup:
            cls.member.wrap = cls.cgroup.wrap
        else:  # the cache size that the member would derive from one
            cls.member.flags.append(f"--stele-cache-bytes={min(LIMIT_MIB // 4, 216) << 20}")

    def setUp(self):
        shutil.copytree(self.filled, self.data)
        self.addCleanup(shutil.rmtree, self.data)
        self.addCleanup(self.member.end)
        self.start()
        self.client.range(b"/other")
        self.began = time.monotonic()

    def start(self):
        self.member.start()
        self.client = WireClient(self.member.address)
        self.addCleanup(self.client.close)

    def is_running(self):
        return self.member.process.poll() is None

    def is_deleted(self):
        """Reads the first and the last key in one view; both exist, or neither."""
        read = self.client.start("KV", "Txn", success=[
            dict(request_range=dict(key=key_of(n), serializable=True)) for n in (0, KEYS - 1)])
        eventually(lambda: read.done() or not self.is_running(),
                   limit=wire_client.PATIENCE_S)
        self.assertTrue(self.is_running(), "the member has ended")
        counts = [each.response_range.count for each in read.result().responses]
        self.assertIn((counts, read.result().header.revision),
                      [([1, 1], self.revision), ([0, 0], self.revision + 1)])
        return counts == [0, 0]

    def expect_deleted(self):
        while not self.is_deleted():
            self.assertLess(time.monotonic() - self.began, wire_client.PATIENCE_S)
            time.sleep(0.1)
        seconds = time.monotonic() - self.began
        self.assertEqual(self.client.range(b"\0", range_end=b"\0", count_only=True).count, 1)
        old = self.client.range(key_of(KEYS // 2), revision=self.revision)
        self.assertEqual([(kv.value, kv.lease) for kv in old.kvs], [(b"value", LEASE)])
        self.hashes.add(self.client.call("Maintenance", "HashKV").hash)
        self.assertEqual(len(self.hashes), 1)
        process = pathlib.Path(f"/proc/{self.member.process.pid}")
        peak_mib = self.member.peak_kib() >> 10
        ticks = sum(map(int, (process / "stat").read_text().rpartition(")")[2].split()[11:13]))
        print(f"{KEYS} keys, {seconds:.1f} s, {ticks / os.sysconf('SC_CLK_TCK'):.1f} CPU seconds, "
              f"peak RSS {peak_mib} MiB ... ", end="", file=sys.stderr)
        if not SANITIZED:
            self.assertLess(peak_mib, LIMIT_MIB)

    def watch(self, **create):
        client = WireClient(self.member.address)
        self.addCleanup(client.close)
        watch = client.watch(**create)
        self.addCleanup(watch.cancel)
        self.assertTrue(next(watch).created)
        return watch

    def expect_events(self, responses, previous_value):
        seen = 0
        for response in responses:
            self.assertFalse(response.canceled, response.cancel_reason)
            events = response.events
            for position in {0, len(events) // 2, len(events) - 1}:
                event = events[position]
                self.assertEqual(
                    (event.type, event.kv.key, event.kv.mod_revision, event.prev_kv.value),
                    (DELETE, key_of(seen + position), self.revision + 1, previous_value))
            seen += len(events)
            if not response.fragment:
                break
        self.assertEqual(seen, KEYS)

    def test_range_with_watchers(self):
        watches = [self.watch(**RANGE) for _ in range(2)]
        single = self.watch(key=key_of(KEYS // 3))
        call = self.client.start("KV", "DeleteRange", **RANGE)
        self.addCleanup(call.cancel)
        self.assertEqual([event.kv.key for event in next(single).events], [key_of(KEYS // 3)])
        for watch in watches:
            self.expect_events([next(watch)], b"")
        self.expect_deleted()

    def test_transaction_with_a_watcher_of_fragments(self):
        watch = self.watch(**RANGE, fragment=True, prev_kv=True)
        call = self.client.start("KV", "Txn", success=[dict(request_delete_range=RANGE)])
        self.addCleanup(call.cancel)
        self.expect_events(watch, b"value")
        self.expect_deleted()

    def test_lease_revoke(self):
        call = self.client.start("Lease", "LeaseRevoke", ID=LEASE)
        self.addCleanup(call.cancel)
        self.expect_deleted()
        self.assertEqual(len(self.client.call("Lease", "LeaseLeases").leases), 0)

    def test_replay_after_kill(self):
        def tables():
            return set(self.data.glob("member/store/*/*.sst"))
        before = tables()
        written = set()

        def is_partly_durable():
            written.update(tables() - before)
            return len(written) > 6 + 2 * SCALE  # a flush writes up to four tables
        call = self.client.start("KV", "DeleteRange", **RANGE)
        eventually(lambda: self.is_deleted() or is_partly_durable(),
                   limit=wire_client.PATIENCE_S)
        self.member.end()
        call.cancel()
        self.began = time.monotonic()
        self.start()
        # gRPC may send the first call on the connection to the killed process.
        eventually(lambda: not self.is_running() or not failure_of(self.is_deleted),
                   limit=wire_client.PATIENCE_S)
        self.expect_deleted()


if __name__ == "__main__":
    if len(sys.argv) < 3 or sys.argv[1] != "--server":
        sys.exit(__doc__)
    SERVER = sys.argv[2]
    unittest.main(argv=sys.argv[:1] + sys.argv[3:], verbosity=2)
