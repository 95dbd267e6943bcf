"""Three hosts, each with a member of the store and a web job, update under load."""

import base64
import http.client
import json
import threading
import time

from update_case import UpdateCase, fleet_lab, lab_case, main


class Client(lab_case.DiscoveryClient):
    """Asks the next host's DNS server when one does not answer, as resolvers do."""

    def __init__(self, hosts):
        super().__init__(None, "web")
        self.hosts = list(hosts)

    def resolve(self):
        for _ in self.hosts:
            try:
                if addresses := lab_case.resolve(self.hosts[0], "web", "+time=1", "+tries=1"):
                    return addresses
            except RuntimeError:
                pass
            self.hosts.append(self.hosts.pop(0))
        raise RuntimeError("no DNS server knows the service")

    def run(self):
        addresses, expiry = [], 0
        while not self.is_done.wait(0.02):
            try:
                if time.monotonic() >= expiry:
                    addresses = self.resolve()
                    expiry = time.monotonic() + self.TTL_S
                status, body = lab_case.get(addresses[len(self.answers) % len(addresses)])
                (self.answers if status == 200 else self.failures).append(body)
            except Exception as error:  # whatever it is, the request is lost
                self.failures.append(repr(error))


class Writer(threading.Thread):
    """Writes new keys, and turns to the next member after an error."""

    def __init__(self, hosts):
        super().__init__(daemon=True)
        self.hosts = hosts
        self.acknowledged = []
        self.errors = 0
        self.longest_gap = 0
        self.is_done = threading.Event()

    def put(self, key):
        host = self.hosts[self.errors % len(self.hosts)]
        connection = http.client.HTTPConnection(host.address, 2379, timeout=2)
        try:
            connection.request("POST", "/v3/kv/put",
                               json.dumps({"key": base64.b64encode(key.encode()).decode()}))
            return connection.getresponse().status == 200
        except (OSError, http.client.HTTPException):
            return False
        finally:
            connection.close()

    def run(self):
        last = time.monotonic()
        while not self.is_done.wait(0.02):
            key = f"load/{len(self.acknowledged) + self.errors}"
            if self.put(key):
                self.acknowledged.append(key)
                self.longest_gap = max(self.longest_gap, time.monotonic() - last)
                last = time.monotonic()
            else:
                self.errors += 1


class ThreeHostsTest(UpdateCase):
    has_members = True
    host_count = 3

    def reboot(self, host):
        self.assertEqual(self.holders(), [f"update:{host.name}"])
        self.assertEqual(host.podman("ps", "--quiet"), "", "the host reboots with containers")
        others = [other for other in self.hosts if other is not host]
        for other in others:
            fleet_lab.wait_until(f"the member on {other.name} is healthy",
                                 lambda: lab_case.serves(f"{other.address}:2379", "/health"), 10)
        self.reboots.append(host.name)
        super().reboot(host)

    def test_version_2_reaches_all_and_a_bad_version_3_stops_at_the_canary(self):
        self.reboots = []
        self.run_job("web", "--count=3", "--port=8000", "--update-monitor=1s",
                     "--update-parallelism=3")
        writer = Writer(self.hosts)
        writer.start()
        with Client(self.hosts) as client:
            self.start_rollout(self.bundle("2"), "2", "--soak=3s")
            good = self.run_to_end()
            self.assertEqual(good["rollout"]["state"], "done", good)
            self.assertEqual(self.reboots, ["host1", "host2", "host3"])
            self.start_rollout(self.bundle("3", healthy=False), "3")
            bad = self.run_to_end()
        writer.is_done.set()
        writer.join()
        print(self.stele("fleet", "update", "status").stdout)

        self.assertEqual(bad["rollout"]["state"], "halted")
        self.assertIn("host1: version 3 was not healthy within 8s: ", bad["rollout"]["cause"])
        self.assertEqual([host.booted for host in self.hosts],
                         [list("ABAB"), list("AB"), list("AB")])
        for status in [good, bad]:
            self.assertEqual([(host["slot"], host["version"]) for host in status["hosts"]],
                             3 * [("B", "2")])
        self.assertEqual(self.hosts[0].grubenv("list"), {
            "ORDER": "B A", "A_OK": "0", "A_TRY": "0", "B_OK": "1", "B_TRY": "0"})
        self.assertEqual(self.drained(), [])

        stored = set(self.stele("get", "load/", "--prefix", "--keys-only").stdout.split())
        lost = [key for key in writer.acknowledged if key not in stored]
        print(f"{len(writer.acknowledged)} writes, {len(lost)} lost, {writer.errors} sent to a "
              f"member that was away, longest gap {writer.longest_gap:.1f} s; "
              f"{len(client.answers)} requests, {len(client.failures)} failed")
        self.assertEqual(lost, [])
        self.assertEqual(client.failures, [])
        self.assertGreater(min(len(writer.acknowledged), len(client.answers)), 100)


if __name__ == "__main__":
    main()
