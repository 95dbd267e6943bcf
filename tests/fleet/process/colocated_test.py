"""Each host also runs a member of the store, and the one with its leader dies."""

import json
import time
import unittest

from lab_case import LabCase, fleet_lab, main, resolve, serves

ADDRESSES = [f"{fleet_lab.NETWORK}.{number}" for number in (1, 2, 3)]


class ColocatedTest(unittest.TestCase):
    def stele(self, *words):
        return fleet_lab.run([str(LabCase.programs / "stele"), f"--endpoints={self.lab.endpoints}",
                              *words])

    def test_agents_leave_a_member_that_has_vanished(self):
        self.lab = fleet_lab.Lab(LabCase.programs)
        self.addCleanup(self.lab.close)
        self.lab.start()
        self.lab.endpoints = ",".join(f"{address}:2379" for address in ADDRESSES)
        hosts = [self.lab.add_host() for _ in ADDRESSES]
        peers = ",".join(f"{host.name}=http://{host.address}:2380" for host in hosts)
        for host in hosts:
            client, peer = f"http://{host.address}:2379", f"http://{host.address}:2380"
            host.start("steled", [
                str(LabCase.programs / "steled"), f"--name={host.name}", "--data-dir=store",
                f"--listen-client-urls={client}", f"--advertise-client-urls={client}",
                f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}",
                f"--initial-cluster={peers}"])
        for host in hosts:
            fleet_lab.wait_until("a member serves",
                                 lambda: serves(f"{host.address}:2379", "/health"))
        # Now that all members are up, every agent connects to the first one, and the first leads.
        for host in hosts:
            host.agent.end()
            host.start_agent()
        for host in hosts:
            fleet_lab.wait_until("an agent serves",
                                 lambda: serves(f"{host.address}:2390", "/health"))
        first = json.loads(self.stele("endpoint", "status", "-w", "json"))[0]
        self.stele("move-leader", f"{first['Status']['header']['member_id']:x}")
        self.stele("fleet", "run", "web", f"--image={fleet_lab.IMAGE}", "--count=5", "--port=8000")

        def has_recovered():
            addresses = resolve(hosts[1], "web")
            return len(addresses) == 5 and all(
                not address.startswith(ADDRESSES[0]) and serves(address) for address in addresses)

        start = time.monotonic()
        hosts[0].kill()
        fleet_lab.wait_until("five instances serve", has_recovered)
        seconds = time.monotonic() - start
        print(f"failover with the store's leader: {seconds:.1f} s")
        self.assertLess(seconds, 15, "\n".join(host.agent.log_path.read_text() for host in hosts))


if __name__ == "__main__":
    main()
