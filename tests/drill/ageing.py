"""Runs the drill's site with short intervals while clients, leases and deployments come and go,
and fails if memory, threads, descriptors, files or keys keep growing. Needs root."""

import argparse
import collections
import json
import os
import pathlib
import shutil
import tempfile
import time

from actions import follow_flags
from fleet import Fleet, fleet_lab
from growth import Growth, directory_gauges, process_gauges
from hosts import Program, isolate
from secure_members import Repeater
from site_under_test import Site

SHORT_INTERVALS = ["--cert-lifetime=2m", "--scrub-interval=30", f"--stele-cache-bytes={16 << 20}",
                   "--watch-progress-notify-interval=1s"]
REPLICA = ["exec", "--prefix=/drill/config/", "--rollout=shop", "--min-healthy=1s", "--"]


class Ageing:
    def __init__(self, site):
        self.site, self.files = site, site.root / "app"
        site.open(site.server)
        site.admin("backup", "enable", site.url, "--keep=1m", "--verify-every=30s", "--yes")
        site.admin("role", "grant-permission", "app", "--prefix", "readwrite", "/stele/")
        site.admin("put", "/drill/config/value", "first")
        self.standby = site.new_member()
        self.standby.flags += [*follow_flags(site.members), "--follow-check-interval=20s"]
        self.standby.start("--init").ready()
        self.fleet = site.enter_context(Fleet(site, self.files))
        self.fleet.open()
        (site.root / "template").write_text("{{key value}}")
        self.wrappers = [self.spawn(*words) for words in (
            [*REPLICA, "sleep", "1d"], ["cert", "renew", "--watch", self.files],
            ["elect", "/drill/job", "--again", "--", "sleep", "2"],
            ["service", "register", "shop", "127.0.0.1:1", "--check=true", "--", "sleep", "1d"],
            ["render", "--prefix=/drill/config/", f"{site.root}/template:{site.root}/rendered"],
            ["watch", "--prefix", "/drill/config/"])]
        for program in self.wrappers:
            site.callback(program.end)

    def spawn(self, *words):
        return Program([self.site.stele, *words], self.site.environment(self.files),
                       self.site.root / words[0])

    def write(self, number):
        members = [self.standby] if number % 2 else None
        lease = self.site.admin("lease", "grant", 5, members=members).split()[1]
        self.site.as_root("put", f"/drill/leased/{number}", os.urandom(20_000).hex(),
                          f"--lease={lease}", members=members)

    def crash_clients(self, number):
        self.site.admin("put", "/drill/config/value", number)
        programs = [self.spawn(*words, "sleep", "1d") for words in (
            REPLICA, ["lock", f"/drill/locks/{number}", "--"],
            ["service", "register", f"s{number}", "127.0.0.1:1", "--check=true", "--"])]
        time.sleep(5)  # their lifetime
        for program in programs:
            program.end()
        # A crashed instance stays listed until an operator retires it (docs/discovery.md).
        self.site.admin(
            "del", f"/stele/health/skydns/internal/fleet/s{number}/127-0-0-1-1@expected")

    def deploy(self, number):
        file = self.site.root / "passing.yaml"
        for version in range(2):
            file.write_text(json.dumps({"name": f"p{number}", "services": {f"web{number}": {
                "image": fleet_lab.IMAGE, "deploy": {"update_config": {"monitor": "1s"}},
                "command": ["sh", "-c", f"trap exit TERM; sleep 100{version} & wait"]}}}))
            self.site.admin("fleet", "apply", "-f", file)
        self.site.admin("fleet", "down", "-p", f"p{number}")

    def gauges(self):
        yield from process_gauges()
        yield from directory_gauges("archive", self.site.archive)
        for member in *self.site.members, self.standby:
            yield from directory_gauges(member.name, member.data_dir)
        for host in self.fleet.lab.hosts:
            yield from directory_gauges(f"agent of {host.name}", host.directory / "agent")
        keys = self.site.admin("get", "--prefix", "", "--keys-only").split()
        yield "keys", len(keys)
        yield from collections.Counter("/".join(key.split("/")[:4]) for key in keys).items()
        yield "leases", self.site.admin("lease", "list").count("\n") - 1

    def run(self, seconds):
        growth, began = Growth(), time.monotonic()
        with (Repeater(self.write, 0.5) as writes, Repeater(self.crash_clients, 3) as crashes,
              Repeater(self.deploy, 10) as deployments):
            while (share := (time.monotonic() - began) / seconds) < 1:
                growth.record(share, self.gauges())
                time.sleep(5)  # between samples
        print(f"{len(writes.results)} leases, {len(crashes.results)} rounds of crashes, "
              f"{len(deployments.results)} projects")
        growing = growth.report()
        assert not any(each.has_exited() for each in self.wrappers), "a wrapper has exited"
        self.site.await_health()
        self.site.admin("follow", "status", members=[self.standby])
        self.fleet.check()
        assert not growing, f"these keep growing: {growing}"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--server", type=pathlib.Path, required=True)
    parser.add_argument("--minutes", type=float, default=25)
    options = parser.parse_args()
    isolate()
    root = pathlib.Path(tempfile.mkdtemp(prefix="stele-ageing-"))
    print("the logs are in", root)
    with Site(root, options.server.resolve(), SHORT_INTERVALS) as site:
        Ageing(site).run(60 * options.minutes)
    shutil.rmtree(root)


if __name__ == "__main__":
    main()
