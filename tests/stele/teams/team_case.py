"""A secure member on which the team `search` works beside the users of a test."""

import os
import pathlib
import pty
import re
import select
import subprocess
import sys
import time
import unittest

from etcdctl_cluster import PATIENCE_S, dying_with_parent
from member_process import plain_environment
from secure_members import SecureTest, variables_in
from waiting import eventually

SERVER = pathlib.Path(sys.argv[sys.argv.index("--server") + 1])
OTHER_SECRET = "of-the-search-team"


class TeamCase(SecureTest):
    server = SERVER

    def setUp(self):
        super().setUp()
        self.init()
        self.stele("put", "/search/password", OTHER_SECRET)
        self.begin(None, "elect", "/search/leader", "search-1")
        self.begin(None, "exec", "--prefix=/search/", "--rollout=search", "--min-healthy=0s",
                   "sleep", 600)
        self.begin(None, "service", "register", "search", "127.0.0.1:81", "--check=true")
        for words in ["locks"], ["rollout", "status"], ["service", "list"]:
            self.eventually(lambda w=words: "search" in self.stele(*w))

    def eventually(self, fact):
        return eventually(fact, limit=2 * PATIENCE_S, pause=0.1)

    def user(self, name, *grants):
        """Returns the directory of a new user with a role of the same name."""
        self.stele("role", "add", name)
        for grant in grants:
            self.stele("role", "grant-permission", name, *grant.split())
        self.stele("cert", "issue", name, "--role", name)
        return self.root / name

    def environment_of(self, files, **more):
        plain = {name: value for name, value in plain_environment().items() if name != "CI"}
        return {**plain, **variables_in(files or self.first.root_files),
                "PATH": f"{SERVER.parent}:{os.environ['PATH']}", "HOME": str(self.root),
                "STELE_COMMAND_TIMEOUT": f"{PATIENCE_S}s", "TERM": "xterm", "NO_COLOR": "", **more}

    def shell(self, files, script):
        return subprocess.run(["bash", "-c", script], env=self.environment_of(files), cwd=self.root,
                              stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              timeout=6 * PATIENCE_S, check=False)

    def begin(self, files, *words):
        """Starts a command that keeps running. Its outputs go to the files `out` and `err`."""
        stem = self.root / f"output-{next(self.names)}"
        out, err = stem.with_suffix(".out"), stem.with_suffix(".err")
        with out.open("w") as out_file, err.open("w") as err_file:
            process = subprocess.Popen(
                dying_with_parent([SERVER.parent / "stele", *map(str, words)]), cwd=self.root,
                env=self.environment_of(files), stdin=subprocess.DEVNULL, stdout=out_file,
                stderr=err_file)
        self.addCleanup(process.wait)
        self.addCleanup(process.terminate)
        process.out, process.err = out, err
        return process

    def on_terminal(self, files, script, typed=b"", **variables):
        """The exit code, and all bytes that the terminal has received."""
        terminal, inner = pty.openpty()
        process = subprocess.Popen(["bash", "-c", script], cwd=self.root, stdin=inner, stdout=inner,
                                   stderr=inner, env=self.environment_of(files, **variables))
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        self.addCleanup(os.close, terminal)
        os.close(inner)
        os.write(terminal, typed)
        screen, end = b"", time.monotonic() + 6 * PATIENCE_S
        while select.select([terminal], [], [], max(0, end - time.monotonic()))[0]:
            try:
                screen += os.read(terminal, 65536)
            except OSError:
                break
        return process.wait(PATIENCE_S), screen.decode().replace("\r\n", "\n")

    def advised(self, refusal, user):
        """Runs the commands of a refusal as root, for a new role of the user."""
        commands = re.findall(r"stele role grant-permission ROLE .*", refusal)
        self.assertTrue(commands, refusal)
        role = f"advised-{next(self.names)}"
        self.stele("role", "add", role)
        self.stele("user", "grant-role", user, role)
        done = self.shell(None, " && ".join(commands).replace(" ROLE ", f" {role} "))
        self.assertEqual(done.returncode, 0, refusal + done.stderr)


def main():
    unittest.main(argv=sys.argv[:1], verbosity=2)
