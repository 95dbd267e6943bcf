"""stele status names a member with a slow disk, network or CPU.

usage: slow_member_test.py [TEST...] --server STELED
"""

import os
import pathlib
import re
import subprocess
import sys
import time
import unittest

import slow_syncs
from etcdctl_cluster import dying_with_parent
from members import MembersTest, as_one_cluster, start_all
from secure_members import Repeater

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))
from relay import Relay  # noqa: E402


class SlowMemberCase(MembersTest):
    def await_note(self, member, pattern):
        """Other notes may appear too, because the machine may really be slow."""
        deadline = time.monotonic() + 120
        while True:
            done = self.stele("status", f"--endpoints={member.address}")
            if done.returncode == 0 and re.search(f"Note: {pattern}", done.stdout):
                return print(done.stdout)
            self.assertLess(time.monotonic(), deadline, done.stdout + done.stderr)
            time.sleep(0.5)


class DiskTest(SlowMemberCase):
    def test_a_slow_disk(self):
        members = first, _, slow = self.prepare(3)
        slow.wrap = lambda command: [*slow_syncs.prefix(self.root), *command]
        start_all(members)
        slow_syncs.set_delay(self.root, slow.process.pid, 0.3)
        with Repeater(lambda _: first.try_call("kv/put", key="YQ=="), 0.2):
            self.await_note(first, "the disk of m2 is slow: a WAL sync takes")


class NetworkAndCpuTest(SlowMemberCase):
    def test_a_slow_network(self):
        first, second, slow = self.prepare(3)
        relay = Relay(slow.peer_port, delay_s=0.05)
        self.addCleanup(relay.close)
        slow.flags.append(f"--listen-peer-urls={slow.peer_url}")
        slow.peer_url = f"http://127.0.0.1:{relay.port}"
        start_all(as_one_cluster([first, second, slow]))
        self.await_note(first, "the network of m2 is slow")

    def test_a_busy_cpu(self):
        one_core = ["taskset", "-c", str(min(os.sched_getaffinity(0)))]
        members = first, _, slow = self.prepare(3)
        slow.wrap = lambda command: [*one_core, "nice", "-n19", *command]
        start_all(members)
        rival = self.enterContext(subprocess.Popen(
            dying_with_parent([*one_core, "sh", "-c", "while :; do :; done"])))
        self.addCleanup(rival.kill)
        with Repeater(lambda _: first.try_call("kv/put", key="YQ=="), 0.002):
            self.await_note(first, "the CPU of m2 is overloaded: a thread waits")


if __name__ == "__main__":
    MembersTest.server = os.path.abspath(sys.argv[-1])
    unittest.main(argv=sys.argv[:-2], verbosity=2)
