"""The JSON gateway of steled as people use it: python3-etcd3gw unchanged, curl, HTTP in bytes.
usage: gateway_uses_test.py --server STELED

Ends with 77 where python3-etcd3gw is not installed.
"""

import json
import pathlib
import subprocess
import sys
import tempfile
import threading
import unittest

from gateway_client import PATIENCE_S, GatewayClient, RawConnection, b64, split_json
from members import Cluster
from tls_certificates import Authority
from tls_member import TlsMember, curl
from waiting import eventually

try:
    import etcd3gw
except ImportError:
    print("skipped: the package python3-etcd3gw is not installed")
    sys.exit(77)

SERVER = sys.argv[sys.argv.index("--server") + 1]


class GatewayUsesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.directory = tempfile.TemporaryDirectory(prefix="stele-gateway-")
        cls.addClassCleanup(cls.directory.cleanup)

    def start(self, flags=()):
        cluster = Cluster(SERVER, f"{self.directory.name}/run", members=1,
                          flags=["--bcrypt-cost=4", *flags]).start()
        self.addCleanup(cluster.stop)
        return GatewayClient(cluster.clients[0])


class OneMemberTest(GatewayUsesTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster = Cluster(SERVER, f"{cls.directory.name}/one", members=1).start()
        cls.addClassCleanup(cls.cluster.stop)
        cls.address = cls.cluster.clients[0]
        cls.gateway = GatewayClient(cls.address)

    # python3-etcd3gw

    def client(self, **more):
        host, port = self.address.split(":")
        return etcd3gw.Etcd3Client(host=host, port=int(port), timeout=PATIENCE_S, **more)

    def test_etcd3gw_keys(self):
        client = self.client(api_path="/v3alpha/")  # the default of Debian 12's release
        self.assertTrue(client.put("gw/a", "1"))
        self.assertEqual(client.get("gw/a"), [b"1"])
        self.assertEqual(client.get("gw/none"), [])
        (value, metadata), = client.get("gw/a", metadata=True)
        self.assertEqual((value, metadata["version"]), (b"1", "1"))
        self.assertTrue(client.create("gw/b", "2"))
        self.assertFalse(client.create("gw/b", "3"))
        self.assertTrue(client.replace("gw/b", "2", "4"))
        self.assertFalse(client.replace("gw/b", "2", "5"))
        pairs = client.get_prefix("gw/", sort_order="descend", sort_target="key")
        self.assertEqual([value for value, _ in pairs], [b"4", b"1"])
        self.assertGreaterEqual(len(client.get_all()), 2)
        self.assertTrue(client.delete("gw/a"))
        self.assertFalse(client.delete("gw/a"))
        self.assertTrue(client.delete_prefix("gw/"))
        self.assertIn("version", client.status())
        self.assertEqual(len(client.members()), 1)
        with self.assertRaises(etcd3gw.exceptions.Etcd3Exception) as failed:
            client.post(client.get_url("/kv/range"), json={})
        self.assertIn("etcdserver: key is not provided", failed.exception.detail_text)

    def test_etcd3gw_leases_and_locks(self):
        client = self.client()
        lease = client.lease(ttl=60)
        client.put("gw/leased", "x", lease=lease)
        self.assertEqual(lease.keys(), [b"gw/leased"])
        self.assertGreater(lease.ttl(), 50)
        self.assertEqual(lease.refresh(), 60)
        self.assertTrue(lease.revoke())
        self.assertEqual(client.get("gw/leased"), [])
        self.assertEqual(lease.ttl(), -1)
        self.assertEqual(lease.refresh(), -1)
        lock, other = client.lock("gw-lock", ttl=60), client.lock("gw-lock", ttl=60)
        self.assertTrue(lock.acquire())
        self.assertFalse(other.acquire())
        self.assertTrue(lock.is_acquired())
        self.assertEqual(lock.refresh(), 60)
        self.assertTrue(lock.release())
        self.assertTrue(other.acquire())
        self.assertTrue(other.release())

    def test_etcd3gw_watches(self):
        client = self.client()
        events, cancel = client.watch_prefix("gw/w")
        for i in range(50):
            client.put(f"gw/w{i}", f"{i}")
            event = next(events)
            self.assertEqual(event["kv"]["key"], b"gw/w%d" % i)
            self.assertEqual(event["kv"]["value"], b"%d" % i)
        client.delete("gw/w0")
        self.assertEqual(next(events)["type"], "DELETE")
        cancel()
        writer = threading.Timer(0.2, lambda: client.put("gw/once", "x"))
        writer.start()
        self.assertEqual(client.watch_once("gw/once", timeout=PATIENCE_S)["kv"]["value"], b"x")
        writer.join()
        with self.assertRaises(etcd3gw.exceptions.WatchTimedOut):
            client.watch_once("gw/never", timeout=0.1)

    # The wire

    def test_every_object_is_a_chunk(self):
        with RawConnection(self.address) as raw:
            body = json.dumps({"create_request": {"key": b64("chunk")}}).encode()
            raw.send(b"POST /v3/watch HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n%s"
                     % (len(body), body))
            status, fields = raw.head()
            self.assertEqual((status, fields["transfer-encoding"]), (200, "chunked"))
            self.assertTrue(json.loads(raw.chunk())["result"]["created"])
            for i in range(200):
                self.gateway.post("/v3/kv/put", {"key": b64("chunk"), "value": b64(f"{i}")})
            seen = []
            while len(seen) < 200:
                chunk = raw.chunk()
                self.assertTrue(chunk.endswith(b"\n"))
                seen += json.loads(chunk)["result"]["events"]
            self.assertEqual([event["kv"]["value"] for event in seen],
                             [b64(f"{i}") for i in range(200)])

    def test_one_stream_both_ways(self):
        lease = self.gateway.post("/v3/lease/grant", {"TTL": 600}).body["ID"]
        with RawConnection(self.address) as raw:
            raw.send(b"POST /v3/lease/keepalive HTTP/1.1\r\nHost: a\r\n"
                     b"Transfer-Encoding: chunked\r\n\r\n")
            message = json.dumps({"ID": lease}).encode()
            for i in range(5):
                raw.send(b"%x\r\n%s\r\n" % (len(message), message))
                if i == 0:
                    self.assertEqual(raw.head()[0], 200)
                self.assertEqual(json.loads(raw.chunk())["result"]["TTL"], "600")
            raw.send(b"0\r\n\r\n")
            self.assertEqual(raw.chunk(), b"")
            # The connection is good for more.
            raw.send(b"GET /version HTTP/1.1\r\nHost: a\r\n\r\n")
            self.assertEqual(raw.response()[0], 200)

    def test_pipeline(self):
        with RawConnection(self.address) as raw:
            requests = b""
            for i in range(100):
                body = json.dumps({"key": b64("pipeline"), "value": b64(f"{i}"), "prev_kv": True})
                requests += (f"POST /v3/kv/put HTTP/1.1\r\nHost: a\r\nContent-Length: {len(body)}"
                             f"\r\n\r\n{body}").encode()
            raw.send(requests)
            for i in range(100):
                status, body = raw.response()
                self.assertEqual(status, 200)
                if i > 0:
                    self.assertEqual(json.loads(body)["prev_kv"]["value"], b64(f"{i - 1}"))

    def test_a_watcher_that_goes_away_is_forgotten(self):
        def watchers():
            text = self.gateway.request("GET", "/metrics").text
            line, = (one for one in text.splitlines()
                     if one.startswith("etcd_debugging_mvcc_watcher_total "))
            return float(line.split()[1])

        # A watcher of the case before may still be on its way out.
        eventually(lambda: watchers() == 0)
        stream = self.gateway.stream("/v3/watch", {"create_request": {"key": b64("gone")}})
        next(stream)
        self.assertEqual(watchers(), 1)
        stream.response.close()
        stream.close()
        eventually(lambda: watchers() == 0)

    def test_a_waiter_that_goes_away_leaves_the_queue(self):
        name = b64("queue")
        for lease in (501, 502):
            self.gateway.post("/v3/lease/grant", {"ID": lease, "TTL": 600})
        held = self.gateway.post("/v3/lock/lock", {"name": name, "lease": 501}).body["key"]

        def waiting():
            keys = {"key": b64("queue/"), "range_end": b64("queue0"), "count_only": True}
            return self.gateway.post("/v3/kv/range", keys).body["count"]

        with RawConnection(self.address) as raw:
            body = json.dumps({"name": name, "lease": 502}).encode()
            raw.send(b"POST /v3/lock/lock HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n%s"
                     % (len(body), body))
            eventually(lambda: waiting() == "2")
        eventually(lambda: waiting() == "1")
        self.assertEqual(self.gateway.post("/v3/lock/unlock", {"key": held}).status, 200)

    def test_http2(self):
        def h2(path, body, *more):
            code, text = curl(f"http://{self.address}{path}", "--http2-prior-knowledge", "-d", "@-",
                              "-w", " %{http_version} %{http_code}", *more,
                              stdin=json.dumps(body).encode())
            return code, split_json(text.rsplit(" ", 2)[0]), text.rsplit(" ", 2)[1:]

        code, objects, rest = h2("/v3/kv/put", {"key": b64("h2"), "value": b64("v" * 100_000)})
        self.assertEqual((code, rest), (0, ["2", "200"]))
        code, objects, rest = h2("/v3/kv/range", {"key": b64("h2")})
        self.assertEqual((objects[0]["kvs"][0]["value"], rest), (b64("v" * 100_000), ["2", "200"]))
        code, objects, rest = h2("/v3/kv/range", {})
        self.assertEqual((objects[0]["code"], rest), (3, ["2", "400"]))
        code, objects, rest = h2("/v3/nonsense", {})
        self.assertEqual((objects[0]["code"], rest), (5, ["2", "404"]))
        code, objects, rest = h2("/v3/lease/keepalive", {"ID": 404})
        self.assertEqual((objects[0]["result"]["ID"], rest), ("404", ["2", "200"]))
        code, objects, rest = h2("/v3/watch", {"create_request": {"key": b64("h2")}}, "-H",
                                 "Grpc-Timeout: 500m", "-N")
        self.assertTrue(objects[0]["result"]["created"])
        self.assertEqual((objects[-1]["error"]["code"], rest), (4, ["2", "200"]))

    def test_a_large_answer(self):
        value = b64("x" * 1_000_000)
        for i in range(20):
            self.gateway.post("/v3/kv/put", {"key": b64(f"large{i}"), "value": value})
        answer = self.gateway.post("/v3/kv/range",
                                   {"key": b64("large"), "range_end": b64("largf")})
        self.assertEqual([pair["value"] == value for pair in answer.body["kvs"]], [True] * 20)
        self.gateway.post("/v3/kv/deleterange", {"key": b64("large"), "range_end": b64("largf")})


class FlagsTest(GatewayUsesTest):
    def test_hosts(self):
        server = self.start(["--host-whitelist=good.example,127.0.0.1"])
        body = {"key": b64("a")}
        for host, status in (("good.example", 200), ("good.example:80", 200), ("127.0.0.1", 200),
                             ("bad.example", 421), ("", 421)):
            self.assertEqual(server.post("/v3/kv/range", body, {"Host": host}).status, status)
            self.assertEqual(server.request("GET", "/health", None, {"Host": host}).status, status)
        stopped = curl(f"http://{server.address}/v3/kv/range", "--http2-prior-knowledge", "-d", "{}",
                       "-H", "Host: bad.example", "-w", "%{http_code}")
        self.assertTrue(stopped[1].endswith("421"), stopped)

    def test_origins(self):
        server = self.start(["--cors=http://one,http://two"])
        name = "access-control-allow-origin"
        for origin, allowed in (("http://one", "http://one"), ("http://two", "http://two"),
                                ("http://three", None)):
            for method, path in (("POST", "/v3/kv/range"), ("OPTIONS", "/v3/kv/range"),
                                 ("GET", "/version")):
                answer = server.request(method, path, None, {"Origin": origin})
                self.assertEqual(answer.fields.get(name), allowed)
        self.assertNotIn(name, server.request("GET", "/version").fields)

    def test_off(self):
        server = self.start(["--enable-grpc-gateway=false"])
        self.assertEqual(server.post("/v3/kv/range", {"key": b64("a")}).status, 404)
        self.assertEqual(server.request("GET", "/health").status, 200)

    def test_ports_of_their_own(self):
        member = TlsMember(SERVER, pathlib.Path(self.directory.name) / "ports", [], "http")
        self.addCleanup(member.stop)
        member.await_ready()
        codes = {name: curl(f"{url}/v3/kv/range", "-d", '{"key":"YQ=="}', "-w", "%{http_code}")[1][-3:]
                 for name, url in member.urls.items()}
        self.assertEqual(codes, {"client": "404", "http": "200", "metrics": "404", "peer": "404"})

    def test_a_certificate_is_no_user(self):
        authority = Authority(self.directory.name, "authority")
        server, client = authority.issue("server", "server"), authority.issue("client", "alice")
        flags = [f"--cert-file={server.certificate}", f"--key-file={server.key}",
                 f"--peer-cert-file={server.certificate}", f"--peer-key-file={server.key}"]
        trust = ["--client-cert-auth", f"--trusted-ca-file={authority.certificate}"]

        def call(member, path, body, *more):
            return curl(f"{member.urls['http']}/v3/{path}", "--cacert", authority.certificate,
                        "--cert", client.certificate, "--key", client.key, "-d",
                        body, "-w", " %{http_code}", *more)[1]

        def put(member, version):
            return call(member, "kv/put", '{"key":"YQ=="}', version)

        for name, more in (("asked", trust), ("not-asked", [])):
            member = TlsMember(SERVER, pathlib.Path(self.directory.name) / name, flags + more)
            self.addCleanup(member.stop)
            member.await_ready()
            for version in ("--http1.1", "--http2"):
                answer = put(member, version)
                self.assertTrue(answer.endswith(" 200"), answer)
            if not more:
                continue
            # Over gRPC it is one from here on.
            for path, body in (("role/add", '{"name":"root"}'),
                               ("user/add", '{"name":"root","password":"r"}'),
                               ("user/grant", '{"user":"root","role":"root"}'), ("enable", "{}")):
                answer = call(member, f"auth/{path}", body)
                self.assertTrue(answer.endswith(" 200"), answer)
            for version in ("--http1.1", "--http2"):
                answer = put(member, version)
                self.assertTrue(answer.endswith(" 400"), answer)
                self.assertIn("CommonName of client", answer)


class EndTest(GatewayUsesTest):
    def test_a_stopping_member_says_so(self):
        cluster = Cluster(SERVER, f"{self.directory.name}/end", members=1).start()
        self.addCleanup(cluster.stop)
        stream = GatewayClient(cluster.clients[0]).stream(
            "/v3/watch", {"create_request": {"key": b64("a")}})
        self.addCleanup(stream.close)
        next(stream)
        cluster[0].process.terminate()
        self.assertEqual(next(stream)["error"]["message"], "etcdserver: server stopped")
        self.assertRaises(StopIteration, next, stream)
        cluster[0].process.wait(timeout=PATIENCE_S)


if __name__ == "__main__":
    subprocess.run(["curl", "--version"], capture_output=True, check=True)
    unittest.main(argv=sys.argv[:1], verbosity=2)
