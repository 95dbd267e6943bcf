"""Abbreviated and mistyped commands.

usage: mistyped_commands_test.py STELE_PROGRAM DIRECTORY_OF_STELED
"""

import os
import subprocess
import sys
import tempfile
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

    def test_an_unknown_flag_stays_out_of_a_log(self):
        for line in "put k -hunter2", "user add anna --hunter2", "elect x --hunter2":
            with self.subTest(line):
                self.assertIn("write -- before an argument", run(line).stderr)
                self.assertNotIn("unter2", run(line).stderr)
        self.assertIn("unknown flag: --nosuch", run("status --nosuch").stderr)

    def test_a_wrapper_never_takes_the_flags_of_its_program(self):
        for wrapper, place in {
                "lock x": "NAME", "elect x me": "NAME [PROPOSAL]", "exec --prefix /c/": "[FLAGS]",
                "service register web 127.0.0.1:1": "NAME HOST:PORT",
                **({"reboot-lock run": "[FLAGS]"} if HAS_FLEET else {})}.items():
            for program in "df -h", "job --debug", "job --unknown", "git checkout -- file":
                with self.subTest(wrapper=wrapper, program=program):
                    done = run(f"--endpoints=unix://absent:0 {wrapper} {program} --help")
                    self.assertEqual(done.returncode, 1)
                    self.assertIn(f"{place} -- PROGRAM", done.stderr)
        self.assertIn("[PROPOSAL] -- PROGRAM", run("elect x job now").stderr)

    def test_etcdctl_takes_flags_behind_the_program_of_a_lock(self):
        done = subprocess.run(["etcdctl", "lock", "x", "df", "-h"], executable=STELE, text=True,
                              capture_output=True, env=clean_environment(), timeout=60, check=True)
        self.assertIn("--ttl", done.stdout)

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

    def has_the_job(self):
        return "web" in run(f"{self.endpoints} fleet ps").stdout

    def test_an_abbreviation_stops_no_job(self):
        require_fleet()
        run(f"{self.endpoints} fleet run web --image=a --detach")
        self.assertNotEqual(run(f"{self.endpoints} fleet st web").returncode, 0)
        self.assertTrue(self.has_the_job())

    def test_nothing_that_was_typed_is_ignored(self):
        for line, code, cause in [("defrag status", 128, "takes no arguments"),
                                  ("endpoint health 127.0.0.1:1", 128, "takes no arguments"),
                                  ("put k a b", 128, "in quotes"),
                                  ("get k --at 1 --at 2", 1, "give it once"),
                                  ("export --prefix=/a/ --prefix=/b/", 1, "give it once"),
                                  ("quota set --for-user=nobody --reads=1", 1, "no user")]:
            done = run(f"{self.endpoints} {line}")
            self.assertEqual((done.returncode, done.stdout), (code, ""), line)
            self.assertIn(cause, done.stderr)
        self.assertEqual(run(f"{self.endpoints} get k").stdout, "")

    def test_no_part_of_a_transaction_is_ignored(self):
        for text in ("\nput k a b\n\n\n", 'mod("k") = "0" && mod("l") > "0"\n\nput k a\n\n\n',
                     "\nput k a\n\n\nput l b\n"):
            done = run(f"{self.endpoints} txn", input=text, stderr=subprocess.PIPE)
            self.assertEqual(done.returncode, 3, text)
        self.assertEqual(run(f"{self.endpoints} get k").stdout, "")
        done = run(f"{self.endpoints} txn", input="\nput k 'a b'\n\n\n \n")
        self.assertEqual(done.returncode, 0)

    def test_credentials_in_the_wrong_flag_are_not_repeated(self):
        for flags in ("--cert=c --key=-----BEGIN-----hunter2", "--endpoints=https://u:hunter2@h:1"):
            done = run(f"{flags} get k")
            self.assertEqual(done.returncode, 128)
            self.assertNotIn("hunter2", done.stderr)

    def test_etcdctl_keeps_its_habits(self):
        with tempfile.TemporaryDirectory() as directory:
            os.symlink(os.path.abspath(STELE), f"{directory}/etcdctl")
            for line in "put k a b", "member list all":
                subprocess.run([f"{directory}/etcdctl", self.endpoints, *line.split()], check=True,
                               env=clean_environment(), capture_output=True, timeout=60)
        done = run(f"{self.endpoints} get k --rev=1 --rev=0 -w json -w simple")
        self.assertEqual(done.stdout, "k\na\n")


if __name__ == "__main__":
    unittest.main()
