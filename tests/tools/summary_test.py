"""The closing line of ./dev test."""

import pathlib
import subprocess
import sys
import tempfile
import unittest

SCRIPT = pathlib.Path(__file__).resolve().parents[2] / "tools/dev/summarize_tests.py"


def summarize(statuses, code, output="", line=-1, tier="default", name="case"):
    cases = "".join(f'<testcase name="{name}" status="{status}"><system-out>{output}</system-out>'
                    "</testcase>" for status in statuses)
    with tempfile.NamedTemporaryFile("w") as report:
        report.write(f"<testsuite>{cases}</testsuite>")
        report.flush()
        result = subprocess.run([sys.executable, "-B", SCRIPT, report.name, str(code), tier],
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


class SkipTest(unittest.TestCase):
    EXPECTED = "test_a (T.test_a)\nIts purpose. ... a log line\nskipped 'only in the full form'\n"

    def failing_tiers(self, output, status="run", name="some_test.short"):
        return [tier for tier in ("default", "ci", "long")
                if summarize([status], 0, output, tier=tier, name=name)[0].endswith(" 1 failed")]

    def test_a_listed_skip_is_accepted_only_from_the_listed_tests(self):
        output = self.EXPECTED + "OK (skipped=1)\n"
        self.assertEqual(self.failing_tiers(output), ["long"])
        self.assertEqual(self.failing_tiers(output, name="some_test"), ["ci", "long"])

    def test_a_listed_skip_does_not_hide_another(self):
        for other in ("test_b (T.test_b) ... skipped 'needs root'\n",
                      "setUpClass (T) ... skipped 'needs root'\n", "OK (skipped=2)\n",
                      "a.cc:1: Skipped\nneeds root\n[  SKIPPED ] T.B (0 ms)\n",
                      "[  SKIPPED ] 2 tests, listed below:\n"):
            self.assertEqual(self.failing_tiers(self.EXPECTED + other), ["ci", "long"], other)

    def test_a_whole_test_that_is_skipped_fails_ci_and_says_why(self):
        self.assertEqual(self.failing_tiers("needs root\n", "disabled"), ["ci", "long"])
        self.assertIn("needs root", summarize(["disabled"], 0, "needs root\n", line=0)[0])


if __name__ == "__main__":
    unittest.main()
