"""Errors lead a newcomer through the three jobs on a secure cluster. usage: --server STELED"""

import pathlib
import re
import shlex
import sys
import unittest

from members import MembersTest
from secure_members import SecureTest


class NewcomerTest(SecureTest):
    def test_each_refusal_names_the_grants_that_end_it(self):
        self.init()
        for command in re.findall("`stele (.*?)`", self.stele("cert", "issue", "app")):
            self.stele(*command.split())
        for job in ("elect boss --ttl=10s -- true", "lock 'a b' true",
                    "service list", "service register web 127.0.0.1:80 -- true",
                    "exec --prefix=/shop/ -- true"):
            self.stele("put", "/shop/pool", "20")
            refusal = self.stele(*shlex.split(job), files=self.root / "app", code=1)
            for grant in re.findall("stele (role grant-permission .*)", refusal):
                self.stele(*shlex.split(grant))
            self.stele(*shlex.split(job), files=self.root / "app")

    def test_a_plain_client_is_told_of_tls(self):
        done = MembersTest.stele(self, f"--endpoints={self.init().address}", "get", "k")
        self.assertIn("pki/root/env", done.stderr)

    def test_a_member_that_waits_for_a_quorum_is_no_certificate_problem(self):
        for member in self.cluster(2):
            member.end()
        self.first.start().wait_for_log("waiting for other members")
        self.assertRegex(self.stele("status", code=2), "(?s)no member answers.*start a majority")


if __name__ == "__main__":
    MembersTest.server = pathlib.Path(sys.argv[-1]).absolute()
    unittest.main(argv=sys.argv[:-2])
