"""Debian's python3-etcd3, unchanged, against three members.
usage: python3_etcd3_test.py --server STELED

Ends with 77 where the client is not installed.
"""

import faulthandler
import io
import pathlib
import subprocess
import sys
import tempfile
import threading
import unittest

from etcdctl_cluster import PATIENCE_S
from members import Cluster
from waiting import eventually

try:
    import etcd3
except ImportError:
    print("skipped: the package python3-etcd3 is not installed")
    sys.exit(77)

SERVER = sys.argv[sys.argv.index("--server") + 1]
IS_STELE = SERVER.endswith("steled")
# The client waits for ever in places; whoever reads the log shall see where.
HANG_S = 150


def setUpModule():
    ClientTest.directory = tempfile.TemporaryDirectory(prefix="stele-etcd3-")
    ClientTest.cluster = Cluster(SERVER, f"{ClientTest.directory.name}/run", members=3).start()
    ClientTest.clients = [connect(address) for address in ClientTest.cluster.clients]
    ClientTest.client = ClientTest.clients[0]


def tearDownModule():
    # The client's watching threads outlive close() and complain.
    threading.excepthook = lambda _: None
    for client in ClientTest.clients:
        client.close()
    ClientTest.cluster.stop()
    ClientTest.directory.cleanup()


def connect(address):
    host, port = address.split(":")
    return etcd3.client(host=host, port=int(port), timeout=PATIENCE_S)


class ClientTest(unittest.TestCase):
    def setUp(self):
        self.prefix = f"/{self.id().rsplit('.', maxsplit=1)[-1]}/"

    def key(self, name):
        return self.prefix + name

    def fill(self, count):
        for i in range(count):
            self.client.put(self.key(f"{i:03d}"), f"value {i * 7 % count:03d}")


class KvTest(ClientTest):
    def test_put_get_delete(self):
        self.assertEqual(self.client.get(self.key("none")), (None, None))
        self.client.put(self.key("a"), "one")
        value, about = self.clients[1].get(self.key("a"))
        self.assertEqual(value, b"one")
        self.assertEqual(about.key.decode(), self.key("a"))
        self.assertEqual((about.version, about.lease_id), (1, 0))
        self.assertEqual(about.create_revision, about.mod_revision)
        self.assertEqual(self.client.get(self.key("a"), serializable=True)[0], b"one")
        replaced = self.clients[2].put(self.key("a"), "two", prev_kv=True)
        self.assertEqual(replaced.prev_kv.value, b"one")
        self.assertTrue(self.client.delete(self.key("a")))
        self.assertFalse(self.client.delete(self.key("a")))
        self.client.put(self.key("a"), b"\0\xff")
        deleted = self.client.delete(self.key("a"), prev_kv=True, return_response=True)
        self.assertEqual((deleted.deleted, deleted.prev_kvs[0].value), (1, b"\0\xff"))

    def test_values_of_any_size(self):
        for size in (0, 1, 16384, 1000000):
            self.client.put(self.key("large"), b"\xfe" * size)
            self.assertEqual(self.clients[1].get(self.key("large"))[0], b"\xfe" * size)

    def test_ranges(self):
        self.fill(50)
        self.assertEqual(len(list(self.client.get_prefix(self.prefix))), 50)
        keys = [about.key.decode() for _, about in self.client.get_prefix(
            self.prefix, sort_order="descend", keys_only=True)]
        self.assertEqual(keys, [self.key(f"{i:03d}") for i in reversed(range(50))])
        values = [value for value, _ in self.client.get_prefix(
            self.prefix, sort_order="ascend", sort_target="value")]
        self.assertEqual(values, [b"value %03d" % i for i in range(50)])
        for target in ("key", "version", "create", "mod", "value"):
            found = list(self.client.get_prefix(self.prefix, sort_target=target,
                                                sort_order="descend"))
            self.assertEqual(len(found), 50)
        some = list(self.client.get_range(self.key("010"), self.key("020")))
        self.assertEqual(len(some), 10)
        self.assertGreaterEqual(len(list(self.client.get_all())), 50)
        response = self.client.get_range_response(self.key("000"), self.key("999"))
        self.assertEqual((response.count, response.more), (50, False))

    def test_delete_prefix(self):
        self.fill(10)
        self.assertEqual(self.client.delete_prefix(self.prefix).deleted, 10)
        self.assertEqual(list(self.client.get_prefix(self.prefix)), [])

    def test_put_if_not_exists_and_replace(self):
        self.assertTrue(self.client.put_if_not_exists(self.key("once"), "first"))
        self.assertFalse(self.clients[1].put_if_not_exists(self.key("once"), "second"))
        self.assertFalse(self.client.replace(self.key("once"), "wrong", "third"))
        self.assertTrue(self.client.replace(self.key("once"), "first", "third"))
        self.assertEqual(self.client.get(self.key("once"))[0], b"third")
        self.assertFalse(self.client.replace(self.key("never"), "", "x"))

    def test_transactions(self):
        of = self.client.transactions
        self.client.put(self.key("a"), "1")
        succeeded, answers = self.client.transaction(
            compare=[of.value(self.key("a")) == "1", of.version(self.key("a")) > 0,
                     of.create(self.key("b")) == 0, of.mod(self.key("a")) != 1],
            success=[of.put(self.key("b"), "2"), of.get(self.key("a")), of.delete(self.key("a"))],
            failure=[of.put(self.key("b"), "wrong")])
        self.assertTrue(succeeded)
        self.assertEqual(answers[1][0][0], b"1")
        self.assertEqual(self.client.get(self.key("a")), (None, None))
        succeeded, answers = self.client.transaction(
            compare=[of.value(self.key("b")) < "1"],
            success=[],
            failure=[of.get(self.key("b")), of.txn(
                [of.version(self.key("b")) == 1],
                [of.put(self.key("nested"), "yes"), of.get(self.key("nested"))], [])])
        self.assertFalse(succeeded)
        self.assertEqual(answers[0][0][0], b"2")
        self.assertEqual(self.client.get(self.key("nested"))[0], b"yes")

    def test_errors(self):
        with self.assertRaises(Exception) as caught:
            self.client.put("", "value")
        self.assertEqual(caught.exception.details(), "etcdserver: key is not provided")
        with self.assertRaises(Exception) as caught:
            self.client.put(self.key("a"), "value", lease=12345)
        self.assertEqual(caught.exception.details(), "etcdserver: requested lease not found")

    def test_compact(self):
        self.fill(5)
        _, about = self.client.get(self.key("004"))
        self.client.compact(about.mod_revision, physical=True)
        with self.assertRaises(etcd3.exceptions.RevisionCompactedError) as caught:
            events, _ = self.client.watch(self.key("000"), start_revision=1)
            next(events)
        self.assertEqual(caught.exception.compacted_revision, about.mod_revision)


class WatchTest(ClientTest):
    def test_events_in_order(self):
        events, cancel = self.client.watch_prefix(self.prefix, prev_kv=True)
        self.clients[1].put(self.key("a"), "1")
        self.clients[2].put(self.key("a"), "2")
        self.clients[0].delete(self.key("a"))
        seen = [next(events) for _ in range(3)]
        cancel()
        self.assertEqual([type(event) for event in seen],
                         [etcd3.events.PutEvent, etcd3.events.PutEvent, etcd3.events.DeleteEvent])
        self.assertEqual([event.value for event in seen], [b"1", b"2", b""])
        self.assertEqual([event.prev_value for event in seen], [b"", b"1", b"2"])
        self.assertEqual(list(events), [])

    def test_from_the_past(self):
        first = self.client.put(self.key("a"), "1").header.revision
        self.client.delete(self.key("a"))
        self.client.put(self.key("b"), "2")
        events, cancel = self.clients[1].watch_prefix(self.prefix, start_revision=first)
        self.assertEqual([next(events).value for _ in range(3)], [b"1", b"", b"2"])
        cancel()

    def test_many_watches_on_one_stream(self):
        seen = {}
        ids = []
        for i in range(50):
            ids.append(self.client.add_watch_callback(
                self.key(f"{i:03d}"),
                lambda response, i=i: seen.setdefault(i, []).extend(response.events)))
        self.assertEqual(len(set(ids)), 50)
        self.fill(50)
        eventually(lambda: len(seen) == 50)
        self.assertTrue(all(len(events) == 1 for events in seen.values()))
        for watch in ids:
            self.client.cancel_watch(watch)
        self.client.put(self.key("000"), "after")
        events, cancel = self.client.watch(self.key("000"))  # The stream lives on.
        self.client.put(self.key("000"), "again")
        self.assertEqual(next(events).value, b"again")
        cancel()
        self.assertEqual(len(seen[0]), 1)

    def test_watch_once(self):
        timer = threading.Timer(0.2, lambda: self.clients[1].put(self.key("a"), "soon"))
        timer.start()
        event = self.client.watch_once(self.key("a"), timeout=PATIENCE_S)
        timer.join()
        self.assertEqual(event.value, b"soon")
        with self.assertRaises(etcd3.exceptions.WatchTimedOut):
            self.client.watch_prefix_once(self.prefix, timeout=0.1)

    def test_progress_is_asked_for(self):
        events, cancel = self.client.watch_prefix(self.prefix, progress_notify=True)
        self.client.put(self.key("a"), "1")
        self.assertEqual(next(events).value, b"1")
        cancel()


class LeaseTest(ClientTest):
    def test_life_of_a_lease(self):
        lease = self.client.lease(60)
        self.client.put(self.key("a"), "1", lease=lease)
        self.assertEqual(lease.granted_ttl, 60)
        self.assertLessEqual(lease.remaining_ttl, 60)
        self.assertEqual([key.decode() for key in lease.keys], [self.key("a")])
        answer = lease.refresh()[0]
        self.assertEqual((answer.ID, answer.TTL), (lease.id, 60))
        lease.revoke()
        self.assertEqual(self.client.get(self.key("a")), (None, None))
        self.assertEqual(lease.refresh()[0].TTL, 0)
        self.assertEqual(lease.remaining_ttl, -1)

    def test_own_id_and_expiry(self):
        lease = self.clients[1].lease(2, lease_id=4711)
        self.assertEqual(lease.id, 4711)
        with self.assertRaises(etcd3.exceptions.PreconditionFailedError):
            self.client.lease(2, lease_id=4711)
        events, cancel = self.client.watch(self.key("a"))
        self.clients[2].put(self.key("a"), "gone soon", lease=4711)
        self.assertEqual([next(events).value for _ in range(2)], [b"gone soon", b""])
        cancel()

    def test_locks(self):
        # To wait for a lock is broken in Debian's pair of this package and python3-tenacity.
        first = self.client.lock(self.key("lock"), ttl=60)
        self.assertTrue(first.acquire())
        self.assertTrue(first.is_acquired())
        self.assertEqual(first.refresh()[0].TTL, 60)
        second = self.clients[1].lock(self.key("lock"), ttl=60)
        self.assertFalse(second.is_acquired())
        self.assertFalse(second.release())
        self.assertTrue(first.release())
        self.assertTrue(second.acquire())
        self.assertFalse(first.release())
        with self.clients[2].lock(self.key("another")) as third:
            self.assertTrue(third.is_acquired())
        self.assertFalse(third.is_acquired())

    @unittest.skipUnless(IS_STELE, "needs stele")
    def test_stele_lock_does_not_compete_and_says_so(self):
        command = [pathlib.Path(SERVER).with_name("stele"), "--endpoints", self.cluster.clients[0],
                   "lock", "shared", "--nonblock", "true"]
        with self.client.lock("shared"):
            done = subprocess.run(command, capture_output=True, timeout=PATIENCE_S, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn(b'the key "/locks/shared" looks like a lock', done.stderr)


class MaintenanceTest(ClientTest):
    def test_status_and_members(self):
        members = list(self.client.members)
        self.assertEqual(sorted(member.name for member in members), ["m0", "m1", "m2"])
        self.assertEqual([len(member.peer_urls) for member in members], [1, 1, 1])
        urls = [member.client_urls[0] for member in members]
        self.assertEqual(sorted(urls), sorted(f"http://{a}" for a in self.cluster.clients))
        status = self.client.status()
        self.assertIn(status.leader.name, ("m0", "m1", "m2"))
        self.assertRegex(status.version, r"^3\.\d+\.\d+")
        self.assertGreater(status.raft_index, 0)

    def test_members_change(self):
        peers = (["http://127.0.0.1:1"], ["http://127.0.0.1:2"])

        def remove_newcomer():
            for member in self.client.members:
                if list(member.peer_urls) in peers:
                    member.remove()
        self.addCleanup(remove_newcomer)
        added = []

        def adds():
            # A leader that has not heard from all members lately refuses, which the client tells as
            # a failed connection. That is right, and passes.
            try:
                remove_newcomer()
                added[:] = [self.client.add_member(peers[0])]
                return True
            except etcd3.exceptions.ConnectionFailedError:
                return False
        eventually(adds)
        self.assertEqual(list(added[0].peer_urls), peers[0])
        added[0].update(peers[1])
        self.assertIn(peers[1], [list(member.peer_urls) for member in self.client.members])
        added[0].remove()
        self.assertEqual(len(list(self.client.members)), 3)

    def test_alarms(self):
        member = next(iter(self.client.members)).id
        self.assertEqual(list(self.client.list_alarms()), [])
        self.assertEqual(len(self.client.create_alarm(member)), 1)
        self.assertEqual([alarm.member_id for alarm in self.clients[1].list_alarms()], [member])
        with self.assertRaises(Exception) as caught:
            self.client.put(self.key("a"), "no space for it")
        self.assertEqual(caught.exception.details(), "etcdserver: mvcc: database space exceeded")
        self.assertEqual(len(self.client.disarm_alarm(member)), 1)
        self.client.put(self.key("a"), "again")

    def test_defragment_and_hash(self):
        self.fill(20)
        before = self.client.hash()
        self.client.defragment()
        self.assertEqual(len(list(self.client.get_prefix(self.prefix))), 20)
        self.assertNotEqual(before, 0)

    def test_snapshot(self):
        target = io.BytesIO()
        self.client.snapshot(target)
        self.assertEqual(target.tell() % 512, 32)


class FailureTest(ClientTest):
    def test_a_member_goes_and_comes_back(self):
        address = self.cluster.clients[2]
        client = connect(address)
        client.put(self.key("a"), "before")
        self.cluster[2].end()
        with self.assertRaises(etcd3.exceptions.ConnectionFailedError):
            client.get(self.key("a"))

        def writes():
            # If it led, what the others had just passed on to it is lost, and the answer is late.
            try:
                return self.client.put(self.key("a"), "meanwhile") is not None
            except etcd3.exceptions.ConnectionFailedError:
                return False
        eventually(writes)
        self.cluster[2].start()

        def reads():
            try:
                return client.get(self.key("a"))[0] == b"meanwhile"
            except etcd3.exceptions.ConnectionFailedError:
                return False
        eventually(reads)
        client.close()


if __name__ == "__main__":
    faulthandler.dump_traceback_later(HANG_S, exit=True)
    unittest.main(argv=sys.argv[:1], verbosity=2)
