"""Clients do not notice spares, learners or a second restore.

usage: unnoticed_test.py --server STELED [TEST...]
"""

import subprocess
import sys
import unittest

from etcdctl_cluster import PATIENCE_S, READY
from members import MembersTest, as_one_cluster, start_all
from wire_client import WireClient, failure_of

REFUSAL = "etcdserver: rpc not supported for learner"


class UnnoticedTest(MembersTest):
    server = sys.argv[2]

    def start_learner(self):
        (self.voter,) = self.bootstrap(1)
        (self.learner,) = self.prepare(1)
        self.voter.call("cluster/member/add", peerURLs=[self.learner.peer_url], isLearner=True)
        as_one_cluster([self.voter, self.learner])
        self.learner.state = "existing"
        self.learner.start()
        self.learner.wait_for_log(READY.decode())
        client = WireClient(self.learner.address)
        self.addCleanup(client.close)
        return client

    def test_a_learner_refuses_with_the_code_that_each_client_retries(self):
        client = self.start_learner()
        for version, of_call, of_watch in [(None, "FAILED_PRECONDITION", "FAILED_PRECONDITION"),
                                           ("3.5", "UNAVAILABLE", "UNAVAILABLE"),
                                           ("3.6", "FAILED_PRECONDITION", "UNAVAILABLE")]:
            client.metadata = [("client-api-version", version)] if version else []
            self.assertEqual(failure_of(lambda: client.put(b"key")), (of_call, REFUSAL))
            self.assertEqual(failure_of(lambda: next(client.watch(key=b"k"))), (of_watch, REFUSAL))

    def test_stele_passes_a_learner_also_while_the_voter_is_still_connecting(self):
        self.start_learner()
        self.voter.call("lease/grant", ID=7, TTL=600)
        for words in 10 * [["put", "k", "v"], ["lease", "keep-alive", "--once", "7"]]:
            done = self.stele(f"--endpoints={self.learner.address},{self.voter.address}", *words)
            self.assertEqual(done.returncode, 0, done.stderr)

    def test_a_spare_serves_as_a_follower_does(self):
        client = self.start_learner()
        self.stele(f"--endpoints={self.voter.address}", "cluster", "set", "--voters=1")
        self.learner.fill("through", 1)
        self.assertTrue(client.call("Maintenance", "Status").isLearner)
        client.metadata = [("hasleader", "true")]
        watch = client.watch(key=b"watched/0")
        self.assertTrue(next(watch).created)
        for count in range(1, 20):
            self.voter.fill("fresh", count)
            self.assertEqual(self.learner.count("fresh"), count)
        self.voter.fill("watched", 1)
        self.assertEqual(len(next(watch).events), 1)
        endpoint = f"--endpoints={self.learner.address}"
        self.assertIn("watched/0", self.stele(endpoint, "watchers").stdout)
        self.learner.call("lease/grant", ID=7, TTL=60)
        for words in ["lock", "job", "true"], ["lease", "keep-alive", "--once", "7"]:
            subprocess.run(["etcdctl", endpoint, *words], check=True, timeout=PATIENCE_S)
        self.voter.end()
        self.assertEqual(failure_of(lambda: next(watch)), ("UNAVAILABLE", "etcdserver: no leader"))

    def test_a_second_restore_does_not_lower_the_term(self):
        (original,) = self.bootstrap(1)
        original.stop()
        member = self.recover(original.data_dir)
        for _ in range(3):
            member.count("nothing")
            member.stop()
            member.start()
        first = member.call("maintenance/status")["header"]
        member.wipe()
        backup = self.root / f"{member.name}.snapshot"
        self.stele("snapshot", "restore", backup, f"--name={member.name}", "--bump-revision=0",
                   f"--data-dir={member.data_dir}", f"--initial-cluster={member.initial_cluster}",
                   f"--initial-advertise-peer-urls={member.peer_url}")
        start_all([member])
        second = member.call("maintenance/status")["header"]
        self.assertEqual(second["cluster_id"], first["cluster_id"])
        self.assertGreater(int(second["raft_term"]), int(first["raft_term"]))
        self.assertIn("--initial-cluster-token",
                      self.stele("snapshot", "export", backup, self.root / "db").stderr)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
