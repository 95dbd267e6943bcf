"""Files in the form of etcd 3.6 to 3.8, which Debian lacks, derived from those of a real etcd."""

import hashlib

from bolt_buckets import read_buckets, write_buckets
from moving_case import (LAGGING_DATABASE, Member, MovingTest, Programs, end_all, main, start_all,
                         stop_all, write_history)
from waiting import eventually


def set_version(database, version):
    buckets = read_buckets(database)
    buckets[b"meta"][b"storageVersion"] = version
    buckets[b"cluster"][b"clusterVersion"] = version
    buckets[b"cluster"][b"downgrade"] = b'{"target-version":"","enabled":false}'
    write_buckets(database, buckets)


def wal_files(member):
    return sorted(member.data_dir.glob("member/wal/*.wal"))


def make_like_3_8(member):
    set_version(member.data_dir / "member/snap/db", b"3.8.0")
    for path in member.data_dir.glob("member/snap/*.snap"):
        path.unlink()


class DirectoryTest(MovingTest):
    def test_members_that_only_the_database_has(self):
        members = self.etcd_cluster(
            2, ["--snapshot-count=10", "--strict-reconfig-check=false", *LAGGING_DATABASE])
        first = members[0]

        def change(method, **fields):
            # etcd drops a change that comes before its leader has finished with the last one.
            first.call("KV", "Range", key=b"k")
            return first.call("Cluster", method, **fields)

        def add_learner(port):
            return change("MemberAdd", peerURLs=[f"http://127.0.0.1:{port}"],
                          isLearner=True).member.ID

        change("MemberRemove", ID=add_learner(1))
        learner = add_learner(2)
        # The branch is not taken, so only the WAL grows.
        while any(len(wal_files(member)) < 2 for member in members):
            first.call("KV", "Txn", failure=[{"request_put": {"key": b"k", "value": b"x" * 10**6}}])
        write_history(first, b"a/")
        first.call("Cluster", "MemberUpdate", ID=learner, peerURLs=["http://127.0.0.1:3"])
        first.put(b"last")
        eventually(lambda: members[1].identity()[2] == first.identity()[2])
        before = [(member.identity(), member.hash_kv(), member.leases()) for member in members]
        # After an update, older releases of etcd list a learner as a voter, though it stays one.
        for (_, _, listed), _, _ in before:
            listed[:] = [(each, urls, each == learner) for each, urls, _ in listed]
        end_all(members)
        for member in members:
            make_like_3_8(member)
            wal_files(member)[0].unlink()  # as etcd does after a while

        report = self.stele("migrate", "check", "--data-dir", first.data_dir).stdout
        self.assertRegex(report, r"warn +version +etcd 3\.8: ")
        self.assertIn("one of 3;", report)
        start_all(members, Member.start_stele)
        self.assertEqual(
            [(member.identity(), member.hash_kv(), member.leases()) for member in members], before)

    def test_an_unknown_version_is_refused(self):
        (member,) = self.etcd_cluster(1)
        stop_all([member])
        set_version(member.data_dir / "member/snap/db", b"3.9.0")
        cause = "the storage version of etcd 3.9"
        self.assertIn(
            cause, self.stele("migrate", "check", "--data-dir", member.data_dir, code=1).stdout)
        self.assertIn(cause, member.start_stele().refusal())


class SnapshotTest(MovingTest):
    def test_known_versions_are_restored_and_others_refused(self):
        (original,) = self.etcd_cluster(1)
        write_history(original, b"a/")
        before = original.keys(), original.leases(), original.hash_kv()
        snapshot = self.root / "db"
        self.stele("--endpoints", original.address, "snapshot", "save", snapshot)

        def restore(version, code=0):
            set_version(snapshot, version)
            content = snapshot.read_bytes()
            snapshot.write_bytes(content + hashlib.sha256(content).digest())
            (member,) = self.prepare(1)
            return member, self.stele(
                "snapshot", "restore", snapshot, "--bump-revision=0", f"--name={member.name}",
                f"--data-dir={member.data_dir}", f"--initial-cluster={member.initial_cluster}",
                f"--initial-advertise-peer-urls={member.peer_url}", code=code)

        for version in (b"3.6.0", b"3.7.0", b"3.8.0"):
            member = restore(version)[0].start_program(Programs.steled)
            self.assertEqual((member.keys(), member.leases(), member.hash_kv()), before)
        self.assertIn("the storage version of etcd 3.10", restore(b"3.10.0", code=1)[1].stderr)


if __name__ == "__main__":
    main()
