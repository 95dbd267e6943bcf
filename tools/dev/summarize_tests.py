"""Prints the closing line of ./dev test from ctest's JUnit report and exit code.

usage: summarize_tests.py REPORT CODE TIER

In the tier "long", a test that is skipped, or that skips one of its cases, counts as failed. In
the tier "ci" it does too, unless expected_skips.txt lists the skip.
"""

import pathlib
import re
import sys
from xml.etree import ElementTree

# How GoogleTest 1.12 and Python's unittest (verbose, or else only a count) report a skipped case.
GTEST_SKIP = re.compile(r"^\S+: Skipped\n(.*)\n(?:.*\n)*?\[  SKIPPED \] (\S+)", re.M)
UNITTEST_SKIP = re.compile(
    r"^ *(test\w+|setUp\w+) \(.*(?:\n(?! *test|setUp).*)*?skipped ['\"](.*)['\"]$", re.M)
SKIP_COUNT = re.compile(r"^(?:OK \(skipped=|\[  SKIPPED \] (?=\d+ test))(\d+)", re.M)
GTEST_FAILURE = re.compile(r"^.*: Failure$(?:\n.*){1,12}", re.M)
UNITTEST_FAILURE = re.compile(r"^(?:FAIL|ERROR): .*\n-+\n(?:(?!={10}|-{10}).*\n)+", re.M)


def is_skipped(case: ElementTree.Element) -> bool:
    reason = case.find("skipped")
    return case.get("status") == "disabled" or (
        reason is not None and reason.get("message", "").startswith("SKIP_"))


def skips(case: ElementTree.Element) -> list[tuple[str, str]]:
    """Returns what was skipped and why, for the test or for each of its cases."""
    output = case.findtext("system-out") or ""
    found = [(name, reason) for reason, name in GTEST_SKIP.findall(output)]
    if is_skipped(case) and not found:  # a script prints the reason as its last line
        return [("all", output.strip().rpartition("\n")[2] or str(case.get("status")))]
    found += UNITTEST_SKIP.findall(output)
    if (unnamed := sum(map(int, SKIP_COUNT.findall(output))) - len(found)) > 0:
        found.append((f"{unnamed} of its cases", "no reason printed; unittest needs verbosity=2"))
    return found


def may_skip(tier: str, test: str, reason: str) -> bool:
    if tier != "ci":
        return tier != "long"
    lines = pathlib.Path(__file__).with_name("expected_skips.txt").read_text().splitlines()
    rows = (line.split(maxsplit=1) for line in lines if line and not line.startswith("#"))
    return any(re.fullmatch(tests, test) and reason == expected for tests, expected in rows)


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
        name, refused = case.get("name", ""), []
        for what, reason in skips(case):
            print(f"skipped {name}: {what}: {reason}")
            if not may_skip(tier, name, reason):
                refused.append(reason)
        if case.get("status") != "run" and not is_skipped(case):  # or it could not be started
            failed += 1
            print_failure(case)
        elif refused:
            failed += 1
            print(f"--- {name}:", "a skip is a failure in the long tier" if tier == "long" else
                  f"tools/dev/expected_skips.txt does not allow the skip '{refused[0]}'")
        elif is_skipped(case):
            skipped += 1
        else:
            passed += 1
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
