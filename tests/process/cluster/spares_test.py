"""Spares, and the replacement of silent voters.

usage: spares_test.py --server STELED [TEST...]
"""

import json
import os
import re
import sys
import time
import unittest

from secure_members import Repeater, SecureTest

PERIOD_S = 3


class SparesTest(SecureTest):
    def start_cluster(self, *spare_flags):
        """Three voters in zone a, and one spare for each flag."""
        self.init("--zone=a")
        self.stele("cluster", "set", "--voters=3", f"--replace-after={PERIOD_S}s")
        flags = ["--zone=a", "--zone=a", *spare_flags]
        members = [self.first, *(self.joiner(None, flag).start().ready() for flag in flags)]
        self.first.wait_until("knew all", lambda: len(members) ==
                              (self.first.root_files / "endpoints").read_text().count("https"))
        return members

    def voters(self):
        shown = self.run_client("stele", "cluster", "show", "-w", "json")
        members = json.loads(shown.stdout)["members"] if shown.returncode == 0 else []
        return sorted(each["name"] for each in members if each["role"] == "voter")

    def status(self):
        return self.run_client("stele", "status", "--dial-timeout=1s").stdout

    def await_status(self, text):
        self.first.wait_until(f"status said '{text}'", lambda: text in self.status())

    def await_voters(self, *members):
        names = sorted(each.name for each in members)
        members[-1].wait_until(f"had the voters {names}", lambda: self.voters() == names)

    def test_two_voters_are_lost_in_turn_and_one_returns(self):
        first, second, third, spare = self.start_cluster("--zone=b")
        self.stele("cluster", "set", "--replace-after=10m")

        def write(number):
            return self.run_client("stele", "put", f"w/{number}", "x",
                                   "--command-timeout=2s").returncode == 0

        with Repeater(write, 0.02) as writes:
            first.wait_until("had writes", lambda: sum(writes.results) > 5)
            self.first = third  # the replacement revokes the first member's pki/root
            first.end()
            self.await_status(f"{spare.name} replaces it in 10m")
            self.assertRegex(self.status(), rf"{spare.name} .* spare ")
            self.stele("cluster", "set", f"--replace-after={PERIOD_S}s")
            self.await_voters(second, third, spare)
            self.await_status("there is no healthy spare")
            second.end()
            count = sum(writes.results)
            spare.wait_until("wrote again", lambda: sum(writes.results) > count + 5)
        stored = self.stele("get", "--prefix", "w/", "--keys-only").split()
        acknowledged = {f"w/{number}" for number, is_ok in enumerate(writes.results) if is_ok}
        self.assertEqual(acknowledged - set(stored), set())
        print(f"{len(acknowledged)} of {len(writes.results)} writes acknowledged")
        self.assertIn(f"'{first.name}', which was silent for", second.log() + third.log())
        self.assertEqual(len(self.voters()), 3)

        self.await_status("had the keys of the CAs")
        first.start().ready()
        self.assertTrue((first.data_dir / "member/replaced/wal").is_dir())
        self.await_voters(first, third, spare)
        self.assertNotRegex(self.status(), f"keys of the CAs.*{first.name}")
        self.stele("get", "w/0", files=first.root_files)
        self.stele("snapshot", "save", "--data-dir", first.data_dir / "member/replaced", "saved")
        self.assertEqual(self.stele("get", "--prefix", "w/", "--keys-only",
                                    f"--endpoints={first.address}").split(), stored)

    def test_a_rolling_restart_replaces_nobody(self):
        members = self.start_cluster("--zone=b")
        before = self.listed()
        for member in members:
            member.stop()
            member.start().ready()
        until = time.monotonic() + PERIOD_S + 3
        while time.monotonic() < until:
            self.assertEqual(self.listed(), before)
            time.sleep(0.5)
        # The operator's removal is final, and a spare fills the gap.
        self.stele("member", "remove", f"{before[members[2].name]['ID']:x}")
        self.assertEqual(members[2].wait_for_exit(), 3)
        self.assertEqual(members[2].start().wait_for_exit(), 3)
        self.await_voters(*members[:2], members[3])

    def test_holds_the_reboot_lock_and_zones(self):
        first, second, third, _, neighbour = self.start_cluster("--zone=b", "--zone=a")
        self.stele("reboot-lock", "lock", "host", f"--member={third.name}")
        self.stele("cluster", "hold", "--for=1h")
        third.end()
        first.wait_until("held beyond the period", lambda: re.search(
            rf"silent for ([{PERIOD_S + 1}-9]|\d\d)s; replacement is on hold", self.status()))
        self.stele("cluster", "hold", "--for=0")
        self.await_status("holds the reboot lock")
        self.assertIn(third.name, self.voters())
        self.stele("reboot-lock", "unlock", "host")
        self.await_voters(first, second, neighbour)

    def test_a_member_that_never_leads(self):
        first = self.init("--never-lead")
        second = self.joiner().start().ready()
        third = self.joiner().start().ready()
        first.wait_for_log("--never-lead: transferring leadership")
        first.wait_until("was marked", lambda: " no\n" in self.stele("cluster", "show"))
        self.assertIn("--never-lead", self.stele(
            "move-leader", f"{self.listed()[first.name]['ID']:x}",
            f"--endpoints={second.address},{third.address}", code=1))

    def test_a_removed_leader_passes_over_the_members_that_never_lead(self):
        first = self.init()
        others = [self.joiner(None, "--never-lead").start().ready() for _ in range(3)]
        last = self.joiner().start().ready()
        self.await_voters(first, *others, last)
        first.wait_until("were marked", lambda: self.stele("cluster", "show").count(" no\n") == 3)
        ids = {name: f"{member['ID']:x}" for name, member in self.listed().items()}
        self.stele("member", "remove", ids[first.name], files=last.root_files)
        self.assertIn(f"transferring leadership to member {ids[last.name]}", first.log())


if __name__ == "__main__":
    SecureTest.server = os.path.abspath(sys.argv[2])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
