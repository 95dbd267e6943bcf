"""Two teams use service discovery on a secure cluster. usage: --server STELED"""

import json
import pathlib
import re
import shlex
import socket
import subprocess

from command_case import SERVER, main
from etcdctl_cluster import PATIENCE_S, dying_with_parent
from secure_members import SecureTest, plain_environment, variables_in
from waiting import eventually

GRANT = pathlib.Path(__file__).resolve().parents[3] / "examples/service/grant"
A, B = "192.0.2.1:80", "192.0.2.1:81"
HOST = f"--host={socket.gethostname()}"


class TeamsTest(SecureTest):
    server = SERVER.resolve()

    def setUp(self):
        super().setUp()
        self.init()
        self.log = self.root / "log"

    def add_team(self, team):
        environment = {**plain_environment(), **variables_in(self.first.root_files)}
        environment["PATH"] = f"{self.server.parent}:{environment['PATH']}"
        subprocess.run([GRANT, team], env=environment, cwd=self.root, check=True,
                       capture_output=True, timeout=3 * PATIENCE_S)

    def launch(self, team, *words, program="stele"):
        with open(self.log, "ab") as log:
            process = subprocess.Popen(
                dying_with_parent([self.server.parent / program, *words]), stdout=log, stderr=log,
                env={**plain_environment(), **variables_in(self.root / team)})
        self.addCleanup(process.wait, PATIENCE_S)
        self.addCleanup(process.terminate)
        return process

    def run_as(self, team, *words, code=0):
        return self.stele(*words, files=self.root / team, code=code)

    def states(self, team=None):
        done = self.run_client("stele", "service", "list", "--all", "-wjson",
                               files=team and self.root / team)
        return {each["service"]: each["state"] for each in json.loads(done.stdout)}

    def wait_for(self, states, team=None):
        eventually(lambda: self.states(team) == states, self.log.read_text, 2 * PATIENCE_S, 0.1)

    def test_a_team_sees_and_drains_only_its_own(self):
        for team, address in ("shop", A), ("shop2", B):
            self.add_team(team)
            self.launch(team, "service", "register", team, address, "--ttl=3")
        self.wait_for({"shop": "ready", "shop2": "ready"})
        self.assertEqual(self.states("shop"), {"shop": "ready"})
        self.assertEqual(re.findall(r"192[\d.:]{9}", self.run_as("shop", "service", "list")), [A])
        self.assertIn('Did you mean "shop"?',
                      self.run_as("shop", "service", "list", "shpo", code=1))
        self.run_as("shop", "service", "drain", "shop2", B, code=1)
        self.assertIn("also name the service",
                      self.run_as("shop", "service", "drain", HOST, code=1))
        self.assertIn("read --prefix /skydns/internal/fleet/", self.run_as(
            "shop", "service", "serve", "--dns-listen=127.0.0.1:0", "--http-listen=off", code=1))
        self.run_as("shop", "service", "drain", "shop", A, "--note=leak", "--allow-outage")
        self.assertIn("drained by shop: leak", self.stele("service", "list", "--all"))
        self.assertRegex(self.stele("history", "--prefix", "/stele/health/"),
                         r"shop +created .*@drain .*drain: leak")
        self.assertIn("shop has no ready instance", self.run_as("shop", "status"))
        self.assertNotIn("no ready instance", self.run_as("shop2", "status"))
        self.stele("service", "drain", HOST)
        self.assertIn("whole host", self.run_as("shop2", "service", "undrain", "shop2", B, code=1))
        self.assertIn("drained by shop: leak",
                      self.stele("service", "undrain", HOST, "--command-timeout=3s", code=1))
        self.assertEqual(self.states(), {"shop": "drained", "shop2": "ready"})
        self.assertNotIn("Warning", self.log.read_text())

    def test_a_role_of_an_earlier_release_registers_and_is_told_what_drains_need(self):
        self.stele("role", "add", "old")
        self.stele("cert", "issue", "old", "--role=old")
        self.stele("role", "grant-permission", "old", "read", "--prefix", "/stele/health/hosts/")
        for access in "write", "readwrite":
            self.stele("role", "grant-permission", "old", access, "--prefix",
                       "/skydns/internal/fleet/web/")
            wrapper = self.launch("old", "service", "register", "web", A)
            self.wait_for({"web": "ready"})
            self.assertIn("readwrite on /stele/health/skydns/internal/fleet/web/",
                          self.stele("service", "drain", "web", A, code=1))
            wrapper.terminate()
            self.wait_for({"web": "stopped"})
        for words in set(re.findall(r"grant-permission ROLE ([^`]*)`", self.log.read_text())):
            self.stele("role", "grant-permission", "old", *shlex.split(words))
        self.log.write_text("")
        self.launch("old", "service", "register", "web", A)
        self.wait_for({"web": "ready"}, "old")
        self.stele("service", "drain", "web", A, "--allow-outage")
        self.assertNotIn("Warning", self.log.read_text())

    def test_the_library_registers_over_tls_and_outlives_its_lease(self):
        self.add_team("shop")
        self.launch("shop", self.first.address, "register", "shop", "a", A,
                    program="stele_example_service_discovery")
        self.wait_for({"shop": "ready"})
        self.stele("lease", "revoke", self.stele("lease", "list").split()[-1])
        self.wait_for({"shop": "ready"})
        self.stele("service", "drain", "shop", "a", "--allow-outage")
        self.stele("service", "undrain", "shop", "a")


if __name__ == "__main__":
    main()
