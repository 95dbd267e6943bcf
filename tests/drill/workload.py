"""Clients that write, watch, hold a lock and render a file throughout the drill."""

import contextlib
import itertools
import json

from hosts import Program
from secure_members import Repeater

LOG = "/drill/log/"
# Each holder appends the revision of its lock, which only rises unless two hold it at once.
HOLD = 'for i in 1 2 3 4 5; do echo "$ETCD_LOCK_REV" >>"$0"; sleep 0.2; done'


class Workload:
    def __init__(self, site):
        self.site, self.files = site, site.root / "app"
        self.acknowledged = {}  # key: revision
        self.attempted = set()
        self.intrusions = []
        self.journal, self.rendered = site.root / "holders", site.root / "rendered"
        self.numbers = itertools.count()
        self.running = contextlib.ExitStack()
        self.programs, self.watches = {}, []
        self.fleet = None

    def start(self):
        """Also after the clients were given new endpoints or certificates."""
        self.stop()
        if self.fleet:
            self.fleet.reconnect()
        self.journal.write_text("")
        self.watches = []
        template = self.site.root / "template"
        template.write_text("{{key value}}")
        lock = ["lock", "/drill/lock", "--", "sh", "-c", HOLD, self.journal]
        self.commands = {
            "watch": ["watch", "--prefix", LOG, "-w", "json"], "lock-1": lock, "lock-2": lock,
            "render": ["render", "--prefix=/drill/config/", f"{template}:{self.rendered}"]}
        self.restart_exited(0)
        for step, pause in (self.write, 0.2), (self.intrude, 1), (self.restart_exited, 0.5):
            self.running.enter_context(Repeater(step, pause))

    def stop(self):
        self.running.close()
        while self.programs:
            self.programs.popitem()[1].end()

    def spawn(self, name, words, wrap=list):
        return Program(wrap([self.site.stele, *words]), self.site.environment(self.files),
                       self.site.root / name)

    def restart_exited(self, _):
        """As a service manager does."""
        for name, words in self.commands.items():
            if name in self.programs and not self.programs[name].has_exited():
                continue
            is_watch = name == "watch"
            self.programs[name] = self.spawn(f"{name}-{next(self.numbers) * is_watch}", words)
            if is_watch:
                self.watches.append(self.programs[name].output)

    def write(self, _=None):
        key = f"{LOG}{next(self.numbers)}"
        self.attempted.add(key)
        code, said = self.site.run(self.files, "put", key, "value", "-w", "json")
        if code == 0:
            self.acknowledged[key] = json.loads(said)["header"]["revision"]
        return code == 0 and key

    def intrude(self, _=None):
        for files in self.site.root / "reader", *self.site.shut_out[-1:]:
            if self.site.run(files, "put", "/drill/forbidden", "x", "--command-timeout=1s")[0] == 0:
                self.intrusions.append(files.name)

    def watched(self):
        """For each run of the watch, the revisions of its events."""
        return [[event["kv"]["mod_revision"] for line in path.read_text().split("\n")[:-1]
                 for event in json.loads(line).get("Events") or []] for path in self.watches]
