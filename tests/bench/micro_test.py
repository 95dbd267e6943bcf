"""Runs every micro benchmark briefly, and checks that it reports a result.

    micro_test.py PROGRAM_DIRECTORY
"""

import json
import pathlib
import subprocess
import sys
import tempfile
import unittest

SOURCES = pathlib.Path(__file__).resolve().parents[2] / "bench"
PROGRAMS = pathlib.Path(sys.argv.pop(1)).resolve()


class MicroTest(unittest.TestCase):
    def output(self, program, *arguments):
        with tempfile.TemporaryDirectory() as directory:
            return subprocess.run([PROGRAMS / program, *arguments], env={"TMPDIR": directory},
                                  stdout=subprocess.PIPE, text=True, timeout=300, check=True).stdout

    def test_google_benchmarks(self):
        programs = {source.stem for folder in ("micro", "paths")
                    for source in (SOURCES / folder).glob("*_bench.cc")}
        self.assertIn("watch_bench", programs)
        for program in sorted(programs - {"front_bench", "mvcc_layout_bench"}):
            with self.subTest(program):
                results = json.loads(self.output(program, "--benchmark_min_time=0.001",
                                                 "--benchmark_format=json"))["benchmarks"]
                self.assertEqual([result["name"] for result in results if result["real_time"] > 0],
                                 self.output(program, "--benchmark_list_tests").splitlines())

    def test_front(self):
        for mode in "inline", "handoff", "push":
            self.assertRegex(self.output("front_bench", "--seconds=1", f"--mode={mode}"),
                             rf"mode {mode} .*: [1-9]\d*/s")

    def test_layouts(self):
        self.assertEqual(self.output("mvcc_layout_bench", "20000").count("RocksDB compaction"), 4)


if __name__ == "__main__":
    unittest.main(verbosity=2)
