"""Leaders of the previous release and of this one continue one archive.

usage: upgrade_test.py --release STELED --server STELED
"""

import pathlib
import subprocess
import sys
import unittest

from archive_case import ArchiveCase, option


class UpgradeTest(ArchiveCase):
    def test_the_promise_waits_for_the_finalization(self):
        release = pathlib.Path(option("--release"))
        (member,) = self.bootstrap(1, binary=release)
        self.enable(member)
        for turn, binary in enumerate([self.server, release, self.server, release, self.server]):
            (member.end if turn % 3 else member.stop)()
            member.binary = binary
            self.put_archived(member.start().ready(), "k", str(turn))
            self.ask_ok(member, "backup", "status")
        self.await_states("production")
        self.assertEqual(self.storage.objects("promise"), [])
        self.ask_ok(member, "cluster", "finalize")
        member.wait_until("published its promise", lambda: self.storage.objects("promise"))
        self.assertIn("intact", self.ask_ok(member, "backup", "verify", "--all").stdout)
        self.assertEqual(self.archived_value("k", "--at=2"), "0")

    def test_an_accepted_loss_stays_accepted(self):
        release = pathlib.Path(option("--release"))
        (member,) = self.bootstrap(1, binary=release)
        self.enable(member)
        for value in "123":
            self.put_archived(member, "k", value)
        next(each for each in self.storage.objects("log") if each.name.endswith("-3")).unlink()
        self.ask(member, "backup", "now")
        self.await_problem(member, "revisions 3 to 3")
        subprocess.run([release.with_name("stele"), f"--endpoints={member.address}", "backup",
                        "enable", self.storage.url, "--accept-loss"], check=True, timeout=60)
        member.stop()
        member.binary = self.server
        self.assertNotIn("revisions", self.ask_ok(member.start().ready(), "backup", "now").stderr)
        self.ask_ok(member, "backup", "verify")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
