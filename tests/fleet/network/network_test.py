"""The container network and the entrance, with real containers on three hosts.

host1 runs shop-web, shop-front and blog-db; host2 runs shop-web, shop-db and blog-app; host3 runs
nothing. shop-front and shop-db have no network in common.
"""

import http.server
import json
import os
import pathlib
import signal
import socket
import ssl
import struct
import sys
import threading
import time

from network_case import (ENDPOINTS, SETTINGS, Load, NetworkCase, Place, attachment, fleet_lab,
                          job, lab_case, on_host)

VXLAN_PORT = 2391
JOBS = {
    "shop-web": job(
        "shop", [attachment("shop.front", "web", "www.shop.example"),
                 attachment("shop.back", "web", internal=True)],
        on_host("host3", negated=True), everywhere=True,
        ports=[{"container": 8000, "host": 8080},
               {"container": 5000, "host": 5001, "protocol": "udp"}],
        domains=[{"name": "shop.example", "port": 8000}]),
    "shop-front": job("shop", [attachment("shop.front", "front")], on_host("host1"),
                      options={"hostname": "secret", "extra_hosts": ["outer:host-gateway"]}),
    "shop-db": job("shop", [attachment("shop.back", "db", internal=True)], on_host("host2")),
    "blog-db": job("blog", [attachment("blog.default", "db")], on_host("host1"),
                   ports=[{"container": 8000, "host": 8090, "local": True}]),
    "blog-app": job("blog", [attachment("blog.default", "app")], on_host("host2"),
                    domains=[{"name": "*.blog.example", "port": 8000, "tls_port": 8443}]),
}

# Arguments: a URL and a file. Asks until the file exists, then prints the counts of the results.
CLIENT = """import collections, json, os, sys, time, urllib.request
results = collections.Counter()
while not os.path.exists(sys.argv[2]):
    try:
        results[urllib.request.urlopen(sys.argv[1], timeout=5).read().decode().split()[0]] += 1
    except Exception as error:
        results[repr(error)] += 1
    if results.total() == 1:
        print("started", flush=True)
    time.sleep(0.03)
print(json.dumps(results))"""

# Arguments: a port and a name. Prints each datagram, and answers it with the name.
UDP_SERVER = """import socket, sys
server = socket.socket(type=socket.SOCK_DGRAM)
server.bind(("", int(sys.argv[1])))
server.settimeout(60)
print("listening", flush=True)
while (message := server.recvfrom(65536))[0] != b"end":
    print(message[0][:20].decode(errors="replace"), len(message[0]), flush=True)
    server.sendto(sys.argv[2].encode(), message[1])"""

# Arguments: an address, a port and the bytes in hexadecimal.
UDP_CLIENT = """import socket, sys
socket.socket(type=socket.SOCK_DGRAM).sendto(bytes.fromhex(sys.argv[3]),
                                             (sys.argv[1], int(sys.argv[2])))"""

# Arguments: the certificate and its key.
TLS_SERVER = """import contextlib, socket, ssl, sys
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(*sys.argv[1:])
server = context.wrap_socket(socket.create_server(("", 8443)), server_side=True)
server.settimeout(60)
print("listening", flush=True)
client = None
while not client:
    with contextlib.suppress(ssl.SSLError, ConnectionError):
        client = server.accept()[0]
client.sendall(b"secure")
client.recv(1)"""


def vxlan_packet(source, destination, payload):
    """What a host sends for a datagram from one container to port 5000 of another."""
    addresses = socket.inet_aton(source) + socket.inet_aton(destination)
    header = struct.pack(">BBHIBBH", 0x45, 0, 28 + len(payload), 0, 64, 17, 0) + addresses
    checksum = -sum(struct.unpack(">10H", header)) % 0xffff
    gateway = b"\x02\x53" + addresses[4:7] + b"\x01"
    return (struct.pack(">II", 1 << 27, 1 << 8) + gateway + b"\x02\0\0\0\0\x63\x08\0" +
            header[:10] + struct.pack(">H", checksum) + addresses +
            struct.pack(">4H", 4000, 5000, 8 + len(payload), 0) + payload)


class ClientAddress(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(self.client_address[0].encode())

    def log_message(self, *_):
        pass


class NetworkTest(NetworkCase):
    # The other hosts must not send host2 more than it takes.
    host_flags = [[], ["--network-mtu=1400"], []]

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.lab.switch.ip(f"link set {cls.hosts[1].port} mtu 1400")
        cls.hosts[1].namespaces.ip("link set eth0 mtu 1400")
        cls.hosts[1].agent.end()  # its connections have the old MTU
        cls.hosts[1].start_agent()
        cls.wait_for_subnets()
        cls.deploy(JOBS)
        cls.find_containers()
        outside = http.server.ThreadingHTTPServer((fleet_lab.CALLER_ADDRESS, 0), ClientAddress)
        threading.Thread(target=outside.serve_forever, daemon=True).start()
        cls.addClassCleanup(outside.server_close)
        cls.outside = f"http://{fleet_lab.CALLER_ADDRESS}:{outside.server_port}/"

    @classmethod
    def find_containers(cls):
        cls.web1, cls.web2 = cls.containers_of("shop-web")
        cls.front, cls.db, cls.blog_db, cls.blog_app = (
            cls.containers_of(name)[0] for name in list(JOBS)[1:])

    def virtual(self, client, name):
        (address,) = client.dig(name)
        return f"http://{address}:8000/"

    def listen(self, place, script, *arguments):
        server = place.start(sys.executable, "-c", script, *arguments)
        self.addCleanup(server.stdout.close)
        self.assertEqual(server.stdout.readline(), "listening\n")
        return server

    def received(self, container, server, port=5000):
        container.python(UDP_CLIENT, "127.0.0.1", port, b"end".hex())
        return server.communicate()[0].splitlines()

    def assert_traffic_flows(self):
        self.assertIn("shop-db", self.web1.wget("http://db:8000/"))
        self.assertIn("shop-web", lab_case.get(f"{self.hosts[2].address}:8080")[1])
        self.assertIn("shop-web", lab_case.get(self.hosts[0].address,
                                               headers={"Host": "shop.example"})[1])
        self.assertEqual(self.blog_db.reachable(self.web1.url, self.web2.url), [])

    def assert_probes_pass(self):
        written = json.loads(self.stele("put", "/stele/fleet/network/test", "now", "-wjson").stdout)
        self.wait("all agents have tested and found nothing", lambda: all(
            report.get("request") == written["header"]["revision"] and "faults" not in report
            for report in (record.get("network", {}) for record in self.host_records())))

    def assert_large_packets_arrive(self):
        for client, server in [(self.web1, self.db), (self.db, self.web1)]:
            self.assertEqual(len(client.fetch(server.url + "large")), 3_000_000)
        self.assertEqual(len(lab_case.get(f"{self.hosts[2].address}:8080", "/large")[1]), 3_000_000)
        server = self.listen(self.web1, UDP_SERVER, 5000, "web")
        self.db.python(UDP_CLIENT, self.web1.address, 5000, (b"x" * 9000).hex())
        self.assertEqual(server.stdout.readline(), "x" * 20 + " 9000\n")
        self.received(self.web1, server)

    def test_each_project_finds_its_own_services_on_any_host(self):
        self.assertIn("shop-db", self.web1.wget("http://db:8000/"))
        self.assertIn("blog-db", self.blog_app.wget("http://db:8000/"))
        self.assertIn("shop-web", self.front.wget("http://www.shop.example:8080/"))
        self.assertEqual(self.front.dig("tasks.web"),
                         sorted([self.web1.address, self.web2.address]))
        for client, name in [(self.front, "db"), (self.blog_app, "shop-db")]:
            self.assertEqual(client.dig(f"{name}.fleet.internal"), "NXDOMAIN")
        with self.assertRaisesRegex(RuntimeError, "bad address"):
            self.blog_db.wget("http://secret:8000/")
        self.assertIn("shop-web", self.front.wget("http://outer:8080/"))

    def test_a_server_sees_the_address_of_the_container_that_calls(self):
        for client in (self.web1, self.web2):
            for url in (self.db.url, self.virtual(client, "db")):
                self.assertIn(f"{client.address}]", client.fetch(url + "cgi-bin/client"))

    def test_a_virtual_address_spreads_and_leads_back_to_the_caller(self):
        url = self.virtual(self.web1, "web")
        answers = self.web1.fetch(url + "?[1-30]")
        self.assertEqual({line.split()[2] for line in answers.splitlines()},
                         {self.web1.id, self.web2.id})

    def test_only_containers_with_a_common_network_reach_each_other(self):
        db, web = self.virtual(self.web1, "db"), self.virtual(self.web1, "web")
        self.assertEqual(self.front.reachable(self.db.url, db, self.blog_db.url), [])
        self.assertEqual(self.blog_app.reachable(self.db.url, db, self.web1.url, web), [])
        self.assertEqual(self.db.reachable(self.blog_app.url, self.front.url), [])
        self.assertIn("shop-web", self.db.fetch(web))
        for host in self.hosts:
            self.assertIn("shop-db", Place(host).fetch(self.db.url))

    def test_ipv6_does_not_connect_the_containers_of_a_host(self):
        found = json.loads(self.front.run("ip", "-json", "-6", "address", "show", "dev", "eth0"))
        for address in (each["local"] for link in found for each in link["addr_info"]):
            self.assertEqual(self.blog_db.reachable(f"http://[{address}%25eth0]:8000/"), [])

    def test_nothing_outside_reaches_an_unpublished_port(self):
        route = ["10.80.0.0/13", "via", self.hosts[0].address]
        urls = [self.front.url, self.db.url, self.virtual(self.front, "web")]
        fleet_lab.run(["ip", "route", "add", *route])
        self.addCleanup(fleet_lab.run, ["ip", "route", "delete", *route])
        for url in urls:
            with self.assertRaises(OSError):
                socket.create_connection((url[7:-6], 8000), timeout=0.5)

    def test_containers_reach_the_outside_unless_they_are_internal(self):
        self.assertEqual(self.web2.fetch(self.outside), self.hosts[1].address)
        own_host = f"http://{self.hosts[1].address}"
        self.assertEqual(
            self.db.reachable(self.outside, f"{own_host}:2390/health", f"{own_host}:80/"), [])

    def test_large_packets_arrive(self):
        self.assert_large_packets_arrive()

    def test_a_published_port_answers_on_every_host(self):
        for host in self.hosts:
            url = f"http://{host.address}:8080/"
            self.assertIn("shop-web", lab_case.get(f"{host.address}:8080")[1])
            for client in (Place(host), self.web1, self.blog_app):
                self.assertIn("shop-web", client.fetch(url))
            self.assertIn("shop-web", Place(host).fetch("http://127.0.0.1:8080/"))
        for web in (self.web1, self.web2):
            for _ in range(5):
                self.assertIn(web.id, lab_case.get(f"{web.host.address}:8080")[1])
            self.assertIn(fleet_lab.CALLER_ADDRESS,
                          lab_case.get(f"{web.host.address}:8080", "/cgi-bin/client")[1])

    def test_a_local_port_answers_on_its_own_host(self):
        self.assertEqual([lab_case.serves(f"{host.address}:8090") for host in self.hosts],
                         [True, False, False])

    def test_a_port_that_another_program_has_is_left_to_it(self):
        host = self.hosts[2]
        (host.directory / "index.html").write_text("other")
        other = host.start("other", [str(fleet_lab.ENGINE_ROOT / "bin/busybox"), "httpd", "-f",
                                     "-p", "8080", "-h", str(host.directory)])
        self.addCleanup(other.end)
        self.wait("the program answers", lambda: lab_case.get(f"{host.address}:8080")[1] == "other")
        self.wait("the agent warns",
                  lambda: "another program has port 8080" in host.agent.log_path.read_text())
        self.wait("the status says so", lambda: "on host3, port 8080/tcp of shop-web is not served"
                  in self.stele("status").stdout)
        other.end()
        self.wait("the job answers", lambda: lab_case.serves(f"{host.address}:8080"))

    def test_domains_are_routed_by_name(self):
        for host in self.hosts:
            def answer(name):
                return lab_case.get(host.address, headers={"Host": name})
            self.assertIn("shop-web", answer("Shop.example:80")[1])
            self.assertIn("blog-app", answer("a.blog.example")[1])
            self.assertEqual(answer("other.example")[0], 404)
        files = [str(self.lab.directory / name) for name in ("blog.pem", "blog.key")]
        fleet_lab.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                       "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=a.blog.example",
                       "-out", files[0], "-keyout", files[1]])
        server = self.listen(self.blog_app, TLS_SERVER, *files)
        # The agent checks the port like this, at any time.
        self.blog_app.python("import socket; socket.create_connection(('127.0.0.1', 8443)).close()")
        with ssl.create_default_context(cafile=files[0]).wrap_socket(
                socket.create_connection((self.hosts[2].address, 443), timeout=20),
                server_hostname="a.blog.example") as connection:
            self.assertEqual(connection.recv(6), b"secure")
        server.wait()

    def test_a_new_domain_loses_no_request_of_another(self):
        self.only_in_full_form()
        address = self.hosts[2].address

        def status():
            return lab_case.get(address, headers={"Host": "new.example"})[0]
        with Load(address, {"Host": "shop.example"}) as load:
            self.deploy({"new": job("shop", [attachment("shop.front", "new")], on_host("host1"),
                                    domains=[{"name": "new.example", "port": 8000}])})
            self.wait("the domain is served", lambda: status() == 200)
            self.stele("fleet", "scale", "new", 0)
            self.wait("it has no instance", lambda: "new" not in {
                each["job"] for each in self.records(ENDPOINTS).values()})
            self.wait("the proxy says so", lambda: status() == 503)
            with self.assertRaisesRegex(RuntimeError, "refused"):
                self.front.wget("http://new:8000/")
            self.stele("fleet", "stop", "new")
            self.wait("the domain is gone", lambda: status() == 404)
        self.assertEqual(load.failures, [])

    def test_a_rolling_update_loses_no_request(self):
        record = self.records("/stele/fleet/jobs/shop-web")[""]
        record["previous"] = json.loads(json.dumps(record["current"]))
        record["last_version"] = record["current"]["number"] = 2
        record["current"]["completed"], record["rollout"] = False, "in-progress"
        record["current"]["spec"]["container"]["environment"] = {"GREETING": "new"}
        done = self.lab.directory / "done"
        url = self.virtual(self.front, "web")
        inside = self.front.start(sys.executable, "-c", CLIENT, url, done)
        with (Load(f"{self.hosts[0].address}:8080") as near,
              Load(f"{self.hosts[2].address}:8080") as far,
              Load(self.hosts[2].address, {"Host": "shop.example"}) as by_name):
            try:
                self.assertEqual(inside.stdout.readline(), "started\n")
                self.wait("the clients run",
                          lambda: all(len(each.answers) > 20 for each in (near, far, by_name)))
                self.deploy({"shop-web": record})
                self.wait("the old instances are gone", lambda: not (
                    {self.web1.id, self.web2.id} & set(self.records(ENDPOINTS))))
            finally:
                done.touch()
        self.find_containers()
        results = json.loads(inside.communicate()[0])
        print(f"requests: {results}", [len(each.answers) for each in (near, far, by_name)])
        self.assertEqual(set(results), {"hello", "new"})
        for load in (near, far, by_name):
            self.assertEqual(load.failures, [])
            self.assertEqual({answer.split()[0] for answer in load.answers}, {"hello", "new"})

    def test_traffic_and_names_outlast_the_agents_and_the_store(self):
        before = self.containers()
        with Load(f"{self.hosts[2].address}:8080") as load:
            for host in self.hosts:
                host.agent.end()
            self.assert_traffic_flows()
            self.kill_store()
            for host in self.hosts:
                host.start_agent()
            for host in self.hosts:
                self.wait("the agent runs", lambda: Place(host).reachable(
                    f"http://{host.address}:2390/v1/targets"))
            self.assert_traffic_flows()
            self.assertEqual(len(lab_case.resolve(self.hosts[2], "shop-web")), 2)
            self.start_store()
            self.wait_for_hosts()
            self.wait_for_jobs(*JOBS)
        self.assertEqual(load.failures, [])
        self.assertEqual(self.containers(), before)

    def test_no_query_is_lost_while_an_agent_restarts(self):
        host = self.hosts[2]
        query = struct.pack(">6H25s2H", 1, 0, 1, 0, 0, 0,
                            b"\x08shop-web\x05fleet\x08internal", 1, 1)
        restart = threading.Thread(target=lambda: (host.agent.end(), time.sleep(0.5),
                                                   host.start_agent(), self.wait_for_hosts()))
        ended = host.agent.process
        restart.start()
        self.addCleanup(restart.join)
        # A query that the agent has read when it is killed is lost, so the test waits for its end.
        self.wait("the agent has ended", lambda: ended.returncode is not None)
        with socket.socket(type=socket.SOCK_DGRAM) as client:
            client.settimeout(20)
            while restart.is_alive():
                client.sendto(query, (host.address, 53))
                self.assertEqual(client.recv(512)[6:8], b"\0\2")
                time.sleep(0.005)

    def test_rules_routes_and_the_proxy_are_repaired(self):
        host = Place(self.hosts[2])
        host.run("nft", "flush", "ruleset")
        host.run("ip", "link", "delete", "stelenet-vx")
        host.run("sh", "-c", f"kill -KILL $(cat {host.host.directory}/agent/network/proxy/*.pid)")
        seconds = self.wait("the host serves again",
                            lambda: host.reachable(f"http://{host.host.address}:8080/"))
        self.assert_within("repair", seconds, 5)
        self.wait("the proxy runs again", lambda: ":80 " in host.run("ss", "-Hltn"))

    def test_a_tunnel_packet_counts_only_from_a_known_host(self):
        server = self.listen(self.db, UDP_SERVER, 5000, "db")
        target = (self.db.host.address, VXLAN_PORT)

        def packet(text):
            return vxlan_packet(self.web1.address, self.db.address, text.encode())
        with socket.socket(type=socket.SOCK_DGRAM) as stranger:
            stranger.sendto(packet("stranger"), target)
        for container in (self.blog_db, self.blog_app):
            container.python(UDP_CLIENT, *target, packet("container").hex())
        Place(self.hosts[0]).python(UDP_CLIENT, *target, packet("host").hex())
        self.assertEqual(server.stdout.readline(), "host 4\n")
        self.assertEqual(self.received(self.db, server), [])

    def test_a_job_without_a_network_runs_as_before_and_uses_entrances(self):
        self.run_job("plain", "--port=8070:8000", "--constraint=host==host1")
        self.addCleanup(self.stele, "fleet", "stop", "--detach", "plain")
        host = self.hosts[0]
        name = f"{self.instances('plain')[0]['id']}.{host.name}"
        self.assertIn("shop-web", host.cli("exec", name, "timeout", "20", "wget", "-qO-",
                                           f"http://{host.address}:8080/"))
        self.assertIn("plain", self.front.wget("http://plain:8070/"))
        self.assertIn("plain", self.blog_app.wget("http://plain:8070/"))
        with self.assertRaises(RuntimeError):
            host.cli("exec", name, "timeout", "1", "wget", "-qO-", self.front.url)

    def test_a_udp_flow_leaves_an_instance_that_stops(self):
        self.only_in_full_form()
        record = job("udp", [attachment("udp.default")], on_host("host1"),
                     health={"disabled": True},
                     ports=[{"container": 5000, "host": 5002, "protocol": "udp"}])
        with socket.socket(type=socket.SOCK_DGRAM) as client:
            client.settimeout(0.2)

            def answer():
                client.sendto(b"?", (self.hosts[2].address, 5002))
                try:
                    return client.recv(100).decode()
                except TimeoutError:
                    return ""
            answer()  # the flow is older than the entrance
            for name in ("host1", "host2"):
                record["current"]["spec"]["placement"] = on_host(name)
                self.deploy({"udp": record})
                self.wait("it has moved", lambda: [(name, "ready")] == [
                    (each["host"], each["state"]) for each in self.instances("udp")])
                (container,) = self.containers_of("udp")
                server = self.listen(container, UDP_SERVER, 5000, name)
                self.assert_within("UDP", self.wait("it answers", lambda: answer() == name), 5)
                self.received(container, server)
        self.stele("fleet", "stop", "udp")

    def test_a_job_has_its_own_upstream_and_still_finds_its_peers(self):
        self.only_in_full_form()
        self.deploy({"own": job("shop", [attachment("shop.front")], on_host("host3"),
                                options={"dns": [fleet_lab.CALLER_ADDRESS]})})
        self.addCleanup(self.stele, "fleet", "stop", "own")
        (container,) = self.containers_of("own")
        self.assertIn("shop-front", container.wget("http://front:8000/"))
        with socket.socket(type=socket.SOCK_DGRAM) as upstream:
            upstream.bind((fleet_lab.CALLER_ADDRESS, 53))
            upstream.settimeout(20)
            dig = container.start("dig", "-r", f"@{container.host.address}", "+noedns", "a.example")
            query, agent = upstream.recvfrom(512)
            upstream.sendto(query[:2] + b"\x81\x83" + query[4:], agent)
            self.assertIn("NXDOMAIN", dig.communicate()[0])
        self.assertEqual(self.front.dig("a.example"), "REFUSED")

    def test_a_host_has_the_same_subnet_after_a_reboot(self):
        self.only_in_full_form()
        before = [record["subnet"] for record in self.host_records()]
        self.hosts[0].kill()
        self.hosts[0].boot()
        self.wait_for_hosts()
        self.wait("its containers run", lambda: len(self.hosts[0].cli("ps", "-q").split()) >= 3)
        self.wait_for_jobs(*JOBS)
        self.find_containers()
        self.assertEqual([record["subnet"] for record in self.host_records()], before)
        self.wait("the host serves", lambda: self.web2.reachable(self.front.url))
        self.assert_traffic_flows()

    def test_an_idle_agent_costs_little(self):
        self.only_in_full_form()
        stat = pathlib.Path(f"/proc/{self.hosts[2].agent.pid}/stat")

        def seconds():
            """With the programs that it has run."""
            return sum(map(int, stat.read_text().split()[13:17])) / os.sysconf("SC_CLK_TCK")
        time.sleep(5)
        start, period = seconds(), 65
        time.sleep(period)
        share = (seconds() - start) / period
        memory = int(stat.read_text().split()[23]) * os.sysconf("SC_PAGESIZE") / 2**20
        print(f"an idle agent: {share:.2%} of a core, {memory:.0f} MiB")
        if "STELE_SANITIZED" not in os.environ:
            self.assertLess(share, lab_case.IDLE_SHARE_MAX)
            self.assertLess(memory, 50)

    def test_the_fleet_changes_to_wireguard_and_back(self):
        self.only_in_full_form()
        before = self.containers()
        for mode, tunnel in [("wireguard", "stelenet-wg"), ("vxlan", "stelenet-vx")]:
            self.stele("put", SETTINGS,
                       json.dumps({"format": 1, "range": "10.80.0.0/13", "mode": mode}))
            for host in map(Place, self.hosts):
                self.wait(f"{mode} is up", lambda: {tunnel} == {
                    link["ifname"] for link in json.loads(host.run("ip", "-json", "link"))
                    if link["ifname"].startswith("stelenet-")})
            for host in map(Place, self.hosts):
                self.wait(f"{mode} carries traffic",
                          lambda: len(host.reachable(self.front.url, self.db.url)) == 2)
            self.assert_traffic_flows()
            self.assert_large_packets_arrive()
            self.assert_probes_pass()
            if mode == "wireguard":
                self.assertIn("latest handshake", Place(self.hosts[0]).run("wg", "show"))
                self.hosts[0].agent.end(signal.SIGTERM)
                self.assert_traffic_flows()
                self.hosts[0].start_agent()
        self.wait_for_hosts()
        self.assertEqual(self.containers(), before)


class RefusalTest(NetworkCase):
    host_flags = [[]]

    def problem(self):
        return self.host_records()[0].get("network_problem", "")

    def restart(self, *flags):
        host = self.hosts[0]
        host.agent.end()
        host.flags = list(flags)
        host.start_agent()

    def test_an_unused_network_is_idle_and_an_agent_says_why_it_has_none(self):
        self.wait_for_subnets()
        host = Place(self.hosts[0])
        self.assertNotIn("stelenet-", host.run("ip", "route"))
        self.assertNotIn(str(VXLAN_PORT), host.run("ss", "-Hlun"))
        self.assertNotIn("nat", host.run("nft", "list", "table", "inet", "stele"))
        for flag, text in [("--network=off", "--network=off"),
                           ("--network=wireguard", f"stele put {SETTINGS}"),
                           ("--dns-listen=off", "--dns-listen")]:
            self.restart(flag)
            self.wait(f"it says {text}", lambda: text in self.problem())
            self.assertNotIn("subnet", self.host_records()[0])
        host.run("ip", "route", "add", "10.81.0.0/16", "dev", "eth0")
        self.restart()
        self.wait("it names the route", lambda: "route to 10.81.0.0/16" in self.problem())
        host.run("ip", "route", "delete", "10.81.0.0/16")
        self.wait_for_subnets()


if __name__ == "__main__":
    lab_case.main()
