"""From etcd to Stele, and through `stele snapshot export` back to a real etcd."""

from moving_case import EVERYTHING, MovingTest, enable_auth, main, stop_all, write_history
from wire_client import WireClient, failure_of


class ExportTest(MovingTest):
    def export(self, member, *flags):
        self.stele("--endpoints", member.address, *flags, "snapshot", "save", self.root / "backup")
        done = self.stele("snapshot", "export", self.root / "backup", self.root / "db")
        self.assertEqual(done.stdout,
                         f"Revision {member.revision()} exported to {self.root / 'db'}\n")
        self.assertRegex(done.stderr, r"\ARestore it .* --initial-cluster-token=export-\d+.*\n\Z")
        self.etcd_snapshot("status", self.root / "db")  # runs bbolt's consistency check
        etcd = self.restore_in_etcd(self.root / "db")
        etcd.credentials = member.credentials
        return etcd

    def test_round_trip(self):
        (member,) = self.etcd_cluster(1)
        write_history(member, b"a/")
        enable_auth([member])
        stop_all([member])
        member.start_stele()
        write_history(member, b"b/")
        # Enough for a tree of three levels.
        for batch in range(8):
            member.call("KV", "Txn", success=[
                {"request_put": {"key": b"c/%d/%d" % (batch, number), "value": b"x" * 1500}}
                for number in range(64)])
        member.call("Auth", "UserAdd", name="bob", password="bob's password")
        member.call("Auth", "UserGrantRole", user="bob", role="alice")
        etcd = self.export(member, "--user", "root:root's password")

        compacted = member.hash_kv()[1]
        for read in (lambda each: each.hash_kv(), lambda each: each.revision(),
                     lambda each: each.leases(), lambda each: each.keys(),
                     lambda each: each.keys(revision=compacted + 2),
                     lambda each: failure_of(lambda: each.keys(revision=compacted - 1))):
            self.assertEqual(read(etcd), read(member))
        for user in ("alice", "bob"):
            client = WireClient(etcd.address)
            self.addCleanup(client.close)
            self.assertIsNotNone(failure_of(lambda: client.login(user, "wrong")))
            client.login(user, f"{user}'s password")
            self.assertEqual(client.range(b"a/leased").count, 1)
            self.assertEqual(failure_of(lambda: client.range(b"b/1"))[0], "PERMISSION_DENIED")

        for each in (etcd, member):
            each.call("KV", "DeleteRange", key=b"c/1", range_end=b"c/7/5")
            for lease in sorted(each.leases()):
                each.call("Lease", "LeaseRevoke", ID=lease)
            each.call("KV", "Compact", revision=each.put(b"new"), physical=True)
            each.call("Maintenance", "Defragment")
            each.put(b"newer")
        self.assertEqual((etcd.keys(), etcd.hash_kv()), (member.keys(), member.hash_kv()))

    def test_a_store_without_keys_keeps_its_revision_and_alarm(self):
        (member,) = self.prepare(1)
        member.start_stele().put(b"key")
        deleted = member.call("KV", "DeleteRange", **EVERYTHING).header.revision
        member.call("KV", "Compact", revision=deleted, physical=True)
        member.call("Maintenance", "Alarm", action="ACTIVATE", memberID=7, alarm="NOSPACE")
        etcd = self.export(member)
        self.assertEqual((etcd.revision(), etcd.keys()), (deleted, []))
        self.assertEqual(len(etcd.call("Maintenance", "Alarm", action="DEACTIVATE", memberID=7,
                                       alarm="NOSPACE").alarms), 1)
        self.assertEqual(etcd.put(b"key"), deleted + 1)

        backup, other = self.root / "backup", self.root / "other"
        intact = backup.read_bytes()
        self.assertIn("would overwrite the backup",
                      self.stele("snapshot", "export", backup, backup, code=128).stderr)
        self.assertIn("is a snapshot of etcd already",
                      self.stele("snapshot", "export", self.root / "db", other, code=1).stderr)
        self.assertEqual(backup.read_bytes(), intact)
        backup.write_bytes(intact[:-1000])
        self.stele("snapshot", "export", backup, other, code=1)
        self.assertEqual(list(self.root.glob("other*")), [])


if __name__ == "__main__":
    main()
