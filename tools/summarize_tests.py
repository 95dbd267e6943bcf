"""Prints the closing line of ./dev test from ctest's JUnit report and exit code.

usage: summarize_tests.py REPORT CODE TIER

In the tier "long", a test that is skipped, or that skips one of its cases, counts as failed.
"""

import re
import sys
from xml.etree import ElementTree

# How GoogleTest 1.12 and Python's unittest (verbose, or else only a count) report a skipped case.
GTEST_SKIP = re.compile(r"^\S+: Skipped\n(.*)\n(?:.*\n)*?\[  SKIPPED \] (\S+)", re.M)
UNITTEST_SKIP = re.compile(r"^(test\w+) \(.*(?:\n(?!test).*)??skipped ['\"](.*)['\"]$", re.M)
UNITTEST_COUNT = re.compile(r"^OK \(skipped=(\d+)", re.M)
GTEST_FAILURE = re.compile(r"^.*: Failure$(?:\n.*){1,12}", re.M)
UNITTEST_FAILURE = re.compile(r"^(?:FAIL|ERROR): .*\n-+\n(?:(?!={10}|-{10}).*\n)+", re.M)


def is_skipped(case: ElementTree.Element) -> bool:
    reason = case.find("skipped")
    return case.get("status") == "disabled" or (
        reason is not None and reason.get("message", "").startswith("SKIP_"))


def skips(case: ElementTree.Element) -> list[str]:
    """Returns the reason why the test was skipped, or a line for each case that it skipped."""
    output = case.findtext("system-out") or ""
    found = [f"{name}: {reason}" for reason, name in GTEST_SKIP.findall(output)]
    found += [f"{name}: {reason}" for name, reason in UNITTEST_SKIP.findall(output)]
    found = found or [f"{count} of its cases; unittest's verbosity=2 would print why"
                      for count in UNITTEST_COUNT.findall(output)]
    if found or not is_skipped(case):
        return found
    # A script prints the reason as its last line.
    return [output.strip().rpartition("\n")[2] or str(case.get("status"))]


def print_failure(case: ElementTree.Element) -> None:
    """Repeats what failed, because the logs of servers may have followed it."""
    print(f"--- {case.get('name')}: {case.get('message') or case.get('status')}")
    output = case.findtext("system-out") or ""
    failures = GTEST_FAILURE.findall(output) + UNITTEST_FAILURE.findall(output)
    for failure in failures[:5]:
        print("\n".join(failure.splitlines()[:40]))
    if not failures:  # a crash, or a program with its own report
        print("\n".join(output.splitlines()[-15:]))


def main(report: str, code: str, tier: str) -> int:
    passed = failed = skipped = 0
    for case in ElementTree.parse(report).getroot().findall("testcase"):
        reasons = skips(case)
        for reason in reasons:
            print(f"skipped {case.get('name')}: {reason}")
        if reasons and tier == "long":
            failed += 1
            print(f"--- {case.get('name')}: a skip is a failure in the long tier")
        elif case.get("status") == "run":
            passed += 1
        elif is_skipped(case):
            skipped += 1
        else:  # also a test that could not be started
            failed += 1
            print_failure(case)
    if passed + failed + skipped == 0 and tier != "long":
        print("No test of the default tier matches; --long has more.")
    elif failed == 0 and code != "0":
        failed = 1
        print(f"--- a step outside this report failed with exit code {code}; see its output above")
    if skipped:
        print(f"({skipped} skipped)")
    print(f"{passed} passed, {failed} failed")
    return 0 if failed == 0 and passed > 0 else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
