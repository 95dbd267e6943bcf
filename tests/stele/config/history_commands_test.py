"""stele history, get --at, diff, revert, export, apply and edit. usage: --server STELED"""

import base64
import datetime
import json
import os
import pty
import shutil
import time

from command_case import SERVER, CommandCase, b64, main, under
from etcdctl_cluster import PATIENCE_S

ESCAPES = "\x1b[2J\x1b]0;title\x07"


def moment():
    """A time strictly between the changes before and after the call."""
    time.sleep(0.005)
    now = datetime.datetime.now(datetime.timezone.utc).isoformat()
    time.sleep(0.005)
    return now


class HistoryTest(CommandCase):
    def test_a_bad_change_is_found_and_undone(self):
        self.put("/c/host", "db1")
        good = self.put("/c/pool", "20")
        before = moment()
        self.put("/c/pool", "2")
        self.put("/c/debug", "yes")
        self.stele("del", "/c/host")
        rows = [line.split() for line in
                self.stele("history", "--prefix", "/c/", "--show-secrets").splitlines()]
        self.assertEqual([row[:1] + row[3:] for row in rows[1:4]],
                         [["6", "-", "deleted", "/c/host"],
                          ["5", "-", "created", "/c/debug", "yes"],
                          ["4", "-", "changed", "/c/pool", "2"]])
        self.assertEqual(len(self.stele("history", "/c/", "--prefix", "--since", before)
                             .splitlines()), 4)
        self.assertIn("-20\n+2\n", self.stele("history", "/c/pool", "--diff", "--show-secrets"))
        self.assertEqual(self.stele("get", "/c/pool", "--at", before), "/c/pool\n20\n")
        self.assertEqual(self.stele("get", "--prefix", "/c/", "--at", "1h"), "")
        diff = ["diff", "--prefix=/c/", "--from", before]
        self.assertEqual(self.stele(*diff), "create /c/debug\ndelete /c/host\nchange /c/pool\n")
        self.assertIn("-20\n+2\n", self.stele(*diff, "--show-secrets"))

        self.assertIn("Would revert 3 keys (1 created, 1 changed, 1 deleted)",
                      self.stele("revert", "--prefix", "/c/", "--to", before, "--dry-run"))
        self.assertIn("add --yes", self.stele("revert", "--prefix", "/c/", "--to", good, code=1))
        self.assertEqual(self.revision(), 6)
        watch = self.start("watch", "--prefix", "/c/", "--rev=7", "-w", "json")
        self.assertIn("in revision 7", self.stele("revert", "--prefix", "/c/", "--to", good, "-y"))
        self.assertEqual(self.values("/c/"), {b"/c/host": b"db1", b"/c/pool": b"20"})
        self.assertEqual(len(json.loads(watch.stdout.readline())["Events"]), 3)

    def test_a_revert_fails_if_the_keys_change_while_it_asks(self):
        for meanwhile in (["put", "/c/new", "v"], ["del", "/c/same"], ["del", "/c/k"], []):
            self.put("/c/same", "v")
            good = self.put("/c/k", "good")
            self.put("/c/k", "bad")
            terminal, input_side = pty.openpty()
            self.addCleanup(os.close, terminal)
            revert = self.start("revert", "--prefix", "/c/", "--to", good, stdin=input_side)
            os.close(input_side)
            while revert.stdout.readline() not in (b"change /c/k\n", b""):
                pass
            if meanwhile:
                self.stele(*meanwhile)
            revision = self.revision()
            os.write(terminal, b"y\n")
            output = revert.communicate(timeout=PATIENCE_S)[0].decode()
            self.assertEqual(revert.returncode, 1 if meanwhile else 0, output)
            self.assertEqual(self.revision(), revision + (0 if meanwhile else 1))

    def test_a_revert_keeps_live_leases_and_skips_ended_ones(self):
        for lease in (1, 2):
            self.call("lease/grant", ID=lease, TTL=600)
            good = self.put(f"/c/{lease}", "v", lease=lease)
        self.stele("del", "/c/1")
        self.call("lease/revoke", ID=2)
        self.assertIn("revoked", self.stele("history", "/c/2"))
        self.assertIn("Skipped /c/2: its lease",
                      self.stele("revert", "--prefix", "/c/", "--to", good, "--yes",
                                 "--include-leased"))
        kvs = self.call("kv/range", **under("/c/"))["kvs"]
        self.assertEqual([kv["lease"] for kv in kvs], ["1"])

    def test_a_large_revert_is_one_revision_or_refused_whole(self):
        puts = [{"request_put": {"key": b64(f"/c/{i}")}} for i in range(10_000)]
        self.call("stele/commit", success=puts)
        self.put("/c/one more", "")
        self.assertIn("at most 10000 keys",
                      self.stele("revert", "--prefix", "/c/", "--to=1", "--yes", code=1))
        self.stele("del", "/c/one more")
        self.assertIn("(10000 deleted) in revision 5",
                      self.stele("revert", "--prefix", "/c/", "--to=1", "--yes"))
        for key in "ab":
            full = self.put(f"/c/{key}", "x" * 1_000_000)
        self.stele("del", "--prefix", "/c/")
        self.assertIn("--max-request-bytes",
                      self.stele("revert", "--prefix", "/c/", "--to", full, "--yes", code=1))
        self.assertEqual(self.values("/c/"), {})

    def test_a_compacted_point_names_the_oldest_revision(self):
        before = moment()
        for value in range(9):
            self.put("k", str(value))
        self.call("kv/compaction", revision=7)
        for words in (["diff", "k", "--from=3"], ["revert", "k", "--to", before],
                      ["get", "k", "--at=3"], ["get", "k", "--at", before]):
            self.assertIn("the oldest revision available is 7", self.stele(*words, code=1))
        self.assertIn("the newest is 10", self.stele("diff", "k", "--from=99", code=1))
        self.assertIn("before revision 7 is compacted", self.stele("history", "k"))
        self.assertIn("10m", self.stele("diff", "k", "--from=soon", code=128))

    def test_users_are_recorded_and_see_only_what_they_may_read(self):
        for words in ("user add root:r", "user grant-role root root", "user add ann:a",
                      "role add app", "role grant-permission app readwrite /app/ --prefix",
                      "user grant-role ann app", "auth enable", "--user=ann:a put /app/k v",
                      "--user=root:r put /secret/k v"):
            self.stele(*words.split())
        self.assertIn(" ann ", self.stele("--user=root:r", "history", "/app/k"))
        self.assertIn(" ann ", self.stele("--user=ann:a", "history", "--prefix", "/app/"))
        self.assertNotIn("/secret/", self.stele("--user=ann:a", "history", "--prefix", "/"))
        for words in ("history /secret/k", "history --prefix /s", "diff --prefix / --from 1",
                      "revert /secret/k --to 1 --yes", "export --prefix /secret/"):
            self.assertIn("permission denied", self.stele("--user=ann:a", *words.split(), code=1))

    def test_keys_and_values_stay_text(self):
        self.put("/c/" + ESCAPES, ESCAPES)
        for words in ("history --prefix /c/", "history --prefix /c/ --diff", "export --prefix /c/",
                      "diff --prefix /c/ --from 1", "revert --prefix /c/ --to 1 --dry-run"):
            for flags in [[]] if "export" in words else [[], ["--show-secrets"]]:
                self.assertNotRegex(self.stele(*words.split(), *flags), "[\x1b\x07]")

    def test_a_folder_lists_its_keys_and_counts_its_folders(self):
        for key in ("/a", "/a/1", "/a/2/x", "/b", "/c/1", "other", b"\xff/1"):
            self.put(key, "v")
        folders = {b"/": [(b"/a", None), (b"/a/", "2"), (b"/b", None), (b"/c/", "1")],
                   b"": [(b"/", "5"), (b"other", None), (b"\xff/", "1")]}
        for prefix, expected in folders.items():
            for limit in (1, 2, 100):
                entries, page = [], {"next_page": ""}
                while "next_page" in page:
                    page = self.call("stele/folder", prefix=b64(prefix), limit=limit,
                                     page=page["next_page"])
                    entries += [(base64.b64decode(entry["kv"]["key"]), entry.get("count"))
                                for entry in page["entries"]]
                self.assertEqual(entries, expected)


class FileTest(CommandCase):
    def test_an_export_applies_to_the_same_bytes(self):
        for key, value in ((b"/c/no", "no"), (b"/c/text", "a\n b\n"),
                           (b"/c/\xff", bytes(range(256)))):
            self.put(key, value)
        expected = self.values("/c/")
        for form, name in ("simple", "c.yaml"), ("json", "c.json"), ("json", "plain"):
            file = self.directory / name
            file.write_text(self.stele("export", "--prefix", "/c/", "-w", form))
            self.assertEqual(self.stele("apply", "-f", file), "Nothing to change.\n")
            self.stele("del", "--prefix", "/c/")
            self.assertIn("Applied 3 keys (3 created)", self.stele("apply", "-f", file))
            self.assertEqual(self.values("/c/"), expected)

    def test_apply_deletes_only_when_asked_and_never_a_leased_key(self):
        self.call("lease/grant", ID=1, TTL=600)
        self.put("/c/leased", "v", lease=1)
        self.put("/c/old", "v")
        self.assertIn("have a lease: 1", self.stele("export", "--prefix", "/c/"))
        file = self.directory / "from windows.yaml"
        text = "prefix: /c/\r\nkeys:\r\n  zip: 010\r\n"
        file.write_bytes(text.encode("utf-16"))
        self.assertIn("save it as UTF-8", self.stele("apply", "-f", file, code=3))
        file.write_bytes(text.encode("utf-8-sig"))
        self.assertIn("+010",
                      self.stele("apply", "-f", file, "--prune", "--dry-run", "--show-secrets"))
        self.assertEqual(self.revision(), 3)
        self.stele("apply", "-f", file)
        self.assertIn(b"/c/old", self.values("/c/"))
        self.assertIn("Skipped /c/leased", self.stele("apply", "-f", file, "--prune"))
        self.assertEqual(self.values("/c/"), {b"/c/leased": b"v", b"/c/zip": b"010"})
        file.write_text("prefix: /c/\nkeys:\n")
        self.assertIn("yaml:2", self.stele("apply", "-f", file, "--prune", code=3))

    def test_edit_saves_or_keeps_the_file_after_a_conflict(self):
        self.put("/c/$(touch injected).yaml", "old")
        self.environment["EDITOR"] = "echo new >"
        self.assertIn("-old\n+new\n",
                      self.stele("edit", "/c/$(touch injected).yaml", "--show-secrets"))
        self.assertEqual(list(self.values("/c/").values()), [b"new"])
        self.assertIn("Nothing to change", self.stele("edit", "/c/$(touch injected).yaml"))
        self.environment["EDITOR"] = "false"
        self.assertIn("the editor failed", self.stele("edit", "/d/k", code=1))
        self.assertEqual(list(self.directory.glob("stele-edit-*")), [])
        self.environment["EDITOR"] = f"{SERVER.parent}/stele put /d/k theirs && echo mine >"
        self.assertIn("+theirs", self.stele("edit", "/d/k", "--show-secrets", code=1))
        self.assertEqual(self.values("/d/"), {b"/d/k": b"theirs"})
        (kept,) = self.directory.glob("stele-edit-*/value")
        self.assertEqual(kept.read_text(), "mine\n")


class WithEtcdTest(CommandCase):
    binary = shutil.which("etcd")
    flags = ()

    def test_revisions_work_and_times_say_why_they_do_not(self):
        good = self.put("/c/k", "good")
        self.put("/c/k", "bad")
        self.assertIn("name a revision", self.stele("diff", "/c/k", "--from=1m", code=1))
        self.assertIn("does not list history", self.stele("history", "/c/k", code=1))
        self.stele("revert", "--prefix", "/c/", "--to", good, "--yes")
        self.assertEqual(self.values("/c/"), {b"/c/k": b"good"})
        self.assertTrue(self.stele("status").startswith("healthy, cannot lose a member\n"))


if __name__ == "__main__":
    main()
