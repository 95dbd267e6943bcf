"""The previous release reads and continues an archive that this release left without a quorum.

usage: going_back_test.py --release STELED --server STELED
"""

import pathlib
import sys
import unittest

from archive_case import ArchiveCase, contents, now, option, put
from members import start_all, upgrade


class GoingBackTest(ArchiveCase):
    def test_a_last_segment_without_a_time(self):
        release = pathlib.Path(option("--release"))
        # A cluster that this release has bootstrapped is finalized, and cannot go back.
        members = self.bootstrap(3, binary=release)
        upgrade(members, self.server)
        leader = next(member for member in members if member.leads())
        self.enable(leader, "--interval=1h")
        revision = put(leader, "last", "1")
        for member in members:
            if member is not leader:
                member.end()
        leader.stop()
        self.assertTrue(list(self.root.rglob(f"*-0-{revision}")), "no such segment")
        between = now()

        self.server = release
        self.assertEqual(contents(self.restore("--drill")), {"last": "1"})
        for member in members:
            member.binary = self.server
        start_all(members)
        put(leader, "later", "2")
        self.ask_ok(leader, "backup", "now")
        self.await_states("production")
        self.assertIn("intact", self.ask_ok(leader, "backup", "verify", "--all").stdout)
        self.assertEqual(contents(self.restore("--drill", "--to", between)), {"last": "1"})
        self.assertEqual(contents(self.restore("--drill")), {"last": "1", "later": "2"})


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
