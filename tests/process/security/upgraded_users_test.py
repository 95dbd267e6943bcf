"""Users of a secure cluster whose upgrade from the last release is not finalized yet.

usage: upgraded_users_test.py --release STELED --server STELED"""

import sys
import unittest

from secure_members import SecureTest


class UpgradedUsersTest(SecureTest):
    def test_a_new_user_does_not_get_the_certificates_of_a_deleted_one(self):
        member = self.member("--init")
        member.binary = self.release
        self.first = member.start().ready()
        self.stele("cert", "issue", "bob", "--role=root")
        member.stop()
        member.binary = self.server
        member.start().ready()
        self.stele("user", "delete", "bob")
        self.assertIn("cert revoke --all-of",
                      self.stele("user", "add", "bob", "--no-password", code=1))
        self.stele("cert", "revoke", "--all-of", "bob")
        self.stele("user", "add", "bob", "--no-password")
        self.stele("user", "grant-role", "bob", "root")
        self.assertNotEqual(
            self.run_client("stele", "get", "k", files=self.root / "bob").returncode, 0)


if __name__ == "__main__":
    UpgradedUsersTest.release, SecureTest.server = sys.argv[2], sys.argv[4]
    unittest.main(argv=sys.argv[:1])
