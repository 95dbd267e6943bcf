"""Runs the four clients on a fixed schedule, and counts what they report.

Each is a program with the arguments `ENDPOINT,ENDPOINT... HOME...`, whose watches or primaries
begin at each HOME. A line of input, `put KEY VALUE` or `get KEY`, starts a request, whether or not
earlier ones have ended. It prints these lines:

    ready                    event WATCH REVISION      demoted PRIMARY REASON
    ok put|get               ended WATCH REASON        expired
    failed put|get REASON
"""

import collections
import itertools
import os
import pathlib
import subprocess
import sys
import threading
import time

from gateway_client import b64
from member_process import MemberProcess
from verdict import late_watches
from waiting import eventually

HERE = pathlib.Path(__file__).resolve().parent
TICK_S = 0.25
TICKS_PER_REQUEST = {"go": 1, "grpc-js": 1, "stele": 4}
DEADLINE_S = 5
WATCHES_PER_HOME = 4
RANDOM_BYTES = 1500  # a put does not fit into one packet, even if it is compressed


def sleep_until(moment):
    time.sleep(max(0, moment - time.monotonic()))


class Client(MemberProcess):
    def __init__(self, log_path, command):
        super().__init__(log_path)
        self.lines = []
        self.sent = 0
        self.launch(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        threading.Thread(target=self._listen, daemon=True).start()

    def _listen(self):
        for line in self.process.stdout:
            self.lines.append((time.monotonic(), line.split()))

    def said(self, *start):
        """The time and the other words of each line with this start."""
        return [(at, words[len(start):]) for at, words in self.lines
                if tuple(words[:len(start)]) == start]

    def send(self, line):
        self.sent += 1
        print(line, file=self.process.stdin, flush=True)


class Clients:
    def __init__(self, stack, members, logs, stele, go_client):
        """Returns when every watch has had an event. `members` are in the order of their roles."""
        homes = [member.address for member in members if not member.has_exited()]
        arguments = [",".join(member.address for member in members), *homes]
        self.all = {}
        for name, command in (("go", [go_client]), ("grpc-js", ["node", HERE / "js_client.js"]),
                              ("stele", [sys.executable, "-B", HERE / "stele_client.py", stele]),
                              ("patroni", [sys.executable, "-B", HERE / "patroni_client.py"])):
            self.all[name] = client = Client(logs / f"{name}.log", [*command, *arguments])
            stack.callback(client.end)
            client.wait_until("was ready", lambda: client.said("ready"))
        self.revision = 0  # the watches began at different revisions before this one
        self.late = set()

        def all_watch():
            watches = len(self._arrivals())
            self.revision = int(members[0].call("kv/put", key=b64("watched"))["header"]["revision"])
            return watches == WATCHES_PER_HOME * len(homes)
        eventually(all_watch, "a watch did not begin", pause=TICK_S)

    def run(self, seconds):
        """Returns the figures when the last request has had its time."""
        began = time.monotonic()
        self.all["patroni"].send("start")
        for tick in range(int(seconds / TICK_S)):
            sleep_until(began + tick * TICK_S)
            for name, ticks in TICKS_PER_REQUEST.items():
                client, key = self.all[name], "watched" if name == "go" else name
                if tick % ticks == 0:
                    client.send(f"get {key}" if client.sent % 2
                                else f"put {key} {b64(os.urandom(RANDOM_BYTES))}")
        time.sleep(DEADLINE_S)
        for client in self.all.values():
            assert not client.has_exited(), client.never("reached the end")
        return self._figures(began, began + seconds)

    def troubles(self, origin):
        """What went wrong, with the seconds since `origin`."""
        return [f"{at - origin:6.1f} {name} {kind} {' '.join(words)}"
                for name, client in self.all.items()
                for kind in ("failed", "ended", "demoted", "expired")
                for at, words in client.said(kind)] + [f"late {each}" for each in self.late]

    def _arrivals(self):
        arrivals = collections.defaultdict(dict)
        for name, client in self.all.items():
            for at, (watch, revision) in client.said("event"):
                own = arrivals[f"{name} {watch}"]
                if int(revision) > self.revision:
                    own.setdefault(int(revision), at)
        return arrivals

    def _figures(self, began, end):
        self.late = late_watches(self._arrivals(), time.monotonic())
        ended = {f"{name} {words[0]}" for name, client in self.all.items()
                 for _, words in client.said("ended")}
        writes = [at for client in self.all.values() for at, _ in client.said("ok", "put")]
        gap = max(later - at for at, later in itertools.pairwise(sorted([began, *writes, end])))
        return {**{name: self.all[name].sent - len(self.all[name].said("ok"))
                   for name in TICKS_PER_REQUEST},
                "demotions": len(self.all["patroni"].said("demoted")),
                "lost_leases": len(self.all["go"].said("expired")),
                "ended_watches": len(ended), "broken_watches": len(ended | self.late),
                "write_gap_s": round(gap, 1)}
