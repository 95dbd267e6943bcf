"""The quota counts no garbage, and deleted data leaves the disk.

usage: space_test.py --server STELED [TEST...]
"""

import contextlib
import random
import subprocess
import sys
import time
import unittest

from members import MembersTest, start_all
from secure_members import Repeater
from wire_client import WireClient, failure_of

MIB = 1 << 20


def file_bytes(member):
    total = 0
    for path in (member.data_dir / "member/store").glob("*/*"):
        with contextlib.suppress(FileNotFoundError):
            total += path.stat().st_size
    return total


class SpaceCase(MembersTest):
    server = sys.argv[2]

    def start(self, *flags, disk=None):
        (self.member,) = self.prepare(1, flags)
        self.member.data_dir = (disk or self.root) / "data"
        start_all([self.member])
        self.client = WireClient(self.member.address)
        self.addCleanup(self.client.close)
        self.random = random.Random(1)
        self.noise = self.random.randbytes(8 * MIB)

    def write(self, numbers, size):
        step = min(128, MIB // size)
        for first in range(0, len(numbers), step):
            self.client.txn(success=[{"request_put": {"key": b"%d" % n, "value": self.value(size)}}
                                     for n in numbers[first:first + step]])

    def value(self, size):
        start = self.random.randrange(len(self.noise) - size)
        return self.noise[start:start + size]

    def delete_and_compact(self, numbers, physical=True):
        for number in numbers:
            self.member.wait_until("deleted", lambda: not failure_of(
                lambda: self.client.delete(b"%d" % number)))
        self.client.compact(self.client.range(b"x").header.revision, physical)

    def overwrite(self, quota, times):
        """80 % of the quota is live. Returns the largest size of the files."""
        self.start(f"--quota-backend-bytes={quota}")
        keys = quota * 8 // 10 // 30_000
        began = time.monotonic()
        with Repeater(lambda _: file_bytes(self.member)) as sizes:
            self.write(range(keys), 30_000)
            for _ in range(20 * times):
                self.write(self.random.sample(range(keys), keys // 20), 30_000)
                self.delete_and_compact([])
        self.member.stop()
        start_all([self.member])
        self.write([0], 30_000)
        status = self.member.call("maintenance/status")
        self.assertNotIn("errors", status)
        self.assertAlmostEqual(int(status["dbSizeInUse"]) / quota, 0.8, delta=0.05)
        self.member.wait_until("reclaimed", lambda: file_bytes(self.member) < quota)
        print(f"files of at most {max(sizes.results) / quota:.2f} times the quota, "
              f"in {time.monotonic() - began:.0f} s")
        return max(sizes.results)


class SmallStoreTest(SpaceCase):
    def test_overwrites_raise_no_alarm_and_new_keys_do(self):
        self.overwrite(32 * MIB, times=2)
        _, text = failure_of(lambda: self.write(range(10_000, 10_400), 30_000))
        self.assertIn("database space exceeded", text)

    def test_defragment_frees_a_few_large_values_among_many_small_ones(self):
        self.start()
        self.write(range(1000, 6000), 1)
        self.write(range(60), MIB // 2)
        self.client.call("Maintenance", "Defragment")
        self.delete_and_compact(range(0, 60, 2), physical=False)
        self.client.call("Maintenance", "Defragment")
        status = self.client.call("Maintenance", "Status")
        for size in status.dbSize, status.dbSizeInUse, file_bytes(self.member):
            self.assertAlmostEqual(size / MIB, 15, delta=1)

    def test_defragment_says_when_a_backup_holds_the_space(self):
        self.start()
        self.write(range(100), MIB // 2)
        download = self.client.stream("Maintenance", "Snapshot")
        next(download)
        self.delete_and_compact(range(100))
        _, text = failure_of(lambda: self.client.call("Maintenance", "Defragment"))
        self.assertIn("backup or snapshot in progress", text)
        download.cancel()
        self.client.call("Maintenance", "Defragment")
        self.assertLess(file_bytes(self.member), 5 * MIB)

    def test_offline_defragment_frees_the_space_after_a_crash(self):
        self.start()
        self.write(range(100), MIB // 2)
        self.member.fill("kept", 3)
        self.delete_and_compact(range(100), physical=False)
        self.member.end()
        defrag = ["defrag", f"--data-dir={self.member.data_dir}"]
        self.assertRegex(self.stele(*defrag).stderr, "^finished")
        self.assertLess(file_bytes(self.member), MIB)
        start_all([self.member])
        self.assertEqual(self.member.count("kept"), 3)

    def test_offline_defragment_applies_nothing_uncommitted(self):
        members = self.bootstrap(3, ["--election-timeout=3000"])
        members[0].fill("kept", 3)
        leader, *others = sorted(members, key=lambda each: not each.leads())
        for member in others:
            member.end()
        self.stele(f"--endpoints={leader.address}", "--command-timeout=1s", "del", "kept/0")
        leader.end()
        self.assertEqual(self.stele("defrag", f"--data-dir={leader.data_dir}").returncode, 0)
        start_all(others)
        start_all([leader])
        self.assertEqual(leader.count("kept"), 3)
        self.assertEqual(leader.set_aside(), [])

    def test_scattered_deletes_free_a_full_disk(self):
        disk = self.root / "disk"
        disk.mkdir()
        if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=400m", "none", disk]).returncode:
            self.skipTest("cannot mount a small disk")
        self.addCleanup(subprocess.run, ["umount", disk], check=True)
        self.start(f"--disk-reserve-bytes={64 * MIB}", disk=disk)
        count = next(n for n in range(900) if failure_of(lambda: self.write([n], MIB // 2)))
        self.delete_and_compact(range(0, count, 2))
        # The reclaimer runs at a low CPU priority, so only its progress has a time limit.
        for share in 0.45, 0.4, 0.35, 0.3:
            self.member.wait_until(f"shrank to {share} MiB a key",
                                   lambda: file_bytes(self.member) < share * count * MIB)
        self.member.fill("after", 1)
        self.assertEqual(self.client.range(b"0", range_end=b":", count_only=True).count, count // 2)


class DefaultQuotaTest(SpaceCase):
    def test_five_overwrites_keep_the_files_under_twice_the_quota(self):
        self.assertLess(self.overwrite(2048 * MIB, times=5), 4096 * MIB)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:], verbosity=2)
