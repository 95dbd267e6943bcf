"""A backup is restored on each host without the flags that name the other members.

usage: restore_alone_test.py --server STELED [TEST...]
"""

import os
import sys
import unittest
from unittest import mock

from members import MembersTest, as_one_cluster


class RestoreAloneTest(MembersTest):
    def setUp(self):
        super().setUp()
        (origin,) = self.bootstrap(1)
        origin.fill("kept", 1)
        snapshot = self.root / "snapshot"
        self.stele("snapshot", "save", snapshot, f"--endpoints={origin.address}")
        origin.end()
        self.members = self.prepare(3)
        for member in self.members:
            done = self.stele("snapshot", "restore", snapshot, f"--data-dir={member.data_dir}")
            self.assertEqual(done.returncode, 0, done.stderr)

    def test_the_first_serves_and_can_grow(self):
        first, second, _ = self.members
        self.assertEqual(first.start().count("kept"), 1)
        self.assertEqual(second.start().wait_for_exit(), 1)
        self.assertIn(f"and so was '{first.name}'", second.log())
        second.wipe()
        (listed,) = first.call("cluster/member/list")["members"]
        first.call("cluster/member/update", ID=listed["ID"], peerURLs=[first.peer_url])
        self.assertEqual(self.add([first], second).count("kept"), 1)

    def test_the_chart_restores_once_and_above_an_earlier_restore(self):
        def restore(member, name):
            with mock.patch.dict(os.environ, HELM_RESTORE_ID=name):
                return self.stele("snapshot", "restore", self.root / "snapshot",
                                  f"--data-dir={member.data_dir}").returncode

        (first,), (second,) = self.prepare(1), self.prepare(1)
        self.assertEqual(restore(first, "a"), 0)
        seen = first.start().ready().fill("later", 3)
        first.stop()
        self.assertEqual([restore(first, "a"), restore(first, "b")], [0, 1])
        self.assertEqual(first.start().count("later"), 3)
        self.assertEqual(restore(second, "a"), 1, "a new volume")
        self.assertEqual(restore(second, "b"), 0)
        self.assertGreater(int(second.start().ready().fill("new", 1)), int(seen))

    def test_each_restore_of_several_members_is_above_the_last(self):
        seen = 2
        for _ in range(2):
            members = self.prepare(3)
            for each in members:
                self.stele("snapshot", "restore", self.root / "snapshot", f"--name={each.name}",
                           f"--data-dir={each.data_dir}",
                           f"--initial-cluster={each.initial_cluster}",
                           f"--initial-advertise-peer-urls={each.peer_url}").check_returncode()
            members.start()
            self.assertGreater(int(members[0].fill("first", 1)), seen)
            seen = int(members[1].fill("later", 3))
            self.assertEqual({each.count("kept") for each in members}, {1})
            self.assertEqual(len({each.call("maintenance/hashkv", revision=seen)["hash"]
                                  for each in members}), 1)
            members.stop()

    def test_at_most_one_serves_if_they_start_at_once(self):
        for member in self.members:
            member.start()
        for member in self.members:
            member.wait_until("served or exited", lambda m=member: m.has_exited() or m.is_ready())
        self.assertLessEqual(sum(not member.has_exited() for member in self.members), 1)

    def test_the_status_tells_separate_stores_from_two_ways_to_one(self):
        first, second, _ = self.members
        for member in first, second:
            as_one_cluster([member])
            member.start().count("kept")
        done = self.stele("status", f"--endpoints={first.address},{second.address}")
        self.assertEqual(done.returncode, 1, done.stdout)
        self.assertIn("is a separate store", done.stdout)
        done = self.stele("status", f"--endpoints={first.address},http://{first.address}")
        self.assertEqual(done.returncode, 0, done.stdout)


if __name__ == "__main__":
    MembersTest.server = os.path.abspath(sys.argv[2])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
