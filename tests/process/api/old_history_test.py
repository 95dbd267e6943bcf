"""What some clients do to history must not reach others: watches that come back after a long time, and
transactions that change nothing. usage: old_history_test.py --server STELED"""

import collections
import pathlib
import sys
import tempfile
import time
import unittest

from etcdctl_cluster import IS_BENCHMARK
from members import Cluster
from wire_client import PATIENCE_S, WireClient, rpc

SERVER = None


class OldHistoryTest(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory(prefix="stele-history-")
        self.addCleanup(directory.cleanup)
        self.directory = pathlib.Path(directory.name)
        cluster = Cluster(SERVER, f"{directory.name}/run", members=1, flags=()).start()
        self.addCleanup(cluster.stop)
        self.client = WireClient(cluster.clients[0])
        self.addCleanup(self.client.close)

    def change(self, keys):
        """Puts these keys, 50 in a transaction."""
        puts = [rpc.RequestOp(request_put=rpc.PutRequest(key=key, value=b"v")) for key in keys]
        # With thousands of calls at once, the last would wait past the server's request timeout
        # on a slow machine.
        calls = collections.deque()
        for i in range(0, len(puts), 50):
            calls.append(self.client.start("KV", "Txn", success=puts[i:i + 50]))
            if len(calls) == 50:
                calls.popleft().result()
        for call in calls:
            call.result()

    def watch(self, **create):
        watch = self.client.watch(**create)
        self.addCleanup(watch.cancel)
        return watch

    def expect_live_events(self):
        began = time.monotonic()
        live = self.client.watch(key=b"live")
        self.assertTrue(next(live).created)
        for _ in range(10):
            self.client.put(b"live")
            self.assertEqual(next(live).events[0].kv.key, b"live")
        live.cancel()
        self.assertLess(time.monotonic() - began, 2 if IS_BENCHMARK else 60)

    def test_watches_of_quiet_keys_keep_nobody_waiting(self):
        """As after a restart of their member: each goes on from the last event it has seen."""
        self.change([b"busy %d" % (i % 50) for i in range(150_000)])
        for number in range(500):
            self.watch(key=b"quiet %d" % number, start_revision=2)
        self.expect_live_events()

    def test_watches_of_one_prefix_share_what_is_read(self):
        self.change([b"wide/%d" % i for i in range(2_000)])
        seen = self.client.put(b"wide/last").header.revision
        self.change([b"busy %d" % (i % 50) for i in range(150_000)])
        began = time.monotonic()
        watches = [self.watch(key=b"wide/", range_end=b"wide0", start_revision=seen + 1)
                   for _ in range(300)]
        self.client.put(b"wide/new")
        for watch in watches:
            self.assertTrue(next(watch).created)
            self.assertEqual(next(watch).events[0].kv.key, b"wide/new")
        self.assertLess(time.monotonic() - began, 2.5 if IS_BENCHMARK else 60)

    def test_transactions_that_change_nothing_leave_the_log(self):
        exists = rpc.Compare(key=b"none", target=rpc.Compare.VERSION, result=rpc.Compare.GREATER)
        put = rpc.RequestOp(request_put=rpc.PutRequest(key=b"none", value=bytes(1 << 20)))
        for _ in range(250):
            self.assertFalse(self.client.txn(compare=[exists], success=[put]).succeeded)

        def log_bytes():
            return sum(file.stat().st_size for file in self.directory.rglob("*.wal"))

        deadline = time.monotonic() + PATIENCE_S
        while log_bytes() > 200 << 20:
            self.assertLess(time.monotonic(), deadline, log_bytes())
            self.client.txn(compare=[exists], success=[put])


if __name__ == "__main__":
    SERVER = sys.argv[sys.argv.index("--server") + 1]
    unittest.main(argv=sys.argv[:1])
