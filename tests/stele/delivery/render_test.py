"""stele render, also with a real nginx. usage: --server STELED [--rounds N]"""

import argparse
import collections
import contextlib
import http.server
import os
import pathlib
import signal
import struct
import subprocess
import sys
import threading
import unittest
import urllib.request

from command_case import SERVER
from delivery_case import PATIENCE_S, DeliveryCase, main
from etcdctl_cluster import dying_with_parent, free_ports

parser = argparse.ArgumentParser()
parser.add_argument("--rounds", type=int, default=40)
ROUNDS = parser.parse_known_args()[0].rounds

EXAMPLE = pathlib.Path(__file__).resolve().parents[3] / "build/example/root"
NGINX = EXAMPLE / "usr/sbin/nginx"
NGINX_TEMPLATE = """\
pid nginx.pid;
events {}
http {
  access_log off;
  client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .;
  uwsgi_temp_path .; scgi_temp_path .;
  upstream web {
    {{#service web}}
    server {{address}};
    {{/service web}}
  }
  server {
    listen 127.0.0.1:{{key port}};
    location / { proxy_pass http://web; }
  }
}
# end
"""


# Answers with its port.
BACKEND = """
import http.server, sys
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.wfile.write(b"HTTP/1.0 200 OK\\r\\n\\r\\n" + sys.argv[1].encode())
http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
"""


class RenderCase(DeliveryCase):
    def template(self, text, name="t"):
        (self.directory / name).write_text(text)
        return f"{self.directory / name}:{self.directory / name}.out"

    def hidden_files(self):
        return sorted(path.name for path in self.directory.glob(".*"))


class RenderTest(RenderCase):
    def test_a_bad_template_or_check_leaves_the_old_file(self):
        self.put_all(a="$(touch hit)")
        output = self.directory / "t.out"
        output.write_text("old")
        output.chmod(0o640)
        once = ["render", "--once", "--prefix", "/c/"]
        self.assertIn("t:2: Unclosed", self.stele(*once, self.template("\n{{key a"), code=3))
        self.assertIn('no key "b"', self.stele(*once, self.template("{{key b}}"), code=1))
        self.assertIn("is empty", self.stele(*once, self.template(""), code=3))
        good = self.template("{{key a}}")
        failing = [*once, good, "--check", "echo hunter2 >&2; false"]
        self.assertNotIn("hunter2", self.stele(*failing, code=1))
        self.assertIn("--check failed: hunter2", self.stele(*failing, "--show-secrets", code=1))
        self.stele(*once, good.removesuffix(".out"), code=128)
        self.stele(*once, f"{self.directory}/t:{self.directory}", code=3)
        self.assertEqual(self.stele(*once, good, "--dry-run"), "$(touch hit)")
        self.assertEqual((output.read_text(), self.hidden_files()), ("old", []))
        self.stele(*once, good, "--check", 'grep -q touch "$1"')
        self.assertEqual((output.read_text(), output.stat().st_mode & 0o777),
                         ("$(touch hit)", 0o640))

    def test_every_check_and_reload_runs(self):
        once = ["render", "--once", self.template("new")]
        for failing in "false", 'test ! -s "$1"':
            self.stele(*once, f"--check={failing}", "--check=true", '--check=test -s "$1"', code=1)
            self.assertFalse((self.directory / "t.out").exists())
        self.stele(*once, *(f"--reload=echo {each} >>{self.directory}/reloads" for each in "ab"))
        self.assertEqual(self.read("reloads"), "a\nb\n")

    def test_the_config_id_follows_revisions_and_not_values(self):
        def id_now(prefix="/c/"):
            return self.stele("render", "--dry-run", f"--prefix={prefix}",
                              self.template("{{config_id}}"))

        self.put_all(**{"x/password": "one", "y/password": "two"})
        self.assertEqual(id_now("/c/x/"), id_now("/c/y/"))
        ids = [id_now()]
        for change in ["put", "/c/x/password", "three"], ["del", "/c/y/password"]:
            self.stele(*change)
            ids.append(id_now())
        self.put("/elsewhere", "")
        self.assertEqual((len(set(ids)), id_now()), (3, ids[-1]))

    def test_a_stale_file_is_a_finding(self):
        self.put_all(a="good")
        self.follow("render", "--prefix=/c/", self.template("{{key a}}"), '--check=grep good "$1"')
        self.wait_for("good", "t.out")
        for change, is_stale in [(["put", "/c/a", "bad"], True), (["put", "/c/a", "good"], False),
                                 (["del", "/c/a"], True), (["put", "/c/a", "good"], False)]:
            self.stele(*change)
            self.eventually(lambda wanted=is_stale: wanted == (
                "t.out on " in self.stele("status")))

    def test_a_reload_that_is_due_outlives_the_process(self):
        self.put_all(a="1")
        once = ["render", "--once", "--prefix", "/c/", self.template("{{key a}}"), "--reload"]
        self.stele(*once, "false", code=1)
        for _ in range(2):
            self.stele(*once, f"echo reload >> {self.directory}/reloads")
        self.assertEqual((self.read("reloads"), self.hidden_files()), ("reload\n", []))

    def test_a_reload_that_is_due_outlives_the_directory_of_an_overwritten_file(self):
        once = ["render", "--once", "--in-place", self.template("new"), "--reload"]
        self.stele(*once, "false", code=1)
        for name in self.hidden_files():
            (self.directory / name).unlink()
        for _ in range(2):
            self.stele(*once, f"echo reload >> {self.directory}/reloads")
        self.assertEqual(self.read("reloads"), "reload\n")

    def test_a_list_in_a_later_layer_replaces_the_whole_list(self):
        source = self.template("{{#keys}}{{name}} {{/keys}}")
        for row, (lower, upper, result) in enumerate([
                ("l/0 l/1 l/2 lx", "l/0", "l/0 lx"), ("l/0/a l/1/a", "l/0/b", "l/0/b"),
                ("0 1", "0", "0"), ("l/0 l/1", "l", "l"), ("l", "l/0", "l/0"),
                ("l/0 l/1", "l/1", "l/0 l/1"), ("m/404", "m/500", "m/404 m/500"),
                ("m/0 m/a", "m/0", "m/0 m/a")]):
            for layer, names in ("a", lower), ("b", upper):
                self.put_all(**{f"{row}{layer}/{name}": "x" for name in names.split()})
            self.assertEqual(self.stele("render", "--dry-run", f"--prefix=/c/{row}a/",
                                        f"--prefix=/c/{row}b/", source), result + " ")

    def test_a_rollout_fails_if_the_program_keeps_the_old_files(self):
        self.put_all(a="first")
        self.follow("render", "--prefix=/c/", "--rollout=r", "--min-healthy=100ms",
                    self.template("{{key a}} {{config_id}}"), "--check-interval=100ms",
                    "--reload=grep refused t.out || cp t.out loaded",
                    "--program-check=grep {{config_id}} loaded")
        self.wait_for_replicas(1)
        for value, code in ("second", 0), ("refused", 1):
            self.put_all(a=value)
            self.stele("rollout", "status", "--wait", code=code)
        self.wait_for("second", "t.out")

    def test_a_replica_fails_if_the_program_keeps_old_services(self):
        self.put_all(a="first")
        self.follow("render", "--prefix=/c/", "--rollout=r", "--min-healthy=100ms",
                    self.template("{{#service old}}:{{port}}{{/service old}} {{config_id}}"),
                    "--check-interval=100ms", "--reload=grep :81 t.out || cp t.out loaded",
                    "--program-check=grep {{config_id}} loaded")
        self.wait_for_replicas(1)
        self.stele("rollout", "status", "--wait")
        self.follow("service", "register", "old", "127.0.0.1:81")
        self.eventually(lambda: "the check failed" in self.run_stele("rollout", "status")[1])

    def test_braces_that_end_an_expression_early_are_explained(self):
        source = self.template("{{lua tojson({a={b=1}})}}")
        self.assertIn("write `} }`", self.stele("render", "--once", source, code=3))

    def test_files_are_of_one_revision_and_share_a_reload(self):
        self.put_all(a="0", b="0")
        self.follow("render", "--prefix", "/c/", "--wait", "0s", self.template("{{key a}} ", "a"),
                    self.template("{{key b}}\n", "b"), "--reload", 'cat "$1" "$2" >> reloads')
        self.wait_for("0 0\n", "reloads")
        for number in range(1, 101):
            self.put_all(a=str(number), b=str(number))
        self.wait_for("100 100\n", "reloads")
        self.put_all(unused="x")
        self.stele("del", "/c/b")
        self.wait_for('is not delivered: ')
        self.cluster[0].end()
        self.start_store()
        self.assertEqual(self.read("a.out") + self.read("b.out"), "100 100\n")
        self.put_all(a="101", b="101")
        self.wait_for("101 101\n", "reloads")
        pairs = [tuple(map(int, line.split())) for line in self.read("reloads").splitlines()]
        self.assertEqual(pairs, [(a, a) for a in sorted({a for a, _ in pairs})])

    def test_a_file_keeps_its_acl_and_in_place_its_inode(self):
        output, name = self.directory / "t.out", "system.posix_acl_access"
        output.write_text("old and long")
        acl = struct.pack("<I" + "HHi" * 5, 2, 1, 6, -1, 2, 4, 33, 4, 0, -1, 16, 4, -1, 32, 0, -1)
        try:
            os.setxattr(output, name, acl)
        except OSError:
            self.skipTest("the file system has no ACLs")
        inode = output.stat().st_ino
        self.stele("render", "--once", "--in-place", "--crlf", self.template("one\n"))
        self.assertEqual((output.read_bytes(), output.stat().st_ino), (b"one\r\n", inode))
        self.stele("render", "--once", self.template("two"))
        self.assertEqual((output.read_text(), os.getxattr(output, name)), ("two", acl))

    @unittest.skipIf(subprocess.run(["unshare", "-m", "true"], check=False).returncode,
                     "needs root")
    def test_a_mounted_file_in_a_read_only_directory(self):
        self.template("new")
        (self.directory / "tmp").mkdir()
        self.environment["TMPDIR"] = str(self.directory / "tmp")
        script = ("mkdir etc; echo older | tee source >etc/file; mount --bind -o ro etc etc;"
                  'mount --bind source etc/file; "$0" render --once t:etc/file --reload=true')
        subprocess.run(["unshare", "-m", "sh", "-ec", script, SERVER.parent / "stele"],
                       cwd=self.directory, env=self.environment, check=True, timeout=PATIENCE_S)
        self.assertEqual((self.read("source"), self.hidden_files()), ("new", []))

    def test_a_check_without_arguments_sees_the_new_file_in_place(self):
        output = self.directory / "t.out"
        once = ["render", "--once", f"--reload=cat {output} >>{self.directory}/reloads"]
        check = f"--check=grep good {output}"
        self.stele(*once, check, self.template("bad"), code=1)
        self.assertFalse(output.exists())
        self.stele(*once, check, self.template("good"))
        self.stele(*once, "--check=kill -9 $PPID", self.template("bad"), code=-9)
        for flags in [], ["--in-place"]:
            self.stele(*once, check, *flags, self.template("bad"), code=1)
            self.assertEqual((output.read_text(), self.hidden_files()), ("good", []))
        self.assertEqual(self.read("reloads"), "good")

    def test_a_staged_file_keeps_its_extension(self):
        self.stele("render", "--once", self.template("new"), '--check=test "${1##*.}" = out')

    def test_the_file_follows_a_link_that_is_moved(self):
        self.put_all(a="1")
        self.template("{{key a}}")
        for name in "old", "new":
            (self.directory / name).mkdir()
            (self.directory / f"to-{name}").symlink_to(name)
        self.follow("render", "--prefix=/c/", "t:to-old/file")
        self.wait_for("1", "old/file")
        (self.directory / "to-new").rename(self.directory / "to-old")
        self.wait_for("1", "new/file")
        self.put_all(a="2")
        self.wait_for("2", "new/file")
        self.assertEqual(self.read("old/file"), "1")

    def test_a_later_layer_wins_in_another_spelling_unless_both_are_named(self):
        self.put_all(**{"a/db/url": "dev", "b/db.url": "prod"})
        for text, result in ("{{key db/url}}", "prod"), ("{{key db/url}}{{key db.url}}", "devprod"):
            self.assertEqual(self.stele("render", "--dry-run", "--prefix=/c/a/", "--prefix=/c/b/",
                                        self.template(text)), result)

    def test_a_failed_check_is_tried_again(self):
        self.put_all(a="1")
        self.follow("render", "--prefix", "/c/", self.template("{{key a}}"), "--check=test -e ok")
        self.wait_for("--check failed")
        (self.directory / "ok").touch()
        self.wait_for("1", "t.out")


class ReloadTest(RenderCase):
    def edit(self, render, text):
        self.template(text)
        render.send_signal(signal.SIGHUP)

    def test_sighup_reads_the_templates_again_with_the_services_that_they_need(self):
        self.put("/skydns/internal/fleet/web/a", '{"host":"192.0.2.1"}')
        for number, rollout in enumerate([[], ["--rollout=r", "--min-healthy=0s"]]):
            self.put_all(a=str(number))
            render = self.follow("render", "--prefix=/c/", self.template("old {{key a}}"),
                                 "--reload=cat t.out >>loaded", *rollout)
            self.wait_for(f"old {number}", "loaded")
            self.edit(render, "new {{key a}}{{#service web}} {{host}}{{/service web}}.")
            self.wait_for(f"new {number} 192.0.2.1", "loaded")
            self.assertNotIn(f"new {number}.", self.read("loaded"))
            self.put("/skydns/internal/fleet/web/b", f'{{"host":"192.0.3.{number}"}}')
            self.wait_for(f"192.0.3.{number}.", "t.out")
            render.terminate()
            render.wait(PATIENCE_S)

    def test_a_broken_edit_keeps_the_file_and_its_template(self):
        self.put_all(a="0")
        render = self.follow("render", "--prefix=/c/", self.template("old {{key a}}"),
                             '--check=! grep -q bad "$1"')
        self.wait_for("old 0", "t.out")
        edits = {"{{key a": "Unclosed", "": "is empty", "{{key b}}": "no key", "bad": "--check"}
        for number, (text, why) in enumerate(edits.items()):
            self.edit(render, text)
            self.eventually(lambda why=why: any(
                "keeping the former templates" in line and why in line
                for line in self.read("log").splitlines()))
            self.assertEqual(self.read("t.out"), f"old {number}")
            self.put_all(a=str(number + 1))
            self.wait_for(f"old {number + 1}", "t.out")


class SuspectTest(RenderCase):
    def test_an_instance_that_fails_the_check_does_not_freeze_the_others(self):
        def register(name, host):
            self.put("/skydns/internal/fleet/" + name, f'{{"host":"{host}"}}')

        def expect(text):
            self.eventually(lambda: self.read("t.out") == text)

        register("pay/a", "gone.example")
        register("web/a", "192.0.2.1")
        self.follow("render", '--check=test -e resolves || ! grep -q gone "$1"', self.template(
            "{{#service pay}}{{host}} {{/service pay}}{{#service web}}{{host}} {{/service web}}."))
        expect("192.0.2.1 .")
        self.wait_for("leaving out a.pay")
        register("web/b", "192.0.2.2")
        self.stele("del", "/skydns/internal/fleet/web/a")
        register("pay/b", "192.0.2.3")
        expect("192.0.2.3 192.0.2.2 .")
        (self.directory / "resolves").touch()
        expect("gone.example 192.0.2.3 192.0.2.2 .")
        (self.directory / "resolves").unlink()
        self.stele("del", "/skydns/internal/fleet/web/b")
        expect("192.0.2.3 .")
        register("pay/b", "gone.example")
        register("web/c", "192.0.2.4")
        expect("192.0.2.4 .")

    def test_a_bad_key_does_not_empty_a_service(self):
        self.put("/skydns/internal/fleet/web/a", '{"host":"web.example"}')
        self.put_all(option="good")
        self.follow("render", "--prefix=/c/", '--check=! grep bad "$1"',
                    self.template("{{#service web}}{{host}} {{key option}}{{/service web}}."))
        self.wait_for("good", "t.out")
        self.put_all(option="bad")
        self.wait_for("is not delivered")
        self.assertEqual(self.read("t.out"), "web.example good.")

    def test_a_misspelt_service_gets_a_hint(self):
        self.put("/skydns/internal/fleet/web/a", '{"host":"192.0.2.1"}')
        self.assertIn("did you mean web?", self.stele(
            "render", "--dry-run", self.template("{{#service wbe}}{{/service wbe}}")))


class Backend(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(str(self.server.server_port).encode())

    def log_message(self, *_):
        pass


def children_of(parent):
    children = set()
    for path in pathlib.Path("/proc").glob("[0-9]*/status"):
        with contextlib.suppress(OSError):
            if f"\nPPid:\t{parent}\n".encode() in path.read_bytes():
                children.add(path.parent.name)
    return children


@unittest.skipUnless(NGINX.exists(), "nginx is missing; run tools/references/unpack_example")
class NginxTest(RenderCase):
    def register(self):
        """Starts a backend. Returns it, and the process that registers it."""
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Backend)
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        port = server.server_port
        return server, self.follow("service", "register", "web", f"127.0.0.1:{port}")

    def request_until(self, done, url):
        while not done.is_set():
            try:
                with urllib.request.urlopen(url, timeout=PATIENCE_S) as reply:
                    self.served[int(reply.read())] += 1
            except (OSError, ValueError) as error:
                self.failures.append(repr(error))
            if not (text := self.read("t.out")).endswith("# end\n"):
                self.failures.append(f"half a file: {text}")

    def test_the_example_of_the_manual_is_valid_without_instances(self):
        self.put_all(port=f"127.0.0.1:{free_ports(1)[0]}")
        self.environment["LD_LIBRARY_PATH"] = ":".join(map(str, EXAMPLE.glob("usr/lib/*-gnu")))
        main_file = NGINX_TEMPLATE.split("upstream")[0] + "include *.out; }"
        (self.directory / "nginx.conf").write_text(main_file)
        example = (EXAMPLE.parents[2] / "docs/delivery.md").read_text().split("```")[1]
        once = ["render", "--once", "--prefix=/c/", self.template(example),
                f"--check={NGINX} -p {self.directory} -e stderr -t -c nginx.conf"]
        self.stele(*once)
        self.put_all(port="127.0.0.1:8o")
        self.assertIn("invalid port", self.stele(*once, "--show-secrets", code=1))

    def start_proxy(self, template=NGINX_TEMPLATE):
        """Starts nginx and a client of it. Returns nginx. A backend must be registered."""
        port = free_ports(1)[0]
        self.put_all(port=str(port))
        self.environment["LD_LIBRARY_PATH"] = ":".join(map(str, EXAMPLE.glob("usr/lib/*-gnu")))
        nginx = f"{NGINX} -p {self.directory} -e stderr"
        self.render = self.follow(
            "render", "--prefix", "/c/", self.template(template), "--check", f'{nginx} -t -c "$1"',
            "--reload", f'test ! -s nginx.pid || {nginx} -s reload -c "$1"', "--show-secrets")
        self.wait_for("# end", "t.out")
        user = "user root;" if os.geteuid() == 0 else ""
        server = subprocess.Popen(
            dying_with_parent([*nginx.split(), "-c", "t.out", "-g", f"daemon off; {user}"]),
            env=self.environment, stderr=subprocess.DEVNULL)
        self.addCleanup(server.wait)
        self.addCleanup(server.terminate)
        self.wait_for("\n", "nginx.pid")
        self.served, self.failures, done = collections.Counter(), [], threading.Event()
        url = f"http://127.0.0.1:{port}"
        client = threading.Thread(target=self.request_until, args=[done, url])
        client.start()
        self.addCleanup(client.join)
        self.addCleanup(done.set)
        return server

    def test_a_drain_and_a_rolling_restart_fail_no_request(self):
        wrappers = {}

        def start(port):
            address = f"127.0.0.1:{port}"
            wrappers[port] = self.follow(
                "service", "register", "web", address, f"--check=tcp://{address}", "--ttl=3",
                "--check-interval=100ms", "--", sys.executable, "-c", BACKEND, port)

        def wait_until_it_serves(port):
            before = self.served[port]
            self.eventually(lambda: self.served[port] > before)

        for port in free_ports(3):
            start(port)
        self.eventually(lambda: len(self.values("/skydns/")) == 3)
        # Without retries, so that each request to an instance that has gone fails.
        nginx = self.start_proxy(NGINX_TEMPLATE.replace(
            "proxy_pass", "proxy_next_upstream off; proxy_pass"))
        for port in list(wrappers):
            wait_until_it_serves(port)
            workers = children_of(nginx.pid)
            self.stele("service", "drain", "web", f"127.0.0.1:{port}")
            self.eventually(lambda old=workers: not old & children_of(nginx.pid))
            wrappers[port].terminate()
            wrappers[port].wait(PATIENCE_S)
            start(port)
            self.stele("service", "undrain", "web", f"127.0.0.1:{port}")
            wait_until_it_serves(port)
        # Without a drain, nginx must try another instance until it has the new file.
        self.template(NGINX_TEMPLATE)
        workers = children_of(nginx.pid)
        self.render.send_signal(signal.SIGHUP)
        self.wait_for("using the edited templates")
        self.eventually(lambda: not workers & children_of(nginx.pid))
        for port in list(wrappers):
            wrappers[port].terminate()
            wrappers[port].wait(PATIENCE_S)
            start(port)
            wait_until_it_serves(port)
        self.assertEqual(self.failures, [])
        print(f"{self.served.total()} requests")

    def test_the_upstreams_follow_the_registrations(self):
        backend, registration = self.register()
        server = self.start_proxy()
        for _ in range(ROUNDS):
            old, old_registration = backend, registration
            backend, registration = self.register()
            self.eventually(lambda new=backend: self.served[new.server_port])
            # For a moment after a reload, nginx's old worker accepts too, and knows only `old`.
            self.eventually(lambda: len(children_of(server.pid)) == 1)
            old_registration.terminate()
            old_registration.wait(PATIENCE_S)
            old.shutdown()
            old.server_close()
            self.eventually(lambda old=old: f":{old.server_port};" not in self.read("t.out"))
        # nginx refuses an upstream without servers, so the last one stays.
        registration.terminate()
        self.wait_for("no servers are inside upstream")
        self.cluster[0].end()
        before = self.served.total()
        self.eventually(lambda: self.served.total() > before + 50)
        self.assertEqual(self.failures, [])
        print(f"{self.served.total()} requests through {len(self.served)} backends")


if __name__ == "__main__":
    main()
