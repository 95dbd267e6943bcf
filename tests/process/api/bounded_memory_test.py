"""Three members of 256 MiB hold 1 GB and get random valid requests of every method.

Each request is served or clearly refused, no member dies, and all start again with equal hashes.
STELE_PROCESS_SCALE scales the data and the number of requests, and STELE_SEED selects others.
usage: bounded_memory_test.py --server STELED [TEST...]
"""

import collections
import itertools
import json
import os
import sys
import threading
import unittest
import urllib.request

import grpc
import wire_client
from gateway_client import b64
from members import MembersTest, start_all
from memory_cgroup import MemoryCgroup
from random_requests import GROUP_BYTES, RandomRequests
from waiting import eventually
from wire_client import WireClient

SCALE = float(os.environ.get("STELE_PROCESS_SCALE", "1"))
SEED = int(os.environ.get("STELE_SEED", "1"))
LIMIT_MIB = 256
GROUPS = round(1e9 * SCALE / GROUP_BYTES)
ROUNDS = max(1, round(4 * SCALE))
wire_client.PATIENCE_S = 120
# A write that waits behind a large one can time out. Otherwise these codes are no clear refusal.
UNCLEAR = {grpc.StatusCode[name] for name in
           ("UNAVAILABLE", "INTERNAL", "DEADLINE_EXCEEDED", "CANCELLED", "DATA_LOSS")}
TIMED_OUT = "etcdserver: request timed out"
METHODS = {method.name for module in (wire_client.rpc, wire_client.lock, wire_client.election)
           for service in module.DESCRIPTOR.services_by_name.values() for method in service.methods}


class BoundedMemoryTest(MembersTest):
    def setUp(self):
        super().setUp()
        try:
            cgroups = [MemoryCgroup(LIMIT_MIB << 20) for _ in range(3)]
        except OSError as error:
            self.skipTest(f"no cgroup: {error}")
        for cgroup in cgroups:
            self.addCleanup(cgroup.remove)
        # The members share the cores with the test, and an election is not its subject.
        self.members = self.prepare(3, ["--quota-backend-bytes=17179869184",
                                        "--election-timeout=5000"])
        for member, cgroup in zip(self.members, cgroups):
            member.wrap = cgroup.wrap
        self.members.start()
        self.connect()
        self.random = RandomRequests(SEED, GROUPS)
        self.outcomes = collections.Counter()
        self.refusal = None
        self.recent = collections.deque(maxlen=6)

    def connect(self):
        self.clients = [WireClient(member.address) for member in self.members]
        for client in self.clients:
            self.addCleanup(client.close)

    def client(self):
        return self.random.dice.choice(self.clients)

    def expect_alive(self):
        for member in self.members:
            self.assertFalse(member.has_exited(),
                             f"{member.name} ended with {member.process.poll()} "
                             f"(seed {SEED}) after {list(self.recent)}\n{member.log()[-1500:]}")

    def attempt(self, method, action, request=None):
        """The result of `action`, or None after a clear refusal."""
        self.recent.append(f"{method} {brief(request)}")
        try:
            result = action()
            self.outcomes[method, "served"] += 1
            return result
        except grpc.RpcError as error:
            if error.code() in UNCLEAR and not error.details().startswith(TIMED_OUT):
                eventually(lambda: any(each.has_exited() for each in self.members) or all(
                    each.is_healthy() for each in self.members))
                self.expect_alive()
                self.fail(f"{error.code()}: {error.details()} after {list(self.recent)}")
            self.refusal = error.details()
            self.outcomes[method, "timed out" if error.code() in UNCLEAR else "refused"] += 1
            return None
        finally:
            self.expect_alive()

    def ask(self, service, method, client=None, **request):
        client = client or self.client()
        response = self.attempt(method, lambda: client.call(service, method, **request), request)
        if response is not None:
            self.random.revision = max(self.random.revision, response.header.revision)
        return response

    def read_some(self, service, method, most, **request):
        def read():
            responses = self.client().stream(service, method, **request)
            count = sum(1 for _ in itertools.islice(responses, most))
            responses.cancel()
            return count
        self.attempt(method, read, request)

    def fill(self, groups):
        """A group whose long keys are refused gets as many bytes in large values instead."""
        for group in sorted(groups, key=lambda each: each.prefix):
            self.ask("Lease", "LeaseGrant", ID=group.lease, TTL=36000)
            if not self.write(group):
                self.assertGreater(len(group.key(0)), 1024, self.refusal)
                group.take_shape(0)
                self.assertTrue(self.write(group), self.refusal)
        self.random.emptied.clear()

    def write(self, group):
        for operations in group.fillings(self.random.dice):
            while self.ask("KV", "Txn", success=operations) is None:
                if not self.refusal.startswith(TIMED_OUT):
                    return False
                self.assertLess(self.outcomes["Txn", "timed out"], 100)
        return True

    def watch(self):
        """Returns a stream of a few watches, which a thread reads until it is cancelled."""
        creates = [self.random.watch() for _ in range(3)]
        self.recent.append(f"Watch {brief(creates)}")
        stream = self.client().watch_many(creates[:self.random.dice.randint(1, 3)], timeout=1800)
        self.outcomes["Watch", "served"] += next(stream).created
        threading.Thread(target=drain, args=[stream], daemon=True).start()
        return stream

    def use_keys(self):
        dice, new = self.random.dice, self.random
        actions = [
            *[lambda: self.ask("KV", "Range", **new.range())] * 14,
            *[lambda: self.ask("KV", "Txn", **new.txn())] * 12,
            *[lambda: self.ask("KV", "Txn", **new.txn(writes=False))] * 6,
            *[lambda: self.ask("KV", "Put", **new.put())] * 6,
            *[lambda: self.ask("KV", "DeleteRange", **new.delete())] * 2,
            *[lambda: self.read_some("KV", "RangeStream", 40, **new.range(is_plain=True))] * 3,
            *[self.use_gateway] * 6,
            lambda: self.ask("KV", "Txn", **new.txn_that_keeps_values()),
            lambda: self.ask("KV", "Compact", revision=new.past(), physical=new.chance(0.5)),
            lambda: self.ask("Lease", "LeaseTimeToLive", ID=new.group().lease, keys=True),
            self.revoke]
        dice.shuffle(actions)
        for action in actions:
            action()

    def revoke(self):
        group = self.random.group()
        self.random.emptied.add(group)
        self.ask("Lease", "LeaseRevoke", ID=group.lease)

    def use_gateway(self):
        """Stele's own reads, and the JSON of a range."""
        new = self.random
        interval = {name: b64(key) for name, key in new.interval().items()}
        path, request = new.dice.choice([
            ("kv/range", interval), ("stele/range-archive", {**interval, "revision": new.past()}),
            ("stele/history", {**interval, "with_values": True, "limit": 1000}),
            ("stele/folder", {"prefix": b64(new.group().prefix), "limit": 1000}),
            ("stele/watchers", {}), ("stele/activity", {}), ("stele/report", {})])
        member = new.dice.choice(self.members)
        answer = self.attempt(path, lambda: member.client.post(f"/v3/{path}", request), request)
        self.assertTrue(answer.status < 500 or TIMED_OUT in answer.text, answer.text[:300])

    def use_queues(self):
        name = b"/queue/" + self.random.group().filler
        lease = self.ask("Lease", "LeaseGrant", TTL=600)
        self.attempt("LeaseKeepAlive", lambda: self.members[0].call("lease/keepalive", ID=lease.ID))
        self.ask("Lease", "LeaseLeases")
        if held := self.ask("Lock", "Lock", name=name[:200_000], lease=lease.ID):
            self.ask("Lock", "Unlock", key=held.key)
        value = self.random.dice.randbytes(1_000_000)
        if won := self.ask("Election", "Campaign", name=name[:50_000], lease=lease.ID, value=value):
            self.ask("Election", "Proclaim", leader=won.leader, value=value[::-1])
            self.ask("Election", "Leader", name=name[:50_000])
            self.read_some("Election", "Observe", 1, name=name[:50_000])
            self.ask("Election", "Resign", leader=won.leader)
        self.ask("Election", "Leader", name=self.random.group().prefix[:-1])
        self.ask("Lease", "LeaseRevoke", ID=lease.ID)

    def maintain(self):
        for method in ("Status", "Alarm", "Hash", "HashKV", "Defragment", "Downgrade"):
            self.ask("Maintenance", method)
        self.read_some("Maintenance", "Snapshot", 100)
        voters = self.ask("Cluster", "MemberList").members
        if added := self.ask("Cluster", "MemberAdd", peerURLs=["http://127.0.0.1:1"],
                             isLearner=True):
            self.ask("Cluster", "MemberUpdate", ID=added.member.ID, peerURLs=["http://127.0.0.1:2"])
            self.ask("Cluster", "MemberPromote", ID=added.member.ID)
            self.ask("Cluster", "MemberRemove", ID=added.member.ID)
        target = self.random.dice.choice(voters).ID
        for client in self.clients:
            self.ask("Maintenance", "MoveLeader", client, targetID=target)

    def use_auth(self):
        client = self.client()
        interval = self.random.interval()
        for method, request in [
                ("UserAdd", {"name": "root", "password": "secret"}),
                ("UserGrantRole", {"user": "root", "role": "root"}),
                ("UserAdd", {"name": "app", "password": "first"}), ("RoleAdd", {"name": "app"}),
                ("UserChangePassword", {"name": "app", "password": "second"}),
                ("RoleGrantPermission", {"name": "app", "perm": {"permType": 2, **interval}}),
                ("UserGrantRole", {"user": "app", "role": "app"}), ("UserGet", {"name": "app"}),
                ("RoleGet", {"role": "app"}), ("UserList", {}), ("RoleList", {}),
                ("AuthStatus", {}),
                ("AuthEnable", {})]:
            self.ask("Auth", method, client, **request)
        self.attempt("Authenticate", lambda: client.login("app", "second"))
        self.ask("KV", "Range", client, **interval)
        self.ask("KV", "Put", client, key=interval["key"], lease=self.random.group().lease)
        client.login("root", "secret")
        self.ask("Auth", "AuthDisable", client)
        client.metadata = ()
        for member in self.members:
            member.count("nothing")
        for method, request in [("RoleRevokePermission", {"role": "app", **interval}),
                                ("UserRevokeRole", {"name": "app", "role": "app"}),
                                ("RoleDelete", {"role": "app"}), ("UserDelete", {"name": "app"})]:
            self.ask("Auth", method, client, **request)

    def put_at_once(self):
        """Sends the largest values from many clients, faster than the members can store them."""
        value = self.random.dice.randbytes(1_400_000)
        clients = [WireClient(self.members[number % 2].address) for number in range(100)]
        calls = [each.start("KV", "Put", key=b"crowd", value=value) for each in clients * 2]
        for call in calls:
            self.attempt("Put", call.result)
        for client in clients:
            client.close()

    def nest_at_once(self):
        """Small on the wire, and large in memory. The first size is served, and the second not."""
        for width in 7, 20:
            operations = [{"request_range": {"key": b"absent"}}] * width
            for _ in range(3):
                operations = [{"request_txn": {"success": operations}}] * width
            operations.append({"request_put": {"key": b"nested"}})
            calls = [self.clients[1].start("KV", "Txn", success=operations) for _ in range(8)]
            results = [self.attempt("Txn", call.result) for call in calls]
            self.assertEqual(any(results), width == 7, self.refusal)

    def watch_as_json(self):
        """The previous values of one delete fit into a response, but their JSON does not."""
        value = self.random.dice.randbytes(1_000_000)
        for number in range(55):
            self.ask("KV", "Put", key=b"json/%d" % number, value=value)
        create = {"key": b64("json/"), "range_end": b64("json0"), "prev_kv": True}
        with urllib.request.urlopen(f"http://{self.members[0].address}/v3/watch",
                                    json.dumps({"create_request": create}).encode(), 120) as stream:
            self.assertIn(b"created", stream.readline())
            self.ask("KV", "DeleteRange", key=b"json/", range_end=b"json0")
            self.assertIn(b"watch with fragment", stream.readline())

    def hashes(self):
        for member in self.members:
            member.count("nothing")  # it has then applied all writes
        return {(each.hash, each.header.revision, each.compact_revision)
                for each in (client.call("Maintenance", "HashKV") for client in self.clients)}

    def test_random_requests(self):
        self.fill(self.random.groups)
        long_keys = sum(len(group.key(0)) > 1024 for group in self.random.groups)
        self.assertGreater(long_keys, 3)
        for _ in range(ROUNDS):
            streams = [self.watch() for _ in range(3)]
            self.use_keys()
            self.use_queues()
            self.fill(self.random.emptied)
            self.maintain()
            for stream in streams:
                stream.cancel()
        self.put_at_once()
        self.nest_at_once()
        self.watch_as_json()
        self.use_auth()
        self.ask("KV", "Txn", success=[
            {"request_put": {"key": b"last"}}, {"request_range": {"key": b"/", "range_end": b"0"}}])
        before = self.hashes()
        self.assertEqual(len(before), 1)
        peaks = [member.peak_kib() >> 10 for member in self.members]
        for client in self.clients:
            client.close()
        self.members.stop()
        start_all(self.members)
        self.connect()
        self.assertEqual(self.hashes(), before)
        self.assertEqual(METHODS - {method for method, _ in self.outcomes}, set())
        for method in ("Range", "Txn", "Put", "RangeStream", "Watch"):
            self.assertGreater(self.outcomes[method, "served"], 0, method)
        totals = collections.Counter(outcome for _, outcome in self.outcomes.elements())
        print(f"{dict(totals)}; {long_keys} of {GROUPS} groups had long keys; "
              f"peak RSS {peaks} MiB", file=sys.stderr)


def drain(stream):
    try:
        collections.deque(stream, maxlen=0)
    except grpc.RpcError:
        pass  # the test finds a dead member by itself


def brief(value):
    """The same, with long keys and values as their start and their size."""
    if isinstance(value, dict):
        return {name: brief(each) for name, each in value.items() if each}
    if isinstance(value, list):
        return [brief(each) for each in value[:4]]
    is_long = isinstance(value, (bytes, str)) and len(value) > 20
    return f"{value[:8]}+{len(value)}" if is_long else value


if __name__ == "__main__":
    MembersTest.server = os.path.abspath(sys.argv[2])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
