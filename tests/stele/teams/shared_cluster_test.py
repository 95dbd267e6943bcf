"""What one team sees beside another, and what reaches logs and terminals. usage: --server STELED"""

import json
import re
import urllib.error
import urllib.request

from team_case import TeamCase, main

SHOP = ("readwrite --prefix /shop/", "readwrite --prefix /stele/rollouts/shop/",
        "readwrite --prefix /skydns/internal/fleet/shop/",
        "readwrite --prefix /stele/health/skydns/internal/fleet/shop/",
        "read --prefix /stele/health/hosts/")
CODES = "\x1b[2J\x1b]0;title\x07\u009b"


class SharedClusterTest(TeamCase):
    def setUp(self):
        super().setUp()
        self.shop = self.user("shop", *SHOP)

    def run_ok(self, script, files=None):
        done = self.shell(files or self.shop, script)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done

    def work(self, text="shop-1"):
        self.stele("put", "/shop/pool", text, files=self.shop)
        self.begin(self.shop, "elect", "/shop/leader", text)
        self.begin(self.shop, "exec", "--prefix=/shop/", "--rollout=shop", "--min-healthy=0s",
                   "sleep", 600)
        for words in ["locks"], ["rollout", "status"], ["watchers"]:
            self.eventually(lambda w=words: "shop" in self.stele(*w))

    def test_lists_have_only_the_own_part_and_say_so(self):
        self.work()
        for flag in "--prefix=/shop/", "--prefix=/search/":
            self.stele("quota", "set", flag, "--keys=100")
        self.stele("user", "add", "search:pw")
        self.stele("quota", "set", "--for-user=search", "--leases=9")
        for command in ("locks", "locks /", "rollout status", "watchers", "quota list",
                        "history --prefix ''", "history --prefix / --limit 1"):
            with self.subTest(command):
                done = self.run_ok("stele " + command)
                self.assertIn("shop", done.stdout)
                self.assertNotIn("search", done.stdout)
                self.assertIn("This shows only", done.stderr)
                self.assertNotIn("This shows only", self.run_ok("stele " + command,
                                                                self.first.root_files).stderr)
        revisions = [json.loads(line)["revision"] for line in
                     self.run_ok("stele history --prefix '' -w json --decode").stdout.splitlines()]
        self.assertEqual(revisions, sorted(revisions, reverse=True))
        change = json.loads(self.run_ok("stele history /shop/pool -w json --decode").stdout)
        self.assertEqual([change[name] for name in ("key", "change", "user_name")],
                         ["/shop/pool", "created", "shop"])
        for command in "export --prefix /", "diff --prefix / --from 1", "locks /search/":
            refusal = self.stele(*command.split(), files=self.shop, code=1)
            self.assertIn("permission denied", refusal)

    def test_the_console_has_only_the_own_part(self):
        self.work()
        console = self.begin(self.shop, "console", "--listen=127.0.0.1:0", "-w", "json")
        url, token = json.loads(self.eventually(console.out.read_text))["url"].split("#token=")

        def call(name, **request):
            headers = {"X-Stele-Token": token, "Content-Type": "application/json"}
            post = urllib.request.Request(f"{url}api/{name}", json.dumps(request).encode(), headers)
            try:
                with urllib.request.urlopen(post, timeout=30) as got:
                    return json.load(got)
            except urllib.error.HTTPError as error:
                return error.read().decode()

        for name, total in ("locks", 1), ("leases", 2):
            answer = call(name)
            self.assertEqual((answer["total"], answer["is_partial"]), (total, True), answer)
        self.assertEqual({each["user"] for each in call("watchers")["watchers"]}, {"shop"})
        self.assertIn("grant-permission ROLE read --prefix /search/",
                      call("folder", prefix="L3NlYXJjaC8="))

    def test_values_are_shown_only_to_a_person(self):
        changes = """set -e
          change() { echo "{password: pw-$1, pool: size-$1}" |
            stele apply -f - --prefix /shop/ $2; }
          revision() { stele get $1 -w fields | sed -n 's/^"Revision" : //p'; }
          change 1 $FLAG; change 2 $FLAG; second=$(revision /shop/)
          stele undo $second --prefix /shop/ -y $FLAG
          EDITOR='sed -i s/1/3/' stele edit /shop/password $FLAG
          stele revert --prefix /shop/ --to $second -y $FLAG
          stele diff --prefix /shop/ --from $((second - 1)) $FLAG
          stele history --prefix /shop/ --limit 2 --diff $FLAG"""
        # The flag, the variables and the redirection; then which values the screen has.
        for flag, variables, output, shown in [
                ("", {}, "", {"size"}),
                ("--decode=false", {}, "", {"size"}),
                ("--no-values", {}, "", set()),
                ("--show-secrets", {}, "", {"size", "pw"}),
                ("", {"CI": "true"}, "", set()),
                ("", {}, "| cat", set()),
                ("", {}, "2> >(cat)", set()),
                ("--show-secrets", {"CI": "true"}, "| cat", {"size", "pw"})]:
            with self.subTest(flag=flag, variables=variables, output=output):
                code, screen = self.on_terminal(self.shop, f"({changes}) {output}", FLAG=flag,
                                                NO_COLOR="1", **variables)
                self.assertEqual(code, 0, screen)
                for value in "size", "pw":
                    self.assertEqual(screen.count(f"+{value}-2"), 4 * (value in shown), screen)
                    self.assertEqual(f"{value}-" in screen, value in shown, screen)
        for command in "history", "diff --from 1":
            for flag in "", "--show-secrets":
                script = f"stele {command} /shop/password -w json {flag}"
                self.assertEqual("cHctMg" in self.on_terminal(self.shop, script)[1], bool(flag))

    def test_no_stored_byte_acts_on_a_terminal(self):
        self.work("shop" + CODES)
        self.stele("role", "add", "r" + CODES)
        self.stele("role", "grant-permission", "shop", "read", "/k" + CODES)
        self.stele("user", "add", f"u{CODES}:pw")
        self.stele("quota", "set", "--prefix=/shop/" + CODES, "--keys=9")
        lease = self.stele("lease", "grant", 600).split()[1]
        self.stele("put", "/shop/" + CODES, "1", "--lease", lease)
        for command in (
                "get --decode --prefix /shop/", "history --prefix /shop/", "locks", "role list",
                "history --prefix /shop/ --diff --decode=false", "diff --prefix /shop/ --from 1",
                "role get shop", "user list", "quota list", f"lease timetolive {lease} --keys",
                "txn <<< $'\\nget /shop/pool\\n\\n'", "history --prefix /shop/ -w json",
                "revert --prefix /shop/ --to 1 --dry-run", "put /shop/pool 1 --prev-kv",
                "del --prefix /shop/ --prev-kv"):
            with self.subTest(command):
                code, screen = self.on_terminal(None, "stele " + command, NO_COLOR="1")
                self.assertEqual(code, 0, screen)
                self.assertIn("title", screen)
                self.assertNotRegex(screen, "[\x1b\x07\u009b]")
        self.stele("put", "/raw", CODES)
        self.assertIn(CODES, self.on_terminal(None, "stele get /raw")[1])
        self.assertIn(CODES, self.stele("del", "/raw", "--prev-kv"))

    def test_status_and_errors_have_colour_only_where_it_is_wanted(self):
        for command, line in ("status", r"3[23]m(healthy|degraded)"), ("get", "31mError: "):
            self.assertRegex(self.on_terminal(None, "stele " + command)[1], r"\x1b\[" + line)
            for variables in {"NO_COLOR": "1"}, {"TERM": "dumb"}:
                self.assertNotIn("\x1b", self.on_terminal(None, "stele " + command, **variables)[1])
            done = self.shell(None, "stele " + command)
            self.assertNotIn("\x1b", done.stdout + done.stderr)

    def test_a_certificate_says_what_it_grants(self):
        self.stele("role", "add", "production")
        issue = "stele cert issue shop --role production --out second"
        for more in "", " --yes":
            refused = self.shell(None, issue + more)
            self.assertEqual(refused.returncode, 1)
        self.assertNotIn("production", self.stele("user", "get", "shop"))
        self.assertFalse((self.root / "second").exists())
        self.assertEqual(self.shell(None, re.search("`(stele user .*)`", refused.stderr)[1])
                         .returncode, 0)
        # The new certificate would have more than its --role says.
        self.assertIn("the roles production, shop", self.shell(None, issue).stderr)
        self.assertFalse((self.root / "second").exists())
        result = json.loads(self.shell(None, issue + " --yes -w json").stdout)
        self.assertEqual((result["roles"], result["added_roles"]), (["production", "shop"], []))
        self.assertEqual(self.on_terminal(None, "stele cert issue other --role shop")[0], 0)
        self.assertIn("nothing was changed", self.stele("cert", "issue", "x", "--role=no", code=1))
        self.stele("user", "get", "x", code=1)
        (self.root / "file").touch()
        self.assertEqual(self.shell(None, "stele cert issue x --role production --out file/x")
                         .returncode, 1)
        self.stele("user", "get", "x", code=1)

    def test_suggested_commands_run_as_printed(self):
        self.stele("put", "/shop/a b/pool", 1)
        self.begin(self.shop, "exec", "--prefix=/shop/a b/", "--rollout=shop", "--min-healthy=1s",
                   "--", "sh", "-c", 'test "$POOL" = 1 && exec sleep 600')
        self.eventually(lambda: "shop: 1 of 1" in self.stele("rollout", "status"))
        for more in "", "--batch-size 1":
            failed = self.shell(self.shop, "echo '{pool: 0, x: 1}' | stele apply -f - "
                                           f"--prefix '/shop/a b/' --rollout shop {more}")
            self.run_ok(re.search("`(stele (undo|revert) .*)`", failed.stderr)[1] + " --yes")
            self.assertEqual(self.stele("get", "--prefix", "/shop/"), "/shop/a b/pool\n1\n")
        revision = json.loads(self.stele("put", "/shop/b", 1, "-w", "json"))["header"]["revision"]
        advice = self.stele("undo", revision, files=self.shop, code=1)
        self.run_ok(advice.splitlines()[1] + " --yes")
        self.assertEqual(self.stele("get", "/shop/b"), "")

    def test_a_suggested_command_reaches_the_same_cluster_and_takes_no_grant_away(self):
        own = self.environment_of(self.shop)["STELE_ENDPOINTS"]
        elsewhere = "export STELE_ENDPOINTS=127.0.0.1:1; "
        self.stele("put", "/shop/pool", 1)
        self.begin(self.shop, "exec", "--prefix=/shop/", "--rollout=shop", "--min-healthy=1s",
                   "--", "sh", "-c", 'test "$POOL" = 1 && exec sleep 600')
        self.eventually(lambda: "shop: 1 of 1" in self.stele("rollout", "status"))
        failed = self.shell(self.shop, f"{elsewhere}echo 'pool: hidden' | stele apply -f - "
                            f"--prefix /shop/ --rollout shop --endpoints {own}")
        undone = self.run_ok(elsewhere + re.search("`(stele undo .*)`", failed.stderr)[1] + " -y")
        self.assertNotIn("hidden", undone.stdout)
        writer = self.user("writer", "write --prefix /w/")
        self.stele("user", "grant-role", "shop", "writer")
        self.advised(self.stele("export", "--prefix=/w/", files=writer, code=1), "writer")
        self.stele("export", "--prefix=/w/", files=self.shop, code=1)
        self.run_ok("stele put /w/a 1 && stele export --prefix /w/", writer)

    def test_slips_get_a_hint(self):
        self.assertNotIn("pw", self.stele("-u", "shop:pw", "get", "a", code=1))
        for command, hint in [("--version", "stele version"), ("ls", "--keys-only"),
                              ("lease grant 10s", "whole seconds"), ("put a b c", "in quotes")]:
            self.assertIn(hint, self.on_terminal(None, "stele " + command)[1])
        warning = self.stele("member", "add", "m", "--learner", "--peer-urls=http://127.0.0.1:1")
        self.assertIn("member invite", warning)
        self.run_ok(re.search("`(.*?)`", warning)[1], self.first.root_files)
        self.assertEqual(len(self.listed()), 1)

    def test_a_requested_stop_is_no_error(self):
        holder = self.begin(self.shop, "lock", "/shop/l", "--", "sh", "-c", "echo 1; exec sleep 99")
        self.eventually(holder.out.read_text)
        holder.terminate()
        self.assertEqual(holder.wait(30), 143)
        self.assertEqual(holder.err.read_text(), "")


if __name__ == "__main__":
    main()
