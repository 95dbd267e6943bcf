"""--wal-dir of the daemon and of a restore.
usage: wal_dir_test.py --server STELED [TEST...]"""

import json
import shutil
import subprocess
import sys
import unittest

from gateway_client import b64
from members import MembersTest, start_all
from shards import ShardLoader

KEYS = 5


def segments(directory):
    return sorted(directory.rglob("[0-9]*.wal"))


def wals(directory):
    return list(directory.glob("stele-wal-*"))


def contents(directory):
    return {path: path.read_bytes()[:65536] for path in directory.rglob("*") if path.is_file()}


def use_wal_dir(member, directory):
    member.wal_dir = directory
    member.flags = [flag for flag in member.flags if not flag.startswith("--wal-dir")]
    member.flags.append(f"--wal-dir={directory}")


class WalDirTest(MembersTest):
    def cluster(self, count=1):
        """Running members, each with a WAL directory, that hold KEYS keys."""
        members = self.prepare(count)
        for member in members:
            use_wal_dir(member, self.root / "logs" / member.name)
        start_all(members)
        members[0].fill("old", KEYS)
        return members

    def expect_keys(self, member):
        self.assertEqual(member.count("old"), KEYS)

    def expect_refusal(self, member, text):
        member.start()
        self.assertEqual(member.wait_for_exit(), 1)
        self.assertIn(text, member.log())

    def succeed(self, *words):
        done = self.stele(*words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done

    def restore(self, backup, member):
        return self.stele("snapshot", "restore", backup, f"--name={member.name}",
                          f"--data-dir={member.data_dir}", f"--wal-dir={member.wal_dir}",
                          f"--initial-cluster={member.initial_cluster}",
                          f"--initial-advertise-peer-urls={member.peer_url}")

    def test_the_wal_is_there_and_survives_a_kill(self):
        (member,) = self.cluster()
        member.end()
        self.assertTrue(segments(member.wal_dir))
        self.assertEqual(segments(member.data_dir), [])
        member.start()
        self.expect_keys(member)
        self.assertNotIn("--wal-dir", member.log())

    def test_the_flag_is_not_needed_to_find_the_wal(self):
        (member,) = self.cluster()
        member.end()
        member.flags = []
        member.start()
        self.expect_keys(member)

    def test_the_default_place_may_be_named(self):
        (member,) = self.prepare(1)
        use_wal_dir(member, f"{member.data_dir}/member/wal/")
        start_all([member])
        self.assertTrue(segments(member.data_dir / "member/wal"))
        self.assertFalse((member.data_dir / "member/wal").is_symlink())
        self.assertNotIn("--wal-dir", member.log())

    def test_a_wal_in_the_data_directory_stays_until_the_operator_moves_it(self):
        """Release 0.1.0 ignored the flag, and left the same files as a start without it."""
        (member,) = self.bootstrap(1)
        member.fill("old", KEYS)
        member.end()
        use_wal_dir(member, self.root / "logs")
        member.start()
        self.expect_keys(member)
        self.assertIn("the WAL stays in", member.log())
        self.assertFalse(member.wal_dir.exists())
        member.end()
        member.wal_dir.mkdir()
        (member.data_dir / "member/wal").rename(member.wal_dir / "stele-wal-moved")
        (member.data_dir / "member/wal").symlink_to(member.wal_dir / "stele-wal-moved")
        member.start()
        self.expect_keys(member)
        self.assertNotIn("--wal-dir", member.log())

    def test_an_unmounted_directory_is_refused_and_nothing_changes(self):
        member = self.cluster(3)[0]
        member.end()
        before = contents(member.data_dir / "member")
        member.wal_dir.rename(self.root / "volume")
        self.expect_refusal(member, "mount")
        self.assertFalse(member.wal_dir.exists())
        member.wal_dir.mkdir()
        self.expect_refusal(member, "mount")
        self.assertIn("mount", self.stele("snapshot", "save", "--data-dir", member.data_dir,
                                          self.root / "saved").stderr)
        self.assertEqual(contents(member.data_dir / "member"), before)
        (self.root / "volume").rename(member.wal_dir)
        member.start()
        self.expect_keys(member)
        self.assertNotIn("quarantine", member.log())

    def test_a_lost_wal_is_repaired_once_the_link_is_removed(self):
        member = self.cluster(3)[0]
        member.end()
        shutil.rmtree(member.wal_dir)
        self.expect_refusal(member, f"remove the link {member.data_dir}/member/wal")
        (member.data_dir / "member/wal").unlink()
        member.start()
        self.expect_keys(member)
        self.assertTrue(segments(member.wal_dir))

    def test_the_directory_may_move_with_the_flag(self):
        (member,) = self.cluster()
        member.end()
        member.wal_dir.rename(self.root / "moved")
        use_wal_dir(member, self.root / "moved")
        member.start()
        self.expect_keys(member)

    def test_a_wiped_data_directory_leaves_the_old_wal_alone(self):
        (member,) = self.cluster()
        member.wipe()
        before = contents(member.wal_dir)
        start_all([member])
        self.assertIn("holds another WAL", member.log())
        self.assertLessEqual(before.items(), contents(member.wal_dir).items())
        self.assertEqual(len(wals(member.wal_dir)), 2)

    def test_a_copy_of_the_data_directory_cannot_use_a_running_wal(self):
        (member,) = self.cluster()
        (copy,) = self.prepare(1)
        member.stop()
        shutil.copytree(member.data_dir, copy.data_dir, symlinks=True)
        start_all([member])
        self.expect_refusal(copy, "is locked")
        self.assertIn("is locked", self.stele("snapshot", "save", "--data-dir", copy.data_dir,
                                              self.root / "saved").stderr)

    def test_a_repair_removes_the_old_wal_only_with_the_data_set_aside(self):
        members = self.cluster(3)
        member = next(each for each in members if not each.leads())
        self.expect_keys(member)
        member.stop()
        (old,) = wals(member.wal_dir)
        (member.data_dir / "member/store/CURRENT").write_text("nonsense\n")
        member.start()
        member.wait_for_log("quarantine is over")
        self.expect_keys(member)
        self.assertEqual(member.set_aside(), [])
        self.assertFalse(old.exists())
        self.assertEqual(wals(member.wal_dir), [(member.data_dir / "member/wal").resolve()])

    def test_a_forced_cluster_keeps_the_former_wal(self):
        (member,) = self.cluster()
        member.end()
        member.start("--force-new-cluster")
        self.expect_keys(member)
        self.assertEqual(len(wals(member.wal_dir)), 2)
        self.assertEqual(segments(member.data_dir), [])
        self.expect_keys(self.recover(member.data_dir / "former"))

    def test_offline_commands_and_a_restore(self):
        (member,) = self.cluster()
        online = json.loads(self.succeed("--endpoints", member.address, "endpoint", "hashkv",
                                         "-w", "json").stdout)[0]["HashKV"]["hash"]
        member.end()
        backup = self.root / "saved"
        self.succeed("defrag", "--data-dir", member.data_dir)
        self.succeed("snapshot", "save", "--data-dir", member.data_dir, backup)
        self.assertEqual(json.loads(self.succeed("hashkv", backup, "-w", "json").stdout)["hash"],
                         online)
        (restored,) = self.prepare(1)
        use_wal_dir(restored, self.root / "restored" / "wal")
        self.restore(backup, restored).check_returncode()
        self.assertTrue(segments(restored.wal_dir))
        restored.start()
        self.expect_keys(restored)

        (failing,) = self.prepare(1)
        use_wal_dir(failing, backup)
        self.assertIn("--wal-dir", self.restore(backup, failing).stderr)
        self.assertFalse(failing.data_dir.exists())

    def test_a_full_wal_disk_stops_writes_until_there_is_space(self):
        volume = self.root / "volume"
        volume.mkdir()
        if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=24m", "wal", volume],
                          capture_output=True, check=False).returncode != 0:
            self.skipTest("cannot mount a tmpfs")
        self.addCleanup(subprocess.run, ["umount", volume], check=True)
        (member,) = self.prepare(1)
        use_wal_dir(member, volume)
        (volume / "other").write_bytes(bytes(19 << 20))  # leaves room for one segment
        start_all([member])
        member.fill("old", KEYS)
        member.wait_until("reported the full disk", lambda: (
            member.try_call("kv/put", key=b64("k"), value=b64("x" * 500_000)) is None and
            member.metric("stele_disk_space_level") == 2))
        member.wait_for_log("the disk of the WAL is full")
        self.expect_keys(member)
        (volume / "other").unlink()
        member.wait_until("reported space", lambda: member.metric("stele_disk_space_level") == 0)
        # More than the disk holds: the segments are sized for this disk, and reused.
        member.fill("large", 60, "x" * 500_000)


if __name__ == "__main__":
    MembersTest.server = sys.argv[2]
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2, testLoader=ShardLoader())
