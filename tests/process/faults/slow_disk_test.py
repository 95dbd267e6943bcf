"""Members whose syncs are slow or hang. A hung sync shows that nothing waits for it, without a
measurement. usage: slow_disk_test.py [--short] [--release STELED] --server STELED"""

import argparse
import pathlib
import signal
import subprocess
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import slow_syncs
from gateway_client import b64
from member_process import MemberProcess
from members import MembersTest, start_all
from secure_members import Repeater
from shards import ShardLoader

HANG_S = 10_000
PATIENT = ["--election-timeout=10000"]  # so that a hang has no consequence during the test
SMALL_MEMTABLES = [f"--stele-cache-bytes={16 << 20}"]
OPTIONS = None


def identity(member):
    return member.call("maintenance/status")["header"]["member_id"]


def term(member):
    return int(member.call("maintenance/status")["raftTerm"])


def is_ready(member):
    return member.client.request("GET", "/readyz").status == 200


def reads_started(member):
    return member.metric("grpc_server_started_total", grpc_method="Range")


def tables(member):
    return set(member.data_dir.glob("member/store/*/*.sst"))


class SlowDiskTest(MembersTest):
    def cluster(self, flags=(), first_binary=None):
        """Three members, the leader first."""
        members = self.prepare(3, flags, first_binary)
        for member in members:
            member.wrap = lambda command: [*slow_syncs.prefix(self.root), *command]
        start_all(members)
        for member in members:
            member.ready()
            if first_binary:
                member.stop()
                member.binary = self.server
                member.start().ready()
        for member in members:
            member.fill("start", 1)  # a member's start is applied only when it is synced
        return sorted(members, key=lambda member: not member.leads())

    def delay(self, member, seconds, thread=""):
        slow_syncs.set_delay(self.root, member.process.pid, seconds, thread)

    def hang_the_boot_record(self, member, restarted, thread):
        self.delay(member, HANG_S, thread)
        restarted.stop()
        restarted.start().ready()  # every member writes that to its boot record
        member.wait_until("hung", lambda: slow_syncs.waiting_threads(self.root, member.process.pid))

    def fill_the_memtables(self, member, other):
        """The members need SMALL_MEMTABLES."""
        self.delay(member, HANG_S, thread="rocksdb:high")
        other.fill("large", 30, "v" * 700_000)

    def hold_a_lock(self, member):
        """Starts a holder that knows only `member`, and whose TTL and timeout outlast the test."""
        holder = MemberProcess(self.root / "holder.log")
        self.addCleanup(holder.end)
        holder.launch([pathlib.Path(self.server).parent / "stele", f"--endpoints={member.address}",
                       "--command-timeout=600s", "lock", "--ttl=6000", "job", "--", "sh", "-c",
                       "trap 'echo told to stop; exit' TERM; echo running; sleep 600 & wait"])
        return holder.wait_for_log("running")

    def revoke_the_lock(self, holder, stalled, other):
        (key,) = other.call("kv/range", key=b64("job/"), range_end=b64("job0"))["kvs"]
        self.assertNotIn("told to stop", holder.log())
        other.call("lease/revoke", ID=key["lease"])
        began = time.monotonic()
        holder.wait_for_log("told to stop")
        print(f"the holder stopped after {time.monotonic() - began:.1f} s")
        stale = stalled.call("kv/range", key=key["key"], serializable=True)
        self.assertIn("kvs", stale, "the member has applied the revoke")

    def only_in_the_full_form(self):
        if OPTIONS.short:
            self.skipTest("only in the full form")

    def test_a_member_serves_while_its_sync_hangs(self):
        members = self.cluster(PATIENT)
        before = term(members[0])
        for slow in members[:2]:
            self.delay(slow, HANG_S)
            slow.fill(slow.name, 300)
            self.assertEqual([each.count(slow.name) for each in members], [300] * 3)
            self.assertGreater(slow.metric("stele_wal_unsynced_bytes"), 3000)
            self.assertGreater(slow.metric("stele_wal_sync_pending_seconds"), 0)
            self.delay(slow, 0)
        self.assertEqual(term(members[0]), before)

    def test_a_member_that_reports_no_unsynced_bytes_keeps_what_it_served(self):
        slow = self.cluster(PATIENT)[1]
        self.delay(slow, 1)
        slow.fill("k", 5)
        slow.wait_until_synced()
        slow.end()
        self.assertEqual(self.recover(slow.data_dir).count("k"), 5)

    def test_a_member_that_is_stopped_keeps_what_it_served(self):
        slow = self.cluster(PATIENT)[1]
        self.delay(slow, HANG_S)
        slow.fill("k", 5)
        slow.process.send_signal(signal.SIGTERM)
        slow.wait_for_log("shutting down")
        self.delay(slow, 0.3)
        slow.wait_for_exit()
        self.assertEqual(self.recover(slow.data_dir).count("k"), 5)

    def kill_during_a_flush(self, binary):
        members = self.cluster([*PATIENT, "--snapshot-count=20"], binary)
        slow = members[1]
        own, before = identity(slow), tables(slow)
        self.delay(slow, HANG_S, thread="wal")
        slow.fill("k", 150)
        slow.wait_until("began a flush", lambda: tables(slow) - before)
        slow.fill("later", 100)
        slow.end()
        slow.binary = binary or self.server
        slow.start().ready()
        self.assertEqual((identity(slow), slow.set_aside()), (own, []), slow.log())
        self.assertEqual((slow.count("k"), slow.count("later")), (150, 100))

    def test_the_store_on_disk_is_never_ahead_of_the_wal(self):
        self.kill_during_a_flush(None)

    def test_the_previous_release_opens_such_a_directory(self):
        self.only_in_the_full_form()
        self.kill_during_a_flush(OPTIONS.release)

    def test_a_stop_syncs_what_was_applied(self):
        slow = self.cluster(PATIENT)[1]
        self.delay(slow, HANG_S, thread="wal")
        slow.fill("k", 50)
        slow.process.send_signal(signal.SIGTERM)
        slow.wait_until("closed its port", lambda: slow.try_call("maintenance/status") is None)
        self.delay(slow, 0)
        self.assertEqual(slow.wait_for_exit(), -signal.SIGTERM)
        self.assertEqual(self.recover(slow.data_dir).count("k"), 50)

    def test_a_snapshot_holds_up_no_write(self):
        leader = self.cluster(PATIENT)[0]
        revision = leader.fill("before", 5)
        backup = self.root / "snapshot"
        with ThreadPoolExecutor() as pool:
            self.delay(leader, HANG_S, thread="apply files")
            saved = pool.submit(self.stele, f"--endpoints={leader.address}", "snapshot", "save",
                                backup)
            leader.wait_until("began a checkpoint",
                              lambda: any(leader.data_dir.glob("member/store/backup-*")))
            leader.fill("during", 5)
            self.delay(leader, 0)
        self.assertEqual(saved.result().returncode, 0, saved.result().stderr)
        self.assertIn(f'"revision":{revision},',
                      self.stele("snapshot", "status", "-w", "json", backup).stdout)

    def test_a_leader_that_cannot_apply_renews_leases_and_says_so(self):
        leader, other, third = self.cluster(PATIENT)
        lease = other.call("lease/grant", TTL=600)["ID"]
        self.delay(leader, HANG_S, thread="apply")
        third.stop()
        third.start().ready()  # the leader writes that to its boot record
        other.fill("k", 1)
        self.assertEqual(other.call("lease/keepalive", ID=lease)["result"]["TTL"], "600")
        leader.wait_until("was reported", lambda: f"{leader.name} has applied no entry" in
                          self.stele(f"--endpoints={other.address}", "status").stdout)

    def test_a_holder_on_a_follower_that_awaits_its_sync_learns_of_a_revoke(self):
        leader, stalled, third = self.cluster(PATIENT)
        holder = self.hold_a_lock(stalled)
        self.hang_the_boot_record(stalled, third, thread="wal")
        self.revoke_the_lock(holder, stalled, leader)

    def test_a_holder_on_a_leader_that_cannot_apply_learns_of_a_revoke(self):
        stalled, other, third = self.cluster(PATIENT)
        before = term(other)
        holder = self.hold_a_lock(stalled)
        self.hang_the_boot_record(stalled, third, thread="apply")
        self.revoke_the_lock(holder, stalled, other)
        self.assertEqual(term(other), before)

    def test_a_holder_on_a_leader_with_full_memtables_learns_of_a_revoke(self):
        self.only_in_the_full_form()
        stalled, other, _ = self.cluster([*PATIENT, *SMALL_MEMTABLES])
        holder = self.hold_a_lock(stalled)
        self.fill_the_memtables(stalled, other)
        self.revoke_the_lock(holder, stalled, other)

    def test_a_holder_that_waits_for_a_read_learns_of_a_revoke(self):
        self.only_in_the_full_form()
        leader, stalled, third = self.cluster(PATIENT)
        holder = self.hold_a_lock(stalled)
        self.hang_the_boot_record(stalled, third, thread="apply")
        before = reads_started(stalled)  # a holder reads its key every ten seconds
        stalled.wait_until("got the holder's read", lambda: reads_started(stalled) > before)
        self.revoke_the_lock(holder, stalled, leader)

    def test_a_member_that_cannot_apply_fails_its_probes_without_a_read(self):
        _, stalled, third = self.cluster(PATIENT)
        self.hang_the_boot_record(stalled, third, thread="apply")
        third.fill("later", 1)  # apply is blocked only if an entry waits for it
        began = time.monotonic()
        stalled.wait_for_log("cannot apply entries")
        print(f"not ready after {time.monotonic() - began:.1f} s")
        for path in ("/readyz", "/health"):
            answer = stalled.client.request("GET", path)
            self.assertEqual(answer.status, 503)
            self.assertIn("cannot apply entries", answer.text)
        self.assertEqual(stalled.client.request("GET", "/livez").status, 200)
        self.delay(stalled, 0)
        stalled.wait_until("became ready", lambda: is_ready(stalled))

    def test_members_stay_ready_if_all_disks_are_slow(self):
        self.only_in_the_full_form()
        members = leader, other, third = self.cluster()
        before = term(leader)
        for member in members:
            self.delay(member, 1.5)
        with Repeater(lambda _: is_ready(other), pause=0.2) as probes:
            leader.call("cluster/member/update", ID=identity(third), peerURLs=[third.peer_url])
            leader.fill("k", 2)
        self.assertEqual(set(probes.results), {True})
        for member in members:
            self.assertNotIn("cannot apply entries", member.log())
        self.assertEqual(term(leader), before)

    def test_a_hung_flush_is_reported(self):
        leader, hung, _ = self.cluster([*PATIENT, "--snapshot-count=20"])
        self.delay(hung, HANG_S, thread="rocksdb:high")
        leader.fill("k", 150)
        hung.wait_for_log("a flush of the store has made no progress")
        self.assertTrue(is_ready(hung))
        self.delay(hung, 0)
        hung.wait_for_log("makes progress again")
        self.assertNotIn("no progress", leader.log())

    def test_a_hung_leader_hands_over_and_keeps_its_leases(self):
        self.only_in_the_full_form()
        hung, other, _ = self.cluster()
        before = term(hung)
        lease = hung.call("lease/grant", TTL=5)["ID"]
        hung.call("kv/put", key=b64("held/k"), lease=lease)
        with Repeater(lambda _: hung.try_call("lease/keepalive", ID=lease), pause=1):
            self.delay(hung, HANG_S)
            other.fill("k", 1)
            hung.wait_for_log("does not keep up: transferring leadership")
            hung.wait_for_log("out of service")
            self.assertFalse(is_ready(hung))
            time.sleep(10)  # two lifetimes of the lease
            self.assertEqual(other.count("held"), 1)
        self.delay(hung, 0)
        hung.wait_until("became ready", lambda: is_ready(hung))
        self.assertEqual(term(hung), before + 1)

    def test_reads_and_renewals_go_on_while_most_disks_hang(self):
        self.only_in_the_full_form()
        for count in 3, 2:
            members = self.cluster()
            last, before = members[-1], term(members[-1])
            lease = last.call("lease/grant", TTL=60)["ID"]
            for member in members[:count]:
                self.delay(member, HANG_S)
            for _ in range(3):  # each put waits for 7 s
                self.assertIsNone(last.try_call("kv/put", key=b64("k/0")))
                self.assertIsNotNone(last.try_call("kv/range", key=b64("k/0")))
                self.assertEqual(last.call("lease/keepalive", ID=lease)["result"]["TTL"], "60")
            self.assertEqual(term(last), before)

    def test_no_health_check_passes_while_no_write_commits(self):
        self.only_in_the_full_form()
        members = self.cluster()

        def checks(member):
            stele = [pathlib.Path(self.server).parent / "stele", f"--endpoints={member.address}"]
            return is_ready(member), *(
                subprocess.run([*stele, *words], capture_output=True, timeout=60,
                               check=False).returncode
                for words in (["endpoint", "health"], ["status"]))

        for first_hung in 0, 1:
            members.sort(key=lambda member: not member.leads())
            for member in members[first_hung:]:
                self.delay(member, HANG_S)
            self.assertIsNone(members[0].try_call("kv/put", key=b64("k/0")))
            members[0].wait_until("failed", lambda: checks(members[0]) == (False, 1, 2))
            for member in members:
                self.delay(member, 0)
            members[0].wait_until("recovered", lambda: checks(members[0]) == (True, 0, 0))

    def test_without_a_synced_majority_nothing_is_acknowledged_or_revoked(self):
        self.only_in_the_full_form()
        leader, *followers = self.cluster()
        lease = leader.call("lease/grant", TTL=5)["ID"]
        leader.call("kv/put", key=b64("held/k"), lease=lease)
        for follower in followers:
            self.delay(follower, HANG_S)
        self.assertIsNone(leader.try_call("kv/put", key=b64("k/0")))
        self.assertEqual(leader.count("k"), 0)
        for follower in followers:
            self.delay(follower, 0)
        leader.fill("after", 1)
        self.assertEqual(leader.count("held"), 1)
        leader.wait_until("revoked the lease", lambda: leader.count("held") == 0)

    def test_a_removal_that_would_need_a_hung_disk_is_refused(self):
        self.only_in_the_full_form()
        leader, hung, healthy = self.cluster(["--election-timeout=3000"])
        self.delay(hung, HANG_S)
        leader.fill("k", 1)
        hung.wait_until("stalled", lambda: hung.metric("stele_wal_sync_pending_seconds") > 6)
        answer = leader.client.post("/v3/cluster/member/remove", {"ID": identity(healthy)})
        self.assertIn("unhealthy cluster", answer.text)
        healthy.fill("after", 1)

    def test_disks_slower_than_the_election_timeout_elect_a_leader(self):
        self.only_in_the_full_form()
        leader, *followers = self.cluster()
        for follower in followers:
            self.delay(follower, 1.5)
        leader.end()
        followers[0].fill("k", 1)
        leader.start().ready()
        self.assertEqual(leader.count("k"), 1)

    def test_a_fast_and_a_slow_voter_elect_a_leader(self):
        self.only_in_the_full_form()
        leader, slow, fast = self.cluster()
        self.delay(slow, 2.5)
        leader.fill("k", 5)
        leader.end()
        self.assertEqual(fast.count("k"), 5)


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("--server", required=True)
    parser.add_argument("--release")
    parser.add_argument("--short", action="store_true")
    OPTIONS, rest = parser.parse_known_args()
    MembersTest.server = OPTIONS.server
    unittest.main(argv=[parser.prog, *rest], verbosity=2, testLoader=ShardLoader())
