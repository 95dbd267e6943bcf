"""The JSON gateway over WebSocket. usage: --server STELED"""

import json
import shutil
import unittest

import websocket
from command_case import SERVER, main
from gateway_client import b64
from members import MembersTest
from waiting import PATIENCE_S
from websocket import ABNF

KEY = b64("k/0")
PAGE = "https://page.test"


class WebSocketTest(MembersTest):
    server = SERVER

    def start(self, *flags, binary=None):
        (self.member,) = self.bootstrap(1, flags, binary)

    def connect(self, path, request=None, **options):
        socket = websocket.create_connection(
            f"ws://{self.member.address}/v3/{path}", PATIENCE_S, skip_utf8_validation=True,
            suppress_origin="origin" not in options, **options)
        self.addCleanup(socket.shutdown)
        if request is not None:
            socket.send(json.dumps(request))
        return socket

    def refusal(self, path="watch", **options):
        with self.assertRaises(websocket.WebSocketBadStatusException) as caught:
            self.connect(path, **options)
        return caught.exception.status_code

    def result(self, socket):
        text = socket.recv()
        self.assertNotIn("\n", text)
        return json.loads(text)["result"]

    def expect_end(self, socket, text, code=1000):
        self.assertIn(text, socket.recv())
        frame = socket.recv_frame()
        self.assertEqual((frame.opcode, frame.data), (ABNF.OPCODE_CLOSE, code.to_bytes(2, "big")))

    def check_streams(self):
        watch = self.connect("watch", {"create_request": {"key": KEY}})
        self.assertTrue(self.result(watch)["created"])
        for value in "small", "large" * 9000:
            self.member.fill("k", 1, value)
            self.assertEqual(self.result(watch)["events"][0]["kv"]["value"], b64(value))
        watch.send_frame(ABNF.create_frame('{"cancel_', ABNF.OPCODE_TEXT, fin=0))
        watch.ping("between")
        self.assertEqual(watch.recv_frame().data, b"between")
        watch.send_frame(ABNF.create_frame(b'request":{}}', ABNF.OPCODE_CONT))
        self.assertTrue(self.result(watch)["canceled"])

        self.member.call("lease/grant", ID=7, TTL=600)
        renewals = self.connect("lease/keepalive")
        for send in renewals.send, renewals.send_binary:
            send(b'{"ID":7}')
            self.assertEqual(self.result(renewals)["TTL"], "600")

    def test_streams(self):
        self.start()
        self.check_streams()

    @unittest.skipUnless(shutil.which("etcd"), "needs etcd")
    def test_etcd_streams_alike(self):
        self.start(binary=shutil.which("etcd"))
        self.check_streams()

    def test_calls_with_one_request(self):
        self.start()
        value = b64("v" * 200_000)
        self.expect_end(self.connect("kv/put", {"key": KEY, "value": value}), '"revision":"2"')
        self.expect_end(self.connect("kv/range", {"key": KEY}), value)
        self.expect_end(self.connect("kv/put", {}), "key is not provided")
        observer = self.connect("election/observe", {"name": b64("k")})
        self.assertEqual(self.result(observer)["kv"]["key"], KEY)
        self.member.stop()
        self.expect_end(observer, "server stopped", 1001)

    def test_tokens(self):
        (self.root / "password").write_text("secret")
        self.start(f"--initial-root-password-file={self.root}/password", "--bcrypt-cost=4",
                   f"--cors=*,{PAGE}")
        token = self.member.call("auth/authenticate", name="root", password="secret")["token"]
        cookie = f"a=b; token={token}"
        for text, options in [
                ("user name is empty", {}),
                ("invalid auth token", {"subprotocols": ["Bearer", "wrong"]}),
                ("revision", {"subprotocols": ["Bearer", token], "header": ["Authorization: x"]}),
                ("revision", {"header": [f"Authorization: {token}"]}),
                ("revision", {"cookie": cookie, "subprotocols": ["Bearer", "wrong"]}),
                ("revision", {"cookie": cookie, "origin": PAGE}),
                ("user name is empty", {"cookie": cookie, "origin": "https://other.test"})]:
            with self.subTest(options):
                self.expect_end(self.connect("kv/range", {"key": KEY}, **options), text)

    def test_refused_upgrades(self):
        self.start(f"--cors={PAGE}", "--host-whitelist=127.0.0.1")
        for origin in PAGE, f"http://{self.member.address}":
            self.connect("watch", origin=origin)
        for origin in "null", "http://page.test", f"{PAGE}.other.test", "http://127.0.0.1":
            self.assertEqual(self.refusal(origin=origin), 403)
        self.assertEqual(self.refusal(host="other.test", origin="http://other.test"), 421)
        self.assertEqual(self.refusal("nothing"), 404)
        for header in {"Sec-WebSocket-Version": "8"}, {"Content-Length": "1"}:
            self.assertEqual(self.refusal(header=header), 400)
        self.start("--enable-grpc-gateway=false")
        self.assertEqual(self.refusal(), 404)

    def test_limits(self):
        self.start("--max-request-bytes=1024", "--stele-control-frame-rate=10")
        for path in "watch", "kv/put":
            socket = self.connect(path)
            # The frame announces a gibibyte, and stops one byte beyond the limit.
            socket.sock.sendall(b"\x81\xff" + (1 << 30).to_bytes(8, "big") + bytes(4) + b"{" +
                                b" " * (4 * 513 * 1024))
            self.expect_end(socket, "larger than")
        self.expect_end(self.connect("watch", []), "must be a JSON object")
        socket = self.connect("watch")
        socket.sock.sendall(ABNF.create_frame(b"", ABNF.OPCODE_PING).format() * 5000)
        self.member.wait_until("noted the flood", lambda: self.member.metric(
            "stele_limit_hits_total", limit="control_frames") > 0)


if __name__ == "__main__":
    main()
