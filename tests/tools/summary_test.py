"""The closing line of ./dev test."""

import pathlib
import subprocess
import sys
import tempfile
import unittest

SCRIPT = pathlib.Path(__file__).resolve().parents[2] / "tools" / "summarize_tests.py"


def summarize(statuses, code, output="", line=-1):
    cases = "".join(f'<testcase name="case" status="{status}"><system-out>{output}</system-out>'
                    "</testcase>" for status in statuses)
    with tempfile.NamedTemporaryFile("w") as report:
        report.write(f"<testsuite>{cases}</testsuite>")
        report.flush()
        result = subprocess.run([sys.executable, "-B", SCRIPT, report.name, str(code), "default"],
                                capture_output=True, text=True, timeout=60)
    return result.stdout.splitlines()[line], result.returncode


class SummaryTest(unittest.TestCase):
    def test_all_pass(self):
        self.assertEqual(summarize(["run", "run"], 0), ("2 passed, 0 failed", 0))

    def test_a_failed_test_counts_once(self):
        self.assertEqual(summarize(["run", "fail"], 8), ("1 passed, 1 failed", 1))

    def test_the_last_words_of_a_crashed_test_are_repeated(self):
        self.assertEqual(summarize(["fail"], 8, "started\nassertion failed\n", line=-2),
                         ("assertion failed", 1))

    def test_a_failure_outside_the_report_counts(self):
        self.assertEqual(summarize(["run"], 8), ("1 passed, 1 failed", 1))


if __name__ == "__main__":
    unittest.main()
