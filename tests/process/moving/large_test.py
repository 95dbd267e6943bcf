"""The pause of a move with a million keys, and the memory of a large export."""

import hashlib
import os
import subprocess
import time

from etcdctl_cluster import IS_BENCHMARK
from moving_case import Load, Member, MovingTest, Programs, main, start_all, stop_all


def cpu_seconds(member):
    with open(f"/proc/{member.process.pid}/stat", encoding="ascii") as stat:
        fields = stat.read().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def restart(members, start):
    """Stops etcd, starts a server on its data, and returns the pause of writes in seconds."""
    leader = members[0].call("Maintenance", "Status").leader
    last = [member for member in members if member.identity()[1] == leader]
    began = time.monotonic()
    # A leader that stops with its followers waits 7 s for one of them to take over.
    stop_all([member for member in members if member not in last])
    stop_all(last)
    stopped = time.monotonic()
    start_all(members, start)
    members[0].put(b"first write")
    pause = time.monotonic() - began
    print(f"\n{start.__name__}: pause {pause:.1f} s, of which etcd's stop {stopped - began:.1f} s; "
          f"CPU seconds {[cpu_seconds(member) for member in members]}; "
          f"peak MB {[member.peak_kib() // 1000 for member in members]}")
    return pause


class MillionKeysTest(MovingTest):
    def test_the_pause_of_three_members(self):
        members = self.etcd_cluster(3, ["--max-txn-ops=1000", "--heartbeat-interval=100",
                                        "--election-timeout=1000"])
        for batch in range(1000):
            names = [hashlib.sha1(b"%d/%d" % (batch, number)).hexdigest()[:24].encode()
                     for number in range(1000)]
            members[0].call("KV", "Txn", success=[
                {"request_put": {"key": name, "value": os.urandom(256)}} for name in names])
        revision = members[0].revision()
        expected = members[0].hash_kv(revision)
        if IS_BENCHMARK:
            restart(members, Member.start_etcd)
        load = Load(members)
        load.wait_for(300)
        pause = restart(members, Member.start_stele)
        found = members[0].call("KV", "Range", key=b"load/", range_end=b"load0").kvs
        revisions = {kv.key: kv.mod_revision for kv in found}
        self.assertLessEqual(load.finish().items(), revisions.items())
        self.assertEqual({member.hash_kv(revision) for member in members}, {expected})
        if IS_BENCHMARK:
            self.assertLess(pause, 15)


class LargeExportTest(MovingTest):
    def test_memory_and_the_warning_about_the_quota(self):
        (member,) = self.prepare(1, ["--quota-backend-bytes=-1"])
        member.start_stele()
        for number in range(2100):
            member.put(b"%d" % number, bytes(1 << 20))
        self.stele("--endpoints", member.address, "snapshot", "save", self.root / "backup")
        export = subprocess.Popen([Programs.steled.parent / "stele", "snapshot", "export",
                                   self.root / "backup", self.root / "db"], stderr=subprocess.PIPE)
        self.addCleanup(export.kill)
        peak_kilobytes = 0
        while export.poll() is None:
            with open(f"/proc/{export.pid}/status", encoding="ascii") as status:
                for line in status:
                    if line.startswith("VmHWM"):
                        peak_kilobytes = int(line.split()[1])
            time.sleep(0.05)
        print(f"\n{(self.root / 'db').stat().st_size} bytes in {peak_kilobytes // 1000} MB")
        self.assertIn(b"more than etcd's default quota", export.communicate()[1])
        self.assertEqual(export.returncode, 0)
        self.assertTrue(0 < peak_kilobytes < 100_000, peak_kilobytes)


if __name__ == "__main__":
    main()
