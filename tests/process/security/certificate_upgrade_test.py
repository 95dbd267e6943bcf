"""Certificates of release 0.3.0 through an upgrade, the way back, and `stele cluster finalize`.

usage: certificate_upgrade_test.py STELED_OF_THE_RELEASE --server STELED
"""

import os
import pathlib
import shutil
import sys
import unittest

from secure_clients import SecureClientsTest

RELEASE = pathlib.Path(sys.argv[1]).resolve().parent


class CertificateUpgradeTest(SecureClientsTest):
    def restart_as(self, binary):
        self.first.stop()
        self.first.binary = binary
        self.first.start().ready()

    def old_stele(self, *words, files=None):
        done = self.run_client(RELEASE / "stele", *words, files=files)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def test_up_back_and_up(self):
        self.first = self.member("--init")
        self.restart_as(RELEASE / "steled")
        self.old_stele("cert", "issue", "alice", "--role=root")
        alice = self.root / "alice"
        key = (alice / "client.key").read_text()
        for _ in "old", "new":
            self.assertIn("cluster finalize", self.stele("cert", "revoke", alice, code=1))
            self.restart_as(self.server)
        self.make_certificates_due()
        self.assertIn("Renewed", self.stele("cert", "renew", alice))
        self.finish_rotation()
        self.assertEqual((alice / "client.key").read_text(), key)

        self.restart_as(RELEASE / "steled")
        self.make_certificates_due()
        self.assertIn("Renewed", self.stele("cert", "renew", alice))
        self.finish_rotation()
        self.old_stele("put", "k", "v", files=alice)
        self.old_stele("cert", "issue", "bob", "--role=root", "--out=lost")
        lost = self.root / "lost"
        copy = shutil.copytree(alice, self.root / "copy")

        self.restart_as(self.server)
        self.stele("user", "delete", "bob")
        for verb in "forget", "issue":
            self.assertIn("cluster finalize", self.stele("cert", verb, "bob", code=1))
        self.stele("cluster", "finalize")
        self.make_certificates_due()
        self.expect_in(self.issue("bob", "bob"))
        self.expect_revoked(lost)
        self.stele("cert", "renew", alice)
        self.assertNotEqual((alice / "client.key").read_text(), key)
        self.assertIn("Not due", self.old_stele("cert", "renew", alice))
        original = shutil.copytree(copy, self.root / "original")
        self.assertIn("Renewed", self.old_stele("cert", "renew", copy))
        for files in alice, copy, original:
            self.old_stele("put", "k", "v", files=files)
        self.stele("cert", "revoke", original)
        for files in alice, copy, original:
            self.expect_revoked(files)


if __name__ == "__main__":
    if not (RELEASE / "stele").exists():
        print("skipped: needs release 0.3.0 from ./dev test --long")
        sys.exit(77)
    SecureClientsTest.server = os.path.abspath(sys.argv[3])
    unittest.main(argv=sys.argv[:1], verbosity=2)
