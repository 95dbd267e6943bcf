"""kube-apiserver and Patroni know only a member whose syncs take 300 ms. It is the leader when its
disk becomes slow, and later a follower. No request may fail, and PostgreSQL must not fail over.

usage: slow_member_clients_test.py --server STELED

Ends with 77 without root, Patroni, PostgreSQL or kube-apiserver.
"""

import os
import shutil
import statistics
import sys
import time
import unittest

import slow_syncs
from api_server import ApiServer
from members import MembersTest, b64, start_all
from patroni_test import PATIENCE_S, TTL_S, Node
from secure_members import Repeater

MAPS = "/api/v1/namespaces/default/configmaps"
SYNC_S = 0.3


class SlowMemberClientsTest(MembersTest):
    def setUp(self):
        super().setUp()
        self.root.chmod(0o755)
        self.members = self.prepare(3)
        for member in self.members:
            member.wrap = lambda command: [*slow_syncs.prefix(self.root), *command]
        start_all(self.members)
        self.slow = next(member for member in self.members if member.leads())
        self.slow.patience_s = PATIENCE_S

    def start_patroni(self, name):
        node = Node(self.root, name, [self.slow.address])
        node.start()
        self.addCleanup(node.kill)
        return node

    def leader_key(self):
        (found,) = self.slow.call("kv/range", key=b64("/service/pair/leader"))["kvs"]
        return found["value"], found["create_revision"]

    def use_kubernetes(self, number):
        """Returns the status and the seconds of each request in the life of one object."""
        body, path = {"metadata": {"name": f"n{number}"}}, f"{MAPS}/n{number}"
        outcomes = []
        for request in (("POST", MAPS, body), ("PUT", path, {**body, "data": {"a": "b"}}),
                        ("GET", path), ("GET", MAPS), ("DELETE", path)):
            began = time.monotonic()
            outcomes.append((self.api.call(*request)[0], time.monotonic() - began))
        return outcomes

    def test_no_request_fails_and_nothing_fails_over(self):
        slow = self.slow
        self.api = ApiServer(self.root / "api", slow)
        self.addCleanup(self.api.end)
        self.api.await_ready()
        one = self.start_patroni("one")
        slow.wait_until("had a primary", lambda: one.about().get("role") in ("master", "primary"))
        two = self.start_patroni("two")
        slow.wait_until("had a replica", lambda: two.about().get("state") == "running")
        self.assertEqual(one.query("CREATE TABLE t (n int)"), "")
        leader_key = self.leader_key()

        with Repeater(lambda number: one.query(f"INSERT INTO t VALUES ({number})"), 0.2) as rows, \
                Repeater(self.use_kubernetes, 0.2) as objects:
            slow_syncs.set_delay(self.root, slow.process.pid, SYNC_S)
            time.sleep(TTL_S + 2)  # a lease that is not renewed would expire
            if slow.leads():
                other = next(member for member in self.members if member is not slow)
                slow.call("maintenance/transfer-leadership",
                          targetID=other.call("maintenance/status")["header"]["member_id"])
            time.sleep(TTL_S + 2)

        codes, seconds = zip(*(outcome for each in objects.results for outcome in each))
        print(f"{len(rows.results)} rows; {len(codes)} requests to Kubernetes, "
              f"median {statistics.median(seconds):.3f} s, slowest {max(seconds):.3f} s")
        self.assertEqual(set(codes), {200, 201})
        self.assertLess(statistics.median(seconds), SYNC_S / 2)
        self.assertEqual(set(rows.results), {""})
        self.assertEqual(self.leader_key(), leader_key)
        self.assertEqual(one.about()["timeline"], 1)
        self.assertGreaterEqual(slow.metric("stele_wal_sync_recent_seconds"), SYNC_S)


if __name__ == "__main__":
    if shutil.which("kube-apiserver") is None:
        print("skipped: needs kube-apiserver from ./dev test --long")
        sys.exit(77)
    MembersTest.server = os.path.abspath(sys.argv[2])
    unittest.main(argv=sys.argv[:1], verbosity=2)
