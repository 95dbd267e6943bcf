"""Agents, commands that keep running and HTTP clients of a cluster that was started with --init."""

import http.client
import json
import pathlib
import shutil
import ssl
import subprocess
import sys

from build_options import require_fleet
from etcdctl_cluster import PATIENCE_S, dying_with_parent
from gateway_client import b64
from secure_members import SecureTest, plain_environment

sys.path.append(str(pathlib.Path(__file__).resolve().parents[3] / "fleet/process"))

from fake_engine import FakeEngine  # noqa: E402


def tls_flags(files):
    return [f"--cacert={files}/ca.crt", f"--cert={files}/client.crt", f"--key={files}/client.key"]


class SecureClientsTest(SecureTest):
    def background(self, program, *words, name=None):
        log = self.root / f"{name or program}.log"
        with open(log, "ab") as output:
            process = subprocess.Popen(
                dying_with_parent([pathlib.Path(self.server).parent / program, *words]),
                cwd=self.root, env=plain_environment(), stdout=output, stderr=output)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process, log

    def start_agent(self, *flags, join=None):
        require_fleet()
        if not (self.root / "engine").exists():
            engine = FakeEngine(self.root / "engine")
            self.addCleanup(engine.server_close)
            self.addCleanup(engine.shutdown)
            self.agent_token = self.invite("--agent")
        return self.background(
            "stele-agent", f"--join={join or self.first.address}",
            f"--join-token-file={self.agent_token}",
            "--name=h1", "--address=127.0.0.1", "--state-dir=agent", "--dns-listen=off",
            "--http-listen=off", "--network=off", f"--engine=unix://{self.root}/engine", *flags)

    def host_record(self):
        """Its create_revision changes if the agent ever loses its lease."""
        found = json.loads(self.stele("get", "/stele/fleet/hosts/h1/agent", "-w", "json"))
        return found["kvs"][0]["create_revision"] if "kvs" in found else None

    def issue(self, user, directory, *flags):
        self.run_client("stele", "user", "grant-role", user, "root")  # if the user exists
        self.stele("cert", "issue", user, "--role=root", "--out", directory, *flags)
        return self.root / directory

    def copy_root_files(self, member, name):
        """Leaves out the temporary files through which a running member replaces the others."""
        return shutil.copytree(member.root_files, self.root / name,
                               ignore=shutil.ignore_patterns("*.??????"))

    def connect(self, files, member=None, address=None):
        member = member or self.first
        context = ssl.create_default_context(cafile=member.root_files / "ca.crt")
        context.load_cert_chain(files / "client.crt", files / "client.key")
        connection = http.client.HTTPSConnection(address or member.address, context=context,
                                                 timeout=PATIENCE_S)
        self.addCleanup(connection.close)
        return connection

    def post(self, files, path, body, headers=None, member=None):
        connection = self.connect(files, member)
        connection.request("POST", f"/v3/{path}", json.dumps(body), headers or {})
        response = connection.getresponse()
        return response.status, json.load(response)

    def expect_in(self, files, member=None):
        status, body = self.post(files, "kv/range", {"key": b64("k")}, member=member)
        self.assertEqual(status, 200, body)

    def expect_revoked(self, files, member=None, address=None):
        connection = self.connect(files, member, address)
        with self.assertRaisesRegex(ssl.SSLError, "CERTIFICATE_REVOKED"):
            connection.connect()
            connection.sock.recv(1)

    def ids_of(self, name):
        rows = json.loads(self.run_client("stele", "cert", "status", "-w", "json").stdout)
        return [row["id"] for row in rows if row["name"] == name]

    def make_certificates_due(self):
        """Starts a rotation, which stays at the clients' step until finish_rotation."""
        self.stele("cert", "rotate-ca", "--detach", "--grace=1h")
        self.first.wait_until("reached step 2", lambda: "step 2" in self.stele("cert", "status"))

    def finish_rotation(self):
        self.stele("cert", "rotate-ca", "--grace=1s")
