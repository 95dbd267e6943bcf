"""The commands of the README, the quick start and the tour of the history work as printed.

usage: tour_test.py --server STELED [TEST...]

Each indented line of a page runs in bash, in a directory that looks like a built source tree. Only
ports and <placeholders> are replaced. The test starts members in place of `./dev up`, and
tools/references/unpack_references, which would download, only links the etcdctl that is in the
PATH.
"""

import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import time
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/process/harness/python"))

from etcdctl_cluster import PATIENCE_S, READY, dying_with_parent  # noqa: E402
from members import MembersTest  # noqa: E402
from secure_members import free_address  # noqa: E402
from waiting import eventually  # noqa: E402

PRINTED_ADDRESSES = ["127.0.0.1:2379", "127.0.0.1:22379", "127.0.0.1:32379"]
UNPACK_REFERENCES = """#!/bin/sh
mkdir -p build/reference/bin && ln -s "$(command -v etcdctl)" build/reference/bin/etcdctl
"""


class TourTest(MembersTest):
    def setUp(self):
        super().setUp()
        (self.root / "build" / "release").mkdir(parents=True)
        (self.root / "build" / "release" / "bin").symlink_to(pathlib.Path(self.server).parent)
        unpack = self.root / "tools/references/unpack_references"
        unpack.parent.mkdir(parents=True)
        unpack.write_text(UNPACK_REFERENCES)
        unpack.chmod(0o755)
        self.environment = {name: value for name, value in os.environ.items()
                            if not name.startswith(("STELE_", "ETCDCTL_"))}
        self.environment["STELE_DISK_RESERVE_BYTES"] = "0"
        # An alias that ends in a space makes bash expand the next word as an alias, too.
        self.preamble = ["shopt -s expand_aliases", "alias exec='exec '"]
        self.addresses = {printed: free_address() for printed in PRINTED_ADDRESSES}
        self.members = {}  # the processes that the page starts, by name
        self.outputs = {}  # the path of each command's output, by the command without its comment

    def output(self, command):
        return self.outputs[command].read_text()

    def find(self, pattern):
        """The first group of `pattern` in what the commands have printed so far."""
        return re.search(pattern, "".join(map(self.output, self.outputs)))[1]

    def fill_in(self, line):
        placeholders = {
            "<the CreateRevision that was printed>": lambda: self.find(r'"CreateRevision" : (\d+)'),
            "<the revision with 20>": lambda: self.find(r"\n(\d+) .* created +\S+/pool "),
            "<id>": lambda: self.find(r"lease (\w+) granted"),
            "<process id of the leader, from `pgrep -a steled`>": lambda: str(next(
                self.members[each["name"]].pid for each in self.status()
                if each["role"] == "leader")),
        }
        line = re.sub(r"127\.0\.0\.1:\d+", lambda match: self.addresses[match[0]], line)
        return re.sub(r"<.*?>", lambda match: placeholders[match[0]](), line)

    def dev(self, command):
        self.assertIn(command, ["./dev up", "./dev test", "./dev build steled stele"])
        if command == "./dev up":
            # In place of the default port of `stele`.
            self.environment["STELE_ENDPOINTS"] = self.bootstrap(1)[0].address

    def start(self, command):
        # With exec, signals reach the program itself. `kill` is a builtin of the shell.
        line = ("" if command.startswith("kill ") else "exec ") + self.fill_in(command)
        self.outputs[command] = self.root / f"output-{time.monotonic_ns()}"
        with open(self.outputs[command], "wb") as output:
            process = subprocess.Popen(
                dying_with_parent(["bash", "-c", "\n".join([*self.preamble, line])]),
                cwd=self.root, env=self.environment, stdin=subprocess.DEVNULL, stdout=output,
                stderr=output)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def wait_for_output(self, command, text):
        self.wait_until(command, lambda: text in self.output(command))

    def wait_until(self, command, condition):
        eventually(condition, lambda: f"{command}\n{self.output(command)}", PATIENCE_S)

    def status(self):
        command = "stele status -w json"
        self.start(command).wait(PATIENCE_S)
        return json.loads(self.output(command))["members"]

    def run_command(self, command, comment):
        process = self.start(command)
        if "terminal of its own" in comment:
            self.members[re.search(r"--name (\w+)", command)[1]] = process
            self.wait_for_output(command, READY.decode())
        elif "while the rest runs" in comment:
            self.wait_until(command, lambda: any(each["watchers"] for each in self.status()))
        elif "until Ctrl-C" in comment:
            self.wait_for_output(command, "\n")
            self.assertIsNone(process.poll(), f"{command}\n{self.output(command)}")
            process.send_signal(signal.SIGINT)
            process.wait(PATIENCE_S)
        else:
            self.assertEqual(process.wait(PATIENCE_S), 1 if "one that is gone" in comment else 0,
                             f"{command}\n{self.output(command)}")

    def follow(self, page, section=None):
        text = (ROOT / page).read_text(encoding="utf-8")
        if section:
            text = text.split(f"\n## {section}\n")[1].split("\n## ")[0]
        for line in re.findall(r"^    (\S.*)", text, re.M):
            command, _, comment = (part.strip() for part in line.partition(" # "))
            if command.startswith("./dev "):
                self.dev(command)
            elif command.startswith(("alias ", ". ")):
                self.preamble.append(self.fill_in(command))
            else:
                self.run_command(command, comment)

    def test_readme(self):
        self.follow("README.md")
        self.assertEqual(self.output("stele get greeting"), "greeting\nhello\n")
        self.assertIn("PUT\n", self.output("stele watch greeting --rev=1"))

    def test_history(self):
        self.follow("README.md")
        self.follow("docs/history.md", "Find and undo a bad change")
        self.assertIn("change /config/db/pool\nReverted 1 key", self.output(
            "stele revert --prefix /config/ --to <the revision with 20> --yes"))

    def test_quick_start(self):
        self.follow("docs/quickstart.md")
        expected = {
            "stele get greeting": "greeting\ngood morning\n",
            "stele get greeting --rev=<the CreateRevision that was printed>": "greeting\nhello\n",
            "stele lease timetolive <id> --keys": "worker-1",
            "stele lease keep-alive <id>": "keepalived",
            "stele elect scheduler host-1": "scheduler/",
            "build/reference/bin/etcdctl get greeting": "still here",
            "stele status": "healthy, can lose 1 member",
        }
        for command, text in expected.items():
            self.assertIn(text, self.output(command))
        self.assertEqual(len(re.findall(r"https:\S+ is healthy",
                                        self.output("stele endpoint health"))), 2)
        watch = "stele watch --prefix ''"
        self.wait_for_output(watch, "DELETE\nworker-1\n")
        self.assertEqual(re.findall(r"(\w+)\ngreeting\n(.*)", self.output(watch)),
                         [("PUT", "good evening"), ("DELETE", ""), ("PUT", "still here")])


if __name__ == "__main__":
    MembersTest.server = os.path.abspath(sys.argv[2])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
