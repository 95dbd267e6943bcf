"""A member uses all the disk space that its user may use, and names what is short.

usage: usable_space_test.py --server STELED [TEST...]
"""

import base64
import contextlib
import itertools
import os
import pathlib
import signal
import subprocess
import sys
import unittest

from members import MembersTest, start_all

MIB = 1 << 20
NOBODY = 65534
NO_SPACE = "etcdserver: mvcc: database space exceeded"


def as_user(user, *groups):
    return ["setpriv", f"--reuid={user}", f"--regid={user}", "--pdeathsig=KILL",
            f"--groups={','.join(map(str, groups))}" if groups else "--clear-groups"]


def put(member, key, size=1):
    """Returns the error's text, or None."""
    request = {"key": base64.b64encode(key.encode()).decode(),
               "value": base64.b64encode(os.urandom(size)).decode()}
    response = member.client.post("/v3/kv/put", request)
    return None if response.status == 200 else response.body["message"]


class DiskCase(MembersTest):
    server = sys.argv[2]

    def mount(self, *words):
        self.disk = self.root / "disk"
        self.disk.mkdir()
        if subprocess.run(["mount", *words, self.disk], check=False).returncode:
            self.skipTest("cannot mount a small disk")
        self.addCleanup(subprocess.run, ["umount", self.disk], check=True)

    def status(self, member):
        return self.stele(f"--endpoints={member.address}", "status").stdout


class ReservedBlocksTest(DiskCase):
    def start(self, wrapper=(), owner=0, options="defaults"):
        """Starts a member on an ext4 of 1 GiB, of which 40 % are reserved."""
        image = self.root / "image"
        subprocess.run(["mkfs.ext4", "-q", "-m", "40", image, "1g"], check=True,
                       stdout=subprocess.DEVNULL)
        self.mount("-o", f"loop,{options}", image)
        self.root.chmod(0o755)
        self.disk.chmod(0o777)
        # Another user may be unable to reach the build directory.
        program = self.root / "steled"
        program.touch()
        subprocess.run(["mount", "--bind", self.server, program], check=True)
        self.addCleanup(subprocess.run, ["umount", program], check=True)
        (member,) = self.prepare(1, binary=program)
        member.data_dir = self.disk / "data"
        member.data_dir.mkdir(mode=0o700)
        os.chown(member.data_dir, owner, owner)
        member.wrap = lambda command: [*wrapper, *command]
        start_all([member])
        return member

    def fill_as_another_user(self, leaving):
        disk = os.statvfs(self.disk)
        size = disk.f_bavail * disk.f_frsize - (leaving or 4 * MIB)
        rest = "" if leaving else "; cat /dev/zero >>logs"
        subprocess.run([*as_user(NOBODY), "sh", "-c", f"fallocate -l {size} logs{rest}"],
                       cwd=self.disk, check=False, stderr=subprocess.DEVNULL)

    def free_mib(self, member):
        return int(member.call("stele/report").get("disk_free_bytes", 0)) // MIB

    def expect_writes(self, member, leaving):
        before = self.free_mib(member)
        self.fill_as_another_user(leaving)
        member.wait_until("measured the disk", lambda: self.free_mib(member) < before - 100)
        self.assertAlmostEqual(self.free_mib(member), 410, delta=20)
        # More than a WAL segment, and a flush.
        self.assertEqual([put(member, f"k{n}", MIB) for n in range(70)], [None] * 70)
        member.flush()
        self.assertNotIn("the disk is", member.log())

    def expect_refusal(self, member):
        self.fill_as_another_user(leaving=0)
        # The member may have last measured the disk while its last 4 MiB were being filled.
        member.wait_until("found the disk full", lambda: self.free_mib(member) == 0)
        member.wait_until("refused a put", lambda: put(member, "k") == NO_SPACE)

    def test_root_writes_when_other_users_cannot(self):
        self.expect_writes(self.start(), leaving=0)

    def test_root_writes_when_other_users_have_little_left(self):
        self.expect_writes(self.start(), leaving=2 * MIB)

    def test_the_reserved_group_writes(self):
        self.expect_writes(self.start(as_user(1234, 77), 1234, "resgid=77"), leaving=2 * MIB)

    def test_another_user_does_not_count_on_the_reserved_blocks(self):
        self.expect_refusal(self.start(as_user(1234), 1234))

    def test_root_of_a_user_namespace_does_not_either(self):
        self.expect_refusal(self.start([*as_user(1234), "unshare", "--map-root-user"], 1234))


class InodesTest(DiskCase):
    def setUp(self):
        super().setUp()
        self.mount("-t", "tmpfs", "-o", "size=1g,nr_inodes=300", "none")
        self.numbers = itertools.count()

    def start(self, count=1, flags=()):
        members = self.prepare(count, flags)
        members[0].data_dir = self.disk / "data"
        start_all(members)
        self.use_up_inodes()
        members[0].wait_for_log("running out of inodes")
        return members

    def use_up_inodes(self):
        with contextlib.suppress(OSError):
            for number in self.numbers:
                (self.disk / f"small-{number}").touch()

    def free_inodes(self):
        for path in pathlib.Path(self.disk).glob("small-*"):
            path.unlink()

    def write_until_refused(self, member):
        errors = (put(member, f"large/{n}", MIB) for n in range(500))
        return next(filter(None, errors))

    def test_writes_go_on_until_a_file_is_needed_and_reads_after_that(self):
        (member,) = self.start()
        self.assertEqual([put(member, f"k/{n}") for n in range(20)], [None] * 20)
        self.assertIn("running out of inodes", self.status(member))
        self.assertEqual(self.write_until_refused(member),
                         NO_SPACE + ": the member's disk has run out of inodes")
        member.wait_for_log("has run out of inodes")
        self.assertEqual(member.count("k"), 20)
        self.free_inodes()
        member.wait_until("took a put", lambda: put(member, "k/20") is None)
        member.wait_until("was healthy", lambda: "inodes" not in self.status(member))
        self.assertNotIn("starting over", member.log())

    def test_a_member_stops_while_its_flush_waits_and_starts_when_there_are_inodes(self):
        (member,) = self.start()
        self.write_until_refused(member)
        count = member.count("large")
        member.stop()
        self.assertEqual(member.process.returncode, -signal.SIGTERM)
        self.use_up_inodes()
        member.start().wait_for_log("running out of inodes")
        self.free_inodes()
        self.assertEqual(member.ready().count("large"), count)

    def test_renewals_go_on_at_a_member_that_waits_for_an_inode(self):
        full, other, _ = self.start(3)
        lease = other.call("lease/grant", TTL=600)["ID"]
        full.wait_until("left service", lambda: [put(other, "large", MIB) for _ in range(8)]
                        and "out of service" in full.log())
        full.wait_until("renewed", lambda: "TTL" in full.client.post(
            "/v3/lease/keepalive", {"ID": lease},
            {"Grpc-Metadata-Hasleader": "true"}).body.get("result", {}))

    def test_a_member_survives_the_restart_of_another(self):
        """That changes its boot record."""
        members = self.start(3, [f"--disk-reserve-bytes={8 * MIB}"])
        members[1].restart()
        members[0].fill("k", 3)
        self.assertFalse(members[0].has_exited())


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:], verbosity=2)
