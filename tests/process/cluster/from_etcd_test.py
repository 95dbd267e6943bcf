"""A cluster of etcd becomes one of steled by way of its snapshot: history, revisions, leases, users and
all else are as they were, and clients go on. usage: from_etcd_test.py --server STELED"""

import os
import pathlib
import random
import shutil
import subprocess
import sys
import tempfile
import unittest

from etcdctl_cluster import etcdctl_environment
from members import Cluster
from wire_client import WireClient, failure_of, rpc

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "api"))
from hash_compare_test import LEASES, Comparison, random_step  # noqa: E402

SERVER = None
ROUNDS = 3


def run(*command, endpoint=None):
    """The output of a command that must succeed."""
    done = subprocess.run(command, env=etcdctl_environment([endpoint] if endpoint else []),
                          capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 0, f"{command}: {done.stdout}{done.stderr}"
    return done.stdout


def stele():
    return os.path.join(os.path.dirname(os.path.abspath(SERVER)), "stele")


def moved(snapshot, directory, restore_flags=(), members=3):
    """A running cluster that begins with what `snapshot` holds."""
    cluster = Cluster(SERVER, directory, members)
    for member in cluster:
        run(stele(), "snapshot", "restore", snapshot, *restore_flags, "--bump-revision=0",
            "--name", member.name, "--data-dir", member.data_dir,
            "--initial-cluster", member.initial_cluster,
            "--initial-advertise-peer-urls", member.peer_url)
    return cluster.start()


@unittest.skipIf(shutil.which("etcd") is None, "no etcd here to come from")
class FromEtcdTest(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory(prefix="stele-from-etcd-")
        self.addCleanup(directory.cleanup)
        self.directory = pathlib.Path(directory.name)

    def start(self, cluster):
        self.addCleanup(cluster.stop)
        client = WireClient(cluster.clients[0])
        self.addCleanup(client.close)
        return client

    def save(self, cluster):
        path = str(self.directory / "snapshot.db")
        run("etcdctl", "snapshot", "save", path, endpoint=cluster.clients[0])
        return path

    def test_history_is_the_same_and_goes_on(self):
        for seed in range(1, ROUNDS + 1):
            with self.subTest(seed=seed):
                self.compare_after_move(random.Random(seed), self.directory / str(seed))

    def compare_after_move(self, rng, directory):
        directory.mkdir()
        etcd = Cluster("etcd", directory / "etcd", members=1).start()
        old = self.start(etcd)
        for lease in LEASES:
            old.call("Lease", "LeaseGrant", ID=lease, TTL=600)
        for _ in range(300):
            service, method, fields = random_step(rng)
            failure_of(lambda: old.call(service, method, **fields))
        snapshot = self.save(etcd)
        self.assertEqual(run(stele(), "snapshot", "status", snapshot),
                         run("etcdctl", "snapshot", "status", snapshot))
        new = self.start(moved(snapshot, directory / "stele"))
        comparison = Comparison(old, new)
        comparison.compare_all()
        leases = [{lease.ID for lease in client.call("Lease", "LeaseLeases").leases}
                  for client in (old, new)]
        self.assertEqual(*leases)
        for lease in leases[0]:
            keys = [sorted(client.call("Lease", "LeaseTimeToLive", ID=lease, keys=True).keys)
                    for client in (old, new)]
            self.assertEqual(*keys)
        for _ in range(100):
            service, method, fields = random_step(rng)
            comparison.run(service, method, **fields)
        comparison.compare_all()

    def test_watches_go_on_and_see_what_was(self):
        etcd = Cluster("etcd", self.directory / "etcd", members=1).start()
        old = self.start(etcd)
        for number in range(5):
            old.put(b"k", b"%d" % number)
        old.delete(b"k")
        new = self.start(moved(self.save(etcd), self.directory / "stele", members=1))
        seen = [[(event.type, event.kv, event.prev_kv) for event in
                 next(response for response in client.watch(key=b"k", start_revision=4, prev_kv=True)
                      if response.events).events] for client in (old, new)]
        self.assertEqual(len(seen[0]), 4)
        self.assertEqual(*seen)

    def test_users_and_roles(self):
        etcd = Cluster("etcd", self.directory / "etcd", members=1).start()
        old = self.start(etcd)
        old.call("Auth", "RoleAdd", name="reader")
        for key in (b"b", b"a"):
            old.call("Auth", "RoleGrantPermission", name="reader", perm=dict(permType=0, key=key))
        for user, role in (("root", "root"), ("alice", "reader")):
            old.call("Auth", "UserAdd", name=user, password=f"secret of {user}")
            old.call("Auth", "UserGrantRole", user=user, role=role)
        old.put(b"a", b"1")
        snapshot = self.save(etcd)
        old.call("Auth", "AuthEnable")
        enabled = str(self.directory / "enabled.db")
        run("etcdctl", "--user=root:secret of root", "snapshot", "save", enabled,
            endpoint=etcd.clients[0])
        new = self.start(moved(snapshot, self.directory / "disabled", members=1))
        self.assertEqual(new.range(b"a").count, 1)
        new = self.start(moved(enabled, self.directory / "enabled", members=1))
        self.assertEqual(failure_of(lambda: new.range(b"a"))[1], "etcdserver: user name is empty")
        for client in (old, new):
            client.login("alice", "secret of alice")
        for action in (lambda client: client.range(b"a").kvs[0].value,
                       lambda client: failure_of(lambda: client.put(b"a"))):
            self.assertEqual(action(old), action(new))
        for client in (old, new):
            client.login("root", "secret of root")
        for method, fields in (("RoleGet", dict(role="reader")), ("UserGet", dict(name="alice")),
                               ("UserList", {}), ("RoleList", {})):
            answers = [client.call("Auth", method, **fields) for client in (old, new)]
            for answer in answers:
                answer.ClearField("header")
            self.assertEqual(*answers, method)

    def test_a_copy_of_the_servers_own_file(self):
        etcd = Cluster("etcd", self.directory / "etcd", members=1).start()
        old = self.start(etcd)
        revision = old.txn(success=[rpc.RequestOp(request_put=rpc.PutRequest(key=b"%d" % number))
                                    for number in range(100)]).header.revision
        etcd[0].process.terminate()
        etcd[0].process.wait()
        database = str(self.directory / "etcd/m0/member/snap/db")
        refused = subprocess.run([stele(), "snapshot", "restore", database, "--data-dir",
                                  str(self.directory / "refused")], capture_output=True, text=True,
                                 check=False)
        self.assertEqual(refused.returncode, 1)
        self.assertIn("--skip-hash-check", refused.stderr)
        self.assertFalse((self.directory / "refused").exists())
        new = self.start(moved(database, self.directory / "stele", ["--skip-hash-check"], members=1))
        answer = new.range(b"\0", range_end=b"\0")
        self.assertEqual((answer.count, answer.header.revision), (100, revision))


if __name__ == "__main__":
    if len(sys.argv) < 3 or sys.argv[1] != "--server":
        sys.exit(__doc__)
    SERVER = sys.argv[2]
    unittest.main(argv=sys.argv[:1] + sys.argv[3:], verbosity=2)
