"""Who may do what, asked of steled and of Debian's etcd: {no token, no role, a part of the range, the
whole range, root} x methods. Codes and texts must be equal but for what 3.4 does not check, which is
listed with the reason. usage: auth_matrix_test.py --server STELED"""

import pathlib
import sys
import tempfile
import unittest

from members import Cluster
from wire_client import WireClient, failure_of, rpc

SERVER = None
PASSWORD = "p"
NOBODY, NOTHING, PART, WHOLE, ROOT = "", "nothing", "part", "whole", "root"
USERS = (NOBODY, NOTHING, PART, WHOLE, ROOT)
ALL_BUT_ROOT = (NOBODY, NOTHING, PART, WHOLE)
END = b"\0"


def put(key, **more):
    return rpc.RequestOp(request_put=rpc.PutRequest(key=key, **more))


def get(key):
    return rpc.RequestOp(request_range=rpc.RangeRequest(key=key))


def nested(operation):
    return rpc.RequestOp(request_txn=rpc.TxnRequest(success=[operation]))


def compare(key, **more):
    return rpc.Compare(key=key, target=rpc.Compare.VERSION, **more)


# Service, method, fields, and whom 3.4 lets in although it should not (with newer releases it does not).
CELLS = [
    ("KV", "Range", dict(key=b"ka"), ()),
    ("KV", "Range", dict(key=b"ka", serializable=True), ()),
    ("KV", "Range", dict(key=b"k", range_end=b"l"), ()),
    ("KV", "Range", dict(key=b"k", range_end=b"l", count_only=True), ()),
    ("KV", "Range", dict(key=b"ka", range_end=END), ()),
    ("KV", "Range", dict(key=b"z"), ()),
    ("KV", "Put", dict(key=b"ka"), ()),
    ("KV", "Put", dict(key=b"kb"), ()),
    ("KV", "Put", dict(key=b"ka", prev_kv=True), ()),
    ("KV", "Put", dict(key=b"ka", lease=11), ()),
    ("KV", "Put", dict(key=b"ka", lease=12), ()),
    ("KV", "Put", dict(key=b"ka", lease=13), ()),
    ("KV", "Put", dict(key=b"z"), ()),
    ("KV", "DeleteRange", dict(key=b"ka"), ()),
    ("KV", "DeleteRange", dict(key=b"k", range_end=b"l", prev_kv=True), ()),
    ("KV", "DeleteRange", dict(key=b"k", range_end=END), ()),
    ("KV", "Txn", dict(success=[put(b"ka")]), ()),
    ("KV", "Txn", dict(success=[get(b"ka")]), ()),
    ("KV", "Txn", dict(success=[get(b"kb")]), ()),
    ("KV", "Txn", dict(compare=[compare(b"kb")], success=[put(b"ka")]), ()),
    ("KV", "Txn", dict(compare=[compare(b"k", range_end=b"m")], success=[put(b"ka")]), ()),
    ("KV", "Txn", dict(success=[put(b"ka")], failure=[put(b"kb")]), ()),
    ("KV", "Txn", dict(success=[put(b"ka")], failure=[get(b"z")]), ()),
    # CVE-2026-33343: transactions inside transactions are not looked into.
    ("KV", "Txn", dict(success=[nested(put(b"kb"))]), ALL_BUT_ROOT),
    ("KV", "Txn", dict(success=[nested(nested(get(b"z")))]), ALL_BUT_ROOT),
    # CVE-2026-44283: nor are the lease and prev_kv of a put in one.
    ("KV", "Txn", dict(success=[put(b"ka", lease=13)]), (PART, WHOLE)),
    # GHSA-xg4h-6gfc-h4m8: everything from a key on is taken for the key.
    ("Watch", "Watch", dict(key=b"ka"), ()),
    ("Watch", "Watch", dict(key=b"k", range_end=b"l"), ()),
    ("Watch", "Watch", dict(key=b"ka", range_end=END), (PART, WHOLE)),
    ("Watch", "Watch", dict(key=b"z"), ()),
    # 3.4 asks nobody who wants a lease.
    ("Lease", "LeaseGrant", dict(TTL=600), (NOBODY,)),
    ("Lease", "LeaseRevoke", dict(ID=11), ()),
    ("Lease", "LeaseRevoke", dict(ID=12), ()),
    ("Lease", "LeaseRevoke", dict(ID=13), ()),
    ("Lease", "LeaseTimeToLive", dict(ID=13), (NOBODY,)),
    # CVE-2023-32082.
    ("Lease", "LeaseTimeToLive", dict(ID=13, keys=True), ALL_BUT_ROOT),
    ("Lease", "LeaseLeases", dict(), ALL_BUT_ROOT),
    # CVE-2026-33413: anybody may look.
    ("Cluster", "MemberList", dict(), (NOBODY,)),
    ("Maintenance", "Status", dict(), (NOBODY,)),
    ("Maintenance", "Alarm", dict(action=0), (NOBODY,)),
    ("Maintenance", "Hash", dict(), ()),
    ("Maintenance", "HashKV", dict(), ()),
    ("Maintenance", "Defragment", dict(), ()),
    ("Auth", "AuthEnable", dict(), ()),
    ("Auth", "UserGet", dict(name="root"), ()),
    ("Auth", "UserGet", dict(name="part"), ()),
    ("Auth", "UserList", dict(), ()),
    ("Auth", "RoleGet", dict(role="part"), ()),
    ("Auth", "RoleGet", dict(role="none"), ()),
    ("Auth", "RoleList", dict(), ()),
    ("Auth", "UserDelete", dict(name="none"), ()),
    ("Auth", "UserAdd", dict(name="part", password="x"), ()),
    ("Auth", "UserChangePassword", dict(name="none", password="x"), ()),
    ("Auth", "UserGrantRole", dict(user="none", role="part"), ()),
    ("Auth", "UserRevokeRole", dict(name="none", role="part"), ()),
    ("Auth", "RoleAdd", dict(name="part"), ()),
    ("Auth", "RoleDelete", dict(role="none"), ()),
    ("Auth", "RoleGrantPermission", dict(name="none", perm={"key": b"a"}), ()),
    ("Auth", "RoleRevokePermission", dict(role="none", key=b"a"), ()),
    ("Auth", "Authenticate", dict(name="root", password="wrong"), ()),
    ("Lock", "Lock", dict(name=b"kq", lease=14), ()),
    ("Lock", "Lock", dict(name=b"z", lease=15), ()),
    ("Lock", "Unlock", dict(key=b"ka"), ()),
    ("Lock", "Unlock", dict(key=b"z"), ()),
    ("Election", "Leader", dict(name=b"kl"), ()),
    ("Election", "Leader", dict(name=b"z"), ()),
    ("Election", "Campaign", dict(name=b"kl", lease=14), ()),
    ("Election", "Campaign", dict(name=b"z", lease=15), ()),
    ("Election", "Proclaim", dict(leader=dict(name=b"kl", key=b"kl/e", rev=1, lease=14)), ()),
    ("Election", "Resign", dict(leader=dict(name=b"kl", key=b"kl/e", rev=1, lease=14)), ()),
    # 3.4 lets anybody compact.
    ("KV", "Compact", dict(revision=1 << 40), ALL_BUT_ROOT),
    # It looks at the URLs before it looks at who asks.
    ("Cluster", "MemberAdd", dict(peerURLs=["x"]), ALL_BUT_ROOT),
    ("Cluster", "MemberRemove", dict(ID=1), ()),
    ("Cluster", "MemberUpdate", dict(ID=1, peerURLs=["http://127.0.0.1:1"]), ()),
    ("Cluster", "MemberPromote", dict(ID=1), ()),
    # And lets anybody move the leader.
    ("Maintenance", "MoveLeader", dict(targetID=1), ALL_BUT_ROOT),
]


def refused(answer):
    return bool(answer) and answer[1].endswith(("permission denied", "user name is empty"))


class Side:
    """A server with users, and a client for each of them."""

    def __init__(self, test, server, directory):
        self.cluster = Cluster(server, directory, members=1, flags=["--bcrypt-cost", "4"]).start()
        test.addCleanup(self.cluster.stop)
        self.clients = {user: WireClient(self.cluster.clients[0]) for user in USERS}
        nobody = self.clients[NOBODY]
        for name in ("root", "part", "whole"):
            nobody.call("Auth", "RoleAdd", name=name)
        for name, kind, key, end in (("part", 2, b"ka", b""), ("whole", 0, b"k", b"ka"),
                                     ("whole", 0, b"ka", b"l"), ("whole", 1, b"k", b"l")):
            nobody.call("Auth", "RoleGrantPermission", name=name,
                        perm={"permType": kind, "key": key, "range_end": end})
        for name in USERS[1:]:
            nobody.call("Auth", "UserAdd", name=name, password=PASSWORD)
            if name != NOTHING:
                nobody.call("Auth", "UserGrantRole", user=name, role=name)
        nobody.call("Auth", "AuthEnable")
        for name in USERS[1:]:
            self.clients[name].login(name, PASSWORD)

    def furnish(self):
        """Leases 11, 12 and 13 hold the keys "ka", "kb" and "z"; 14 and 15 are for locks and elections."""
        root = self.clients[ROOT]
        for lease in (14, 15):
            failure_of(lambda: root.call("Lease", "LeaseGrant", ID=lease, TTL=600))
        for lease, key in ((11, b"ka"), (12, b"kb"), (13, b"z")):
            failure_of(lambda: root.call("Lease", "LeaseGrant", ID=lease, TTL=600))
            root.put(key, lease=lease)

    def answer(self, user, service, method, fields):
        """The code and text of a refusal; None if there is none."""
        self.furnish()
        client = self.clients[user]
        if method != "Watch":
            return failure_of(lambda: client.call(service, method, **fields))
        watch = client.watch(**fields)
        reason = next(watch).cancel_reason
        watch.cancel()
        return ("watch", reason) if reason else None


class AuthMatrixTest(unittest.TestCase):
    def test_every_cell_is_as_with_etcd(self):
        directory = tempfile.TemporaryDirectory(prefix="stele-matrix-")
        self.addCleanup(directory.cleanup)
        ours = Side(self, SERVER, pathlib.Path(directory.name) / "steled")
        theirs = Side(self, "etcd", pathlib.Path(directory.name) / "etcd")
        cells, differences = 0, 0
        for service, method, fields, let_in in CELLS:
            for user in USERS:
                what = (service, method, fields, user)
                here = ours.answer(user, service, method, fields)
                there = theirs.answer(user, service, method, fields)
                cells += 1
                if user in let_in:
                    # Wherever 3.4 is at fault, the caller may not, and is told so by us.
                    if here != there:
                        differences += 1
                        self.assertFalse(refused(there), (what, there))
                        self.assertTrue(refused(here), (what, here))
                elif there and there[0] == "UNKNOWN":
                    # Maintenance of 3.4 does not translate its own words; Lock loses the code.
                    self.assertEqual(here[1], there[1].replace("auth: ", "etcdserver: "), what)
                else:
                    self.assertEqual(here, there, what)
        self.assertGreaterEqual(cells, 380)
        self.assertGreaterEqual(differences, 15)


if __name__ == "__main__":
    SERVER = sys.argv.pop(sys.argv.index("--server") + 1)
    sys.argv.remove("--server")
    unittest.main()
