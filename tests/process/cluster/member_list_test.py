"""Whoever changed the members at one member sees the change there; and what founders were told of
each other's names matters to none.
usage: member_list_test.py --server STELED"""

import sys
import tempfile
import threading
import time
import unittest

import grpc

from members import Cluster
from metrics_page import scrape
from wire_client import PATIENCE_S, WireClient

SERVER = None
ROUNDS = 20


def nicknamed(*arguments):
    """Each founder was told other names of the others than they have, as by a template that knows
    but the own name."""
    cluster = Cluster(*arguments)
    for member in cluster:
        member.initial_cluster = ",".join(
            (each.name if each is member else f"friend-{each.name}-of-{member.name}")
            + f"={each.peer_url}" for each in cluster)
    return cluster


class MemberListTest(unittest.TestCase):
    def start(self, kind):
        """A cluster of this kind, and a client of each member."""
        directory = tempfile.TemporaryDirectory(prefix="stele-members-")
        self.addCleanup(directory.cleanup)
        cluster = kind(SERVER, f"{directory.name}/run").start()
        self.addCleanup(cluster.stop)
        clients = [WireClient(address) for address in cluster.clients]
        for client in clients:
            self.addCleanup(client.close)
        return cluster, clients

    def test_founders_may_have_nicknames_for_each_other(self):
        cluster, clients = self.start(nicknamed)
        deadline = time.monotonic() + PATIENCE_S
        for client, address in zip(clients, cluster.clients):
            self.assertEqual({each.name for each in client.call("Cluster", "MemberList").members},
                             {"m0", "m1", "m2"})
            while scrape(address).value("stele_state_checks_agreed_total") < 2:
                self.assertLess(time.monotonic(), deadline, "its state is not that of the others")
                client.put(b"a", b"something to compare")
                time.sleep(0.05)

    def test_follower_shows_what_it_passed_on(self):
        _, clients = self.start(Cluster)

        def ids(client):
            """As this member knows them: etcd 3.4 has no other way to ask."""
            return {member.ID for member in client.call("Cluster", "MemberList").members}

        status = [client.call("Maintenance", "Status") for client in clients]
        followers = [client for client, each in zip(clients, status)
                     if each.header.member_id != each.leader]
        self.assertEqual(len(followers), 2)
        # Writes that take a follower a while to apply.
        stop = threading.Event()

        def write(client):
            while not stop.is_set():
                client.put(b"large", bytes(1_000_000))
        writers = [threading.Thread(target=write, args=(client,)) for client in clients]
        for writer in writers:
            writer.start()
        try:
            for turn in range(ROUNDS):
                follower = followers[turn % 2]
                added = self.add(follower)
                self.assertIn(added, ids(follower), turn)
                follower.call("Cluster", "MemberRemove", ID=added)
                self.assertNotIn(added, ids(follower), turn)
        finally:
            stop.set()
            for writer in writers:
                writer.join()

    def add(self, client):
        """A leader that has not heard from all members lately refuses."""
        deadline = time.monotonic() + PATIENCE_S
        while True:
            try:
                return client.call("Cluster", "MemberAdd", peerURLs=["http://127.0.0.1:1"],
                                   isLearner=True).member.ID
            except grpc.RpcError as error:
                self.assertEqual(error.details(), "etcdserver: unhealthy cluster")
                self.assertLess(time.monotonic(), deadline)
                time.sleep(0.05)


if __name__ == "__main__":
    if len(sys.argv) < 3 or sys.argv[1] != "--server":
        sys.exit(__doc__)
    SERVER = sys.argv[2]
    unittest.main(argv=sys.argv[:1] + sys.argv[3:], verbosity=2)
