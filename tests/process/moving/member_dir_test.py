"""DATA-DIR/member is the data, also after a move: volumes, copies, and etcd by mistake."""

import shutil

from moving_case import (READY, Load, Member, MovingTest, Programs, end_all, follow_advice, main,
                         start_all, stop_all, write_history)
from waiting import eventually
from wire_client import failure_of

BOTH_KEYS = (b"in etcd", b"in stele")


def contents(*directories):
    """All files but those that etcd creates before it refuses."""
    return {path: path.read_bytes()[:1 << 16] for directory in directories
            for path in directory.rglob("*") if path.is_file() and path.name != "db"}


class VolumeTest(MovingTest):
    def check_only_the_volume_counts(self, attach, detach):
        """`attach` gives an empty data directory its member/."""
        members = self.prepare(2, ["--strict-reconfig-check=false"])
        member = members[0]

        def new_container():
            stop_all([member])
            detach(member.data_dir / "member")
            shutil.rmtree(member.data_dir)
            attach(member.data_dir / "member")

        attach(member.data_dir / "member")
        start_all(members, Member.start_etcd)
        member.put(b"in etcd")
        stop_all(members)
        files = member.etcd_files()
        start_all(members, Member.start_stele)
        member.put(b"in stele")
        new_container()
        self.expect_keys(member.start_stele(), *BOTH_KEYS)

        (second,) = self.prepare(1)
        attach(second.data_dir / "member")
        self.assertIn("member/LOCK is locked", second.start_stele().refusal())

        end_all(members)
        member.start_stele("--force-new-cluster").put(b"since forced")
        self.assertIn(f"{member.data_dir}/member/former", member.log())
        new_container()
        self.expect_keys(member.start_stele(), *BOTH_KEYS, b"since forced")
        self.assertEqual(member.etcd_files(), files)

        stop_all([member])
        (member.data_dir / "member/boot").write_bytes(b"corrupt")
        member.initial_cluster = f"{member.name}={member.peer_url}"
        follow_advice(member.start_stele().refusal(), "To discard its data")
        self.assertTrue((self.root / "volume/discarded/store").exists())
        self.expect_keys(member.start_stele())

    def test_member_is_a_mount_point(self):
        (self.root / "volume").mkdir(mode=0o700)
        self.check_only_the_volume_counts(
            lambda path: self.mount(path, "--bind", self.root / "volume"),
            lambda path: self.run_program("umount", path))

    def test_member_is_a_link(self):
        def attach(path):
            path.parent.mkdir()
            path.symlink_to(self.root / "volume")

        (self.root / "volume").mkdir(mode=0o700)
        self.check_only_the_volume_counts(attach, lambda path: path.unlink())

    def test_a_wal_that_cannot_be_moved_is_refused(self):
        (member,) = self.etcd_cluster(1)
        stop_all([member])
        wal = member.data_dir / "member/wal"
        self.mount(wal, "--bind", wal)
        self.assertIn("member/wal is a mount point", member.start_stele().refusal())
        member.start_etcd().put(b"key")

    def test_etcds_wal_alone_is_no_empty_cluster(self):
        (member,) = self.etcd_cluster(1, [f"--wal-dir={self.root / 'wal'}"])
        stop_all([member])
        shutil.rmtree(member.data_dir)
        self.assertIn("holds the WAL of an etcd server", member.start_stele().refusal())
        self.assertIn("holds the WAL of an etcd server",
                      member.start_program(Programs.steled).refusal())


class OtherProgramTest(MovingTest):
    def check_etcd_refuses(self, member, *keys):
        """With the member's flags, with another WAL directory, and with only its WAL directory."""
        end_all([member])
        directories = [member.data_dir, self.root / "wal"]
        before = contents(*directories)
        attempts = [[], [f"--wal-dir={self.root / 'other-wal'}"]]
        if (self.root / "wal").exists():
            attempts += [["--wal-dir="], [f"--data-dir={self.root / 'other-data'}"]]
        for flags in attempts:
            self.assertNotEqual(member.start_etcd(*flags).process.wait(timeout=20), 0, flags)
            self.assertNotIn(READY, member.log())
            self.assertEqual(contents(*directories), before, flags)
        self.expect_keys(member.start_stele(), *keys)
        self.assertFalse((member.data_dir / "member/snap/db").exists())

    def test_a_member_that_stele_bootstrapped(self):
        (member,) = self.prepare(1)
        member.start_stele().put(b"key")
        self.check_etcd_refuses(member, b"key")

    def test_an_imported_member_with_a_wal_directory(self):
        (member,) = self.moved_cluster(1, [f"--wal-dir={self.root / 'wal'}"])
        self.check_etcd_refuses(member, *BOTH_KEYS)

    def test_a_restored_member_that_has_not_started(self):
        (original,) = self.prepare(1)
        original.start_stele().put(b"key")
        self.stele("--endpoints", original.address, "snapshot", "save", self.root / "backup")
        (member,) = self.prepare(1, [f"--wal-dir={self.root / 'wal'}"])
        self.stele("snapshot", "restore", self.root / "backup", f"--name={member.name}",
                   f"--data-dir={member.data_dir}", f"--initial-cluster={member.initial_cluster}",
                   f"--initial-advertise-peer-urls={member.peer_url}", member.flags[-1])
        self.check_etcd_refuses(member, b"key")

    def test_etcds_files_are_copied_over_steles(self):
        (member,) = self.moved_cluster(1)
        stop_all([member])
        shutil.copytree(member.data_dir / "member/etcd/snap", member.data_dir / "member/snap")
        self.assertIn("beside Stele's", member.start_stele().refusal())
        (member.data_dir / "member/snap").rename(self.root / "snap")
        self.expect_keys(member.start_stele(), *BOTH_KEYS)


class CopiesTest(MovingTest):
    def test_archives_of_member_have_every_acknowledged_write(self):
        members = self.etcd_cluster(3)
        write_history(members[0], b"a/")
        in_etcd = Load(members, prefix=b"etcd")
        in_etcd.wait_for(500)
        stop_all(members)
        start_all(members, Member.start_stele)
        in_stele = Load(members, prefix=b"stele")
        in_stele.wait_for(500)
        end_all(members)
        acknowledged = {**in_etcd.finish(), **in_stele.finish()}
        for member in members:
            archive = self.root / f"{member.name}.tar"
            self.run_program("tar", "--sparse", "-cf", archive, "-C", member.data_dir, "member")
            shutil.rmtree(member.data_dir)
            member.data_dir = self.root / "new-disks" / member.name
            member.data_dir.mkdir(parents=True)
            self.run_program("tar", "-xf", archive, "-C", member.data_dir)
        start_all(members, Member.start_stele)
        for member in members:
            found = {kv.key: kv.mod_revision for kv in member.keys()}
            self.assertEqual({key: found.get(key) for key in acknowledged}, acknowledged)
            self.assertNotIn("quarantine", member.log())
        print(f"\n{len(acknowledged)} writes acknowledged, 0 lost")

    def check_copy_rejoins(self, first, copy):
        members = [first]
        for added in self.prepare(2):
            eventually(lambda: not failure_of(
                lambda: first.call("Cluster", "MemberAdd", peerURLs=[added.peer_url])))
            members.append(added)
            added.initial_cluster = ",".join(f"{each.name}={each.peer_url}" for each in members)
            added.state = "existing"
            added.start_stele().revision()
        stop_all([first])
        members[1].put(b"since grown")
        shutil.rmtree(first.data_dir / "member")
        copy.rename(first.data_dir / "member")
        self.expect_keys(first.start_stele(), *BOTH_KEYS, b"since grown")
        self.assertIn("quarantine", first.log())

    def test_a_copy_from_before_the_cluster_grew(self):
        (first,) = self.moved_cluster(1)
        stop_all([first])
        shutil.copytree(first.data_dir / "member", self.root / "copy")
        self.check_copy_rejoins(first.start_stele(), self.root / "copy")

    def test_a_copy_from_before_the_move(self):
        (first,) = self.moved_cluster(1)
        shutil.copytree(first.data_dir / "member/etcd", self.root / "copy")
        self.check_copy_rejoins(first, self.root / "copy")

    def test_a_launcher_learns_that_the_others_are_another_cluster(self):
        members = self.moved_cluster(2)
        end_all(members)
        members[0].start_stele("--force-new-cluster").revision()
        members[1].start_stele().wait_for_log('"error":"cluster ID mismatch"')


if __name__ == "__main__":
    main()
