"""Two hosts with real containers, and a job that appends numbered rows to a volume."""

import contextlib
import json
import os
import pathlib
import socket
import sys

from secure_members import Repeater
from site_under_test import wait_until

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tools/lab"))

import fleet_lab  # noqa: E402

# Each run counts on from the rows that it finds, so a second writer repeats a number. A row is
# acknowledged to the drill once it is synced.
WRITER = """trap exit TERM; touch /data/rows
number=$(wc -l </data/rows); run=$(cat /proc/sys/kernel/random/uuid)
while :; do
  number=$((number + 1))
  echo $number $run >>/data/rows && sync /data/rows && echo $number $run | nc -w 1 $0 $1
  sleep 0.2
done"""


class Fleet(contextlib.ExitStack):
    def __init__(self, site, files):
        super().__init__()
        self.site, self.files = site, files
        self.lab = fleet_lab.Lab(site.server.parent)
        self.acknowledged = []
        self.job = "db"
        self.archive = None  # of the job's image, once that is a pushed one
        self.web_site = None
        self.store_may_differ = False

    def open(self):
        self.callback(self.lab.close)
        self.callback(self.keep_logs)
        self.lab.start()
        pathlib.Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
        for prefix in "/stele/fleet/", "/skydns/internal/fleet/":
            self.site.admin("role", "grant-permission", "app", "--prefix", "readwrite", prefix)
        self.listener = self.enter_context(socket.create_server((fleet_lab.CALLER_ADDRESS, 0)))
        self.listener.settimeout(1)
        self.enter_context(Repeater(self.receive, 0))
        self.lab.on_boot = lambda host: host.namespaces.ip(
            f"route add default via {fleet_lab.CALLER_ADDRESS}")
        self.reconnect()
        secret_key = self.lab.directory / "secret.key"
        secret_key.write_text(os.urandom(32).hex())
        for _ in range(2):
            self.lab.add_host([f"--cacert={self.files}/ca.crt", f"--cert={self.files}/client.crt",
                               f"--key={self.files}/client.key", f"--secret-key={secret_key}"])
        wait_until("both hosts are up", lambda: self.report().get("hosts_up") == 2)
        self.apply()
        self.await_rows()

    def keep_logs(self):
        for log in self.lab.directory.glob("*/agent.log"):
            (self.site.root / f"agent-{log.parent.name}.log").write_bytes(log.read_bytes())

    def receive(self, _):
        with contextlib.suppress(OSError), self.listener.accept()[0] as connection:
            connection.settimeout(1)
            if (row := connection.recv(100).decode()).endswith("\n"):
                self.acknowledged.append(row.strip())

    def reconnect(self):
        """After the store has got new addresses or certificates, or was restored."""
        self.lab.endpoints = ",".join(f"https://{each.address}" for each in self.site.members)
        for host in self.lab.hosts:
            self.store_may_differ = True
            host.agent.end()
            host.start_agent()

    def apply(self):
        command = ["sh", "-c", WRITER.replace("$", "$$"), *map(str, self.listener.getsockname())]
        file = self.site.root / "compose.yaml"
        if self.archive:  # a restored store may not know it
            self.site.admin("fleet", "push", "--archive", self.archive, "pushed")
        others = self.web_site.services() if self.web_site else {}
        file.write_text(json.dumps({"name": "drill", "services": {**others, self.job: {
            "image": "pushed" if self.archive else fleet_lab.IMAGE, "command": command,
            "volumes": ["data:/data"],
            "deploy": {"update_config": {"monitor": "1s"}}}}}))
        self.site.admin("fleet", "apply", "--prune", "-f", file)

    def home_and_other(self):
        name = self.site.admin("fleet", "exec", self.job, "--", "sh", "-c", "echo $FLEET_HOST")
        return sorted(self.lab.hosts, key=lambda host: host.name != name.strip())

    def report(self):
        return self.site.status().get("fleet") or {}

    def is_healthy(self):
        report = self.report()
        if self.store_may_differ and "hosts accept" in str(report):
            self.site.as_root("fleet", "hosts", "accept", "--all")
        return report.get("health") == "healthy"

    def await_rows(self):
        goal = len(self.acknowledged) + 3
        wait_until(lambda: f"the fleet is healthy and writes rows: {self.report()}",
                   lambda: self.is_healthy() and len(self.acknowledged) >= goal)

    def check(self):
        self.await_rows()
        acknowledged = set(self.acknowledged)
        rows = self.site.admin("fleet", "exec", self.job, "--", "cat", "/data/rows").splitlines()
        lost = acknowledged - set(rows)
        assert not lost, f"{len(lost)} acknowledged rows are missing, such as {min(lost)}"
        numbers = [int(row.split()[0]) for row in rows]
        assert numbers == list(range(1, len(rows) + 1)), "the volume had two writers"
        if self.web_site:
            self.web_site.check()
