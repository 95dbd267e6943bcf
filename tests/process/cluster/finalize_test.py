"""An upgrade can be taken back until `stele cluster finalize`.

usage: finalize_test.py --server STELED [--release STELED_OF_THE_PREVIOUS_RELEASE] [TEST...]
"""

import argparse
import re
import shutil
import sys
import unittest

import golden_data_test
from members import EARLY_SNAPSHOTS, MembersTest, as_one_cluster, start_all, upgrade
from gateway_client import b64
from tls_certificates import Authority
from upgrade_test import Writers

RELEASE = None
REMINDER = "stele cluster finalize"
COMPRESSIBLE = "x" * 100_000


class FinalizeCase(MembersTest):
    def ask(self, member, *words, code=0):
        done = self.stele(f"--endpoints={member.address}", *words)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr


class OneProgramTest(FinalizeCase):
    def test_a_new_cluster_starts_finalized(self):
        members = self.bootstrap(3)
        self.assertEqual([each.metric("stele_upgrade_finalized") for each in members], 3 * [1])
        self.assertNotIn(REMINDER, self.ask(members[0], "status"))
        self.ask(members[0], "cluster", "finalize")

    def test_data_of_the_previous_release_waits_for_root(self):
        unpacked = golden_data_test.unpack(golden_data_test.GOLDEN / "with-messages")
        self.addCleanup(shutil.rmtree, unpacked)
        member = self.recover(unpacked / "data")
        login = member.call("auth/authenticate", name="root", password="secret")
        member.client.fields["Authorization"] = login["token"]
        gated = {"name": b64("pki/revoked/none"), "remove": True}
        self.assertIn(REMINDER, member.client.post("/v3/stele/change-setting", gated).text)
        self.ask(member, "--user=alice:secret", "cluster", "finalize", code=1)
        self.assertIn(REMINDER, self.ask(member, "--user=root:secret", "status"))
        self.assertIn("can go back to 0.3.0", self.ask(member, "--user=root:secret", "status"))
        self.ask(member, "--user=root:secret", "cluster", "finalize")
        self.assertNotIn(REMINDER, self.ask(member, "--user=root:secret", "status"))
        self.assertEqual(member.client.post("/v3/stele/change-setting", gated).status, 200)
        # Without the WAL, as an older release sees the store when it checks the format.
        member.end()
        copy = self.recover(member.data_dir / "member/store")
        copy.call("auth/authenticate", name="root", password="secret")
        self.assertEqual(copy.metric("stele_upgrade_finalized"), 1)

    def test_data_of_0_6_0_keeps_its_features_and_is_compressed_once_finalized(self):
        unpacked = golden_data_test.unpack(golden_data_test.GOLDEN / "finalized")
        self.addCleanup(shutil.rmtree, unpacked)
        member = self.recover(unpacked / "data")
        login = member.call("auth/authenticate", name="root", password="secret")
        member.client.fields["Authorization"] = login["token"]

        def logs_plainly(value):
            member.call("kv/txn", success=[{"request_put": {"key": b64("k"), "value": b64(value)}}])
            self.assertEqual(member.call("kv/range", key=b64("k"))["kvs"][0]["value"], b64(value))
            member.wait_until_synced()
            return any(value.encode() in segment.read_bytes()
                       for segment in member.data_dir.glob("member/wal/*.wal"))

        self.assertTrue(logs_plainly("a" * 2000))
        member.call("stele/change-setting", name=b64("pki/revoked/none"), remove=True)
        self.assertIn("can go back to 0.6.0", self.ask(member, "--user=root:secret", "status"))
        self.assertIn("Release 0.7.0 and earlier",
                      self.ask(member, "--user=root:secret", "cluster", "finalize"))
        self.assertFalse(logs_plainly("b" * 2000))


class TwoReleasesTest(FinalizeCase):
    def roll(self, members, binary, writers):
        for number, member in enumerate(members):
            writers.wait_for_more(member)
            self.use_features(member)
            member.end() if number == 1 else member.stop()
            writers.wait_for_more(member)
            member.binary = binary
            start_all([member])

    def use_features(self, member):
        keys = self.root / "keys.json"
        revision = member.fill("overwritten", 10)
        keys.write_text(f'{{"revision": {revision}, "large": "{revision} {COMPRESSIBLE}"}}')
        self.ask(member, "apply", "-f", keys, "--prefix=applied/", "-m", "a reason")
        self.ask(member, "quota", "set", "--prefix=old/", "--keys=10", "--warn-only")
        self.ask(member, "compaction", "--physical", revision)
        self.ask(member, "defrag", "--command-timeout=30s")

    def test_the_previous_release_refuses_finalized_data_also_after_a_crash(self):
        (member,) = self.bootstrap(1, (), RELEASE)
        upgrade([member], self.server)
        self.ask(member, "cluster", "finalize")
        member.end()
        member.binary = RELEASE
        member.start()
        self.assertEqual(member.process.wait(10), 1)
        self.assertIn("format version 7", member.log_path.read_text())

    def test_up_and_back_and_up_again_under_writes(self):
        members = self.bootstrap(3, EARLY_SNAPSHOTS, RELEASE)
        writers = Writers(members)
        self.addCleanup(writers.stop)
        self.roll(members[:2], self.server, writers)
        for member in members:
            self.assertIn("upgrade all", self.ask(member, "cluster", "finalize", code=1))
        self.roll(members[2:], self.server, writers)
        self.assertIn(REMINDER, self.ask(members[0], "status"))
        self.roll(members, RELEASE, writers)
        self.roll(members, self.server, writers)
        self.ask(members[0], "cluster", "finalize")
        writers.wait_for_more(members[0])
        writers.stop()
        for member in members:
            found = member.call("kv/range", key=b64("old/"), range_end=b64("old0"))["kvs"]
            self.assertEqual(writers.acknowledged - {kv["value"] for kv in found}, set())
            self.assertNotRegex(member.log_path.read_text(), "quarantine|history conflict")
        print(f"{len(writers.acknowledged)} writes acknowledged, 0 lost")
        members[0].stop()
        members[0].binary = RELEASE
        members[0].start()
        self.assertEqual(members[0].wait_for_exit(), 1)
        self.assertIn("format version 7", members[0].log())
        members[0].binary = self.server
        start_all(members[:1])

    def test_it_names_a_member_whose_certificate_would_be_refused(self):
        authority = Authority(self.root, "peers")
        good = authority.issue("good", "good")
        foreign = authority.issue("foreign", "foreign", names="DNS:other.test")
        members = self.prepare(3, [f"--peer-trusted-ca-file={authority.certificate}",
                                   f"--peer-cert-file={good.certificate}",
                                   f"--peer-key-file={good.key}"], RELEASE)
        for member in members:
            member.peer_url = member.peer_url.replace("http:", "https:")
        first, _, odd = members
        odd.flags += [f"--peer-client-cert-file={foreign.certificate}",
                      f"--peer-client-key-file={foreign.key}"]
        as_one_cluster(members).start()
        upgrade(members, self.server)
        first.wait_for_log("replace it before `stele cluster finalize`")
        odd.fill("key", 1)
        self.assertRegex(self.ask(first, "cluster", "finalize", code=1),
                         f"{first.name}: the certificate of 'foreign' .* member {odd.name}")
        odd.stop()
        odd.flags = [flag for flag in odd.flags if "--peer-client-" not in flag]
        start_all([odd])
        self.ask(first, "cluster", "finalize")
        odd.stop()
        odd.start(f"--peer-client-cert-file={foreign.certificate}",
                  f"--peer-client-key-file={foreign.key}")
        first.wait_until("refused it", lambda: re.search("refusing .*'foreign'", first.log()))

    def test_a_member_that_missed_the_finalization_cannot_go_back(self):
        members = self.bootstrap(3, [], RELEASE)
        upgrade(members, self.server)
        first, _, late = members
        late.stop()
        first.fill("key", 1)
        self.assertIn("is down", self.ask(first, "cluster", "finalize", code=1))
        self.ask(first, "cluster", "finalize", "--force")
        late.binary = RELEASE
        late.start()
        first.wait_for_log("its release is older")
        late.wait_for_log("waiting for other members")
        first.wait_until("counted two", lambda: "cannot lose a member" in self.stele(
            f"--endpoints={first.address}", "status").stdout)
        late.stop()
        late.binary = self.server
        late.start()
        self.assertEqual(late.count("key"), 1)


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("--server", required=True)
    parser.add_argument("--release")
    arguments, rest = parser.parse_known_args()
    MembersTest.server, RELEASE = arguments.server, arguments.release
    unittest.main(argv=[sys.argv[0], *rest])
