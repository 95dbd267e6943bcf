"""Copies, restores and new keys at one URL, wrong clocks, and the commands that need no cluster.

usage: lineage_test.py --server STELED --clock-library FILE --release STELED_OF_0.3.0 [TEST...]
"""

import json
import pathlib
import shutil
import subprocess
import sys
import unittest

from archive_case import ArchiveCase, compact, contents, flip_a_bit, now, option, put, revision_of
from members import start_all
from storages import Directory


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

    def test_a_copy_that_starts_first_leaves_the_archive_to_the_original(self):
        member = self.production()
        clone = self.stop_and_copy(member).start()
        self.await_states("superseded", "production")
        self.assertIn("moved or copied", self.at_url("get", "k").stderr)
        member.start()
        own, copied = self.await_states("production", "copy")
        self.put_archived(clone, "k", "experiment")
        self.assertEqual(self.archived_value("k"), "production")
        self.await_problem(clone, "--take-over")
        clone.stop()
        self.assert_fails(self.at_url("prune", "--archive-id", own, "--yes"), "last copy")
        self.assertIn("would remove", self.at_url("prune", "--archive-id", copied).stdout)
        self.assertIn("Removed", self.at_url("prune", "--archive-id", copied, "--yes").stdout)
        self.await_states("production")

    def test_so_does_one_that_reaches_the_url_under_another_leader(self):
        members = self.bootstrap(3)
        self.enable(members[0])
        for member in members:
            self.await_place(member)
        self.put_archived(members[0], "k", "production")
        self.stop_followers_first(members)
        away = self.storage.path.rename(self.root / "away")
        for member in members:
            copy = shutil.copytree(member.data_dir, f"{member.data_dir}-copy")
            member.flags.append(f"--data-dir={copy}")
        followers = self.stop_followers_first(members.start())
        away.rename(self.storage.path)
        start_all(followers)
        self.await_states("superseded", "production")
        for member in members:
            member.stop()
            member.flags.pop()
        members.start()
        self.await_states("production", "copy")

    def test_former_directories_do_not_displace_a_moved_cluster_with_writes(self):
        former = self.production()
        self.put_archived(self.stop_and_copy(former).start(), "k", "moved")
        former.start()
        self.await_states("disputed", "disputed")
        self.assert_restore_fails("choose one with --archive-id")

    def test_a_copy_is_no_move_if_the_original_ran_too_briefly_to_upload(self):
        member = self.production()
        self.enable(member, "--interval=1h")  # so that a claim takes seconds
        clone = self.stop_and_copy(member)
        member.start().wait_until("claimed", lambda: any(self.storage.path.glob("claims/[!.]*")))
        put(member, "k", "newer")
        member.end()
        clone.start()
        self.await_states("disputed", "disputed")

    def test_an_owner_that_may_be_a_copy_calls_no_other_one_a_copy(self):
        members = [self.production()]
        other = self.stop_and_copy(members[0])
        members[0].start().ready()
        for _ in range(2):
            members.append(self.add(members))
        followers = self.stop_followers_first(members)
        for member in followers:  # as in a directory of release 0.5.0
            (member.data_dir / "member/store/PLACE").unlink(missing_ok=True)
        start_all(followers)
        self.put_archived(followers[0], "k", "newer")
        other.start()
        followers[0].wait_until("objected", lambda: any(self.storage.path.glob("*/*-disputed-*")))
        self.await_states("disputed", "disputed")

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

    def test_a_stale_copy_does_not_supersede_a_stopped_production(self):
        member = self.production()
        clone = self.stop_and_copy(member)
        member.start()
        self.put_archived(member, "k", "newer")
        member.stop()
        away = self.storage.path.rename(self.root / "away")
        clone.start()
        for _ in range(30):  # so that only the entries tell which one is stale
            put(clone, "k", "stale")
        away.rename(self.storage.path)
        self.await_archived(clone)
        self.assert_restore_fails("choose one with --archive-id")
        own, _ = self.await_states("disputed", "disputed")
        self.await_problem(clone, "--take-over")
        self.assert_fails(self.at_url("prune", "--archive-id", own, "--yes"), "last copy")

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
        (self.root / "alias").symlink_to(self.storage.path)
        for url in self.storage.url, f"file://{self.root}/alias":
            self.assert_fails(self.ask(drill, "backup", "enable", url), "--drill")
        drill.stop()
        self.assertEqual(set(self.storage.path.glob("**/*")), before)

    def test_a_drills_archive_is_a_copy_wherever_it_ends_up(self):
        self.production().stop()
        drill = self.restore("--drill")
        put(drill, "k", "drill")
        for flags in [], ["--take-over"]:
            self.ask_ok(drill, "backup", "enable", f"file://{self.root}/own", *flags)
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
        restored = self.restore(key, "--to=2")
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
        self.await_problem(restored, "key that was replaced")
        self.await_states("superseded", "production")
        self.enable(restored, key)

    def test_the_newest_key_opens_the_line_after_a_restore_and_prune(self):
        member = self.production(self.new_key())
        self.put_archived(member, "k", "later")
        key = self.new_key()
        self.enable(member, key)
        member.stop()
        restored = self.restore(key, "--to=2")
        self.enable(restored, key)
        restored.stop()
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
            self.ask_ok(member, "backup", "enable", url, flag)
            access = [key] if flag == key else []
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
        self.enable(member, "--take-over")
        member.stop()
        self.assertIn("intact", self.at_url("verify", "--all").stdout)
        for damage in flip_a_bit, pathlib.Path.unlink:
            damage(segment)
            self.assert_fails(self.at_url("verify", "--all"), "earlier archive")

    def test_a_former_key_opens_another_family(self):
        retired, key = self.new_key("retired"), self.new_key()
        self.production(retired).stop()
        (other,) = self.await_states("production")
        self.enable(self.production(retired), key)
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

    def await_no_problem(self, member):
        member.wait_until("reported no problem",
                          lambda: self.ask(member, "backup", "status").returncode == 0)

    def test_an_old_segment_is_a_problem_until_the_loss_is_accepted(self):
        member, segment = self.write_history()
        self.ask_ok(member, "backup", "now")
        flip_a_bit(segment)
        self.await_problem(member, "not revisions 3 to 3")
        self.assertEqual(self.ask(member, "status").returncode, 1)
        self.assertIn("--accept-loss", self.ask_ok(member, "backup", "now").stderr)
        self.enable(member, "--accept-loss")
        self.await_no_problem(member)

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
    def restore_from_before(self, *words):
        member = self.production("--keep=1h")
        self.ask_ok(member, "snapshot", "save", self.root / "snapshot")
        self.ask_ok(member, "backup", "enable", *words)
        member.stop()
        return self.restore_snapshot()

    def test_a_snapshot_does_not_return_to_a_former_url(self):
        restored = self.restore_from_before(f"file://{self.root}/newer")
        self.await_problem(restored, "URL that was replaced")
        self.await_states("production")
        self.ask_ok(restored, "backup", "enable", f"file://{self.root}/newer")

    def test_a_snapshot_reports_its_shorter_retention(self):
        restored = self.restore_from_before(self.use(Directory(self.root)).url, "--keep=99h")
        self.await_problem(restored, "--keep 99h")
        self.assertNotIn("keeps less", self.enable(restored, "--keep=50h").stderr)

    def test_only_a_cluster_that_lacks_nothing_comes_back_as_production(self):
        member = self.production()
        self.assertNotIn("not recorded", self.leave_and_return(member).stderr)
        self.await_states("superseded", "production")
        clone = self.stop_and_copy(member)
        member.start()
        self.put_archived(member, "k", "newer")
        member.stop()
        clone.start()
        self.leave_and_return(clone)
        self.assert_restore_fails("choose one with --archive-id")

    def leave_and_return(self, member):
        left = self.ask_ok(member, "backup", "enable", f"file://{member.data_dir}-archive")
        self.enable(member)
        return left

    def test_leaving_a_dead_url_says_what_it_lacks(self):
        member = self.production()
        self.storage.fail()
        put(member, "k", "unsent")
        warnings = self.ask_ok(member, "backup", "enable", f"file://{self.root}/newer").stderr
        self.assertIn("lacks the last writes", warnings)
        self.assertIn("not recorded", warnings)


class LineTest(LineageCase):
    def test_a_restore_does_not_return_to_a_former_url(self):
        member = self.production()
        self.ask_ok(member, "backup", "enable", f"file://{self.root}/newer")
        member.stop()
        (restored,) = self.prepare(1)
        self.assertIn("moved to another URL", self.try_restore(restored).stderr)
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
            self.assertIn("--mark-compacted", flags)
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
        member.start("--force-new-cluster")
        write("forced")
        self.assertNotIn("the member lacked", member.log())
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
            self.await_problem(member, f"--archive-id {former}")
            member.stop()
        self.enable(member.start().ready(), "--yes")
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
        self.await_problem(restored, "before its backup was encrypted")
        plain, _ = self.await_states("superseded", "production")
        self.enable(restored, key)
        self.assertEqual(self.archived_value("k", key), "production")
        restored.stop()
        self.put_archived(self.restore(key, "--archive-id", plain, "--to=2"), "k", "secret")
        self.assertEqual(self.archived_value("k", key), "secret")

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
    def test_taking_over_supersedes_its_dead_archives(self):
        self.production(binary=option("--release")).stop()
        (dead,) = self.await_states("production")
        member = self.production()
        self.put_archived(member, "k", "alive")
        self.enable(member, "--take-over")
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
