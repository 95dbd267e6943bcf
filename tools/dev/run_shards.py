"""Runs the cases of one test in several processes at once, and prints their outputs in turn.

usage: run_shards.py SHARDS SECONDS COMMAND...

The command must follow GoogleTest's sharding protocol; tests/process/harness/python/shards.py
does that for unittest. Shards that still run after SECONDS are killed, and their output is printed.
"""

import os
import pathlib
import subprocess
import sys
import tempfile
import time

SKIPPED = 77


def start(command: list[str], index: int, count: int,
          directory: pathlib.Path) -> subprocess.Popen[bytes]:
    environment = {**os.environ, "GTEST_TOTAL_SHARDS": str(count), "GTEST_SHARD_INDEX": str(index),
                   "GTEST_SHARD_STATUS_FILE": str(directory / f"{index}.status")}
    with open(directory / f"{index}.log", "wb") as log:
        return subprocess.Popen(command, env=environment, stdout=log, stderr=log)


def finish(shard: subprocess.Popen[bytes], deadline: float, status_file: pathlib.Path) -> str:
    """Returns "passed", "skipped", or why the shard failed."""
    try:
        code = shard.wait(timeout=max(0, deadline - time.monotonic()))
    except subprocess.TimeoutExpired:
        shard.kill()
        shard.wait()
        return "timed out"
    if code == SKIPPED:
        return "skipped"
    if code != 0:
        return f"failed with status {code}"
    return "passed" if status_file.exists() else "does not support sharding"


def main(count: int, seconds: float, command: list[str]) -> int:
    deadline = time.monotonic() + seconds
    results = set()
    with tempfile.TemporaryDirectory(prefix="stele-shards-") as name:
        directory = pathlib.Path(name)
        shards = [start(command, index, count, directory) for index in range(count)]
        for index, shard in enumerate(shards):
            result = finish(shard, deadline, directory / f"{index}.status")
            results.add(result)
            print(f"== shard {index + 1} of {count} {result}", flush=True)
            sys.stdout.buffer.write((directory / f"{index}.log").read_bytes())
    if results - {"passed", "skipped"}:
        return 1
    return SKIPPED if "skipped" in results else 0


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]), float(sys.argv[2]), sys.argv[3:]))
