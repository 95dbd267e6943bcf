"""Prints the closing line of ./dev test from ctest's JUnit report and exit code.

usage: summarize_tests.py REPORT CODE
"""

import re
import sys
from xml.etree import ElementTree


def is_skipped(case: ElementTree.Element) -> bool:
    reason = case.find("skipped")
    return case.get("status") == "disabled" or (
        reason is not None and reason.get("message", "").startswith("SKIP_"))


def print_skip(case: ElementTree.Element) -> None:
    """A test prints why it is skipped as its last line, before GoogleTest's own lines."""
    lines = [line for line in (case.findtext("system-out") or "").splitlines()
             if line.strip() and not line.startswith("[")]
    print(f"skipped {case.get('name')}: {lines[-1] if lines else case.get('status')}")


def print_failure(case: ElementTree.Element) -> None:
    """Repeats what failed, because the logs of servers may have followed it."""
    print(f"--- {case.get('name')}: {case.get('message') or case.get('status')}")
    output = case.findtext("system-out") or ""
    for failure in re.findall(r"^.*: Failure$(?:\n.*){1,12}", output, re.M)[:5]:
        print(failure)


def main(report: str, code: str) -> int:
    passed = failed = skipped = 0
    for case in ElementTree.parse(report).getroot().findall("testcase"):
        if case.get("status") == "run":
            passed += 1
        elif is_skipped(case):
            skipped += 1
            print_skip(case)
        else:  # also a test that could not be started
            failed += 1
            print_failure(case)
    if skipped:
        print(f"({skipped} skipped)")
    print(f"{passed} passed, {failed} failed")
    return 0 if failed == 0 and passed > 0 and code == "0" else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
