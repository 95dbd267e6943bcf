"""HAProxy finds instances by DNS, with the recipe of docs/discovery.md. usage: --server STELED"""

import csv
import json
import socket
import time
import unittest

from command_case import b64
from etcdctl_cluster import free_ports
from haproxy import HAPROXY, start_haproxy
from service_case import RECORDS, ServiceCase, example_with, main
from waiting import eventually


@unittest.skipUnless(HAPROXY.exists(), "run tools/references/unpack_engine")
class HaproxyTest(ServiceCase):
    def add(self, numbers: range, weight: int = 100) -> dict[str, int]:
        """Writes records as `service register` names them. Returns the weights by address."""
        hosts = [f"127.100.{100 + number // 100}.{100 + number % 100}" for number in numbers]
        self.call("kv/txn", success=[{"request_put": {
            "key": b64(f"{RECORDS}web/{host.replace('.', '-')}-8000"),
            "value": b64(json.dumps({"host": host, "port": 8000, "weight": weight}))}}
            for host in hosts])
        return {f"{host}:8000": weight for host in hosts}

    def in_rotation(self) -> dict[str, int]:
        with socket.socket(socket.AF_UNIX) as link:
            if link.connect_ex(str(self.directory / "stats")) != 0:
                return {}
            link.sendall(b"show stat\n")
            with link.makefile() as answer:
                return {row["addr"]: int(row["weight"]) for row in csv.DictReader(answer)
                        if row["type"] == "2" and not row["status"].startswith("MAINT")}

    def expect(self, weights: dict[str, int]) -> None:
        self.eventually(lambda: self.in_rotation() == weights)

    def test_it_gets_500_instances_and_follows_their_weights(self) -> None:
        dns, front = free_ports(2)
        self.follow("service", "serve", f"--dns-listen=127.0.0.1:{dns}", "--http-listen=off")
        weights = self.add(range(20))
        self.wait_for("serving DNS")
        recipe = example_with("server-template")
        (self.directory / "haproxy.cfg").write_text(
            f"global\n  maxconn 100\n  stats socket {self.directory}/stats level admin\n" +
            recipe.replace(":2353", f":{dns}").replace("bind :80", f"bind 127.0.0.1:{front}"))
        start_haproxy(self, self.directory)
        self.expect(weights)
        for first in range(0, 500, 100):
            weights |= self.add(range(first, first + 100))
        self.expect(weights)
        weights |= self.add(range(1), weight=10)
        self.expect(weights)
        # Longer than the recipe lets HAProxy keep an instance that is missing from the answers.
        for _ in range(10):
            time.sleep(0.5)
            self.assertEqual(self.in_rotation(), weights)
        self.stele("del", f"{RECORDS}web/127-100-100-100-8000")
        del weights["127.100.100.100:8000"]
        self.expect(weights)
        self.stele("del", "--prefix", f"{RECORDS}web/")
        eventually(lambda: not self.in_rotation(), "HAProxy keeps the last instances", 20)


class HostNameTest(ServiceCase):
    def test_a_name_that_haproxy_would_miss_is_registered_only_on_request(self) -> None:
        self.assertIn("add --allow-name",
                      self.stele("service", "register", "web", "localhost:1", "true", code=128))
        self.assertEqual(self.values("/skydns/"), {})
        self.register("localhost:1", "--allow-name")


if __name__ == "__main__":
    main()
