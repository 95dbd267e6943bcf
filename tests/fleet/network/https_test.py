"""Domains get certificates from a real ACME server, and every host serves them."""

import base64
import http.client
import http.server
import json
import os
import pathlib
import ssl
import sys
import threading
import time

import grpc

from network_case import NetworkCase, attachment, job, lab_case, on_host
from lab_case import fleet_lab

from fleet_workshop import Workshop  # lab_case has extended the path

SITE = "site.example.com"
ORDERS = "/stele/fleet/network/tls/orders/"

# Port 9000 returns the request's headers, and echoes after an upgrade. Port 9001 echoes with gRPC.
SERVER = """
import base64, concurrent.futures, grpc, hashlib, http.server, json
class Echo(grpc.GenericRpcHandler):
    def service(self, details):
        return grpc.stream_stream_rpc_method_handler(lambda requests, context: requests)
class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    def do_GET(self):
        if self.headers["Upgrade"]:
            key = self.headers["Sec-WebSocket-Key"] + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
            self.send_response(101)
            self.send_header("Connection", "Upgrade")
            self.send_header("Upgrade", "websocket")
            self.send_header("Sec-WebSocket-Accept",
                             base64.b64encode(hashlib.sha1(key.encode()).digest()).decode())
            self.end_headers()
            self.close_connection = True
            return self.wfile.write(self.rfile.readline())
        body = json.dumps({name.lower(): value for name, value in self.headers.items()}).encode()
        self.wfile.write(b"HTTP/1.1 200 OK\\r\\nContent-Length: %d\\r\\n\\r\\n%s"
                         % (len(body), body))
server = grpc.server(concurrent.futures.ThreadPoolExecutor(), [Echo()])
server.add_insecure_port("0.0.0.0:9001")
server.start()
web = http.server.ThreadingHTTPServer(("", 9000), Handler)
print("listening", flush=True)
web.serve_forever()
"""


class HttpsCase(NetworkCase):
    lifetime_s = 90 * 86400

    @classmethod
    def prepare_store(cls):
        cls.key = cls.lab.directory / "secret.key"
        cls.key.write_text(os.urandom(32).hex())
        cls.host_flags = [[f"--secret-key={cls.key}"] for _ in cls.host_flags]

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.workshop = Workshop(cls.lab)
        cls.workshop.start_ca(cls.hosts[-1].address, cls.lifetime_s)
        cls.wait_for_subnets()

    @classmethod
    def enable(cls, *flags, code=0):
        return cls.stele("fleet", "tls", "enable", "--email=admin@example.com",
                         f"--acme={cls.workshop.acme_url}", f"--acme-ca={cls.workshop.acme_ca}",
                         *flags, code=code)

    def domains(self):
        listed = json.loads(self.stele("fleet", "domains", "-w", "json").stdout)["domains"]
        return {domain["name"]: domain for domain in listed}

    def issued(self):
        return self.workshop.ca.log_path.read_text().count("Issued certificate")

    def fetch(self, host, name=SITE, headers=None, **how):
        return fleet_lab.get_page(self.workshop.connect(host, name, **how), headers=headers)


class ProxyTest(HttpsCase):
    host_flags = [[], []]

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.workshop.point("wrong.example.com", [cls.workshop.address])
        domains = [{"name": SITE, "port": 9000}, {"name": "rpc.example.com", "port": 9001},
                   {"name": "wrong.example.com", "port": 9000},
                   {"name": "a.own.example.com", "port": 9000},
                   {"name": "plain.example.com", "port": 9000, "https": False}]
        web = job("site", [attachment("site.default", "web")], on_host("host1"))
        cls.deploy({"web": web})
        server = cls.containers_of("web")[0].start(sys.executable, "-c", SERVER)
        cls.addClassCleanup(server.communicate)
        cls.addClassCleanup(cls.hosts[0].kill)
        assert server.stdout.readline() == "listening\n"
        web["current"]["spec"]["domains"] = domains
        cls.deploy({"web": web})
        cls.enabled = cls.enable(code=1)

    def test_a_domain_that_fails_holds_up_no_other(self):
        self.assertRegex(self.enabled.stderr, "wrong.example.com has no certificate.*the CA says")
        self.assertEqual({name: (each["state"], len(each["hosts"]))
                          for name, each in self.domains().items()},
                         {SITE: ("https", 2), "rpc.example.com": ("https", 2),
                          "a.own.example.com": ("https", 2), "wrong.example.com": ("failed", 2),
                          "plain.example.com": ("http", 2)})
        self.assertEqual(self.issued(), 3)
        self.assertEqual(self.records(ORDERS)["wrong.example.com"]["attempts"], 1)
        self.assertIn("wrong.example.com", self.stele("status", "--fleet", code=3).stdout)
        self.assertNotIn("PRIVATE KEY", self.stele("get", "--prefix", "/stele/").stdout)
        self.workshop.point("wrong.example.com", [self.hosts[0].address])
        self.stele("fleet", "tls", "retry", "wrong.example.com")
        self.stele("status", "--fleet")

    def test_http_is_redirected_except_for_challenges(self):
        host = self.hosts[1]
        curl = ["curl", "-sS", "--noproxy", "*", "--cacert", str(self.workshop.root_ca),
                "-o", "/dev/null", "--connect-to", f"::{host.address}:", "-L", "-w",
                "%{url_effective} %{http_version} %{http_code}"]
        self.assertEqual(fleet_lab.run([*curl, f"http://{SITE}/a?b=c"]),
                         f"https://{SITE}/a?b=c 2 200")
        own = f"http://{SITE}/.well-known/acme-challenge/of-the-job"
        self.assertEqual(fleet_lab.run([*curl, own]), f"{own} 1.1 200")
        self.assertEqual(lab_case.get(host.address, headers={"Host": "plain.example.com"})[0], 200)
        self.assertEqual(self.fetch(host, headers={"Host": "plain.example.com"})[0], 421)

    def test_a_name_may_end_with_a_dot(self):
        host = self.hosts[1]
        self.assertEqual(self.fetch(host, headers={"Host": f"{SITE}.:443"})[0], 200)
        self.assertEqual([lab_case.get(host.address, headers={"Host": f"{name}."})[0]
                          for name in (SITE, "plain.example.com")], [308, 200])

    def test_only_a_trusted_proxy_names_the_client(self):
        host, caller = self.hosts[1], fleet_lab.CALLER_ADDRESS
        forged = {"X-Forwarded-For": "192.0.2.7", "X-Forwarded-Proto": "https",
                  "X-Real-IP": "1.2.3.4"}

        def seen(answer):
            headers = json.loads(answer[1])
            return [headers.get(name.lower()) for name in forged]

        def is_redirected():
            return lab_case.get(host.address, headers={"Host": SITE, **forged})[0] == 308

        self.assertEqual(seen(self.fetch(host, headers=forged)), [caller, "https", None])
        self.assertTrue(is_redirected())
        self.assertIn("only over IPv4", self.stele(
            "fleet", "tls", "enable", "--trusted-proxy=2001:db8::/32", code=128).stderr)
        self.stele("fleet", "tls", "enable", *(f"--trusted-proxy=10.1.{n}.0/24" for n in range(99)),
                   f"--trusted-proxy={caller}")
        self.assertEqual(seen(lab_case.get(host.address, headers={"Host": SITE, **forged})),
                         [f"192.0.2.7, {caller}", "https", "1.2.3.4"])
        self.assertEqual(seen(self.fetch(host)), [caller, "https", None])
        self.stele("fleet", "tls", "enable", "--proxy-protocol")
        header = b"PROXY TCP4 192.0.2.9 192.0.2.1 1000 443\r\n"
        self.assertEqual(seen(self.fetch(host, headers=forged, first=header)),
                         ["192.0.2.9", "https", None])
        self.stele("fleet", "tls", "enable", "--trusted-proxy=none")
        self.assertTrue(is_redirected())

    def test_websockets_and_grpc_pass(self):
        host = self.hosts[1]
        raw = self.workshop.connect(host, SITE).sock
        with raw, raw.makefile("rwb", buffering=0) as stream:
            stream.write(b"GET / HTTP/1.1\r\nHost: %s\r\nConnection: Upgrade\r\n"
                         b"Upgrade: websocket\r\n"
                         b"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n" % SITE.encode())
            self.assertIn(b" 101 ", list(iter(stream.readline, b"\r\n"))[0])
            stream.write(b"both ways\n")
            self.assertEqual(stream.readline(), b"both ways\n")
        with grpc.secure_channel(
                f"{host.address}:443",
                grpc.ssl_channel_credentials(self.workshop.root_ca.read_bytes()),
                [("grpc.ssl_target_name_override", "rpc.example.com"),
                 ("grpc.enable_http_proxy", 0)]) as channel:
            echoes = channel.stream_stream("/echo/Echo")(iter([b"one", b"two"]), timeout=20)
            self.assertEqual(list(echoes), [b"one", b"two"])

    def test_with_an_own_certificate(self):
        files = {}
        for name, kind in ("good", "rsa:2048"), ("other", "rsa:2048"), ("weak", "rsa:1024"):
            files[name] = [str(self.lab.directory / f"{name}.{end}") for end in ("pem", "key")]
            fleet_lab.run(["openssl", "req", "-x509", "-newkey", kind, "-nodes", "-subj", "/CN=own",
                           "-addext", "subjectAltName=DNS:*.own.example.com", "-days", "100",
                           "-out", files[name][0], "-keyout", files[name][1]])

        def add(name, certificate, key, code=0):
            return self.stele("fleet", "tls", "add", name, f"--secret-key={self.key}", code=code,
                              *[f"--cert-file={files[certificate][0]}",
                                f"--key-file={files[key][1]}"])

        self.assertIn("not the certificate's", add("*.own.example.com", "good", "other", 3).stderr)
        self.assertIn("do not include", add(SITE, "good", "good", 3).stderr)
        self.assertIn("too small", add("*.own.example.com", "weak", "weak", 3).stderr)
        certificate = pathlib.Path(files["good"][0])
        trusted = self.lab.directory / "trusted.pem"
        trusted.write_text(certificate.read_text())
        certificate.write_text(certificate.read_text().replace("\n", "\r\n"), "utf-8-sig")
        files["stale"] = [str(self.lab.directory / "stale.pem")]
        pathlib.Path(files["stale"][0]).write_text(trusted.read_text() + fleet_lab.run(
            ["faketime", "2 days ago", "openssl", "x509", "-in", files["other"][0],
             "-key", files["other"][1], "-days", "1"]))
        self.assertIn("with its chain", add("*.own.example.com", "stale", "good", 3).stderr)
        self.assertIn("do not verify it", add("*.own.example.com", "good", "good").stderr)
        self.deploy({"wild": job("site", [attachment("site.default", "wild")], on_host("host1"),
                                 domains=[{"name": "*.own.example.com", "port": 8000}])})
        self.wait("only covered names are redirected", lambda: [
            lab_case.get(self.hosts[1].address, headers={"Host": f"{name}.own.example.com"})[0]
            for name in ("b", "c.b")] == [308, 200])
        self.stele("fleet", "stop", "wild")
        for host in self.hosts:
            self.assertEqual(self.fetch(host, "a.own.example.com", authority=trusted)[0], 200)
        self.stele("fleet", "tls", "rm", "*.own.example.com")
        self.assertEqual(self.fetch(self.hosts[0], "a.own.example.com")[0], 200)


class CaTest(HttpsCase):
    host_flags = [[]]

    def test_an_order_with_the_rules_of_lego_5_and_an_early_renewal(self) -> None:
        (host,) = self.hosts
        lego = self.lab.directory / "lego"
        lego.write_text(f"#!/bin/sh\nexec {sys.executable} "
                        f"{pathlib.Path(__file__).resolve().with_name('lego_5.py')} "
                        f'{fleet_lab.ENGINE_ROOT}/usr/bin/lego "$@"\n')
        lego.chmod(0o755)
        host.agent.end()
        host.environment["PATH"] = f"{lego.parent}:{host.environment['PATH']}"
        host.start_agent()
        self.workshop.point("wrong.example.com", [self.workshop.address])
        self.deploy({"web": job("site", [attachment("site.default", "web")], on_host(host.name),
                                domains=[{"name": name, "port": 8000}
                                         for name in (SITE, "wrong.example.com")])})
        self.assertRegex(self.enable(code=1).stderr, "wrong.example.com.*the CA says connection")
        self.assertEqual(self.fetch(host)[0], 200)
        self.assertNotIn("2 accounts", self.workshop.ca.log_path.read_text())
        self.assertIn("has lego 5.0, but Stele is tested with", self.stele("status").stdout)

        # Debian 12's pebble gives no renewal information, so another server takes its place.
        with self.workshop.connect(host, SITE).sock as connection:
            url, authority = self.serve_revocation(connection.getpeercert()["serialNumber"])
        host.agent.end()
        for name in "settings", f"certificates/{SITE}":
            key = f"/stele/fleet/network/tls/{name}"
            self.stele("put", key,
                       json.dumps({**self.records(key)[""], "acme": url, "acme_ca": authority}))
        host.start_agent()
        self.wait("the certificate is ordered again", lambda: SITE in self.records(ORDERS))
        self.assertIn("asks for an early renewal", host.agent.log_path.read_text())

    def serve_revocation(self, serial: str) -> tuple[str, str]:
        """Returns the URL of the directory, and the server's certificate."""
        number = int(serial, 16)
        name = base64.urlsafe_b64encode(number.to_bytes(number.bit_length() // 8 + 1, "big"))
        window = {"start": "2020-01-01T00:00:00Z", "end": "2020-01-02T00:00:00Z"}

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                is_asked = self.path.endswith("." + name.decode().rstrip("="))
                body = json.dumps({"suggestedWindow": window} if is_asked else {"renewalInfo": url})
                self.send_response(200)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body.encode())

        address = fleet_lab.CALLER_ADDRESS
        certificate, key = (self.lab.directory / f"info.{end}" for end in ("pem", "key"))
        fleet_lab.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=a",
                       "-addext", f"subjectAltName=IP:{address}", "-out", str(certificate),
                       "-keyout", str(key)])
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        server = self.enterContext(http.server.HTTPServer((address, 0), Handler))
        server.socket = context.wrap_socket(server.socket, server_side=True)
        url = f"https://{address}:{server.server_port}/acme"
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        return url, certificate.read_text()


class RenewalTest(HttpsCase):
    lifetime_s = 120

    def keep_asking(self, host, ending, results):
        """Twenty requests on each connection, and none is repeated."""
        while not ending.is_set():
            try:
                connection = self.workshop.connect(host, SITE)
                serial = connection.sock.getpeercert()["serialNumber"]
                connection.auto_open = False
                for _ in range(20):
                    connection.request("GET", "/")
                    response = connection.getresponse()
                    response.read()
                    results.append((response.status, serial))
                    if response.will_close or ending.wait(0.05):
                        break
                connection.close()
            except (OSError, http.client.HTTPException) as error:
                results.append((repr(error), time.strftime("%T")))
                ending.wait(0.05)

    def test_renewals_a_killed_host_and_a_reboot_without_the_store(self):
        # Only the first two can order, and the job is on the third, whose proxy the CA asks.
        *ordering, serving = self.hosts
        serving.agent.end()
        for directory in serving.environment["PATH"].split(":"):
            if os.path.exists(lego := f"{directory}/lego"):
                fleet_lab.run([*serving.namespaces.enter, "mount", "--bind", "/dev/null", lego])
        serving.start_agent()
        self.deploy({"web": job("site", [attachment("site.default", "web")], on_host(serving.name),
                                domains=[{"name": SITE, "port": 8000}])})
        self.enable()
        self.assertEqual(self.issued(), 1)
        endings = {host: threading.Event() for host in self.hosts}
        results = {host: [] for host in self.hosts}
        threads = {host: threading.Thread(target=self.keep_asking, daemon=True,
                                          args=(host, endings[host], results[host]))
                   for host in self.hosts}
        for thread in threads.values():
            thread.start()

        def await_serials(count):
            self.wait(f"{count} certificates were served",
                      lambda: len({serial for _, serial in list(results[serving])}) >= count)

        await_serials(2)
        self.wait("the next renewal begins", lambda: self.records(ORDERS))
        victim = next(each for each in ordering if each.name == self.records(ORDERS)[SITE]["host"])
        failures = [each for each in results.pop(victim) if each[0] != 200]
        victim.kill()
        self.assertEqual(self.records(ORDERS)[SITE]["host"], victim.name)
        await_serials(3)
        await_serials(4)
        for host, thread in threads.items():
            endings[host].set()
            thread.join()
        failures += [each for answers in results.values() for each in answers if each[0] != 200]
        self.assertEqual(failures, [])
        print(f"{sum(map(len, results.values()))} requests, {self.issued()} certificates")
        self.assertLessEqual(self.issued(), 5)

        survivor = next(each for each in ordering if each is not victim)
        self.kill_store()
        self.addCleanup(self.start_store)
        survivor.kill()
        survivor.boot()

        def serves():
            try:
                return self.fetch(survivor)[0] == 200
            except OSError:
                return False
        self.wait("the host serves HTTPS again", serves)


class IdleTest(HttpsCase):
    def test_an_idle_agent_is_small(self):
        self.stele("fleet", "push", f"--builder={self.workshop.builder}", fleet_lab.IMAGE)
        self.deploy({"web": job("site", [attachment("site.default", "web")], on_host("host1"),
                                domains=[{"name": SITE, "port": 8000}])})
        self.enable()

        def ticks(host):
            stat = pathlib.Path(f"/proc/{host.agent.pid}/stat").read_text()
            return sum(map(int, stat.rpartition(")")[2].split()[11:15]))

        time.sleep(10)
        before, seconds = {host: ticks(host) for host in self.hosts}, 60
        time.sleep(seconds)
        for host in self.hosts:
            share = (ticks(host) - before[host]) / os.sysconf("SC_CLK_TCK") / seconds
            pages = int(pathlib.Path(f"/proc/{host.agent.pid}/statm").read_text().split()[1])
            mebibytes = pages * os.sysconf("SC_PAGE_SIZE") / 2**20
            print(f"{host.name}: {share:.2%} of a core, {mebibytes:.0f} MiB")
            self.assertLess(share, lab_case.IDLE_SHARE_MAX)
            self.assertLess(mebibytes, 50)


if __name__ == "__main__":
    lab_case.main()
