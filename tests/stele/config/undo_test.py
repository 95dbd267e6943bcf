"""stele undo, batches, messages, and apply with other formats. usage: --server STELED"""

import json
import re
import shutil
import signal
import unittest
import urllib.request

from command_case import b64, main
from safe_undo_test import UndoCase


class BulkCase(UndoCase):
    bulk_write = "stele/commit", 10_000

    def fill(self, prefix, count, value="v"):
        path, step = self.bulk_write
        for first in range(0, count, step):
            self.call(path, success=[
                {"request_put": {"key": b64(f"{prefix}{i:05}"), "value": b64(value)}}
                for i in range(first, min(first + step, count))])
        return self.revision()

    def restrict(self, *permissions):
        """Turns authentication on, and makes later commands those of alice."""
        for command in ("user add root:pw", "user grant-role root root", "user add alice:pw",
                        "role add r", "user grant-role alice r",
                        *(f"role grant-permission r {each}" for each in permissions),
                        "auth enable"):
            self.stele(*command.split())
        self.environment["STELE_USER"] = "alice:pw"


class UndoTest(BulkCase):
    def test_a_conflict_names_the_later_revision(self):
        self.put("/c/a", "1")
        self.stele("apply", "-f", self.file("a: 2\nb: 2\nc: 2"), "--prefix", "/c/", "-m", "bad")
        self.stele("apply", "-f", self.file("b: 3\nd: 3"), "--prefix", "/c/", "-m", "later")
        output = self.stele("undo", 3, "--yes", code=1)
        self.assertRegex(output, r"Target: revision 3 \(.*\): bad\n")
        self.assertRegex(output, r"Conflict: /c/b was changed again in revision 4 \(.*\): later\n")
        self.assertIn("add --yes", self.stele("undo", 3, "--skip-conflicts", code=1))
        self.assertEqual(self.revision(), 4)
        self.stele("undo", 3, "--skip-conflicts", "-y")
        self.assertEqual(self.values("/c/"), {b"/c/a": b"1", b"/c/b": b"3", b"/c/d": b"3"})

    def history_calls(self):
        with urllib.request.urlopen(f"http://{self.cluster[0].address}/metrics", None, 60) as page:
            return sum(map(float, re.findall(
                r'^grpc_server_started_total{.*"History".*} (.*)', page.read().decode(), re.M)))

    def test_a_conflict_is_named_without_reading_all_later_changes(self):
        revision = self.put("/c/a", "1")
        later = self.put("/c/a", "2")
        self.fill("/c/busy/", 20_000)
        self.assertIn(f"/c/a was changed again in revision {later}",
                      self.stele("undo", revision, "--yes", code=1))
        self.assertIn(self.history_calls(), range(1, 6))

    def test_it_guards_its_own_keys_and_no_others(self):
        for key, expected in (("/c/other", 0), ("/c/a", 1)):
            revision = self.put("/c/a", f"bad for {key}")
            code, output = self.ask(["undo", revision], "y", lambda key=key: self.put(key, "new"))
            self.assertEqual(code, expected, output)
            self.assertEqual(self.values("/c/")[key.encode()], b"new")

    def test_what_cannot_be_undone(self):
        held = self.put("/lock/1", "", lease=self.lease(1))
        self.assertIn("Left out 1 key with a lease", self.stele("undo", held, "-y"))
        self.assertIn("changed no keys under", self.stele("undo", held, "--prefix=/c/", code=1))
        for future in (held + 1, held + 5):
            self.assertIn("does not exist yet", self.stele("undo", future, "-y", code=1))
        self.call("kv/compaction", revision=held)
        self.assertIn("compacted", self.stele("undo", held, "-y", code=1))
        self.stele("undo", "10m", code=128)
        self.assertEqual(self.revision(), held)

    def test_a_restricted_user_names_a_prefix(self):
        self.restrict("readwrite --prefix /c/")
        self.stele("put", "/c/a", "bad")
        self.assertIn("add --prefix", self.stele("undo", 2, "-y", code=1))
        self.stele("undo", 2, "--prefix", "/c/", "-y", "-m", "größe\x1b[2J")
        self.assertRegex(self.stele("history", "/c/a"), r"alice +deleted +/c/a +größe\\x1b\[2J\n")


class BatchTest(BulkCase):
    def test_a_large_delete_is_undone_in_batches(self):
        self.fill("/c/", 10_050)
        self.stele("del", "--prefix", "/c/")
        deleted = self.revision()
        for words in (["undo", deleted], ["revert", "--prefix", "/c/", "--to", deleted - 1]):
            self.assertIn("add --batch-size", self.stele(*words, "-y", code=1))
        output = self.stele(*words, "-y", "--batch-size", 4000, "-m", "oops")
        self.assertIn("not atomic", output)
        self.assertIn(f"in 3 revisions, from {deleted + 1} to {deleted + 3}", output)
        self.assertEqual(len(self.values("/c/")), 10_050)
        self.assertIn(" oops\n", self.stele("history", "/c/10049", "--limit=1"))

    def test_a_change_or_a_compaction_while_it_asks(self):
        good = self.fill("/c/", 9, "good")
        self.fill("/c/", 9, "bad")
        revert = ["revert", "--prefix", "/c/", "--to", good, "--batch-size", 2]
        code, output = self.ask(revert, "y", lambda: self.put("/c/00008", "mine"))
        self.assertEqual((code, self.revision()), (1, good + 2), output)
        code, output = self.ask(revert, "y", lambda: self.call("kv/compaction", revision=good + 2))
        self.assertEqual((code, set(self.values("/c/").values())), (0, {b"good"}), output)

    def test_a_key_that_changes_between_batches_stops_it(self):
        good = self.fill("/c/", 600, "good")
        self.fill("/c/", 600, "bad")
        revert = ["revert", "--prefix", "/c/", "--to", good, "--yes", "--batch-size"]
        with open(self.directory / "output", "w+b") as output:
            process = self.start(*revert, 1, stdout=output)
            while process.poll() is None and self.revision() == good + 1:
                pass
            process.send_signal(signal.SIGSTOP)
            self.put("/c/00599", "mine")
            process.send_signal(signal.SIGCONT)
            self.assertEqual(process.wait(), 1)
            output.seek(0)
            self.assertRegex(output.read().decode(), f"stopped after 599 of 600 .* --to {good}\n")
        self.assertEqual(self.values("/c/")[b"/c/00599"], b"mine")
        self.assertIn("Reverted 1 key", self.stele(*revert, 100))

    def test_a_missing_permission_is_found_before_the_first_batch(self):
        good = self.fill("/c/", 20, "good")
        self.fill("/c/", 20, "bad")
        self.restrict("read --prefix /c/", "readwrite --prefix /c/0000")
        self.stele("revert", "--prefix", "/c/", "--to", good, "-y", "--batch-size", 5, code=1)
        self.assertNotIn("good", self.stele("get", "--prefix", "/c/"))


class MessageTest(BulkCase):
    def messages(self):
        lines = self.stele("history", "--prefix", "/c/", "--limit=0", "-w", "json").splitlines()
        return [json.loads(line).get("message") for line in lines if line.startswith("{")]

    def test_a_message_outlives_a_crash_and_is_shown_once(self):
        self.put("/other", "x")
        self.assertNotIn("MESSAGE", self.stele("history", "/other"))
        path = self.file(json.dumps({f"k{i:03}": i for i in range(200)}))
        self.stele("apply", "-f", path, "--prefix", "/c/", "-m", "x" * 1025, code=128)
        self.stele("apply", "-f", path, "--prefix", "/c/", "-m", "title\n\nbody")
        self.cluster[0].end()
        self.cluster[0].start()
        self.eventually(lambda: self.run_stele("get", "k")[0] == 0)
        self.assertEqual(self.messages(), [b64("title\n\nbody")] * 200)
        self.assertEqual(self.stele("history", "--prefix", "/c/").count("title"), 1)
        self.assertIn("\n    title\n    body\n", self.stele("history", "/c/k199", "--diff"))


@unittest.skipIf(shutil.which("etcd") is None, "etcd is not installed")
class EtcdTest(BulkCase):
    binary = shutil.which("etcd")
    bulk_write = "kv/txn", 100

    def test_undo_and_batches_work_and_a_message_is_refused(self):
        self.fill("/c/", 300)
        self.stele("del", "--prefix", "/c/")
        undo = ["undo", self.revision(), "-y", "--batch-size", 1000]
        self.assertIn("stores no message", self.stele(*undo, "-m", "oops", code=1))
        self.assertEqual(self.values("/c/"), {})
        self.stele(*undo)
        self.assertEqual(len(self.values("/c/")), 300)


class FormatTest(BulkCase):
    def test_a_directory_and_the_check(self):
        tree = self.directory / "tree"
        (tree / "db").mkdir(parents=True)
        (tree / ".git").mkdir()
        (tree / ".git/HEAD").write_text("x")
        (tree / "db/password").write_bytes(b"hunter2\r\n")
        (tree / "logo").write_bytes(b"\x89\0")
        apply = ["apply", "-f", tree, "--prefix", "/c/"]
        output = self.stele(*apply, "--check", code=1)
        self.assertNotIn("hunter2", output)
        self.assertEqual(self.revision(), 1)
        self.stele(*apply)
        self.assertEqual(self.values("/c/"),
                         {b"/c/db/password": b"hunter2\r\n", b"/c/logo": b"\x89\0"})
        self.put("/c/extra", "x")
        (tree / "link").symlink_to(self.file("outside"))
        self.assertIn("tree/link is neither", self.stele(*apply, code=3))
        (tree / "link").unlink()
        self.restrict("read --prefix /c/")
        self.stele(*apply, "--check")
        self.assertIn("1 deleted", self.stele(*apply, "--check", "--prune", code=1))

    def test_mistakes_change_nothing(self):
        self.put("/c/a", "1")
        (self.directory / "empty").mkdir()
        for source in (self.directory / "empty", self.file("", ".env"), self.file("[]", "c.json")):
            self.stele("apply", "-f", source, "--prefix", "/c/", "--prune", "-y", code=3)
        self.assertIn("add --prefix", self.stele("apply", "-f", self.file("a: 2"), code=3))
        self.assertIn('"/c/"', self.stele("apply", self.file("a: 2"), "--prefix=/c", code=128))
        self.assertIn("add --yes",
                      self.stele("apply", self.file("a: 2"), "--prefix=", "--prune", code=1))
        self.assertEqual(self.revision(), 2)

    def apply_text(self, text, *flags, code=0):
        return self.stele("apply", "-f", self.file(text), "--prefix", "/c/", *flags, code=code)

    def test_only_prune_replaces_a_list(self):
        for text, flags, listed in (
                ("l: [{n: b}]", [], {b"/c/l/0/n": b"b"}),
                ("l: [{n: a}]", [], {b"/c/l/0/n": b"a"}),
                ("l: [{n: c}, {n: b}]", [], {b"/c/l/0/n": b"c", b"/c/l/1/n": b"b"}),
                ("l: []", [], {b"/c/l": b""}),
                ("l=", ["--format=properties"], {b"/c/l": b""}),
                ("prefix: /old/\nkeys: {l/0/n: b}", ["--format=export"], {b"/c/l/0/n": b"b"})):
            self.apply_text("l: [{n: a, role: admin}, {n: b}]", "--prune")
            before = self.values("/c/")
            self.apply_text(text, *flags, "--check", code=1)
            self.assertRegex(self.apply_text(text, *flags, code=1), '"/c/l/.*add --prune')
            self.assertEqual(self.values("/c/"), before)
            self.apply_text(text, *flags, "--prune")
            self.assertEqual(self.values("/c/"), listed)
            self.apply_text(text, *flags, "--check")

    def test_an_ini_name_does_not_change_its_keys_unnoticed(self):
        one, two = {b"/c/After": b"a"}, {b"/c/After/0": b"a", b"/c/After/1": b"b"}
        self.apply_text("After=a", "--format=systemd")
        for text, before, after in (("After=a\nAfter=b", one, two), ("After=a", two, one)):
            self.assertIn("add --prune", self.apply_text(text, "--format=systemd", code=1))
            self.assertEqual(self.values("/c/"), before)
            self.apply_text(text, "--format=systemd", "--prune")
            self.assertEqual(self.values("/c/"), after)

    def test_a_key_beside_an_unchanged_item_stays(self):
        self.apply_text("l: [{n: a}]")
        self.put("/c/l/0/password", "x")
        self.assertNotIn("password", self.apply_text("l: [{n: a}, b]"))
        self.apply_text("l[2]=c", "--format=properties")
        self.assertEqual(len(self.values("/c/")), 4)

    def test_steles_own_records_count_only_if_the_prefix_names_them(self):
        first = self.put("/stele/mine", "1")
        own = {b"/stele/rollouts/r/state": b"{}", b"/stele/fleet/jobs/j": b"{}",
               b"/stele/health/hosts/web-1": b"[{}]"}
        for key, value in own.items():
            self.put(key, value)
        self.assertNotIn("/state", self.stele("export", "--prefix=/"))
        self.assertIn("/state", self.stele("export", "--prefix=/stele/"))
        earlier = self.file("prefix: /\nkeys: {stele/mine: 2, stele/rollouts/r/state: old}")
        self.assertIn("were left out", self.stele("apply", "-f", earlier, "--prune", "-y"))
        self.stele("apply", "-f", earlier, "--prefix=/c/", "--format=export")
        self.assertEqual(self.values("/"), own | {b"/stele/mine": b"2", b"/c/stele/mine": b"2"})
        self.stele("revert", "--prefix=/", "--to", first, "-y")
        self.assertEqual(self.values("/"), own | {b"/stele/mine": b"1"})
        self.stele("revert", "--prefix=/stele/", "--to", first, "-y")
        self.assertEqual(self.values("/"), {b"/stele/mine": b"1"})


if __name__ == "__main__":
    main()
