"""The template units of the client's package, under systemd and against a secure cluster.

    units_test.py --build DIR --packages DIR [-k NAME]

Makes the packages, and boots a clean Debian that has only a loopback interface. The instances are
set up by the examples in docs/systemd.md. Needs root; ends with 77 without.
"""

import argparse
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import textwrap
import unittest

SOURCE = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(SOURCE / "tests/process/harness/python"))

from debian_root import BootedRoot, make_base  # noqa: E402
from isolation import require_root  # noqa: E402
from waiting import eventually  # noqa: E402

MANUAL = (SOURCE / "docs/systemd.md").read_text()
# Stands for each program of the manual. It notes its signals, and what the store has at SIGTERM.
PROGRAM = r"""#!/bin/sh
name=$(basename "$0")
note() { echo "$*" >>"/srv/notes/$name"; }
trap 'note HUP' HUP
trap 'note TERM; [ "$name" != web ] || note "records: $(records), child: $(answer)"; exit 0' TERM
records() { stele get --prefix /skydns/internal/fleet/web/ --keys-only 2>&1 | grep -c .; }
answer() { busybox wget -q -O- http://127.0.0.1:8000/; }
if [ "$name" = web ]; then busybox httpd -f -p 127.0.0.1:8000 -h /var/www/html & fi
note "start $(id -un) ${POOL:-}"
while :; do sleep 600 & wait $!; done
"""


class UnitsCase(unittest.TestCase):
    root = None

    @classmethod
    def shell(cls, script, code=0):
        """As the cluster's administrator."""
        return cls.root.run("sh", "-ec", f". /var/lib/stele/default/pki/root/env\n{script}",
                            code=code, timeout=120)

    @classmethod
    def follow_manual(cls, heading):
        """Writes the section's files, which begin with their name, and runs its commands."""
        section = MANUAL.split(f"\n## {heading}\n")[1].split("\n## ")[0]
        for block in map(textwrap.dedent, re.findall(r"(?:^    .*\n)+", section, re.M)):
            if path := re.match(r"# /(\S+)\n", block):
                cls.write(path[1], block)
            else:
                cls.shell(block)

    @classmethod
    def write(cls, path, text):
        (cls.root.path / path).parent.mkdir(parents=True, exist_ok=True)
        (cls.root.path / path).write_text(text)

    def fact(self, unit, name):
        return self.root.run("systemctl", "show", "-P", name, unit).strip()

    def await_output(self, script, pattern):
        def output():
            return self.shell(f"{script} || true")
        eventually(lambda: re.search(pattern, output()),
                   lambda: f"no {pattern!r} in {output()!r}\n" + self.root.run(
                       "journalctl", "--no-pager", "-n", "40", "-u", "stele-*"), 60, 0.2)

    def await_notes(self, name, pattern):
        self.await_output(f"cat /srv/notes/{name}", pattern)

    def stop_cleanly(self, unit):
        self.root.stop(unit)
        self.assertEqual(self.fact(unit, "ActiveState"), "inactive",
                         self.root.run("journalctl", "--no-pager", "-u", unit))

    def tearDown(self):
        self.shell("systemctl stop 'stele-*@*'; systemctl reset-failed; rm -f /srv/notes/*\n"
                   "systemctl start stele nginx")


class UnitsTest(UnitsCase):
    @classmethod
    def setUpClass(cls):
        cls.installed = cls.shell("systemctl list-units --all --no-legend 'stele-*'\n"
                                  "find /etc/systemd -name 'stele-*'")
        for name in "web", "worker", "scheduler":
            cls.write(f"srv/shop/{name}", PROGRAM)
        cls.shell("chmod +x /srv/shop/*; install -d -m 777 /srv/notes\n"
                  "echo ok >/var/www/html/index.html; stele role add shop\n"
                  "for prefix in /skydns/ /stele/health/ /shop/ scheduler/; do\n"
                  "  stele role grant-permission shop readwrite --prefix $prefix; done")
        cls.follow_manual("Give the units a certificate")
        # The other instances of these tests share that certificate, and so its user.
        for name in "b", "c", "late", "brief", "plain", "deaf", "bad", "worse":
            for kind in "register", "register-unit", "exec", "elect", "render", "serve", "renew":
                cls.write(f"etc/systemd/system/stele-{kind}@{name}.service.d/user.conf",
                          "[Service]\nUser=stele-shop\n")
        cls.shell("systemctl daemon-reload")

    def test_the_package_enables_and_starts_nothing(self):
        self.assertEqual(self.installed, "")

    def test_register_removes_the_record_before_the_program_gets_sigterm(self):
        self.follow_manual("Register a program")
        self.await_output("stele service list web", "127.0.0.1:8000")
        self.shell("systemctl reload stele-register@shop")
        self.await_notes("web", "HUP")
        self.stop_cleanly("stele-register@shop")
        self.assertEqual(self.shell("cat /srv/notes/web"),
                         "start stele-shop \nHUP\nTERM\nrecords: 0, child: ok\n")
        self.shell("busybox wget -q -O- http://127.0.0.1:8000/", code=1)

    def test_register_unit_follows_the_unit_of_its_program(self):
        self.write("etc/systemd/system/nginx.service.d/note.conf", """[Service]
ExecStop=
ExecStop=/bin/sh -c '. /etc/stele/certs/shop/env; stele service list --all >/srv/notes/nginx'
""")
        # With a slow stop, the order cannot be right by chance.
        self.write("etc/systemd/system/stele-register-unit@nginx.service.d/slow.conf",
                   "[Service]\nExecStop=sleep 2\n")
        self.follow_manual("Register a program that has its own unit")
        self.await_output("stele service list proxy", "127.0.0.1:80")
        self.root.stop("nginx")
        self.assertRegex(self.shell("cat /srv/notes/nginx"), r"proxy .* stopped ")
        self.assertEqual(self.fact("stele-register-unit@nginx", "ActiveState"), "inactive")
        self.root.start("nginx")
        self.await_output("stele service list proxy", "127.0.0.1:80")
        self.shell("systemctl kill --signal=KILL nginx")
        self.await_output("stele service list proxy --all", "failing")
        self.assertNotIn("127.0.0.1:80", self.shell("stele service list proxy"))
        self.shell("systemctl disable --now stele-register-unit@nginx")

    def test_exec_restarts_its_program_for_a_change(self):
        self.follow_manual("Run a program with its keys")
        self.await_notes("worker", "start stele-shop 20")
        self.shell("stele put /shop/config/pool 30")
        self.await_notes("worker", "start stele-shop 30")
        self.shell("systemctl reload stele-exec@shop")
        self.await_notes("worker", "HUP")
        self.assertEqual(self.fact("stele-exec@shop", "NRestarts"), "0")
        self.stop_cleanly("stele-exec@shop")

    def test_elect_hands_over_when_the_leader_is_stopped(self):
        self.follow_manual("Run a program on one host at a time")
        self.await_notes("scheduler", "start stele-shop")
        self.shell("cd /etc/stele/elect; cp shop.env b.env; cp shop.env c.env\n"
                   "systemctl start stele-elect@b stele-elect@c")
        self.await_output("stele locks", r"(?s)waits.*waits")
        self.shell("systemctl reload stele-elect@shop stele-elect@b")
        self.await_notes("scheduler", "HUP")
        self.stop_cleanly("stele-elect@c")
        self.stop_cleanly("stele-elect@shop")
        self.await_notes("scheduler", r"\Astart .*\nHUP\nTERM\nstart .*\n\Z")
        self.assertEqual(self.fact("stele-elect@b", "NRestarts"), "0")

    def test_render_writes_the_files_of_nginx_and_reloads_it(self):
        self.write("etc/nginx/shop.conf.in",
                   "server { listen 127.0.0.1:81; return 200 '{{key greeting}}'; }\n")
        self.shell("stele put /shop/proxy/greeting hello")
        self.follow_manual("Render files")
        fetch = "busybox wget -q -O- http://127.0.0.1:81/"
        self.await_output(fetch, "hello")
        self.shell("stele put /shop/proxy/greeting welcome")
        self.await_output(fetch, "welcome")
        self.shell("echo '# edited' >/etc/nginx/conf.d/shop.conf\n"
                   "systemctl reload stele-render@nginx")
        self.await_output("cat /etc/nginx/conf.d/shop.conf", "welcome")
        self.assertEqual(self.fact("stele-render@nginx", "NRestarts"), "0")
        self.stop_cleanly("stele-render@nginx")

    def test_serve_answers_in_its_sandbox(self):
        self.shell("""stele put /skydns/internal/fleet/db/a '{"host": "192.0.2.7", "port": 1}'""")
        self.follow_manual("Serve DNS and Prometheus")
        self.await_output("busybox nslookup -type=a db.fleet.internal 127.0.0.2", "192.0.2.7")
        self.await_output("busybox wget -q -O- http://127.0.0.1:2354/v1/targets", "192.0.2.7:1")
        self.stop_cleanly("stele-serve@shop")

    def test_renew_replaces_a_certificate_that_is_due(self):
        self.shell("stele cert issue shop --ttl 10s --out /etc/stele/certs/brief\n"
                   "chown -R stele-shop: /etc/stele/certs/brief")
        certificate = self.root.path / "etc/stele/certs/brief/client.crt"
        before = certificate.read_text()
        self.write("etc/stele/renew/brief.env", "ARGS=--exec 'id -un >/srv/notes/renewed'\n")
        self.root.start("stele-renew@brief")
        self.await_notes("renewed", "stele-shop")
        self.assertNotEqual(certificate.read_text(), before)
        self.stop_cleanly("stele-renew@brief")
        self.root.start("stele-renew@shop")
        self.await_output("journalctl -u stele-renew@shop", "Not due")

    def test_the_units_outlast_a_store_that_is_down_at_their_start(self):
        self.shell("stele put /shop/late/pool 7; systemctl stop stele")
        for kind, arguments in [
                ("register", "late 127.0.0.1:1 -- /srv/shop/web"),
                ("exec", "--prefix /shop/late/ -- /srv/shop/worker"),
                ("elect", "scheduler -- /srv/shop/scheduler"),
                ("render", "--prefix /shop/late/ /srv/late.in:/srv/notes/rendered"),
                ("serve", "--dns-listen off")]:
            self.write("srv/late.in", "pool {{key pool}}\n")
            self.write(f"etc/stele/{kind}/late.env",
                       f"CERT_DIR=/etc/stele/certs/shop\nARGS={arguments}\n")
            self.root.start(f"stele-{kind}@late")
        for kind in "register", "exec", "elect", "render", "serve":
            self.await_output(f"journalctl -t stele-{kind}@late", r"(?i)store|connect|deadline")
        self.root.start("stele")
        self.await_output("stele service list late", "127.0.0.1:1")
        self.await_notes("worker", "start stele-shop 7")
        self.await_notes("scheduler", "start")
        self.await_notes("rendered", "pool 7")
        self.await_output("busybox wget -q -O- http://127.0.0.1:2354/v1/targets", "127.0.0.1:1")

    def test_a_program_that_fails_is_started_again(self):
        self.write("etc/stele/register/brief.env", "CERT_DIR=/etc/stele/certs/shop\n"
                   "ARGS=brief 127.0.0.1:2 -- sh -c 'echo start >>/srv/notes/brief; exit 1'\n")
        self.root.start("stele-register@brief")
        self.await_notes("brief", "start\nstart\n")

    def test_a_program_that_ends_by_sigterm_has_not_failed(self):
        self.shell("stele put /shop/plain/key value")
        for kind, arguments in [("register", "plain 127.0.0.1:3"), ("elect", "scheduler"),
                                ("exec", "--prefix /shop/plain/")]:
            self.write(f"etc/stele/{kind}/plain.env", "CERT_DIR=/etc/stele/certs/shop\n"
                       f"ARGS={arguments} -- sh -c 'echo up >/srv/notes/{kind}; exec sleep 600'\n")
            self.root.start(f"stele-{kind}@plain")
            self.await_notes(kind, "^up")
            self.stop_cleanly(f"stele-{kind}@plain")

    def test_an_instance_can_have_its_own_stop_timeout(self):
        self.write("etc/stele/register/deaf.env", "CERT_DIR=/etc/stele/certs/shop\n"
                   "STOP_TIMEOUT=1s\nARGS=deaf 127.0.0.1:4 -- "
                   """sh -c 'trap "" TERM; echo up >/srv/notes/deaf; sleep 600'\n""")
        self.root.start("stele-register@deaf")
        self.await_notes("deaf", "^up")
        self.shell("timeout 20 systemctl stop stele-register@deaf")
        self.assertEqual(self.fact("stele-register@deaf", "ExecMainStatus"), "137")

    def test_systemd_alone_cannot_read_the_env_file(self):
        variables = self.shell("systemd-run --quiet --pipe --wait "
                               "-p EnvironmentFile=/etc/stele/certs/shop/env env")
        self.assertIn("INVOCATION_ID=", variables)
        self.assertNotIn("STELE_", variables)

    def await_refusal(self, unit, message):
        self.shell(f"systemctl start {unit} || true")
        self.await_output(f"systemctl is-active {unit}", "failed")
        self.assertEqual([self.fact(unit, name) for name in ("ExecMainStatus", "NRestarts")],
                         ["128", "0"], unit)
        self.await_output(f"journalctl -t {unit}", message)

    def test_bad_arguments_are_not_tried_again(self):
        self.write("etc/systemd/system/bad.service", "[Service]\nExecStart=sleep 600\n")
        for kind in "register", "register-unit", "exec", "elect", "render", "serve", "renew":
            self.write(f"etc/stele/{kind}/bad.env", "ARGS=--no-such-flag\n")
            self.await_refusal(f"stele-{kind}@bad", "no-such-flag")
        self.write("etc/stele/register/worse.env", "ARGS=web no-port\n")
        self.await_refusal("stele-register@worse", "must be HOST:PORT")
        self.assertIn("Assertion failed", self.shell("systemctl start stele-exec@none", code=1))

    def test_an_instance_cannot_read_the_certificate_of_another_name(self):
        self.shell("useradd --system stele-other")
        self.write("etc/stele/serve/other.env", "CERT_DIR=/etc/stele/certs/shop\n")
        self.await_refusal("stele-serve@other", "cannot read|belongs to another user")

    def test_the_env_file_of_another_user_is_not_run(self):
        self.write("etc/systemd/system/stele-serve@root.service.d/user.conf",
                   "[Service]\nUser=root\nCapabilityBoundingSet=~\n")
        self.write("etc/stele/serve/root.env", "CERT_DIR=/etc/stele/certs/shop\n")
        self.shell("systemctl daemon-reload")
        self.await_refusal("stele-serve@root", "belongs to another user than root")


def boot(directory, packages):
    root = BootedRoot(directory, packages / "base.tar")
    wanted = ["nginx", "busybox"]
    for name in "stele-server", "stele-client":
        package = next(packages.glob(f"{name}_*.deb"))
        shutil.copy(package, root.path / "srv")
        wanted.append(f"/srv/{package.name}")
    root.download(wanted)
    root.boot()
    root.apt("install", *wanted)
    root.run("sh", "-ec", "systemctl stop stele; rm -rf /var/lib/stele/default\n"
             "printf 'STELE_INIT=true\\nSTELE_ADVERTISE=127.0.0.1:2379\\n' >/etc/default/stele\n"
             "systemctl start stele nginx")
    return root


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--build", type=pathlib.Path, required=True)
    parser.add_argument("--packages", type=pathlib.Path, required=True)
    parser.add_argument("--inside", metavar="DIR", help=argparse.SUPPRESS)
    arguments, others = parser.parse_known_args()
    if arguments.inside:
        UnitsCase.root = boot(arguments.inside, arguments.packages)
        unittest.main(argv=[sys.argv[0], *others], verbosity=2)
    require_root()
    subprocess.run([SOURCE / "cmake/pack", arguments.build, arguments.packages], check=True)
    make_base(arguments.packages / "base.tar")
    # All mounts and processes end with the namespaces.
    with tempfile.TemporaryDirectory(prefix="stele-units-") as directory:
        return subprocess.run(
            ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc",
             sys.executable, "-B", __file__, *sys.argv[1:], f"--inside={directory}"],
            check=False).returncode


if __name__ == "__main__":
    sys.exit(main())
