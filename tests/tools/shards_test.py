"""tools/dev/run_shards.py, with the loader that shards a unittest script."""

import os
import pathlib
import re
import subprocess
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
CASES = """
import unittest, shards
def case(self): print("ran", self.id())
One = type("One", (unittest.TestCase,), {f"test_{name}": case for name in "abcd"})
Two = type("Two", (unittest.TestCase,), {f"test_{name}": case for name in "abc"})
unittest.main(testLoader=shards.ShardLoader())
"""
PRELUDE = "import os, sys, time, shards; shards.ShardLoader(); n = os.getenv('GTEST_SHARD_INDEX'); "


def run(script, seconds=60):
    return subprocess.run(
        [sys.executable, "-B", ROOT / "tools/dev/run_shards.py", "3", str(seconds), sys.executable,
         "-B", "-c", script], capture_output=True, text=True, timeout=100, check=False,
        env={**os.environ, "PYTHONPATH": str(ROOT / "tests/process/harness/python")})


class ShardsTest(unittest.TestCase):
    def test_every_case_runs_once(self):
        done = run(CASES)
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertCountEqual(re.findall(r"ran __main__\.(\w+)\.test_(\w)", done.stdout),
                              [*(("One", n) for n in "abcd"), *(("Two", n) for n in "abc")])
        self.assertEqual(re.findall(r"Ran (\d) tests", done.stdout), ["3", "2", "2"])

    def test_the_worst_result_counts(self):
        for codes, expected in ((0, 1, 0), 1), ((77, 0, 2), 1), ((0, 77, 0), 77):
            self.assertEqual(run(f"{PRELUDE}sys.exit({codes}[int(n)])").returncode, expected, codes)

    def test_a_killed_shard_fails(self):
        self.assertEqual(run(f"{PRELUDE}n == '1' and os.kill(os.getpid(), 9)").returncode, 1)

    def test_a_shard_that_hangs_is_ended(self):
        done = run("import time; time.sleep(200)", seconds=0.2)
        self.assertEqual((done.returncode, done.stdout.count("timed out")), (1, 3))

    def test_a_command_that_ignores_the_protocol_fails(self):
        done = run("print('output')")
        self.assertEqual(done.returncode, 1)
        self.assertIn("does not support sharding\noutput\n", done.stdout)


if __name__ == "__main__":
    unittest.main()
