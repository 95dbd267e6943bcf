#!/usr/bin/env python3
"""Members come and go by etcdctl's commands while etcdctl writes.

One member becomes three, by a voter and by a learner that is promoted; leadership is moved; the
leader and another are removed. Every put that etcdctl called a success is there at the end.
"""

import argparse
import json
import pathlib
import subprocess
import sys
import tempfile
import threading

from etcdctl_cluster import dying_with_parent, etcdctl_environment
from member_process import plain_environment
from members import Member
from waiting import TimedOut, eventually

PATIENCE_S = 30
EXIT_REMOVED = 3


def start(member, variables):
    """Takes the cluster's settings from the variables that `member add` printed."""
    command = [word for word in member.command() if not word.startswith("--initial-")]
    member.launch(command, env={**plain_environment(), **variables})


class Run:
    """The steps, with what went wrong."""

    def __init__(self, binary, etcdctl, directory):
        self.binary, self.etcdctl, self.directory = binary, etcdctl, directory
        self.members, self.everybody, self.problems = [], [], []
        self.acknowledged, self.stopping = set(), False
        self.tries = 0

    def ctl(self, *words, endpoints=None):
        """Exit code, output and error output of etcdctl."""
        endpoints = endpoints or [member.address for member in self.members]
        done = subprocess.run(
            dying_with_parent([self.etcdctl, "--command-timeout=10s", *words]),
            env=etcdctl_environment(endpoints), capture_output=True, text=True, timeout=PATIENCE_S)
        return done.returncode, done.stdout, done.stderr

    def expect(self, condition, text):
        if not condition:
            self.problems.append(text)

    def wait_for(self, condition, text):
        try:
            eventually(condition)
        except TimedOut:
            self.problems.append(text)

    def write(self):
        """A client that tries every put until it succeeds."""
        count = 0
        while not self.stopping:
            count += 1
            while not self.stopping:
                self.tries += 1
                code, _, _ = self.ctl("put", f"load/{count}", str(count))
                if code == 0:
                    self.acknowledged.add(count)
                    break

    def await_writes(self):
        goal = len(self.acknowledged) + 5
        self.wait_for(lambda: len(self.acknowledged) >= goal, "writes do not go on")

    def first(self):
        member = Member(self.binary, self.directory, "m0", ())
        self.everybody.append(member)
        start(member, {"ETCD_INITIAL_CLUSTER": f"m0={member.peer_url}",
                       "ETCD_INITIAL_ADVERTISE_PEER_URLS": member.peer_url})
        self.wait_for(member.is_ready, "m0 does not start")
        self.members.append(member)

    def add(self, name, *flags):
        member = Member(self.binary, self.directory, name, ())
        self.everybody.append(member)
        code, out, err = self.ctl("member", "add", name, f"--peer-urls={member.peer_url}", *flags)
        self.expect(code == 0, f"member add {name}: {err}")
        self.expect(" added " in out and " cluster " in out, f"member add says {out}")
        variables = dict(line.split("=", 1) for line in out.splitlines() if line.startswith("ETCD_"))
        # Who joins is named by its URL in the cluster. Some instructions leave the other one out.
        if name == "m1":
            del variables["ETCD_INITIAL_ADVERTISE_PEER_URLS"]
        start(member, {name: value.strip('"') for name, value in variables.items()})
        self.wait_for(member.is_ready, f"{name} does not start")
        self.members.append(member)
        self.await_writes()
        return member

    def identity(self, member):
        code, out, _ = self.ctl("endpoint", "status", "-w", "json", endpoints=[member.address])
        if code != 0:
            return None, None
        status = json.loads(out)[0]["Status"]
        return f"{status['header']['member_id']:x}", f"{status['leader']:x}"

    def leader(self):
        for member in self.members:
            own, leader = self.identity(member)
            if own is not None and own == leader:
                return member
        return None

    def remove(self, member):
        own, _ = self.identity(member)
        rest = [other for other in self.members if other is not member]
        code, out, err = self.ctl("member", "remove", own)
        self.expect(code == 0, f"member remove: {err}")
        self.expect(out.startswith("Member ") and " removed from cluster " in out, out)
        self.members = rest
        self.wait_for(lambda: member.process.poll() is not None, "a removed member goes on")
        self.expect(member.process.poll() == EXIT_REMOVED, f"it ended with {member.process.poll()}")
        self.await_writes()

    def run(self):
        self.first()
        writer = threading.Thread(target=self.write)
        writer.start()
        try:
            self.steps()
        finally:
            self.stopping = True
            writer.join()
        _, out, _ = self.ctl("get", "load/", "--prefix", "--keys-only")
        present = {int(line.split("/")[1]) for line in out.splitlines() if line}
        lost = self.acknowledged - present
        self.expect(not lost, f"lost: {sorted(lost)[:20]}")
        print(f"{len(self.acknowledged)} puts acknowledged in {self.tries} tries, {len(lost)} lost")

    def steps(self):
        self.await_writes()
        self.add("m1")
        learner = self.add("m2", "--learner")
        own, _ = self.identity(learner)
        self.wait_for(lambda: self.ctl("member", "promote", own)[0] == 0, "no promotion")
        code, out, err = self.ctl("move-leader", own)
        self.expect(code == 0 and out.startswith("Leadership transferred from "), out + err)
        code, out, _ = self.ctl("member", "list")
        self.expect(len(out.splitlines()) == 3 and ", true" not in out, f"member list: {out}")
        self.remove(self.leader())
        self.remove(self.leader())
        code, _, err = self.ctl("member", "remove", self.identity(self.members[0])[0])
        self.expect(code != 0 and "not enough started members" in err, err)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--server", required=True)
    parser.add_argument("--etcdctl", default="etcdctl")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="stele-etcdctl-") as directory:
        run = Run(options.server, options.etcdctl, pathlib.Path(directory))
        try:
            run.run()
        finally:
            for member in run.everybody:
                member.end()
        if run.problems:
            for member in run.everybody:
                print(f"--- {member.log_path}\n{member.log_path.read_text()[-3000:]}")
    print("\n".join(run.problems))
    return 1 if run.problems else 0


if __name__ == "__main__":
    sys.exit(main())
