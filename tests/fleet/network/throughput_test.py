"""TCP throughput between containers on two hosts, beside that between the hosts themselves.

Needs root, and iperf3 from `tools/references/unpack_engine docker`. As a benchmark, it fails if
VXLAN gives less than half.
"""

import json
import statistics

from network_case import SETTINGS, NetworkCase, Place, attachment, fleet_lab, job, lab_case, on_host
from etcdctl_cluster import IS_BENCHMARK

IPERF = fleet_lab.DOCKER_ROOT / "usr/bin/iperf3"
ROUNDS = 21 if IS_BENCHMARK else 1  # single rounds give 46 to 80 %
SECONDS = 2


def gigabits(client, server, address):
    listener = server.start(IPERF, "--server", "--one-off", "--forceflush")
    while "listening" not in listener.stdout.readline():
        assert listener.poll() is None, "iperf3 has ended"
    result = json.loads(client.run(IPERF, "--client", address, "--time", SECONDS, "--json"))
    listener.communicate()
    return result["end"]["sum_received"]["bits_per_second"] / 1e9


class Throughput(NetworkCase):
    host_flags = [[], []]

    def test_throughput(self):
        if not IPERF.exists():
            self.skipTest("iperf3 is missing; tools/references/unpack_engine docker unpacks it")
        self.wait_for_subnets()
        self.deploy({name: job("bench", [attachment("bench.default", name)], on_host(host))
                     for name, host in [("client", "host1"), ("server", "host2")]})
        (client,), (server,) = self.containers_of("client"), self.containers_of("server")
        (virtual,) = client.dig("server")
        first, second = map(Place, self.hosts)
        shares = {}
        for mode, tunnel in [("vxlan", "stelenet-vx"), ("wireguard", "stelenet-wg")]:
            self.stele("put", SETTINGS,
                       json.dumps({"format": 1, "range": "10.80.0.0/13", "mode": mode}))
            self.wait(f"{mode} is up", lambda: all(tunnel in host.run("ip", "route")
                                                   for host in (first, second)))
            self.wait(f"{mode} carries traffic", lambda: client.reachable(server.url))
            # In turns, so that other load on the machine falls on both.
            rounds = [(gigabits(first, second, second.host.address),
                       gigabits(client, server, virtual)) for _ in range(ROUNDS)]
            direct, across = map(statistics.median, zip(*rounds))
            shares[mode] = statistics.median(b / a for a, b in rounds)
            print(f"{mode}: {across:.2f} Gbit/s, {shares[mode]:.0%} of {direct:.2f} between hosts;",
                  "rounds:", *(f"{b / a:.0%}" for a, b in rounds), flush=True)
            self.assertGreater(across, 0, mode)
        if IS_BENCHMARK:
            self.assertGreaterEqual(shares["vxlan"], 0.5)


if __name__ == "__main__":
    lab_case.main()
