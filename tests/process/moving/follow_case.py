"""A cluster that follows another, and clients that must not notice a switch."""

import itertools
import json
import subprocess
import threading
import time

import grpc

from moving_case import EVERYTHING, PATIENCE_S, MovingTest, Programs, start_all
from recording_proxy import RecordingProxy
from waiting import eventually
from wire_client import WireClient


def urls(members):
    return ",".join(f"http://{member.address}" for member in members)


def start_steled(member, *flags):
    return member.start_program(Programs.steled, *flags)


def leader_of(members):
    while True:
        for member in members:
            status = member.call("Maintenance", "Status")
            if status.leader == status.header.member_id:
                return member


def is_frozen(member):
    return any("CORRUPT" in each for each in member.call("Maintenance", "Status").errors)


class Clients:
    """Through each member, writes new keys, reads each back through the next member, and renews a
    lease. Watches everything through the first. Nothing is retried."""

    def __init__(self, members):
        self.acknowledged, self.failures, self.revisions = {}, [], []
        self.slowest_s = 0
        self.lease = members[0].call("Lease", "LeaseGrant", TTL=20).ID
        members[0].put(b"held", lease=self.lease)
        self.clients = [WireClient(member.address) for member in members]
        self.watch = self.clients[0].watch_many(
            [{**EVERYTHING, "start_revision": members[0].revision()}], timeout=None)
        self.ending = threading.Event()
        self.threads = [threading.Thread(target=self._write, args=(number,), daemon=True)
                        for number in range(len(members))]
        for thread in *self.threads, threading.Thread(target=self._watch, daemon=True):
            thread.start()

    def _watch(self):
        try:
            for response in self.watch:
                self.revisions += [event.kv.mod_revision for event in response.events]
        except grpc.RpcError as error:
            if not self.ending.is_set():
                self.failures.append(f"watch: {error.details()}")

    def _write(self, number):
        client, other = self.clients[number], self.clients[number - 1]
        for count in itertools.takewhile(lambda _: not self.ending.wait(0.01), itertools.count()):
            key, began = b"load/%d/%d/%d" % (self.lease, number, count), time.monotonic()
            try:
                self.acknowledged[key] = client.put(key).header.revision
                assert other.range(key).kvs, f"a read misses {key}"
                if count % 20 == 0:
                    list(client.stream("Lease", "LeaseKeepAlive", ID=self.lease))
            except grpc.RpcError as error:
                self.failures.append(error.details())
            except AssertionError as error:
                self.failures.append(f"WRONG: {error}")
            self.slowest_s = max(self.slowest_s, time.monotonic() - began)

    def await_writes(self, count=30):
        goal = len(self.acknowledged) + count
        eventually(lambda: len(self.acknowledged) >= goal, lambda: self.failures[-5:], PATIENCE_S)

    def end(self):
        self.ending.set()
        for thread in self.threads:
            thread.join()

    def close(self):
        self.end()
        for client in self.clients:
            client.close()


class FollowTest(MovingTest):
    def follow(self, source, count=1, flags=(), seconds=PATIENCE_S):
        """Running members that have a complete copy."""
        members = self.prepare(count, [f"--follow={urls(source)}", "--follow-check-interval=2s",
                                       *flags])
        for member in members:
            member.credentials = source[0].credentials
        start_all(members, start_steled)
        self.await_status(members, "equal", lambda status: "equal_revision" in status, seconds)
        return members

    def command(self, members, *words):
        login = members[0].credentials
        return [Programs.steled.parent / "stele", f"--endpoints={urls(members)}",
                *([f"--user={':'.join(login)}"] if login else []), *words]

    def at(self, members, *words, code=0):
        done = self.run_program(*self.command(members, *words), code=code)
        return done.stdout + done.stderr

    def status(self, members):
        done = subprocess.run(self.command(members, "follow", "status", "-w", "json"),
                              capture_output=True, text=True, timeout=PATIENCE_S, check=False)
        return json.loads(done.stdout or "{}")

    def await_status(self, members, what, condition, seconds=PATIENCE_S):
        return eventually(
            lambda: (status := self.status(members)) and condition(status) and status,
            lambda: members[0].never(f"{what}: {self.status(members)}"), seconds, 0.1)

    def await_problem(self, members, text):
        status = self.await_status(members, text, lambda now: text in str(now["problems"]))
        self.assertNotIn("equal_revision", status)
        self.assertIn(text, self.at(members, "follow", "status", code=1))
        verdict = subprocess.run(self.command(members, "status"), capture_output=True, text=True,
                                 timeout=PATIENCE_S, check=False)
        self.assertIn(text, verdict.stdout)
        self.assertNotEqual(verdict.returncode, 0)
        return status

    def clients(self, members):
        clients = Clients(members)
        self.addCleanup(clients.close)
        clients.await_writes()
        return clients

    def expect_equal(self, members, source):
        """The follower must find the hashes equal, and the test then compares by itself."""
        revision = members[0].revision()
        self.await_status(members, "equal", lambda now: now.get("equal_revision", 0) >= revision)
        eventually(lambda: members[0].leases() == source[0].leases(), lambda: members[0].never(
            f"had the leases {source[0].leases()}, but {members[0].leases()}"))
        self.assertEqual(members[0].keys(), source[0].keys())
        self.assertEqual(members[-1].hash_kv()[0], source[-1].hash_kv()[0])

    def expect_written(self, clients, member):
        stored = {kv.key: kv.mod_revision for kv in member.keys(keys_only=True)}
        self.assertEqual({key: at for key, at in clients.acknowledged.items()
                          if stored.get(key) != at}, {})
        self.assertEqual([each for each in clients.failures if "WRONG" in each], [])

    def expect_undisturbed(self, clients, member):
        clients.end()
        self.expect_written(clients, member)
        self.assertEqual(clients.failures, [])
        self.assertTrue(member.call("KV", "Range", key=b"held").kvs)
        last = max(clients.acknowledged.values())
        member.wait_until("delivered all events", lambda: clients.revisions[-1] >= last)
        seen = list(dict.fromkeys(clients.revisions))
        self.assertEqual(seen, list(range(seen[0], seen[-1] + 1)))
        print(f"{len(clients.acknowledged)} writes; the slowest write and read took "
              f"{clients.slowest_s * 1000:.0f} ms")


class HarmCase(FollowTest):
    def setUp(self):
        super().setUp()
        (self.etcd,) = self.source = self.etcd_cluster(1)

    def is_etcd_3_4(self):
        return self.etcd.call("Maintenance", "Status").version.startswith("3.4.")

    def proxy(self, has_metrics=None):
        """By default it serves /metrics only if nothing else tells of changes to users."""
        if has_metrics is None:
            has_metrics = bool(self.etcd.credentials) and self.is_etcd_3_4()
        proxy = RecordingProxy(self.etcd, has_metrics)
        self.addCleanup(proxy.cut)
        return proxy

    def login(self, password="root's password"):
        (self.root / "password").write_text(password)
        return ["--follow-user=root", f"--follow-password-file={self.root}/password"]
