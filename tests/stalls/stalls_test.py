"""The library stalls only Stele's programs, and only for a tenth of the time.

usage: stalls_test.py LIBRARY
"""

import re
import shutil
import subprocess
import sys
import tempfile
import time
import unittest

WRITER = """import os
file = os.memfd_create("data")
for _ in range(20000):
    os.fsync(file)
"""


def stalls_of(name):
    """The seconds of each stall of a program with that name."""
    with tempfile.TemporaryDirectory() as directory:
        program = shutil.copy(sys.executable, f"{directory}/{name}")
        trace = subprocess.run(
            ["strace", "-e", "trace=/nanosleep", "-E", f"LD_PRELOAD={sys.argv[1]}",
             "-E", "STALLS_SEED=1", program, "-c", WRITER],
            capture_output=True, text=True, timeout=50, check=True).stderr
    return [int(each) / 1e9 for each in re.findall(r"tv_nsec=(\d+)", trace)]


class StallsTest(unittest.TestCase):
    def test_the_share_of_the_time_is_bounded(self):
        began = time.monotonic()
        stalls = stalls_of("steled")
        self.assertTrue(stalls)
        self.assertLess(sum(stalls[:-1]), (time.monotonic() - began) / 10)

    def test_other_programs_do_not_stall(self):
        self.assertEqual(stalls_of("stele-bench"), [])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
