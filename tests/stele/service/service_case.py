"""What the tests of `stele service` share."""

import json
import pathlib
import socket
import struct

from command_case import SERVER
from delivery_case import PATIENCE_S, DeliveryCase, main

__all__ = ["PATIENCE_S", "SERVER", "ServiceCase", "ask_dns", "example_with", "main"]

RECORDS = "/skydns/internal/fleet/"
REPORTS = "/stele/health" + RECORDS


def example_with(words):
    """The block of docs/discovery.md that has the words."""
    manual = pathlib.Path(__file__).resolve().parents[3] / "docs/discovery.md"
    blocks = manual.read_text().split("```")[1::2]
    (block,) = [block.split("\n", 1)[1] for block in blocks if words in block]
    return block


def ask_dns(port, name, prefix=b""):
    """The response code, and the sorted IPv4 addresses of the name."""
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    query = struct.pack(">6H", 7, 0x100, 1, 0, 0, 0) + prefix + labels + b"\0\0\1\0\1"
    with socket.socket(type=socket.SOCK_DGRAM) as link:
        link.settimeout(1)
        link.sendto(query, ("127.0.0.1", port))
        try:
            reply = link.recv(4096)
        except TimeoutError:
            return None, []
    marker = b"\0\1\0\1"
    rest, addresses = reply[len(query):], []
    for _ in range(struct.unpack(">H", reply[6:8])[0]):
        rest = rest[rest.index(marker) + 10:]
        addresses.append(socket.inet_ntoa(rest[:4]))
    return reply[3] & 15, sorted(addresses)


class ServiceCase(DeliveryCase):
    def instances(self, *words):
        """What `service list --all` shows, by address."""
        output = self.stele("service", "list", "--all", "-wjson", *words)
        listed = json.loads(next(line for line in output.splitlines() if line.startswith("[")))
        return {f"{each['host']}:{each['port']}": each for each in listed}

    def wait_for_state(self, address, state, reason=""):
        def found():
            instance = self.instances().get(address, {})
            return instance.get("state") == state and reason in instance["reason"] and instance

        try:
            return self.eventually(found)
        except AssertionError:
            self.fail(f"{address} is not {state}: {self.instances()}\n{self.read('log')}")

    def register(self, address, *words, service="web", state="ready"):
        process = self.follow("service", "register", service, address, "--ttl=3", *words)
        self.wait_for_state(address, state)
        return process
