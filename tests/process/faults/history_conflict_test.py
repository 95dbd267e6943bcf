"""A majority loses its data or is put back to older copies, and goes on without the member that
has the only copy. usage: history_conflict_test.py --server STELED [TEST...]"""

import re
import shutil
import signal
import subprocess
import sys
import unittest

from members import EARLY_SNAPSHOTS, MembersTest, start_all
from shards import ShardLoader

CONFLICTS = "stele_history_conflicts"


class HistoryConflictTest(MembersTest):
    def lose_majority(self, size, flags=(), new_writes=100, pause=False):
        """Returns the members that bootstrapped again, and those with 50 old keys."""
        members = self.bootstrap(size, flags)
        wiped, late = members[:size // 2 + 1], members[size // 2 + 1:]
        self.old_revision = members[0].fill("old", 50)
        for member in late:
            self.assertEqual(member.count("old"), 50)
            member.wait_until_synced()
        for member in late:
            member.pause() if pause else member.end()
        for member in wiped:
            member.wipe()
        start_all(wiped)
        self.new_revision = wiped[0].fill("new", new_writes)
        wiped[1].count("new")
        return wiped, late

    def expect_exit(self, member):
        """Returns the line with its reason, which has both revisions and both commands."""
        self.assertEqual(member.wait_for_exit(), 1, member.log())
        # Another thread may still log a line before the process ends.
        line = [each for each in member.log().splitlines() if "data directory" in each][-1]
        # A kill may come before the member has noted that its last entry is committed.
        applied, most = re.search(r"this member is at revision (\d+)(?: \(up to (\d+))?",
                                  line).groups()
        self.assertIn(self.old_revision, range(int(applied), int(most or applied) + 1), line)
        self.assertIn(f" at revision {self.new_revision} of another history", line)
        self.assertIn("`steled --force-new-cluster`", line)
        self.assertIn("`mv ", line)
        self.assertNotIn("quarantine", member.log())
        return line

    def expect_apart(self, running, late):
        for member in running:
            self.assertEqual(member.count("old"), 0)
        for member in late:
            self.assertEqual(self.recover(member.data_dir).count("old"), 50)

    def test_the_late_member_exits_at_every_start_and_joins_once_its_data_is_discarded(self):
        running, (late,) = self.lose_majority(3)
        for _ in range(3):
            late.start()
            line = self.expect_exit(late)
        self.expect_apart(running, [late])
        for member in running:
            self.assertIn("history conflict", member.log())
            self.assertEqual(member.metric(CONFLICTS), 1)

        subprocess.run(re.search(r"`(mv .*?)`", line)[1], shell=True, check=True)
        late.start()
        self.assertEqual(late.count("new"), 100)
        for member in running:
            member.wait_until("cleared the conflict", lambda: member.metric(CONFLICTS) == 0)
        self.assertEqual(late.metric("stele_set_aside_directories"), 1)
        self.assertEqual(self.recover(late.data_dir / "discarded").count("old"), 50)

    def test_the_operator_keeps_the_data_of_the_late_member(self):
        running, (late,) = self.lose_majority(3, new_writes=3)
        late.start()
        self.expect_exit(late)
        for member in running:
            member.wipe()
        late.start("--force-new-cluster")
        members = [late]
        for member in running:
            members.append(self.add(members, member))
        for member in members:
            self.assertEqual((member.count("old"), member.count("new")), (50, 0))

    def test_five_members_and_a_leader_that_would_send_a_snapshot(self):
        running, late = self.lose_majority(5, EARLY_SNAPSHOTS, new_writes=200)
        for member in late:
            member.start()
        for member in late:
            self.expect_exit(member)
        self.expect_apart(running, late)

    def test_a_member_that_was_only_paused(self):
        running, (late,) = self.lose_majority(3, EARLY_SNAPSHOTS, pause=True)
        late.process.send_signal(signal.SIGCONT)
        self.expect_exit(late)
        self.expect_apart(running, [late])

    def test_the_new_history_has_later_terms_and_other_member_ids(self):
        running, (late,) = self.lose_majority(3)
        spare = self.prepare(1)[0]
        spare.peer_url, spare.name = late.peer_url, late.name
        spare.initial_cluster = late.initial_cluster
        start_all([spare])
        for member in [*running, spare]:  # each repair gives a new id
            member.wipe()
            start_all([member])
        spare.end()
        late.start()
        self.expect_exit(late)
        self.expect_apart(running, [late])

    def test_a_member_of_the_new_history_restarts_beside_the_old_one(self):
        running, (late,) = self.lose_majority(3)
        for member in running:
            member.stop()  # after a kill it would report a lower revision until it has a leader
        late.start()
        running[0].start()
        for member in late, running[0]:
            member.wait_for_log("history conflict")
        running[1].start()
        self.expect_exit(late)
        self.expect_apart(running, [late])

    def test_the_flags_grew_with_the_cluster_so_that_its_id_differs(self):
        members = self.bootstrap(1)
        for _ in range(2):
            members.append(self.add(members))
        *running, late = members
        self.old_revision = late.fill("old", 50)
        late.wait_until_synced()
        late.end()
        for member in running:
            member.wipe()
            member.initial_cluster, member.state = late.initial_cluster, "new"
        start_all(running)
        self.new_revision = running[0].fill("new", 5)
        late.start()
        self.expect_exit(late)
        self.assertEqual(running[0].metric(CONFLICTS), 1)
        self.expect_apart(running, [late])

    def put_back_older_copies(self, flags, new_writes):
        """Both sides have the same history id, and both elect a leader for the same term."""
        members = self.bootstrap(3, flags)
        *running, late = members
        late.fill("common", 5)
        for member in members:
            member.count("common")
        for member in members:
            member.end()
        for member in running:
            shutil.copytree(member.data_dir, f"{member.data_dir}.copy")
        start_all(members)
        self.old_revision = late.fill("old", 50)
        late.wait_until_synced()
        late.end()
        for member in running:
            member.wipe()
            shutil.move(f"{member.data_dir}.copy", member.data_dir)
        start_all(running)
        self.new_revision = running[0].fill("new", new_writes)
        running[1].count("new")
        late.start()
        self.expect_exit(late)
        self.expect_apart(running, [late])

    def test_older_copies_with_a_shorter_log(self):
        self.put_back_older_copies([], 3)

    def test_older_copies_with_a_longer_log(self):
        self.put_back_older_copies([], 100)

    def test_older_copies_whose_leader_would_send_a_snapshot(self):
        self.put_back_older_copies(EARLY_SNAPSHOTS, 200)

    def test_a_member_that_bootstrapped_alone_does_not_rejoin_without_a_quorum(self):
        (first,) = self.bootstrap(1)
        second = self.add([first])
        self.old_revision = second.fill("old", 50)
        second.end()
        first.wipe()
        first.start()
        self.new_revision = first.fill("new", 5)
        second.start()
        self.expect_exit(second)
        self.assertEqual(first.count("new"), 5)
        self.expect_apart([first], [second])


if __name__ == "__main__":
    MembersTest.server = sys.argv[2]
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], testLoader=ShardLoader())
