"""What clients see while links between members are slow, lossy or cut.

usage: bad_links_test.py --server STELED [TEST...]"""

import contextlib
import itertools
import random
import statistics
import sys
import time
import unittest

from api_server import ApiServer
from members import MembersTest
from packet_network import PacketNetwork, enter_own_network
from secure_members import Repeater
from shards import ShardLoader
from waiting import eventually
from wire_client import WireClient, failure_of


def term(member):
    return int(member.call("maintenance/status")["raftTerm"])


def median_seconds(action):
    """Of calls from several threads, which mostly find another one in flight."""
    def timed(_):
        time.sleep(random.random() / 10)
        began = time.monotonic()
        action()
        return time.monotonic() - began

    with contextlib.ExitStack() as stack:
        callers = [stack.enter_context(Repeater(timed, 0)) for _ in range(5)]
        eventually(lambda: all(len(each.results) >= 5 for each in callers))
    return statistics.median(seconds for each in callers for seconds in each.results)


class LinksCase(MembersTest):
    def setUp(self):
        super().setUp()
        members = self.prepare(3)
        self.network = PacketNetwork(members)
        self.addCleanup(self.network.close)
        self.addCleanup(members.stop)
        self.members = sorted(members.start(), key=lambda member: not member.leads())
        self.leader, *self.others = self.members
        self.clients = [WireClient(member.address) for member in self.members]
        for client in self.clients:
            self.addCleanup(client.close)


class ShortTest(LinksCase):
    def test_reads_and_renewals_take_one_round_trip(self):
        lease = self.clients[0].call("Lease", "LeaseGrant", TTL=600).ID
        self.network.set(self.members, self.members, delay_s=0.1)
        for client in self.clients[:2]:
            for action in (lambda client=client: client.range(b"k"),
                           lambda client=client: list(
                               client.stream("Lease", "LeaseKeepAlive", ID=lease))):
                eventually(lambda action=action: median_seconds(action) < 1.2 * 0.2)

    def test_writes_to_a_silent_leader_are_applied_once(self):
        self.network.set([self.leader], self.others, loss=1)
        puts = [client.start("KV", "Put", key=b"k") for client in self.clients[1:] * 20]
        self.assertEqual(len({put.result().header.revision for put in puts}), 40)
        self.network.set([self.leader], self.others)
        self.leader.fill("returned", 1)
        self.assertEqual(self.clients[1].range(b"k").kvs[0].version, 40)

    def test_the_voter_that_reaches_all_takes_over(self):
        self.network.set([self.leader], self.others[:1], loss=1)
        eventually(self.others[1].leads)
        self.leader.wait_for_log("a link of this member is cut")
        for member in self.members:
            member.fill(member.name, 3)


class SlowLeaderTest(LinksCase):
    def test_it_gives_way_without_a_failure_unless_an_operator_chose_it(self):
        client = self.clients[1]
        lease = client.call("Lease", "LeaseGrant", TTL=3).ID

        def renew_and_put():
            list(client.stream("Lease", "LeaseKeepAlive", ID=lease))
            client.put(b"held", lease=lease)

        with Repeater(lambda _: failure_of(renew_and_put)) as holder:
            self.network.set([self.leader], self.others, delay_s=0.1)
            successor = eventually(lambda: [each for each in self.others if each.leads()], limit=90)
            target = self.leader.call("maintenance/status")["header"]["member_id"]
            successor[0].call("maintenance/transfer-leadership", targetID=target)
            time.sleep(30)
        self.assertTrue(self.leader.leads())
        self.assertEqual(set(holder.results), {None})

    def test_kubernetes_fails_no_request_when_it_falls_silent(self):
        def use(api, number):
            maps, name = "/api/v1/namespaces/default/configmaps", f"n{api.port}-{number}"
            return [api.call(*request)[0] for request in (
                ("POST", maps, {"metadata": {"name": name}}), ("GET", maps),
                ("DELETE", f"{maps}/{name}"))]

        with contextlib.ExitStack() as stack:
            users = []
            for member in self.others:
                api = ApiServer(self.root / f"api-{member.name}", member)
                self.addCleanup(api.end)
                api.await_ready()
                users += [stack.enter_context(Repeater(
                    lambda number, api=api, user=user: use(api, f"{user}-{number}"), 0.02))
                    for user in range(3)]
            eventually(lambda: all(user.results for user in users))
            self.network.set([self.leader], self.others, loss=1)
            time.sleep(20)
        codes = [code for user in users for round_ in user.results for code in round_]
        print(len(codes), "requests")
        self.assertEqual(set(codes), {200, 201})


class TenMinutesTest(LinksCase):
    def new_terms(self, change):
        """Calls `change(is_bad)` at random times, while a client writes."""
        before, end, is_bad = term(self.leader), time.monotonic() + 600, False
        with Repeater(lambda _: failure_of(lambda: self.clients[2].put(b"k")), 0.2):
            while (left := end - time.monotonic()) > 0:
                change(is_bad := not is_bad)
                time.sleep(min(left, random.choice([3, 10, 25, 45])))
        count = max(map(term, self.members)) - before
        print("new terms:", count)
        return count

    def test_a_link_that_turns_good_and_bad(self):
        faults = itertools.cycle([{"delay_s": 0.1}, {"loss": 0.1}, {"loss": 1}, {"loss": 1}])
        self.assertIn(self.new_terms(lambda is_bad: self.network.set(
            [self.leader], self.others[:1], **(next(faults) if is_bad else {}))),
            (1, 2, 3))

    def test_links_that_are_equally_bad(self):
        faults = [{"delay_s": 0.05}, {"loss": 0.05}]
        self.assertEqual(self.new_terms(lambda is_bad: self.network.set(
            self.members, self.members, **(random.choice(faults) if is_bad else {}))), 0)


if __name__ == "__main__":
    enter_own_network()
    at = sys.argv.index("--server")
    MembersTest.server = sys.argv[at + 1]
    unittest.main(argv=sys.argv[:at] + sys.argv[at + 2:], testLoader=ShardLoader())
