"""Three members of Stele, and `stele service serve`."""

import contextlib
import pathlib
import subprocess
from typing import Any

from comparison.member import Cluster
from gateway_client import GatewayClient
from waiting import eventually

from . import dns_query, processes
from .processes import Command
from .system import (CHECK_INTERVAL_S, SERVERS, Instance, Program, System, Watcher, ports,
                     unless_refused)


def is_healthy(endpoint: str) -> bool:
    client: Any = GatewayClient(endpoint)  # type: ignore[no-untyped-call]
    return unless_refused(lambda: bool(client.request("GET", "/health").status == 200))()


class Stele(System):
    name = "Stele"
    domain = "fleet.internal"

    def __init__(self, stack: contextlib.ExitStack, work: pathlib.Path, steled: pathlib.Path,
                 load: pathlib.Path) -> None:
        self._cli, self._load = steled.with_name("stele"), load
        self._cluster: Any = stack.enter_context(
            Cluster(steled, work, is_healthy, SERVERS))  # type: ignore[no-untyped-call]
        self._turn = 0
        self.dns_port = ports(1)[0]
        self._name_server = processes.start(
            stack, self._command("serve", f"--dns-listen=127.0.0.1:{self.dns_port}",
                                 "--http-listen=off"), work / "serve.log")
        eventually(lambda: dns_query.has_address(self.dns_port, f"none.{self.domain}") is False,
                   "stele service serve does not answer")

    def _endpoints(self, first: int) -> str:
        return ",".join(self._cluster.endpoints[(first + i) % SERVERS] for i in range(SERVERS))

    def _command(self, *words: str | pathlib.Path) -> Command:
        """The members come first in turn, so that no result depends on where the leader is."""
        return [self._cli, f"--endpoints={self._endpoints(self._turn)}", "service", *words]

    def register(self, stack: contextlib.ExitStack, program: Program, own_host: bool) -> Instance:
        self._turn += 1
        log = program.directory / "log"
        wrapper = processes.start(stack, self._command(
            "register", program.service, program.address, f"--check=http://{program.address}/",
            f"--check-interval={CHECK_INTERVAL_S}s", "--check-retries=1", "--", *program.command),
            log)
        stack.callback(wrapper.wait, 30)
        stack.callback(wrapper.terminate)
        lines = processes.start(stack, self._command("watch", program.service), log,
                                stdout=subprocess.PIPE).stdout
        assert lines
        return Instance(program, Watcher(line.startswith(b"+") for line in lines), wrapper.pid,
                        self._command("drain", program.service, program.address, "--allow-outage"))

    def load_command(self, role: str, group: int) -> Command:
        return [self._load, role, self._endpoints(group)]

    def pids(self) -> dict[str, list[int]]:
        return {"servers": self._cluster.pids, "agents": [self._name_server.pid]}
