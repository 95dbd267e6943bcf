"""Members of a server on free loopback ports, for the tests in Python."""

import os
import pathlib
import shutil
import time

from gateway_client import GatewayClient
from member_process import PATIENCE_S, READY, MemberProcess, dying_with_parent  # noqa: F401
from reserved_ports import free_ports

SANITIZED = "STELE_SANITIZED" in os.environ  # memory use and speed then mean nothing
JUDGES_SPEED = "STELE_JUDGES_SPEED" in os.environ  # the test has the machine to itself


class Cluster:
    """Members of one server, in a directory of their own. `flags` are added to each one's."""

    def __init__(self, binary, directory, members=3, flags=(), scheme="http"):
        self.binary = binary
        self.scheme = scheme
        self.size = members
        self.flags = list(flags)
        self.directory = pathlib.Path(directory)
        self.processes = []
        for _ in range(3):  # A port may be taken before the server binds it.
            if self._start():
                return
        raise RuntimeError(f"{binary} did not start; see {directory}")

    def _start(self):
        self.stop()
        self.commands = []
        shutil.rmtree(self.directory, ignore_errors=True)
        self.directory.mkdir()
        ports = free_ports(2 * self.size)
        client_ports, peer_ports = ports[:self.size], ports[self.size:]
        self.clients = [f"127.0.0.1:{port}" for port in client_ports]
        self.ports = {str(port): f"PORT{i}" for i, port in enumerate(ports)}
        self.peer_urls = [f"{self.scheme}://127.0.0.1:{port}" for port in peer_ports]
        initial = ",".join(f"m{i}={url}" for i, url in enumerate(self.peer_urls))
        for i, (client, peer) in enumerate(zip(client_ports, self.peer_urls)):
            client = f"{self.scheme}://127.0.0.1:{client}"
            command = [self.binary, "--name", f"m{i}", "--data-dir", str(self.directory / f"m{i}"),
                       "--listen-client-urls", client, "--advertise-client-urls", client,
                       "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                       "--initial-cluster", initial, "--initial-cluster-state", "new"] + self.flags
            self.commands.append(command)
            self.processes.append(None)
            self.start_member(i)
        deadline = time.monotonic() + PATIENCE_S
        while time.monotonic() < deadline:
            if any(process.poll() is not None for process in self.processes):
                return False
            if all(READY in self._log(i).read_bytes() for i in range(self.size)):
                self._catch_up()
                return True
            time.sleep(0.02)
        return False

    def _catch_up(self):
        """A member that is ready may not have applied the others' names and client URLs yet.
        The health check is a linearizable read, after which it has."""
        if self.size > 1 and self.scheme == "http":
            for address in self.clients:
                GatewayClient(address).request("GET", "/health")

    def _log(self, member):
        return self.directory / f"m{member}.log"

    def start_member(self, member):
        """Starts a member, for the first time or with the data it left."""
        started = MemberProcess(self._log(member)).launch(self.commands[member])
        self.processes[member] = started.process

    def kill_member(self, member):
        self.processes[member].kill()
        self.processes[member].wait()

    def restart_member(self, member, command):
        """Ends a member in order, starts it with `command`, and waits until it serves."""
        served = self._log(member).read_bytes().count(READY)
        self.processes[member].terminate()
        self.processes[member].wait(timeout=PATIENCE_S)
        self.commands[member] = command
        self.start_member(member)
        deadline = time.monotonic() + PATIENCE_S
        while self._log(member).read_bytes().count(READY) == served:
            if self.processes[member].poll() is not None or time.monotonic() > deadline:
                raise RuntimeError(self._log(member).read_text())
            time.sleep(0.02)

    def stop(self):
        for member in range(len(self.processes)):
            self.kill_member(member)
        self.processes = []


def etcdctl_environment(endpoints):
    """The environment of an etcdctl that is to talk to `endpoints`, a list; empty for none."""
    environment = {k: v for k, v in os.environ.items() if not k.startswith("ETCDCTL_")}
    environment["ETCDCTL_API"] = "3"
    if endpoints:
        environment["ETCDCTL_ENDPOINTS"] = ",".join(endpoints)
    return environment
