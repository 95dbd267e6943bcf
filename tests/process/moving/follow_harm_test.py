"""A follower neither opens, changes nor overloads its etcd, and calls no old data current.

usage: follow_harm_test.py [--etcd ETCD] --server STELED [TEST...]"""

import datetime
import os
import signal
import subprocess
import time

from follow_case import FollowTest, HarmCase, start_steled, urls
from follow_test import REFUSED
from moving_case import Programs, enable_auth, end_all, main
from secure_members import Repeater, SecureMember, variables_in
from tls_certificates import Authority
from waiting import eventually
from wire_client import WireClient, failure_of

# The table of docs/internals/follow.md.
READS = {"read", "Status", "MemberList", "HashKV", "LeaseLeases", "LeaseTimeToLive", "Watch",
         "Snapshot", "Authenticate", "Follow", "ListSettings", "UserGet", "RoleGet",
         "UserList", "RoleList", "AuthStatus"}
PROMOTING = READS | {"ACTIVATE", "DEACTIVATE", "LeaseGrant", "LeaseKeepAlive"}
KEEPING = PROMOTING | {"Txn", "Compact", "LeaseRevoke"}


def now():
    return datetime.datetime.now(datetime.timezone.utc).isoformat()


def calls_of(etcd, method):
    return etcd.metric("grpc_server_started_total", grpc_method=method)


class CallsTest(HarmCase):
    def test_each_state_makes_only_its_own_calls(self):
        enable_auth(self.source)
        lease = self.etcd.call("Lease", "LeaseGrant", TTL=600).ID
        proxy = self.proxy()
        (member,) = members = self.follow([proxy], flags=self.login())
        self.etcd.call("Auth", "RoleAdd", name="later")
        member.wait_until("had the role", lambda: "later" in member.call("Auth", "RoleList").roles)
        self.assertLessEqual(proxy.take(), READS)

        end_all(members)
        start_steled(member, "--follow-read-only").revision()
        for change in (lambda: member.put(b"k"), lambda: member.call("Auth", "AuthDisable"),
                       lambda: member.call("KV", "Compact", revision=1),
                       lambda: list(member.client.stream("Lease", "LeaseKeepAlive", ID=lease))):
            self.assertIn("only observes", failure_of(change)[1])
        self.assertIn("only observes", self.at(members, "follow", "promote", "--force", code=1))
        self.assertLessEqual(proxy.take(), READS)

        end_all(members)
        start_steled(member).put(b"forwarded")
        self.assertEqual(proxy.take() - READS, {"Put"})
        self.at(members, "follow", "promote", "--keep-source", "--ignore-clients")
        self.assertLessEqual(proxy.take(), PROMOTING)
        member.put(b"shipped")
        self.at(members, "follow", "back")
        member.wait_until("removed its mark", lambda: list(member.leases()) == [lease])
        self.assertLessEqual(proxy.take(), KEEPING)
        self.at(members, "follow", "promote", "--ignore-clients")
        proxy.take()
        member.put(b"only here")
        eventually(lambda: len(proxy.calls) > 4)
        self.at(members, "follow", "finish")
        self.assertLessEqual(proxy.take(), READS)

    def test_following_adds_nothing_to_the_raft_log(self):
        self.etcd.call("Auth", "RoleAdd", name="some")
        # etcd records its version a moment after its start.
        self.etcd.wait_for_log("capabilities for version")
        index = self.etcd.call("Maintenance", "Status").raftIndex
        self.follow(self.source)
        eventually(lambda: calls_of(self.etcd, "Authenticate") >= 3, pause=0.5)
        self.assertEqual(self.etcd.call("Maintenance", "Status").raftIndex, index)

    def test_the_advice_of_status_does_not_lock_etcd(self):
        member = SecureMember(Programs.steled, self.root, "secure",
                              ["--init", f"--follow={urls(self.source)}"])
        self.addCleanup(member.end)
        member.start().wait_for_log("is loaded")

        def stele(*words):
            return subprocess.run([Programs.steled.parent / "stele", *words], text=True,
                                  check=False,
                                  env={**os.environ, **variables_in(member.ready().root_files)},
                                  capture_output=True, cwd=self.root, timeout=60)

        self.assertIn("lock out", stele("cluster", "auth", "on").stderr)
        self.assertIn("stele cluster auth off", stele("status").stdout)
        self.assertEqual(stele("cluster", "auth", "off").returncode, 0)
        eventually(lambda: stele("status").returncode == 0)
        self.assertEqual(self.etcd.client.call("Auth", "UserList").users, [])
        self.assertIn("in the source too", stele("cert", "issue", "alice").stderr)


class CertificatesTest(FollowTest):
    def stele(self, *words):
        return subprocess.run([Programs.steled.parent / "stele", *words], text=True, check=False,
                              env={**os.environ, **variables_in(self.member.root_files)},
                              capture_output=True, cwd=self.root, timeout=60)

    def follow_as_with_kubeadm(self):
        """The source requires a client certificate, and has no users."""
        authority = Authority(self.root, "ca")
        pair = authority.issue("member", "kube-etcd-healthcheck-client")
        (etcd,) = self.prepare(1)
        url = f"https://{etcd.address}"
        etcd.start_etcd(f"--listen-client-urls={url}", f"--advertise-client-urls={url}",
                        f"--cert-file={pair.certificate}", f"--key-file={pair.key}",
                        f"--trusted-ca-file={authority.certificate}", "--client-cert-auth").ready()
        self.member = SecureMember(Programs.steled, self.root, "secure", [
            "--init", f"--follow={url}", f"--follow-cacert={authority.certificate}",
            f"--follow-cert={pair.certificate}", f"--follow-key={pair.key}"])
        self.addCleanup(self.member.end)
        self.member.start().ready()

    def await_verdict(self, text, code):
        eventually(lambda: text in (done := self.stele("status")).stdout and
                   done.returncode == code, lambda: self.stele("status").stdout)

    def test_a_source_that_relies_on_certificates_is_no_accident(self):
        self.follow_as_with_kubeadm()
        self.await_verdict("healthy", 0)
        self.stele("cert", "issue", "apiserver", "--role=root").check_returncode()
        eventually(lambda: "equal_revision" in self.stele("follow", "status", "-w", "json").stdout)
        self.stele("follow", "promote", "--ignore-clients").check_returncode()
        self.stele("follow", "finish").check_returncode()
        self.member.stop()
        self.member.start().ready()
        self.await_verdict("healthy", 0)
        self.assertNotIn("can do anything", self.member.log())

        # Either user shows that somebody expects authentication.
        for user, roles in ("root", ["root"]), ("alice", []):
            self.stele("user", "add", user, "--no-password").check_returncode()
            for role in roles:
                self.stele("user", "grant-role", user, role).check_returncode()
            self.await_verdict("authentication is off", 1)
            self.stele("user", "delete", user).check_returncode()
            self.await_verdict("healthy", 0)


class ReplacedUserTest(HarmCase):
    def stele(self, *words, files=None):
        variables = variables_in(files or self.member.root_files)
        return subprocess.run([Programs.steled.parent / "stele", *words], text=True, check=False,
                              env={**os.environ, **variables}, capture_output=True, cwd=self.root,
                              timeout=60)

    def add(self, name, role, password="first"):
        self.etcd.call("Auth", "UserAdd", name=name, password=password, options={})
        self.etcd.call("Auth", "UserGrantRole", user=name, role=role)

    def reads(self, name):
        return self.stele("get", "a/1", files=self.root / name).returncode == 0

    def test_certificates_end_with_a_user_that_is_replaced_between_two_looks(self):
        enable_auth(self.source)
        for name in "promoted", "same-roles":
            self.add(name, "alice")
        proxy = self.proxy()
        self.member = SecureMember(Programs.steled, self.root, "secure",
                                   ["--init", f"--follow={urls([proxy])}", *self.login()])
        self.addCleanup(self.member.end)
        self.member.start().ready()
        eventually(lambda: "same-roles" in self.stele("user", "list").stdout)
        for name in "alice", "promoted", "same-roles":
            self.stele("cert", "issue", name).check_returncode()
            self.assertTrue(self.reads(name))

        # The standby first learns the roles, and the hashes only later.
        proxy.refused.add("Snapshot")
        self.member.pause()
        for name, role in ("promoted", "root"), ("same-roles", "alice"):
            self.etcd.call("Auth", "UserDelete", name=name)
            self.add(name, role, "second")
        self.member.process.send_signal(signal.SIGCONT)
        eventually(lambda: "root" in self.stele("user", "get", "promoted").stdout)
        self.assertFalse(self.reads("promoted"))
        proxy.refused.clear()
        eventually(lambda: not self.reads("same-roles"))

        self.etcd.call("Auth", "UserChangePassword", name="alice", password="second")
        self.etcd.call("Auth", "UserGrantRole", user="alice", role="root")
        eventually(lambda: "root" in self.stele("user", "get", "alice").stdout)
        self.assertTrue(self.reads("alice"))


class UsersTest(HarmCase):
    def add_alices_peers(self):
        """Returns, for each of three users, the call that ends its permissions."""
        for name in "bob", "carol":
            self.etcd.call("Auth", "UserAdd", name=name, password=f"{name}'s password", options={})
            self.etcd.call("Auth", "UserGrantRole", user=name, role="alice")
        return (("bob", "UserDelete", {"name": "bob"}),
                ("carol", "UserRevokeRole", {"name": "carol", "role": "alice"}),
                ("alice", "RoleRevokePermission",
                 {"role": "alice", "key": b"a/", "range_end": b"a0"}))

    def client_of(self, member, name):
        client = WireClient(member.address)
        self.addCleanup(client.close)
        client.login(name, f"{name}'s password")
        return client

    def expect_kept_login(self, member, method, **fields):
        self.assertIn("would lock this cluster out",
                      str(failure_of(lambda: member.call("Auth", method, **fields))))
        member.put(b"k")

    def test_no_change_through_the_follower_locks_it_out(self):
        enable_auth(self.source)
        self.etcd.call("Auth", "UserGrantRole", user="alice", role="root")
        (member,) = self.follow(self.source,
                                flags=[*self.login("alice's password"), "--follow-user=alice"])
        self.expect_kept_login(member, "UserChangePassword", name="alice", password="new")
        self.expect_kept_login(member, "UserDelete", name="alice")
        self.expect_kept_login(member, "UserRevokeRole", name="alice", role="root")
        member.call("Auth", "UserRevokeRole", name="alice", role="alice")
        self.login("new")
        member.call("Auth", "UserChangePassword", name="alice", password="new")
        member.put(b"k")

    def test_no_token_outlives_its_password_without_metrics(self):
        enable_auth(self.source)
        proxy = self.proxy(has_metrics=False)
        (member,) = members = self.follow([proxy], flags=self.login())
        alice = self.client_of(member, "alice")
        proxy.refused.add("Snapshot")
        self.etcd.call("Auth", "UserChangePassword", name="alice", password="new")
        self.etcd.put(b"a/secret")
        self.assertTrue(failure_of(lambda: alice.put(b"a/1")))
        self.assertTrue(failure_of(lambda: alice.range(b"a/secret")))
        if self.is_etcd_3_4():
            self.await_status(members, "refused", lambda now: "/metrics" in str(now["problems"]))
        else:
            alice.login("alice", "new")
            alice.put(b"a/1")

    def test_rights_end_without_a_snapshot(self):
        for number in range(4):
            self.etcd.put(b"%d" % number, os.urandom(1_000_000))
        enable_auth(self.source)
        endings = self.add_alices_peers()
        proxy = self.proxy()
        (member,) = self.follow([proxy], flags=self.login())
        proxy.refused.add("Snapshot")
        for name, method, fields in endings:
            client = self.client_of(member, name)
            client.put(b"a/1")
            watch = client.watch_many([{"key": b"a/2"}], timeout=120)
            next(watch)
            self.etcd.call("Auth", method, **fields)
            member.wait_until(f"refused {name}",
                              lambda: failure_of(lambda: client.range(b"a/1", serializable=True)))
            self.assertTrue(failure_of(lambda: client.put(b"a/1")))
            member.put(b"a/2")
            self.assertTrue(next(watch).canceled)

    def test_no_write_is_forwarded_after_its_permission_has_ended(self):
        enable_auth(self.source)
        endings = self.add_alices_peers()
        proxy = self.proxy()
        (member,) = self.follow([proxy], flags=self.login())
        proxy.refused.add("Snapshot")
        for name, method, fields in endings:
            client = self.client_of(member, name)
            # With little CPU, the proxy cannot relay 50 puts at once within the request timeout.
            for _ in range(5):
                puts = [client.start("KV", "Put", key=b"a/%d" % each) for each in range(10)]
                self.assertTrue(all(put.result() for put in puts))
            self.etcd.call("Auth", method, **fields)
            self.assertRegex(str(failure_of(lambda: client.put(b"a/late"))),
                             "is old|invalid auth token" if name == "bob" else "permission denied")
        self.assertNotIn(b"a/late", [each.key for each in self.etcd.keys()])

    def test_nothing_that_is_written_after_a_revocation_can_be_read(self):
        enable_auth(self.source)
        endings = self.add_alices_peers()
        (member,) = self.follow(self.source, flags=self.login())
        for name, method, fields in endings:
            client = self.client_of(member, name)
            watch = client.watch_many([{"key": b"a/secret"}], timeout=120)
            next(watch)
            self.etcd.call("Auth", method, **fields)
            self.etcd.put(b"a/secret")
            self.assertTrue(failure_of(lambda: client.range(b"a/secret")))
            self.assertTrue(next(watch).canceled)

    def test_a_new_password_ends_the_tokens_of_the_old_one(self):
        enable_auth(self.source)
        self.etcd.call("Auth", "UserAdd", name="admin", password="admin's password", options={})
        self.etcd.call("Auth", "UserGrantRole", user="admin", role="root")
        (member,) = self.follow(self.source, flags=self.login())
        admin, alice = self.client_of(member, "admin"), self.client_of(member, "alice")
        self.etcd.call("Auth", "RoleAdd", name="unrelated")
        admin.put(b"k")
        self.etcd.call("Auth", "UserChangePassword", name="admin", password="new")
        self.assertTrue(failure_of(
            lambda: admin.call("Auth", "UserChangePassword", name="admin", password="stolen")))
        admin.login("admin", "new")
        admin.put(b"k")
        self.etcd.call("Auth", "UserDelete", name="admin")
        self.etcd.call("Auth", "UserAdd", name="admin", password="again", options={})
        self.etcd.call("Auth", "UserGrantRole", user="admin", role="root")
        alice.put(b"a/1")

    def test_a_new_password_at_a_large_source_does_not_wait_for_a_snapshot(self):
        for number in range(101):
            self.etcd.put(b"%d" % number, b"x" * 1_000_000)
        enable_auth(self.source)
        (member,) = self.follow(self.source, flags=self.login())
        alice = self.client_of(member, "alice")
        self.etcd.call("Auth", "RoleAdd", name="unrelated")
        alice.put(b"a/1")
        self.etcd.call("Auth", "UserChangePassword", name="alice", password="new")
        self.assertTrue(failure_of(lambda: alice.put(b"a/1")))
        alice.login("alice", "new")
        alice.put(b"a/1")

    def test_no_anonymous_write_is_forwarded_once_authentication_is_on(self):
        (member,) = self.follow(self.source, flags=self.login())
        anybody = WireClient(member.address)
        self.addCleanup(anybody.close)
        anybody.put(b"k")
        enable_auth(self.source)
        self.assertIn("user name is empty", str(failure_of(lambda: anybody.put(b"k"))))
        self.client_of(member, "alice").put(b"a/1")

    def test_a_user_who_was_deleted_during_a_partition_sees_nothing_new(self):
        enable_auth(self.source)
        proxy = self.proxy()
        (member,) = members = self.follow([proxy], flags=self.login())
        proxy.refused.add("Snapshot")
        watch = self.client_of(member, "alice").watch_many([{"key": b"a/secret"}], timeout=120)
        next(watch)
        proxy.cut()
        self.await_problem(members, "cannot reach the source")
        self.etcd.call("Auth", "UserDelete", name="alice")
        self.etcd.put(b"a/secret")
        proxy.open()
        self.assertTrue(next(watch).canceled)

    def test_a_follower_that_is_locked_out_serves_only_its_status(self):
        enable_auth(self.source)
        self.etcd.call("Auth", "UserAdd", name="standby", password="secret", options={})
        self.etcd.call("Auth", "UserGrantRole", user="standby", role="root")
        (member,) = members = self.follow(self.source,
                                          flags=[*self.login("secret"), "--follow-user=standby"])
        alice, root = self.client_of(member, "alice"), self.client_of(member, "root")
        self.etcd.call("Auth", "UserChangePassword", name="standby", password="new")
        self.await_problem(members, "the source refuses this member")
        self.assertEqual(failure_of(lambda: alice.range(b"a/1", serializable=True)), REFUSED)
        self.assertIn("follow status", failure_of(
            lambda: list(root.stream("Maintenance", "Snapshot")))[1])
        self.assertIn("the source refuses this member", self.at(members, "status", code=2))
        self.login("new")
        member.wait_until("served again", lambda: not failure_of(lambda: alice.put(b"a/1")))

    def test_an_old_password_ends_without_a_snapshot(self):
        enable_auth(self.source)
        self.etcd.call("Auth", "UserChangePassword", name="alice", password="old")
        proxy = self.proxy()
        (member,) = self.follow([proxy], flags=self.login())
        proxy.refused.add("Snapshot")
        client = WireClient(member.address)
        self.addCleanup(client.close)
        client.login("alice", "old")
        self.etcd.call("Auth", "UserChangePassword", name="alice", password="new")
        self.assertIn("authentication failed",
                      str(failure_of(lambda: client.login("alice", "old"))))

    def test_a_follower_without_a_user_does_not_turn_authentication_on(self):
        (member,) = self.follow(self.source)
        member.call("Auth", "UserAdd", name="root", password="secret", options={})
        member.call("Auth", "UserGrantRole", user="root", role="root")
        self.expect_kept_login(member, "AuthEnable")


class CostTest(HarmCase):
    def test_it_catches_up_from_a_snapshot_with_all_history(self):
        (member,) = members = self.follow(self.source)
        end_all(members)
        self.etcd.put(b"leased", lease=self.etcd.call("Lease", "LeaseGrant", TTL=600).ID)
        for _ in range(30):
            puts = [self.etcd.client.start("KV", "Put", key=b"%d" % each) for each in range(200)]
            self.assertTrue(all(put.result() for put in puts))
        start_steled(member)
        self.expect_equal(members, self.source)
        self.assertEqual(calls_of(self.etcd, "Snapshot"), 2)
        self.assertLess(self.etcd.metric("etcd_debugging_mvcc_events_total"), 10)
        self.assertEqual(member.keys(revision=100), self.etcd.keys(revision=100))

    def test_a_wrong_password_is_tried_ever_less_often(self):
        enable_auth(self.source)
        (member,) = self.prepare(1, [f"--follow={urls(self.source)}", *self.login("wrong")])
        began = time.monotonic()
        start_steled(member)
        eventually(lambda: calls_of(self.etcd, "Authenticate") >= 3, pause=0.2)
        self.assertGreater(time.monotonic() - began, 3)
        self.login()
        member.connect()

    def test_a_disk_that_is_too_small_gets_no_snapshot(self):
        for number in range(90):
            self.etcd.put(b"%d" % number, b"x" * 1_000_000)
        self.mount(self.root / "disk", "-t", "tmpfs", "-o", "size=80m", "none")
        members = self.prepare(1, [f"--follow={urls(self.source)}",
                                   f"--data-dir={self.root}/disk/data"])
        start_steled(members[0]).connect()
        self.await_problem(members, "disk is too full")
        self.assertEqual(calls_of(self.etcd, "Snapshot"), 0)


class OldDataTest(HarmCase):
    def test_times_without_the_source_are_refused_and_history_names_the_gap(self):
        proxy = self.proxy()
        (member,) = members = self.follow([proxy])
        (self.root / "archive").mkdir()
        archive = f"file://{self.root}/archive"
        self.at(members, "backup", "enable", archive, "--interval=1s", "--same-disk",
                "--unencrypted")
        member.put(b"k", b"first")
        member.put(b"k", b"second")
        proxy.cut()
        self.etcd.put(b"k", b"compacted")
        self.etcd.call("KV", "Compact", revision=self.etcd.put(b"k", b"third"), physical=True)
        self.await_problem(members, "cannot reach the source")
        eventually(lambda: "is unknown" in self.at(members, "history", "k"))
        during = now()
        self.assertIn("is unknown", self.at(members, "get", "k", "--at", during, code=1))
        self.assertIn("cannot confirm", self.at(members, "backup", "now", code=1))
        member.wait_until("saw the lag", lambda: member.metric("stele_finding", kind="backup-lag"))
        self.assertIn("followed cluster", self.at(members, "backup", "status", code=1))
        self.stele("backup", "get", archive, "k", "--at", during, code=1)

        proxy.open()
        member.put(b"k", b"fourth")
        self.at(members, "backup", "now")
        member.wait_until("caught up",
                          lambda: not member.metric("stele_finding", kind="backup-lag"))
        self.assertIn("is unknown", self.at(members, "get", "k", "--at", during, code=1))
        self.assertIn("is unknown", self.at(members, "backup", "get", archive, "k", "--at", during,
                                            code=1))
        self.assertIn("fourth", self.at(members, "get", "k", "--at", now()))
        for words, gap in (["history"], "gap after revision 3"), (
                ["backup", "history", archive], "lacks revisions 4 to 5"):
            for text in "first", "second", "fourth", gap:
                self.assertIn(text, self.at(members, *words, "k", "--show-secrets"))

    def test_a_promotion_sees_a_reader_in_transactions_but_not_a_monitor(self):
        members = self.follow(self.source, 2)
        read = {"success": [{"request_range": {"key": b"k"}}]}
        with Repeater(lambda _: members[1].call("KV", "Txn", **read), 0.01), \
                Repeater(lambda _: self.etcd.call("Maintenance", "Status"), 1):
            with Repeater(lambda _: self.etcd.call("KV", "Txn", **read), 2):
                self.assertIn("requests in the last", self.at(members, "follow", "promote", code=1))
            self.at(members, "follow", "promote")

    def test_leases_are_renewed_through_etcds_proxy(self):
        (proxy,) = self.prepare(1)
        proxy.launch([Programs.etcd, "grpc-proxy", "start", f"--endpoints={self.etcd.address}",
                      f"--listen-addr={proxy.address}", f"--data-dir={proxy.data_dir}",
                      # The proxy exits if it cannot reach itself at this address.
                      f"--advertise-client-url={proxy.address}"])
        proxy.client = None
        (member,) = members = self.follow([proxy])
        lease = member.call("Lease", "LeaseGrant", TTL=60).ID
        for _ in range(20):
            renewal = next(member.client.stream("Lease", "LeaseKeepAlive", ID=lease))
            self.assertEqual(renewal.TTL, 60)
        self.assertIn("unknown, because", self.at(members, "follow", "promote", code=1))


if __name__ == "__main__":
    main()
