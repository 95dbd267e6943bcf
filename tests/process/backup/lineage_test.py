"""Copies, restores and new keys at one URL, wrong clocks, and the commands that need no cluster.

usage: lineage_test.py --server STELED --clock-library FILE --release STELED_OF_0.3.0 [TEST...]
"""

import json
import pathlib
import shutil
import subprocess
import sys
import unittest

from archive_case import ArchiveCase, compact, contents, now, option, put, revision_of


class LineageCase(ArchiveCase):
    def production(self, *flags, binary=None):
        (member,) = self.bootstrap(1, binary=binary)
        self.enable(member, *flags)
        self.put_archived(member, "k", "production")
        return member

    def value_at(self, member, point):
        return self.ask_ok(member, "get", "k", "--at", point, "--print-value-only").stdout.strip()

    def changed_revisions(self, done):
        self.assertEqual(done.returncode, 0, done.stderr)
        return [int(json.loads(line)["kv"]["mod_revision"]) for line in done.stdout.splitlines()]


class CopiesTest(LineageCase):
    def test_a_copy_that_starts_first_leaves_the_archive_to_the_original(self):
        member = self.production()
        member.stop()
        (clone,) = self.prepare(1)
        shutil.copytree(member.data_dir, clone.data_dir, symlinks=True)
        clone.start()
        self.put_archived(clone, "k", "experiment")
        member.start()
        own, copied = self.await_states("production", "copy")
        self.assertEqual(self.archived_value("k"), "production")
        self.await_problem(clone, "--take-over")
        clone.stop()
        self.assert_fails(self.at_url("prune", "--archive-id", own, "--yes"), "last copy")
        self.assertIn("would remove", self.at_url("prune", "--archive-id", copied).stdout)
        self.assertIn("Removed", self.at_url("prune", "--archive-id", copied, "--yes").stdout)
        self.await_states("production")

    def test_a_lost_cluster_that_returns_is_disputed_until_one_takes_over(self):
        lost = self.production()
        lost.stop()
        restored = self.restore()
        self.put_archived(restored, "k", "restored")
        lost.start()
        self.await_states("disputed", "disputed")
        self.assert_restore_fails("choose one with --archive-id")
        self.await_problem(restored, "--take-over")
        self.enable(restored, "--take-over")
        self.put_archived(lost, "k", "stale")
        self.assertEqual(self.archived_value("k"), "restored")

    def test_a_drill_writes_nothing(self):
        self.production().stop()
        before = set(self.storage.path.glob("**/*"))
        drill = self.restore("--drill")
        self.assertEqual(contents(drill), {"k": "production"})
        self.assert_fails(self.ask(drill, "backup", "enable", self.storage.url), "--drill")
        drill.stop()
        self.assertEqual(set(self.storage.path.glob("**/*")), before)


class LineTest(LineageCase):
    def test_history_follows_the_line_through_keys_a_forced_start_and_restores(self):
        member = self.production()
        values = {2: "production"}

        def write(value):
            values[self.put_archived(member, "k", value)] = value
            compact(member)

        write("plain")
        moment = now()
        for name in "first key", "second key":
            put(member, "other", "x")
            self.await_archived(member)
            key = self.new_key()
            self.enable(member, key)
            write(name)
        member.stop()
        member.start("--force-new-cluster")
        write("forced")
        abandoned = self.put_archived(member, "k", "bad")
        for _ in range(2):
            seen = self.put_archived(member, "other", "y")
            member.stop()
            member = self.restore(key, "--to", max(values))
            self.assertGreater(revision_of(member), seen)
        write("restored")
        for revision, value in values.items():
            self.assertEqual(self.value_at(member, revision), value)
        self.assertEqual(self.value_at(member, moment), "plain")
        self.assert_fails(self.ask(member, "get", "k", "--at", abandoned), "--archive-id")
        words = ["k", "--since=1h", "-w", "json"]
        expected = sorted(values, reverse=True)
        self.assertEqual(self.changed_revisions(self.ask(member, "history", *words)), expected)
        member.end()
        self.assertEqual(self.changed_revisions(self.at_url("history", key, *words)), expected)

    def test_a_restore_does_not_end_encryption(self):
        member = self.production()
        self.put_archived(member, "k", "later")
        key = self.new_key()
        self.enable(member, key)
        member.stop()
        restored = self.restore(key, "--to=2")
        self.await_problem(restored, "before its backup was encrypted")
        self.await_states("superseded", "production")
        self.enable(restored, key)
        self.assertEqual(self.archived_value("k", key), "production")

    def test_disable_uploads_the_last_writes(self):
        member = self.production()
        self.enable(member, "--interval=1h")
        put(member, "k", "last")
        self.ask_ok(member, "backup", "disable")
        self.assertEqual(self.archived_value("k"), "last")

    def test_a_time_means_the_same_everywhere_after_a_wrong_clock(self):
        member = self.production()
        for offset in 7200, -7200:
            member.stop()
            member.start(environment={"LD_PRELOAD": option("--clock-library"),
                                      "CLOCK_OFFSET_S": str(offset)})
            self.put_archived(member, "k", "undated")
            during = now()
            member.stop()
            member.start()
            self.put_archived(member, "k", f"after {offset}")
            after = now()
            self.put_archived(member, "k", "too late")
            self.assertEqual(self.value_at(member, after), f"after {offset}")
            self.assertEqual(contents(self.restore("--drill", "--to", after))["k"],
                             f"after {offset}")
            self.assert_restore_fails("name a revision", "--to", during)
            self.assert_fails(self.ask(member, "get", "k", "--at", during), "name a revision")
        quiet = now()
        member.stop()
        self.assertEqual(self.archived_value("k", "--at", quiet), "too late")


@unittest.skipUnless(pathlib.Path(option("--release")).exists(), "see ./dev test --long")
class PreviousReleaseTest(LineageCase):
    def test_it_continues_and_restores_the_archive_of_an_unfinalized_cluster(self):
        old = pathlib.Path(option("--release"))
        key = self.new_key()
        member = self.production(key, binary=old)
        for turn, binary in enumerate([self.server, old, self.server, old]):
            member.stop()
            member.binary = binary
            member.start()
            archive = member.call("stele/report")["backup"]["archive_id"]
            revision = self.put_archived(member, "k", str(turn))
            self.assertEqual(self.status(member)["archive_id"], archive)
            verified = subprocess.run(
                [old.with_name("stele"), "backup", "verify", "--all", self.storage.url, key,
                 "--archive-id", archive], capture_output=True, text=True, check=True)
            self.assertIn(f"Restored revision {revision} ", verified.stdout)
            if turn == 0:
                self.enable(member, self.new_key())
        self.assertEqual(self.archived_value("k", key, "--at=2"), "production")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[7:])
