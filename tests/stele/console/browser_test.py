"""The console in headless Chromium.

If STELE_SCREENSHOTS names a directory, every page is saved there in both themes.
"""

import json
import re
import shutil
import signal
import sys
import time
import unittest

from browser import DOWN, ENTER, ESCAPE, LEFT, RIGHT, missing_programs
from browser_case import COMMIT, BrowserCase
from build_options import require_fleet
from console_case import b64, main


def database(size, host="db-1.internal"):
    return json.dumps({"host": host, "port": 5432, "pool_size": size}, indent=2)


class KeysTest(BrowserCase):
    def test_browsing(self):
        self.put("/app/db", '{"id":12345678901234567890,"on":"no","hosts":["a",{"b":1}]}')
        self.put_all((f"/many/{i:03}", "x") for i in range(230))
        page = self.browser
        self.visit("keys")
        page.wait_for(".entry", "many/230")
        page.click(".entry", "app/")
        page.click(".entry", "db")
        page.wait_for(".value", '"id": 12345678901234567890,\n')
        page.click("button", "YAML")
        self.assertEqual(page.texts(".value"),
                         ['id: 12345678901234567890\n"on": "no"\nhosts:\n  - a\n  - b: 1'])
        page.click("button", "Hex")
        page.wait_for(".value", "00000000  7b 22 69 64")
        page.click("button", "Text")
        page.wait_for(".value", '{"id":12345678901234567890,"on"')
        self.assertEqual(page.run("return location.hash"), "#/keys?key=/app/db")
        page.wait_for("#edit:disabled")
        page.click(".entry", "many/")
        page.click(".entry", "Show more")
        page.wait_for(".entry", "229")
        page.fill("input[type=search]", "y/22")
        page.wait_for(".listing", "10 found in 231 keys")
        self.snap("search")
        self.put("/many/22b", "x")
        page.wait_for(".listing", "11 found in 232 keys")
        page.fill("input[type=search]", "MANY")
        page.wait_for(".listing", "100 found in the first 101 keys")
        page.click("button", "Search further")
        page.wait_for(".listing", "200 found in the first 201 keys")

    def test_the_keyboard_and_the_themes(self):
        self.put("/app/db", "value")
        page = self.browser
        self.visit("overview")
        page.press("2")
        page.wait_for(".entry", "app/")
        page.press("j", DOWN, RIGHT)
        page.wait_for(".entry", "db")
        page.press(DOWN, ENTER)
        page.wait_for(".value", "value")
        page.press(LEFT, LEFT)
        page.wait_for(".entry[aria-expanded=false]:focus", "app/")
        colour = "return getComputedStyle(document.body).backgroundColor"
        before = page.run(colour)
        page.press("t")
        self.assertNotEqual(page.run(colour), before)
        page.press("?")
        page.wait_for("dialog", "Keyboard shortcuts")
        self.snap("shortcuts")
        page.press(ESCAPE)
        self.eventually(lambda: not page.texts("dialog"))

    def test_a_shared_link_needs_the_token_once(self):
        self.put("/app/db", "value")
        self.start_console()
        self.go("keys?key=/app/db")
        self.browser.wait_for("main", "does not have the console’s token")
        self.snap("no-token")
        self.browser.open(f"{self.url}#token={self.token}")
        self.browser.wait_for(".verdict")
        self.assertNotIn(self.token, self.browser.run("return location.href + document.cookie"))
        self.browser.open("about:blank")
        self.go("keys?key=/app/db")
        self.browser.wait_for(".value", "value")
        self.browser.wait_for(".entry[aria-selected=true]", "db")

    def test_a_live_update_and_its_diff(self):
        self.put("/app/db", database(20))
        page = self.browser
        self.visit("keys?key=/app/db")
        page.wait_for(".value", '"pool_size": 20')
        self.put("/app/db", database(2))
        self.put("/app/new", "x")
        page.wait_for(".entry", "app/2")
        page.wait_for(".entry", "new")
        page.wait_for(".value", '"pool_size": 2\n')
        page.wait_for(".change", "update")
        self.assertEqual(page.texts(".change:first-of-type :is(.removed, .added)"),
                         ['-  "pool_size": 20', '+  "pool_size": 2'])
        page.click(".change:last-of-type a", "revision")
        page.wait_for(".notice", "This is the key at revision")
        page.wait_for(".value", '"pool_size": 20')

    def test_a_revert(self):
        self.put_all([(f"/config/{name}", "enabled: true\n") for name in (
            "billing/currency", "billing/retries", "checkout/features", "checkout/limits",
            "gateway/routes", "gateway/tls", "search/index")])
        self.put_all((f"/sessions/{i}", "") for i in range(840))
        for command in ("user add root:pw", "user grant-role root root", "user add deploy:pw",
                        "user grant-role deploy root", "auth enable"):
            self.stele(*command.split())
        key = "/config/checkout/database"
        self.stele("--user=root:pw", "put", key, database(20))
        self.stele("--user=root:pw", "put", key, database(20, "db-2.internal"))
        self.stele("--user=deploy:pw", "put", key, database(2, "db-2.internal"))
        page = self.browser
        self.visit(f"keys?key={key}", "--allow-writes", "--user=root:pw")
        page.wait_for(".change:first-of-type b", "deploy")
        page.wait_for(".entry[aria-selected=true]")
        self.snap("key")
        self.stele("--user=deploy:pw", "put", "/config/checkout/debug", "on")
        page.click(".path a", "checkout/")
        page.wait_for(".change", "/config/checkout/debug")
        self.snap("folder")
        page.click(".change:nth-of-type(2) button", "Undo all since")
        page.wait_for("dialog", "2 keys (1 changed, 1 deleted)")
        self.assertEqual(page.texts("dialog .added"), ['+  "pool_size": 20'])
        self.snap("revert")
        page.click(COMMIT)
        page.wait_for("#toast", "Written in revision")
        self.assertEqual(self.stele("--user=root:pw", "get", "--prefix", "/config/checkout/d"),
                         f"{key}\n{database(20, 'db-2.internal')}\n")

    def test_a_revert_in_another_zone_beside_a_lock(self):
        good = self.put("/app/pool", "20")
        page = self.browser
        page.set_time_zone("Asia/Kolkata")
        self.addCleanup(page.set_time_zone, "")
        self.visit("keys?folder=/app/", "--allow-writes")
        page.wait_for(".change", "+05:30")
        shown = re.search(r"[\d-]{10} [\d:]{8}", page.texts(".change")[0])[0]
        self.eventually(lambda: time.strftime("%F %T", time.gmtime(time.time() + 19800)) > shown)
        self.put("/app/pool", "2")
        self.add_queue("/app/lock", [""], 1)
        page.click("#revert")
        page.fill("#point", shown)
        page.click("#preview")
        page.wait_for("#resolved", f"Revision {good} was the newest at {shown} +05:30")
        page.wait_for("dialog .warn", "1 key left unchanged")
        self.snap("revert-time")
        page.click("#leased")
        page.wait_for("#commit:disabled")
        page.click("#preview")
        page.wait_for("dialog", "2 keys (1 changed, 1 deleted)")

    def test_an_edit_conflict(self):
        self.put("k", "first")
        page = self.browser
        self.visit("keys?key=k", "--allow-writes")
        page.click("#edit")
        page.fill("textarea", "mine")
        revision = self.put("k", "before the preview")
        page.click("#preview")
        page.wait_for("dialog [role=alert]", f"written this key in revision {revision}")
        self.snap("conflict")
        page.click("#retry")
        page.wait_for("dialog .removed", "before the preview")
        self.put("k", "after the preview")
        page.click(COMMIT)
        page.wait_for("dialog [role=alert]", "Nothing was changed")
        self.assertEqual(self.values("k"), {b"k": b"after the preview"})
        page.click("#retry")
        page.wait_for("dialog .removed", "after the preview")
        page.click(COMMIT)
        page.wait_for(".value", "mine")
        self.assertEqual(self.values("k"), {b"k": b"mine"})

    def test_text_with_crlf_is_edited_as_text_and_keeps_its_line_ends(self):
        self.put("k", "one\r\ntwo\r\n")
        page = self.browser
        self.visit("keys?key=k", "--allow-writes")
        page.click("#edit")
        page.fill("textarea", "one\nthree\n")
        page.click("#preview")
        page.click(COMMIT)
        page.wait_for(".value", "three")
        self.assertEqual(self.values("k"), {b"k": b"one\r\nthree\r\n"})

    def test_a_key_is_created_deleted_and_brought_back(self):
        page = self.browser
        self.visit("keys?folder=/app/", "--allow-writes")
        page.click("#create")
        page.fill("#name", "größe")
        page.fill("textarea", "10 €")
        page.click("#preview")
        page.click(COMMIT)
        page.click("#delete")
        page.click(COMMIT)
        page.wait_for(".empty", "This key does not exist")
        self.assertEqual(self.values("/app/"), {})
        page.click(".change.bad button", "Undo")
        page.click(COMMIT)
        page.wait_for(".value", "10 €")
        self.assertEqual(self.values("/app/"), {"/app/größe".encode(): "10 €".encode()})

    def test_hostile_keys_and_values_stay_text(self):
        markup = '<img src=x onerror="window.hit=1"><b id=hit>'
        binary = b"/h/\xff\x00\x1b[2J#?&%41"
        self.put(f"/h/{markup}", f"<script>window.hit=1</script>{markup}")
        self.put("/h/__proto__", "[" * 5000 + "]" * 5000)
        self.put("/h/\u202egpj.exe", "a\u202eb")
        self.put(binary, b"\xfe\r\n")
        self.add_queue(markup, [markup], 7)
        page = self.browser
        self.visit("keys?folder=/h/", "--allow-writes")

        def check():
            self.assertEqual(page.texts("main img, main script, #hit"), [])
            self.assertIsNone(page.run("return window.hit"))
            self.assertNotRegex(page.texts("body")[0], "[\0\x1b\u202e]")

        page.wait_for(".added", markup)
        page.wait_for(".entry", r"\xe2\x80\xaegpj.exe")
        check()
        self.snap("hostile")
        page.click(".entry", "__proto__")
        page.wait_for(".value", "[[[[")
        page.click(".entry[aria-level='3']", markup)
        page.wait_for(".value", "<script>window.hit=1</script>")
        check()
        page.click(".entry", r"\xff\x00\x1b[2J#?&%41")
        page.wait_for(".value", "fe 0d 0a")
        page.click("#edit")
        self.assertEqual(page.run("return document.querySelector('textarea').value"), "fe 0d 0a")
        page.fill("textarea", "fe 0d 00")
        page.click("#preview")
        page.click(COMMIT)
        page.wait_for(".value", "fe 0d 00")
        self.assertEqual(self.values("/h/")[binary], b"\xfe\r\0")
        for route in ("leases", "locks"):
            self.go(route)
            page.wait_for("h1", route.capitalize())
            page.wait_for("td", markup)
            check()
        self.assertEqual(page.script_errors(), [])
        page.run("setTimeout(() => { document.body.innerHTML = '<b id=hit>'; })")
        self.assertIn("TrustedHTML", self.eventually(page.script_errors)[0])
        check()

    def test_the_lists_when_empty_and_when_full(self):
        require_fleet()
        page = self.browser
        self.visit("overview")
        for route, text in [("keys", "No keys"), ("leases", "No leases"), ("locks", "No locks"),
                            ("watchers", "Nobody is watching"), ("fleet", "No jobs"),
                            ("services", "No services")]:
            self.go(route)
            page.wait_for(".empty", text)
            self.snap(f"{route}-empty")
        self.add_queue("/locks/migration", ["", ""], 0x694d8f1a2b3c0001)
        self.add_queue("/elections/scheduler", ["h1", "h2"], 0x694d8f1a2b3c0011)
        self.add_fleet()
        self.start("watch", "--prefix", "/config/")
        for route, texts in [("leases", ["/locks/migration/694d8f1a2b3c0002"]),
                             ("locks", ["holds", "leads", "waits"]), ("watchers", ["/config/*"]),
                             ("fleet", ["nginx:1.27", "192.0.2.2", "canary"]),
                             ("services", ["192.0.2.1:8080"])]:
            self.go(route)
            for text in texts:
                page.wait_for("td", text)
            self.snap(route)


class ValuesTest(BrowserCase):
    def test_json_is_masked_edited_and_saved_in_its_style(self):
        stored = '{"ttl": 30, "db": {"password": "hunter2", "pool": 20}}'
        self.put("/app/config", stored)
        page = self.browser
        self.visit("keys?key=/app/config", "--allow-writes")
        page.wait_for(".value", '"password": "********"')
        page.wait_for(".change", "secrets masked")
        self.assertNotIn("hunter2", page.texts("body")[0])
        page.click("#edit")
        page.wait_for("#toast", "Show secrets")
        page.click("#secrets")
        page.wait_for(".value", "hunter2")
        page.click("#edit")
        page.wait_for("textarea")
        indented = page.run("return document.querySelector('textarea').value")
        self.assertIn('\n    "password": "hunter2",\n', indented)
        page.fill("textarea", indented.replace("30,", "30"))
        page.click("#preview")
        page.wait_for("dialog [role=alert]", "invalid at line 3")
        page.fill("textarea", indented.replace("20", "40"))
        page.click("#preview")
        page.wait_for("dialog .added", '"pool": 40')
        page.fill("#message", "more <b>clients</b>")
        self.snap("json-edit")
        page.click(COMMIT)
        page.wait_for(".message", "more <b>clients</b>")
        self.assertEqual(self.values("/app/")[b"/app/config"].decode(), stored.replace("20", "40"))
        self.snap("json")
        page.wait_for(".diff", "hunter2")
        self.go("keys?folder=/app/")
        page.wait_for(".change", "secrets masked")

    def test_text_in_any_script_stays_text(self):
        text = "می\u200cخواهم 👩\u200d💻 שלום\u200f"
        self.put("k", text)
        self.put("long", "x" + "日" * 50_000)
        page = self.browser
        self.visit("keys?key=k", "--allow-writes")
        page.wait_for(".value", text[:-1])
        page.click("#edit")
        page.wait_for("textarea")
        self.assertEqual(page.run("return document.querySelector('textarea').value"), text)
        self.go("keys?key=long")
        page.wait_for(".value", "x日日日")

    def test_a_restricted_user_is_offered_their_prefixes(self):
        for key in ("/team/a/db", "/team/b/db", "/shared/motd", "/other/x"):
            self.put(key, "x")
        for command in ("user add root:pw", "user grant-role root root", "user add alice:pw",
                        "role add r", "user grant-role alice r",
                        "role grant-permission r read --prefix /team/a/",
                        "role grant-permission r readwrite --prefix /team/b/",
                        "role grant-permission r write --prefix /other/",
                        "role grant-permission r read /shared/motd", "auth enable"):
            self.stele(*command.split())
        page = self.browser
        self.visit("keys", "--user=alice:pw")
        page.wait_for(".change", "/team/a/db")
        self.assertEqual(page.texts(".offers a"), ["/team/a/", "/team/b/", "/shared/motd"])
        page.click(".offers a", "/team/b/")
        page.wait_for(".entry[title='/team/b/db']")
        self.snap("restricted")
        page.click(".offers a", "motd")
        page.wait_for(".value", "x")
        self.assertEqual(page.texts("[role=alert]"), [])

    def test_an_exact_key_comes_first(self):
        self.put_all((f"/a/z/{i}", "") for i in range(150))
        self.put("/z/", "x")
        self.visit("keys")
        self.browser.fill("input[type=search]", "/z/")
        self.browser.wait_for(".listing", "100 found in the first")
        self.assertEqual(self.browser.texts(".listing:not([hidden]) .entry")[0], "/z/exact")
        self.snap("exact")

    def test_it_shows_when_it_is_loading(self):
        self.put("/app/db", "x")
        self.visit("keys")
        self.browser.wait_for(".entry", "app/")
        self.cluster[0].process.send_signal(signal.SIGSTOP)
        self.addCleanup(self.cluster[0].process.send_signal, signal.SIGCONT)
        self.browser.click(".entry", "app/")
        self.browser.wait_for("body.busy .listing .loading")
        self.snap("loading")
        self.cluster[0].process.send_signal(signal.SIGCONT)
        self.browser.wait_for("body:not(.busy) .entry", "db")
        self.eventually(lambda: not self.browser.texts(".loading"))

    def test_it_fits_a_narrow_window(self):
        key = "/config/checkout/a-rather-long-name-for-a-database"
        self.put(key, database(20))
        self.put(key, database(2))
        self.add_queue("/locks/migration", [""], 1)
        self.add_fleet()
        page = self.browser
        self.addCleanup(page.set_width, 1280)
        self.visit("overview", "--allow-writes")
        for width in (360, 768):
            page.set_width(width)
            for route, selector in [("overview", ".verdict"), (f"keys?key={key}", ".change"),
                                    ("leases", "td"), ("locks", "td"), ("fleet", "td"),
                                    ("services", "#instances td")]:
                self.go(route)
                page.wait_for("h1")
                page.wait_for(selector)
                self.snap(f"narrow-{width}-{route[:4]}")
                self.assertEqual(page.run(
                    "return Array.from(document.querySelectorAll('html, header'),"
                    " (each) => each.scrollWidth - each.clientWidth)"), [0, 0], (width, route))


class BackupAndQuotaTest(BrowserCase):
    def test_overview_and_history_behind_compaction(self):
        self.stele("backup", "enable", f"file://{self.directory}/archive", "--interval=200ms",
                   "--same-disk", "--unencrypted")
        self.stele("quota", "set", "--prefix=/app/", "--keys=10")
        for value in ("first", "second", "third"):
            self.put("/app/db", value)
        self.put("/other", "x")
        self.call("kv/compaction", revision=self.revision())
        page = self.browser
        self.visit("overview")
        page.wait_for(".card", "Restorable from")
        page.wait_for(".card", "1 of 10 keys")
        self.snap("backup")
        self.go("keys?key=/app/db")
        page.click("button", "Continue in the backup archive")
        page.wait_for(".change", "+first")
        self.assertEqual(len(page.texts(".change")), 3)
        self.snap("archive")
        self.go("keys?key=/app/db&at=3")
        page.wait_for(".value", "second")


class ClusterTest(BrowserCase):
    members = 3

    def test_the_loss_of_members(self):
        page = self.browser
        self.environment["STELE_COMMAND_TIMEOUT"] = "3s"
        self.visit("overview")
        page.wait_for(".verdict.good", "Healthy, can lose 1 member")

        def is_charted():
            for i in range(20):
                self.put(f"/config/checkout/{i}", "x")
                self.call("kv/range", key=b64("/sessions/1"))
            return page.run("return document.querySelectorAll('.line')[1]"
                            "?.getAttribute('d').split('L').length > 6")

        self.eventually(is_charted)
        page.wait_for("td", "/config/checkout/")
        self.snap("overview")
        self.cluster[2].end()
        page.wait_for(".verdict.warn", "Degraded")
        self.assertIn("down", page.texts("td .pill"))
        page.wait_for(".notice", "m2")
        self.snap("degraded")
        self.cluster[1].end()
        page.wait_for(".verdict.bad", "Unavailable")
        self.go("keys")
        page.wait_for("[role=alert]")
        page.wait_for("#live", "Retrying")
        self.snap("unavailable")
        self.cluster[1].start()
        page.wait_for(".entry", "config/")
        self.eventually(lambda: not page.texts("[role=alert]"))


@unittest.skipIf(shutil.which("etcd") is None, "etcd is not installed")
class EtcdTest(BrowserCase):
    binary = shutil.which("etcd")

    def test_it_shows_what_etcd_can_give(self):
        self.put("/app/db", database(20))
        self.put("/app/db", database(2))
        page = self.browser
        self.visit("overview")
        page.wait_for(".notice", "No request rates")
        self.snap("etcd-overview")
        self.go("keys?folder=/app/")
        page.wait_for(".notice", "cannot list the changes in a folder")
        page.click(".entry", "db")
        page.wait_for(".removed", '"pool_size": 20')
        page.wait_for("main", "records no times or users")
        self.snap("etcd-key")


if __name__ == "__main__":
    if missing := missing_programs():
        print(f"Skipped: no {' and no '.join(missing)}; install chromium and chromium-driver")
        sys.exit(77)
    main()
