"""The console in Chromium beside other users, with few grants, and on a bad connection."""

import signal
import sys

from browser import ENTER, ESCAPE, missing_programs
from browser_case import COMMIT, BrowserCase
from console_case import main

ROOT, OTHER, READER = "--user=root:pw", "--user=other:pw", "--user=reader:pw"
FOCUSED = "return document.activeElement.textContent"
# The request reaches the console, and its response is lost.
CUT_NEXT = """const [name, send] = [arguments[0], window.fetch];
window.fetch = async (url, options) => {
  const response = await send(url, options);
  if (!url.endsWith(name)) return response;
  window.fetch = send;
  throw new TypeError('cut');
};"""


class UsersCase(BrowserCase):
    def enable_users(self, *grants):
        """The grants are those of the user `reader`."""
        for command in ("user add root:pw", "user grant-role root root", "user add other:pw",
                        "user grant-role other root", "user add reader:pw", "role add r",
                        "user grant-role reader r",
                        *(f"role grant-permission r {each}" for each in grants), "auth enable"):
            self.stele(*command.split())

    def value(self, key):
        return self.stele(ROOT, "get", key, "--print-value-only").strip()


class OtherUsersTest(UsersCase):
    def test_a_deleted_folder_returns_and_later_writes_stay(self):
        self.put_all((f"/config/dev/{i}", "x") for i in range(150))
        self.put("/config/prod/pool", "20")
        self.enable_users()
        self.stele(ROOT, "del", "--prefix", "/config/dev/")
        self.stele(OTHER, "put", "/config/prod/pool", "50")
        self.stele(OTHER, "put", "/config/prod/new", "1")
        page = self.browser
        self.visit("keys?folder=/config/", "--allow-writes", ROOT)
        page.click(".change.bad button", "Undo all since")
        page.wait_for("#authors", "other (2 keys), root (150 keys)")
        first, second, *_ = page.texts(".planned > p")
        self.assertRegex(first, "delete /config/prod/new .* user other")
        self.assertRegex(second, "update /config/prod/pool .* user other")
        self.snap("revert-authors")
        page.press(ESCAPE)
        self.eventually(lambda: page.run(FOCUSED) == "Undo all since…")
        page.click(".change.bad button", "Undo…")
        page.wait_for("dialog", "150 keys (150 created)")
        page.click(COMMIT)
        page.wait_for(".entry", "dev/150")
        self.assertEqual(self.value("/config/prod/pool"), "50")
        self.assertEqual(self.value("/config/prod/new"), "1")
        self.assertIn("Undo", page.run(FOCUSED))

    def test_an_undo_names_the_user_who_has_changed_the_key_again(self):
        self.put("k", '{"a":1,"b":1}')
        self.enable_users()
        self.stele(ROOT, "put", "k", '{"a":2,"b":1}')
        self.stele(OTHER, "put", "k", '{"a":2,"b":2}')
        self.visit("keys?key=k", "--allow-writes", ROOT)
        self.browser.click(".change:nth-of-type(2) button", "Undo…")
        self.browser.wait_for("dialog .warn", "user other")
        self.browser.wait_for("#commit:disabled")
        self.snap("undo-conflict")


class FewGrantsTest(UsersCase):
    def test_every_page_opens_for_a_user_with_one_prefix(self):
        self.add_queue("/a/deploy", [""], 1)
        self.put("/a/pool", "20")
        self.enable_users("read --prefix /a/")
        page = self.browser
        self.visit("overview", "--allow-writes", READER)
        for route, selector, text in [("keys", ".entry", "pool"), ("leases", "td", "/a/deploy"),
                                      ("locks", "td", "/a/deploy"),
                                      ("watchers", ".empty", "Nobody")]:
            self.go(route)
            page.wait_for(selector, text)
            self.assertEqual(page.texts("[role=alert]"), [], route)
        for route, prefix in ("services", "/skydns/"), ("fleet", "/stele/fleet/"):
            self.go(route)
            page.wait_for("[role=alert] code", f"ROLE read --prefix {prefix}")
        self.go("keys?key=/a/pool")
        page.click("#edit")
        page.fill("textarea", "2")
        page.click("#preview")
        page.wait_for("dialog [role=alert] code", "ROLE readwrite /a/pool")
        self.snap("missing-grant")

    def test_a_search_covers_all_that_the_user_may_read(self):
        self.put_all([("/a/x", ""), ("/b/École", '{"pool":20}'), ("/c/école", ""), ("one", "")])
        self.enable_users("read --prefix /a/", "read --prefix /b/", "read one")
        page = self.browser
        self.visit("keys", READER)
        page.wait_for(".entry", "x")
        page.fill("input[type=search]", "école")
        page.wait_for(".listing", "1 found in 3 keys")
        page.click("aside input[type=checkbox]")
        page.fill("input[type=search]", '"pool": 2')
        page.wait_for(".listing", "1 found in 3 keys")
        for prefix in "/a/", "/b/":
            self.stele(ROOT, "role", "revoke-permission", "r", "--prefix", prefix)
        self.visit("keys", READER)
        page.fill("input[type=search]", "n")
        page.wait_for(".listing", "1 found in 1 key")


class BadConnectionTest(BrowserCase):
    def test_an_old_state_is_not_shown_as_live(self):
        page = self.browser
        self.visit("overview")
        page.wait_for(".verdict.good")
        self.console.send_signal(signal.SIGSTOP)
        self.addCleanup(self.console.send_signal, signal.SIGCONT)
        page.wait_for("#stale", "not up to date")
        page.wait_for("#live", "Retrying")
        self.snap("stale")
        self.console.send_signal(signal.SIGCONT)
        page.wait_for("#stale:empty")
        page.wait_for("#live", "Live")

    def test_a_cut_response(self):
        self.put("k", "old")
        page = self.browser
        self.visit("keys?key=k", "--allow-writes")
        page.click("#edit")
        page.fill("textarea", "new")
        page.click("#preview")
        page.run(CUT_NEXT, "commit")
        page.click(COMMIT)
        page.wait_for("dialog [role=alert]", "may or may not have been made")
        page.click("#preview")
        page.wait_for("dialog", "There is nothing to change")
        page.click("dialog button", "Cancel")
        page.run(CUT_NEXT, "folder")
        self.put("later", "x")
        page.wait_for("aside [role=alert]")
        page.wait_for(".entry", "later")
        self.eventually(lambda: not page.texts("[role=alert]"))


class EditingTest(BrowserCase):
    def test_the_editor_loses_and_breaks_nothing(self):
        self.put("/rt/app/settings", "pool: 20\nhosts: [a, b]\n")
        page = self.browser
        self.visit("keys?key=/rt/app/settings", "--allow-writes")
        page.click("#edit")
        page.fill("textarea", "pool: 20\nhosts: [a, b\n")
        page.press(ESCAPE, ESCAPE)
        page.wait_for("dialog .warn", "not saved")
        page.click("#preview")
        page.wait_for("dialog [role=alert]", "YAML")
        self.go("keys?folder=/rt/app")
        page.click("#create")
        for name, selector, text in [("", "[role=alert]", "Enter a name"),
                                     ("settings", "[role=alert]", "this key exists"),
                                     ("y", ".planned", "/rt/app/y")]:
            page.fill("#name", name)
            page.click("#preview")
            page.wait_for(f"dialog {selector}", text)

    def test_the_selection_and_the_focus_stay_in_view(self):
        self.put_all((f"/many/{i:03}", "x") for i in range(450))
        page = self.browser
        self.visit("keys?key=/many/430")
        page.wait_for(".entry[aria-selected=true]", "430")
        self.assertTrue(page.run("""const entry = document.querySelector('[aria-selected=true]');
            const {x, y} = entry.getBoundingClientRect();
            return entry.contains(document.elementFromPoint(x + 40, y + 5));"""))
        page.run("document.querySelector('button.entry').focus()")
        page.press(ENTER)
        page.wait_for(".entry", "399")
        self.assertEqual(page.run(FOCUSED), "Show more")
        page.press(ENTER)
        page.wait_for(".entry", "449")
        page.wait_for(".entry:focus", "401")

    def test_locks_and_services_mask_secrets_and_fit_a_phone(self):
        self.add_queue("/elections/db", ["postgres://app:hunter2@db/shop"], 1)
        self.put("/skydns/internal/fleet/web/a",
                 '{"host":"192.0.2.1","port":80,"meta":{"api_key":"hunter2"}}')
        page = self.browser
        self.addCleanup(page.set_width, 1280)
        self.visit("overview")
        page.set_width(360)
        for route in "services", "locks":
            self.go(route)
            page.wait_for("td", "********")
            self.assertNotIn("hunter2", page.texts("body")[0])
        self.assertEqual(page.run("const table = document.querySelector('.scroll');"
                                  "return table.scrollWidth - table.clientWidth"), 0)
        self.snap("narrow-locks")


if __name__ == "__main__":
    if missing := missing_programs():
        print(f"Skipped: no {' and no '.join(missing)}; install chromium and chromium-driver")
        sys.exit(77)
    main()
