"""What processes and directories use, and whether that levels off."""

import collections
import contextlib
import os
import pathlib
import re
import statistics

PERIODS = 5


def process_gauges():
    """Of Stele's programs in this PID namespace."""
    count = 0
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError, KeyError):
            status = dict(re.findall(r"(\w+):\s+(\S+)", (process / "status").read_text()))
            # The test is process 1, and does not reap the orphans of the clients that it kills.
            count += (status["State"], status["PPid"]) != ("Z", "1")
            if status["Name"].startswith("stele"):
                words = (process / "cmdline").read_text().split("\0")
                name = f"{status['Name']} {''.join(words[1:2])[:12]} ({process.name})"
                yield f"{name}: KiB", int(status["RssAnon"])
                yield f"{name}: threads", int(status["Threads"])
                yield f"{name}: descriptors", len(os.listdir(process / "fd"))
    yield "processes", count


def directory_gauges(name, top):
    blocks = []
    for directory, inner, files in os.walk(top):
        if os.path.basename(directory) == "resolvers":
            continue  # an agent keeps a file for each address that it has used, up to its subnet
        for each in inner + files:
            with contextlib.suppress(OSError):
                blocks.append(os.lstat(os.path.join(directory, each)).st_blocks)
    return [(f"{name}: files", len(blocks)), (f"{name}: KiB", sum(blocks) // 2)]


class Growth:
    def __init__(self):
        self.series = collections.defaultdict(lambda: [[] for _ in range(PERIODS)])

    def record(self, share_of_run, gauges):
        for name, value in gauges:
            self.series[name][int(share_of_run * PERIODS)].append(value)

    def report(self):
        """Prints each period's median, and returns the names of the gauges that keep growing."""
        growing = []
        for name, periods in self.series.items():
            if all(periods[1:]):
                # Many gauges rise and fall, so the lowest late value must exceed all early ones.
                early = max(value for period in periods[:3] for value in period)
                if min(periods[-1]) > early + (256 + early / 50 if name.endswith("KiB") else 1):
                    growing.append(name)
                print(f"{name:55}", *(f"{statistics.median(each or [0]):8.0f}" for each in periods),
                      "GROWS" * (name in growing))
        return growing
