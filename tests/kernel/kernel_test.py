"""The kernel is a whole store without any feature.

usage: kernel_test.py --server STELED-KERNEL [TEST...]"""

import subprocess
import sys
import unittest

from members import MembersTest, start_all
from waiting import eventually


def output_of(*command):
    return subprocess.run(command, check=True, capture_output=True, text=True, timeout=60).stdout


class KernelTest(MembersTest):
    def test_it_has_no_code_and_no_flag_of_a_feature(self):
        symbols, flags = output_of("nm", "-C", self.server), output_of(self.server, "--help")
        self.assertIn("stele::server::ClusterMember::", symbols)
        for name in "archive", "server::Follower", "server::MemberPki", "server::QuotaGate":
            self.assertFalse(f"stele::{name}::" in symbols, name)
        self.assertIn("--initial-cluster '", flags)
        for flag in "--follow-user", "--join-token-file", "--declared-dir", "--check-import":
            self.assertFalse(f"{flag} '" in flags, flag)

    def test_acknowledged_writes_outlive_the_kill_of_the_leader(self):
        members = self.bootstrap(3)
        leader = eventually(lambda: [member for member in members if member.leads()])[0]
        leader.fill("before", 50)
        leader.end()
        survivor = next(member for member in members if member is not leader)
        survivor.fill("after", 50)
        start_all([leader])
        for member in members:
            self.assertEqual((member.count("before"), member.count("after")), (50, 50))
            self.assertEqual(member.metric("etcd_server_has_leader"), 1)


if __name__ == "__main__":
    MembersTest.server = sys.argv[2]
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
