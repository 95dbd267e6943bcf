"""Members that run etcd or Stele on the same flags and data directory."""

import argparse
import hashlib
import itertools
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import unittest

import grpc

import members as members_module
from shards import ShardLoader
from wire_client import WireClient

PATIENCE_S = 60
READY = "ready to serve client requests"
EVERYTHING = {"key": b"\0", "range_end": b"\0"}
# etcd then commits its database only when it must, so that after a kill the WAL is ahead of it.
LAGGING_DATABASE = ["--backend-batch-interval=1h", "--backend-batch-limit=100000000"]
QUICK = ["--heartbeat-interval=50", "--election-timeout=500", "--bcrypt-cost=4"]


class Programs:
    steled = None
    etcd = None


class Member(members_module.Member):
    """Is called through gRPC."""

    patience_s = PATIENCE_S

    def __init__(self, root, name, flags, scheme):
        super().__init__(None, root, name, [*QUICK, *flags], scheme)
        self.stele_as_etcd = root / "bin" / "etcd"
        self.client = self.credentials = None

    def start_program(self, program, *flags):
        self.binary, self.client = program, None
        self.start(*flags)
        return self

    def start_etcd(self, *flags):
        return self.start_program(Programs.etcd, *flags)

    def start_stele(self, *flags):
        return self.start_program(self.stele_as_etcd, *flags)

    def refusal(self):
        """The last line of a member that must not start."""
        assert self.process.wait(timeout=PATIENCE_S) == 1, self.log()
        return self.log().splitlines()[-1]

    def connect(self):
        if self.client is None:
            self.wait_for_log(READY)
            self.client = WireClient(self.address)
        return self.client

    def call(self, service, method, **fields):
        """Repeats the call while there is no leader, and logs in when that is needed."""
        deadline = time.monotonic() + PATIENCE_S
        client, logs_in = self.connect(), False
        while True:
            try:
                if logs_in:
                    client.metadata = ()
                    client.login(*self.credentials)
                return client.call(service, method, **fields)
            except grpc.RpcError as error:
                logs_in = any(text in error.details() for text in (
                    "user name is empty", "invalid auth token", "revision of auth store"))
                if not logs_in and error.code() != grpc.StatusCode.UNAVAILABLE:
                    raise
                assert time.monotonic() < deadline, f"{self.name}: {error}\n{self.log()[-4000:]}"
                time.sleep(0.02)

    def put(self, key, value=b"value", **fields):
        return self.call("KV", "Put", key=key, value=value, **fields).header.revision

    def keys(self, **fields):
        """All keys, with everything that is known of them."""
        return list(self.call("KV", "Range", **EVERYTHING, **fields).kvs)

    def revision(self):
        return self.call("KV", "Range", key=b"none").header.revision

    def hash_kv(self, revision=0):
        self.revision()  # waits until the member has applied everything
        response = self.call("Maintenance", "HashKV", revision=revision)
        return response.hash, response.compact_revision

    def leases(self):
        self.revision()
        answers = [self.call("Lease", "LeaseTimeToLive", ID=lease.ID, keys=True)
                   for lease in self.call("Lease", "LeaseLeases").leases]
        return {answer.ID: (answer.grantedTTL, sorted(answer.keys)) for answer in answers}

    def identity(self):
        header = self.call("KV", "Range", key=b"none").header
        members = self.call("Cluster", "MemberList").members
        return header.cluster_id, header.member_id, sorted(
            (each.ID, list(each.peerURLs), each.isLearner) for each in members)

    def etcd_files(self, *wal_dirs):
        """The content of etcd's files by name, whether they are in place or kept after a move."""
        def where(directory):
            return directory / "etcd" if (directory / "etcd").exists() else directory

        member = where(self.data_dir / "member")
        paths = [*member.glob("snap/*"), *member.glob("wal/*"),
                 *(path for directory in wal_dirs for path in where(directory).glob("*"))]
        files = {path.name: (path.stat().st_mtime_ns, hashlib.sha1(path.read_bytes()).digest())
                 for path in paths if path.is_file()}
        assert "db" in files and any(name.endswith(".wal") for name in files), files
        return files


def end_all(members, signal_number=signal.SIGKILL):
    running = [member for member in members if member.process is not None]
    for member in running:
        member.process.send_signal(signal_number)
    for member in running:
        member.process.wait(timeout=PATIENCE_S)
        if member.client is not None:
            member.client.close()


def stop_all(members):
    end_all(members, signal.SIGTERM)


def start_all(members, start, *flags):
    for member in members:
        start(member, *flags)
    for member in members:
        member.connect()


def follow_advice(message, beginning):
    """Runs the first command after `beginning` in a member's message."""
    command = re.search(re.escape(beginning) + "[^`]*`([^`]*)`", message).group(1)
    subprocess.run(command, shell=True, check=True, timeout=PATIENCE_S)


def enable_auth(members):
    """Adds root, and alice, who may read and write under a/."""
    call = members[0].call
    for user in ("root", "alice"):
        call("Auth", "UserAdd", name=user, password=f"{user}'s password", options={})
        call("Auth", "RoleAdd", name=user)
        call("Auth", "UserGrantRole", user=user, role=user)
    call("Auth", "RoleGrantPermission", name="alice",
         perm={"permType": "READWRITE", "key": b"a/", "range_end": b"a0"})
    call("Auth", "AuthEnable")
    for member in members:
        member.credentials = ("root", "root's password")


def write_history(member, prefix):
    """Makes every kind of change, with a compaction in the middle."""
    lease = member.call("Lease", "LeaseGrant", TTL=3600).ID
    revoked = member.call("Lease", "LeaseGrant", TTL=1800).ID
    for number in range(12):
        member.put(b"%s%d" % (prefix, number % 5), b"x" * 700 * number)
    member.call("KV", "DeleteRange", key=prefix + b"0")
    member.call("KV", "Compact", revision=member.put(prefix + b"1"), physical=True)
    member.put(prefix + b"leased", lease=lease)
    member.put(prefix + b"revoked", lease=revoked)
    member.call("Lease", "LeaseRevoke", ID=revoked)
    member.call("KV", "Txn", compare=[{"key": prefix + b"1", "target": "VALUE", "value": b"value"}],
                success=[{"request_put": {"key": prefix + b"2", "ignore_value": True}},
                         {"request_put": {"key": prefix + b"\xff\0", "value": b""}},
                         {"request_delete_range": {"key": prefix + b"3"}}])


class Load:
    """Writes new keys through every member until it stops responding."""

    def __init__(self, members, writers_each=2, prefix=b"load"):
        self.prefix = prefix
        self.acknowledged = {}  # the revision of each key
        self.threads = [threading.Thread(target=self._write, args=(member.connect(), number))
                        for number, member in enumerate(members * writers_each)]
        for thread in self.threads:
            thread.start()

    def _write(self, client, number):
        deadline = time.monotonic() + PATIENCE_S
        for count in itertools.takewhile(lambda _: time.monotonic() < deadline, itertools.count()):
            key = b"%s/%d/%d" % (self.prefix, number, count)
            try:
                self.acknowledged[key] = client.put(key, key).header.revision
            except grpc.RpcError:
                continue  # an election, or the member is stopping
            except ValueError:
                return  # end_all has closed the channel

    def wait_for(self, count):
        while len(self.acknowledged) < count:
            assert any(thread.is_alive() for thread in self.threads), "the writers gave up"
            time.sleep(0.01)

    def finish(self):
        for thread in self.threads:
            thread.join()
        return self.acknowledged


class MovingTest(unittest.TestCase):
    """Ends all members and removes their data after each test."""

    def setUp(self):
        self.root = pathlib.Path(tempfile.mkdtemp(prefix="stele-moving-"))
        self.addCleanup(shutil.rmtree, self.root)
        (self.root / "bin").mkdir()
        (self.root / "bin" / "etcd").symlink_to(Programs.steled)
        self.names = (f"m{number}" for number in itertools.count())

    def prepare(self, count, flags=(), scheme="http"):
        members = [Member(self.root, next(self.names), flags, scheme) for _ in range(count)]
        self.addCleanup(end_all, members)
        return members_module.as_one_cluster(members)

    def etcd_cluster(self, count, flags=(), scheme="http"):
        members = self.prepare(count, flags, scheme)
        start_all(members, Member.start_etcd)
        return members

    def run_program(self, *words, code=0):
        done = subprocess.run(list(map(str, words)), capture_output=True, text=True, timeout=300,
                              check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done

    def stele(self, *words, code=0):
        return self.run_program(Programs.steled.parent / "stele", *words, code=code)

    def undo(self, member, *flags, code=0):
        return self.stele("migrate", "undo", "--data-dir", member.data_dir, *flags, code=code)

    def moved_cluster(self, count, flags=()):
        """Runs Stele, with one key from etcd and one written since."""
        members = self.etcd_cluster(count, flags)
        members[0].put(b"in etcd")
        stop_all(members)
        start_all(members, Member.start_stele)
        members[0].put(b"in stele")
        return members

    def expect_keys(self, member, *keys):
        self.assertEqual([kv.key for kv in member.keys()], list(keys))

    def mount(self, path, *words):
        path.mkdir(parents=True, exist_ok=True)
        if subprocess.run(["mount", *words, path], capture_output=True, check=False).returncode:
            self.skipTest("cannot mount")
        self.addCleanup(subprocess.run, ["umount", "--lazy", "--quiet", path], check=False)

    def etcd_snapshot(self, *words):
        """Runs `snapshot` of the etcd under test: 3.4 has it in etcdctl."""
        etcdutl = Programs.etcd.parent / "etcdutl"
        return self.run_program(etcdutl if etcdutl.exists() else "etcdctl", "snapshot", *words)

    def restore_in_etcd(self, snapshot, flags=()):
        (member,) = self.prepare(1, flags)
        self.etcd_snapshot("restore", snapshot, f"--name={member.name}",
                           f"--data-dir={member.data_dir}",
                           f"--initial-cluster={member.initial_cluster}",
                           f"--initial-advertise-peer-urls={member.peer_url}")
        return member.start_etcd()


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--server", required=True)
    parser.add_argument("--etcd")
    arguments, rest = parser.parse_known_args()
    Programs.steled = pathlib.Path(arguments.server).resolve()
    if arguments.etcd and not os.path.exists(arguments.etcd):
        print(f"skipped: there is no {arguments.etcd}; run tools/references/unpack_bench_reference")
        sys.exit(77)
    Programs.etcd = pathlib.Path(arguments.etcd or shutil.which("etcd"))
    unittest.main(module="__main__", argv=[sys.argv[0], *rest], verbosity=2,
                  testLoader=ShardLoader())
