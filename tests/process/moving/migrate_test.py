"""`stele migrate check` before a move, and `stele migrate undo` after it."""

import os
import re
import shutil
import urllib.error
import urllib.request

from moving_case import (Load, Member, MovingTest, Programs, end_all, main, start_all, stop_all,
                         write_history)
from tls_certificates import Authority
from waiting import eventually


def v2(member, method, path):
    """The status of a request to the v2 API."""
    request = urllib.request.Request(f"http://{member.address}/v2/keys/{path}", method=method)
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=10):
            return 200
    except urllib.error.HTTPError as error:
        return error.code


class CheckTest(MovingTest):
    def check(self, member, *flags, code=0):
        return self.stele("migrate", "check", "--data-dir", member.data_dir, "--", *flags,
                          code=code)

    def test_a_busy_etcd_passes_with_its_own_flags(self):
        (member,) = self.etcd_cluster(1, [f"--wal-dir={self.root / 'wal'}", "--snapshot-count=50"])
        load = Load([member])
        load.wait_for(200)
        for _ in range(3):
            done = self.check(member)
            self.assertIn(f"process {member.process.pid}", done.stderr)
            self.assertRegex(done.stdout, r"ok +version +etcd 3\.[456]\n")
            self.assertIn("can move", done.stdout)
        self.assertIn("--proxy", self.check(member, "--proxy=on", code=1).stderr)
        stop_all([member])
        load.finish()
        self.assertEqual([path.name for path in member.data_dir.iterdir()], ["member"])
        done = self.check(member, code=1)
        self.assertIn("flags are not checked", done.stderr)
        self.assertIn("Give the --wal-dir", done.stdout)
        self.check(member, *member.flags)
        member.start_stele().revision()
        self.assertIn("already holds data of Stele", self.check(member, code=1).stdout)

    def test_it_says_what_a_move_costs(self):
        (alone,), (member, *_) = self.etcd_cluster(1), self.etcd_cluster(3)
        self.assertNotRegex(self.check(alone).stdout, "rolling|kubeadm")
        report = self.check(member).stdout
        self.assertRegex(report, "warn +cluster .*not a rolling change.*all 3 members")
        self.assertNotIn("kubeadm", report)
        pki = self.root / "etc/kubernetes/pki/etcd"
        pki.mkdir(parents=True)
        pair = Authority(pki, "ca").issue("server", "node")
        report = self.check(member, f"--cert-file={pair.certificate}",
                            f"--key-file={pair.key}").stdout
        self.assertIn("without an outage, run `stele migrate kubeadm`", report)
        self.assertTrue(report.endswith("\nThis member can move to Stele.\n"), report)

    def check_v2_keys(self, flags):
        if not re.search(r"Version: 3\.[45]", self.run_program(Programs.etcd, "--version").stdout):
            self.skipTest("this etcd has no v2 API")
        (member,) = self.etcd_cluster(1, ["--enable-v2", *flags])
        member.put(b"v3")
        for method, path in [("PUT", "gone/a?value=x"), ("POST", "gone/queue?value=x"),
                             ("PUT", "lock?value=me&prevExist=false"),
                             ("PUT", "expires?value=x&ttl=1"), ("PUT", "dir/live?value=x"),
                             ("DELETE", "gone?recursive=true"), ("DELETE", "lock?prevValue=me")]:
            self.assertEqual(v2(member, method, path), 200)
        self.assertEqual(v2(member, "DELETE", "dir/live?prevValue=other"), 412)
        eventually(lambda: v2(member, "GET", "expires") == 404)
        report = self.check(member, code=1).stdout
        self.assertRegex(report, r"FAIL +v2 keys .*: /dir/live\. ")
        self.assertRegex(report, "warn +flags +--enable-v2")
        self.check(member, "--import-etcd-drop-v2-keys")
        stop_all([member])
        self.assertIn("--import-etcd-drop-v2-keys", member.start_stele().refusal())
        self.expect_keys(member.start_stele("--import-etcd-drop-v2-keys"), b"v3")
        stop_all([member])
        self.undo(member)
        member.start_etcd().connect()
        self.assertEqual(v2(member, "DELETE", "dir/live"), 200)
        self.check(member)
        stop_all([member])
        self.expect_keys(member.start_stele(), b"v3")

    def test_v2_keys_in_the_wal(self):
        self.check_v2_keys([])

    def test_v2_keys_in_a_snapshot(self):
        self.check_v2_keys(["--snapshot-count=1"])

    def test_the_reserve_counts_as_needed_space(self):
        (member,) = self.prepare(1)
        self.mount(member.data_dir, "-t", "tmpfs", "-o", "size=400m,mode=700", "data")
        member.start_etcd().put(b"key")
        stop_all([member])
        other, free = member.data_dir / "other", shutil.disk_usage(member.data_dir).free
        with open(other, "wb") as file:
            os.posix_fallocate(file.fileno(), 0, free - (90 << 20))
        reserve = "--disk-reserve-bytes=50000000"
        self.assertRegex(self.check(member, reserve, code=1).stdout, "FAIL +space")
        self.assertIn("MiB free and needs", member.start_stele(reserve).refusal())
        os.truncate(other, free - (115 << 20))
        self.check(member, reserve)
        member.start_stele(reserve).put(b"other")
        end_all([member])


class UndoTest(MovingTest):
    def test_three_members_with_wal_directories_return_to_etcd(self):
        members = self.prepare(3)
        for member in members:
            member.flags.append(f"--wal-dir={self.root / member.name}-wal")
        start_all(members, Member.start_etcd)
        write_history(members[0], b"a/")
        before = members[0].keys(), members[0].identity()
        stop_all(members)
        files = [member.etcd_files(self.root / f"{member.name}-wal") for member in members]
        start_all(members, Member.start_stele)
        self.assertIn("is locked", self.undo(members[0], code=1).stderr)
        stop_all(members[:1])
        members[0].start_stele().revision()
        end_all(members)
        (members[1].data_dir / "member/boot.new").touch()  # as after a kill during a write
        for member in members:
            self.undo(member)
            self.undo(member)
            self.assertEqual(sorted(path.name for path in (member.data_dir / "member").iterdir()),
                             ["snap"])
            self.assertEqual(list((self.root / f"{member.name}-wal").glob("stele*")), [])
        self.assertEqual(
            [member.etcd_files(self.root / f"{member.name}-wal") for member in members], files)
        start_all(members, Member.start_etcd)
        self.assertEqual((members[0].keys(), members[0].identity()), before)

    def test_every_kind_of_write_is_protected(self):
        (member,) = self.etcd_cluster(1)
        stop_all([member])
        for service, method, fields in [
                ("KV", "Put", {"key": b"key"}), ("Lease", "LeaseGrant", {"TTL": 600}),
                ("Auth", "RoleAdd", {"name": "role"}),
                ("Cluster", "MemberAdd", {"peerURLs": ["http://127.0.0.1:1"], "isLearner": True})]:
            member.start_stele().call(service, method, **fields)
            end_all([member])
            self.assertIn("have changed since the move", self.undo(member, code=1).stderr)
            self.undo(member, "--discard-writes")
        self.assertEqual(len(list(member.data_dir.glob("member/undone*"))), 4)

    def test_writes_that_have_left_the_wal_are_protected(self):
        (member,) = self.moved_cluster(1)
        stop_all([member])
        member.start_stele("--force-new-cluster", "--initial-cluster-token=other").revision()
        stop_all([member])
        self.undo(member, code=1)
        self.expect_keys(member.start_stele(), b"in etcd", b"in stele")

    def test_a_member_that_was_never_imported(self):
        (member,) = self.prepare(1)
        self.undo(member, code=1)
        self.assertFalse(member.data_dir.exists())
        member.start_stele().put(b"key")
        stop_all([member])
        self.assertIn("snapshot export", self.undo(member, "--discard-writes", code=1).stderr)
        self.expect_keys(member.start_stele(), b"key")


if __name__ == "__main__":
    main()
