"""steled on a host that pauses it, resolves names slowly, or does not reserve disk blocks.

usage: host_faults_test.py --server STELED --preload LIBRARY [unittest arguments]
"""

import argparse
import os
import pathlib
import signal
import sys
import tempfile
import time
import unittest
import zlib
from unittest import mock

from members import Cluster, as_one_cluster
from shards import ShardLoader
from wire_client import WireClient

ARGUMENTS = argparse.Namespace()
RESERVE_BYTES = 4 << 20


def named_cluster(*arguments, **options):
    """The members know each other by a name that is slow to resolve."""
    cluster = Cluster(*arguments, **options)
    for member in cluster:
        member.flags.append(f"--listen-peer-urls={member.peer_url}")
        member.peer_url = member.peer_url.replace("127.0.0.1", "peer.slow.test")
    return as_one_cluster(cluster)


class HostFaultsTest(unittest.TestCase):
    def start(self, kind=Cluster, members=1, **variables):
        directory = tempfile.TemporaryDirectory(prefix="stele-host-")
        self.addCleanup(directory.cleanup)
        self.reserve = pathlib.Path(directory.name, "run/m0/member/reserve")
        with mock.patch.dict(os.environ, LD_PRELOAD=ARGUMENTS.preload, **variables):
            self.cluster = kind(ARGUMENTS.server, f"{directory.name}/run", members=members,
                                flags=[f"--disk-reserve-bytes={RESERVE_BYTES}"]).start()
        self.addCleanup(self.cluster.stop)
        self.client = WireClient(self.cluster.clients[0])
        self.addCleanup(self.client.close)

    def check_reserve_holds_blocks(self):
        self.assertEqual(self.reserve.stat().st_size, RESERVE_BYTES)
        self.assertGreater(self.reserve.stat().st_blocks * 512, RESERVE_BYTES * 0.9)

    def test_a_pause_extends_a_lease_by_no_more_than_its_length(self):
        self.start()
        began = time.monotonic()
        lease = self.client.call("Lease", "LeaseGrant", TTL=60).ID
        time.sleep(3)
        paused_at = time.monotonic()
        self.cluster[0].process.send_signal(signal.SIGSTOP)
        time.sleep(2.5)
        self.cluster[0].process.send_signal(signal.SIGCONT)
        pause = time.monotonic() - paused_at
        remaining = self.client.call("Lease", "LeaseTimeToLive", ID=lease).TTL
        self.assertLessEqual(remaining, 57)
        # TTL is rounded down, and up to 0.5 s of a pause is not given back.
        self.assertGreaterEqual(remaining, 60 - (time.monotonic() - began - pause) - 2)

    def test_a_pause_that_changes_the_leader_does_not_renew_a_lease(self):
        self.start(members=3)
        clients = [WireClient(address) for address in self.cluster.clients]
        for client in clients:
            self.addCleanup(client.close)

        def leads(client):
            status = client.call("Maintenance", "Status")
            return status.leader == status.header.member_id

        began = time.monotonic()
        lease = self.client.call("Lease", "LeaseGrant", TTL=60).ID
        for _ in range(2):
            time.sleep(3)
            (leader,) = [i for i, client in enumerate(clients) if leads(client)]
            others = clients[:leader] + clients[leader + 1:]
            paused_at = time.monotonic()
            self.cluster[leader].process.send_signal(signal.SIGSTOP)
            time.sleep(2)
            while not any(map(leads, others)):
                self.assertLess(time.monotonic(), paused_at + 20, "no other leader was elected")
                time.sleep(0.05)
            self.cluster[leader].process.send_signal(signal.SIGCONT)
        asked_at = time.monotonic()  # before the call, so that a late response fails nothing
        deadline = asked_at + 2  # a whole TTL would take longer to fall that far
        while (remaining := others[0].call("Lease", "LeaseTimeToLive", ID=lease).TTL) > 54:
            self.assertLess(asked_at, deadline, f"{remaining} s are left")
            time.sleep(0.05)
            asked_at = time.monotonic()
        self.assertGreaterEqual(remaining, 60 - (time.monotonic() - began) - 1, "it ends early")

    def test_a_cluster_forms_when_every_lookup_outlasts_the_connect_timeout(self):
        self.start(named_cluster, members=3)
        self.client.put(b"key", b"value")

    def test_the_reserve_holds_blocks_where_fallocate_does_not(self):
        for fake in "sparse", "unsupported":
            with self.subTest(fake):
                self.start(FAKE_FALLOCATE=fake)
                self.check_reserve_holds_blocks()
                content = self.reserve.read_bytes()
                self.assertGreaterEqual(len(zlib.compress(content)), RESERVE_BYTES)
                records = {content[at:at + 4096] for at in range(0, RESERVE_BYTES, 4096)}
                self.assertEqual(len(records), RESERVE_BYTES // 4096, "it can be deduplicated")

    def test_a_sparse_reserve_is_replaced_at_the_next_start(self):
        self.start()
        self.cluster[0].end()
        os.truncate(self.reserve, 0)
        os.truncate(self.reserve, RESERVE_BYTES)
        self.cluster[0].restart()
        self.check_reserve_holds_blocks()


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("--server", required=True)
    parser.add_argument("--preload", required=True)
    _, rest = parser.parse_known_args(namespace=ARGUMENTS)
    unittest.main(argv=sys.argv[:1] + rest, testLoader=ShardLoader())
