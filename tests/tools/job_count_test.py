"""tools/dev/job_count on a simulated machine with 64 CPUs and 256 GiB."""

import os
import pathlib
import subprocess
import tempfile
import unittest

JOB_COUNT = pathlib.Path(__file__).resolve().parents[2] / "tools/dev/job_count"
GIB = 1 << 30
V1 = "4:memory:/box\n2:cpu,cpuacct:/box\n0::/"


def jobs(membership, cgroup_files, *options, available=256 * GIB):
    files = {"proc/meminfo": f"MemAvailable:   {available // 1024} kB",
             "proc/self/cgroup": membership, "bin/nproc": "#!/bin/sh\necho 64",
             **{f"sys/fs/cgroup/{name}": text for name, text in cgroup_files.items()}}
    with tempfile.TemporaryDirectory(prefix="stele-jobs-") as root:
        for name, text in files.items():
            path = pathlib.Path(root, name)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(f"{text}\n")
            path.chmod(0o755)
        environment = dict(os.environ, PATH=f"{root}/bin:{os.environ['PATH']}")
        return int(subprocess.check_output([JOB_COUNT, *options, root], env=environment))


class JobCountTest(unittest.TestCase):
    def test_without_limits_the_machine_decides(self):
        self.assertEqual(jobs("0::/", {}), 64)
        self.assertEqual(jobs("0::/", {}, available=4 * GIB), 3)
        self.assertEqual(jobs("0::/", {"memory.max": "max", "cpu.max": "max 100000"}), 64)
        self.assertEqual(jobs(V1, {"memory/box/memory.limit_in_bytes": 9223372036854771712,
                                   "cpu/box/cpu.cfs_quota_us": -1,
                                   "cpu/box/cpu.cfs_period_us": 100000}), 64)

    def test_memory_limit(self):
        self.assertEqual(jobs("0::/", {"memory.max": 4 * GIB}), 3)
        self.assertEqual(jobs("0::/", {"memory.max": "max", "memory.high": 4 * GIB}), 3)
        self.assertEqual(jobs(V1, {"memory/box/memory.limit_in_bytes": 4 * GIB}), 3)

    def test_cpu_limit_is_rounded_up(self):
        self.assertEqual(jobs("0::/", {"cpu.max": "250000 100000"}), 3)
        self.assertEqual(jobs(V1, {"cpu/box/cpu.cfs_quota_us": 200000,
                                   "cpu/box/cpu.cfs_period_us": 100000}), 2)

    def test_the_lowest_limit_among_the_ancestors_counts(self):
        self.assertEqual(jobs("0::/a/b", {"a/b/memory.max": 64 * GIB, "a/memory.max": 4 * GIB}), 3)

    def test_a_container_that_sees_its_own_cgroup_at_the_mount_point(self):
        self.assertEqual(jobs(V1, {"memory/memory.limit_in_bytes": 4 * GIB}), 3)

    def test_anonymous_memory_counts_as_used_and_the_page_cache_does_not(self):
        stat = f"anon {4 * GIB}\nfile {4 * GIB}\nanon_thp 0"
        self.assertEqual(jobs("0::/", {"memory.max": 8 * GIB, "memory.stat": stat}), 3)

    def test_there_is_always_one_job(self):
        self.assertEqual(jobs("0::/", {"memory.max": GIB // 2, "cpu.max": "1000 100000"}), 1)

    def test_cpus_ignores_memory(self):
        self.assertEqual(jobs("0::/", {"memory.max": GIB, "cpu.max": "400000 100000"}, "--cpus"), 4)


if __name__ == "__main__":
    unittest.main()
