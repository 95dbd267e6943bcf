"""Options, metrics and outputs that the runbooks of etcd 3.6 rely on. usage: --server STELED"""

import gzip
import json
import os
import subprocess
import sys
import unittest

from command_case import SERVER, CommandCase, main
from members import EARLY_SNAPSHOTS, MembersTest
from waiting import PATIENCE_S, eventually

# Starts the member in its arguments, and prints the source address of its call to a peer.
PEER = """import socket, subprocess, sys
subprocess.run("ip link set lo up; for i in 1 2; do ip address add 192.0.2.$i/32 dev lo; done",
               shell=True, check=True)
with socket.create_server(("192.0.2.2", 2380)) as peer:
    subprocess.Popen(sys.argv[1:])
    print(peer.accept()[1][0])
"""
NAMESPACES = ["unshare", "--net", "--pid", "--fork", "--kill-child"]


class ServerTest(MembersTest):
    server = SERVER

    def test_a_lease_runs_on_after_a_crash_unless_it_was_renewed(self):
        (member,) = self.bootstrap(1, ["--experimental-enable-lease-checkpoint",
                                       "--heartbeat-interval=10", "--election-timeout=50"])

        def left(lease):
            return int(member.call("lease/timetolive", ID=lease)["TTL"])
        for lease in 1, 2:
            member.call("lease/grant", ID=lease, TTL=1000)
        eventually(lambda: left(2) <= 995)
        # This also writes a checkpoint, because the last one has the lease.
        self.stele("--endpoints", member.address, "lease", "keep-alive", "--once",
                   2).check_returncode()
        member.end()
        member.start().ready()
        eventually(lambda: left(2) - left(1) >= 2)

    def test_the_log_is_rotated_and_compressed(self):
        log = self.root / "etcd.log"
        log.write_text("old\n" * (1 << 18))
        log.chmod(0o640)
        self.bootstrap(1, [f"--log-outputs={log},stderr", "--enable-log-rotation",
                           '--log-rotation-config-json={"maxsize": 1, "compress": true}'])
        (rotated,) = self.root.glob("etcd-*")
        self.assertRegex(rotated.name, r"etcd-[\d-]{10}T[\d-]{8}\.\d{3}\.log\.gz")
        self.assertEqual(gzip.decompress(rotated.read_bytes()).count(b"old\n"), 1 << 18)
        self.assertEqual(rotated.stat().st_mode & 0o777, 0o640)
        self.assertIn("ready to serve", log.read_text())

    def test_a_log_file_may_be_given_as_a_url(self):
        urls = f"file://{self.root}/a%20b,file://localhost{self.root}/c"
        self.bootstrap(1, [f"--log-outputs={urls},stderr"])
        for name in "a b", "c":
            self.assertIn("ready to serve", (self.root / name).read_text())

    def test_rotation_creates_the_directory_of_the_log(self):
        log = self.root / "new/etcd.log"
        self.bootstrap(1, [f"--log-outputs={log},stderr", "--enable-log-rotation"])
        self.assertIn("ready to serve", log.read_text())

    @unittest.skipIf(subprocess.run([*NAMESPACES, "true"], check=False).returncode, "needs root")
    def test_peers_are_called_from_the_advertised_address(self):
        for is_on, source in ("true", "192.0.2.1"), ("false", "192.0.2.2"):
            (member,) = self.prepare(1, [f"--feature-gates=SetMemberLocalAddr={is_on}"])
            member.peer_url = "http://192.0.2.1:2380"
            member.initial_cluster = f"{member.name}={member.peer_url},b=http://192.0.2.2:2380"
            done = subprocess.run([*NAMESPACES, sys.executable, "-c", PEER, *member.command()],
                                  env={**os.environ, **member.environment}, capture_output=True,
                                  text=True, timeout=PATIENCE_S, check=False)
            self.assertEqual(done.stdout.strip(), source, done.stderr)

    def test_compactions_and_snapshots_are_counted(self):
        (leader,) = self.bootstrap(1, EARLY_SNAPSHOTS)
        leader.fill("k", 60)
        leader.call("kv/compaction", revision=leader.fill("k", 7), physical=True)
        self.assertEqual(leader.metric("etcd_debugging_mvcc_db_compaction_keys_total"), 7)
        leader.stop()
        leader = self.recover(leader.data_dir)  # whose log does not reach back
        added = self.add([leader])
        self.assertGreater(leader.metric("etcd_debugging_snap_save_total_duration_seconds_sum"), 0)
        self.assertGreater(added.metric("etcd_snap_db_fsync_duration_seconds_sum"), 0)

    def test_the_proxies_point_to_those_of_etcd(self):
        for word in "grpc-proxy", "gateway":
            done = subprocess.run([SERVER, word, "start"], capture_output=True, text=True,
                                  timeout=PATIENCE_S, check=False)
            self.assertIn(f"`etcd {word}` works in front", done.stderr)


class OutputTest(CommandCase):
    def test_one_variable_selects_the_output_of_a_newer_etcdctl(self):
        for key in "aab":
            self.put(key, "")
        self.stele("del", "b")
        self.assertEqual(len(self.stele("endpoint", "status").split(", ")), 10)
        (self.root / "etcdctl").symlink_to(self.binary.parent.resolve() / "stele")
        fields = subprocess.check_output([self.root / "etcdctl", "endpoint", "status", "-wfields"],
                                         env=self.environment, text=True, timeout=60)
        self.assertEqual((fields.count('"DBSizeInUse"'), fields.count('"RaftTerm"')), (1, 1))
        self.environment["STELE_ETCDCTL_OUTPUT"] = "3.6"
        status = self.stele("endpoint", "status").split(", ")
        self.assertEqual((len(status), status[7], status[8]), (16, "2.1 GB", "true"))
        self.assertIn('"DBSizeQuota" : 2147483648', self.stele("endpoint", "status", "-wfields"))
        self.assertTrue(self.stele("endpoint", "hashkv").endswith(", 5\n"))
        self.assertIn("Server version 3.", self.stele("snapshot", "save", self.root / "own"))
        self.stele("snapshot", "export", self.root / "own", self.root / "etcd")
        for name, version in ("own", "3.7.0"), ("etcd", ""):
            status = json.loads(self.stele("snapshot", "status", self.root / name, "-wjson"))
            self.assertEqual((status["totalKey"], status["version"]), (1, version))
        for release, corner in ("3.6", "+-"), ("3.7", "┌─"):
            self.environment["STELE_ETCDCTL_OUTPUT"] = release
            self.assertEqual(self.stele("member", "list", "-wtable")[:2], corner)
        self.environment["STELE_ETCDCTL_OUTPUT"] = "new"
        self.assertIn("3.6 or 3.7", self.stele("member", "list", code=128))


if __name__ == "__main__":
    main()
