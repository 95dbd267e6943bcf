"""Every limit that has a flag, made tiny by it, is met and counted: the flag is that of the limit, and so is
the label (docs/limits.md). usage: limits_test.py --server STELED"""

import pathlib
import re
import struct
import sys
import tempfile
import threading
import unittest

from attacks import (END_HEADERS, HEADERS, PREFACE, PUT, RANGE, RESET, SETTINGS, WATCH, WIDE,
                     WINDOW_UPDATE, ALL_KEYS, Target, call, data, frame, head, message, settings)
from etcdctl_cluster import free_ports
from members import Cluster
from metrics_page import scrape
from waiting import eventually
from wire_client import WireClient, failure_of

SERVER = None
TOO_MANY = ("RESOURCE_EXHAUSTED", "etcdserver: too many requests")
OF_CONNECTIONS = {
    "stele-max-connections": "20", "stele-max-header-bytes": "4096",
    "stele-handshake-timeout": "1s", "stele-header-timeout": "1s", "stele-stall-timeout": "2s", "stele-stream-reset-rate": "1",
    "stele-control-frame-rate": "1", "stele-client-memory-bytes": "1048576",
    "stele-max-running-calls": "1"}
OF_CALLS = {"stele-max-open-calls": "open_calls", "stele-max-silent-calls": "silent_calls"}  # and labels
OF_REQUESTS = {
    # One place is for the member's own checks of its state.
    "stele-max-pending-writes": "2", "stele-max-stream-watches": "3",
    "stele-watch-memory-bytes": "2000", "stele-max-leases": "2", "stele-failed-login-rate": "1",
    "stele-max-snapshots": "1", "max-txn-ops": "2"}
OF_DELETES = {"stele-max-delete-keys": "15000", "stele-large-response-bytes": "1048576",
              "stele-cache-bytes": "16777216"}


class LimitsTest(unittest.TestCase):
    def start(self, limits):
        """One member; its metrics have a port that no limit of clients touches."""
        directory = tempfile.TemporaryDirectory(prefix="stele-limits-")
        self.addCleanup(directory.cleanup)
        self.metrics = f"127.0.0.1:{free_ports(1)[0]}"
        cluster = Cluster(SERVER, f"{directory.name}/run", members=1, flags=[
            f"--listen-metrics-urls=http://{self.metrics}",
            *[f"--{flag}={value}" for flag, value in limits.items()]]).start()
        self.addCleanup(cluster.stop)
        return cluster

    def hits(self, limit):
        return scrape(self.metrics).value("stele_limit_hits_total", limit=limit)

    def expect_hit(self, limit, attack):
        with self.subTest(limit):
            before = self.hits(limit)
            attack()
            eventually(lambda: self.hits(limit) > before)

    def test_limits_of_connections(self):
        tls_port = free_ports(1)[0]
        cluster = self.start(OF_CONNECTIONS)
        urls = f"http://{cluster[0].address},https://127.0.0.1:{tls_port}"
        cluster[0].flags += ["--auto-tls", f"--listen-client-urls={urls}"]
        cluster[0].restart()
        target = Target(int(cluster.clients[0].split(":")[1]), tls_port)
        held = []

        def send(data, port=None):
            connection = target.connect(port)
            self.addCleanup(connection.close)
            held.append(connection)
            try:
                connection.sendall(data)
            except OSError:
                pass  # The server has had enough.

        def opened(data):
            return lambda: send(PREFACE + settings() + data)
        large = message(b"\x0a\x01k\x12" + b"\xff\xff\x3f" + bytes(1_000_000))
        self.expect_hit("handshake_time", lambda: send(b"\x16\x03\x01", tls_port))
        self.expect_hit("header_time", opened(frame(HEADERS, 0, 1, head(RANGE))))
        self.expect_hit("header_bytes", opened(
            frame(HEADERS, END_HEADERS, 1, head(RANGE, **{f"x-{i}": "y" * 100 for i in range(50)}))))
        self.expect_hit("stalled_request", opened(
            frame(HEADERS, END_HEADERS, 1, head(PUT)) + frame(0, 0, 1, large[:100])))
        self.expect_hit("stream_resets", opened(b"".join(
            frame(HEADERS, END_HEADERS, stream, head(RANGE)) +
            frame(RESET, 0, stream, struct.pack(">I", 8)) for stream in range(1, 101, 2))))
        self.expect_hit("control_frames", opened(frame(SETTINGS) * 100))
        self.expect_hit("memory", opened(b"".join(
            frame(HEADERS, END_HEADERS, stream, head(PUT)) + data(stream, large[:400_000], end=False)
            for stream in range(1, 13, 2))))
        self.expect_hit("connections", lambda: [send(PREFACE + settings()) for _ in range(60)])
        for connection in held:
            connection.close()

        def busy():
            threads = [threading.Thread(target=opened(b"".join(
                call(stream, PUT, b"\x0a\x01k") for stream in range(1, 401, 2)))) for _ in range(4)]
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
        self.expect_hit("running_calls", busy)

    def test_open_calls(self):
        json = head("/v3/watch", content_type="application/json")
        for flag, limit in OF_CALLS.items():
            cluster = self.start({flag: "20"})
            for block in (head(PUT), head(WATCH), json):
                with Target(int(cluster.clients[0].split(":")[1]), None).connect() as connection:
                    self.expect_hit(limit, lambda: connection.sendall(PREFACE + settings() + b"".join(
                        frame(HEADERS, END_HEADERS, stream, block) for stream in range(1, 60, 2))))

    def test_an_answer_that_nobody_takes(self):
        cluster = self.start({"stele-stall-timeout": "300ms"})
        client = WireClient(cluster.clients[0])
        self.addCleanup(client.close)
        client.put(b"k", bytes(1_000_000))
        connection = Target(int(cluster.clients[0].split(":")[1]), None).connect()
        self.addCleanup(connection.close)
        self.expect_hit("stalled_answer", lambda: connection.sendall(
            PREFACE + settings(0) + frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", WIDE - 65535)) +
            call(1, RANGE, ALL_KEYS)))

    def test_limits_of_requests(self):
        client = WireClient(self.start(OF_REQUESTS).clients[0])
        self.addCleanup(client.close)

        def fails(expected, action):
            return lambda: self.assertEqual(failure_of(action), expected)

        def crowd():
            outcomes = [failure_of(put.result) for put in
                        [client.start("KV", "Put", key=b"k") for _ in range(200)]]
            self.assertEqual(set(outcomes), {None, TOO_MANY})
        self.expect_hit("pending_writes", crowd)
        self.expect_hit("txn_operations", fails(
            ("INVALID_ARGUMENT", "etcdserver: too many operations in txn request"),
            lambda: client.txn(success=[dict(request_range=dict(key=b"k"))] * 3)))
        for _ in range(2):
            client.call("Lease", "LeaseGrant", TTL=60)
        self.expect_hit("leases", fails(
            TOO_MANY, lambda: client.call("Lease", "LeaseGrant", TTL=60)))
        self.refuses_watches(client)
        for number in range(30):  # More than the client takes by itself.
            client.put(b"%d" % number, random_bytes(1_000_000))
        backup = client.stream("Maintenance", "Snapshot")
        self.addCleanup(backup.cancel)
        next(backup)
        waiting = []
        self.expect_hit("snapshots",
                        lambda: waiting.append(client.stream("Maintenance", "Snapshot")))
        backup.cancel()
        self.assertGreater(sum(len(piece.blob) for piece in waiting[0]), 30_000_000)
        client.call("Auth", "UserAdd", name="root", password="right")
        client.call("Auth", "UserGrantRole", user="root", role="root")
        client.call("Auth", "AuthEnable")
        self.expect_hit("logins", lambda: self.assertEqual({"INVALID_ARGUMENT"}, {
            failure_of(lambda: client.call("Auth", "Authenticate", name="root",
                                           password=f"guess {number}"))[0]
            for number in range(4)}))
        client.login("root", "right")

    def refuses_watches(self, client):
        """Three on a stream, and seven altogether."""
        def ask(count):
            watch = client.watch_many([dict(key=b"k")] * count)
            self.addCleanup(watch.cancel)
            return [next(watch).cancel_reason for _ in range(count)]
        self.expect_hit("watches", lambda: self.assertEqual(
            ask(4), ["", "", "", "stele: too many watches on this stream"]))
        self.assertEqual(ask(3), [""] * 3)
        self.expect_hit("watches", lambda: self.assertEqual(
            ask(2), ["", "stele: too many watches on this member"]))

    def test_limits_of_deletes(self):
        client = WireClient(self.start({**OF_DELETES, "max-txn-ops": "20000"}).clients[0])
        self.addCleanup(client.close)

        def between(first, end, **fields):
            return dict(key=b"%05d" % first, range_end=b"%05d" % end, **fields)

        def deletes(*ranges):
            return [dict(request_delete_range=each) for each in ranges]

        def expect_refusal(flag, method, **request):
            before = client.call("Maintenance", "Status").header.revision
            code, text = failure_of(lambda: client.call("KV", method, **request))
            self.assertEqual(code, "INVALID_ARGUMENT")
            self.assertRegex(text, f"{flag}.*split it")
            self.assertEqual(client.call("Maintenance", "Status").header.revision, before)
        for first in range(0, 60_000, 20_000):
            client.txn(success=[dict(request_put=dict(key=b"%05d" % n, value=bytes(50)))
                                for n in range(first, first + 20_000)])
        too_many = "15000 keys .--stele-max-delete-keys"
        expect_refusal(too_many, "DeleteRange", **between(0, 15_001))
        expect_refusal(too_many, "DeleteRange", key=b"\0", range_end=b"\0")
        expect_refusal(too_many, "Txn", success=deletes(between(9000, 16_001), between(0, 8000)))
        expect_refusal(too_many, "Txn", failure=[
            dict(request_txn=dict(success=deletes(between(0, 15_001))))])

        self.assertEqual(client.delete(**between(0, 15_000)).deleted, 15_000)
        # Keys in overlapping ranges count once, and only one branch is applied.
        done = client.txn(success=deletes(between(15_000, 25_000), between(20_000, 30_000)),
                          failure=deletes(between(30_000, 45_000)))
        self.assertEqual([each.response_delete_range.deleted for each in done.responses],
                         [10_000, 5000])
        self.assertEqual(len(client.delete(**between(30_000, 35_000, prev_kv=True)).prev_kvs), 5000)

        # The events of the first transaction exceed what a response without fragments may have.
        history = client.watch(key=b"\0", range_end=b"\0", start_revision=2)
        self.addCleanup(history.cancel)
        next(history)
        self.assertRegex(next(history).cancel_reason, "revision 2 .*--stele-large-response-bytes")

    def test_no_flag_is_forgotten(self):
        page = pathlib.Path(__file__).resolve().parents[3] / "docs/limits.md"
        named = set(re.findall(r"`--(stele-[a-z-]+)`", page.read_text(encoding="utf-8")))
        self.assertEqual(named - set(OF_CONNECTIONS) - set(OF_CALLS) - set(OF_REQUESTS) -
                         set(OF_DELETES), set())


def random_bytes(count):
    with open("/dev/urandom", "rb") as source:
        return source.read(count)


if __name__ == "__main__":
    if len(sys.argv) < 3 or sys.argv[1] != "--server":
        sys.exit(__doc__)
    SERVER = sys.argv[2]
    unittest.main(argv=sys.argv[:1] + sys.argv[3:], verbosity=2)
