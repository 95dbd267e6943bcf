"""The console's HTTP interface: its guards, its reads and its writes, against Stele and etcd."""

import base64
import re
import shutil
import time
import unittest

from build_options import require_fleet
from console_case import ConsoleCase, b64, main
from tls_certificates import Authority
from tls_member import TlsMember


class GuardTest(ConsoleCase):
    def test_only_the_own_page_with_the_token_is_answered(self):
        self.start_console()
        token = {"X-Stele-Token": self.token}
        own = f"127.0.0.1:{self.port}"
        for headers, expected in [
                (token, 200),
                ({**token, "Origin": f"http://{own}"}, 200),
                ({**token, "Host": "localhost:8000", "Origin": "http://localhost:8000"}, 200),
                ({}, 401),
                ({"X-Stele-Token": self.token[:-1]}, 401),
                ({"X-Stele-Token": self.token[:-1] + "x"}, 401),
                ({"Cookie": f"token={self.token}"}, 401),
                ({**token, "Origin": "http://site.example"}, 403),
                ({**token, "Origin": "http://127.0.0.1:1"}, 403),
                ({**token, "Origin": "null"}, 403),
                ({**token, "Host": f"site.example:{self.port}"}, 403),
                ({**token, "Host": "localhost.site.example"}, 403)]:
            self.assertEqual(self.http("POST", "/api/session", "{}", headers)[0], expected, headers)
        self.assertEqual(self.http("GET", "/", headers={"Host": "site.example"})[0], 403)
        for path in ("/api/session", "/../CMakeLists.txt", "/none.js"):
            self.assertEqual(self.http("GET", path, headers=token)[0], 404, path)
        first_token = self.token
        self.start_console()
        self.assertNotEqual(self.token, first_token)

    def test_a_body_is_read_only_with_the_token_and_up_to_the_limit(self):
        self.start_console()
        self.assertEqual(self.http("POST", "/api/session", None, {"Content-Length": "9"})[0], 401)
        for mebibytes, expected in [(15, 200), (17, 413)]:
            chunks = iter([b"{}", *[b" " * (1 << 20)] * mebibytes])
            status = self.http("POST", "/api/session", chunks, {"X-Stele-Token": self.token})[0]
            self.assertEqual(status, expected)

    def test_every_asset_is_embedded_and_has_the_policy(self):
        self.start_console()
        waiting, seen = ["/"], set()
        while waiting:
            path = waiting.pop()
            status, headers, body = self.http("GET", path)
            self.assertEqual(status, 200, path)
            policy = headers["Content-Security-Policy"]
            self.assertIn("default-src 'none'; script-src 'self'; style-src 'self';", policy)
            self.assertNotIn("unsafe", policy)
            self.assertEqual(headers["X-Content-Type-Options"], "nosniff")
            self.assertNotIn(self.token.encode(), body)
            names = set(re.findall(r"""(?:from '\.|(?:src|href)=")/?([\w.]+)""", body.decode()))
            waiting += [f"/{name}" for name in names - seen]
            seen |= names
        self.assertLessEqual({"main.js", "theme.css", "diff_view.js"}, seen)

    def test_it_listens_only_on_a_free_loopback_port(self):
        for address in ("0.0.0.0:0", ":0", "[::]:0"):
            self.assertIn("not a loopback", self.stele("console", "--listen", address, code=128))
        for address in ("127.0.0.1", "127.0.0.1:65536"):
            self.assertIn("HOST:PORT", self.stele("console", "--listen", address, code=128))
        self.start_console()
        self.assertIn("choose another port",
                      self.stele("console", "--listen", f"127.0.0.1:{self.port}", code=1))

    def test_it_is_read_only_by_default(self):
        self.put("k", "old")
        self.start_console()
        self.assertFalse(self.api("session")["allows_writes"])
        plan = self.api("preview-edit", key=b64("k"), value=b64("new"))["plan"]
        self.assertIn("--allow-writes", self.api("commit", 403, plan=plan)["error"])
        self.assertEqual(self.values("k"), {b"k": b"old"})

    def test_bad_input_is_refused(self):
        self.start_console("--allow-writes")
        for body in ("", "{", "[]", b'{"key": "\xff"}', "[" * 100_000):
            status = self.http("POST", "/api/key", body, {
                "X-Stele-Token": self.token, "Content-Type": "application/json"})[0]
            self.assertEqual(status, 400, body[:20])
        key = b64("k")
        for name, request in [("key", {}), ("key", {"key": 7}), ("key", {"key": "%"}),
                              ("key", {"key": key, "revision": -1}),
                              ("key", {"key": key, "revision": 2**63}),
                              ("key", {"key": key, "revision": 999}),
                              ("history", {"key": key, "is_prefix": "yes"}),
                              ("preview-revert", {"key": key, "to": "soon"}),
                              ("preview-revert", {"key": key, "to": "0"}),
                              ("preview-edit", {"key": key, "is_prefix": True, "deletes": True}),
                              ("fleet", {"domain": "a b"}), ("commit", {"plan": "1"})]:
            self.assertTrue(self.api(name, 400, **request)["error"])
        self.api("none", 404)
        self.api("commit", 409, plan=1)

    def test_it_reads_only_what_its_user_may(self):
        self.put("/app/a", "1")
        self.put("/secret/a", "2")
        for command in ("user add root:pw", "user grant-role root root", "user add deploy:pw",
                        "role add app", "role grant-permission app readwrite /app/ --prefix",
                        "user grant-role deploy app", "auth enable"):
            self.stele(*command.split())
        self.start_console("--user", "deploy:pw", "--allow-writes")
        self.assertEqual(self.api("session")["user"], "deploy")
        plan = self.api("preview-edit", key=b64("/app/a"), value=b64("3"))["plan"]
        self.api("commit", plan=plan)
        self.assertEqual(self.api("history", key=b64("/app/a"))["changes"][0]["user"], "deploy")
        self.api("revision", key=b64("/app/"))
        for name in ("key", "history", "folder", "search", "preview-edit"):
            self.api(name, 403, key=b64("/secret/a"), prefix=b64("/secret/"))
        self.assertIn("root role", self.api("overview")["activity_error"])

    def test_it_works_with_mutual_tls(self):
        authority = Authority(self.directory, "ca")
        server, client = authority.issue("server", "server"), authority.issue("client", "deploy")
        member = TlsMember(self.binary, self.directory / "tls", [
            f"--cert-file={server.certificate}", f"--key-file={server.key}",
            f"--peer-cert-file={server.certificate}", f"--peer-key-file={server.key}",
            f"--trusted-ca-file={authority.certificate}", "--client-cert-auth"])
        self.addCleanup(member.stop)
        self.environment["STELE_ENDPOINTS"] = member.await_ready().urls["client"]
        self.start_console(f"--cacert={authority.certificate}", f"--cert={client.certificate}",
                           f"--key={client.key}")
        self.assertEqual(self.api("folder")["entries"], [])
        self.assertIn("certificate_end_ms", self.api("overview")["status"]["members"][0])


class KeyCases:
    """What works against both servers."""

    def pages(self, name, field, **request):
        items, page = [], ""
        while True:
            answer = self.api(name, page=page, **request)
            items += answer[field]
            if not (page := answer["next_page"]):
                return items

    def test_folders_and_search_are_paged(self):
        keys = [f"/a/k{i:03}" for i in range(250)]
        for first in range(0, 250, 125):
            self.put_all(((key, f"v{key[4:]}") for key in keys[first:first + 125]), "kv/txn")
        self.put_all([("/a/f/1", ""), ("/a/f/g/2", ""), (b"/a/\xff\0", ""), ("/b", "")], "kv/txn")
        self.start_console()
        self.assertEqual(len(self.api("folder", prefix=b64("/a/"))["entries"]), 200)
        self.assertEqual(
            [(base64.b64decode(entry["key"]), entry["is_folder"] and entry["count"])
             for entry in self.pages("folder", "entries", prefix=b64("/a/"))],
            [(b"/a/f/", 2), *((key.encode(), False) for key in keys), (b"/a/\xff\0", False)])
        self.assertEqual(len(self.api("search", text=b64("/K"))["keys"]), 100)
        self.assertEqual(self.pages("search", "keys", text=b64("/K")), list(map(b64, keys)))
        self.assertEqual(self.pages("search", "keys", text=b64("v249")), [])
        self.assertEqual(self.pages("search", "keys", text=b64("v249"), in_values=True),
                         [b64("/a/k249")])

    def test_a_timeline_has_every_version(self):
        revisions = [self.put("k", f"v{i}") for i in range(25)]
        self.start_console()
        changes = self.pages("history", "changes", key=b64("k"))
        self.assertEqual([change["revision"] for change in changes], revisions[::-1])
        self.assertEqual([change["type"] for change in changes], ["update"] * 24 + ["create"])
        self.assertIn("-v23\n+v24\n", changes[0]["diff"])
        self.assertEqual(self.api("key", key=b64("k"), revision=revisions[3])["value"], b64("v3"))
        self.call("kv/compaction", revision=revisions[22], physical=True)
        changes = self.pages("history", "changes", key=b64("k"))
        self.assertEqual([change["revision"] for change in changes], revisions[:21:-1])
        self.assertEqual([change["has_before"] for change in changes], [True, True, False])
        self.assertIn(f"oldest revision available is {revisions[22]}",
                      self.api("key", 400, key=b64("k"), revision=revisions[3])["error"])

    def test_a_write_is_guarded_by_its_preview(self):
        good = self.put("/a/x", "good")
        self.put("/a/x", "bad")
        self.start_console("--allow-writes")
        revert = {"key": b64("/a/"), "is_prefix": True, "to": str(good)}
        self.assertIn("separator", self.api("preview-revert", 400,
                                            **{**revert, "key": b64("/a")})["error"])
        stale = self.api("preview-revert", **revert)
        self.put("/a/y", "new")
        self.api("commit", 409, plan=stale["plan"])
        self.assertEqual(self.values("/a/"), {b"/a/x": b"bad", b"/a/y": b"new"})
        fresh = self.api("preview-revert", **revert)
        self.assertEqual(fresh["total"], 2)
        written = self.api("commit", plan=fresh["plan"])["revision"]
        self.assertEqual(self.values("/a/"), {b"/a/x": b"good"})
        self.api("commit", 409, plan=fresh["plan"])
        self.api("preview-edit", 409, key=b64("/a/x"), value=b64("v"), mod_revision=good)
        self.api("preview-edit", 409, key=b64("/a/x"), value=b64("v"), mod_revision=0)
        delete = self.api("preview-edit", key=b64("/a/x"), deletes=True, mod_revision=written)
        self.api("commit", plan=delete["plan"])
        self.assertEqual(self.values("/a/"), {})

    def test_a_revert_leaves_out_leased_keys_unless_asked(self):
        good = self.put("/a/x", "good")
        self.put("/a/x", "bad")
        self.add_queue("/a/lock", [""], 1)
        self.start_console("--allow-writes")
        revert = {"key": b64("/a/"), "is_prefix": True, "to": str(good)}
        self.assertEqual(self.api("preview-revert", **revert, includes_leased=True)["total"], 2)
        preview = self.api("preview-revert", **revert)
        self.assertEqual((preview["total"], preview["skipped"]), (1, [b64("/a/lock/1")]))
        self.add_queue("/a/lock", [""], 2)
        self.api("commit", plan=preview["plan"])
        self.assertEqual(self.values("/a/"),
                         {b"/a/x": b"good", b"/a/lock/1": b"", b"/a/lock/2": b""})

    def test_a_preview_tells_that_the_server_would_refuse_it(self):
        for key in "ab":
            full = self.put(f"/a/{key}", "x" * 800_000)
        self.stele("del", "--prefix", "/a/")
        self.start_console("--allow-writes")
        preview = self.api("preview-revert", key=b64("/a/"), is_prefix=True, to=str(full))
        self.assertIn("--max-request-bytes", preview["refusal"])
        self.assertNotIn("plan", preview)

    def test_leases_locks_and_the_fleet(self):
        self.add_queue("/lock", ["", ""], 2**62)
        self.add_fleet()
        self.start_console()
        self.assertEqual([(lease["id"], lease["granted_ttl"], lease["key_count"])
                          for lease in self.api("leases")["leases"]],
                         [("4000000000000000", 3600, 1), ("4000000000000001", 3600, 1)])
        self.assertEqual([place["state"] for place in self.api("locks")["places"]],
                         ["holds", "waits"])
        fleet = self.api("fleet")
        self.assertEqual(fleet["warnings"], [])
        self.assertEqual([job["name"] for job in fleet["jobs"]], ["web"])
        self.assertEqual([host["name"] for host in fleet["hosts"]], ["h1", "h2"])
        self.assertEqual([service["port"] for service in fleet["services"]], [8080])
        self.assertEqual(fleet["rollouts"][0]["rollout"]["state"], "running")


class SteleTest(KeyCases, ConsoleCase):
    def test_a_time_is_read_in_the_zone_of_the_browser(self):
        revision = self.put("k", "v")
        self.start_console()
        written = self.api("history", key=b64("k"))["changes"][0]["time_ms"]
        typed = time.strftime("%F %T", time.gmtime(written // 1000 - 5 * 3600))
        for zone in ("Etc/GMT+5", "No/Such_Zone", "/usr/share/zoneinfo/UTC", "../zoneinfo/UTC"):
            preview = self.api("preview-revert", key=b64("k"), to=typed, zone=zone,
                               utc_offset="-05:00")
            self.assertEqual((preview["target"], preview["written_ms"], preview["asked_ms"]),
                             (revision, written, written // 1000 * 1000 + 999))
        self.api("preview-revert", 400, key=b64("k"), to=typed, zone="No/Such_Zone")


@unittest.skipIf(shutil.which("etcd") is None, "etcd is not installed")
class EtcdTest(KeyCases, ConsoleCase):
    binary = shutil.which("etcd")

    def test_it_says_what_is_missing(self):
        self.put("k", "v")
        self.start_console()
        self.assertTrue(self.api("history", key=b64("k"))["is_partial"])
        self.assertIn("Stele", self.api("history", 501, key=b64("k"), is_prefix=True)["error"])
        self.assertIn("Stele", self.api("watchers", 501)["error"])
        overview = self.api("overview")
        self.assertEqual(overview["status"]["members"][0]["role"], "leader")
        self.assertIn("Stele", overview["activity_error"])


class ServiceTest(ConsoleCase):
    def test_the_health_of_a_service(self):
        require_fleet()
        self.start_console()
        flag = self.directory / "ok"
        self.start("service", "register", "web", "192.0.2.1:80", f"--check=cat {flag}",
                   "--check-interval=50ms", "--check-start-period=0s")

        def shows(health):
            return [each for each in self.api("fleet")["services"] if each.get("health") == health]

        self.assertEqual(self.eventually(lambda: shows("unhealthy"))[0]["reason"],
                         "the check failed: its command has exited with an error")
        flag.touch()
        self.assertEqual([each["host"] for each in self.eventually(lambda: shows("healthy"))],
                         ["192.0.2.1"])


if __name__ == "__main__":
    main()
