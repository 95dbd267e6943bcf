"""A write that reaches a follower just after the leader has died waits for the next leader, and not
for the client's timeout. usage: follower_write_test.py --server STELED"""

import json
import pathlib
import subprocess
import sys
import tempfile
import time
import unittest

from etcdctl_cluster import PATIENCE_S, dying_with_parent, etcdctl_environment
from members import Cluster

SERVER = None
ROUNDS = 3


class FollowerWriteTest(unittest.TestCase):
    def setUp(self):
        temporary = tempfile.TemporaryDirectory(prefix="stele-follower-write-")
        self.addCleanup(temporary.cleanup)
        self.cluster = Cluster(SERVER, pathlib.Path(temporary.name) / "cluster").start()
        self.addCleanup(self.cluster.stop)

    def etcdctl(self, member, *words):
        # A shorter timeout than the member's own: a write that is lost cannot pass for one that waited.
        return subprocess.Popen(
            dying_with_parent(["etcdctl", *words, "-w", "json", "--command-timeout=4s"]),
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            env=etcdctl_environment([self.cluster.clients[member]]))

    def answer(self, member, *words):
        return self.etcdctl(member, *words).communicate(timeout=PATIENCE_S)[0]

    def leader(self):
        deadline = time.monotonic() + PATIENCE_S
        while time.monotonic() < deadline:
            for member in range(len(self.cluster)):
                try:
                    status = json.loads(self.answer(member, "endpoint", "status"))[0]["Status"]
                except ValueError:
                    continue  # not up yet
                if status["leader"] == status["header"]["member_id"]:
                    return member
        return self.fail("there is no leader")

    def test_writes_behind_a_leaders_death(self):
        for turn in range(ROUNDS):
            leader = self.leader()
            followers = [member for member in range(len(self.cluster)) if member != leader]
            self.cluster[leader].end()
            writes = [self.etcdctl(member, "put", f"k{member}", str(turn)) for member in followers]
            for write in writes:
                text = write.communicate(timeout=PATIENCE_S)[0]
                self.assertEqual(write.returncode, 0, text)
            self.cluster[leader].restart()


if __name__ == "__main__":
    if len(sys.argv) < 3 or sys.argv[1] != "--server":
        sys.exit(__doc__)
    SERVER = sys.argv[2]
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
