"""The fleet's tabs in Chromium. A small web server stands in for an agent's logs."""

import http.server
import json
import threading

from browser_case import BrowserCase
from console_case import main

MARKUP = "<img src=x onerror=alert(1)><b>bold</b>"
IMAGE_ID = "5c1d0e9b7a42" * 5 + "0000"


class Logs(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        lines = [f'10.80.0.1 "GET /cart/{number} HTTP/1.1" 200' for number in range(60)]
        self.send_response(200)
        self.end_headers()
        self.wfile.write("\n".join([*lines, MARKUP, "\x1b[31mred\u202e"]).encode() + b"\xff\n")

    def log_message(self, *_):
        pass


class FleetTabsTest(BrowserCase):
    def add_project(self):
        agent = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Logs)
        threading.Thread(target=agent.serve_forever, daemon=True).start()
        self.addCleanup(agent.server_close)
        self.addCleanup(agent.shutdown)

        def record(path, **fields):
            self.put(f"/stele/fleet/{path}", json.dumps({"format": 3, **fields}))

        networks = [{"network": "shop.default"}]
        built = {"image": "shop-web", "image_id": IMAGE_ID, "image_arch": "amd64"}
        for name, more in [("db", {"image": "postgres:17"}), ("web", built)]:
            container = {"project": "shop", "service": name, "networks": networks, **more}
            record(f"jobs/{name}", rollout="complete", current={"spec": {"container": container}})
            record(f"hosts/h1/instances/{name}-1-a", job=name, container=container)
            record(f"status/h1/{name}-1-a", state="ready")
        for number in 1, 2:
            record(f"hosts/h{number}/agent", address=f"192.0.2.{number}",
                   subnet=f"10.80.2{number}.0/24",
                   url=f"http://127.0.0.1:{agent.server_port}", images=[IMAGE_ID], key_id="1f",
                   network={"tls_revision": 1000, "has_lego": True})
        record("releases/shop/head", number=7, state="paused", reason=MARKUP,
               steps=[{"job": "former", "removes": True}])
        record("images/names/shop-web:latest", id=IMAGE_ID, arch="amd64",
               pushed_at="2026-12-24T10:00:00Z")
        record("hosts/h1/volumes/stele.db.data", project="shop", source="data", bytes=3 << 30,
               backup={}, backup_at="2026-12-24T03:00:00Z", backup_problem=MARKUP)
        record("network/jobs/web", number=1, networks=networks,
               domains=[{"name": name, "port": 80}
                        for name in ("shop.example.com", "typo.example.com")])
        acme = "https://ca.example/dir"
        record("network/tls/settings", acme=acme, email="a@example.com", key_id="1f")
        record("network/tls/certificates/shop.example.com", acme=acme, key={"key_id": "1f"},
               not_before="2099-01-01T00:00:00Z", not_after="2099-04-01T12:00:00Z")
        record("network/tls/orders/typo.example.com", host="h1", thumbprint="a" * 43,
               problem="the CA says dns :: no such host", retry_at="2026-12-24T10:16:00Z")

    def test_each_tab_shows_its_part_and_text_stays_text(self):
        page = self.browser
        self.addCleanup(page.set_width, 1280)
        self.visit("fleet")
        for tab in "projects", "volumes", "domains", "events":
            page.click(".tabs a", tab.capitalize())
            page.wait_for(".empty", f"No {tab}")
        self.add_project()
        for tab, texts in [("Volumes", ["3 GiB", "2026-12-2", MARKUP]),
                           ("Domains", ["2099-04-0", "h1, h2", "no such host"]),
                           ("Events", ["web-1-a"]),
                           ("Projects", ["shop.example.com", IMAGE_ID[:12], "former"])]:
            page.click(".tabs a", tab)
            for text in texts:
                page.wait_for("td", text)
            self.snap(f"fleet-{tab.lower()}")
        page.click("td a", "Logs")
        page.wait_for(".log pre", MARKUP)
        self.assertEqual(page.run("return document.querySelectorAll('main img, pre *').length"), 0)
        self.assertFalse({"\x1b", "\u202e"} & set(page.texts(".log pre")[0]))
        self.snap("fleet-logs")
        page.set_width(360)
        for view, selector in ("domains", "td"), ("logs&job=web", "pre"):
            self.go(f"fleet?view={view}")
            page.wait_for(selector)
            self.snap(f"fleet-narrow-{view[:4]}")
            self.assertEqual(page.run("const {scrollWidth, clientWidth} = document.documentElement;"
                                      "return scrollWidth - clientWidth"), 0)

    def test_logs_need_the_permission_of_the_command(self):
        self.add_project()
        for words in (["user", "add", "root:secret"], ["user", "add", "reader:secret"],
                      ["role", "add", "reader"], ["user", "grant-role", "reader", "reader"],
                      ["role", "grant-permission", "reader", "--prefix", "read", "/stele/fleet/"],
                      ["auth", "enable"]):
            self.stele(*words)
        self.visit("fleet?view=logs&job=web", "--user=reader:secret")
        self.browser.wait_for("[role=alert]", "/stele/fleet/log-tickets/web/")
        self.assertEqual(self.browser.texts(".log"), [])
        self.go("fleet?view=domains")
        self.browser.wait_for("td", "shop.example.com")


if __name__ == "__main__":
    main()
