"""A promoted cluster notices that its clients have returned to the etcd that it kept current.

usage: follow_fallback_test.py [--etcd ETCD] --server STELED [TEST...]"""

import signal
import subprocess

from follow_case import HarmCase, is_frozen, start_steled
from follow_test import REFUSED
from moving_case import EVERYTHING, enable_auth, end_all, main, start_all
from waiting import eventually
from wire_client import failure_of


class FallbackTest(HarmCase):
    def promote(self, *flags, members=None):
        self.members = members or self.follow(self.source)
        self.member = self.members[0]
        self.at(self.members, "follow", "promote", "--keep-source", *flags)
        revision = self.member.put(b"k", b"old")
        self.etcd.wait_until("was current", lambda: self.etcd.revision() == revision)

    def test_it_follows_the_etcd_to_which_its_clients_have_returned(self):
        self.promote("--ignore-clients")
        end_all(self.members)
        self.etcd.put(b"k", b"new")
        self.assertEqual(start_steled(self.member).keys()[0].value, b"new")
        self.assertIn("clients had returned", self.at(self.members, "follow", "status"))
        self.member.put(b"forwarded")
        self.expect_equal(self.members, self.source)

    def test_a_watch_shows_that_they_have_returned_and_a_restart_alone_does_not(self):
        self.promote()
        end_all(self.members)
        start_steled(self.member).revision()
        self.assertEqual(self.status(self.members)["phase"], "promoted")
        end_all(self.members)
        watch = self.etcd.client.watch(**EVERYTHING)
        next(watch)
        start_steled(self.member).revision()
        self.assertEqual(self.status(self.members)["phase"], "following")

    def test_the_operator_chooses_if_both_sides_have_writes(self):
        self.promote("--ignore-clients")
        end_all(self.source)
        self.member.put(b"only in stele")
        end_all(self.members)
        self.etcd.start_etcd().put(b"only in etcd")
        client = start_steled(self.member).connect()
        self.assertEqual(failure_of(lambda: client.range(b"k")), REFUSED)
        self.await_problem(self.members, "clients have returned")
        self.assertIn("only in stele", self.at(self.members, "history", "--prefix", ""))
        self.etcd.put(b"k")
        self.at(self.members, "follow", "promote", "--force")
        self.etcd.wait_until("was frozen", lambda: is_frozen(self.etcd))
        self.expect_keys(self.member, b"k", b"only in stele")
        self.expect_keys(self.etcd, b"k", b"only in etcd")

    def compact_beyond_etcd(self, *keys, revisions_kept=0, flags=("--ignore-clients",)):
        """The cluster puts keys that etcd never gets, compacts at the last one, and goes down."""
        self.promote(*flags)
        self.etcd.call("KV", "Compact", revision=self.etcd.revision() - revisions_kept)
        end_all(self.source)
        self.member.call("KV", "Compact", revision=[self.member.put(key) for key in keys][-1])
        end_all(self.members)
        self.etcd.start_etcd()

    def expect_etcd_left_to_its_clients(self):
        revision = self.etcd.revision()
        client = start_steled(self.member).connect()
        self.await_problem(self.members, "clients have returned")
        self.assertEqual(failure_of(lambda: client.range(b"k")), REFUSED)
        self.assertEqual(self.etcd.put(b"later"), revision + 1)

    def test_a_compaction_hides_no_write_at_etcd(self):
        self.compact_beyond_etcd(b"a", b"b", b"c", b"d")
        self.etcd.put(b"only in etcd")
        self.expect_etcd_left_to_its_clients()

    def test_a_compaction_just_after_etcds_revision_hides_no_write(self):
        self.compact_beyond_etcd(b"a", b"a", revisions_kept=1)
        self.etcd.put(b"only in etcd")
        self.expect_etcd_left_to_its_clients()

    def test_a_compaction_on_both_sides_hides_no_write(self):
        self.compact_beyond_etcd(b"a", b"b", b"c", b"d")
        self.etcd.call("KV", "Compact", revision=self.etcd.put(b"only in etcd"))
        self.expect_etcd_left_to_its_clients()

    def test_a_compaction_hides_no_write_to_a_key_that_the_cluster_has_overwritten(self):
        self.compact_beyond_etcd(b"k", b"k", b"k", b"k")
        self.etcd.put(b"k", b"only in etcd")
        self.expect_etcd_left_to_its_clients()

    def test_a_change_of_users_alone_is_taken_before_any_request_is_served(self):
        enable_auth(self.source)
        self.promote("--ignore-clients", members=self.follow(self.source, 3, flags=self.login()))
        end_all(self.members)
        self.etcd.call("Auth", "UserDelete", name="alice")
        start_all(self.members, start_steled)
        for member in self.members:
            member.revision()
            self.assertEqual(member.call("Auth", "UserList").users, ["root"])
        self.assertEqual(self.status(self.members)["phase"], "promoted")

    def test_a_way_back_whose_command_was_killed_does_not_happen(self):
        self.promote("--ignore-clients")
        end_all(self.source)
        self.member.put(b"k", b"new")
        with subprocess.Popen(self.command(self.members, "follow", "back"),
                              stderr=subprocess.PIPE, text=True) as back:
            self.assertIn("waiting until the source is current", back.stderr.readline())
            back.kill()
        self.etcd.start_etcd()
        self.member.wait_for_log("nothing was switched, because the caller had stopped asking")
        self.assertEqual(self.status(self.members)["phase"], "promoted")
        self.at(self.members, "follow", "back")

    def test_a_compaction_hides_no_watch_at_etcd(self):
        self.compact_beyond_etcd(b"a", b"b", flags=())
        watch = self.etcd.connect().watch(**EVERYTHING)
        next(watch)
        self.expect_etcd_left_to_its_clients()

    def test_a_compaction_alone_does_not_stop_the_cluster(self):
        self.compact_beyond_etcd(b"k", b"k", b"k", flags=())
        start_steled(self.member).revision()
        self.await_problem(self.members, "there is no way back")
        self.member.put(b"k")

    def restart_and_expect_refusals(self):
        start_steled(self.member).connect()
        self.await_problem(self.members, "clients may have returned")
        self.member.keys(serializable=True)  # logs in
        self.assertEqual(failure_of(lambda: self.member.client.range(b"k")), REFUSED)
        self.assertEqual(failure_of(lambda: self.member.client.put(b"beat")), REFUSED)

    def test_it_serves_nothing_until_it_has_seen_etcd(self):
        proxy = self.proxy()
        self.promote("--ignore-clients", members=self.follow([proxy]))
        end_all(self.members)
        proxy.cut()
        self.etcd.put(b"k", b"new")
        self.restart_and_expect_refusals()
        proxy.open()
        self.assertEqual(self.member.keys()[0].value, b"new")
        self.assertFalse(is_frozen(self.etcd))

    def test_the_operator_can_forget_an_etcd_that_is_gone(self):
        enable_auth(self.source)
        self.promote("--ignore-clients", members=self.follow(self.source, flags=self.login()))
        end_all([self.member, self.etcd])
        self.restart_and_expect_refusals()
        self.member.wait_until("was out of service", lambda: "out of service" in subprocess.run(
            self.command(self.members, "status"), capture_output=True, text=True, timeout=60,
            check=False).stdout)
        self.at(self.members, "follow", "finish")
        self.member.put(b"k")
        self.await_status(self.members, "recovered", lambda status: not status["problems"])

    def test_restarts_one_at_a_time_or_without_the_flag_need_no_etcd(self):
        self.promote("--ignore-clients", members=self.follow(self.source, 3))
        end_all(self.source)
        for member in self.members:
            end_all([member], signal.SIGTERM)
            start_steled(member).put(b"k")
        end_all(self.members)
        for member in self.members:
            member.flags = [flag for flag in member.flags if not flag.startswith("--follow")]
            start_steled(member)
        self.member.put(b"k")

    def part_and_end_alike(self, change):
        """Each side takes one write of its own, and then the same changes."""
        proxy = self.proxy()
        members = self.follow([proxy], flags=["--follow-check-interval=1h"])
        for lease in range(1, 9):
            members[0].call("Lease", "LeaseGrant", ID=lease, TTL=600)
            members[0].put(b"worker%d" % lease, lease=lease)
        self.promote("--ignore-clients", members=members)
        proxy.cut()
        self.await_problem(members, "cannot reach the source")
        for side in self.member, self.etcd:
            side.put(side.name.encode())
            for number in range(1, 9):
                change(side, number)
        return proxy

    def test_leases_that_end_on_both_sides_hide_no_write(self):
        proxy = self.part_and_end_alike(
            lambda side, lease: side.call("Lease", "LeaseRevoke", ID=lease))
        end_all(self.members)
        proxy.open()
        client = start_steled(self.member).connect()
        self.assertEqual(failure_of(lambda: client.range(b"k")), REFUSED)
        self.await_problem(self.members, "clients have returned")
        self.assertFalse(is_frozen(self.etcd))

    def test_all_data_is_compared_when_etcd_answers_again(self):
        self.part_and_end_alike(lambda side, _: side.put(b"beat")).open()
        self.await_problem(self.members, "differs from this cluster")

    def test_a_job_at_the_kept_etcd_loses_its_lease(self):
        self.promote("--ignore-clients")

        def take_lock():
            self.etcd.put(b"lock", lease=self.etcd.call("Lease", "LeaseGrant", TTL=600).ID)

        eventually(lambda: not failure_of(take_lock))
        self.etcd.wait_until("was frozen", lambda: is_frozen(self.etcd))
        self.expect_keys(self.etcd, b"k")
        self.assertTrue(failure_of(take_lock))


if __name__ == "__main__":
    main()
