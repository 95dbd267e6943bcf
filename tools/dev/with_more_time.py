"""Turns the output of `ctest --show-only=json-v1` into a CTestTestfile.cmake with the same tests,
and with four times their time limits, for programs that a sanitizer slows down."""

import json
import sys

FACTOR = 4
KEPT = {"ENVIRONMENT", "PROCESSORS", "SKIP_RETURN_CODE", "TIMEOUT", "WORKING_DIRECTORY"}


def quoted(value: object) -> str:
    return f"[==[{';'.join(value) if isinstance(value, list) else value}]==]"


def main() -> None:
    for test in json.load(sys.stdin)["tests"]:
        name, command = test["name"], test["command"]
        for position, word in enumerate(command):
            if word.endswith("/run_shards.py"):  # followed by the count and the time limit
                command[position + 2] = str(FACTOR * int(command[position + 2]))
        properties = {each["name"]: each["value"] for each in test["properties"]}
        properties["TIMEOUT"] *= FACTOR
        print("add_test(", name, *map(quoted, command), ")")
        for key in sorted(KEPT & properties.keys()):
            print(f"set_tests_properties({name} PROPERTIES {key} {quoted(properties[key])})")


if __name__ == "__main__":
    main()
