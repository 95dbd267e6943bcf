"""Copies, restores and new keys at one URL, wrong clocks, and the commands that need no cluster.

usage: lineage_test.py --server STELED --clock-library FILE --release STELED_OF_0.3.0 [TEST...]
"""

import json
import pathlib
import re
import shutil
import subprocess
import sys
import unittest

from archive_case import ArchiveCase, compact, contents, flip_a_bit, now, option, put, revision_of
from storages import MockS3


class LineageCase(ArchiveCase):
    def production(self, *flags, binary=None):
        (member,) = self.bootstrap(1, binary=binary)
        self.enable(member, *flags)
        self.put_archived(member, "k", "production")
        return member

    def stop_and_copy(self, member):
        member.stop()
        (clone,) = self.prepare(1)
        shutil.copytree(member.data_dir, clone.data_dir, symlinks=True)
        return clone

    def restore_snapshot(self):
        (member,) = self.prepare(1)
        self.run_ok("snapshot", "restore", self.root / "snapshot", f"--name={member.name}",
                    f"--data-dir={member.data_dir}", f"--initial-cluster={member.initial_cluster}",
                    f"--initial-advertise-peer-urls={member.peer_url}")
        member.start()
        return member

    def value_at(self, member, point):
        return self.ask_ok(member, "get", "k", "--at", point, "--print-value-only").stdout.strip()

    def changed_revisions(self, done):
        self.assertEqual(done.returncode, 0, done.stderr)
        return [int(json.loads(line)["kv"]["mod_revision"]) for line in done.stdout.splitlines()]


class CopiesTest(LineageCase):
    def await_place(self, member):
        place = member.data_dir / "member/store/PLACE"
        member.wait_until("recorded its place",
                          lambda: put(member, "other", "v") and place.exists())
        return place

    def stop_followers_first(self, members):
        """Returns them."""
        followers = [each for each in members if not each.leads()]
        for member in *followers, *members:
            member.stop()
        return followers

    def files(self):
        return {path: path.read_bytes() for path in self.storage.path.glob("[!.]*/**/*")
                if path.is_file()}

    def assert_uploads_nothing(self, member, reason):
        self.await_problem(member, reason)
        self.assertIn(f"enable {self.storage.url} --take-over", self.ask(member, "status").stdout)
        self.assertEqual(self.ask(member, "status").returncode, 1)
        self.assert_fails(self.try_enable(member), reason)

    def copy_exactly(self, member):
        """The member goes on with its open files, and the copy gets the directories' identity."""
        (clone,) = self.prepare(1)
        member.data_dir.rename(clone.data_dir)
        for path in [each for each in clone.data_dir.glob("**/*") if each.is_file()]:
            shutil.copy2(path, self.root / "file")
            path.rename(self.root / f"open-{path.stat().st_ino}")
            (self.root / "file").rename(path)
        return clone

    def test_no_copy_of_a_stopped_production_touches_its_url(self):
        member = self.production()
        self.ask_ok(member, "snapshot", "save", self.root / "snapshot")
        self.put_archived(member, "k", "last")
        moved, forced = self.stop_and_copy(member), self.stop_and_copy(member)
        before = self.files()
        for copy, reason in [(self.restore_snapshot(), "was restored"),
                             (self.restore(), "was restored"),
                             (moved.start(), "moved or copied"),
                             (forced.start("--force-new-cluster"), "--force-new-cluster")]:
            put(copy.ready(), "k", "rehearsal")
            self.assert_uploads_nothing(copy, reason)
            self.enable(copy, url=f"file://{copy.data_dir}-archive")
            copy.stop()
        self.assertEqual(self.files(), before)
        self.assertEqual(self.archived_value("k"), "last")
        self.put_archived(member.start().ready(), "k", "again")
        self.await_states("production")

    def test_a_take_over_stops_the_former_production(self):
        lost = self.production()
        lost.stop()
        restored = self.take_over(self.restore())
        self.put_archived(restored, "k", "restored")
        put(lost.start().ready(), "k", "stale")
        self.assert_uploads_nothing(lost, "has used its URL")
        former, own = self.await_states("superseded", "production")
        self.assertEqual(self.archived_value("k"), "restored")
        self.assertEqual(self.archived_value("k", "--archive-id", former), "production")
        self.ask_ok(lost, "backup", "disable")
        self.ask_ok(restored, "backup", "status")
        self.assert_fails(self.at_url("prune", "--archive-id", own, "--yes"), "last copy")
        self.assertIn("Removed", self.at_url("prune", "--archive-id", former, "--yes").stdout)

    def test_an_exact_copy_stops_both_writers(self):
        self.use(MockS3(self.root))
        member = self.production()
        self.await_proof(member)
        clone = self.copy_exactly(member)
        put(clone.start().ready(), "k", "experiment")
        for each in member, clone:
            self.await_problem(each, "has used its URL")
        (own,) = self.await_states("disputed")
        shared = re.search(r"index:\d+$", self.assert_restore_fails("--archive-id").strip())[0]
        self.assertEqual(self.archived_value("k", "--archive-id", own, "--at", shared),
                         "production")
        self.take_over(clone)
        self.assertEqual(self.archived_value("k"), "experiment")

    def test_a_disk_that_was_rolled_back_does_not_extend_the_archive(self):
        member = self.production()
        member.stop()
        old = shutil.copytree(member.data_dir, self.root / "old")
        self.put_archived(member.start().ready(), "k", "newer")
        member.stop()
        for path in [each for each in member.data_dir.glob("**/*") if each.is_file()]:
            path.unlink()
        shutil.copytree(old, member.data_dir, dirs_exist_ok=True)
        put(member.start().ready(), "k", "stale")
        self.assert_uploads_nothing(member, "has used its URL")
        (own,) = self.await_states("disputed")
        self.assertEqual(self.archived_value("k", "--archive-id", own), "newer")
        self.assert_fails(self.at_url("prune", "--archive-id", own, "--yes"), "last copy")

    def test_an_unrelated_cluster_needs_a_take_over(self):
        first = self.production()
        (other,) = self.bootstrap(1)
        put(other, "k", "other")
        self.assert_fails(self.try_enable(other), "the URL has another archive")
        self.assert_fails(self.ask(other, "backup", "status"), "backup is off")
        self.take_over(other)
        self.assertEqual(self.archived_value("k"), "other")
        self.await_problem(first, "has used its URL")

    def test_copied_directories_stay_stopped_under_another_leader(self):
        members = self.bootstrap(3)
        self.enable(members[0])
        for member in members:
            self.await_place(member)
        self.put_archived(members[0], "k", "production")
        self.stop_followers_first(members)
        for member in members:
            copy = shutil.copytree(member.data_dir, f"{member.data_dir}-copy")
            member.flags.append(f"--data-dir={copy}")
        self.await_problem(members.start()[0], "moved or copied")
        added = self.add(members, *self.prepare(1))
        added.take_leadership([*members, added])
        put(added, "k", "copy")
        self.await_problem(added, f"{added.name}: this cluster uploads nothing")
        self.assertEqual(self.archived_value("k"), "production")
        self.take_over(added)
        self.assertEqual(self.archived_value("k"), "copy")

    def test_a_follower_that_was_moved_continues_the_archive(self):
        members = self.bootstrap(3)
        self.enable(members[0])
        moved = next(each for each in members if not each.leads())
        place = self.await_place(moved)
        former = place.read_bytes()
        moved.stop()
        shutil.copytree(moved.data_dir.rename(self.root / "former"), moved.data_dir)
        put(moved.start().ready(), "k", "as a follower")
        moved.wait_until("recorded its new place", lambda: place.read_bytes() != former)
        moved.take_leadership(members)
        self.put_archived(moved, "k", "as the leader")
        self.await_states("production")

    def test_a_drill_writes_nothing(self):
        self.production().stop()
        before = set(self.storage.path.glob("**/*"))
        drill = self.restore("--drill")
        self.assertEqual(contents(drill), {"k": "production"})
        (self.root / "alias").symlink_to(self.storage.path)
        for url in self.storage.url, f"file://{self.root}/alias":
            self.assert_fails(self.try_enable(drill, "--take-over", url=url), "--drill")
            self.assertNotEqual(self.try_enable(drill, url=url).returncode, 0)
        drill.stop()
        self.assertEqual(set(self.storage.path.glob("**/*")), before)

    def test_a_drills_archive_is_a_copy_wherever_it_ends_up(self):
        self.production().stop()
        drill = self.restore("--drill")
        put(drill, "k", "drill")
        for flags in [], [self.new_key()]:
            self.enable(drill, *flags, url=f"file://{self.root}/own")
        drill.stop()
        shutil.copytree(self.root / "own", self.storage.path, dirs_exist_ok=True)
        self.assertEqual(self.archived_value("k"), "production")


class KeysTest(LineageCase):
    def test_a_wrong_copy_of_the_key_is_no_reason_for_a_new_archive(self):
        member = self.production(self.new_key())
        done = self.ask(member, "backup", "verify", self.new_key("copy"))
        self.assert_fails(done, "key")
        self.assertNotIn("backup enable", done.stderr)
        self.assertIn("intact", self.ask_ok(
            member, "backup", "verify", f"--key-file={self.root}/key").stdout)

    def test_an_early_point_gets_the_newest_settings(self):
        retired, key = self.new_key("retired"), self.new_key()
        member = self.production(retired, "--keep=1h")
        self.put_archived(member, "k", "later")
        self.enable(member, key)
        self.enable(member, "--keep=99h")
        member.stop()
        restored = self.restore(key, "--to=2").ready()
        self.ask_ok(restored, "backup", "enable", self.storage.url, "--take-over")
        self.put_archived(restored, "k", "secret")
        self.assert_fails(self.at_url("get", "k", retired), "another key")
        self.assertEqual(self.archived_value("k", key), "secret")
        self.assertIn("Keeps 99h", self.ask(restored, "backup", "status").stdout)

    def test_no_other_way_back_uploads_under_a_retired_key(self):
        retired, key = self.new_key("retired"), self.new_key()
        member = self.production(retired)
        self.ask_ok(member, "snapshot", "save", self.root / "snapshot")
        self.enable(member, key)
        member.stop()
        first, _ = self.await_states("superseded", "production")
        (other,) = self.prepare(1)
        self.assertIn("backup is off",
                      self.try_restore(other, retired, "--archive-id", first).stderr)
        restored = self.restore_snapshot()
        self.assert_fails(self.try_enable(restored.ready(), "--take-over"), "key that was replaced")
        self.await_states("superseded", "production")
        self.take_over(restored, key)

    def test_the_newest_key_opens_the_line_after_a_restore_and_prune(self):
        member = self.production(self.new_key())
        self.put_archived(member, "k", "later")
        key = self.new_key()
        self.enable(member, key)
        member.stop()
        self.take_over(self.restore(key, "--to=2"), key).stop()
        first, middle, _ = self.await_states("superseded", "superseded", "production")
        self.assertIn("Removed", self.at_url("prune", key, "--archive-id", middle, "--yes").stdout)
        self.assertEqual(self.archived_value("k", key, "--at=2"), "production")
        self.assertEqual(self.archived_value("k", key, "--archive-id", first), "later")
        self.assertNotIn(middle, self.at_url("list").stdout)
        self.assert_fails(self.at_url("prune", "--archive-id", first), "cannot be restored")
        self.assertIn("intact", self.at_url("verify", key).stdout)
        shutil.rmtree(self.storage.path / middle)
        self.assert_fails(self.at_url("verify", key), f"does not open the earlier archive {first}")


class FormerArchiveTest(LineageCase):
    def test_it_gets_the_last_writes(self):
        member = self.production()
        self.enable(member, "--interval=1h")
        key = self.new_key()
        for url, flag in [(self.storage.url, "--take-over"), (self.storage.url, key),
                          (f"file://{self.root}/newer", key)]:
            revision, moment = put(member, "k", url + flag), now()
            put(member, "k", "bad")
            compact(member)
            self.enable(member, flag, "--interval=1h", url=url)
            access = [key] if flag == key else []
            if url != self.storage.url:
                access += ["--archive-id", self.await_states(*["superseded"] * 3)[-1]]
            for point in revision, moment:
                self.assertEqual(self.archived_value("k", *access, "--at", point), url + flag)

    def test_it_gets_them_under_an_overwritten_key(self):
        member = self.production(self.new_key())
        self.enable(member, "--interval=1h")
        revision = put(member, "k", "good")
        put(member, "k", "bad")
        compact(member)
        key = self.new_key()
        self.assertNotIn("earlier archive", self.enable(member, key).stderr)
        self.assertEqual(self.archived_value("k", key, "--at", revision), "good")

    def test_verify_all_reads_it(self):
        member = self.production()
        segment = self.storage.objects("log")[-1]
        former = self.status(member)["archive_id"]
        self.enable(member, "--take-over")
        member.stop()
        self.assertIn("intact", self.at_url("verify", "--all").stdout)
        for damage in flip_a_bit, pathlib.Path.unlink:
            damage(segment)
            self.assert_fails(self.at_url("verify", "--all"), f"2 to 2 of archive {former}")

    def test_a_former_key_opens_another_family(self):
        retired, key = self.new_key("retired"), self.new_key()
        self.production(retired).stop()
        (other,) = self.await_states("production")
        self.enable(self.production(retired, "--take-over"), key)
        self.assertEqual(self.archived_value("k", key, "--archive-id", other), "production")

    def test_enable_warns_if_its_key_is_gone(self):
        member = self.production(self.new_key())
        member.stop()
        key = self.new_key()
        member.start()
        self.assertIn("does not open the earlier archive", self.enable(member, key).stderr)


class LostHistoryTest(LineageCase):
    def write_history(self):
        """Returns the member, and the segment with revision 3."""
        member = self.production(self.new_key(), "--verify-every=1s")
        self.put_archived(member, "k", "lost")
        segment = next(each for each in self.storage.objects("log") if each.name.endswith("-3"))
        self.put_archived(member, "k", "later")
        return member, segment

    def test_an_old_segment_is_a_problem_until_the_loss_is_accepted(self):
        member, segment = self.write_history()
        self.ask_ok(member, "backup", "now")
        flip_a_bit(segment)
        self.await_problem(member, "not revisions 3 to 3")
        self.assertEqual(self.ask(member, "status").returncode, 1)
        self.assertIn("--accept-loss", self.ask_ok(member, "backup", "now").stderr)
        self.enable(member, "--accept-loss")
        self.await_no_problem(member)
        self.ask_ok(member, "backup", "verify", "--all")
        member.stop()
        self.assertIn("intact", self.at_url("verify", f"--key-file={self.root}/key").stdout)

    def test_the_schedule_reads_ancestors(self):
        member, segment = self.write_history()
        whole = segment.read_bytes()
        self.enable(member, self.new_key())
        for damage in flip_a_bit, pathlib.Path.unlink:
            damage(segment)
            self.await_problem(member, "not revisions 3 to 4")
            segment.write_bytes(whole)
            self.await_no_problem(member)


class OldSettingsTest(LineageCase):
    def restore_from_before(self, *flags, url=None):
        member = self.production("--keep=1h")
        self.ask_ok(member, "snapshot", "save", self.root / "snapshot")
        self.enable(member, *flags, url=url)
        member.stop()
        return self.restore_snapshot().ready()

    def test_a_snapshot_does_not_return_to_a_former_url(self):
        newer = f"file://{self.root}/newer"
        restored = self.restore_from_before(url=newer)
        self.await_problem(restored, "was restored")
        self.await_states("superseded")
        self.assert_fails(self.try_enable(restored, url=newer), "--take-over")
        self.enable(restored, "--take-over", url=newer)

    def test_a_snapshot_does_not_bring_a_shorter_retention_back(self):
        restored = self.restore_from_before("--keep=99h")
        self.assert_fails(self.try_enable(restored, "--take-over"), "--keep 99h")
        self.take_over(restored, "--keep=50h")

    def test_a_former_url_is_neither_restored_nor_used_unasked(self):
        member = self.production()
        self.enable(member, "--interval=1h")
        member.stop()
        put(member.start().ready(), "k", "before the move")
        self.ask_ok(member, "backup", "disable")
        self.enable(member, url=f"file://{self.root}/newer")
        self.assert_restore_fails("has moved to another URL")
        self.assert_fails(self.try_enable(member), "--take-over")
        put(member, "k", "back")
        self.take_over(member)
        self.assertEqual(self.archived_value("k"), "back")

    def test_leaving_a_dead_url_needs_a_confirmation(self):
        member = self.production()
        self.storage.fail()
        put(member, "k", "unsent")
        newer = f"file://{self.root}/newer"
        self.assert_fails(self.try_enable(member, url=newer), "cannot record the move")
        self.assertIn("lacks the last writes", self.enable(member, "--yes", url=newer).stderr)


class LineTest(LineageCase):
    def test_a_restore_does_not_return_to_a_former_url(self):
        member = self.production()
        self.enable(member, url=f"file://{self.root}/newer")
        member.stop()
        (former,) = self.await_states("superseded")
        (restored,) = self.prepare(1)
        self.assertIn("moved to another URL",
                      self.try_restore(restored, "--archive-id", former).stderr)
        restored.start()
        self.assertEqual(contents(restored), {"k": "production"})
        self.assertNotIn("interval_ms", restored.call("stele/report").get("backup", {}))

    def test_the_printed_flags_restore_the_other_members_before_a_key_change(self):
        member = self.production(self.new_key())
        self.put_archived(member, "k", "later")
        key = self.new_key()
        self.enable(member, key)
        member.stop()
        flags, clusters = ["--to=2"], set()
        for each in self.prepare(3):
            done = self.try_restore(each, key, *flags)
            self.assertEqual(done.returncode, 0, done.stderr)
            flags = done.stderr.split("other members with:")[1].splitlines()[0].split()
            clusters.add(done.stdout.split()[-1])
        self.assertEqual(len(clusters), 1)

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
        self.take_over(member.start("--force-new-cluster"))
        write("forced")
        abandoned = self.put_archived(member, "k", "bad")
        for _ in range(2):
            seen = self.put_archived(member, "other", "y")
            member.stop()
            member = self.take_over(self.restore(key, "--to", max(values)))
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

    def test_a_forced_member_that_was_behind_names_the_archive_that_has_more(self):
        member = self.production()
        (former,) = self.await_states("production")
        member.stop()
        shutil.copytree(member.data_dir, self.root / "behind")
        self.put_archived(member.start().ready(), "k", "later")
        member.stop()
        shutil.rmtree(member.data_dir)
        (self.root / "behind").rename(member.data_dir)
        for flags in ["--force-new-cluster"], []:
            put(member.start(*flags).ready(), "other", "x")
            self.await_problem(member, f"{former} may have writes")
            self.assert_fails(self.try_enable(member, "--take-over"), f"--archive-id {former}")
            member.stop()
        self.take_over(member.start(), "--yes")
        self.put_archived(member, "other", "y")
        self.ask_ok(member, "backup", "status")
        self.assertEqual(self.archived_value("k", "--archive-id", former), "later")

    def test_a_restore_does_not_end_encryption(self):
        member = self.production()
        self.ask_ok(member, "snapshot", "save", self.root / "snapshot")
        self.put_archived(member, "k", "later")
        key = self.new_key()
        self.enable(member, key)
        member.stop()
        restored = self.restore_snapshot()
        self.assert_fails(self.try_enable(restored.ready(), "--take-over"),
                          "before its backup was encrypted")
        plain, _ = self.await_states("superseded", "production")
        self.take_over(restored, key)
        self.assertEqual(self.archived_value("k", key), "production")
        restored.stop()
        self.put_archived(self.take_over(self.restore(key, "--archive-id", plain, "--to=2")),
                          "k", "secret")
        self.assertEqual(self.archived_value("k", key), "secret")

    def test_disable_uploads_the_last_writes(self):
        member = self.production()
        self.enable(member, "--interval=1h")
        put(member, "k", "last")
        self.ask_ok(member, "backup", "disable")
        self.assertEqual(self.archived_value("k"), "last")

    def test_disable_refuses_to_lose_the_last_writes(self):
        member = self.production()
        self.storage.fail()
        put(member, "k", "unsent")
        self.assert_fails(self.ask(member, "backup", "disable"), "backup stays on")
        self.assertTrue(self.status(member)["enabled"])
        self.assertIn("ends at revision 2 of 3",
                      self.ask_ok(member, "backup", "disable", "--yes").stderr)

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
    def test_taking_over_supersedes_its_dead_archives(self):
        self.production(binary=option("--release")).stop()
        (dead,) = self.await_states("production")
        member = self.production("--take-over")
        self.put_archived(member, "k", "alive")
        self.assertEqual(self.archived_value("k"), "alive")
        self.assertIn("Removed", self.at_url("prune", "--archive-id", dead, "--yes").stdout)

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
