"""What revert, apply and history must not do to a careless user. usage: --server STELED"""

import os
import pty
import resource
import subprocess
import threading
import time

from command_case import SERVER, CommandCase, b64, main
from etcdctl_cluster import PATIENCE_S


class UndoCase(CommandCase):
    def file(self, text, name="keys.yaml"):
        path = self.directory / name
        path.write_text(text)
        return path

    def lease(self, number):
        self.call("lease/grant", ID=number, TTL=600)
        return number

    def ask(self, words, answer, meanwhile=lambda: None):
        """Runs a command on a terminal and answers its question. The exit code and the output."""
        terminal, input_side = pty.openpty()
        self.addCleanup(os.close, terminal)
        process = self.start(*words, stdin=input_side)
        os.close(input_side)
        shown = b""
        while not shown.endswith(b"[y/N] "):
            byte = process.stdout.read(1)
            self.assertTrue(byte, f"it did not ask: {shown}")
            shown += byte
        meanwhile()
        os.write(terminal, answer.encode() + b"\n")
        shown += process.stdout.read()
        return process.wait(PATIENCE_S), shown.decode()


class LeaseTest(UndoCase):
    def test_a_revert_leaves_out_keys_that_have_or_had_a_lease(self):
        old, new = self.lease(1), self.lease(2)
        self.put("/c/leader", "old", lease=old)
        self.put("/c/released", "", lease=old)
        self.put("/c/was-leased", "old", lease=old)
        self.put("/c/now-leased", "old")
        good = self.put("/c/size", "old")
        before = self.values("/c/")
        self.stele("del", "/c/released")
        for key in ("leader", "held", "now-leased"):
            self.put(f"/c/{key}", "new", lease=new)
        for key in ("was-leased", "size"):
            self.put(f"/c/{key}", "new")
        expected = {**self.values("/c/"), b"/c/size": b"old"}
        revert = ["revert", "--prefix", "/c/", "--to", good, "--yes"]
        self.assertIn("Left out 5 keys with a lease; --include-leased", self.stele(*revert))
        self.assertEqual(self.values("/c/"), expected)
        self.stele(*revert, "--include-leased")
        self.assertEqual(self.values("/c/"), before)

    def test_heartbeats_fail_neither_apply_nor_revert(self):
        lease, done = self.lease(1), threading.Event()

        def beat():
            while not done.is_set():
                self.put("/c/member", str(time.monotonic()), lease=lease)

        thread = threading.Thread(target=beat)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(done.set)
        good = self.put("/c/k0", "v")
        for i in range(1, 6):
            self.stele("apply", "--prune", "-f", self.file(f"prefix: /c/\nkeys:\n  k{i}: v\n"))
        self.stele("revert", "--prefix", "/c/", "--to", good, "--yes")
        self.assertEqual(set(self.values("/c/")), {b"/c/k0", b"/c/member"})

    def test_a_leased_key_is_a_conflict_only_if_the_plan_writes_it(self):
        lease = self.lease(1)
        for taken, code in (("/c/lock", 0), ("/c/k", 1)):
            good = self.put("/c/k", "good")
            self.stele("del", "/c/k")
            found, output = self.ask(["revert", "--prefix", "/c/", "--to", good], "y",
                                     lambda: self.put(taken, "mine", lease=lease))
            self.assertEqual(found, code, output)
            self.assertEqual(self.values("/c/")[taken.encode()], b"mine")

    def test_apply_refuses_a_key_that_would_end_with_its_lease(self):
        self.put("/c/pool", "50", lease=self.lease(1))
        for value, more in (("40", []), ("50", []), ("50", ["--check"])):
            apply = ["apply", "-f", self.file(f"pool: {value}\nsize: 1"), "--prefix", "/c/", *more]
            self.assertIn('"/c/pool" has a lease', self.stele(*apply, code=1))
            self.assertEqual(self.values("/c/"), {b"/c/pool": b"50"})
        self.stele("put", "--ignore-value", "/c/pool")
        self.stele(*apply[:-1])
        self.call("lease/revoke", ID=1)
        self.assertEqual(self.values("/c/"), {b"/c/pool": b"50", b"/c/size": b"1"})


class ArgumentTest(UndoCase):
    def test_a_name_without_a_key_is_refused(self):
        good = self.put("/c/pool", "20")
        self.put("/c/pool", "2")
        for keys, advice in ((["/c/"], "add --prefix"), (["/c/pol"], "there is no key"),
                             (["--prefix", "/d/"], "there is no key under")):
            self.assertIn(advice, self.stele("revert", *keys, "--to", good, "--yes", code=1))
            self.assertIn(advice, self.stele("diff", *keys, "--from", good, code=1))
        self.stele("revert", "/c/pool", "--to", good, "--yes")
        self.assertIn("Nothing to change", self.stele("revert", "/c/pool", "--to", good, "--yes"))
        self.assertIn("No differences", self.stele("diff", "/c/pool", "--from", good))

    def test_a_mistyped_export_does_not_empty_another_prefix(self):
        good = self.put("/c/pool", "20")
        self.assertIn("no key to export", self.stele("export", "--prefix", "/d/", code=1))
        self.assertIn("not a pattern", self.stele("export", "--prefix", "/c/*", code=128))
        apply = ["apply", "-f", self.file("prefix: /d/\nkeys: {}\n"), "--format", "export",
                 "--prefix", "/c/", "--prune"]
        self.assertIn("has no keys", self.stele(*apply, code=3))
        self.assertIn("followed by a flag", self.stele(*apply, "-m", "--dry-run", code=128))
        self.assertEqual(self.revision(), good)

    def test_content_in_place_of_a_name_is_not_repeated(self):
        for text in ("password: hunter2", "PW=hunter2", '{"pw":"hunter2"}', "a\n\thunter2\n" * 30,
                     "http://u:hunter2@a.test:80"):
            for words in (["apply", "--prefix=/c/", "-f", text], ["apply", f"--file={text}"],
                          ["render", "--once", f"{text}:{self.directory}/out"],
                          *([["service", "register", "web", text]] * ("=" not in text))):
                code, output = self.run_stele(*words)
                self.assertNotEqual(code, 0)
                self.assertNotIn("hunter2", output)
        self.assertIn("shop.yaml cannot be read", self.stele("apply", "-f", "shop.yaml", code=3))

    def test_an_empty_value_does_not_drop_its_flag(self):
        good = self.put("/c/pool", "20")
        apply = ["apply", "-f", self.file("pool: 2"), "--prefix", "/c/"]
        for *words, flag in ([*apply, "--rollout"], [*apply, "--format"], ["get", "k", "--at"],
                             ["export", "/c/", "--at"], ["history", "/c/pool", "--since"],
                             ["diff", "/c/pool", "--from", good, "--to"]):
            self.assertIn(f"{flag} is empty", self.stele(*words, flag, "", code=128))
        self.assertEqual(self.revision(), good)
        self.stele(*apply, "-m", "")


class PruneTest(UndoCase):
    def test_a_terminal_is_asked(self):
        self.put("/c/old", "v")
        apply = ["apply", "--prune", "-f", self.file("prefix: /c/\nkeys: {}\n")]
        self.assertEqual(self.ask(apply, "")[0], 1)
        self.assertEqual(self.values("/c/"), {b"/c/old": b"v"})
        self.assertEqual(self.ask(apply, "y")[0], 0)
        self.assertEqual(self.values("/c/"), {})

    def test_a_prefix_that_matches_a_neighbour_is_refused(self):
        self.put("/svc/web/old", "v")
        newest = self.put("/svc/webhooks/url", "v")
        for words in (["apply", "--prune", "-f", self.file("prefix: /svc/web\nkeys: {/port: 80}")],
                      ["apply", "-f", self.file("port: 80", "web.yaml"), "--prefix=/svc/web"],
                      ["revert", "--prefix", "/svc/web", "--to=1"],
                      ["undo", newest, "--prefix", "/svc/web"]):
            self.assertIn('write "/svc/web/"', self.stele(*words, "--yes", code=128))
        self.assertIn('write "/svc/web/"', self.stele("export", "--prefix=/svc/web", code=128))
        self.assertEqual(self.revision(), newest)
        self.stele("revert", "--prefix", "/svc/web/", "--to=1", "--yes")
        self.assertEqual(set(self.values("/svc/")), {b"/svc/webhooks/url"})


class InputTest(UndoCase):
    def test_a_second_file_and_a_doubtful_value_are_refused(self):
        file = self.file("prefix: /c/\nkeys:\n  k: bug #12\n")
        self.assertIn("one file", self.stele("apply", "-f", file, "-f", file, code=128))
        self.assertIn("yaml:3: # starts a comment", self.stele("apply", "-f", file, code=3))
        self.assertEqual(self.values("/c/"), {})

    def test_edit_keeps_the_ending_of_the_value_and_what_was_saved(self):
        self.environment["EDITOR"] = r"printf 'one\r\n' >"
        self.stele("edit", "/c/k")
        self.assertEqual(self.values("/c/"), {b"/c/k": b"one"})
        self.environment["EDITOR"] = r"printf 'one\ntwo\n' >"
        self.stele("edit", "/c/k")
        self.environment["EDITOR"] = 'save() { echo mine >"$1"; false; }; save'
        kept = self.stele("edit", "/c/k", code=1).split("your version is in ")[1].strip()
        self.assertEqual((self.directory / kept).read_text(), "mine\n")
        self.assertEqual(self.values("/c/"), {b"/c/k": b"one\ntwo"})

    def test_memory_is_bounded_for_files_below_the_size_limit(self):
        items = "1," * 8_000_000
        keys = "".join(f"  k{i}: v\n" for i in range(2000))
        for text in ('{"prefix": "/", "keys": {"a": [%s1]}}' % items,
                     "{prefix: /, keys: {a: [%s1]}}" % items,
                     "prefix: /\nkeys:\n  a: [%s1]\n" % items,
                     "prefix: %s/\nkeys:\n%s" % ("p" * 1_000_000, keys)):
            name = "keys.json" if text.startswith('{"') else "keys.yaml"
            self.stele("apply", "-f", self.file(text, name), code=3)
        if b"san.so" not in subprocess.check_output(["ldd", SERVER]):  # they multiply the memory
            self.assertLess(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss, 700 << 10)


class DryRunTest(UndoCase):
    flags = ("--bcrypt-cost=4", "--max-request-bytes=100000", "--quota-backend-bytes=2000000")

    def expect_refusal(self, words, cause):
        revision = self.revision()
        for flag in ("--dry-run", "--yes"):
            self.assertIn(cause, self.stele(*words, flag, code=1))
        self.assertEqual(self.revision(), revision)

    def test_it_knows_the_size_limit(self):
        for key in "ab":
            full = self.put(f"/c/{key}", "x" * 60_000)
        file = self.file(self.stele("export", "--prefix", "/c/"))
        self.stele("del", "--prefix", "/c/")
        self.expect_refusal(["apply", "-f", file], "--max-request-bytes")
        self.expect_refusal(["revert", "--prefix", "/c/", "--to", full], "--max-request-bytes")

    def test_it_knows_the_quota_and_raises_no_alarm(self):
        file = self.file("prefix: /\nkeys:\n" + "".join(f"  {i}: v\n" for i in range(8000)))
        self.assertIn("--quota-backend-bytes", self.stele("apply", "-f", file, "--dry-run", code=1))
        self.assertEqual(self.stele("alarm", "list"), "")

    def test_it_knows_the_permissions_and_still_shows_the_diff(self):
        for words in ("user add root:r", "user grant-role root root", "user add ann:a",
                      "role add reader", "role grant-permission reader read /c/ --prefix",
                      "user grant-role ann reader", "auth enable"):
            self.stele(*words.split())
        apply = ["apply", "--dry-run", "-f", self.file("prefix: /c/\nkeys:\n  k: new\n")]
        self.assertRegex(self.stele("--user=ann:a", *apply, "--show-secrets", code=1),
                         r"\+new\n.*permission denied")
        self.assertIn("Would apply 1 key", self.stele("--user=root:r", *apply))
        self.assertEqual(self.stele("--user=root:r", "get", "/c/k"), "")


class DisplayTest(UndoCase):
    def output_on_terminal(self, *words):
        terminal, output_side = pty.openpty()
        self.addCleanup(os.close, terminal)
        self.addCleanup(os.close, output_side)
        self.assertEqual(self.start(*words, stdout=output_side).wait(PATIENCE_S), 0)
        return os.read(terminal, 4096).decode()

    def test_times_name_their_zone(self):
        self.put("/c/k", "good")
        written = int(self.call("stele/history", key=b64("/c/k"))["changes"][0]["time_ms"]) // 1000
        for zone, hours in (("UTC", 0), ("JST-9", 9), ("<-03>3", -3)):
            self.environment["TZ"] = zone
            local = time.strftime("%F %T", time.gmtime(written + 3600 * hours))
            shown = f"{local}{hours:+03}:00"
            self.assertIn(f" {shown} ", self.output_on_terminal("history", "/c/k"))
            self.assertIn(f" {local} ", self.stele("history", "/c/k"), "scripts keep their format")
            self.assertIn(f"Target: revision 2, written {shown}, the newest at {shown}.",
                          self.stele("revert", "/c/k", "--to", local))

    def test_history_since_a_future_point_says_so(self):
        newest = self.put("k", "v")
        seconds = int(time.time()) - 60
        self.assertIn(f"@{seconds}", self.stele("history", "k", "--since", seconds, code=1))
        self.assertIn("created", self.stele("history", "k", "--since", f"@{seconds}"))
        self.assertIn("No changes", self.stele("history", "k", "--since", newest))
        self.assertIn("in the future", self.stele("history", "k", "--since=2100-01-01", code=1))

    def test_characters_that_reorder_or_hide_text_are_escaped(self):
        hidden = "\u202e\u2066\u200f\u200b\u2028\ufeff"
        self.put(f"/c/{hidden}", f"a{hidden}b")
        for words in ("history --prefix /c/", "diff --prefix /c/ --from 1", "export --prefix /c/",
                      "revert --prefix /c/ --to 1 --dry-run"):
            for flags in [[]] if "export" in words else [[], ["--show-secrets"]]:
                self.assertNotRegex(self.stele(*words.split(), *flags), f"[{hidden}]")


if __name__ == "__main__":
    main()
