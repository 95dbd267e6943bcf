"""Data that a member replaces or cannot open stays on its disk, unless the cluster holds all of it,
and can be saved from there. usage: set_aside_test.py --server STELED [TEST...]"""

import hashlib
import os
import pathlib
import shutil
import subprocess
import sys
import unittest

from etcdctl_cluster import free_ports
from members import EARLY_SNAPSHOTS, MembersTest, start_all
from shards import ShardLoader

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))
from relay import Relay  # noqa: E402


def flip_byte(path, offset):
    with open(path, "r+b") as file:
        file.seek(offset)
        byte = file.read(1)[0]
        file.seek(offset)
        file.write(bytes([byte ^ 1]))


def damage_wal(member):
    flip_byte(min(member.data_dir.glob("member/wal/*.wal")), 600)


def contents(directory, pattern="*"):
    return {path.name: hashlib.sha256(path.read_bytes()).digest()
            for path in directory.rglob(pattern) if path.is_file() and path.name != "LOCK"}


def follower_of(members):
    return next(member for member in members if not member.leads())


class RepairTest(MembersTest):
    def bootstrap_alone_by_mistake(self, disk=None, value="value"):
        """The first member loses its data, takes 20 writes alone, and rejoins the others."""
        members = self.prepare(1)
        first = members[0]
        if disk:
            first.data_dir = disk / "data"
        start_all(members)
        for _ in range(2):
            members.append(self.add(members))
        first.fill("old", 10)
        for member in members:
            member.end()
        first.wipe()
        first.start()
        first.fill("alone", 20, value)
        return members

    def rejoin(self, members):
        start_all(members[1:])
        members[0].wait_for_log("quarantine is over")
        self.assertEqual((members[0].count("old"), members[0].count("alone")), (10, 0))

    def test_what_a_member_wrote_alone_outlasts_a_second_repair(self):
        members = self.bootstrap_alone_by_mistake()
        first = members[0]
        self.rejoin(members)
        self.assertEqual(first.metric("stele_set_aside_directories"), 1)
        first.stop()
        damage_wal(first)
        start_all([first])
        self.assertIn("quarantine is over", first.log())
        self.assertEqual(self.recover(first.data_dir / "member/damaged-1").count("alone"), 20)

    def test_a_short_disk_does_not_cost_what_a_member_wrote_alone(self):
        disk = self.root / "disk"
        disk.mkdir()
        if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=128m", "test", disk],
                          capture_output=True, check=False).returncode != 0:
            self.skipTest("mounting a small disk needs root")
        self.addCleanup(subprocess.run, ["umount", "--lazy", disk], check=True)
        members = self.bootstrap_alone_by_mistake(disk, os.urandom(1 << 20))
        (disk / "filler").write_bytes(bytes(shutil.disk_usage(disk).free - (50 << 20)))
        self.rejoin(members)
        self.assertIn("the disk may be too small", members[0].log())
        self.assertEqual(self.recover(members[0].data_dir / "member/damaged").count("alone"), 20)

    def test_nothing_is_kept_that_the_cluster_holds(self):
        members = self.bootstrap(3, EARLY_SNAPSHOTS)
        member = follower_of(members)
        other = next(each for each in members if each is not member)
        member.fill("key", 10)
        member.end()
        other.fill("more", 100)
        for each in set(members) - {member}:
            each.flush()
        other.fill("more", 200)
        start_all([member])
        self.assertIn("installed snapshot", member.log())
        self.assertEqual(member.set_aside(), [])
        for damage in (damage_wal, lambda each: each.wipe(),
                       lambda each: flip_byte(each.data_dir / "member/store/CURRENT", 0)):
            other.fill("key", 10)
            member.count("key")
            member.end()
            damage(member)
            start_all([member])
            self.assertIn("quarantine is over", member.log())
            self.assertEqual(member.set_aside(), [], member.log())

    def test_each_forced_cluster_keeps_the_data_before_it(self):
        (member,) = self.bootstrap(1)
        for prefix in "first", "second":
            member.fill(prefix, 5)
            member.stop()
            member.start("--force-new-cluster")
            member.count(prefix)
            member.stop()
            member.start()
        counts = [self.recover(path).count("second") for path in member.set_aside()]
        self.assertEqual(counts, [5, 0])

    def test_a_quarantine_is_not_cleared_by_the_start_that_it_interrupts(self):
        members = self.bootstrap(3)
        member = follower_of(members)
        member.fill("key", 50, os.urandom(4096))
        member.stop()
        table = max(member.data_dir.rglob("*.sst"), key=lambda path: path.stat().st_size)
        flip_byte(table, table.stat().st_size // 2)
        # The leader cannot reach it yet, so that its start waits while the scrub finds the damage.
        (hidden,) = free_ports(1)
        gate = self.root / "restart-allowed"
        member.start(f"--listen-peer-urls=http://127.0.0.1:{hidden}", "--scrub-interval=1",
                     environment={"STELE_TEST_EXEC_GATE": str(gate), "LD_PRELOAD": str(
                         pathlib.Path(self.server).parent / "libstele_exec_gate.so"),
                         "ASAN_OPTIONS": "verify_asan_link_order=0"})
        member.wait_for_log("quarantine: starting over")
        boot = member.data_dir / "member/boot"
        cause = table.name.encode()
        self.assertIn(cause, boot.read_bytes())
        relay = Relay(hidden, member.peer_port)
        self.addCleanup(relay.close)
        # A second thread now asks for the restart, or else the start goes on to serve clients.
        member.wait_until("went on with its start", lambda: (
            "ready to serve" in member.log() or
            member.log().count("a thread waits for the restart") >= 2))
        self.assertIn(cause, boot.read_bytes())
        gate.touch()
        member.wait_for_log("quarantine is over")
        self.assertEqual(member.count("key"), 50)


class UnopenableStoreTest(MembersTest):
    """No other member has the data, and the WAL holds only its end."""

    def expect_tables_stay(self, member, damage):
        member.stop()
        tables = contents(member.data_dir, "*.sst")
        self.assertTrue(tables)
        damage(member.data_dir / "member/store")
        member.start()
        self.assertEqual(member.wait_for_exit(), 1, member.log())
        self.assertEqual(contents(member.data_dir, "*.sst"), tables)

    def only_member(self):
        (member,) = self.bootstrap(1, EARLY_SNAPSHOTS)
        member.fill("key", 200)
        return member

    def test_the_current_of_rocksdb_is_missing(self):
        def remove(store):  # RocksDB's own empty log would stop it, but a copy may lack that
            for path in [store / "store-0/CURRENT", *store.glob("store-0/*.log")]:
                path.unlink()

        self.expect_tables_stay(self.only_member(), remove)

    def test_the_manifest_is_truncated(self):
        def truncate(store):
            manifest = max(store.glob("store-0/MANIFEST-*"))
            os.truncate(manifest, 200)  # before its first table file

        self.expect_tables_stay(self.only_member(), truncate)

    def test_the_name_of_an_installed_snapshot_is_missing(self):
        first = self.only_member()
        first.flush()
        first.fill("key", 50)
        second = self.add([first])
        self.assertIn("installed snapshot", second.log())
        second.fill("more", 200)
        first.end()
        second.stop()
        (store,) = second.data_dir.glob("member/store/store-*")
        (store.parent / "CURRENT").unlink()
        second.start()
        second.wait_until("opened its store",
                          lambda: "starts: term" in second.log() or "quarantine" in second.log())
        self.assertTrue(any(store.glob("*.sst")), second.log())
        first.start()
        self.assertEqual(second.count("more"), 200)


class OfflineBackupTest(MembersTest):
    def expect_refusal(self, directory, text):
        done = self.stele("snapshot", "save", "--data-dir", directory, self.root / "refused")
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(text, done.stderr)
        self.assertEqual(list(self.root.glob("refused*")), [])

    def test_entries_that_are_only_in_the_wal_are_saved_and_nothing_changes(self):
        (member,) = self.bootstrap(1)
        member.fill("flushed", 10)
        member.stop()
        member.start()
        revision = member.fill("logged", 30)
        self.expect_refusal(member.data_dir, "stop the member")
        member.end()
        before = contents(member.data_dir)
        for directory in member.data_dir, f"{member.data_dir}/member/":
            restored = self.recover(directory)
            self.assertEqual((restored.count("flushed"), restored.count("logged")), (10, 30))
            self.assertEqual(restored.fill("next", 1), revision + 1)
        self.assertEqual(contents(member.data_dir), before)
        self.assertEqual(list(self.root.glob("*.part*")), [])

    def test_damage_is_named_and_the_store_can_be_saved_alone(self):
        (member,) = self.bootstrap(1)
        member.fill("key", 30, os.urandom(4096))
        member.stop()
        damage_wal(member)
        store = member.data_dir / "member/store"
        self.expect_refusal(member.data_dir, f"--data-dir {store} saves the store alone")
        shutil.rmtree(member.data_dir / "member/wal")
        self.expect_refusal(member.data_dir, "it is missing")
        self.assertEqual(self.recover(store).count("key"), 30)
        table = max(store.rglob("*.sst"), key=lambda path: path.stat().st_size)
        flip_byte(table, table.stat().st_size // 2)
        self.expect_refusal(store, "checksum")

    def test_a_directory_without_data_is_refused(self):
        self.expect_refusal(self.root, "holds no data of a member")
        self.expect_refusal(self.root / "missing", "No such file")
        self.expect_refusal("", "--data-dir is empty")


if __name__ == "__main__":
    MembersTest.server = sys.argv[2]
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2, testLoader=ShardLoader())
