"""Abbreviated and mistyped commands.

usage: mistyped_commands_test.py STELE_PROGRAM DIRECTORY_OF_STELED
"""

import os
import pty
import subprocess
import sys
import unittest

from build_options import HAS_FLEET, require_fleet
from test_server import Server, clean_environment, server_programs

STELE = sys.argv.pop(1)
STELED = server_programs(sys.argv.pop(1))[-1]


def run(line, **streams):
    streams = streams or {"stdin": subprocess.DEVNULL, "stderr": subprocess.PIPE}
    return subprocess.run([STELE, *line.split()], stdout=subprocess.PIPE, text=True, timeout=60,
                          env=clean_environment(), check=False, **streams)


class WordsTest(unittest.TestCase):
    def test_a_mistake_fails_with_a_suggestion(self):
        for line, meant in {
                "statsu": "status", "member lsit": "list", "hist": "history", "delete a": "del",
                "set a b": "put", "member rm 1": "remove", "fleet up": "apply",
                "fleet up -f compose.yaml": "apply", "cluster f": "finalize",
                "backup pr": "prune", "fleet tls dis": "disable", "fleet volumes mvoe": "move",
                "fleet volumes mvoe --help": "move", "fleet hosts acept": "accept",
                "fleet vol move": "volumes", "help gte": "get", "help member lst": "list",
                "backup restore": "stele snapshot restore", "get a --prefxi": "--prefix",
                "snapshot backup": "save", "lease renew 1": "keep-alive",
                "--endpoint 127.0.0.1:1 get a": "--endpoints"}.items():
            if line.startswith("fleet") and not HAS_FLEET:
                continue
            with self.subTest(line):
                done = run(line)
                self.assertNotEqual(done.returncode, 0)
                self.assertIn(f'Did you mean "{meant}"', done.stderr)
        self.assertNotIn("Did you mean", run("xyzzy").stderr)

    def test_only_the_commands_of_etcdctl_can_be_abbreviated(self):
        self.assertEqual(run("mem l --help").stdout.split(" - ")[0], "member list")
        for line in "member i", "cert re":
            with self.subTest(line):
                self.assertIn("unknown command", run(line).stderr)


class EffectsTest(unittest.TestCase):
    def setUp(self):
        server = Server(STELED)
        self.addCleanup(server.stop)
        server.wait_until_ready()
        self.endpoints = f"--endpoints={server.endpoint}"
        self.person, self.terminal = pty.openpty()
        self.addCleanup(os.close, self.person)
        self.addCleanup(os.close, self.terminal)

    def on_terminal(self, line):
        """The exit code, and what the terminal shows of the standard error."""
        code = run(line, stdin=self.terminal, stderr=self.terminal).returncode
        os.write(self.terminal, b"$")
        shown = b""
        while not shown.endswith(b"$"):
            shown += os.read(self.person, 1 << 16)
        return code, shown.decode()

    def has_the_job(self):
        return "web" in run(f"{self.endpoints} fleet ps").stdout

    def test_an_abbreviation_stops_no_job(self):
        require_fleet()
        run(f"{self.endpoints} fleet run web --image=a --detach")
        self.assertNotEqual(run(f"{self.endpoints} fleet st web").returncode, 0)
        self.assertTrue(self.has_the_job())

    def test_an_ignored_argument_is_named(self):
        for line in "defrag status", "endpoint health 127.0.0.1:1":
            code, shown = self.on_terminal(f"{self.endpoints} {line}")
            self.assertEqual(code, 0)
            self.assertIn(f'has ignored "{line.split()[-1]}"', shown)
        self.assertNotIn("ignored", self.on_terminal(f"{self.endpoints} status now")[1])


if __name__ == "__main__":
    unittest.main()
