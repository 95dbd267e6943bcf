"""examples/shop, unchanged, on three hosts: nginx, an application, PostgreSQL and Redis."""

import http.client
import os
import re
import threading
import unittest.mock

from lab_case import ROOT, LabCase, fleet_lab, get, main, serves

import example_images  # isort: skip

wait_until = fleet_lab.wait_until
FILE = ROOT / "examples/shop/compose.yaml"
ANSWER = r"(\w+) from ([\w-]+): order (\d+), visit (\d+)"


class Customer(threading.Thread):
    """Knows one address, and orders without a pause and without retries."""

    def __init__(self, address):
        super().__init__(daemon=True)
        self.address, self.answers, self.failures = address, [], []
        self.is_done = threading.Event()

    def __enter__(self):
        self.start()
        wait_until("an order is taken", lambda: self.answers)
        return self

    def __exit__(self, *_):
        self.is_done.set()
        self.join()

    def run(self):
        while not self.is_done.wait(0.05):
            try:
                status, body = get(self.address)
            except (OSError, http.client.HTTPException) as error:
                status, body = 0, repr(error)
            (self.answers if status == 200 else self.failures).append(body)

    def orders(self):
        return {re.match(ANSWER, answer)[3] for answer in self.answers}


class ApplicationTest(LabCase):
    def apply(self, *flags, **variables):
        with unittest.mock.patch.dict(os.environ, variables):
            return self.stele("fleet", "apply", "-f", FILE, *flags)

    def rows(self):
        query = 'psql "$DATABASE_URL" -Atc "select id from orders"'
        return set(self.stele("fleet", "exec", "app", "--", "sh", "-c", query).stdout.split())

    def order(self, host, port=8080):
        status, body = get(f"{host.address}:{port}")
        self.assertEqual(status, 200, body)
        return re.match(ANSWER, body).groups()

    def can_connect(self, job, address, port):
        script = f"nc -w 1 {address} {port} </dev/null && echo yes || echo no"
        return self.stele("fleet", "exec", job, "--", "sh", "-c", script).stdout.endswith("yes\n")

    def check_a_second_project(self):
        warnings = self.apply("-p", "copy", PORT="8081", GREETING="copy").stderr
        self.assertIn("runs as copy-db", warnings)
        greeting, instance, order, visit = self.order(self.hosts[2], 8081)
        self.assertEqual((greeting, order, visit), ("copy", "1", "1"))
        self.assertRegex(instance, "^copy-app-")
        for own, other in [("", "copy-"), ("copy-", "")]:
            for prefix, is_reached in [(own, True), (other, False)]:
                address = self.instances(prefix + "cache")[0]["network_address"]
                self.assertEqual(self.can_connect(own + "app", address, 6379), is_reached)
        self.stele("fleet", "down", "-p", "copy")
        self.assertEqual(set(self.jobs()), {"proxy", "app", "migrate", "db", "cache"})

    def check_a_rolling_update(self):
        with Customer(f"{self.hosts[0].address}:8080") as customer:
            self.assertIn("db unchanged", self.apply(GREETING="hi").stdout)
        print(f"rolling update: {len(customer.failures)} of {len(customer.answers)} requests lost")
        self.assertEqual(customer.failures, [])
        self.assertEqual({answer.split()[0] for answer in customer.answers}, {"hello", "hi"})
        return customer.orders()

    def check_a_reboot_and_a_drain(self, home, entrance):
        def waits():
            return f"volume stele.db.data on {home.name}" in self.jobs()["db"]["unplaced"]["reason"]

        def is_back():
            return self.jobs()["db"]["ready"] and serves(entrance)

        with Customer(entrance) as customer:
            home.kill()
            wait_until("the database waits for its host", waits)
            home.boot()
            wait_until("the shop is back after the reboot", is_back)
            drained = self.stele("fleet", "drain", home.name)
            self.assertIn("db is stopped, and waits", drained.stderr)
            self.assertTrue(waits())
            self.stele("fleet", "undrain", home.name)
            wait_until("the shop is back after the drain", is_back)
        self.assertEqual(self.instances("db")[0]["host"], home.name)
        return customer.orders()

    def test_the_shop(self):
        archive = self.lab.directory / "example.tar"
        example_images.write_archive(archive)
        for host in self.hosts:
            host.cli("load", "--input", str(archive))
        self.assertEqual(re.findall("Warning: (.*)", self.apply().stderr),
                         ["app is not built without --build; the hosts pull localhost/shop:1"])
        orders = {self.order(host)[2] for host in self.hosts}
        self.assertEqual(orders, {"1", "2", "3"})
        self.assertEqual(self.logs("migrate").count("CREATE TABLE"), 1)
        if not self.short:
            self.check_a_second_project()
        orders |= self.check_a_rolling_update()
        home = self.host_of(self.instances("db")[0])
        other = next(host for host in self.hosts if host is not home)
        orders |= self.check_a_reboot_and_a_drain(home, f"{other.address}:8080")
        missing = orders - self.rows()
        print(f"reboot and drain: {len(missing)} of {len(orders)} committed rows lost")
        self.assertEqual(missing, set())
        self.assertEqual(self.jobs()["migrate"]["state"], "finished")


if __name__ == "__main__":
    main()
