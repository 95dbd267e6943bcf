"""Archives that the first program of each format wrote can still be restored.

STELE_REWRITE=1 writes those that are missing.
usage: golden_test.py --server STELED
"""

import os
import pathlib
import sys
import tarfile
import unittest

from archive_case import ArchiveCase, compact, contents, put
from gateway_client import b64
from storages import Directory

GOLDEN = pathlib.Path(__file__).with_name("golden")
KEY = "the key of the golden archive, which protects nothing\n"


class GoldenTest(ArchiveCase):
    large = None

    def write(self, path, flags):
        (member,) = self.bootstrap(1)
        put(member, "in the checkpoint", "1")
        self.enable(member, *flags)
        member.call("lease/grant", ID=7, TTL=600)
        member.call("kv/put", key=b64("leased"), value=b64("2"), lease=7)
        member.call("auth/role/add", name="role")
        if self.large:
            put_large = {"key": b64("large"), "value": b64(self.large["large"])}
            member.call("kv/txn", success=[{"request_put": put_large}])
        self.await_archived(member)
        put(member, "in the checkpoint", "3")
        compact(member)
        member.stop()
        with tarfile.open(path, "w:gz") as archive:
            archive.add(self.storage.path, "archive")

    def check(self, name, flags):
        self.use(Directory(self.root))
        if os.environ.get("STELE_REWRITE") == "1" and not (GOLDEN / name).exists():
            return self.write(GOLDEN / name, flags)
        with tarfile.open(GOLDEN / name) as archive:
            archive.extractall(self.root)
        self.run_ok("backup", "verify", "--all", self.storage.url, *flags)
        flags = [*flags, "--archive-id", self.storage.objects("checkpoints")[0].parts[-3]]
        self.assertEqual(contents(self.restore("--to=2", *flags)), {"in the checkpoint": "1"})
        latest = self.restore(*flags)
        self.assertEqual(contents(latest),
                         {"in the checkpoint": "3", "leased": "2", **(self.large or {})})
        self.assertEqual(latest.call("lease/leases")["leases"], [{"ID": "7"}])
        return self.assertEqual(latest.call("auth/role/list")["roles"], ["role"])

    def test_format_1(self):
        self.check("format1.tar.gz", [])

    def test_format_1_encrypted(self):
        (self.root / "key").write_text(KEY)
        self.check("format1_encrypted.tar.gz", [f"--key-file={self.root}/key"])

    def test_a_compressed_transaction(self):
        self.large = {"large": "compressed " * 100}
        self.check("packed_txn.tar.gz", [])

    def test_a_promise(self):
        self.check("promise.tar.gz", [])
        self.storage.objects("log")[-1].unlink()
        self.assert_fails(self.at_url("verify"), "lacks entries")

    def test_format_2(self):
        (self.root / "key").write_text(KEY)
        self.check("format2.tar.gz", [f"--key-file={self.root}/key"])
        self.assertIn(b"stele archive 2", self.storage.objects("chunks")[0].read_bytes())


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
