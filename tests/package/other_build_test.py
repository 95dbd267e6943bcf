"""Two builds of steled open each other's data, restore each other's backups and form a cluster.

usage: other_build_test.py STELED OTHER_STELED [unittest arguments]

For another platform, RocksDB release or Stele release. Each steled needs a stele beside it, and
either may be a script that starts the program in an emulator. Not part of `./dev test`.
"""

import os
import pathlib
import random
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "process/harness/python"))

from gateway_client import b64  # noqa: E402
from members import EARLY_SNAPSHOTS, MembersTest, start_all  # noqa: E402
from round_trip import check_round_trip  # noqa: E402


def contents(member):
    keys = member.call("kv/range", key=b64("\0"), range_end=b64("\0"))
    return (keys["header"]["revision"], keys["kvs"], member.call("maintenance/hashkv")["hash"],
            sorted(each["ID"] for each in member.call("lease/leases")["leases"]))


def write(member, prefix):
    """Leaves some data in compacted table files, and some only in the WAL."""
    member.fill(f"{prefix}/large", 3, random.randbytes(100_000).hex())
    revision = member.fill(f"{prefix}/small", 40)
    member.call("kv/deleterange", key=b64(f"{prefix}/small/1"), range_end=b64(f"{prefix}/small/2"))
    member.call("kv/compaction", revision=revision - 10, physical=True)
    member.call("maintenance/defragment")
    lease = member.call("lease/grant", TTL=3600)["ID"]
    member.call("kv/put", key=b64(f"{prefix}/leased"), lease=lease)
    member.fill(f"{prefix}/late", 5)


class OtherBuildTest(MembersTest):
    def test_data_directory(self):
        for builds in BUILDS, BUILDS[::-1]:
            [member] = self.bootstrap(1, EARLY_SNAPSHOTS, builds[0])
            for turn, end in enumerate([member.stop, member.stop, member.end, member.end], 1):
                write(member, turn)
                before = contents(member)
                end()
                self.assertTrue(list(member.data_dir.rglob("*.sst")))
                member.binary = builds[turn % 2]
                start_all([member])
                self.assertEqual(contents(member), before)
                self.assertEqual(member.set_aside(), [])
            member.end()

    def test_backup(self):
        for writer, self.server in BUILDS, BUILDS[::-1]:
            [member] = self.bootstrap(1, binary=writer)
            check_round_trip(pathlib.Path(writer).with_name("stele"), "--dial-timeout=60s",
                             "--command-timeout=60s", f"--endpoints={member.address}")
            write(member, "saved")
            backup = self.root / f"{member.name}.snapshot"
            done = self.stele(f"--endpoints={member.address}", "--dial-timeout=60s", "snapshot",
                              "save", backup)
            self.assertEqual(done.returncode, 0, done.stderr)
            [restored] = self.prepare(1)
            done = self.stele("snapshot", "restore", backup, "--bump-revision=0",
                              f"--name={restored.name}", f"--data-dir={restored.data_dir}",
                              f"--initial-cluster={restored.initial_cluster}",
                              f"--initial-advertise-peer-urls={restored.peer_url}")
            self.assertEqual(done.returncode, 0, done.stderr)
            restored.start()
            self.assertEqual(contents(restored), contents(member))

    def test_cluster(self):
        for first, second in BUILDS, BUILDS[::-1]:
            [leader] = self.bootstrap(1, EARLY_SNAPSHOTS, first)
            write(leader, "before")
            leader.fill("more", 50)
            leader.flush()
            leader.fill("more", 200)  # so that the log is released, and a snapshot is sent
            joined = self.add([leader], self.prepare(1, EARLY_SNAPSHOTS, second)[0])
            self.assertIn("installed snapshot", joined.log())
            write(joined, "after")
            self.assertEqual(contents(joined), contents(leader))
            leader.end()
            joined.end()


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    BUILDS = [os.path.abspath(path) for path in sys.argv[1:3]]
    unittest.main(argv=[sys.argv[0], "-v", *sys.argv[3:]])
