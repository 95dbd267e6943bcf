"""Three members of the last release are upgraded one at a time under writes.

usage: upgrade_test.py --server STELED --release STELED_OF_THE_LAST_RELEASE [TEST...]
"""

import argparse
import itertools
import sys
import threading
import unittest

from gateway_client import b64
from members import EARLY_SNAPSHOTS, MembersTest, start_all

RELEASE = None


class Writers:
    """One thread for each member puts new keys there, and notes those that were acknowledged."""

    def __init__(self, members):
        self.acknowledged = set()
        self.done = threading.Event()
        self.threads = [threading.Thread(target=self._write, args=[each]) for each in members]
        for thread in self.threads:
            thread.start()

    def _write(self, member):
        for number in itertools.count():
            key = b64(f"old/{member.name}/{number}")
            if member.try_call("kv/put", key=key, value=key) is not None:
                self.acknowledged.add(key)
            if self.done.wait(0.001):
                return

    def wait_for_more(self, member):
        goal = len(self.acknowledged) + 500
        member.wait_until("took writes", lambda: len(self.acknowledged) >= goal)

    def stop(self):
        self.done.set()
        for thread in self.threads:
            thread.join()


class UpgradeCase(MembersTest):
    def expect_all(self, member, keys):
        response = member.call("kv/range", key=b64("old/"), range_end=b64("old0"))
        self.assertEqual(keys - {kv["key"] for kv in response["kvs"] if kv["value"] == kv["key"]},
                         set())

    def roll(self, members, writers, binary):
        for member in members:
            writers.wait_for_more(member)
            member.stop()
            writers.wait_for_more(member)
            member.binary = binary
            start_all([member])
        writers.wait_for_more(members[0])


class GoingBackTest(UpgradeCase):
    def test_members_return_one_at_a_time_after_a_compaction(self):
        members = self.bootstrap(3, EARLY_SNAPSHOTS, RELEASE)
        writers = Writers(members)
        self.addCleanup(writers.stop)
        self.roll(members, writers, self.server)
        for number in range(100):
            value = b64(f"{number:10000}")
            revision = members[0].call("kv/put", key=b64("same"), value=value)["header"]["revision"]
        members[0].call("kv/compaction", revision=revision, physical=True)
        self.roll(members, writers, RELEASE)
        writers.stop()
        for member in members:
            self.expect_all(member, writers.acknowledged)
            self.assertEqual(member.call("kv/range", key=b64("same"))["kvs"][0]["value"], value)
            self.assertNotRegex(member.log_path.read_text(), "quarantine|history conflict")


class UpgradeTest(UpgradeCase):
    def upgrade(self, flags, leader_first):
        members = self.bootstrap(3, flags, RELEASE)
        members.sort(key=lambda member: member.leads() != leader_first)
        writers = Writers(members)
        self.addCleanup(writers.stop)
        self.roll(members, writers, self.server)
        writers.stop()
        for member in members:
            self.expect_all(member, writers.acknowledged)
            self.assertNotRegex(member.log_path.read_text(), "quarantine|history conflict")
        self.expect_times(members)
        print(f"{len(writers.acknowledged)} writes acknowledged, 0 lost; set aside: "
              f"{sum(len(member.set_aside()) for member in members)}")
        members[-1].wait_until_synced()
        self.expect_protection(members, writers.acknowledged, self.server)

    def expect_times(self, members):
        def change(member, key):
            return member.call("stele/history", key=b64(key))["changes"][0]

        for member in members:
            member.call("kv/put", key=b64(member.name))
            self.assertIn("time_ms", change(members[0], member.name))
            self.assertIn("time_ms", change(member, f"old/{members[0].name}/0"))

    def expect_protection(self, members, keys, binary_of_the_wiped):
        *wiped, late = members
        late.end()
        for member in wiped:
            member.wipe()
            member.binary = binary_of_the_wiped
        start_all(wiped)
        wiped[0].fill("new", 100)
        late.binary = self.server
        late.start()
        self.assertEqual(late.wait_for_exit(), 1)
        self.assertIn("history conflict", late.log().splitlines()[-1])
        self.expect_all(self.recover(late.data_dir), keys)

    def test_the_leader_first(self):
        self.upgrade([], leader_first=True)

    def test_the_leader_last_and_with_snapshots(self):
        self.upgrade(EARLY_SNAPSHOTS, leader_first=False)

    def test_a_member_of_the_release_reads_a_snapshot_from_an_upgraded_one(self):
        members = self.bootstrap(3, EARLY_SNAPSHOTS, RELEASE)
        *upgraded, old = members
        old.stop()
        for member in upgraded:
            member.stop()
            member.binary = self.server
        start_all(upgraded)
        keys = [b64(f"old/{number}") for number in range(500)]
        for key in 2 * keys:
            upgraded[0].call("kv/put", key=key, value=key)
        for member in upgraded:  # a restart flushes the store and releases the log
            member.stop()
        start_all(upgraded)
        upgraded[0].fill("more", 500)
        start_all([old])
        self.expect_all(old, set(keys))
        self.assertTrue(list(old.data_dir.glob("member/store/store-[1-9]*")), "no snapshot came")
        newest = old.call("kv/range", key=keys[0])["kvs"][0]
        first = old.call("kv/range", key=keys[0], revision=newest["create_revision"])["kvs"][0]
        self.assertEqual((first["version"], newest["version"]), ("1", "2"))

    def test_the_first_upgraded_member_is_protected_from_the_others(self):
        members = self.bootstrap(3, EARLY_SNAPSHOTS, RELEASE)
        key = b64("old/key")
        members[-1].call("kv/put", key=key, value=key)
        self.expect_protection(members, {key}, RELEASE)


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("--server", required=True)
    parser.add_argument("--release", required=True)
    arguments, rest = parser.parse_known_args()
    MembersTest.server, RELEASE = arguments.server, arguments.release
    unittest.main(argv=[sys.argv[0], *rest])
