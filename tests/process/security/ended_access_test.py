"""Access ends with its reason: a removed member, a deleted user, an expired certificate.

usage: ended_access_test.py --server STELED [TEST...]
"""

import json
import os
import sys
import unittest
import urllib.request

from etcdctl_cluster import PATIENCE_S, free_ports
from gateway_client import b64
from secure_clients import SecureClientsTest
from shards import ShardLoader
from waiting import eventually


class AccessCase(SecureClientsTest):
    def open_watch(self, files, headers=None):
        connection = self.connect(files)
        connection.request("POST", "/v3/watch", json.dumps({"create_request": {"key": b64("k")}}),
                           headers or {})
        stream = connection.getresponse()
        self.assertIn(b"created", stream.readline())
        return stream

    def remove(self, member, files=None):
        return self.stele("member", "remove", f"{self.listed()[member.name]['ID']:x}", files=files)

    def findings(self):
        status = json.loads(self.run_client("stele", "status", "-w", "json").stdout)
        return {each["kind"]: each["text"] for each in status["findings"]}


class RemovedMemberTest(AccessCase):
    def test_it_may_remove_itself_and_keeps_nothing(self):
        first, second, _ = self.cluster(3)
        copy = self.copy_root_files(first, "copy")
        self.first = second
        stream = self.open_watch(copy)
        self.stele("member", "remove", f"{self.listed()[first.name]['ID']:x}",
                   f"--endpoints={second.address}", files=copy)
        self.expect_revoked(copy)
        self.assertEqual(stream.readline(), b"")
        # Its flags have --init, which must not make new CAs for its data.
        for _ in "removed", "started again":
            self.assertEqual(first.wait_for_exit(), 3)
            self.assertIn("has erased its keys", first.log().splitlines()[-1])
            self.assertEqual([each.name for each in (first.data_dir / "pki").iterdir()], ["state"])
            self.assertNotIn(b"KEY", (first.data_dir / "pki/state").read_bytes())
            first.start()
        self.assertIn(first.name, self.findings()["ca-exposed"])

    def test_one_that_was_down_is_shut_out_and_returns_only_with_a_token(self):
        _, _, third = self.cluster(3)
        third.stop()
        self.assertIn("rotate-ca", self.remove(third))
        self.expect_revoked(third.root_files)
        self.assertEqual(third.start().wait_for_exit(), 3)
        self.assertFalse(third.root_files.exists())
        (third.data_dir / "member").rename(third.data_dir / "discarded")
        self.assertEqual(third.start().wait_for_exit(), 1)
        third.start(f"--join-token-file={self.invite()}").ready()
        self.expect_in(third.root_files, third)

    def test_a_forced_cluster_shuts_out_those_that_it_leaves_behind(self):
        survivor, lost = self.cluster(2)
        token = self.fencing_token()
        survivor.end()
        lost.end()
        survivor.start("--force-new-cluster").ready()
        eventually(lambda: "ca-exposed" in self.findings(), "the finding")
        self.expect_revoked(lost.root_files)
        self.expect_in(survivor.root_files, survivor)
        # The lost member may have granted the lock again, at revisions that the survivor lacks.
        self.assertGreater(self.fencing_token(), token + 1_000_000_000)

    def fencing_token(self):
        return int(self.stele("lock", "L", "--", "printenv", "STELE_FENCING_TOKEN"))

    def test_a_token_ends_with_the_access_of_anyone_who_may_have_made_it(self):
        self.init()
        self.stele("cert", "issue", "alice", "--role=root")
        for name in "bob", "carol":
            self.stele("user", "add", f"{name}:secret")
            self.stele("user", "grant-role", name, "root")
        for words in (["cert", "revoke", "alice"], ["user", "delete", "bob"],
                      ["user", "revoke-role", "carol", "root"]):
            token = self.invite()
            self.stele(*words)
            self.joiner(token).start().wait_for_log("older than a revocation")
        token = self.invite()
        self.stele("cert", "issue", "dave")
        self.stele("user", "delete", "dave")
        self.joiner(token).start().ready()

    def test_no_voter_is_added_that_could_not_join(self):
        self.init()
        self.assertIn("member invite", self.stele(
            "member", "add", "other", f"--peer-urls={self.member().peer_url}", code=1))
        self.stele("put", "k", "v")

    def test_a_token_does_not_outlive_the_certificate_of_its_maker(self):
        self.init("--cert-lifetime=30m")
        visitor = self.issue("visitor", "visitor", "--ttl=20m")
        self.assertIn("shorter --ttl", self.stele("member", "invite", files=visitor, code=1))
        self.stele("member", "invite", "--ttl=10m", files=visitor)
        self.invite()  # pki/root lasts as long as its member


class ClientTest(AccessCase):
    def test_a_later_user_of_the_name_gives_a_certificate_nothing(self):
        self.init()
        for name, is_forgotten in ("alice", False), ("bob", True):
            self.stele("user", "add", f"{name}:secret")
            self.stele("cert", "issue", name)
            if is_forgotten:
                self.stele("cert", "forget", name)
            for words in ["delete", name], ["add", f"{name}:other"], ["grant-role", name, "root"]:
                self.run_client("etcdctl", "user", *words).check_returncode()
            self.expect_revoked(self.root / name)
            self.assertIn("was revoked", self.stele("cert", "renew", name, code=1))
            self.expect_in(self.issue(name, f"new-{name}"))

    def test_an_expired_certificate_loses_its_connections_and_needs_an_operator(self):
        self.init()
        visitor, renewed = (self.issue(name, name, "--ttl=10s") for name in ("visitor", "renewed"))
        ended, kept = self.open_watch(visitor), self.open_watch(renewed)
        self.background("stele", "cert", "renew", renewed, "--watch")
        self.assertEqual(ended.readline(), b"")
        self.assertIn("has expired", self.stele("cert", "renew", visitor, code=1))
        (visitor / "client.crt").unlink()
        self.assertIn("has expired", self.stele("cert", "renew", visitor, code=1))
        self.expect_in(self.issue("visitor", "visitor"))
        self.stele("put", "k", "after")
        self.assertIn(b64("after").encode(), kept.readline())

    def test_no_port_names_a_prefix_without_a_login(self):
        listener = f"127.0.0.1:{free_ports(1)[0]}"
        member = self.init(f"--listen-metrics-urls=http://{listener}")
        self.stele("quota", "set", "--prefix=/tenant/", "--keys=1")

        def pages():
            connection = self.connect(member.root_files)
            connection.request("GET", "/metrics")
            with urllib.request.urlopen(f"http://{listener}/metrics", timeout=PATIENCE_S) as page:
                return [b"/tenant/" in each.read() for each in (connection.getresponse(), page)]

        self.stele("put", "/tenant/a", "1")
        self.stele("put", "/tenant/b", "1", code=1)
        self.assertEqual(pages(), [False, False])
        member.stop()
        member.start("--stele-metrics-hide-names=false").ready()
        eventually(lambda: pages() == [True, True])

    def test_a_restore_that_cannot_read_the_newest_users_needs_a_flag(self):
        member = self.init()
        url, keys = f"file://{self.root}/archive", [self.root / name for name in ("old", "new")]
        for key in keys:
            key.write_text(key.name * 16)
        self.stele("user", "add", "leaver:secret")
        self.enable_backup(url, keys[0])
        (first,) = (each.parent.name for each in (self.root / "archive").glob("*/checkpoints"))
        self.enable_backup(url, keys[1])
        member.stop()
        restore = ["snapshot", "restore", url, f"--key-file={keys[0]}", f"--archive-id={first}",
                   "--new-cas", "--data-dir=restored"]
        self.assertIn("add --old-users", self.stele(*restore, code=1))
        self.stele(*restore, "--old-users")

    def test_a_restore_from_a_disabled_backup_needs_a_flag(self):
        self.init()
        key, url = self.root / "key", f"file://{self.root}/archive"
        key.write_text("k" * 64)
        self.issue("leaver", "leaver")
        self.enable_backup(url, key)
        self.stele("put", "k", "v")
        self.stele("backup", "disable")
        self.stele("user", "delete", "leaver")
        restore = ["snapshot", "restore", url, f"--key-file={key}"]
        for point in "latest", "1":
            self.assertIn("add --old-users", self.stele(*restore, f"--to={point}", code=1))
        self.stele(*restore, "--old-users", "--data-dir=old")
        self.enable_backup(url, key)
        self.stele(*restore, "--data-dir=new")

    def test_a_watch_ends_with_the_password_that_opened_it(self):
        files = self.init().root_files
        self.stele("user", "add", "app:leaked")
        certified = self.open_watch(self.issue("app", "app"))

        def watch(password):
            _, login = self.post(files, "auth/authenticate", {"name": "app", "password": password})
            return self.open_watch(files, {"Authorization": login["token"]})

        ended = watch("leaked")
        self.post(files, "auth/user/changepw", {"name": "app", "password": "new"})
        renewed = watch("new")
        self.stele("role", "add", "other")
        self.stele("put", "k", "secret")
        self.assertIn(b"log in again", ended.readline())
        for stream in certified, renewed:
            self.assertIn(b64("secret").encode(), stream.readline())

    def test_a_restore_with_the_cas_shuts_out_the_former_members(self):
        former, key, url = self.init(), self.root / "key", f"file://{self.root}/archive"
        (self.root / "archive").mkdir()
        key.write_text("k" * 64)
        client = self.issue("alice", "alice")
        self.enable_backup(url, key)
        former.stop()
        restored = self.member("--init")
        self.stele("snapshot", "restore", url, f"--key-file={key}",
                   f"--data-dir={restored.data_dir}")
        self.first = restored.start().ready()
        self.expect_revoked(former.root_files)
        self.expect_in(client)
        self.assertNotIn("ca-exposed", self.findings())

    def enable_backup(self, url, key):
        self.stele("backup", "enable", url, f"--key-file={key}", "--same-disk", "--yes")
        self.stele("backup", "now")

    def test_a_forwarded_port_can_be_verified_by_the_members_name(self):
        self.init("--advertise-client-urls=https://store.test:2379")
        self.stele("put", "k", "v", "--tls-server-name=store.test")
        self.assertIn("not valid for other.test", self.stele(
            "put", "k", "v", "--tls-server-name=other.test", code=1))


if __name__ == "__main__":
    SecureClientsTest.server = os.path.abspath(sys.argv[2])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2, testLoader=ShardLoader())
