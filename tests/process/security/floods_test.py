"""One client uses up a budget of a member with 256 MiB and default limits. The member stays alive,
serves the others, and shows the full budget. hostile_clients_test.py has the floods of frames.

usage: floods_test.py --server STELED [TEST...]
"""

import contextlib
import socket
import time

from attacks import (ALL_KEYS, DATA, END_HEADERS, HEADERS, PREFACE, PUT, RANGE, WATCH, WIDE,
                     WINDOW_UPDATE, call, data, frame, head, message, settings, text)
from budget_case import LARGE, BudgetCase, hits, main, receives, request_bytes
from gateway_client import b64
from secure_members import Repeater
from wire_client import failure_of

FLOODER, OTHER = "127.0.0.2", "127.0.0.3"
WIDE_OPEN = (PREFACE + settings(WIDE) +
             frame(WINDOW_UPDATE, 0, 0, (WIDE - 65535).to_bytes(4, "big")))


class FloodsTest(BudgetCase):
    def expect_full(self, member, budget):
        def is_shown():
            status = self.stele(f"--endpoints={member.address}", "status")
            return status.returncode != 0 and budget in status.stdout

        member.wait_until(f"showed that it lacks {budget}", is_shown)
        self.assertEqual(member.metric("stele_finding", kind="budget-full"), 1)

    def expect_service(self, member):
        self.assertTrue(receives(self.post(member.address, "kv/put", {"key": b64("k")}, OTHER),
                                 b"revision"))

    def open_and_discard(self, member):
        """An HTTP/2 connection whose responses are read and thrown away."""
        link = self.connect(member.address, FLOODER)
        link.sendall(WIDE_OPEN)

        def discard(_):
            with contextlib.suppress(OSError):
                while link.recv(1 << 20):
                    pass

        self.enterContext(Repeater(discard, 0.1))
        self.addCleanup(link.shutdown, socket.SHUT_RDWR)
        return link

    def test_connections(self):
        (member,) = self.prepare(1)
        member.wrap = lambda command: ["prlimit", "--nofile=1024:1024", *command]
        self.limit_memory(member)
        member.start().ready()
        flood = [self.watch(member.address, FLOODER) for _ in range(810)]
        self.assertTrue(receives(flood[-1], b"the open-file limit of 1024"))
        self.expect_full(member, "the open-file limit of 1024")
        others = [self.watch(member.address, OTHER) for _ in range(20)]
        self.assertTrue(receives(flood[790], b"too many connections"))
        self.fill(member, 5)
        member.flush()
        self.assertEqual(self.stele(f"--endpoints={member.address}", "snapshot", "save",
                                    self.root / "backup").returncode, 0)
        self.expect_service(member)
        self.assertTrue(all(receives(link, b"events") for link in others + flood[:700]))

    def test_connections_of_clients_that_come_back(self):
        (member,) = self.prepare(1)
        member.wrap = lambda command: ["prlimit", "--nofile=1024:1024", *command]
        member.start().ready()
        for _ in range(802):
            self.watch(member.address, FLOODER)
        renewals = self.connect(member.address, FLOODER)
        lease = member.call("lease/grant", TTL=600)["ID"]

        def renews():
            renewals.sendall(request_bytes("lease/keepalive", {"ID": lease}))
            return receives(renewals, b"0\r\n\r\n")

        self.assertTrue(renews())
        host, port = member.address.split(":")
        request = request_bytes("watch", {"create_request": {"key": b64("k")}})
        waiting = []

        def reconnect(_):
            for link in list(waiting):
                try:
                    if b"created" in link.recv(1 << 16):
                        continue
                except BlockingIOError:
                    continue
                except OSError:
                    pass
                waiting.remove(link)
                link.close()
            while len(waiting) < 100:
                waiting.append(socket.create_connection((host, int(port)), 60, (FLOODER, 0)))
                with contextlib.suppress(OSError):
                    waiting[-1].sendall(request)
                waiting[-1].setblocking(False)

        self.addCleanup(lambda: [link.close() for link in waiting])
        self.enterContext(Repeater(reconnect, 0.05))
        member.wait_until("closed connections", lambda: "too many connections"
                          in member.log_path.read_text())
        # Behind the others in the queue, each of these would take about ten seconds.
        began = time.monotonic()
        for _ in range(10):
            self.expect_service(member)
        self.assertLess(time.monotonic() - began, 30)
        # A small host displaces another connection, and the large one's probes still get through.
        self.watch(member.address, OTHER)
        for _ in range(5):
            self.assertTrue(receives(self.post(member.address, "kv/range", LARGE, FLOODER), b"rev"))
        self.assertTrue(renews())
        self.expect_full(member, "the open-file limit of 1024")

    def test_unread_responses(self):
        member = self.small_member()
        self.fill(member, 4)
        paused = self.post(member.address, "kv/range", LARGE, OTHER)
        paused.recv(1, socket.MSG_PEEK)
        for _ in range(100):
            self.post(member.address, "kv/range", LARGE, FLOODER)
        self.expect_full(member, "memory")
        member.wait_until("closed stalled connections", lambda: hits(member, "memory") >= 10)
        self.expect_service(member)
        # One at a time: with both responses, this host would hold more than half of an even share.
        self.assertTrue(receives(paused, b'"count":"4"'))
        self.assertTrue(receives(self.post(member.address, "kv/range", LARGE, OTHER), b"count"))

    def test_unfinished_headers(self):
        member = self.small_member()
        for _ in range(5000):
            self.connect(member.address, FLOODER).sendall(
                b"GET /health HTTP/1.1\r\nCookie: " + bytes(30_000 * [99]))
        member.wait_until("closed stalled connections", lambda: hits(member, "memory") >= 3500)
        self.expect_service(member)

    def test_open_streams(self):
        member = self.small_member()
        link = self.open_and_discard(member)
        for stream in range(1, 200_000, 2):
            link.sendall(call(stream, WATCH, text(1, text(1, b"w")), end=False))
        member.wait_until("refused streams", lambda: hits(member, "open_calls") > 60_000)
        self.expect_full(member, "open calls")
        client = self.client(member)
        watch = client.watch(key=b"k")
        self.addCleanup(watch.cancel)
        self.assertTrue(next(watch).created)
        client.put(b"k")
        self.assertTrue(next(watch).events)
        others = [client.watch(key=b"k") for _ in range(50)]
        for other in others:
            self.addCleanup(other.cancel)
            self.assertTrue(next(other).created)

    def test_watches(self):
        member = self.small_member()
        link = self.open_and_discard(member)
        link.sendall(frame(HEADERS, END_HEADERS, 1, head(WATCH)))
        for first in range(0, 400_000, 500):
            link.sendall(frame(DATA, 0, 1, b"".join(
                message(text(1, text(1, b"w%d" % i))) for i in range(first, first + 500))))
            if first % 20_000 == 0:
                member.wait_until("took the requests", lambda sent=first: hits(member, "watches") +
                                  member.metric("etcd_debugging_mvcc_watcher_total") >= sent)
        self.expect_full(member, "watches")
        watch = self.watch(member.address, OTHER)
        self.expect_service(member)
        self.assertTrue(receives(watch, b"events"))

    def test_leases(self):
        member = self.small_member()
        client = self.client(member)
        kept = client.call("Lease", "LeaseGrant", TTL=600).ID
        link = self.open_and_discard(member)
        for first in range(1, 800_000, 2000):
            link.sendall(b"".join(call(stream, "/etcdserverpb.Lease/LeaseGrant", b"\x08\xff\x7f")
                                  for stream in range(first, first + 2000, 2)))
        member.wait_until("refused leases", lambda: hits(member, "leases") > 100_000)
        self.expect_full(member, "leases")
        client.put(b"k", lease=kept)
        client.call("Lease", "LeaseGrant", TTL=600)

    def test_writes_without_a_quorum(self):
        member, *others = members = self.prepare(3)
        self.limit_memory(member)
        members.start()
        for other in others:
            other.pause()
        put = message(text(1, b"k") + text(2, bytes(400_000)))
        links = [self.open_and_discard(member) for _ in range(50)]
        for stream in range(1, 40, 2):
            for link in links:
                link.sendall(frame(HEADERS, END_HEADERS, stream, head(PUT)) + data(stream, put))
        self.assertGreater(hits(member, "pending_writes"), 0)
        member.call("kv/range", key=b64("k"), serializable=True)

    def test_waiting_reads(self):
        member = self.small_member()
        self.fill(member, 4)
        link = self.connect(member.address, FLOODER)
        with contextlib.suppress(OSError):
            link.sendall(PREFACE + settings(0) + b"".join(
                call(stream, RANGE, ALL_KEYS) for stream in range(1, 100_000, 2)))
        member.wait_until("closed the connection", lambda: hits(member, "memory") > 0)
        self.assertEqual(self.client(member).range(b"large/", range_end=b"large0").count, 4)

    def test_backups(self):
        member = self.small_member()
        self.fill(member, 10)
        link = self.connect(member.address, FLOODER)
        link.sendall(PREFACE + settings(0) + b"".join(
            call(stream, "/etcdserverpb.Maintenance/Snapshot", b"")
            for stream in range(1, 2000, 2)))
        member.wait_until("queued the backups", lambda: hits(member, "snapshots") == 998)
        self.expect_service(member)
        self.assertLessEqual(len(list(member.data_dir.rglob("backup-*"))), 2)
        link.close()
        self.assertEqual(self.stele(f"--endpoints={member.address}", "snapshot", "save",
                                    self.root / "backup").returncode, 0)

    def test_guessed_passwords(self):
        (self.root / "password").write_text("right")
        member = self.small_member(f"--initial-root-password-file={self.root}/password",
                                   "--bcrypt-cost=4")
        guesser, began = self.client(member), time.monotonic()
        guesses = [guesser.start("Auth", "Authenticate", name="root", password=f"guess {i}")
                   for i in range(4000)]
        for _ in range(5):
            member.call("auth/authenticate", name="root", password="right")
        outcomes = [failure_of(each.result)[0] for each in guesses if each.done()]
        self.assertLess(outcomes.count("INVALID_ARGUMENT"), 15 + 10 * (time.monotonic() - began))
        self.assertGreater(hits(member, "logins"), 1000)


if __name__ == "__main__":
    main()
