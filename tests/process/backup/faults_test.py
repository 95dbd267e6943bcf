"""Restores after leaders were killed, the storage failed, and all disks were lost.

usage: faults_test.py --server STELED [--minio PROGRAM]
"""

import dataclasses
import itertools
import os
import random
import sys
import threading
import time
import unittest

from archive_case import ArchiveCase, contents, option, put, revision_of
from etcdctl_cluster import JUDGES_SPEED
from gateway_client import b64
from members import EARLY_SNAPSHOTS
from shards import ShardLoader
from storages import Directory, Minio, MockS3

SCALE = float(os.environ.get("STELE_PROCESS_SCALE", "1"))
FLAGS = [*EARLY_SNAPSHOTS, "--bcrypt-cost=4", "--heartbeat-interval=50", "--election-timeout=500"]


@dataclasses.dataclass
class Made:
    """A lease or a user, made after the revision `after`. A key was then put at `before`."""
    after: int
    before: int = None


class Load(threading.Thread):
    """One writer of keys, short leases and users."""

    def __init__(self, members):
        super().__init__(daemon=True)
        self.members = members
        self.leases, self.users = {}, {}
        self.acknowledged = []  # (time, key)
        self.revision = 1
        self.ending = threading.Event()
        self.start()

    def call(self, path, **request):
        return random.choice(self.members).try_call(path, **request)

    def put(self, key, **more):
        response = self.call("kv/put", key=b64(key), value=b64(os.urandom(100).hex()), **more)
        if response is None:
            return None
        self.revision = int(response["header"]["revision"])
        return self.revision

    def run(self):
        for i in itertools.count(1):
            if self.ending.wait(0.005):
                return
            made = Made(self.revision)
            if i % 5 == 0:
                self.leases[i] = made
                if self.call("lease/grant", ID=i, TTL=1):
                    made.before = self.put(f"lease/{i}", lease=i)
            elif i % 23 == 0:
                self.users[f"u{i}"] = made
                if self.call("auth/user/add", name=f"u{i}", password="p"):
                    made.before = self.put("users")
            elif self.put(f"key/{i}"):
                self.acknowledged.append((time.monotonic(), f"key/{i}"))

    def end(self):
        self.ending.set()
        self.join()

    def await_writes(self, count):
        goal = len(self.acknowledged) + count
        self.members[0].wait_until("took writes", lambda: len(self.acknowledged) >= goal)


class FaultsTest(ArchiveCase):
    def other_storage(self):
        return Minio(self.root, option("--minio")) if option("--minio") else MockS3(self.root)

    def check_made(self, found, made, revision):
        for name in found:
            self.assertLess(made[name].after, revision, f"{name} is too new")

    def check_restore(self, source, load, revision, archive):
        restored = self.restore("--to", revision, "--bump-revision=0", "--archive-id", archive,
                                "--old-users")
        self.assertEqual(revision_of(restored), revision)
        hashes = [each.call("maintenance/hashkv", revision=revision)["hash"]
                  for each in (source, restored)]
        self.assertEqual(hashes[0], hashes[1], revision)
        keys = contents(source, revision)
        leases = {int(each["ID"]) for each in restored.call("lease/leases").get("leases", [])}
        users = set(restored.call("auth/user/list").get("users", []))
        self.check_made(leases, load.leases, revision)
        self.check_made(users, load.users, revision)
        for lease, made in load.leases.items():
            if made.before is not None and made.before <= revision:
                self.assertEqual(lease in leases, f"lease/{lease}" in keys, (lease, revision))
        self.assertLessEqual({name for name, made in load.users.items()
                              if made.before is not None and made.before <= revision}, users)
        restored.wipe()

    def survive_faults(self, storage, failure_rate=0):
        self.use(storage)
        members = self.bootstrap(3, FLAGS)
        self.enable(members[0], "--checkpoint-bytes=100000")
        storage.failure_rate = failure_rate
        load = Load(members)
        self.addCleanup(load.end)
        for turn in range(round(8 * SCALE)):
            load.await_writes(60)
            if turn % 2 == 0:
                storage.fail()
                load.await_writes(60)
            leader = next((each for each in members if each.leads()), members[0])
            leader.end()
            load.await_writes(30)
            leader.start()
            leader.count("nothing")
            if turn % 2 == 0:
                storage.recover()
        load.end()
        self.await_archived(members[0])
        status = self.status(members[0])
        logs = "".join(f"\n{each.name}:\n{each.log_path.read_text()}" for each in members)
        self.assertEqual((status["oldest_revision"], status["gaps"]), (1, 0), f"{status}{logs}")
        self.ask_ok(members[0], "backup", "verify", "--all")
        for revision in random.Random(1).sample(range(2, load.revision), 20):
            self.check_restore(members[0], load, revision, status["archive_id"])

    def test_random_revisions_from_a_directory(self):
        self.survive_faults(Directory(self.root))

    def test_random_revisions_from_s3(self):
        self.survive_faults(self.other_storage(), failure_rate=0.05)

    def test_a_mount_that_goes_during_an_upload_leaves_no_gap(self):
        directory = self.use(Directory(self.root))
        (member,) = self.bootstrap(1)
        self.enable(member, "--checkpoint-bytes=100000")
        for turn in range(round(40 * SCALE)):
            put(member, "large", os.urandom(500_000).hex())
            time.sleep(turn % 10 * 0.02)  # each turn meets another phase of the upload
            directory.fail()
            time.sleep(0.1)  # an upload that has begun goes on
            directory.recover()
            self.await_archived(member)
        self.assertEqual([path for path in self.root.glob("mount-point-*/[!.]*/**/*")
                          if path.is_file()], [])
        self.assertEqual(self.status(member)["gaps"], 0)
        self.ask_ok(member, "backup", "verify", "--all")

    def test_a_leader_that_caught_up_by_snapshot_reports_the_gap(self):
        directory = self.use(Directory(self.root))
        members = self.bootstrap(3, EARLY_SNAPSHOTS)
        behind, other, leader = sorted(members, key=lambda each: each.leads())
        self.enable(leader)
        behind.stop()
        for value in range(100):
            put(leader, "k", str(value))
        self.await_archived(leader)
        leader.flush()
        other.flush()
        directory.fail()
        for value in range(100):
            put(leader, "k", str(value))
        behind.start().ready().take_leadership(members)
        self.assertIn("installed snapshot", behind.log())
        directory.recover()
        put(behind, "k", "last")
        self.await_archived(behind)
        self.assertEqual(self.status(behind)["gaps"], 1)
        self.assert_fails(self.ask(behind, "backup", "verify"), "revisions 102 to ")
        self.assertEqual(self.archived_value("k"), "last")

    def test_losing_all_disks_loses_at_most_the_interval(self):
        interval = 10 if SCALE == 1 else 4
        self.use(self.other_storage())
        members = self.bootstrap(3)
        self.enable(members[0], f"--interval={interval}s")
        load = Load(members)
        self.addCleanup(load.end)
        time.sleep(interval * 1.55)  # the load runs until shortly before an upload
        lost_at = time.monotonic()
        for member in members:
            member.process.kill()
        load.end()
        for member in members:
            member.wipe()
        keys = contents(self.restore("--to", "latest"))
        lost = [at for at, key in load.acknowledged if key not in keys]
        self.assertLess(len(lost), len(load.acknowledged))
        window = lost_at - min(lost, default=lost_at)
        print(f"lost the writes of the last {window:.1f} s; the interval is {interval} s")
        if JUDGES_SPEED:
            self.assertLessEqual(window, interval)


if __name__ == "__main__":
    own = {"--server", "--minio"}
    unittest.main(argv=[word for before, word in zip(["", *sys.argv], sys.argv)
                        if not own & {before, word}], testLoader=ShardLoader())
