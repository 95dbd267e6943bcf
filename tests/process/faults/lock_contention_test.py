"""Twenty clients compete for one lock with short deadlines, while members freeze and die.
usage: lock_contention_test.py --server STELED [--seconds 600]

Each fault happens at least once, and the lock must pass on after each. No lease expires during the
test, so a client holds the lock from the response to its Lock call until it sends Unlock.
"""

import argparse
import base64
import collections
import concurrent.futures
import http.client
import random
import signal
import sys
import threading
import time
import unittest

import grpc
from gateway_client import GatewayClient, b64
from members import MembersTest
from waiting import PATIENCE_S, eventually
from wire_client import WireClient

CLIENTS = 20
NAME = b"contended"


class Gateway(GatewayClient):
    def attempt(self, path, **request):
        """The response, or None if the call failed."""
        try:
            answer = self.post(f"/v3/{path}", request,
                               {"Grpc-Timeout": f"{int(self.timeout_s * 1000)}m"})
        except (OSError, http.client.HTTPException):
            return None
        return answer.body if answer.status == 200 else None

    def lock(self, lease):
        response = self.attempt("lock/lock", name=b64(NAME), lease=lease)
        return response and base64.b64decode(response["key"])

    def unlock(self, key):
        return self.attempt("lock/unlock", key=b64(key)) is not None


class Grpc(WireClient):
    def lock(self, lease):
        try:
            return self.call("Lock", "Lock", name=NAME, lease=lease).key
        except grpc.RpcError:
            return None

    def unlock(self, key):
        return self.start("Lock", "Unlock", key=key).exception() is None


def freeze(members, seconds):
    for member in members:
        member.process.send_signal(signal.SIGSTOP)
    time.sleep(seconds)
    for member in members:
        member.process.send_signal(signal.SIGCONT)


def kill(member):
    member.end()
    time.sleep(random.uniform(0, 1))
    member.start().ready()


FAULTS = {
    "both followers freeze": lambda leader, followers: freeze(followers, 0.6),
    "a follower freezes": lambda leader, followers: freeze(followers[:1], random.uniform(1, 2)),
    "the leader freezes": lambda leader, followers: freeze([leader], random.uniform(0.5, 3)),
    "a follower dies": lambda leader, followers: kill(followers[0]),
    "the leader dies": lambda leader, followers: kill(leader),
}


class LockContentionTest(MembersTest):
    seconds = 0

    def setUp(self):
        super().setUp()
        self.cluster = self.bootstrap(3)
        self.held = threading.Lock()
        self.grants = collections.Counter({"Gateway": 0, "Grpc": 0})
        self.is_calm, self.is_over = threading.Event(), threading.Event()

    def attempt(self, path, **request):
        gateway = Gateway(random.choice(self.cluster).address)
        gateway.timeout_s = 2
        return gateway.attempt(path, **request)

    def insist(self, path, **request):
        return eventually(lambda: self.attempt(path, **request), f"{path} fails", 2 * PATIENCE_S)

    def compete(self, links):
        while not self.is_over.is_set():
            lease = int(self.insist("lease/grant", TTL=self.seconds + 3600)["ID"])
            self.use_lease(links, lease)
            while not self.attempt("lease/revoke", ID=lease):
                if self.insist("lease/timetolive", ID=lease).get("TTL") == "-1":
                    break

    def use_lease(self, links, lease):
        """Returns after an Unlock that failed, which may yet delete any later key of this lease."""
        link = random.choice(links)
        while not self.is_over.wait(0.01):
            link = random.choice([link, *links])
            link.timeout_s = random.uniform(0.1, 0.9)
            if key := link.lock(lease):
                self.hold(key, type(link).__name__)
                if not link.unlock(key):
                    return

    def hold(self, key, kind):
        self.assertTrue(self.held.acquire(blocking=False), f"{key} is a second holder")
        # What remains of this client's earlier calls takes effect when the fault ends.
        if not self.is_calm.is_set() and random.random() < 0.7:
            self.is_calm.wait()
            time.sleep(0.3)
        time.sleep(random.uniform(0, 0.05))
        self.assertIn("kvs", self.insist("kv/range", key=b64(key)), f"the holder has lost {key}")
        self.grants[kind] += 1
        self.held.release()

    def await_progress(self, clients):
        before = dict(self.grants)
        eventually(lambda: any(client.done() for client in clients)
                   or all(self.grants[kind] > count for kind, count in before.items()),
                   "the lock does not pass to both kinds of client", 4 * PATIENCE_S)
        self.assertEqual([client.exception() for client in clients if client.done()], [])

    def cause_each_fault(self, clients):
        for name, fault in FAULTS.items():
            leader = eventually(lambda: [each for each in self.cluster if each.leads()])[0]
            print(f"{name}, after the grants {dict(self.grants)}", flush=True)
            self.is_calm.clear()
            fault(leader, random.sample([each for each in self.cluster if each is not leader], 2))
            self.is_calm.set()
            self.await_progress(clients)

    def test_the_lock_has_one_holder_and_passes_on(self):
        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(CLIENTS))
        self.addCleanup(self.is_calm.set)
        self.addCleanup(self.is_over.set)
        self.is_calm.set()
        clients = [pool.submit(self.compete, [kind(address) for address in self.cluster.clients])
                   for kind in [Gateway, Grpc] * (CLIENTS // 2)]
        self.await_progress(clients)
        end = time.monotonic() + self.seconds
        self.cause_each_fault(clients)
        while time.monotonic() < end:
            self.cause_each_fault(clients)
        self.is_over.set()
        for client in clients:
            client.result()


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("--server", required=True)
    parser.add_argument("--seconds", type=int, default=600)
    arguments = parser.parse_args()
    LockContentionTest.server, LockContentionTest.seconds = arguments.server, arguments.seconds
    unittest.main(argv=sys.argv[:1])
