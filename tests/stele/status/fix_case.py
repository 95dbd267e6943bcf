"""A test case that runs the commands in the fixes of `stele status`."""

import functools
import json
import os
import pathlib
import re
import subprocess

from finding_kinds_test import KINDS, ROOT
from member_process import plain_environment
from metrics_page import scrape
from reserved_ports import free_ports
from secure_members import SecureMember, SecureTest, variables_in
from waiting import PATIENCE_S, eventually

EXPORTED = {name for name, _, finder in KINDS if finder == "Member"}
COMMAND = re.compile(r"\bsteled? [A-Za-z-].*?(?= *(?:[;,`(]|&&|\. | and | with |$))")
DECLARED = set()  # each kind with the start of a command that some test runs for it


def commands_in_the_sources():
    """Up to the first argument that is computed."""
    for path in (ROOT / "src/base/status").glob("*.cc"):
        joined = re.sub(r'"\s*\n\s*"', "", path.read_text())
        for literal in re.findall(r'''//.*|'.'|"((?:[^"\\\n]|\\.)*)"''', joined):
            yield from COMMAND.findall(literal)


def starts_with(command, words):
    return f"{command} ".startswith(f"{words} ")


def runs(kind, *starts):
    """Declares commands of that kind's fix, and fails the test unless it runs them."""
    DECLARED.update((kind, start) for start in starts)

    def decorate(test):
        @functools.wraps(test)
        def checked(self):
            test(self)
            for start in starts:
                self.assertTrue(any(starts_with(each, start) for each in self.taken), start)
        return checked
    return decorate


class FixCase(SecureTest):
    """Commands go to the member `first`, which may be plain or secure."""

    def setUp(self):
        super().setUp()
        self.metrics_at, self.taken, self.variables = {}, [], {}
        self.first = None

    def observe(self, member):
        self.metrics_at[member] = f"127.0.0.1:{free_ports(1)[0]}"
        member.flags.append(f"--listen-metrics-urls=http://{self.metrics_at[member]}")
        return member

    def member(self, *flags):
        return self.observe(super().member(*flags))

    def prepare(self, count, flags=(), binary=None):
        members = super().prepare(count, flags, binary)
        self.metrics_at.update({member: member.address for member in members})
        return members

    def plain(self, count=1, *flags):
        members = self.bootstrap(count, flags)
        self.first = members[0]
        return members

    def source(self):
        """Another cluster, whose metrics do not count."""
        (member,) = self.bootstrap(1)
        del self.metrics_at[member]
        return member

    def shell(self, line):
        is_secure = isinstance(self.first, SecureMember)
        environment = {
            **plain_environment(), "STELE_COMMAND_TIMEOUT": f"{PATIENCE_S}s",
            "PATH": f"{pathlib.Path(self.server).parent}:{os.environ['PATH']}",
            **(self.variables or (variables_in(self.first.root_files) if is_secure
                                  else {"STELE_ENDPOINTS": self.first.address}))}
        return subprocess.run(line, shell=True, env=environment, cwd=self.root, text=True,
                              stdin=subprocess.DEVNULL, capture_output=True, timeout=3 * PATIENCE_S)

    def succeed(self, line):
        done = self.shell(line)
        self.assertEqual(done.returncode, 0, f"{line}: {done.stdout}{done.stderr}")
        return done.stdout

    def status(self):
        line = "env -u STELE_COMMAND_TIMEOUT stele status -w json --dial-timeout=1s"
        return json.loads(self.shell(line).stdout)

    def await_metric(self, kind, value):
        def highest():
            return max(scrape(address).value("stele_finding", kind=kind)
                       for member, address in self.metrics_at.items()
                       if member.process and not member.has_exited())
        if kind in EXPORTED:
            eventually(lambda: highest() == value, f"the metric of {kind} is not {value}",
                       pause=0.2)

    def await_fix(self, kind, text=""):
        """Waits for a finding with that text, and returns its fix."""
        fix = eventually(lambda: [each["fix"] for each in self.status()["findings"]
                                  if each["kind"] == kind and text in each["text"]],
                         self.status, pause=0.2)[0]
        for command in COMMAND.findall(fix):
            self.assertTrue(any(each == kind and starts_with(command, start)
                                for each, start in DECLARED), f"no test runs {command} for {kind}")
        self.await_metric(kind, 1)
        return fix

    def await_end(self, kind):
        def has_ended():
            status = self.status()
            return status["health"] != "unavailable" and all(
                each["kind"] != kind for each in status["findings"])
        eventually(has_ended, self.status, pause=0.2)
        self.await_metric(kind, 0)

    def take(self, fix, start="", **placeholders):
        """The printed commands with that start. Placeholders are words in capitals."""
        commands = [each for each in COMMAND.findall(fix) if each.startswith(start)]
        self.assertTrue(commands, f"no '{start}' in: {fix}")
        self.taken += commands
        return [re.sub(r"\b[A-Z]{2,}\b", lambda word: str(placeholders[word[0]]), each)
                for each in commands]

    def follow(self, fix, start="", **placeholders):
        """Runs those commands, and returns their output."""
        return "".join(map(self.succeed, self.take(fix, start, **placeholders)))

    def invited_flags(self, fix):
        """Runs `stele member invite`, and what that prints up to the flags of steled."""
        write_token, flags = self.follow(fix).split("&& steled")
        self.succeed(write_token)
        return [self.root / word if word == "token" else word for word in flags.split()]
