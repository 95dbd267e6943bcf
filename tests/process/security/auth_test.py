"""Users, roles and tokens of steled over members, restarts and snapshots.
usage: auth_test.py --server STELED"""

import pathlib
import subprocess
import sys
import tempfile
import unittest

from members import Cluster
from shards import ShardLoader
from waiting import eventually
from wire_client import WireClient, failure_of

SERVER = None
DENIED = ("PERMISSION_DENIED", "etcdserver: permission denied")
EMPTY = ("INVALID_ARGUMENT", "etcdserver: user name is empty")
INVALID_TOKEN = ("UNAUTHENTICATED", "etcdserver: invalid auth token")
OLD_REVISION = ("INVALID_ARGUMENT", "etcdserver: revision of auth store is old")
PASSWORD = "password-that-nobody-may-find"


class AuthTest(unittest.TestCase):
    def start(self, members=1, flags=()):
        directory = tempfile.TemporaryDirectory(prefix="stele-auth-")
        self.addCleanup(directory.cleanup)
        self.directory = pathlib.Path(directory.name)
        self.cluster = Cluster(SERVER, f"{directory.name}/run", members=members,
                               flags=["--bcrypt-cost", "4", *flags]).start()
        self.addCleanup(self.cluster.stop)
        self.furnish()

    def client(self, member=0, user=None, password=PASSWORD):
        client = WireClient(self.cluster.clients[member])
        self.addCleanup(client.close)
        # A member that was killed a moment ago answers when it is ready.
        eventually(lambda: (failure_of(lambda: client.range(b"ready")) or ("",))[0]
                   != "UNAVAILABLE")
        if user:
            client.login(user, password)
        return client

    def furnish(self):
        """root, and the user u with the role a: all keys that begin with "a"."""
        client = self.client()
        for name in ("root", "u"):
            client.call("Auth", "UserAdd", name=name, password=PASSWORD)
        for name in ("root", "a"):
            client.call("Auth", "RoleAdd", name=name)
        client.call("Auth", "RoleGrantPermission", name="a",
                    perm={"permType": 2, "key": b"a", "range_end": b"b"})
        client.call("Auth", "UserGrantRole", user="root", role="root")
        client.call("Auth", "UserGrantRole", user="u", role="a")
        client.call("Auth", "AuthEnable")

    def test_a_token_counts_everywhere_and_ends_with_its_member(self):
        self.start(members=3)
        first = self.client(user="u")
        for member in range(3):
            other = self.client(member)
            other.metadata = first.metadata
            other.put(b"a%d" % member)
            self.assertEqual(failure_of(lambda: other.put(b"b")), DENIED)
            self.assertEqual(other.range(b"a0", serializable=False).count, 1)
        self.cluster[2].end()
        self.cluster[2].start()
        restarted = self.client(2)
        self.assertEqual(failure_of(lambda: restarted.put(b"a")), EMPTY)
        restarted.metadata = first.metadata
        self.assertEqual(failure_of(lambda: restarted.put(b"a")), INVALID_TOKEN)
        restarted.login("u", PASSWORD)
        restarted.put(b"a")

    def test_everything_is_there_after_all_members_restart(self):
        self.start(members=1)
        self.client(user="u").put(b"a", b"1")
        self.cluster[0].end()
        self.cluster[0].start()
        self.assertEqual(failure_of(lambda: self.client().put(b"a")), EMPTY)
        self.assertEqual(self.client(user="u").range(b"a").kvs[0].value, b"1")

    def test_a_snapshot_brings_users_and_roles(self):
        self.start(members=3, flags=["--snapshot-count", "50", "--snapshot-catchup-entries", "5"])
        first = self.client(0, user="root").call("Maintenance", "Status")
        leads = first.leader == first.header.member_id
        away, stays = (1, 0) if leads else (0, 2)  # not the leader
        root = self.client(stays, user="root")
        self.cluster[away].end()
        root.call("Auth", "RoleAdd", name="late")
        root.call("Auth", "RoleGrantPermission", name="late",
                  perm={"permType": 0, "key": b"late"})
        root.call("Auth", "UserGrantRole", user="u", role="late")
        for number in range(1500):
            root.put(b"filler", b"%d" % number)
        root.put(b"late", b"1")
        self.cluster[away].start()
        user = self.client(away, user="u")
        self.assertEqual(user.range(b"late").kvs[0].value, b"1")
        self.assertEqual(user.range(b"late", serializable=True).kvs[0].value, b"1")
        self.assertEqual(failure_of(lambda: user.put(b"late")), DENIED)
        eventually(lambda: len({self.client(member, user="root").call(
            "Maintenance", "Hash").hash for member in range(3)}) == 1)

    def test_leases_end_although_nobody_asks_for_it(self):
        self.start(flags=["--heartbeat-interval", "20", "--election-timeout", "200"])
        user = self.client(user="u")
        user.call("Lease", "LeaseGrant", ID=7, TTL=1)
        user.put(b"a", lease=7)
        eventually(lambda: user.range(b"a").count == 0)

    def test_a_watch_ends_with_the_right_to_it(self):
        self.start(members=3)
        root = self.client(user="root")
        user = self.client(1, user="u")
        watch = user.watch(key=b"a", range_end=b"b")
        self.assertTrue(next(watch).created)
        root.put(b"a1", b"seen")
        self.assertEqual(next(watch).events[0].kv.value, b"seen")
        root.call("Auth", "RoleRevokePermission", role="a", key=b"a", range_end=b"b")
        root.put(b"a1", b"not for u")
        end = next(watch)
        self.assertEqual((end.canceled, len(end.events)), (True, 0))
        self.assertIn("permission denied", end.cancel_reason)

    def test_nothing_secret_is_on_disk_or_in_the_log(self):
        self.start()
        token = self.client(user="u").metadata[0][1]
        root = self.client(user="root")
        root.call("Auth", "UserChangePassword", name="u", password=PASSWORD + "2")
        self.assertEqual(failure_of(lambda: self.client(user="u")),
                         ("INVALID_ARGUMENT",
                          "etcdserver: authentication failed, invalid user ID or password"))
        self.cluster[0].end()
        looked_at = 0
        for path in self.directory.rglob("*"):
            if not path.is_file():
                continue
            content = path.read_bytes()
            looked_at += len(content)
            for secret in (PASSWORD.encode(), token.split(".")[0].encode()):
                self.assertNotIn(secret, content, path)
        self.assertGreater(looked_at, 1000)
        self.assertIn(b"$2a$04$", b"".join(path.read_bytes() for path in self.directory.rglob("*")
                                           if path.is_file()))

    def test_jwt(self):
        keys = tempfile.TemporaryDirectory(prefix="stele-jwt-")
        self.addCleanup(keys.cleanup)
        private, public = f"{keys.name}/key", f"{keys.name}/pub"
        subprocess.run(["openssl", "genrsa", "-out", private, "2048"], check=True,
                       capture_output=True)
        subprocess.run(["openssl", "rsa", "-in", private, "-pubout", "-out", public], check=True,
                       capture_output=True)
        self.start(members=3, flags=[
            f"--auth-token=jwt,pub-key={public},priv-key={private},sign-method=RS256,ttl=1h"])
        user = self.client(user="u")
        self.assertEqual(user.metadata[0][1].count("."), 2)
        for member in range(3):
            other = self.client(member)
            other.metadata = user.metadata
            other.put(b"a")
            self.assertEqual(failure_of(lambda: other.put(b"b")), DENIED)
        # It needs no memory of a member.
        self.cluster[1].end()
        self.cluster[1].start()
        restarted = self.client(1)
        restarted.metadata = user.metadata
        restarted.put(b"a")
        self.client(user="root").call("Auth", "RoleAdd", name="new")
        self.assertEqual(failure_of(lambda: user.put(b"a")), OLD_REVISION)
        user.login("u", PASSWORD)
        user.put(b"a")
        user.metadata = (("token", user.metadata[0][1][:-6] + "AAAAAA"),)
        self.assertEqual(failure_of(lambda: user.put(b"a")), INVALID_TOKEN)

    def test_streams_of_values_end_with_their_jwt(self):
        with tempfile.NamedTemporaryFile("w") as secret:
            secret.write("s" * 32)
            secret.flush()
            self.start(flags=[f"--auth-token=jwt,priv-key={secret.name},sign-method=HS256,ttl=5s"])
        user = self.client(user="u")
        watch = user.watch(key=b"a")
        self.assertTrue(next(watch).created)
        observer = user.stream("Election", "Observe", name=b"a")
        for stream in watch, observer:
            self.assertEqual(failure_of(lambda: next(stream)), (
                "UNAVAILABLE", "stele: the token of this stream has ended, log in again"))
        user.login("u", PASSWORD)
        resumed = user.watch(key=b"a", start_revision=user.put(b"a", b"1").header.revision)
        self.assertTrue(next(resumed).created)
        self.assertEqual(next(resumed).events[0].kv.value, b"1")


if __name__ == "__main__":
    SERVER = sys.argv.pop(sys.argv.index("--server") + 1)
    sys.argv.remove("--server")
    unittest.main(testLoader=ShardLoader())
