"""Unix sockets, two schemes on one port, many streams on one connection, and lenient JSON."""

import base64
import json
import socket

from drop_in_case import DropInTest, main
from gateway_client import GatewayClient
from raw_grpc import RawConnection, message
from tls_certificates import Authority

WATCH_K = message(b"\x0a\x03\x0a\x01k")
PUT_K = message(b"\x0a\x01k\x12\x05fresh")


class ListenersTest(DropInTest):
    def tls_files(self):
        self.authority = Authority(self.root, "ca")
        pair = self.authority.issue("member", "member")
        return {"cert_file": pair.certificate, "key_file": pair.key}

    def test_clients_on_unix_sockets(self):
        plain = ["unix://localhost:1", f"unix://{self.root}/absolute.sock", "unix:relative.sock"]
        member = self.serving(listen_client_urls=",".join([*plain, "unixs://127.0.0.1:2"]),
                              advertise_client_urls=plain[0], **self.tls_files())
        for url in plain:
            self.expect_put(url)
        self.expect_put("unixs://127.0.0.1:2", "--cacert", self.authority.certificate)
        self.cli("--endpoints", plain[1], "endpoint", "health", "--cluster")
        member.stop()
        self.assertEqual([path for path in self.root.iterdir() if path.is_socket()], [])

    def test_metrics_on_a_unix_socket(self):
        self.serving(listen_metrics_urls="unix://metrics:1")
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(5)
            connection.connect(str(self.root / "metrics:1"))
            connection.sendall(b"GET /health HTTP/1.0\r\n\r\n")
            self.assertIn(b" 200 ", connection.recv(1000))

    def test_peers_on_unix_sockets(self):
        files = {f"peer_{flag}": path for flag, path in self.tls_files().items()}
        urls = {"a": "unix://localhost:1", "b": "unixs://localhost:2", "c": "unixs://127.0.0.1:3"}
        members = [self.daemon(name).start(
            listen_peer_urls=url, initial_advertise_peer_urls=url, **files,
            peer_trusted_ca_file=self.authority.certificate,
            initial_cluster=",".join(map("=".join, urls.items()))) for name, url in urls.items()]
        for member in members:
            self.expect_put(member.wait_for_log().url)

    def test_only_a_stale_socket_file_is_replaced(self):
        first = self.serving(listen_client_urls="unix://s:1")
        (self.root / "notes:1").write_text("keep")
        for url in ("unix://s:1", "unix://notes:1"):
            other = self.daemon("other").start(listen_client_urls=url)
            self.assertEqual(other.exit_code(), 1)
            self.assertIn("Address already in use", other.log())
        self.assertEqual((self.root / "notes:1").read_text(), "keep")
        self.expect_put("unix://s:1")
        first.kill()
        first.start(listen_client_urls="unix://s:1").wait_for_log()

    def test_http_and_https_on_one_port(self):
        member = self.daemon()
        secure = f"https://{member.address}"
        member.start(listen_client_urls=f"{member.url},{secure}", **self.tls_files()).wait_for_log()
        # A client that sends nothing blocks no other.
        with socket.create_connection(("127.0.0.1", member.port)):
            self.expect_put(member.url)
            self.expect_put(secure, "--cacert", self.authority.certificate)
            self.assertEqual(GatewayClient(member.address).request("GET", "/health").status, 200)

    def watches_then_put(self, member, count):
        """Returns how many of the watches were created, after all of those have seen a put."""
        with RawConnection(member.address) as connection:
            watches = [connection.open("/etcdserverpb.Watch/Watch") for _ in range(count)]
            for stream in watches:
                connection.send(stream, WATCH_K)
            answers = [connection.answers[stream] for stream in watches]
            connection.wait(lambda: all(each.data or each.ended for each in answers))
            created = [each for each in answers if not each.ended]
            put = connection.open("/etcdserverpb.KV/Put")
            connection.send(put, PUT_K, end=True)
            self.assertEqual(connection.finish(put).status[0], 0)
            connection.wait(lambda: all(b"fresh" in each.data for each in created))
            return len(created)

    def test_many_watch_streams_on_one_connection(self):
        self.assertEqual(self.watches_then_put(self.serving(), 1100), 1100)

    def test_a_put_passes_a_full_set_of_watch_streams(self):
        self.assertEqual(self.watches_then_put(self.serving(stele_max_open_calls=30), 40), 30)

    def test_wrapped_base64_and_trailing_text(self):
        client = GatewayClient(self.serving().address)
        value = bytes(range(200))
        wrapped = base64.encodebytes(value).decode()
        put = {"key": "aw==\n", "value": wrapped.replace("\n", "\r\n")}
        self.assertEqual(client.post("/v3/kv/txn", {"success": [{"requestPut": put}]}).status, 200)
        found = client.request("POST", "/v3/kv/range", '{"key": "aw=="}}\'').body
        self.assertEqual(base64.b64decode(found["kvs"][0]["value"]), value)
        self.assertEqual(client.request("POST", "/v3/kv/put", json.dumps(put) * 2).status, 400)


if __name__ == "__main__":
    main()
