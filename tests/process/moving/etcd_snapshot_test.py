"""The snapshots that etcdctl saves of a member, which both etcd and Stele restore."""

import gzip
import json
import os
import pathlib
import re
import time

from moving_case import MovingTest, enable_auth, main, write_history
from secure_members import Repeater
from waiting import eventually

GOLDEN = pathlib.Path(__file__).resolve().parent / "data/served-0.5.0.db.gz"
ROOT = "--user=root:root's password"


def heap_mebibytes(member):
    status = pathlib.Path(f"/proc/{member.process.pid}/status").read_text()
    return int(re.search(r"RssAnon:\s*(\d+)", status).group(1)) >> 10


class SnapshotCase(MovingTest):
    def ask(self, member, *words):
        member.connect()
        return self.stele("--endpoints", member.address, "--command-timeout=1m", ROOT,
                          *words).stdout

    def source(self):
        (member,) = self.prepare(1)
        enable_auth([member.start_stele()])
        write_history(member, b"a/")
        (self.root / "c.yaml").write_text("".join(f"k{number}: v\n" for number in range(70)))
        self.ask(member, "apply", "-f", self.root / "c.yaml", "--prefix=a/c/", "-m", "the reason")
        self.ask(member, "quota", "set", "--prefix=a/", "--keys=500")
        return member

    def save(self, member, name="db"):
        self.run_program("etcdctl", "--endpoints", member.address, ROOT, "snapshot", "save",
                         self.root / name)
        return self.root / name

    def restore_in_stele(self, snapshot):
        (member,) = self.prepare(1)
        self.stele("snapshot", "restore", snapshot, "--bump-revision=0", f"--name={member.name}",
                   f"--data-dir={member.data_dir}", f"--initial-cluster={member.initial_cluster}",
                   f"--initial-advertise-peer-urls={member.peer_url}")
        member.credentials = ("root", "root's password")
        return member.start_stele()

    def history(self, member):
        return self.ask(member, "history", "--prefix", "a/", "--limit=0", "-wjson",
                        "--show-secrets")

    def expect_whole(self, member, snapshot):
        """Returns the restored etcd."""
        revision = json.loads(self.etcd_snapshot("status", snapshot, "-wjson").stdout)["revision"]
        etcd, stele = self.restore_in_etcd(snapshot), self.restore_in_stele(snapshot)
        etcd.credentials = member.credentials
        expected = (revision, member.hash_kv(revision), member.leases())
        for each in etcd, stele:
            self.assertEqual((each.revision(), each.hash_kv(), each.leases()), expected)
        self.assertIn("the reason", self.ask(stele, "history", "a/c/k9"))
        self.assertEqual(self.history(stele), self.history(member))
        self.assertEqual(self.ask(stele, "quota", "list"), self.ask(member, "quota", "list"))
        eventually(lambda: not list(member.data_dir.glob("member/store/backup-*")))
        return etcd


class SmallTest(SnapshotCase):
    def test_both_restore_it_and_what_etcd_has_changed_counts_as_etcds(self):
        member = self.source()
        # Several steps of the exporter, and several chunks of times.
        for batch in range(60):
            member.call("KV", "Txn", success=[
                {"request_put": {"key": b"b/%d" % number, "value": bytes(10 * batch)}}
                for number in range(128)])
        member.put(b"a/last")
        etcd = self.expect_whole(member, self.save(member))
        etcd.call("KV", "Compact", revision=etcd.put(b"a/new") - 1, physical=True)
        back = self.restore_in_stele(self.save(etcd, "later"))
        self.assertEqual(back.keys(), etcd.keys())
        self.assertNotIn("a/", self.ask(back, "quota", "list"))

    def test_stele_asks_for_its_own_format_unless_the_member_is_told_otherwise(self):
        for flags, is_own in ([], True), (["--snapshot-format=etcd"], False):
            (member,) = self.prepare(1, flags)
            self.stele("--endpoints", member.start_stele().address, "snapshot", "save",
                       self.root / "saved")
            self.assertEqual((self.root / "saved").read_bytes().startswith(b"stele"), is_own)

    def test_the_file_of_release_0_5_0(self):
        if os.environ.get("STELE_REWRITE") == "1" and not GOLDEN.exists():
            GOLDEN.write_bytes(gzip.compress(self.save(self.source()).read_bytes()))
        (self.root / "golden").write_bytes(gzip.decompress(GOLDEN.read_bytes()))
        member = self.restore_in_stele(self.root / "golden")
        self.assertRegex(self.ask(member, "history", "a/c/k9"), r"2026-.* root .*the reason")
        self.assertIn("500", self.ask(member, "quota", "list"))


class GibibyteTest(SnapshotCase):
    def test_under_writes_and_in_bounded_memory(self):
        member = self.source()
        for batch in range(1075):
            member.call("KV", "Txn", success=[
                {"request_put": {"key": b"b/%d/%d" % (batch, number), "value": os.urandom(8000)}}
                for number in range(125)])
        before, began = heap_mebibytes(member), time.monotonic()

        def write(number):
            member.put(b"w/%d" % number)
            return heap_mebibytes(member)
        with Repeater(write, pause=0.005) as writer:
            snapshot = self.save(member)
        print(f"\n{snapshot.stat().st_size >> 20} MiB in {time.monotonic() - began:.1f} s beside "
              f"{len(writer.results)} writes; heap {before} MiB, then {max(writer.results)} MiB")
        self.assertGreater(snapshot.stat().st_size, 1 << 30)
        self.assertLess(max(writer.results), before + 100)
        self.expect_whole(member, snapshot)


if __name__ == "__main__":
    main()
