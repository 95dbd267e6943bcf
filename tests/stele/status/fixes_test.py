"""Each command that `stele status` suggests works in its situation, and ends the finding.

usage: fixes_test.py --server STELED [TEST...]
"""

import base64
import os
import shutil
import subprocess
import sys
import unittest

from build_options import require_fleet
from fix_case import DECLARED, ROOT, FixCase, commands_in_the_sources, runs, starts_with
from gateway_client import GatewayClient, b64
from members import as_one_cluster, start_all
from secure_members import free_address, variables_in
from shards import ShardLoader

sys.path.append(str(ROOT / "tests/process/cluster"))
import golden_data_test  # noqa: E402

MAKE_ROOM = "stele compaction", "stele defrag --cluster"
DIAGNOSTIC = "stele top", "stele watchers", "stele endpoint hashkv", "stele endpoint health"


def put_noise(member, key="large"):
    value = base64.b64encode(os.urandom(1 << 19)).decode()
    return member.try_call("kv/put", key=b64(key), value=value)


class CoverageTest(FixCase):
    def test_every_printed_command_has_a_test(self):
        printed, starts = set(commands_in_the_sources()), {start for _, start in DECLARED}
        tested = {(each, start) for each in printed for start in starts if starts_with(each, start)}
        self.assertEqual(printed - {each for each, _ in tested}, set(), "no test runs these")
        self.assertEqual(starts - {start for _, start in tested}, set(), "no fix prints these")

    @runs(None, *DIAGNOSTIC)
    def test_commands_that_only_look(self):
        self.plain()
        for command in set(commands_in_the_sources()):
            if command.startswith(DIAGNOSTIC):
                self.follow(command)


class StoreTest(FixCase):
    @runs("store-quota", *MAKE_ROOM)
    def test_history_nearly_fills_the_quota(self):
        self.plain(1, f"--quota-backend-bytes={8 << 20}")
        for _ in range(14):
            self.assertTrue(put_noise(self.first))
        self.follow(self.await_fix("store-quota"))
        self.await_end("store-quota")

    @runs("nospace-alarm", *MAKE_ROOM, "stele alarm disarm")
    def test_the_alarm_with_history_and_after_a_compaction(self):
        self.plain(1, f"--quota-backend-bytes={4 << 20}")
        for is_compacted in False, True:
            self.first.wait_until("was full", lambda: not put_noise(self.first))
            if is_compacted:
                self.follow(self.await_fix("nospace-alarm"), "stele compaction")
            self.follow(self.await_fix("nospace-alarm"))
            self.assertTrue(put_noise(self.first))
            self.await_end("nospace-alarm")

    @runs("nospace-alarm", "stele alarm disarm")
    def test_the_alarm_while_a_member_is_down(self):
        self.first, _, down = sorted(self.plain(3), key=lambda member: not member.leads())
        down.end()
        self.first.call("maintenance/alarm", action="ACTIVATE", alarm="NOSPACE", memberID="7")
        fix = self.await_fix("nospace-alarm")
        self.succeed(fix[fix.index(self.take(fix)[0]):])
        self.await_end("nospace-alarm")

    @runs("quota-refusing", "stele quota list", "stele quota set")
    def test_a_quota_refuses(self):
        self.plain()
        self.succeed("stele quota set --prefix=/jobs/ --keys=1 && stele put /jobs/a 1")
        self.assertIn("quota exceeded", self.shell("stele put /jobs/b 1").stderr)
        self.follow(self.await_fix("quota-refusing"), LIMIT="keys", VALUE=2)
        self.succeed("stele put /jobs/b 1")
        self.await_end("quota-refusing")

    @runs("corrupt-alarm", "stele alarm disarm")
    def test_the_alarm_of_a_replaced_member(self):
        self.plain()
        self.first.call("maintenance/alarm", action="ACTIVATE", alarm="CORRUPT", memberID="7")
        self.follow(self.await_fix("corrupt-alarm"))
        self.await_end("corrupt-alarm")

    @runs("not-finalized", "stele cluster finalize")
    def test_data_of_an_earlier_release(self):
        unpacked = golden_data_test.unpack(golden_data_test.GOLDEN / "with-messages")
        self.addCleanup(shutil.rmtree, unpacked)
        (self.first,) = self.prepare(1, ["--name=golden", "--initial-cluster="])
        self.first.data_dir = unpacked / "data"
        self.first.start().ready()
        self.succeed(f"stele --user={golden_data_test.ROOT} auth disable")
        self.follow(self.await_fix("not-finalized"))
        self.await_end("not-finalized")

    @runs("backup-at-risk", "stele backup now")
    def test_a_wrong_backup_key(self):
        self.plain()
        key = self.root / "key"
        key.write_text("k" * 32)
        self.succeed(f"stele backup enable file://{self.root}/archive --key-file={key} --same-disk")
        key.write_text("x" * 32)
        fix = self.await_fix("backup-at-risk")
        key.write_text("k" * 32)
        self.follow(fix)
        self.await_end("backup-at-risk")


class MembershipTest(FixCase):
    @runs("member-down", "stele member remove")
    @runs("no-quorum", "steled FLAGS --force-new-cluster")
    def test_members_are_lost_in_turn(self):
        first, second, third = sorted(self.plain(3), key=lambda member: not member.leads())
        self.first = first
        third.end()
        self.follow(self.await_fix("member-down"))
        self.await_end("member-down")
        second.end()
        (command,) = self.take(self.await_fix("no-quorum"), FLAGS="")
        first.stop()
        first.start(*command.split()[1:]).ready()
        self.await_end("no-quorum")

    @runs("member-unstarted", "stele member remove")
    def test_a_member_never_starts(self):
        self.plain()
        self.succeed(f"stele member add new --peer-urls={self.prepare(1)[0].peer_url}")
        self.follow(self.await_fix("member-unstarted"))
        self.await_end("member-unstarted")

    @runs("no-spare", "stele member add")
    @runs("replacement-hold", "stele cluster hold --for 0")
    def test_a_spare_is_missing_during_a_hold(self):
        members, (spare,) = self.plain(3), self.prepare(1)
        self.succeed("stele cluster set --voters=3 --replace-after=1h")
        self.succeed("stele cluster hold --for=1h")
        self.follow(self.await_fix("no-spare"), NAME=spare.name, URL=spare.peer_url)
        as_one_cluster([*members, spare])
        spare.state = "existing"
        spare.start().ready()
        self.await_end("no-spare")
        self.follow(self.await_fix("replacement-hold"))
        self.await_end("replacement-hold")


class SecurityTest(FixCase):
    @runs("unprotected", "stele cluster auth on", "stele cluster auth off")
    def test_authentication_is_suggested_only_after_a_promotion(self):
        for choice in "on", "off":
            source = self.source()
            self.init(f"--follow=http://{source.address}")
            self.assertNotIn("cluster auth on", self.await_fix("unprotected"))
            self.first.wait_until("had compared its copy", lambda: "equal_revision" in self.shell(
                "stele follow status -w json").stdout)
            self.succeed("stele follow promote --ignore-clients")
            self.follow(self.await_fix("unprotected"), f"stele cluster auth {choice}")
            self.await_end("unprotected")

    @runs("unprotected", "stele member invite")
    def test_an_unfinished_adoption(self):
        first, *others = members = self.prepare(3)
        for member in members:
            member.address = free_address()  # with room for the ports of a managed member
            member.client = GatewayClient(member.address)
            member.peer_url = f"http://127.0.0.1:{int(member.address.split(':')[1]) + 1}"
            self.observe(member)
        as_one_cluster(members).start()
        first.stop()
        first.start("--adopt", "--init").ready()
        self.variables = variables_in(first.data_dir / "pki/root")
        for member in others:
            flags = self.invited_flags(self.await_fix("unprotected", member.name))
            member.stop()
            member.start(*flags).ready()
        self.await_end("unprotected")

    @runs("client-certificates", "stele cert status", "stele cert renew", "stele cert issue",
          "stele cert forget")
    def test_a_client_certificate_expires(self):
        self.init()
        self.succeed("stele cert issue alice --ttl=10s")
        fix = self.await_fix("client-certificates")
        self.assertIn("alice", self.follow(fix, "stele cert status"))
        self.first.wait_until("expired", lambda: "expired" in self.succeed("stele cert status"))
        self.follow(fix, "stele cert issue", USER="alice")
        self.await_end("client-certificates")
        self.assertIn("Not due", self.follow(fix, "stele cert renew", DIR="alice"))
        self.succeed("stele cert issue bob --ttl=10s")
        self.follow(self.await_fix("client-certificates"), "stele cert forget", USER="bob")
        self.await_end("client-certificates")

    @runs("ca-exposed", "stele cert rotate-ca")
    def test_a_removed_member_had_the_keys(self):
        _, second = self.cluster(2)
        self.succeed(f"stele member remove {self.listed()[second.name]['ID']:x}")
        second.wait_for_exit()
        self.follow(self.await_fix("ca-exposed", second.name))
        self.await_end("ca-exposed")

    @runs("ca-rotation", "stele cert status")
    def test_a_rotation_waits_for_a_client(self):
        self.init()
        self.succeed("stele cert issue alice && stele cert rotate-ca --detach")
        self.assertIn("alice", self.follow(self.await_fix("ca-rotation")))


class SlowTest(FixCase):
    def test_a_task_keeps_failing(self):
        member = self.init("--cert-lifetime=1m")
        blocked = member.data_dir / "pki/peer-ca.crt"
        blocked.unlink()
        blocked.mkdir()
        member.wait_for_log("cannot renew")
        self.assertIn("remove that cause", self.await_fix("task-failing"))
        blocked.rmdir()
        self.await_end("task-failing")

    @runs("follow", "stele follow promote --force", "stele follow finish", "stele follow status")
    def test_a_lost_source_returns_with_more_writes(self):
        source = self.source()
        (follower,) = self.plain(1, f"--follow=http://{source.address}")
        follower.fill("both", 1)
        follower.stop()
        source.fill("only-there", 1)
        source.stop()
        follower.start()
        self.follow(self.await_fix("follow", "cannot reach"))
        self.await_end("follow")
        source.start().ready()
        self.follow(self.await_fix("follow", "are not in this cluster"))
        self.await_end("follow")
        self.first = source
        self.metrics_at = {source: source.address}
        fix = self.await_fix("follow", "has frozen this one")
        self.first = follower
        self.assertIn("promoted", self.follow(fix).lower())

    @runs("follow", "stele follow promote --force")
    def test_the_source_goes_back_in_time(self):
        source = self.source()
        source.stop()
        shutil.copytree(source.data_dir, self.root / "image")
        source.start().ready()
        (follower,) = self.plain(1, f"--follow=http://{source.address}")
        follower.fill("later", 30)
        source.wipe()
        shutil.move(self.root / "image", source.data_dir)
        source.start().ready()
        self.follow(self.await_fix("follow", "restored from a backup"))
        self.await_end("follow")
        self.assertEqual(follower.count("later"), 30)

    @runs("no-spare", "stele member invite")
    @runs("voter-silent", "stele cluster set --replace-after", "stele cluster hold --for 1h",
          "stele cluster hold --for 0", "stele reboot-lock status", "stele reboot-lock unlock")
    def test_each_obstacle_to_a_replacement(self):
        require_fleet()  # for the reboot lock
        _, _, lost = self.cluster(3)
        self.succeed("stele cluster set --voters=3 --replace-after=1h")
        flags = self.invited_flags(self.await_fix("no-spare"))
        self.member(*flags).start().ready()
        self.await_end("no-spare")
        self.succeed("stele cluster set --replace-after=0")
        self.succeed("stele reboot-lock set-max 1 --group=rack2")
        self.succeed(f"stele reboot-lock lock host7 --group=rack2 --member={lost.name}")
        lost.end()
        self.follow(self.await_fix("voter-silent", "replacement is off"))
        fix = self.await_fix("voter-silent", "reboot lock")
        self.assertRegex(self.follow(fix, "stele reboot-lock status"), "(?s)rack2.*host7")
        self.follow(fix, "stele reboot-lock unlock", ID="host7", GROUP="rack2")
        self.follow(self.await_fix("voter-silent", "replaces it in"))
        self.succeed("stele cluster set --replace-after=3s")
        self.follow(self.await_fix("voter-silent", "on hold"))
        self.await_end("voter-silent")

    @runs("set-aside", "stele snapshot save")
    def test_a_member_has_written_alone(self):
        members = self.plain()
        for _ in range(2):
            members.append(self.add(members))
        self.first.fill("old", 10)
        members.stop()
        self.first.wipe()
        self.first.start().fill("alone", 20)
        start_all(members[1:])
        self.first.wait_for_log("quarantine is over")
        (directory,) = self.first.set_aside()
        self.assertIn(str(directory), self.first.log())
        self.follow(self.await_fix("set-aside"), DIR=directory, FILE="saved")
        shutil.rmtree(directory)
        self.await_end("set-aside")

    @runs("disk-full", "stele compaction")
    def test_history_fills_the_disk(self):
        disk = self.root / "disk"
        disk.mkdir()
        if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=400m", "none", disk]).returncode:
            self.skipTest("cannot mount a small disk")
        self.addCleanup(subprocess.run, ["umount", disk], check=True)
        (self.first,) = self.prepare(1, [f"--disk-reserve-bytes={64 << 20}"])
        self.first.data_dir = disk / "data"
        self.first.start().ready()
        self.assertFalse(all(put_noise(self.first) for _ in range(900)))
        self.first.wait_until("was unhealthy", lambda: not self.first.is_healthy())
        self.assertNotEqual(self.shell("stele endpoint health").returncode, 0)
        self.assertEqual(self.shell("stele status").returncode, 1, "it still has a quorum")
        for path in "/readyz", "/health?exclude=NOSPACE":
            self.assertEqual(self.first.client.request("GET", path).status, 200)
        self.follow(self.await_fix("disk-full"))
        self.await_end("disk-full")
        self.first.wait_until("was healthy", self.first.is_healthy)


if __name__ == "__main__":
    FixCase.server = os.path.abspath(sys.argv[2])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2, testLoader=ShardLoader())
