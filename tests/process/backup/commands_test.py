"""stele backup and stele snapshot restore, with their users' mistakes.

usage: commands_test.py --server STELED
"""

import os
import re
import shutil
import sys
import time
import unittest
from unittest import mock

from archive_case import ArchiveCase, compact, contents, flip_a_bit, now, put, revision_of
from gateway_client import b64
from members import EARLY_SNAPSHOTS
from shards import ShardLoader
from storages import ACCESS_KEY, SECRET_KEY, Directory, MockS3


class RestoreTest(ArchiveCase):
    def test_a_time_restores_keys_stamps_and_users_and_bumps_the_revision(self):
        (member,) = self.bootstrap(1)
        put(member, "before", "1")
        self.enable(member)
        put(member, "a", "good")
        member.call("auth/role/add", name="kept")
        good = now()
        member.call("auth/role/delete", role="kept")
        put(member, "a", "bad")
        self.await_archived(member)
        restored = self.restore("--to", good)
        self.assertEqual(contents(restored), {"before": "1", "a": "good"})
        self.assertEqual(restored.call("auth/role/list")["roles"], ["kept"])
        self.assertGreaterEqual(revision_of(restored), 2_000_000_000)
        self.assertIsNone(restored.try_call("kv/range", key=b64("a"), revision=3))
        stamps = [each.call("stele/history", key=b64("a"), max_revision=3)["changes"][0]["time_ms"]
                  for each in (member, restored)]
        self.assertEqual(stamps[0], stamps[1])

        self.await_problem(restored, "uploads nothing")
        self.await_states("production")
        self.assertIn(member.peer_url, self.assert_restore_fails("no archive", "--archive-id=0"))
        again = self.restore()
        self.assertEqual(contents(again)["a"], "bad")

    def test_three_members_restore_one_point_while_the_archive_grows(self):
        (member,) = self.bootstrap(1)
        self.enable(member)
        put(member, "a", "1")
        self.await_archived(member)
        first, *others = self.prepare(3)
        hint = re.search("other members with: (.*)", self.try_restore(first).stderr)[1].split()
        put(member, "a", "2")
        self.await_archived(member)
        for other in others:
            self.assertEqual(self.try_restore(other, *hint).returncode, 0)
        for each in (first, *others):
            each.start()
        for each in (first, *others):
            self.assertEqual(contents(each), {"a": "1"})
        self.assert_fails(self.try_restore(member), "")
        self.assertEqual(contents(member), {"a": "2"})

    def test_the_chart_restores_and_takes_over_once(self):
        (member,) = self.bootstrap(1)
        self.enable(member)
        member.stop()
        with mock.patch.dict(os.environ, HELM_RESTORE_ID="a", HELM_SYNC="1"):
            restored = self.take_over(self.restore())
            self.take_over(restored)
            self.await_states("superseded", "production")
            self.assert_restore_fails("has made this restore before")

    def test_damage_and_gaps_name_the_last_good_point(self):
        (member,) = self.bootstrap(1)
        self.enable(member)
        for value in "123":
            put(member, "a", value)
            self.await_archived(member)
        *_, middle, newest = self.storage.objects("log")
        self.await_proof(member)
        changed = time.time() * 1000
        self.enable(member, "--interval=1h")  # so that the leader does not repair the archive
        member.wait_until("archived that", lambda: self.storage.objects("log")[-1] != newest)
        self.await_proof(member, changed)
        self.assertIn("intact", self.ask_ok(member, "backup", "verify", "--all").stdout)
        self.assert_restore_fails("after the end of the archive", "--to", "99")
        self.assert_restore_fails("before the archive", "--to", "3d")
        whole = shutil.copytree(self.storage.path, self.root / "whole")
        self.storage.objects("log")[-1].unlink()
        self.assert_fails(self.ask(member, "backup", "verify"), "lacks entries")
        member.stop()  # it repairs what verify has found
        shutil.rmtree(self.storage.path)
        whole.rename(self.storage.path)
        flip_a_bit(middle)
        self.assert_restore_fails("is damaged; the last good point is revision 2 ")
        self.assert_fails(self.at_url("verify"), "is damaged")
        middle.unlink()
        text = self.assert_restore_fails("lacks some of its newest entries; the last good point is")
        self.assertEqual(contents(self.restore("--to", re.search(r"index:\d+", text)[0])),
                         {"a": "1"})

    def test_a_damaged_checkpoint_is_replaced_by_an_earlier_one(self):
        (member,) = self.bootstrap(1)
        self.enable(member, "--checkpoint-bytes=1")
        put(member, "a", "1")
        member.wait_until("made a checkpoint", lambda: len(self.storage.objects("checkpoints")) > 1)
        member.stop()
        flip_a_bit(self.storage.objects("checkpoints")[-1])
        self.assert_fails(self.stele("backup", "verify", self.storage.url), "is damaged")
        self.assertEqual(contents(self.restore()), {"a": "1"})

    def test_a_stop_uploads_the_last_writes_and_a_crash_leaves_no_gap(self):
        (member,) = self.bootstrap(1, EARLY_SNAPSHOTS)
        self.enable(member, "--interval=1h")
        member.fill("crash", 300)
        member.end()
        member.start()
        member.fill("stop", 5)
        member.stop()
        self.assertEqual(len(contents(self.restore("--to", "306"))), 305)

    def write_and_end_the_followers(self):
        members = self.bootstrap(3)
        leader = next(member for member in members if member.leads())
        self.enable(leader, "--interval=1h")
        put(leader, "last", "1")
        for member in members:
            if member is not leader:
                member.end()
        return leader, members

    def test_a_leader_that_stops_last_uploads_the_last_writes(self):
        leader, _ = self.write_and_end_the_followers()
        leader.stop()
        self.assertEqual(contents(self.restore()), {"last": "1"})

    def test_a_leader_that_loses_its_quorum_uploads_the_last_writes(self):
        leader, members = self.write_and_end_the_followers()
        leader.wait_until("uploaded the put", lambda: self.archived_value("last") == "1")
        # Another leader could have taken writes by now.
        between = now()
        self.assert_restore_fails("after the end of the archive", "--to", between)
        for member in members:
            if member is not leader:
                member.start()
        leader.wait_until("took a write", lambda: leader.try_call("kv/put", key=b64("later")))
        self.ask_ok(leader, "backup", "now")
        self.await_states("production")
        self.assertIn("intact", self.ask_ok(leader, "backup", "verify", "--all").stdout)
        self.assertEqual(contents(self.restore("--to", between)), {"last": "1"})


class EnableTest(ArchiveCase):
    def test_s3_with_encryption_shows_no_secret_and_uploads_a_table_once(self):
        s3 = self.use(MockS3(self.root))
        key = self.root / "key"
        key.write_text("0123456789abcdef" * 2 + "\n")
        (member,) = self.bootstrap(1, ["--log-level=debug"])
        put(member, "plain-key", "plain-value")
        self.enable(member, f"--key-file={key}")
        self.enable(member, "--checkpoint-bytes=1")
        self.assertTrue(self.status(member)["encrypted"], "a forgotten flag changes nothing")
        for i in range(3):
            put(member, "plain-key", f"plain-value-{i}")
            member.wait_until("made a checkpoint of that put", lambda revision=str(i + 3): any(
                "/checkpoints/" in name and name.rpartition("/")[2].split("-")[2] == revision
                for name in list(s3.objects)))
        chunks = [name for name in s3.puts if "/chunks/" in name]
        self.assertEqual(len(chunks), len(set(chunks)))
        self.assertFalse(any(b"plain-" in data for data in list(s3.objects.values())))

        uploads = len(s3.puts)
        time.sleep(1)  # five intervals
        self.assertEqual(len(s3.puts), uploads, "an idle cluster uploads nothing")
        # A lag that counted from the last write would now be above one second for ever.
        member.wait_until("reported no lag", lambda: self.status(member)["lag_ms"] < 1000)

        self.assert_restore_fails("the archive is encrypted")
        (self.root / "other").write_text("x" * 32)
        self.assert_restore_fails("another key", f"--key-file={self.root}/other")
        (self.root / "copy").write_text(key.read_text().replace("\n", "\r\n"), "utf-8-sig")
        member.stop()
        restored = self.restore(f"--key-file={self.root}/copy")
        self.assertEqual(contents(restored), {"plain-key": "plain-value-2"})
        for path in [member.log_path, *member.data_dir.glob("**/*")]:
            for secret in (ACCESS_KEY, SECRET_KEY, "0123456789abcdef" * 2):
                self.assertFalse(path.is_file() and secret.encode() in path.read_bytes(), path)

    def test_mistakes_are_refused_and_change_nothing(self):
        s3 = self.use(MockS3(self.root))
        (member,) = self.bootstrap(1)
        (self.root / "wrong").write_text(f"AWS_ACCESS_KEY_ID={ACCESS_KEY}\nAWS_SECRET_ACCESS_KEY=x")
        for words, text in [
                (["s3://missing/a", *s3.flags], "create the bucket"),
                ([s3.url, *s3.flags, f"--s3-credentials-file={self.root}/wrong"], "credentials"),
                ([f"s3://{ACCESS_KEY}:secret@bucket", *s3.flags], "--s3-credentials-file"),
                (["file://relative"], "three slashes"),
                ([f"file://{self.root}/no/parent"], "No such file"),
                ([f"file://{member.data_dir}/member/store/a"], "inside the data directory"),
                ([s3.url, *s3.flags, "--key-file=/nonexistent"], "cannot be read"),
                ([s3.url, *s3.flags, "--keep=7"], "keep")]:
            with self.subTest(words[0]):
                done = self.ask(member, "backup", "enable", *words)
                self.assert_fails(done, text)
                self.assertNotIn(ACCESS_KEY, done.stderr)
        self.assert_fails(self.ask(member, "backup", "status"), "backup is off")

    def give_homes(self, members):
        """Each gets another working directory."""
        for member in members:
            (self.root / f"{member.name}-home").mkdir()
            member.wrap = lambda words, name=member.name: [
                "env", "-C", self.root / f"{name}-home", *words]

    def test_members_that_see_different_directories_are_refused(self):
        members = self.prepare(2)
        self.give_homes(members)
        for member in members:
            member.start()
        members[0].count("nothing")
        members[1].count("nothing")
        self.assert_fails(self.ask(members[0], "backup", "enable", "file:///proc/self/cwd/archive"),
                          "all members need the same storage")

    def test_a_learner_is_checked_because_it_may_lead_later(self):
        (member,), (learner,) = self.prepare(1), self.prepare(1)
        self.give_homes([member, learner])
        member.start().ready()
        member.call("cluster/member/add", peerURLs=[learner.peer_url], isLearner=True)
        learner.start(f"--initial-cluster={member.initial_cluster},{learner.initial_cluster}",
                      "--initial-cluster-state=existing")
        member.wait_until("knows the learner", lambda: all(
            "clientURLs" in each for each in member.call("cluster/member/list")["members"]))
        learner.call("maintenance/status")
        self.assert_fails(self.try_enable(member, url="file:///proc/self/cwd/archive"),
                          "all members need the same storage")

    def test_an_unprotected_archive_needs_its_flags_once(self):
        (member,) = self.bootstrap(1)
        enable = ["backup", "enable", self.use(Directory(self.root)).url]
        key = self.new_key()
        for flags, missing in [(["--same-disk"], "--unencrypted"), ([key], "--same-disk"),
                               (["--yes", "--same-disk"], "--unencrypted")]:
            self.assert_fails(self.ask(member, *enable, *flags), missing)
        self.assert_fails(self.ask(member, "backup", "status"), "backup is off")
        for flags in ["--same-disk", "--unencrypted"], ["--keep=30d"], [key]:
            self.ask_ok(member, *enable, *flags)
        self.assert_fails(self.ask(member, *enable, "--key-file="), "--unencrypted")
        self.ask_ok(member, *enable, "--key-file=", "--yes")

    def test_a_copy_of_the_cluster_does_not_touch_its_archive(self):
        (member,) = self.bootstrap(1)
        self.enable(member)
        put(member, "a", "1")
        member.stop()
        shutil.copytree(member.data_dir, self.root / "copy", symlinks=True)
        member.start()
        put(member, "a", "original")
        self.await_archived(member)
        original = self.status(member)["archive_id"]
        member.stop()
        before = {path: path.read_bytes() for path in self.storage.objects("*")}
        shutil.rmtree(member.data_dir)
        (self.root / "copy").rename(member.data_dir)
        member.start()
        put(member, "a", "copy")
        member.wait_for_log("this cluster uploads nothing")
        self.take_over(member, "--yes")
        self.assertEqual({path: path.read_bytes() for path in self.storage.objects("*")
                          if original in str(path)}, before)
        for archive, value in [(original, "original"), (self.status(member)["archive_id"], "copy")]:
            self.assertEqual(contents(self.restore("--archive-id", archive)), {"a": value})


class OutageTest(ArchiveCase):
    def test_a_dead_bucket_stops_no_write_and_is_reported(self):
        s3 = self.use(MockS3(self.root))
        (member,) = self.bootstrap(1, [*EARLY_SNAPSHOTS, f"--stele-cache-bytes={16 << 20}"])
        self.enable(member)
        put(member, "a", "1")
        self.await_archived(member)
        s3.fail()
        for _ in range(160):
            put(member, "large", "x" * (512 << 10))
            compact(member)
        member.wait_until("reported the lag", lambda: self.ask(member, "status").returncode == 1)
        self.assertIn("the backup lags", self.ask(member, "status").stdout)
        self.assert_fails(self.ask(member, "backup", "status"), "the backup lags")
        self.assertGreater(member.metric("stele_backup_lag_seconds"), 2)
        put(member, "a", "2")
        put(member, "b", "1")
        compact(member)
        s3.recover()
        self.await_archived(member)
        self.assertEqual(self.status(member)["gaps"], 1, "the WAL is held only up to a limit")
        damage = self.ask(member, "backup", "verify").stderr
        good = int(re.search(r"revisions (\d+) to", damage)[1]) - 1
        self.assert_restore_fails(f"gap of the archive; the last good point is revision {good} ",
                                  "--to", good + 1)
        listed = self.ask_ok(member, "history", "--prefix", "a", "--since=1h", "--show-secrets")
        self.assertRegex(listed.stdout, r"changed +a +2\n.*created +a +1")
        self.assertIn("The archive has a gap", listed.stderr)
        member.stop()
        self.assertEqual(contents(self.restore())["a"], "2")

    def test_a_missing_mount_is_not_written_to(self):
        directory = self.use(Directory(self.root))
        (member,) = self.bootstrap(1)
        self.enable(member)
        directory.fail()
        put(member, "a", "1")
        member.wait_for_log("mount it")
        self.assertEqual(list(directory.path.iterdir()), [])
        directory.recover()
        self.await_archived(member)
        self.assertEqual(self.status(member)["gaps"], 0)

    def check_loss_is_repaired(self, part, while_stopped=False):
        (member,) = self.bootstrap(1)
        self.enable(member, "--interval=100ms")  # so that it lists the archive every six seconds
        put(member, "a", "1")
        self.await_archived(member)
        self.await_proof(member)
        before = set(self.storage.objects("checkpoints"))
        if while_stopped:
            member.stop()
        for path in self.storage.objects(part):
            path.unlink()
        if while_stopped:
            member.start()
        else:
            member.wait_for_log("has disappeared from the archive")
        member.wait_until("made a checkpoint",
                          lambda: set(self.storage.objects("checkpoints")) - before)
        put(member, "b", "2")
        self.await_archived(member)
        status = self.status(member)
        self.assertEqual((status["oldest_revision"], status["gaps"]),
                         (1, 1) if part == "log" else (2, 0))
        self.assertEqual(self.try_restore(*self.prepare(1), "--to=2").returncode, 0)
        self.assertEqual(contents(self.restore()), {"a": "1", "b": "2"})

    def test_a_deleted_archive_is_made_again(self):
        self.check_loss_is_repaired("*")

    def test_deleted_chunks_are_uploaded_again(self):
        self.check_loss_is_repaired("chunks")

    def test_a_new_leader_notices_deleted_chunks(self):
        self.check_loss_is_repaired("chunks", while_stopped=True)

    def test_a_deleted_log_is_a_gap_that_ends(self):
        self.check_loss_is_repaired("log")

    def test_the_retention_outlasts_a_pause(self):
        (member,) = self.bootstrap(1)
        self.enable(member, "--keep=90d")
        self.assertEqual(self.ask(member, "backup", "disable").returncode, 0)
        self.enable(member)
        self.assertIn("Keeps 2160h", self.ask(member, "backup", "status").stdout)

    def test_retention_keeps_the_promised_interval(self):
        (member,) = self.bootstrap(1)
        self.enable(member, "--keep=2s")
        (first,) = self.storage.objects("checkpoints")
        written = {}

        def write():
            written[time.time()] = put(member, "a", str(len(written)))
            return not first.exists() and len(written) > 150

        member.wait_until("removed the first checkpoint", write)
        self.await_archived(member)
        self.assert_fails(self.ask(member, "backup", "enable", self.storage.url, "--keep=1s"),
                          "would delete")
        member.stop()
        self.run_ok("backup", "verify", "--all", self.storage.url)
        oldest = max(revision for at, revision in written.items() if at <= max(written) - 1.9)
        self.assertEqual(contents(self.restore("--to", str(oldest))), {"a": str(oldest - 2)})


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:], testLoader=ShardLoader())
