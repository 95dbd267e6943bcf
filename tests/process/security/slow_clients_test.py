"""Ordinary clients that are slow, absent or many, at a member with default limits. All are served.

usage: slow_clients_test.py --server STELED [TEST...]
"""

import concurrent.futures
import signal
import struct
import subprocess
import time

from attacks import (ALL_KEYS, DATA, END_HEADERS, HEADERS, PREFACE, RANGE, RESET, WATCH,
                     WINDOW_UPDATE, call, frame, head, settings, text)
from budget_case import LARGE, BudgetCase, hits, main, receives, request_bytes
from etcdctl_cluster import free_ports
from gateway_client import GatewayClient, b64
from packet_network import PacketNetwork, enter_own_network
from raw_grpc import RawConnection, message
from secure_members import Repeater
from wire_client import failure_of


class SlowClientsTest(BudgetCase):
    def on_its_own_host(self):
        (member,) = members = self.prepare(1)
        network = PacketNetwork(members)
        self.addCleanup(network.close)
        self.addCleanup(member.end)
        return member, network

    def test_clients_that_pause_for_a_minute(self):
        absent, network = self.on_its_own_host()
        absent.start().ready()
        away = self.watch(absent.address)
        away.settimeout(90)  # retransmissions are a minute apart by then
        absent.call("lease/grant", ID=1, TTL=3)
        absent.call("kv/put", key=b64("k"), lease=1)
        self.assertTrue(receives(away, b"events"))
        network.unplug(absent)

        (member,) = self.bootstrap(1)
        self.fill(member, 12)
        put = request_bytes("kv/put", {"key": b64("k")})
        halves = [(self.connect(member.address), cut) for cut in (0, 20, len(put) - 3)]
        for link, cut in halves:
            link.sendall(put[:cut])
        idle = self.post(member.address, "kv/put", {"key": b64("k")})
        self.assertTrue(receives(idle, b"}}"))
        reader = self.post(member.address, "kv/range", LARGE)
        grpc = self.enterContext(RawConnection(member.address))
        unread, unsent = grpc.open(RANGE), grpc.open(RANGE)
        grpc.send(unread, message(text(1, b"large/0")), end=True)  # larger than the window

        time.sleep(40)
        network.plug_in(absent)
        time.sleep(22)
        for link, cut in [*halves, (idle, 0)]:
            link.sendall(put[cut:])
            self.assertTrue(receives(link, b"revision"), cut)
        self.assertTrue(receives(reader, b'"count":"12"'))
        grpc.send(unsent, message(b"\x0a\x01k"), end=True)
        self.assertEqual(grpc.finish(unsent).status[0], 0)
        self.assertEqual(grpc.finish(unread).status[0], 0)
        self.assertTrue(receives(away, b"DELETE"))

    def test_a_herd_on_a_thin_link_waits_its_turn_in_little_memory(self):
        member, _ = self.on_its_own_host()
        self.limit_memory(member)
        self.fill(member.start().ready(), 3)
        subprocess.run(member.wrap("tc qdisc add dev clients root tbf rate 40mbit burst 128k "
                                   "latency 100ms".split()), check=True)
        client = GatewayClient(member.address)
        client.timeout_s = 120
        with concurrent.futures.ThreadPoolExecutor(25) as pool:
            reads = [pool.submit(client.post, "/v3/kv/range", LARGE) for _ in range(25)]
            # The link drains the sockets during a pause of the member, which is no client's fault.
            while concurrent.futures.wait(reads, timeout=1.2).not_done:
                member.pause()
                time.sleep(0.8)
                member.process.send_signal(signal.SIGCONT)
        self.assertEqual([each.result().body["count"] for each in reads], ["3"] * 25)
        self.assertGreater(hits(member, "large_answers"), 0)
        self.assertEqual(hits(member, "memory"), 0)
        # Partly sent responses that stay in memory bring the member to the edge of its cgroup.
        self.assertLess(member.peak_kib() >> 10, 220)

    def test_both_ports_may_use_most_of_few_files(self):
        (member,) = self.prepare(1)
        grpc_url = f"http://127.0.0.1:{free_ports(1)[0]}"
        member.wrap = lambda command: ["prlimit", "--nofile=1024:1024", *command]
        member.start(f"--listen-client-urls={grpc_url}",
                     f"--listen-client-http-urls=http://{member.address}").ready()
        watches = [self.watch(member.address) for _ in range(790)]
        member.call("kv/put", key=b64("k"))
        self.assertTrue(all(receives(link, b"events") for link in watches))
        self.assertEqual(hits(member, "connections"), 0)
        self.assertGreaterEqual(member.metric("stele_client_connections"), 790)

    def test_a_third_backup_waits_for_its_turn(self):
        member = self.small_member()
        self.fill(member, 30)
        backups = [self.client(member).stream("Maintenance", "Snapshot") for _ in range(2)]
        for backup in backups:
            next(backup)
        third = self.client(member).stream("Maintenance", "Snapshot")
        member.wait_until("queued a backup", lambda: hits(member, "snapshots") == 1)
        for backup in [backups[0], third, backups[1]]:
            self.assertGreater(sum(len(each.blob) for each in backup), 29_000_000)

    def test_a_waiting_backup_gets_the_place_of_one_that_is_never_read(self):
        member = self.small_member()
        self.fill(member, 30)
        for _ in range(2):
            self.post(member.address, "maintenance/snapshot", {}).recv(1)
        waiting = self.post(member.address, "maintenance/snapshot", {})
        waiting.settimeout(150)
        self.assertTrue(receives(waiting, b"\r\n0\r\n\r\n"))
        self.assertEqual(hits(member, "snapshots"), 1)

    def test_a_backup_beside_four_that_are_not_read(self):
        member = self.small_member("--snapshot-format=stele")
        self.fill(member, 30)
        backups = [self.client(member).stream("Maintenance", "Snapshot") for _ in range(5)]
        for backup in backups:
            next(backup)
        for backup in reversed(backups):
            self.assertGreater(sum(len(each.blob) for each in backup), 29_000_000)

    def test_the_right_password_beside_wrong_ones(self):
        (self.root / "password").write_text("right")
        (member,) = self.bootstrap(
            1, [f"--initial-root-password-file={self.root}/password", "--bcrypt-cost=4"])
        client, others = self.client(member), self.client(member)

        def log_in(password):
            return failure_of(lambda: others.login("root", password))[0]

        stale = [self.enterContext(Repeater(lambda _: log_in("old"), 0.05)) for _ in range(8)]
        member.wait_until("refused the old password", lambda: len(stale[0].results) > 10)
        self.assertEqual(hits(member, "logins"), 0)
        guesser = self.enterContext(Repeater(lambda _: log_in(str(time.time())), 0))
        member.wait_until("queued a login", lambda: hits(member, "logins") > 0)
        for _ in range(20):
            client.login("root", "right")
        self.assertEqual({code for each in [*stale, guesser] for code in each.results},
                         {"INVALID_ARGUMENT"})

    def test_many_cancellations_and_control_frames_at_once(self):
        (member,) = self.bootstrap(1)
        member.call("kv/put", key=b64("k"), value=b64("still served"))
        streams = range(1, 10_000, 2)
        link = self.connect(member.address)
        link.sendall(
            PREFACE + settings() +
            b"".join(frame(HEADERS, END_HEADERS, stream, head(RANGE)) for stream in streams) +
            b"".join(frame(RESET, 0, stream, struct.pack(">I", 8)) for stream in streams) +
            frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", 1)) * 20_000 +
            call(10_001, RANGE, ALL_KEYS))
        self.assertTrue(receives(link, b"still served"))
        self.assertGreater(hits(member, "stream_resets"), 0)

    def test_large_writes_wait_for_followers_that_pause(self):
        members = self.prepare(3, ["--election-timeout=5000"])
        for member in members:
            self.limit_memory(member, 2048)
        leader, *followers = sorted(members.start(), key=lambda member: not member.leads())
        clients = [self.client(leader) for _ in range(100)]
        for follower in followers:
            follower.pause()
        puts = [client.start("KV", "Put", key=b"k", value=bytes(1_000_000)) for client in clients]
        leader.wait_until("took the writes", lambda: any(put.done() for put in puts) or
                          leader.metric("etcd_server_proposals_pending") >= len(puts))
        for follower in followers:
            follower.process.send_signal(signal.SIGCONT)
        self.assertEqual({failure_of(put.result) for put in puts}, {None})

    def test_one_client_with_much_in_flight(self):
        (member,) = self.prepare(1)
        self.limit_memory(member, 2048)
        link = self.connect(member.start().ready().address)
        link.sendall(PREFACE + settings() + frame(HEADERS, END_HEADERS, 1, head(WATCH)))
        for count in range(1000, 102_000, 1000):
            link.sendall(frame(DATA, 0, 1, message(text(1, text(1, b"w"))) * 1000))
            if count % 20_000 == 1000:  # within the stream's window
                member.wait_until("created the watches", lambda sent=count: member.metric(
                    "etcd_debugging_mvcc_watcher_total") == sent)
        answer = member.client.post("/v3/kv/put", {"key": b64("k")}, {"Cookie": "c" * 100_000})
        self.assertEqual(answer.status, 200)


if __name__ == "__main__":
    enter_own_network()
    main()
