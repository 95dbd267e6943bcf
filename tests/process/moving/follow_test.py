"""Stele follows a real etcd, takes over and hands back.

usage: follow_test.py [--etcd ETCD] --server STELED [TEST...]"""

import contextlib
import random
import shutil
import signal
import subprocess
import threading
import time
import urllib.request

import grpc

from follow_case import FollowTest, is_frozen, leader_of, start_steled, urls
from gateway_client import GatewayClient
from moving_case import (EVERYTHING, PATIENCE_S, Member, Programs, enable_auth, end_all, main,
                         write_history)
from recording_proxy import RecordingProxy
from secure_members import Repeater
from tls_certificates import Authority
from waiting import eventually
from wire_client import WireClient, failure_of

REFUSED = ("UNAVAILABLE", "there is no connection available")


def put_many(member, prefix, count, **fields):
    for first in range(0, count, 100):
        member.call("KV", "Txn", success=[
            {"request_put": {"key": b"%s%06d" % (prefix, number), "value": b"v" * 20, **fields}}
            for number in range(first, min(count, first + 100))])


def grant_again(member, ttl, revokes=True):
    """Gives lease 7, which has a key, and lease 8, which has none, another TTL."""
    for lease in 7, 8:
        if revokes:
            member.call("Lease", "LeaseRevoke", ID=lease)
        member.call("Lease", "LeaseGrant", ID=lease, TTL=ttl)
    member.put(b"leased", lease=7)


def granted_ttl(member, lease):
    return member.call("Lease", "LeaseTimeToLive", ID=lease).grantedTTL


class RestoreCase(FollowTest):
    def restore_behind_a_follower(self, *flags):
        """Returns the follower, which is down, and the restored etcd."""
        (etcd,) = source = self.etcd_cluster(1)
        # A restore shows in the log by as many entries as the backup has revisions.
        for _ in range(50):
            etcd.put(b"saved")
        snapshot = self.root / "snapshot"
        self.run_program("etcdctl", f"--endpoints={etcd.address}", "snapshot", "save", snapshot)
        (member,) = self.follow(source)
        member.put(b"only in the follower")
        end_all([member, etcd])
        shutil.rmtree(etcd.data_dir)
        self.etcd_snapshot("restore", snapshot, f"--name={etcd.name}",
                           f"--data-dir={etcd.data_dir}",
                           f"--initial-cluster={etcd.initial_cluster}",
                           f"--initial-advertise-peer-urls={etcd.peer_url}", *flags)
        return member, etcd.start_etcd()


class NewerEtcdTest(RestoreCase):
    """etcd 3.4 lacks these flags."""

    def test_a_source_that_was_restored_with_a_higher_revision(self):
        member, etcd = self.restore_behind_a_follower("--bump-revision=1000000", "--mark-compacted")
        for _ in range(30):
            etcd.put(b"saved")
        start_steled(member).connect()
        self.await_problem([member], "restored from a backup")
        end_all([member])
        members = self.follow([etcd])
        etcd.call("KV", "Compact", revision=etcd.put(b"later"), physical=True)
        self.at(members, "follow", "promote", "--ignore-clients")


class CopyTest(RestoreCase):
    def test_it_copies_history_and_leases_and_changes_nothing(self):
        source = self.etcd_cluster(3)
        write_history(source[0], b"before/")
        put_many(source[0], b"many/", 40_000)
        before = source[0].revision(), source[0].hash_kv(), source[0].leases()
        members = self.follow(source, 3)
        self.assertEqual((source[0].revision(), source[0].hash_kv(), source[0].leases()), before)
        self.assertEqual(members[1].keys(revision=before[0] - 402),
                         source[0].keys(revision=before[0] - 402))
        source[1].call("KV", "DeleteRange", key=b"many/", range_end=b"many0")
        write_history(source[1], b"after/")
        source[1].put(b"large", b"x" * 1_500_000)
        self.expect_equal(members, source)
        self.assertIn("after/leased", self.at(members, "history", "--prefix", "after/"))
        self.assertIn("Follow: following cluster", self.at(members, "status"))
        self.assertEqual(leader_of(members).metric("stele_follow_problems"), 0)
        self.assertNotEqual(members[0].identity()[0], source[0].identity()[0])

    def test_a_stall_of_the_source_does_not_delay_later_leases(self):
        (etcd,) = source = self.etcd_cluster(1)
        (member,) = self.follow(source)
        etcd.process.send_signal(signal.SIGSTOP)
        time.sleep(4)  # less than the follower's timeout, so that a listing is slow but succeeds
        etcd.process.send_signal(signal.SIGCONT)
        for _ in range(2):  # the slow listing may still see the first
            lease = etcd.call("Lease", "LeaseGrant", TTL=3600).ID
            eventually(lambda: lease in member.leases(), "the lease was not copied", 30)

    def test_a_large_etcd_is_compared_without_a_call_that_blocks_its_writes(self):
        source = self.etcd_cluster(2)
        put_many(source[0], b"many/", 2500)
        source[0].put(b"many/001999", b"the right value")
        for number in range(36):
            source[0].put(b"large/%d" % number, b"x" * 1_000_000)
        (member,) = members = self.follow(source)
        compacted = source[0].put(b"last")
        source[0].call("KV", "Compact", revision=compacted)
        member.wait_until("was compacted", lambda: member.hash_kv()[1] == compacted)
        self.await_status(members, "equal", lambda now: now.get("equal_revision", 0) >= compacted)
        for etcd in source:
            with urllib.request.urlopen(f"http://{etcd.address}/metrics") as page:
                self.assertIn(b"\netcd_mvcc_hash_rev_duration_seconds_count 0\n", page.read())

        end_all(source[1:], signal.SIGTERM)
        database = source[1].data_dir / "member/snap/db"
        database.write_bytes(database.read_bytes().replace(b"the right value", b"the wrong value"))
        source[1].start_etcd().connect()
        self.await_problem(members, f"the keys of http://{source[1].address} at revision")
        self.assertIn("differ", self.at(members, "follow", "promote", "--ignore-clients", code=1))

    def test_a_lease_expires_only_in_the_source(self):
        source = self.etcd_cluster(1)
        (member,) = self.follow(source)
        lease = source[0].call("Lease", "LeaseGrant", TTL=6).ID
        source[0].put(b"leased", lease=lease)
        with Repeater(lambda _: list(source[0].client.stream("Lease", "LeaseKeepAlive", ID=lease))):
            member.wait_until("copied the key", lambda: member.keys(serializable=True))
        end_all(source)
        self.await_problem([member], "cannot reach the source")
        self.assertEqual(failure_of(lambda: member.client.put(b"k")), REFUSED)
        self.assertEqual(failure_of(lambda: member.client.range(b"leased")), REFUSED)
        time.sleep(5)
        self.assertTrue(member.client.range(b"leased", serializable=True).kvs)
        source[0].start_etcd().connect()
        member.wait_until("saw the expiry", lambda: not member.keys(serializable=True))
        self.expect_equal([member], source)

    def test_it_copies_again_after_a_compaction(self):
        source = self.etcd_cluster(1)
        write_history(source[0], b"old/")
        members = self.follow(source, 3)
        self.at(members, "quota", "set", "--prefix=old/", "--keys=1")
        end_all(members)
        source[0].call("KV", "DeleteRange", key=b"old/1")
        source[0].call("KV", "DeleteRange", key=b"old/leased")
        source[0].put(b"old/2", b"changed")
        write_history(source[0], b"new/")
        for member in members:
            start_steled(member)
        self.expect_equal(members, source)
        self.assertIn("a new snapshot", "".join(member.log() for member in members))
        self.assertIn('"keys":3', self.at(members, "quota", "list", "-w", "json").replace(" ", ""))

    def test_it_keeps_its_copy_if_the_restored_source_has_compacted(self):
        member, etcd = self.restore_behind_a_follower()
        etcd.call("KV", "Compact", revision=[etcd.put(b"saved") for _ in range(30)][-1])
        start_steled(member).connect()
        self.await_problem([member], "restored from a backup")
        self.assertTrue(member.client.range(b"only in the follower", serializable=True).kvs)

    def test_it_reports_a_source_that_is_out_of_space(self):
        (etcd,) = source = self.etcd_cluster(1)
        members = self.follow(source)
        etcd.call("Maintenance", "Alarm", action="ACTIVATE", alarm="NOSPACE", memberID=1)
        self.await_problem(members, "NOSPACE")

    def test_it_stops_when_the_source_is_restored(self):
        member, etcd = self.restore_behind_a_follower()
        put_many(etcd, b"new/", 3000)
        start_steled(member).connect()
        self.await_problem([member], "restored from a backup")
        self.assertEqual(failure_of(lambda: member.client.put(b"k")), REFUSED)
        self.at([member], "follow", "promote", code=1)
        self.at([member], "follow", "promote", "--force")
        self.expect_keys(member, b"only in the follower", b"saved")

    def test_a_cluster_with_keys_does_not_follow_and_nor_does_a_restored_one(self):
        source = self.etcd_cluster(1)
        source[0].put(b"in etcd")
        members = self.follow(source)
        snapshot = self.root / "snapshot"
        self.at(members, "snapshot", "save", snapshot)
        (copy,) = self.prepare(1)
        self.stele("snapshot", "restore", snapshot, f"--name={copy.name}",
                   f"--data-dir={copy.data_dir}", f"--initial-cluster={copy.initial_cluster}",
                   f"--initial-advertise-peer-urls={copy.peer_url}")
        self.assertIn("keys of its own", start_steled(copy, f"--follow={urls(source)}").refusal())
        start_steled(copy).put(b"in the copy")
        self.expect_keys(copy, b"in etcd", b"in the copy")
        self.expect_keys(source[0], b"in etcd")


class SecurityTest(FollowTest):
    def test_users_are_copied_and_checked_here(self):
        source = self.etcd_cluster(1)
        enable_auth(source)
        password = self.root / "password"
        password.write_bytes(b"root's password\r\n")
        (member,) = self.follow(source, flags=["--follow-user=root",
                                               f"--follow-password-file={password}"])
        alice = WireClient(member.address)
        self.addCleanup(alice.close)
        self.assertEqual(failure_of(lambda: alice.put(b"a/1"))[0], "INVALID_ARGUMENT")
        alice.login("alice", "alice's password")
        alice.put(b"a/1")
        self.assertEqual(failure_of(lambda: alice.put(b"b/1"))[0], "PERMISSION_DENIED")
        member.call("Auth", "UserAdd", name="bob", password="a secret", options={})
        for side in member, source[0]:
            side.call("Auth", "Authenticate", name="bob", password="a secret")
        source[0].call("Auth", "UserRevokeRole", name="alice", role="alice")
        member.wait_until("refused alice", lambda: failure_of(lambda: alice.range(b"a/1")))
        self.at([member], "follow", "promote", "--ignore-clients", "--keep-source")
        member.call("Auth", "UserChangePassword", name="bob", password="another secret")
        for side in member, source[0]:
            side.call("Auth", "Authenticate", name="bob", password="another secret")
        end_all([member])
        for path in member.data_dir.rglob("*"):
            self.assertFalse(path.is_file() and b"secret" in path.read_bytes(), path)

    def test_what_is_closed_at_the_source_is_closed_here(self):
        source = self.etcd_cluster(1)
        password = self.root / "password"
        password.write_text("root's password")
        seldom = "--follow-check-interval=1h"
        (member,) = self.follow(
            source, flags=[seldom, "--follow-user=root", f"--follow-password-file={password}"])
        (without_login,) = self.follow(source, flags=[seldom])
        enable_auth(source)
        anybody = WireClient(member.address)
        self.addCleanup(anybody.close)
        member.wait_until("asked for a user", lambda: failure_of(lambda: anybody.range(b"k")))
        anybody.login("alice", "alice's password")
        source[0].call("Auth", "UserDelete", name="alice")
        member.wait_until("refused alice", lambda: failure_of(lambda: anybody.range(b"a/1")))
        self.await_problem([without_login], "the source refuses this member")
        source[0].put(b"secret")
        self.assertIn("is running",
                      self.at([without_login], "follow", "promote", "--force", code=1))

        def read():
            return failure_of(lambda: without_login.client.range(b"k", serializable=True))
        self.assertEqual(read(), REFUSED)
        end_all([without_login, *source])
        start_steled(without_login).connect()
        self.assertEqual(read(), REFUSED)

    def test_an_open_source_does_not_cancel_the_root_password(self):
        password = self.root / "password"
        password.write_text("a secret")
        (member,) = self.prepare(1, [f"--follow={urls(self.etcd_cluster(1))}",
                                     f"--initial-root-password-file={password}"])
        self.assertIn("the source has authentication off", start_steled(member).refusal())

    def test_it_follows_over_mutual_tls(self):
        authority = Authority(self.root, "ca")
        pair = authority.issue("member", "root")
        (etcd,) = self.prepare(1)
        url = f"https://{etcd.address}"
        etcd.start_etcd(f"--listen-client-urls={url}", f"--advertise-client-urls={url}",
                        f"--cert-file={pair.certificate}", f"--key-file={pair.key}",
                        f"--trusted-ca-file={authority.certificate}", "--client-cert-auth").ready()
        (member,) = self.prepare(1, [f"--follow={url}", f"--follow-cacert={authority.certificate}"])
        start_steled(member).wait_for_log(f"--follow: {url}")
        member.end()
        member.flags += [f"--follow-cert={pair.certificate}", f"--follow-key={pair.key}"]
        self.assertIn("anyone could use it", start_steled(member).refusal())
        etcd.process.send_signal(signal.SIGSTOP)
        self.assertIn("anyone could use it", start_steled(member).refusal())
        etcd.process.send_signal(signal.SIGCONT)
        start_steled(member, "--follow-admit-anyone")
        member.put(b"k")
        said = self.at([member], "follow", "promote")
        self.assertIn("Promoted at revision 2", said)
        self.assertIn("--auto-compaction-retention", said)

    def follow_with_certificate(self, *flags):
        """Returns the flags for an etcd that requires certificates, and its follower "standby"."""
        authority = Authority(self.root, "ca")
        pair = authority.issue("member", "standby")
        (etcd,) = self.prepare(1)
        url = f"https://{etcd.address}"
        etcd.start_etcd(f"--listen-client-urls={url}", f"--advertise-client-urls={url}",
                        f"--cert-file={pair.certificate}", f"--key-file={pair.key}",
                        f"--trusted-ca-file={authority.certificate}", "--client-cert-auth").ready()
        (member,) = self.prepare(1, [
            f"--follow={url}", f"--follow-cacert={authority.certificate}", "--follow-admit-anyone",
            f"--follow-cert={pair.certificate}", f"--follow-key={pair.key}", *flags])
        flags_for_etcd = [f"--endpoints={url}", f"--cacert={authority.certificate}",
                          f"--cert={pair.certificate}", f"--key={pair.key}"]
        return flags_for_etcd, start_steled(member)

    def test_a_corrected_password_counts_beside_a_certificate_without_permissions(self):
        password = self.root / "password"
        password.write_text("root's password")
        at_etcd, member = self.follow_with_certificate("--follow-user=root",
                                                       f"--follow-password-file={password}")
        enable_auth([member])
        member.put(b"k")
        subprocess.run([Programs.steled.parent / "stele", *at_etcd, "--user=root:root's password",
                        "user", "passwd", "root", "--interactive=false"],
                       input=b"new\n", check=True, capture_output=True, timeout=PATIENCE_S)
        member.wait_for_log("follow: cannot reach the source")
        password.write_text("new")
        client = WireClient(member.address)
        self.addCleanup(client.close)
        member.wait_until("served again", lambda: not failure_of(
            lambda: (client.login("root", "new"), client.put(b"k"))))

    def test_a_write_that_was_sent_before_a_login_is_sent_again(self):
        (etcd,) = self.etcd_cluster(1)
        proxy, has_logged_in = RecordingProxy(etcd, has_metrics=True), threading.Event()
        self.addCleanup(proxy.cut)
        password = self.root / "password"
        password.write_text("root's password")
        (member,) = self.follow([proxy], flags=["--follow-user=root",
                                                f"--follow-password-file={password}"])

        def deny_after_the_login(method, has_token, context):
            if has_token:
                has_logged_in.set()
            elif method == "Put" and not etcd.credentials:
                enable_auth([etcd, member])
                has_logged_in.wait(PATIENCE_S)
                # So etcd responds if the user of the certificate has no permissions.
                context.abort(grpc.StatusCode.PERMISSION_DENIED, "etcdserver: permission denied")

        proxy.before_call = deny_after_the_login
        member.put(b"k")
        self.expect_keys(etcd, b"k")

    def test_the_user_of_its_certificate_cannot_be_deleted_through_it(self):
        _, member = self.follow_with_certificate()
        member.call("Auth", "UserAdd", name="standby", password="unused", options={})
        member.call("Auth", "UserGrantRole", user="standby", role="root")
        enable_auth([member])
        member.call("Auth", "UserChangePassword", name="standby", password="still unused")
        self.assertIn("would lock this cluster out",
                      str(failure_of(lambda: member.call("Auth", "UserDelete", name="standby"))))
        member.put(b"k")

    def test_a_change_of_users_during_a_call_is_no_refusal_of_its_certificate(self):
        _, member = self.follow_with_certificate()
        client = member.connect()

        def repeat(service, method, field):
            return Repeater(lambda i: failure_of(
                lambda: client.call(service, method, **{field: b"%d" % i})), pause=0)

        with contextlib.ExitStack() as stack:
            stack.enter_context(repeat("Auth", "RoleAdd", "name"))
            readers = [stack.enter_context(repeat("KV", "Range", "key")) for _ in range(4)]
            time.sleep(8)
        outcomes = {outcome for reader in readers for outcome in reader.results}
        self.assertIn(None, outcomes)
        self.assertNotRegex(str(outcomes), "revision of auth store|refuses this member")

    def test_it_stops_when_the_source_begins_to_require_certificates(self):
        authority = Authority(self.root, "ca")
        pair = authority.issue("member", "root")
        (etcd,) = self.prepare(1)
        url = f"https://{etcd.address}"
        etcd.flags += [f"--listen-client-urls={url}", f"--advertise-client-urls={url}",
                       f"--cert-file={pair.certificate}", f"--key-file={pair.key}"]
        etcd.start_etcd().ready()
        (member,) = self.prepare(1, [
            f"--follow={url}", f"--follow-cacert={authority.certificate}",
            f"--follow-cert={pair.certificate}", f"--follow-key={pair.key}"])
        start_steled(member).put(b"k")
        etcd.end()
        etcd.start_etcd(f"--trusted-ca-file={authority.certificate}", "--client-cert-auth")
        member.refusal()
        self.assertIn("anyone could use it", member.log())


class SwitchTest(FollowTest):
    def test_clients_notice_neither_promotion_nor_return(self):
        source = self.etcd_cluster(3)
        write_history(source[0], b"before/")
        members = self.follow(source, 3)
        clients = self.clients(members)
        for _ in range(2):
            print(self.at(members, "follow", "promote", "--keep-source"))
            write_history(members[1], b"promoted%d/" % len(clients.acknowledged))
            clients.await_writes()
            print(self.at(members, "follow", "back"))
            clients.await_writes()
        self.expect_undisturbed(clients, source[0])
        self.expect_equal(members, source)

    def test_the_return_waits_for_a_compaction_that_reaches_the_source_late(self):
        proxy = RecordingProxy(*self.etcd_cluster(1))
        self.addCleanup(proxy.cut)
        (member,) = members = self.follow([proxy])
        self.at(members, "follow", "promote", "--keep-source", "--ignore-clients")
        proxy.refused = {"Compact"}
        member.call("KV", "Compact", revision=member.put(b"k"))
        threading.Timer(5, proxy.refused.clear).start()
        self.at(members, "follow", "back")

    def test_a_lease_id_that_is_used_again_has_its_new_ttl_after_the_return(self):
        (etcd,) = source = self.etcd_cluster(1)
        grant_again(etcd, 4000, revokes=False)
        members = self.follow(source)
        self.at(members, "follow", "promote", "--keep-source", "--ignore-clients")
        grant_again(members[0], 9000)
        self.expect_equal(members, source)
        self.at(members, "follow", "back")
        self.assertEqual([granted_ttl(etcd, 7), granted_ttl(etcd, 8)], [9000, 9000])
        self.assertEqual([kv.lease for kv in etcd.keys()], [7])

    def test_a_lease_id_that_is_used_again_has_its_new_ttl_after_a_forced_promotion(self):
        (etcd,) = source = self.etcd_cluster(1)
        grant_again(etcd, 4000, revokes=False)
        (member,) = members = self.follow(source)
        grant_again(etcd, 9000)
        self.expect_equal(members, source)
        for _ in range(2):  # the listing that shows the first may have begun before the put
            later = etcd.call("Lease", "LeaseGrant", TTL=4000).ID
            member.wait_until("listed the leases", lambda: later in member.leases())
        end_all(source)
        self.at(members, "follow", "promote", "--force")
        self.assertEqual(granted_ttl(member, 7), 9000)

    def test_large_revisions_reach_the_source(self):
        source = self.etcd_cluster(1)
        (member,) = members = self.follow(source)
        self.at(members, "follow", "promote", "--keep-source", "--ignore-clients")
        few, many = (member.call("Lease", "LeaseGrant", TTL=600).ID for _ in range(2))
        put_many(member, b"range/", 3000)
        for lease, prefix, count in (few, b"few/", 2000), (many, b"many/", 21_000):
            put_many(member, prefix, count, lease=lease)
            member.put(prefix + b"000500 stays")
            member.call("Lease", "LeaseRevoke", ID=lease)
        member.call("KV", "DeleteRange", key=b"range/", range_end=b"range0")
        self.at(members, "follow", "back")
        self.expect_equal(members, source)

    def test_a_promotion_waits_for_all_clients_and_keeps_the_source_frozen(self):
        (etcd,) = source = self.etcd_cluster(1)
        members = self.follow(source)
        watch = etcd.client.watch(**EVERYTHING)
        next(watch)
        self.assertIn("watch streams: 1", self.at(members, "follow", "promote", code=1))
        watch.cancel()
        etcd.put(b"directly")
        self.await_status(members, "saw it", lambda now: "writes" in str(now["source_clients"]))
        self.assertFalse(is_frozen(etcd))
        self.at(members, "follow", "promote")
        self.assertEqual(failure_of(lambda: etcd.client.put(b"k"))[0], "DATA_LOSS")
        self.assertIn("not kept current", self.at(members, "follow", "back", code=1))
        end_all(members)
        self.run_program("etcdctl", f"--endpoints={etcd.address}", "alarm", "disarm")
        revision = etcd.put(b"too late")
        start_steled(members[0]).connect()
        self.await_problem(members, f"revisions {revision} to {revision}")
        self.assertTrue(is_frozen(etcd))
        self.at(members, "follow", "finish")
        self.at(members, "status")

    def test_a_promotion_waits_for_silent_holders_and_hidden_members(self):
        source = self.etcd_cluster(3)
        lease = source[0].call("Lease", "LeaseGrant", TTL=600).ID
        source[0].put(b"lock", lease=lease)
        members = self.follow(source)
        self.assertIn(f"{lease:016x}", self.at(members, "follow", "promote", code=1))
        list(members[0].client.stream("Lease", "LeaseKeepAlive", ID=lease))
        self.await_status(members, "saw no client", lambda now: not now["source_clients"])
        hidden = next(each for each in source if each is not leader_of(source))
        end_all([hidden])
        self.assertIn(f"{hidden.address} does not answer",
                      self.at(members, "follow", "promote", code=1))

    def test_a_source_that_is_kept_current_has_no_second_successor(self):
        (etcd,) = source = self.etcd_cluster(1)
        first, second = self.follow(source), self.follow(source)
        self.at(first, "follow", "promote", "--keep-source", "--ignore-clients")
        etcd.wait_until("was unfrozen", lambda: not is_frozen(etcd))
        self.await_problem(second, "another follower has taken over")
        self.assertEqual(failure_of(lambda: second[0].client.put(b"k")), REFUSED)
        for flag in "--ignore-clients", "--force":
            self.assertIn("another follower", self.at(second, "follow", "promote", flag, code=1))
        self.at(first, "follow", "back")
        second[0].put(b"k")
        self.expect_equal(second, source)
        self.assertEqual(etcd.leases(), {})

    def test_a_leader_that_is_cut_off_from_the_source_gives_way(self):
        source = self.etcd_cluster(1)
        members = self.follow(source, 3)
        end_all(members[:1])
        cut_off = start_steled(members[0], "--follow=http://127.0.0.1:1")
        target = cut_off.call("Maintenance", "Status").header.member_id
        leader_of(members[1:]).call("Maintenance", "MoveLeader", targetID=target)
        self.at(members, "follow", "promote", "--force", code=1)
        cut_off.wait_for_log("only other members reach the source")
        members[1].put(b"k")
        self.expect_keys(source[0], b"k")

    def test_members_that_have_replaced_those_of_the_source_are_named(self):
        source = self.etcd_cluster(3)
        members = self.follow(source[:2])
        end_all(source[:1])
        self.await_problem(members, source[2].address)
        end_all(source[1:2])
        self.assertIn(source[2].address, self.at(members, "follow", "promote", "--force", code=1))

    def test_a_write_to_the_kept_source_ends_the_way_back(self):
        (etcd,) = source = self.etcd_cluster(1)
        members = self.follow(source)
        self.at(members, "follow", "promote", "--keep-source", "--ignore-clients")
        etcd.wait_until("was unfrozen", lambda: not is_frozen(etcd))
        etcd.put(b"directly")
        self.await_problem(members, "no way back")
        etcd.wait_until("was frozen", lambda: is_frozen(etcd))
        self.at(members, "follow", "back", code=1)
        members[0].put(b"still serving")


class KillTest(FollowTest):
    def switch_with_a_kill(self, members, victim, start, words):
        """Kills during the checks, while requests are held, or right after the switch."""
        gateway = GatewayClient(members[0].address)
        with subprocess.Popen(self.command(members, "follow", *words), stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True) as command:
            step = random.choice(["checks", "hold", "hold", "end"])
            if step == "end":
                command.wait(PATIENCE_S)
            deadline = time.monotonic() + PATIENCE_S
            while step == "hold" and command.poll() is None and time.monotonic() < deadline:
                plan = gateway.post("/v3/stele/follow", {}).body.get("plan", {})
                if plan.get("phase") in ("FREEZING", "RETURNING"):
                    break
            time.sleep(random.random() * (0.1 if step == "checks" else 0.005))
            end_all([victim])
            print(words[0], step, victim.name, command.communicate(timeout=2 * PATIENCE_S)[0])
        start(victim).connect()

    def test_kills_on_both_sides_lose_no_write(self):
        source = self.etcd_cluster(3)
        members = self.follow(source, 3)
        clients = self.clients(members)
        for round_number in range(10):
            is_promoted = self.await_status(members, "settled", lambda now: now["phase"] in (
                "following", "promoted") and not now["problems"])["phase"] == "promoted"
            words = ["back"] if is_promoted else ["promote", "--keep-source", "--ignore-clients"]
            if round_number % 3 == 2:
                self.switch_with_a_kill(members, leader_of(source), Member.start_etcd, words)
            else:
                self.switch_with_a_kill(members, leader_of(members), start_steled, words)
            clients.await_writes()
        clients.end()
        self.expect_equal(members, source)
        for side in members, source:
            self.expect_written(clients, side[0])


if __name__ == "__main__":
    main()
