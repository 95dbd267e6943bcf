"""Other programs find the instances, with the configuration of docs/discovery.md.

usage: neighbours_test.py DIRECTORY --server STELED

Builds a program with Debian 13's client of etcd in DIRECTORY. Ends with 77 if a program is missing.
"""

import json
import pathlib
import shutil
import subprocess
import sys
import urllib.request

from etcdctl_cluster import dying_with_parent, free_ports
from service_case import PATIENCE_S, ServiceCase, ask_dns, example_with, main

ROOT = pathlib.Path(__file__).resolve().parents[3]
GO = ROOT / "build/long/newer-go/bin/go"
GOPATH = ROOT / "build/long/newer-client/root/usr/share/gocode"
COREDNS = ROOT / "build/long/coredns/bin/coredns"
DNSMASQ = ROOT / "build/long/dnsmasq/root"
A, B, WEB = "192.0.2.1:80", "192.0.2.2:80", "web.fleet.internal"


class NeighboursTest(ServiceCase):
    def setUp(self):
        super().setUp()
        self.register(A, "--tag=canary", "--meta=version=1.4", "--weight=5")
        self.register(B)
        self.dns, self.http, self.port = free_ports(3)
        self.follow("service", "serve", f"--dns-listen=127.0.0.1:{self.dns}",
                    f"--http-listen=127.0.0.1:{self.http}")

    def launch(self, *command, **variables):
        with open(self.root / "log", "ab") as log:
            process = subprocess.Popen(dying_with_parent(list(map(str, command))), stdout=log,
                                       stderr=log, cwd=self.root,
                                       env={**self.environment, **variables})
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

    def expect_a_drain_in_dns(self):
        self.eventually(lambda: ask_dns(self.port, WEB) == (0, ["192.0.2.1", "192.0.2.2"]))
        self.stele("service", "drain", "web", A)
        self.eventually(lambda: ask_dns(self.port, WEB) == (0, ["192.0.2.2"]))

    def test_coredns_serves_the_records(self):
        (self.root / "Corefile").write_text(
            f"fleet.internal:{self.port} {{\n bind 127.0.0.1\n etcd {{\n"
            f" endpoint http://{self.cluster[0].address}\n }}\n}}\n")
        self.launch(COREDNS)
        self.expect_a_drain_in_dns()

    def test_dnsmasq_forwards_the_domain(self):
        (self.root / "conf").write_text(example_with("server=/").replace("2353", str(self.dns)))
        self.launch(DNSMASQ / "usr/sbin/dnsmasq", "--no-daemon", "--conf-file=conf", "--no-resolv",
                    "--stop-dns-rebind", "--listen-address=127.0.0.1", "--bind-interfaces",
                    f"--port={self.port}",
                    LD_LIBRARY_PATH=":".join(map(str, DNSMASQ.glob("**/lib/*-gnu"))))
        self.expect_a_drain_in_dns()

    def test_prometheus_gets_targets_with_labels_and_the_alert(self):
        rules = (ROOT / "contrib/prometheus/stele-service-alerts.yml").read_text()
        (self.root / "stele-service-alerts.yml").write_text(rules.replace("for: 1m", "for: 0s"))
        # Prometheus would connect to the targets, so they must be on this host.
        for address in A, B:
            self.stele("service", "drain", "web", address, "--allow-outage")
        (target,) = free_ports(1)
        self.register(f"127.0.0.1:{target}", "--tag=canary", "--meta=version=1.4")
        (self.root / "prometheus.yml").write_text(
            "global: {scrape_interval: 1s, scrape_timeout: 1s, evaluation_interval: 1s}\n" +
            example_with("http_sd_configs").replace("2354", str(self.http)))
        self.launch("prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=series",
                    f"--web.listen-address=127.0.0.1:{self.port}")

        def series(query):
            url = f"http://127.0.0.1:{self.port}/api/v1/query?query={query}"
            try:
                with urllib.request.urlopen(url, timeout=PATIENCE_S) as reply:
                    return [each["metric"] for each in json.load(reply)["data"]["result"]]
            except OSError:
                return []

        (labels,) = self.eventually(lambda: series('up{service="web"}'))
        self.assertEqual((labels["version"], labels["tags"]), ("1.4", ",canary,"))
        self.stele("service", "drain", "web", f"127.0.0.1:{target}", "--allow-outage")
        self.eventually(lambda: series('ALERTS{alertname="SteleServiceDown",service="web"}'))

    def test_the_resolver_of_etcd_finds_the_instances(self):
        build = pathlib.Path(sys.argv[1]).resolve()
        subprocess.run([GO, "build", "-o", build / "resolver", "."], check=True, timeout=600,
                       cwd=pathlib.Path(__file__).with_name("go_resolver"),
                       env={"GO111MODULE": "off", "GOPATH": GOPATH, "GOCACHE": build / "cache",
                            "CGO_ENABLED": "0"})
        addresses = [f"127.0.0.1:{port}" for port in sorted(free_ports(2))]
        for address in addresses:
            self.register(address, "--tag=a", "--meta=b=c", service="grpc")
        self.launch(build / "resolver", self.cluster[0].address,
                    "etcd:////skydns/internal/fleet/grpc", *addresses)
        self.wait_for(f"answered by [{' '.join(addresses)}]")
        self.stele("service", "drain", "grpc", addresses[0])
        self.eventually(lambda: self.read("log").endswith(f"answered by [{addresses[1]}]\n"))


if __name__ == "__main__":
    if not (all(path.exists() for path in (COREDNS, DNSMASQ, GO, GOPATH))
            and shutil.which("prometheus")):
        print("skipped: a program is missing; run ./dev test --long discovery")
        sys.exit(77)
    main()
