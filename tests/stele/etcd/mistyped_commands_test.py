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

    def test_released_abbreviations_keep_their_meaning(self):
        for line, path in {
                "mem l": "member list", "member i": "member invite", "fleet p": "fleet ps",
                "cert re": "cert renew", "fleet do": "fleet down", "fleet vol": "fleet volumes",
                "fleet vol release": "fleet volumes release",
                "fleet up statu": "fleet update status"}.items():
            if line.startswith("fleet") and not HAS_FLEET:
                continue
            with self.subTest(line):
                self.assertEqual(run(f"{line} --help").stdout.split(" - ")[0], path)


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

    def test_a_disruptive_abbreviation_asks_a_person_and_warns_a_script(self):
        require_fleet()
        add = f"{self.endpoints} fleet run web --image=a --detach"
        stop = f"{self.endpoints} fleet st web"
        run(add)
        for answer, code in (b"\n", 1), (b"y\n", 0):
            os.write(self.person, answer)
            self.assertEqual(self.on_terminal(stop)[0], code)
            self.assertEqual(self.has_the_job(), code == 1)
        run(add)
        self.assertIn("short for `stele fleet stop`", run(stop).stderr)
        self.assertFalse(self.has_the_job())

    def test_an_ignored_argument_is_named(self):
        for line in "defrag status", "endpoint health 127.0.0.1:1":
            code, shown = self.on_terminal(f"{self.endpoints} {line}")
            self.assertEqual(code, 0)
            self.assertIn(f'has ignored "{line.split()[-1]}"', shown)
        self.assertNotIn("ignored", self.on_terminal(f"{self.endpoints} status now")[1])


if __name__ == "__main__":
    unittest.main()
