"""The status, verify and a restore agree on what an archive has promised and lost.

usage: damage_test.py --server STELED [TEST...]
"""

import os
import sys
import time
import unittest

from archive_case import ArchiveCase, compact, flip_a_bit, put
from storages import MockS3


def truncate(path):
    os.truncate(path, path.stat().st_size // 2)


def swap(path):
    """Puts another intact object in its place."""
    others = [each for each in path.parent.iterdir() if each != path]
    path.write_bytes(others[0].read_bytes())


class DamageCase(ArchiveCase):
    def write_history(self, member, *flags):
        """Revisions 2 to 4, each in a segment of its own. No proof is due afterwards."""
        self.enable(member, *flags)
        self.ask_ok(member, "backup", "now")
        for value in "first", "lost", "last":
            self.put_archived(member, "k", value)

    def segment(self, revision=3):
        return next(each for each in self.storage.objects("log")
                    if each.name.endswith(f"-{revision}"))

    def drill(self, *flags):
        return self.try_restore(*self.prepare(1), "--drill", *flags)

    def assert_loss_is_known(self, member, *flags):
        self.await_problem(member, "not revisions 3 to 3")
        member.wait_until("counted the gap", lambda: self.status(member)["gaps"] == 1)
        self.assertEqual(self.ask(member, "backup", "status").returncode, 1)
        self.assertEqual(self.archived_value("k", *flags), "last")
        verified = self.ask(member, "backup", "verify")
        self.assertEqual(verified.returncode, 1)
        self.assertRegex(verified.stderr, "Error: .*revisions 3 to 3 ")


class FindersTest(DamageCase):
    def test_verify(self):
        (member,) = self.bootstrap(1)
        key = self.new_key()
        self.write_history(member, key)
        segment = self.segment()
        flip_a_bit(segment)
        damaged = segment.read_bytes()
        self.assert_fails(self.ask(member, "backup", "verify"), "is damaged")
        self.assert_loss_is_known(member, key)
        self.assertEqual(segment.read_bytes(), damaged, "it may be the last copy")

    def test_verify_reads_the_log_before_the_newest_checkpoint(self):
        (member,) = self.bootstrap(1)
        self.write_history(member)
        self.ask_ok(member, "backup", "now")
        os.truncate(self.segment(), 0)
        self.assert_fails(self.ask(member, "backup", "verify"), "is damaged")
        self.assert_loss_is_known(member)

    def test_a_drill_while_the_cluster_is_down_and_then_another_leader(self):
        members = self.bootstrap(3)
        self.write_history(members[0])
        members.stop()
        truncate(self.segment())
        self.assert_fails(self.drill(), "is damaged")
        self.assert_fails(self.ask(members.start()[0], "backup", "verify"), "is damaged")
        self.assert_loss_is_known(members[0])
        successor = next(each for each in members if not each.leads())
        successor.take_leadership(members)
        self.assert_loss_is_known(successor)
        self.assertEqual(self.drill().returncode, 0)

    def test_a_read_of_history_on_a_follower(self):
        members = self.bootstrap(3)
        follower = next(each for each in members if not each.leads())
        self.write_history(follower)
        compact(follower)
        swap(self.segment())
        self.assert_fails(self.ask(follower, "get", "k", "--at=3"), "is damaged")
        self.ask_ok(follower, "backup", "now")
        self.assert_loss_is_known(follower)

    def test_a_drill_that_meets_an_old_gap(self):
        (member,) = self.bootstrap(1)
        self.write_history(member)
        self.ask_ok(member, "backup", "now")
        self.segment().unlink()
        self.assert_fails(self.drill("--to=3"), "is in a gap")
        self.assert_loss_is_known(member)

    def test_a_read_of_an_earlier_archive(self):
        (member,) = self.bootstrap(1)
        self.write_history(member)
        segment = self.segment()
        compact(member)
        self.enable(member, "--take-over")
        self.ask_ok(member, "backup", "now")
        flip_a_bit(segment)
        self.assert_fails(self.at_url("get", "k", "--at=3"), "is damaged")
        self.assert_fails(self.ask(member, "backup", "verify"), "revisions 3 to 4")
        self.await_problem(member, "not revisions 3 to 4")


class PromiseTest(DamageCase):
    def setUp(self):
        super().setUp()
        (self.member,) = self.bootstrap(1)

    def assert_lost(self, text):
        self.assert_fails(self.at_url("verify"), text)
        self.assert_fails(self.ask(self.member, "backup", "verify"), text)
        self.await_problem(self.member, text)

    def accept(self):
        self.enable(self.member, "--accept-loss")
        self.ask_ok(self.member, "backup", "status")
        for words in [], ["--all"], [self.storage.url]:
            self.ask_ok(self.member, "backup", "verify", *words)

    def checkpoints_after(self, revision):
        return [each for each in self.storage.objects("checkpoints")
                if int(each.name.split("-")[2]) > revision]

    def test_the_oldest_checkpoints_are_missed(self):
        self.write_history(self.member)
        self.ask_ok(self.member, "backup", "now")
        for path in self.storage.objects("checkpoints")[:-1]:
            path.unlink()
        self.assert_lost("revisions 1 to 3 ")
        self.accept()

    def test_the_store_remembers_a_promise_that_was_deleted_too(self):
        self.write_history(self.member)
        self.member.stop()
        for path in self.storage.objects("*"):
            path.unlink()
        self.await_problem(self.member.start(), "revisions 1 to 3 ")
        self.assert_lost("revisions 1 to 3 ")

    def test_the_last_segments_are_missed_without_a_cluster(self):
        self.write_history(self.member)
        self.member.stop()
        for path in self.storage.objects("log"):
            if path.name.endswith("-4"):
                path.unlink()
        for done in self.at_url("verify"), self.drill(), self.at_url("get", "k"):
            self.assert_fails(done, "the last good point is revision 3 ")

    def test_damage_behind_an_accepted_gap_is_reported(self):
        self.write_history(self.member)
        self.ask_ok(self.member, "backup", "now")
        self.segment().unlink()
        self.assert_lost("revisions 3 to 3 ")
        self.accept()
        for value in "later", "latest":
            self.put_archived(self.member, "k", value)
        ends_of_the_gap = self.checkpoints_after(2)
        self.ask_ok(self.member, "backup", "now")
        for path in ends_of_the_gap:
            flip_a_bit(path)
        self.assert_lost("revisions 4 to 5 ")
        self.accept()

    def test_what_prune_removes_is_no_loss(self):
        self.write_history(self.member)
        first = self.storage.objects("checkpoints")[0]

        def prune():
            put(self.member, "k", "v")
            self.ask_ok(self.member, "backup", "now")
            return self.at_url("prune", "--keep=1s", "--yes").returncode == 0 and not first.exists()

        self.member.wait_until("had a part pruned", prune)
        self.assertEqual(self.ask_ok(self.member, "backup", "now").stderr.count("revisions"), 0)
        for words in [], [self.storage.url]:
            self.ask_ok(self.member, "backup", "verify", *words)


class ObjectsTest(DamageCase):
    def test_each_kind_of_damage_to_a_checkpoint_is_made_up_for(self):
        (member,) = self.bootstrap(1)
        put(member, "large", os.urandom(50_000).hex())
        self.enable(member)
        for part in "chunks", "checkpoints":
            for damage in flip_a_bit, truncate, swap:
                value = f"{part} {damage.__name__}"
                put(member, "k", value)
                self.ask_ok(member, "backup", "now")
                paths = self.storage.objects(part)
                damage(max(paths, key=os.path.getsize) if part == "chunks" else paths[-1])
                found_ms = time.time() * 1000
                self.assertIn("is damaged", self.at_url("get", "k").stderr, value)
                self.assert_fails(self.ask(member, "backup", "verify"), "is damaged")
                self.await_proof(member, found_ms)
                self.await_no_problem(member)
                done = self.at_url("get", "k", "--print-value-only")
                self.assertEqual((done.stdout.strip(), done.stderr), (value, ""))


class NoDamageTest(DamageCase):
    def test_a_wrong_key_is_no_damage(self):
        (member,) = self.bootstrap(1)
        self.write_history(member, self.new_key())
        member.stop()
        self.assert_fails(self.drill(self.new_key("wrong")), "another key")
        done = self.at_url("verify", f"--key-file={self.root}/wrong", "-w", "json")
        self.assertIn('"damaged":false', done.stdout)

    def test_what_only_the_reader_saw_changes_nothing(self):
        (member,) = self.bootstrap(1)
        self.write_history(member)
        member.stop()
        segment = self.segment()
        whole = segment.read_bytes()
        flip_a_bit(segment)
        self.assert_fails(self.drill(), "is damaged")
        segment.write_bytes(whole)
        checkpoints = self.storage.objects("checkpoints")
        restored_ms = time.time() * 1000
        self.enable(member.start().ready())
        self.await_proof(member, restored_ms)
        self.ask_ok(member, "backup", "status")
        self.assertEqual(self.status(member)["gaps"], 0)
        self.assertEqual(self.storage.objects("checkpoints"), checkpoints)


class RightsTest(DamageCase):
    def setUp(self):
        super().setUp()
        self.s3 = self.use(MockS3(self.root))
        (self.member,) = self.bootstrap(1)
        self.write_history(self.member)
        self.name = next(name for name in sorted(self.s3.objects)
                         if "/log/" in name and name.endswith("-3"))

    def test_a_refused_read_is_no_damage(self):
        self.s3.rule = lambda _method, key, _: key == self.name and (403, "AccessDenied")
        done = self.ask(self.member, "backup", "verify", "-w", "json")
        self.assert_fails(done, "AccessDenied")
        self.assertIn('"damaged":false', done.stdout)
        self.ask_ok(self.member, "backup", "status")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
