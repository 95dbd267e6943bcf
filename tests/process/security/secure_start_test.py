"""Starts with --init, --join or a root password on used directories, wiped hosts and new addresses.

usage: secure_start_test.py --server STELED [TEST...]
"""

import os
import pathlib
import shutil
import socket
import subprocess
import sys
import unittest

import grpc
from etcdctl_cluster import PATIENCE_S, READY, free_ports
from members import MembersTest
from metrics_page import scrape
from secure_members import SecureTest, free_address, plain_environment
from shards import ShardLoader


class UsedPortTest(SecureTest):
    def test_a_used_client_peer_or_join_port_ends_the_start_with_an_error(self):
        for offset in 0, 1, 3:
            member = self.member("--init")
            with socket.create_server(("127.0.0.1", int(member.address.split(":")[1]) + offset)):
                self.assertEqual(member.start().wait_for_exit(), 1, member.log())
            self.assertIn("Address already in use", member.log())


class StartTest(SecureTest):
    def run_plainly(self, member, keys=0):
        """Gives the member the directory of a first start without flags."""
        (plain,) = self.bootstrap(1)
        if keys:
            plain.fill("old", keys)
        plain.end()
        plain.data_dir.rename(member.data_dir)
        return member

    def check_roles_hold(self):
        self.stele("cert", "issue", "guest")
        for words in ["put", "a", "1"], ["member", "invite"]:
            self.assertIn("permission denied",
                          self.stele(*words, files=self.root / "guest", code=1))

    def check_kept(self, member):
        self.assertIn("yes", self.stele("get", "kept", f"--endpoints={member.address}",
                                        files=member.root_files))


class InitTest(StartTest):
    def test_a_used_directory(self):
        self.first = self.run_plainly(self.member("--init"), keys=1).start().ready()
        self.assertIn("value", self.stele("get", "old/0"))
        self.check_roles_hold()

    def test_a_used_directory_with_copied_cas(self):
        old = self.init()
        old.end()
        self.first = self.run_plainly(self.member("--init"))
        shutil.copytree(old.data_dir / "pki", self.first.data_dir / "pki")
        self.first.start().ready()
        self.check_roles_hold()

    def test_a_decision_outlives_a_restart_but_not_a_restore(self):
        self.init()
        self.stele("auth", "disable")
        self.first.stop()
        self.first.start().ready()
        self.assertIn("false", self.stele("auth", "status"))
        self.stele("status")
        self.stele("snapshot", "save", "backup")
        restored = self.member("--init")
        self.stele("snapshot", "restore", "backup", f"--data-dir={restored.data_dir}")
        self.first = restored.start().ready()
        self.check_roles_hold()

    def test_the_only_member_has_lost_its_cas(self):
        self.init()
        self.stele("put", "kept", "yes")
        self.first.stop()
        shutil.rmtree(self.first.data_dir / "pki")
        self.check_kept(self.first.start().ready())
        self.check_roles_hold()

    def leave_open(self):
        """Makes the state in which release 0.3.0 left a used directory."""
        self.stele("auth", "disable")
        self.run_client("stele", "user", "delete", "root")
        credentials = grpc.ssl_channel_credentials(*(
            (self.first.root_files / name).read_bytes()
            for name in ("ca.crt", "client.key", "client.crt")))
        name = b"cluster/auth-initialized"
        removal = b"\x0a" + bytes([len(name)]) + name + b"\x18\x01"  # a SettingChange
        with grpc.secure_channel(self.first.address, credentials,
                                 [("grpc.enable_http_proxy", 0)]) as channel:
            channel.unary_unary("/stelepb.Stele/ChangeSetting")(removal, timeout=PATIENCE_S)
        self.first.stop()
        self.first.start().ready()

    def test_a_cluster_that_was_left_open_says_so_until_an_operator_decides(self):
        metrics = f"127.0.0.1:{free_ports(1)[0]}"
        self.init(f"--listen-metrics-urls=http://{metrics}")
        for decision, state in ("off", "false"), ("on", "true"):
            self.leave_open()
            self.assertIn("authentication is off although", self.first.log())
            self.assertIn("authentication is off", self.stele("status", code=1))
            self.assertEqual(scrape(metrics).value("stele_protection_missing"), 1)
            self.stele("cluster", "auth", decision)
            self.assertIn(state, self.stele("auth", "status"))
            self.stele("status")
            self.assertEqual(scrape(metrics).value("stele_protection_missing"), 0)
        self.check_roles_hold()


class ChartTest(MembersTest):
    def restart(self, member, with_password=True):
        path = self.root / "password"
        path.write_text("new")
        member.stop()
        member.start("--bcrypt-cost=4", *[f"--initial-root-password-file={path}"] * with_password)
        member.wait_for_log(READY.decode())

    def works(self, member, *words):
        return self.stele(f"--endpoints={member.address}", *words).returncode == 0

    def check_closed(self, member):
        self.assertFalse(self.works(member, "put", "a", "1"))
        self.assertFalse(self.works(member, "--user=root:old", "put", "a", "1"))
        self.assertTrue(self.works(member, "--user=root:new", "put", "a", "1"))

    def test_the_password_replaces_one_that_was_not_in_force(self):
        for words in ["root:old"], ["root", "--no-password"]:
            (member,) = self.bootstrap(1)
            self.assertTrue(self.works(member, "user", "add", *words))
            self.restart(member)
            self.check_closed(member)

    def test_the_password_after_authentication_was_disabled(self):
        member, restored = self.prepare(1) + self.prepare(1)
        self.restart(member)
        self.assertTrue(self.works(member, "--user=root:new", "auth", "disable"))
        self.restart(member)
        self.assertTrue(self.works(member, "snapshot", "save", self.root / "backup"))
        self.restart(member, with_password=False)
        self.assertTrue(self.works(
            member, "snapshot", "restore", self.root / "backup", f"--data-dir={restored.data_dir}"))
        for each in member, restored:
            self.restart(each)
            self.check_closed(each)

    def test_only_a_resize_that_keeps_the_size_works_without_the_cluster(self):
        for current, works in ("3", True), ("5", False):
            done = subprocess.run(
                [pathlib.Path(self.server).parent / "stele", "cluster", "resize", "3", "--wait=1s",
                 f"--endpoints={free_address()}", "--dial-timeout=1s", "--user=root:new"],
                env={**plain_environment(), "CURRENT_REPLICAS": current}, capture_output=True,
                timeout=PATIENCE_S, check=False)
            self.assertEqual(done.returncode == 0, works, done.stderr)


class WipedHostTest(StartTest):
    def init_by_accident(self):
        wiped, *others = self.cluster(3)
        self.stele("put", "kept", "yes")
        token = self.invite()
        wiped.wipe()
        wiped.start().ready()
        wiped.flags = [f"--join={others[0].address}"]
        return wiped, others, f"--join-token-file={token}"

    def test_an_empty_cluster_is_set_aside(self):
        wiped, others, token = self.init_by_accident()
        wiped.end()
        self.assertEqual(wiped.start().wait_for_exit(), 1)
        self.assertIn("has a single-member cluster of its own", wiped.log())
        others[0].stop()
        wiped.start(token).wait_for_log("retrying")
        self.assertFalse(wiped.is_ready())
        others[0].start()
        self.check_kept(wiped.ready())
        for part in "pki/state", "store", "wal":
            self.assertTrue((wiped.data_dir / "unused" / part).exists())

    def test_a_cluster_with_keys_stays_in_place(self):
        wiped, _, token = self.init_by_accident()
        self.stele("put", "stray", "write")
        wiped.end()
        self.assertEqual(wiped.start(token).wait_for_exit(), 1)
        self.assertIn("has the data of cluster", wiped.log())
        wiped.flags = []
        wiped.start().ready()
        self.assertIn("write", self.stele("get", "stray"))

    def test_first_starts_with_equal_flags_are_different_clusters(self):
        (plain,) = self.prepare(1)

        def after_first_start(member, has_key=False):
            plain.start()
            plain.count("old")
            if has_key:
                plain.fill("old", 1)
            plain.end()
            plain.data_dir.rename(member.data_dir)
            return member.start()

        self.first = after_first_start(self.member("--init")).ready()
        self.stele("put", "kept", "yes")
        self.check_kept(after_first_start(self.joiner()).ready())
        used = after_first_start(self.joiner(), has_key=True)
        self.assertEqual(used.wait_for_exit(), 1)
        self.assertIn("another one with the same ID", used.log())

    def test_a_survivor_keeps_its_flags(self):
        first, second = self.cluster(2)
        self.stele("put", "kept", "yes")
        first.end()
        second.end()
        self.check_kept(second.start("--force-new-cluster").ready())
        second.end()
        self.check_kept(second.start().ready())

    def test_the_old_majority_does_not_serve_beside_the_survivor(self):
        survivor, *lost = self.cluster(3)
        self.stele("put", "kept", "yes")
        for member in survivor, *lost:
            member.end()
        survivor.start("--force-new-cluster").ready()
        for member in lost:
            member.start()
        self.assertEqual([each.wait_for_exit() for each in lost], [1, 1])
        self.assertFalse(any(each.is_ready() for each in lost))
        survivor.end()
        for member in lost:
            self.assertEqual(member.start().wait_for_exit(), 1)
            self.assertIn("has continued as the new cluster", member.log())
            (record,) = member.data_dir.glob("member/superseded-*")
            self.assertIn(f"remove {record}", member.log())
            record.unlink()
            member.start()
        self.check_kept(lost[0].ready())

    def test_a_forced_copy_does_not_stop_its_origin(self):
        members, copy = self.cluster(2), self.member()
        self.stele("put", "kept", "yes")
        for member in members:
            member.stop()
        shutil.copytree(self.first.data_dir, copy.data_dir, symlinks=True)
        copy.start("--force-new-cluster").ready()
        for member in members:
            member.start()
        self.check_kept(self.first.ready())

    def test_the_same_flags_on_all_hosts(self):
        hosts = first, second, third = [self.run_plainly(self.member()) for _ in range(3)]
        for host in hosts:
            host.flags = ["--init", "--join=" + ",".join(each.address for each in hosts),
                          f"--join-token-file={self.root / host.name}.token"]

        def admit(host):
            self.invite().rename(f"{self.root / host.name}.token")
            self.check_kept(host.ready())

        second.start().wait_for_log("Waiting for a token")
        first.start().wait_for_log(f"{third.address} does not answer")
        self.assertFalse(first.is_ready())
        third.start()
        self.first = first.ready()
        self.check_roles_hold()
        self.stele("put", "kept", "yes")
        third.stop()
        first.stop()
        first.start().ready()
        admit(second)
        admit(third.start())

        first.wipe()
        second.end()
        third.end()
        first.start().wait_for_log("does not answer")
        second.start()
        self.first = third.start().ready()
        first.wait_for_log("is a member of cluster")
        self.assertFalse(first.is_ready())
        admit(first)
        second.wipe()
        second.start().wait_for_log("the token was already used")
        admit(second)
        self.assertEqual(len(self.listed()), 3)


class MoveTest(StartTest):
    def move(self, members, moving):
        for member in moving:
            member.end()
            member.address = free_address()
        for member in moving:
            member.start("--join=" + ",".join(each.address for each in members))
        for member in members:
            self.check_kept(member.ready())
        wanted = {each.name: [f"https://127.0.0.1:{int(each.address.split(':')[1]) + 1}"]
                  for each in members}
        self.first.wait_until("listed the new addresses", lambda: wanted == {
            name: listed["peerURLs"] for name, listed in self.listed().items()})

    def test_one_member_and_then_all(self):
        members = self.cluster(3)
        self.stele("put", "kept", "yes")
        self.stele("cert", "issue", "alice", "--role=root")
        self.move(members, members[2:])
        self.move(members, members)
        self.stele("cert", "renew", "alice", f"--endpoints={self.first.address}")
        self.assertIn("yes", self.stele("get", "kept", files=self.root / "alice"))
        self.check_kept(self.joiner().start().ready())


if __name__ == "__main__":
    MembersTest.server = os.path.abspath(sys.argv[2])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2, testLoader=ShardLoader())
