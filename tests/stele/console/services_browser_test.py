"""The page of services in Chromium."""

import json
import sys

from browser import DOWN, ENTER, ESCAPE, missing_programs
from browser_case import BrowserCase
from build_options import require_fleet
from console_case import main

MARKUP = "<img src=x onerror=alert(1)><b>bold</b> `code`"
RECORDS = "/skydns/internal/fleet/"


class ServicesCase(BrowserCase):
    def add(self, path, host, prefix=RECORDS, **fields):
        self.put(prefix + path, json.dumps({"host": host, "port": 80, **fields}))

    def report(self, path, host, **fields):
        """Writes the report of a program that follows drains, on a host named after the path."""
        self.add(path, host, "/stele/health" + RECORDS, **{
            "health": "healthy", "machine": path.replace("/", "-"), "follows_drains": True,
            **fields})

    def register(self, service, address, *flags):
        """Returns the process, and a file without which the check fails."""
        healthy, check = (self.directory / f"{service}-{address}.{end}" for end in ("ok", "sh"))
        healthy.touch()
        check.write_text(f"test -e '{healthy}'\n")
        process = self.start("service", "register", service, address, f"--check=sh {check}",
                             "--check-interval=100ms", "--check-retries=1", *flags)
        self.eventually(lambda: address in self.run_stele(
            "service", "list", service, *(each for each in flags if "--user" in each))[1])
        return process, healthy

    def rows(self, card):
        return self.browser.run(
            "return Array.from(document.querySelectorAll(arguments[0]),"
            " (row) => Array.from(row.cells, (cell) => cell.innerText.trim()))",
            f"#{card}:not([hidden]) tbody tr")

    def expect(self, read, wanted):
        try:
            self.eventually(lambda: read() == wanted)
        except AssertionError:
            self.assertEqual(read(), wanted)

    def expect_services(self, *names):
        self.expect(lambda: [row[0] for row in self.rows("services")], list(names))

    def services_in_timeline(self):
        return set(self.browser.texts(".changes li a"))


class StatesTest(ServicesCase):
    def test_states_change_live_and_those_that_are_down_come_first(self):
        page = self.browser
        self.addCleanup(page.set_width, 1280)
        self.visit("overview")
        page.press("7")
        page.wait_for("#services .empty", "stele service register NAME HOST:PORT")
        self.snap("services-none")
        self.add("api/static", "2001:db8::1")
        api, _ = self.register("api", "192.0.2.5:81")
        _, api_ok = self.register("api", "192.0.2.6:81")
        mail, _ = self.register("mail", "192.0.2.4:25", "--ttl=2s")
        _, web_ok = self.register("web", "192.0.2.1:80", "--tag=canary,eu", "--weight=10",
                                  "--meta=version=1.4")
        self.expect_services("api", "mail", "web")
        self.assertEqual(page.texts("[role=alert], .notice"), [])
        web = next(row for row in self.rows("instances") if row[0].startswith("web"))
        known, = (each for each in self.api("services")["instances"] if each["service"] == "web")
        self.assertRegex(web.pop(2), r"^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d ")
        self.assertEqual(web, ["web\n192-0-2-1-80", "ready", "its check passes", "192.0.2.1:80",
                               known["machine"], "canary\neu", "10", "version=1.4"])
        page.wait_for("#instances td", "[2001:db8::1]:80")

        web_ok.unlink()
        page.wait_for("[role=alert]", "1 service has no ready instance: web")
        self.expect_services("web", "api", "mail")
        page.wait_for(".changes li", "the check failed")
        api.terminate()
        api_ok.unlink()
        mail.kill()
        self.add("cache/a", "192.0.2.8")
        self.add("cache/b", "192.0.2.9")
        self.report("cache/b", "192.0.2.9")
        self.stele("service", "drain", "--host=cache-b", "--note=new disks")
        self.expect(lambda: self.rows("services"), [
            ["mail", "down", "1 expired"], ["web", "down", "1 failing"],
            ["api", "degraded", "1 failing\n1 ready\n1 stopped"],
            ["cache", "up", "1 drained\n1 ready"]])
        self.assertEqual([row[1] for row in self.rows("instances")],
                         ["failing", "expired", "failing", "drained", "ready", "ready", "stopped"])
        self.assertEqual([row[::2] for row in self.rows("drained-hosts")],
                         [["cache-b", "new disks"]])
        page.wait_for(".changes li", "its lease has expired")
        self.assertEqual(page.texts("main button:not([hidden])"), [])
        self.snap("services")
        for width in 360, 768:
            page.set_width(width)
            self.snap(f"services-{width}")
            self.assertEqual(page.run(
                "return Array.from(document.querySelectorAll('html, header, .changes'),"
                " (each) => each.scrollWidth - each.clientWidth)"), [0, 0, 0], width)
        web_ok.touch()
        self.expect_services("mail", "api", "cache", "web")

    def test_reasons_notes_and_metadata_stay_text(self):
        page = self.browser
        self.report("web/a", "192.0.2.1", health="unhealthy", reason=MARKUP)
        self.add("db/a", "192.0.2.2", meta={"owner": MARKUP + "\u202e"})
        self.add("db/b", "192.0.2.3")
        self.report("db/b", "192.0.2.3")
        self.stele("service", "drain", "--host=db-b", f"--note=note {MARKUP}")
        self.visit("services")
        for selector in "#instances tr:has(.pill.bad)", ".changes li:has(.pill.bad)":
            page.wait_for(selector, MARKUP)
        for selector in "#instances td", ".changes li", "#drained-hosts td":
            page.wait_for(selector, f"note {MARKUP}")
        page.wait_for(".metadata", f"owner={MARKUP}\\xe2\\x80\\xae")
        self.assertEqual(page.texts("main img, .wrapped *"), [])
        self.go("services?service=<img src=x>")
        page.wait_for(".empty", "No service <img src=x>")
        self.assertEqual(page.texts("main img"), [])

    def test_only_the_first_warnings_are_shown(self):
        self.put_all((f"{RECORDS}web/{number}", "{") for number in range(8))
        self.visit("services")
        self.browser.wait_for(".notice.warn", f"{RECORDS}web/0")
        self.browser.wait_for(".notice.warn", "And 3 more")
        self.assertEqual(len(self.browser.texts(".notice.warn")), 6)


class ChoiceTest(ServicesCase):
    def setUp(self):
        super().setUp()
        self.add("db/a", "192.0.2.1", meta={"version": "Seventeen"})
        self.add("web/a", "192.0.2.2", tags=["canary"])
        self.add("web/b", "192.0.2.3", tags=["canary-2"])

    def expect_hosts(self, *numbers):
        self.expect(lambda: [row[4] for row in self.rows("instances")],
                    [f"192.0.2.{number}:80" for number in numbers])

    def test_a_link_narrows_the_instances_and_the_timeline(self):
        page = self.browser
        self.visit("services")
        self.expect(self.services_in_timeline, {"db", "web"})
        page.click("#services a", "web")
        self.expect_hosts(2, 3)
        self.expect(self.services_in_timeline, {"web"})
        link = page.run("return location.href")
        self.assertEqual(link, f"{self.url}#/services?service=web")
        page.open("about:blank")
        page.open(link)
        self.expect_hosts(2, 3)
        self.expect(self.services_in_timeline, {"web"})
        self.snap("services-one")
        page.click("main a", "All services")
        self.expect_hosts(1, 2, 3)
        self.expect(self.services_in_timeline, {"db", "web"})

    def test_the_filter_takes_text_and_tags(self):
        page = self.browser
        self.visit("services")
        for text, hosts in [("canary", [2, 3]), ("tag:canary", [2]), ("seventeen", [1]),
                            ("WEB 2.3:80", [3]), ("db canary", [])]:
            page.fill("[name=filter]", text)
            self.expect_hosts(*hosts)
        page.wait_for("#services .empty", "Nothing matches")
        self.go("services")
        page.click(".tags a", "canary-2")
        self.expect_hosts(3)
        self.expect_services("web")
        self.expect(lambda: page.texts(".changes .mono"), ["b"])
        self.assertEqual(page.run("return document.querySelector('[name=filter]').value"),
                         "tag:canary-2")

    def test_the_keyboard_keeps_its_place_during_changes(self):
        page = self.browser
        self.visit("services")
        self.expect_hosts(1, 2, 3)
        page.press("/", *"192")
        self.add("web/c", "192.0.2.4")
        self.expect_hosts(1, 2, 3, 4)
        page.press(*".0")
        self.assertEqual(page.run("return location.hash"), "#/services?filter=192.0")
        page.press(ESCAPE, "j", DOWN)
        self.add("web/d", "192.0.2.5")
        page.wait_for("#services td", "4 ready")
        page.press(ENTER)
        self.expect_hosts(2, 3, 4, 5)

    def test_the_domain_is_chosen_here(self):
        page = self.browser
        self.add("mail/a", "192.0.2.9", prefix="/skydns/test/shop/")
        self.visit("services")
        self.expect_services("db", "web")
        page.fill("[name=domain]", "shop.test" + ENTER)
        self.expect_services("mail")
        self.expect(self.services_in_timeline, {"mail"})
        page.click("#services a", "mail")
        self.assertEqual(page.run("return location.hash"),
                         "#/services?domain=shop.test&service=mail")
        self.go("services?domain=a b")
        page.wait_for("[role=alert]", "a b")
        self.assertNotIn("mail", page.run("return document.querySelector('main').innerText"))

    def test_the_fleet_page_has_no_services(self):
        require_fleet()
        self.visit("fleet")
        self.browser.wait_for(".empty", "No jobs")
        self.assertEqual(self.browser.texts(".head h2, main input"), ["Jobs", "Hosts"])


class TeamsTest(ServicesCase):
    def test_a_team_sees_its_own_services_and_who_drained_them(self):
        page = self.browser
        self.stele("user", "add", "root:secret")
        for team, service in ("shop", "web"), ("billing", "web-ledger"):
            self.stele("user", "add", f"{team}:secret")
            self.stele("role", "add", team)
            self.stele("user", "grant-role", team, team)
            for root in "", "/stele/health":
                self.stele("role", "grant-permission", team, "--prefix", "readwrite",
                           f"{root}{RECORDS}{service}/")
            self.stele("role", "grant-permission", team, "--prefix", "read", "/stele/health/hosts/")
        self.stele("auth", "enable")
        shop, billing = "--user=shop:secret", "--user=billing:secret"
        self.register("web", "192.0.2.1:80", shop)
        self.register("web-ledger", "192.0.2.77:80", billing)
        self.visit("services", shop)
        page.wait_for(".notice", "only the services that your user may read")
        self.stele("service", "drain", "web-ledger", "192.0.2.77:80", "--note=audit", billing,
                   "--allow-outage")
        self.stele("service", "drain", "web", "192.0.2.1:80", f"--note=leak {MARKUP}", shop,
                   "--allow-outage")
        page.wait_for("#instances td", f"it was drained by shop: leak {MARKUP}")
        page.wait_for(".changes li:has(.pill.warn)", f"it was drained: leak {MARKUP}")
        self.assertEqual(page.texts(".changes li:has(.pill.warn) .user"), ["shop"])
        self.snap("services-team")
        self.assertNotRegex(page.texts("main")[0], r"ledger|billing|audit|2[.-]77")
        self.go("services?service=web-ledger")
        page.wait_for("#services .empty", "your user may not read it")
        page.wait_for("#service-timeline :is(.empty, [role=alert])")
        self.assertNotRegex(page.texts("main")[0], r"billing|audit|2[.-]77")

        self.visit("services", "--user=root:secret")
        self.expect_services("web", "web-ledger")
        page.wait_for(".changes li", "it was drained: audit")
        self.assertEqual(page.texts(".notice.plain"), [])


class ManyInstancesTest(ServicesCase):
    def test_ten_thousand_instances_are_drawn_a_page_at_a_time(self):
        page = self.browser
        self.put_all((f"{RECORDS}s{n // 50:03}/i{n:05}",
                      json.dumps({"host": "192.0.2.1", "port": n}))
                     for n in range(1, 10_000))
        self.add("zone/a", "192.0.2.2")
        self.report("zone/a", "192.0.2.2")
        self.stele("service", "drain", "zone", "a", "--allow-outage")
        self.visit("services")
        page.wait_for("#instances .place", "1–50 of 10,000")
        page.wait_for("#services .place", "1–10 of 201")
        page.wait_for(".changes li")
        self.assertEqual(self.rows("services")[0], ["zone", "down", "1 drained"])
        self.assertEqual(len(self.rows("instances")), 50)
        self.assertLess(page.run("return document.querySelectorAll('*').length"), 3000)
        self.snap("services-many")
        page.click("#instances button", "Next")
        page.press(ENTER)
        page.wait_for("#instances .place", "101–150 of 10,000")
        self.assertEqual(self.rows("instances")[0][0], "s002\ni00100")
        page.fill("[name=filter]", "i099")
        page.wait_for("#instances .place", "1–50 of 100")
        page.fill("[name=filter]", "i09999")
        self.expect(lambda: [row[4] for row in self.rows("instances")], ["192.0.2.1:9999"])


if __name__ == "__main__":
    if missing := missing_programs():
        print(f"Skipped: no {' and no '.join(missing)}; install chromium and chromium-driver")
        sys.exit(77)
    main()
