"""Real etcd members are stopped, and Stele is started with their flags on their directories."""

import re
import shutil
import signal
import time

from moving_case import (EVERYTHING, LAGGING_DATABASE, READY, Load, Member, MovingTest, Programs,
                         enable_auth, end_all, follow_advice, main, start_all, stop_all,
                         write_history)
from tls_certificates import Authority
from waiting import eventually
from wire_client import WireClient, failure_of

GETS_SNAPSHOT = "the leader will send the data"


def events_until(watch, revision):
    events = []
    for response in watch:
        events += [(event.kv.mod_revision, event.kv.key) for event in response.events]
        if events and events[-1][0] >= revision:
            break
    watch.cancel()
    return events


class UnderLoadTest(MovingTest):
    def move_under_load(self, members, signal_number):
        first = members[0]
        write_history(first, b"a/")
        identities = [member.identity() for member in members]
        leases = first.leases()
        header = first.call("KV", "Range", key=b"none").header
        load = Load(members)
        load.wait_for(100)
        seen = events_until(first.client.watch(**EVERYTHING, start_revision=header.revision + 1),
                            header.revision + 50)
        load.wait_for(300)
        end_all(members, signal_number)
        acknowledged = load.finish()
        files = [member.etcd_files() for member in members]

        start_all(members, Member.start_stele)
        last = max(acknowledged.values())
        for member in members:
            self.assertNotIn(GETS_SNAPSHOT, member.log())
            found = {kv.key: kv.mod_revision for kv in member.keys() if kv.value == kv.key}
            self.assertEqual({key: found.get(key) for key in acknowledged}, acknowledged)
            self.assertEqual(member.leases(), leases)
            self.assertGreater(member.call("Maintenance", "Status").raftTerm, header.raft_term)
        self.assertEqual([member.identity() for member in members], identities)
        newest = first.put(b"load/after")
        seen += events_until(first.client.watch(**EVERYTHING, start_revision=seen[-1][0] + 1),
                             newest)
        self.assertEqual(seen, sorted((kv.mod_revision, kv.key) for kv in first.keys()
                                      if kv.key.startswith(b"load/")))
        hashes = {member.hash_kv(last) for member in members}
        return files, last, hashes

    def compare_with_etcd(self, members, files, last, hashes):
        end_all(members)
        self.assertEqual([member.etcd_files() for member in members], files)
        for member in members:
            self.undo(member, "--discard-writes")
        self.assertEqual([member.etcd_files() for member in members], files)
        start_all(members, Member.start_etcd)
        self.assertEqual(hashes, {members[0].hash_kv(last)})

    def test_clean_stop(self):
        members = self.etcd_cluster(3, ["--snapshot-count=100"])
        self.compare_with_etcd(members, *self.move_under_load(members, signal.SIGTERM))

    def test_kill_with_authentication(self):
        members = self.etcd_cluster(3, LAGGING_DATABASE)
        enable_auth(members)
        moved = self.move_under_load(members, signal.SIGKILL)
        self.assertRegex(members[0].log(), "applying the entries")
        # Each member of etcd 3.4 has another hash of a password, which must not survive the import.
        members[0].call("Auth", "UserGrantRole", user="root", role="alice")
        revisions = {member.revision() for member in members}
        stores = {member.call("Maintenance", "Hash").hash for member in members}
        self.assertEqual((len(revisions), len(stores)), (1, 1))
        self.compare_with_etcd(members, *moved)


class ChoicesTest(MovingTest):
    def test_one_member_from_the_first_start_to_the_second_import(self):
        (member,) = self.etcd_cluster(1)
        member.put(b"first")
        (other,) = self.prepare(1)
        other.data_dir = member.data_dir
        self.assertIn("etcd is running on it", other.start_stele().refusal())
        stop_all([member])
        self.assertIn("--import-etcd-data", member.start_program(Programs.steled).refusal())
        self.assertIn("--import-etcd-data",
                      member.start_stele("--import-etcd-data=false").refusal())
        self.assertEqual([path.name for path in member.data_dir.iterdir()], ["member"])

        member.start_program(Programs.steled, "--import-etcd-data").put(b"in stele")
        stop_all([member])
        self.assertEqual(len(member.start_program(Programs.steled).keys()), 2)
        stop_all([member])
        self.stele("defrag", "--data-dir", member.data_dir)
        saved = self.stele("snapshot", "save", "--data-dir", member.data_dir, self.root / "backup")
        self.assertIn("at revision 3", saved.stderr)

        self.assertIn("have changed since the move", self.undo(member, code=1).stderr)
        self.assertIn("member/undone", self.undo(member, "--discard-writes").stdout)
        saved = self.stele("snapshot", "save", "--data-dir", member.data_dir / "member/undone",
                           self.root / "undone")
        self.assertIn("at revision 3", saved.stderr)
        member.start_etcd().put(b"in etcd")
        stop_all([member])
        self.expect_keys(member.start_stele(), b"first", b"in etcd")


class WaitingTest(MovingTest):
    def check_waits_for_etcd(self, members):
        members[0].put(b"key")
        *moved, last = members
        stop_all(moved)
        for member in moved:
            member.start_stele(f"--import-etcd-without={last.name}")
        for member in moved:
            member.wait_for_log(f"etcd still responds at {last.peer_url}")
            self.assertNotIn(READY, member.log())
        stop_all([last])
        moved[0].put(b"other")
        # Also later, for as long as etcd's files are kept.
        last.start_etcd()
        eventually(lambda: re.search("became (pre-)?candidate", last.log()))
        stop_all(moved[:1])
        moved[0].start_stele().wait_for_log(f"etcd still responds at {last.peer_url}")
        stop_all([last])
        self.assertEqual(len(moved[0].keys()), 2)

    def test_an_etcd_that_still_runs(self):
        self.check_waits_for_etcd(self.etcd_cluster(3))

    def test_an_etcd_that_still_runs_with_mutual_tls(self):
        authority = Authority(self.root, "ca")
        pair = authority.issue("peer", "peer")
        self.check_waits_for_etcd(self.etcd_cluster(3, [
            f"--peer-cert-file={pair.certificate}", f"--peer-key-file={pair.key}",
            f"--peer-trusted-ca-file={authority.certificate}", "--peer-client-cert-auth"], "https"))

    def test_an_etcd_that_still_runs_with_auto_tls(self):
        self.check_waits_for_etcd(self.etcd_cluster(3, ["--peer-auto-tls"], "https"))

    def test_a_missing_member_is_left_out_and_joins_later(self):
        members = self.etcd_cluster(3)
        *present, missing = members
        identity = missing.identity()
        stop_all([missing])
        present[0].put(b"key")
        stop_all(present)
        present[0].start_stele(f"--import-etcd-without={present[1].name},{missing.name}")
        self.assertIn("not a majority", present[0].refusal())
        for member in present:
            member.start_stele()
        flag = f"--import-etcd-without={identity[1]:x}"
        for member in present:
            member.wait_for_log(flag)
        stop_all(present[:1])
        end_all(present[1:])
        start_all(present, Member.start_stele, flag)
        present[0].put(b"later")
        self.assertEqual(missing.start_stele().keys(), present[0].keys())
        self.assertIn(GETS_SNAPSHOT, missing.log())
        self.assertEqual(missing.identity(), identity)

    def test_one_member_of_three_is_forced(self):
        members = self.etcd_cluster(3)
        for _ in range(2):  # etcd may answer before its own WAL has the last write
            members[0].put(b"key")
        end_all(members)
        members[0].start_stele("--force-new-cluster").put(b"other")
        self.assertEqual(len(members[0].keys()), 2)

    def test_members_without_data_wait_for_the_one_that_has_it(self):
        members = self.etcd_cluster(3)
        members[0].put(b"key")
        stop_all(members)
        start_all(members, Member.start_stele)
        stop_all(members)
        for member in members[1:]:
            self.undo(member)
        start_all(members, Member.start_stele)
        for member in members:
            self.assertEqual([kv.key for kv in member.keys()], [b"key"])


class ClusterShapesTest(MovingTest):
    def test_writes_that_only_a_majority_has_in_its_wal(self):
        members = self.etcd_cluster(3, LAGGING_DATABASE)
        enable_auth(members)
        members[2].revision()
        stop_all(members[2:])
        members[0].revision()
        alice = WireClient(members[0].address)
        self.addCleanup(alice.close)
        alice.login("alice", "alice's password")
        lease = members[0].call("Lease", "LeaseGrant", TTL=600).ID
        members[0].call("Lease", "LeaseGrant", TTL=900)
        alice.put(b"a/allowed", lease=lease)
        for denied in (lambda: alice.put(b"b/denied"), lambda: alice.delete(b"b/denied"),
                       lambda: alice.txn(success=[{"request_put": {"key": b"b/denied"}}]),
                       lambda: alice.put(b"a/no lease", lease=1),
                       lambda: alice.call("Auth", "RoleAdd", name="denied"),
                       lambda: members[0].call("Auth", "RoleAdd", name="alice")):
            self.assertIsNotNone(failure_of(denied))
        members[0].put(b"last")
        before = members[0].keys(), members[0].leases(), members[0].hash_kv()
        end_all(members)
        start_all(members, Member.start_stele)
        for member in members:
            self.assertEqual((member.keys(), member.leases(), member.hash_kv()), before)
            self.assertIn("applying the entries", member.log())

    def test_changed_members_a_learner_and_separate_wal_directories(self):
        members = self.prepare(3, ["--snapshot-count=10", "--strict-reconfig-check=false"])
        (learner,) = self.prepare(1, members[0].flags)
        for member in (*members, learner):
            member.flags.append(f"--wal-dir={self.root / member.name}-wal")
        start_all(members, Member.start_etcd)
        *voters, removed = members
        voters[0].call("Cluster", "MemberRemove", ID=removed.identity()[1])
        end_all([removed])
        write_history(voters[0], b"a/")
        voters[0].call("Cluster", "MemberAdd", peerURLs=[learner.peer_url], isLearner=True)
        members = [*voters, learner]
        learner.initial_cluster = ",".join(f"{each.name}={each.peer_url}" for each in members)
        learner.state = "existing"
        voters[1].revision()
        learner.start_etcd().connect()
        identity, keys = voters[0].identity(), voters[0].keys()
        stop_all(members)
        files = [member.etcd_files(self.root / f"{member.name}-wal") for member in members]

        self.assertIn("Give the --wal-dir", voters[0].start_stele("--wal-dir=").refusal())
        start_all(voters, Member.start_stele)  # a learner is not awaited
        self.assertEqual((voters[0].identity(), voters[0].keys()), (identity, keys))
        self.assertEqual(learner.start_stele().keys(serializable=True), keys)
        self.assertIn("was removed from the cluster", removed.start_stele().refusal())
        learner_id = next(each[0] for each in identity[2] if each[2])
        eventually(lambda: not failure_of(
            lambda: voters[0].call("Cluster", "MemberPromote", ID=learner_id)))
        eventually(lambda: not failure_of(learner.revision))

        # A repair replaces only what is Stele's.
        stop_all(voters[:1])
        (voters[0].data_dir / "member/boot").write_bytes(b"corrupt")
        self.assertEqual(voters[0].start_stele().keys(), keys)
        self.assertIn("quarantine", voters[0].log())
        self.assertEqual(
            [member.etcd_files(self.root / f"{member.name}-wal") for member in members], files)

    def test_a_cluster_that_etcd_restored(self):
        (original,) = self.etcd_cluster(1)
        write_history(original, b"a/")
        self.stele("--endpoints", original.address, "snapshot", "save", self.root / "db")
        member = self.restore_in_etcd(self.root / "db")
        member.put(b"restored")
        before = member.identity(), member.hash_kv()
        stop_all([member])
        self.assertEqual((member.start_stele().identity(), member.hash_kv()), before)


class RefusalTest(MovingTest):
    def test_members_whose_data_differs(self):
        members = self.etcd_cluster(3)
        members[0].put(b"key", b"the right value")
        by_id = sorted(members, key=lambda member: member.identity()[1])
        stop_all(by_id[-1:])  # so it is not the source
        *intact, corrupt = by_id
        intact[0].put(b"other")
        stop_all(intact)
        database = corrupt.data_dir / "member/snap/db"
        database.write_bytes(database.read_bytes().replace(b"the right", b"the wrong"))
        for member in members:
            member.start_stele()
        message = corrupt.refusal()
        self.assertIn("etcd's data differs from that of member", message)
        intact[0].revision()
        self.assertEqual(corrupt.start_stele().refusal(), message)
        follow_advice(message, "To take that member's data")
        self.assertEqual(corrupt.start_stele().keys()[0].value, b"the right value")

    def test_etcd_went_on_without_a_member_that_has_imported(self):
        members = self.etcd_cluster(3)
        stop_all(members)
        start_all(members, Member.start_stele)
        stop_all(members)
        stale, *others = members
        for member in others:
            self.undo(member)
        start_all(others, Member.start_etcd)
        others[0].put(b"acknowledged")
        stop_all(others)
        stale.start_stele().wait_for_log("starts: term")
        for member in others:
            message = member.start_stele().refusal()
            self.assertIn("other members have imported one that ends at", message)
        stop_all([stale])
        self.assertIn("stele migrate undo --discard-writes", message)
        self.undo(stale, "--discard-writes")
        start_all(members, Member.start_stele)
        self.assertEqual([kv.key for kv in stale.keys()], [b"acknowledged"])

    def test_a_new_user_that_is_only_in_the_wal(self):
        (member,) = self.etcd_cluster(1, LAGGING_DATABASE)
        member.call("Auth", "UserAdd", name="alice", password="secret", options={})
        end_all([member])
        self.assertIn("changes users or roles", member.start_stele().refusal())
        self.assertIn("Start etcd again on all members", member.log())
        member.start_etcd().put(b"key")
        stop_all([member])
        self.assertEqual(member.start_stele().call("Auth", "UserList").users, ["alice"])

    def test_a_corrupt_wal(self):
        (member,) = self.etcd_cluster(1, LAGGING_DATABASE)
        member.put(b"key", b"the right value")
        end_all([member])
        (wal,) = (member.data_dir / "member/wal").glob("*.wal")
        wal.write_bytes(wal.read_bytes().replace(b"the right", b"the wrong"))
        self.assertRegex(member.start_stele().refusal(), f"{wal.name} is corrupt at byte")


class InterruptionTest(MovingTest):
    def test_kills_at_any_time(self):
        members = self.etcd_cluster(3, LAGGING_DATABASE)
        for batch in range(40):
            members[0].call("KV", "Txn", success=[
                {"request_put": {"key": b"%d/%d" % (batch, number), "value": b"x" * 256}}
                for number in range(128)])
        expected = members[0].hash_kv()
        end_all(members)
        files = [member.etcd_files() for member in members]
        began = time.monotonic()
        start_all(members, Member.start_stele)
        duration, steps, imported = time.monotonic() - began, 20, []
        for step in range(steps):
            end_all(members)
            for member in members:
                self.undo(member, "--discard-writes")
                shutil.rmtree(member.data_dir / "member/undone")
            for member in members:
                member.start_stele()
            # The kills sweep the import from its start to its end, in changing order.
            time.sleep(duration * step / steps)
            for member in members[step % 3:] + members[:step % 3]:
                end_all([member])
                time.sleep(0.01)
            imported.append(sum((member.data_dir / "member/boot").exists() for member in members))
            start_all(members, Member.start_stele)
            self.assertEqual({member.hash_kv() for member in members}, {expected}, step)
        print(f"\nmembers that had finished at each kill: {imported}")
        self.assertEqual([member.etcd_files() for member in members], files)


if __name__ == "__main__":
    main()
