"""A test case with a cluster and a console of its own."""

import http.client
import json
import re
import select

from build_options import require_fleet
from command_case import CommandCase, b64, main
from etcdctl_cluster import PATIENCE_S

__all__ = ["PATIENCE_S", "ConsoleCase", "b64", "main"]


class ConsoleCase(CommandCase):
    def start_console(self, *flags):
        """Later calls go to this console."""
        self.console = process = self.start("console", "--listen", "127.0.0.1:0", *flags)
        self.assertTrue(select.select([process.stdout], [], [], PATIENCE_S)[0], "it prints no URL")
        line = process.stdout.readline().decode()
        found = re.fullmatch(r"Open (http://127\.0\.0\.1:(\d+)/)#token=(\w+)\n", line)
        self.assertTrue(found, line)
        self.url, self.port, self.token = found[1], int(found[2]), found[3]

    def http(self, method, path, body=None, headers=None):
        """The status, the headers and the body."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=3 * PATIENCE_S)
        try:
            connection.request(method, path, body, headers or {})
            response = connection.getresponse()
            return response.status, response.headers, response.read()
        finally:
            connection.close()

    def api(self, name, status=200, **request):
        found, _, body = self.http("POST", f"/api/{name}", json.dumps(request),
                                   {"X-Stele-Token": self.token})
        self.assertEqual(found, status, body)
        return json.loads(body)

    def put_all(self, pairs, path="stele/commit"):
        """Writes them in one revision."""
        self.call(path, success=[{"request_put": {"key": b64(key), "value": b64(value)}}
                                 for key, value in pairs])

    def add_queue(self, name, values, first_lease):
        """A lock if the values are empty, and otherwise an election."""
        for lease, value in enumerate(values, first_lease):
            self.call("lease/grant", ID=lease, TTL=3600)
            self.put(f"{name}/{lease:x}", value, lease=lease)

    def add_fleet(self):
        """The records of a job, two hosts, a service and a rollout, with no agent behind them."""
        require_fleet()

        def record(path, **fields):
            self.put(f"/stele/fleet/{path}", json.dumps({"format": 1, **fields}))

        self.stele("fleet", "run", "web", "--image", "nginx:1.27", "--detach")
        for number in (1, 2):
            record(f"hosts/h{number}/agent", address=f"192.0.2.{number}", labels={"zone": "a"},
                   capacity={"memory_bytes": 8 << 30, "cpu_millis": 4000})
            record(f"update/hosts/h{number}", group="default", slot="A", version="1", step="idle")
        record("hosts/h1/instances/web-1", job="web", slot=1, version=1,
               container={"image": "nginx:1.27"})
        record("status/h1/web-1", state="ready")
        self.put("/skydns/internal/fleet/web/web-1", '{"host": "192.0.2.1", "port": 8080}')
        self.stele("fleet", "update", "start", "--version", "2",
                   "--bundle", "http://127.0.0.1/host-2.raucb")
