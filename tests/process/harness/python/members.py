"""Members that a test starts, stops and damages one by one, and reaches through the gateway."""

import http.client
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from etcdctl_cluster import PATIENCE_S, free_ports
from gateway_client import GatewayClient, b64
from member_process import MemberProcess
from metrics_page import scrape
from waiting import eventually

# The log is released early, so that a member that is behind gets a snapshot.
EARLY_SNAPSHOTS = ["--snapshot-count=20", "--snapshot-catchup-entries=5"]


class Member(MemberProcess):
    def __init__(self, binary, root, name, flags, scheme="http"):
        super().__init__(root / f"{name}.log")
        self.binary = binary
        self.name = name
        self.flags = list(flags)
        self.client_port, self.peer_port = free_ports(2)
        self.address = f"127.0.0.1:{self.client_port}"
        self.peer_url = f"{scheme}://127.0.0.1:{self.peer_port}"
        self.data_dir = root / name
        self.initial_cluster = f"{name}={self.peer_url}"
        self.state = "new"
        self.client_url = None  # http:// and the address, if it is not set
        self.client = GatewayClient(self.address)
        self.environment = {"STELE_DISK_RESERVE_BYTES": "0"}  # not a flag, which etcd would refuse

    def command(self, *more_flags):
        """A later flag overrides an earlier one."""
        client_url = self.client_url or f"http://{self.address}"
        return [
            self.binary, f"--name={self.name}", f"--data-dir={self.data_dir}",
            f"--listen-client-urls={client_url}", f"--advertise-client-urls={client_url}",
            f"--listen-peer-urls={self.peer_url}",
            f"--initial-advertise-peer-urls={self.peer_url}",
            f"--initial-cluster={self.initial_cluster}", f"--initial-cluster-state={self.state}",
            *self.flags, *more_flags]

    def start(self, *more_flags, environment=None):
        return self.launch(self.command(*more_flags),
                           env={**os.environ, **self.environment, **(environment or {})})

    def restart(self):
        self.stop()
        return self.start().ready()

    def wipe(self):
        self.end()
        shutil.rmtree(self.data_dir)

    def try_call(self, path, **request):
        """The response, or None if the call failed."""
        try:
            answer = self.client.post(f"/v3/{path}", request)
        except (OSError, http.client.HTTPException):
            return None
        return answer.body if answer.status == 200 else None

    def call(self, path, **request):
        """Repeats the call until it succeeds."""
        def failure():
            return self.never(f"answered {path}")

        def responses():
            if (response := self.try_call(path, **request)) is not None:
                return [response]
            assert not self.has_exited(), failure()
            return []
        return eventually(responses, failure)[0]

    def fill(self, prefix, count, value="value"):
        """Returns the revision after the last put."""
        for i in range(count):
            response = self.call("kv/put", key=b64(f"{prefix}/{i}"), value=b64(value))
        return int(response["header"]["revision"])

    def count(self, prefix):
        response = self.call("kv/range", key=b64(f"{prefix}/"), range_end=b64(f"{prefix}0"),
                             count_only=True)
        return int(response.get("count", 0))

    def is_healthy(self):
        return self.client.request("GET", "/health").status == 200

    def leads(self):
        status = self.call("maintenance/status")
        return status.get("leader") == status["header"]["member_id"]

    def take_leadership(self, members):
        """Asks all of `members` until it has worked, because the leader may change meanwhile."""
        target = self.call("maintenance/status")["header"]["member_id"]

        def has_taken():
            for member in members:
                member.try_call("maintenance/transfer-leadership", targetID=target)
            return self.leads()

        self.wait_until("became the leader", has_taken)

    def metric(self, name, **labels):
        return scrape(self.address).value(name, **labels)

    def wait_until_synced(self):
        """A member serves what a majority has synced, so its own WAL may still lack that."""
        self.wait_until("synced its WAL", lambda: self.metric("stele_wal_unsynced_bytes") == 0)

    def flush(self):
        """Flushes the store. With EARLY_SNAPSHOTS, the next 20 entries then compact the WAL."""
        self.count("any")  # a linearizable read waits until the member has applied all writes
        self.call("maintenance/defragment")

    def set_aside(self):
        return sorted(path for pattern in ("member/damaged*", "member/replaced*", "former*")
                      for path in self.data_dir.glob(pattern))


def as_one_cluster(members):
    for member in members:
        member.initial_cluster = ",".join(f"{each.name}={each.peer_url}" for each in members)
    return members


def upgrade(members, binary):
    """Restarts running members with another program, one at a time."""
    for member in members:
        member.stop()
        member.binary = binary
        start_all([member])


def start_all(members):
    """Starts some members of a cluster, and returns when they serve reads."""
    for member in members:
        member.start()
    for member in members:
        member.count("nothing")
        member.ready()  # it answers reads before it has finished a repair or a join


class Cluster(list):
    """The founding members of a cluster, which a test can change before it calls start().

    The directory is emptied, unless clusters share it and draw from one iterator of `names`."""

    def __init__(self, binary, directory, members=3, flags=(), scheme="http", names=None,
                 has_reserve=True):
        self.directory, self.scheme = pathlib.Path(directory), scheme
        if names is None:
            shutil.rmtree(self.directory, ignore_errors=True)
            self.directory.mkdir()
        super().__init__(as_one_cluster([
            Member(binary, self.directory, next(names) if names else f"m{i}", flags, scheme)
            for i in range(members)]))
        for member in self:
            if scheme != "http":
                member.client_url = f"{scheme}://{member.address}"
            if has_reserve:
                del member.environment["STELE_DISK_RESERVE_BYTES"]

    @property
    def clients(self):
        return [member.address for member in self]

    def start(self):
        """Returns when every member is ready."""
        try:
            for member in self:
                member.start()
            for member in self:
                member.ready()
            # The health check is a read that is not counted as a request. After it, a member
            # knows the others' names and client URLs.
            for member in self if len(self) > 1 and self.scheme == "http" else ():
                member.wait_until("was healthy", member.is_healthy)
        except BaseException:
            self.stop()
            raise
        return self

    def stop(self):
        """Kills the members."""
        for member in self:
            member.end()


class MembersTest(unittest.TestCase):
    """Ends all members and removes their data after each test."""

    server = None  # the path of steled, beside which stele is

    def setUp(self):
        self.root = pathlib.Path(tempfile.mkdtemp(prefix="stele-members-"))
        self.addCleanup(shutil.rmtree, self.root)
        self.names = (f"m{i}" for i in range(1000))

    def prepare(self, count, flags=(), binary=None):
        """Members that will bootstrap one cluster."""
        members = Cluster(binary or self.server, self.root, count, flags, names=self.names,
                          has_reserve=False)
        for member in members:
            self.addCleanup(member.end)
        return members

    def bootstrap(self, count, flags=(), binary=None):
        return self.prepare(count, flags, binary).start()

    def add(self, members, member=None):
        """Adds a member, a new one by default, to the running `members` and starts it."""
        member = member or self.prepare(1, members[0].flags)[0]
        members[0].call("cluster/member/add", peerURLs=[member.peer_url])
        member.initial_cluster = ",".join(f"{each.name}={each.peer_url}"
                                          for each in [*members, member])
        member.state = "existing"
        start_all([member])
        return member

    def stele(self, *words):
        return subprocess.run([pathlib.Path(self.server).parent / "stele", *map(str, words)],
                              capture_output=True, text=True, timeout=PATIENCE_S, check=False)

    def recover(self, directory):
        """A running member that was restored from an offline backup of `directory`."""
        (member,) = self.prepare(1)
        backup = self.root / f"{member.name}.snapshot"
        for words in (["save", "--data-dir", directory, backup],
                      ["restore", backup, f"--name={member.name}", f"--data-dir={member.data_dir}",
                       "--bump-revision=0",
                       f"--initial-cluster={member.initial_cluster}",
                       f"--initial-advertise-peer-urls={member.peer_url}"]):
            done = self.stele("snapshot", *words)
            self.assertEqual(done.returncode, 0, done.stderr)
        member.start()
        return member
