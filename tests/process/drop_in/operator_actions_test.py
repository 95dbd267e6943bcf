"""What operators do to the disks, addresses and flags of etcd's members also works with Stele.
usage: operator_actions_test.py --server STELED [TEST...]"""

import os
import pathlib
import shutil
import subprocess
import sys
import unittest

from etcdctl_cluster import free_ports
from members import MembersTest, start_all
from shards import ShardLoader


def move(member):
    (member.peer_port,) = free_ports(1)
    member.peer_url = f"http://127.0.0.1:{member.peer_port}"


def member_id(member):
    return member.call("maintenance/status")["header"]["member_id"]


class OperatorActionsTest(MembersTest):
    def stele(self, *words):
        return subprocess.run([pathlib.Path(self.server).with_name("stele"), *words], text=True,
                              capture_output=True, timeout=60, cwd=self.root, check=False)

    def test_cold_copies_of_all_members_go_on_from_the_newest(self):
        members = oldest, middle, newest = self.bootstrap(3)
        for member in members:
            member.fill(f"before-{member.name}", 5)
            member.stop()
            shutil.copytree(member.data_dir, self.root / f"copy-{member.name}")
            start_all([member])
        for member in members:
            member.end()
        for member in members:
            member.wipe()
            (self.root / f"copy-{member.name}").rename(member.data_dir)
        oldest.start()
        middle.start()
        oldest.wait_for_log("or for all voters")
        newest.start()
        for member in members:
            self.assertEqual(member.count(f"before-{newest.name}"), 5)

    def test_a_member_at_a_new_address_keeps_its_id_and_its_vote(self):
        staying, dying, moved = self.bootstrap(3)
        before = member_id(moved)
        moved.stop()
        dying.end()
        move(moved)
        moved.start()
        moved.fill("after", 3)
        self.assertEqual(staying.count("after"), 3)
        self.assertEqual(member_id(moved), before)
        self.assertIn("stele member update", moved.log())

    def test_all_members_move_at_once(self):
        members = self.bootstrap(3)
        members[0].fill("old", 3)
        for member in members:
            member.end()
            move(member)
        for member in members:
            member.initial_cluster = ",".join(f"{each.name}={each.peer_url}" for each in members)
        start_all(members)
        self.assertEqual(members[2].count("old"), 3)

    def test_a_copy_at_a_new_address_does_not_start_beside_its_original(self):
        original = self.bootstrap(3)[0]
        (copy,) = self.prepare(1)
        original.stop()
        shutil.copytree(original.data_dir, copy.data_dir)
        start_all([original])
        copy.start()
        self.assertEqual(copy.wait_for_exit(), 1)
        self.assertIn("another process runs as member", copy.log())
        original.fill("after", 1)

    def test_empty_directories_of_a_provisioning_script(self):
        (member,) = self.prepare(1)
        for name in ("snap", "wal"):
            (member.data_dir / "member" / name).mkdir(parents=True)
        start_all([member])
        member.fill("old", 3)
        member.stop()
        start_all([member])
        self.assertEqual(member.count("old"), 3)

    def test_under_etcds_name_the_force_flag_acts_again(self):
        link = self.root / "etcd"
        link.symlink_to(os.path.abspath(self.server))
        (member,) = self.bootstrap(1, binary=link)
        member.fill("old", 3)
        for _ in range(2):
            member.call("cluster/member/add", peerURLs=["http://127.0.0.1:1"])
            member.stop()
            member.start("--force-new-cluster")
            self.assertEqual(member.count("old"), 3)
            self.assertEqual(len(member.call("cluster/member/list")["members"]), 1)

    def test_a_new_member_waits_for_its_name(self):
        (member,) = self.prepare(1)
        # No resolver is asked for a name with an empty label.
        member.initial_cluster = f"{member.name}=http://late..invalid:{member.peer_port}"
        member.start()
        member.wait_for_log("waiting for the host name")
        member.stop()
        self.assertFalse(member.data_dir.exists())

    def test_a_restore_prints_what_scripts_look_for(self):
        (member,) = self.bootstrap(1)
        self.stele("--endpoints", member.address, "snapshot", "save", "saved").check_returncode()
        restored = self.stele("snapshot", "restore", "saved", "--data-dir=a", "--wal-dir=b")
        restored.check_returncode()
        self.assertIn("added member", restored.stderr)
        self.assertIn("The revision is raised", restored.stderr)
        raised = self.stele("snapshot", "restore", "saved", "--data-dir=d", "--bump-revision=9",
                            "--mark-compacted")
        raised.check_returncode()
        self.assertNotIn("The revision", raised.stderr)
        self.assertTrue(list((self.root / "b").rglob("*.wal")))
        content = (self.root / "saved").read_bytes()
        (self.root / "saved").write_bytes(content[:-1] + bytes([content[-1] ^ 1]))
        refused = self.stele("snapshot", "restore", "saved", "--data-dir=c")
        self.assertIn("expected sha256", refused.stderr)


if __name__ == "__main__":
    MembersTest.server = sys.argv[2]
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2, testLoader=ShardLoader())
