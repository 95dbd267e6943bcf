"""Runs real processes with all features on, through a seeded series of faults and operators'
actions, and checks the outcomes. Needs root. docs/testing/testing.md has the details."""

import argparse
import itertools
import os
import pathlib
import random
import shutil
import subprocess
import sys
import tempfile
import time

from actions import ACTIONS, KNOWN_FAILURES
from checks import CHECKS
from fleet_actions import FLEET_ACTIONS
from hosts import isolate
from site_under_test import Site
from workload import Workload

ALL_ACTIONS = ACTIONS | FLEET_ACTIONS
INTERRUPTED = 130
FAILURES = (AssertionError, OSError, ValueError, RuntimeError, subprocess.SubprocessError)


class Drill:
    def __init__(self, options, root):
        self.options, self.root = options, root
        self.checks = dict(CHECKS)
        self.history, self.failures = [], []
        self.site = self.load = self.way_back = self.random = None

    def open_site(self):
        self.site = Site(pathlib.Path(tempfile.mkdtemp(dir=self.root)), self.options.server)
        self.way_back = self.options.previous
        self.site.open(self.way_back or self.options.server)
        self.load = Workload(self.site)
        self.site.callback(self.load.stop)
        self.load.start()
        if self.way_back:
            self.roll(self.options.server)
        self.site.await_health()
        # What fails without any fault would hide everything else.
        for name, error in self.failed_checks().items():
            self.fail("start", f"{name}: {error}")
            del self.checks[name]

    def close_site(self):
        if self.site:
            self.site.close()
        self.site = None

    def any_member(self, *roles):
        """By role, so that a seed hits the leader again, whichever member that is."""
        return self.site.with_role(self.random.choice(roles or ["leader", "follower", "spare"]))[0]

    def clock(self, offset_s):
        return {"LD_PRELOAD": str(self.options.clock_library), "CLOCK_OFFSET_S": str(offset_s)}

    def roll(self, *binaries):
        for binary, member in itertools.product(binaries, self.site.members):
            member.stop()
            member.binary = binary
            member.start().ready()

    def finalize(self):
        if self.way_back:
            self.site.admin("cluster", "finalize")
        self.way_back = None

    def failed_checks(self):
        errors = {}
        for name, check in self.checks.items():
            try:
                check(self.site, self.load)
            except FAILURES as error:
                errors[name] = error
        return errors

    def endure(self):
        time.sleep(self.random.uniform(2, 6))  # the length of the fault
        if self.site.is_healthy() and (errors := self.failed_checks()):
            assert not self.site.is_healthy(), f"status says healthy, but {errors}"

    def fail(self, name, text):
        print(f"FAILED {name}: {text}\n  seed {self.options.seed}, actions "
              f"{','.join(self.history)}; logs in {self.site.root}")
        self.failures.append(name)

    def perform(self, name):
        began = time.monotonic()
        self.random = random.Random(f"{self.options.seed} {len(self.history)}")
        self.history.append(name)
        try:
            if self.site is None:
                self.open_site()
            ALL_ACTIONS[name](self, self.site)
            self.site.await_health()
            errors = self.failed_checks()
            assert not errors, f"status says healthy, but {errors}"
            if self.load.fleet:
                self.load.fleet.check()
            rows = f" and {len(self.load.fleet.acknowledged)} rows" if self.load.fleet else ""
            print(f"ok {name}: {time.monotonic() - began:.0f} s, "
                  f"{len(self.load.acknowledged)} writes{rows} checked")
        except FAILURES as error:
            if name in KNOWN_FAILURES and KNOWN_FAILURES[name] in str(error):
                print(f"known failure {name}: {KNOWN_FAILURES[name]}")
            else:
                self.fail(name, error)
            self.close_site()


def chosen_actions(options):
    """The named actions, a part of all, or all in random orders until the time is over."""
    names = [name for name in (ACTIONS if options.skip_fleet else ALL_ACTIONS)
             if not (options.skip_known and name in KNOWN_FAILURES)]
    order = random.Random(options.seed)
    if options.actions:
        yield from options.actions
    elif options.part:
        number, parts = options.part
        names = names[number - 1::parts]
        yield from order.sample(names, len(names))
    else:
        deadline = time.monotonic() + 60 * options.minutes
        while True:
            for name in order.sample(names, len(names)):
                yield name
                if time.monotonic() > deadline:
                    return


def parse_options():
    def path(text):
        return pathlib.Path(text).resolve()

    parser = argparse.ArgumentParser(prog="./dev drill", description=__doc__,
                                     epilog="actions: " + ", ".join(ALL_ACTIONS))
    add = parser.add_argument
    add("--seed", type=int, default=random.randrange(1_000_000))
    add("--minutes", type=float, default=10, help="draw no action after this time (10)")
    add("--count", type=int, help="end after so many actions")
    add("--actions", type=lambda text: text.split(","), help="these, separated by commas")
    add("--part", type=int, nargs=2, metavar=("I", "N"),
        help="the I-th of N parts that together have every action")
    add("--skip-known", action="store_true", help="leave out the known failures")
    add("--skip-fleet", action="store_true", help="leave out the actions that need containers")
    add("--keep-going", action="store_true", help="continue with a new cluster after a failure")
    add("--server", type=path, default="build/release/bin/steled",
        help="the steled to test, with stele beside it (this checkout's)")
    add("--previous", type=path, help="the steled of the previous release, to upgrade from; "
                                      "without it, the action upgrade only restarts the members")
    add("--clock-library", type=path, required=True, help=argparse.SUPPRESS)
    options = parser.parse_args()
    for file in filter(None, [options.server, options.previous, options.clock_library]):
        if not file.is_file():
            parser.error(f"there is no file {file}")
    if options.minutes < 0 or (options.count is not None and options.count < 1):
        parser.error("--count must be at least 1, and --minutes must not be negative")
    if options.part and (options.actions or not 1 <= options.part[0] <= options.part[1]):
        parser.error("--part needs an I from 1 to N, and excludes --actions")
    if options.skip_fleet and FLEET_ACTIONS.keys() & set(options.actions or []):
        parser.error("--actions names an action of the fleet, but --skip-fleet is given")
    if unknown := set(options.actions or []) - ALL_ACTIONS.keys():
        parser.error(f"there is no action {', '.join(unknown)}; --help lists them")
    return options


def main():
    options = parse_options()
    isolate()
    print(f"seed {options.seed}")
    drill = Drill(options, tempfile.mkdtemp(prefix="stele-drill-"))
    try:
        for name in itertools.islice(chosen_actions(options), options.count):
            drill.perform(name)
            if drill.failures and not options.keep_going:
                break
    except KeyboardInterrupt:
        print(f"interrupted; the logs stay in {drill.root}")
        os._exit(INTERRUPTED)  # the end of the PID namespace ends all processes
    drill.close_site()
    print(f"{len(drill.history)} actions, {len(drill.failures)} failures")
    if not drill.failures:
        shutil.rmtree(drill.root)
    return min(len(drill.failures), 1)


if __name__ == "__main__":
    sys.exit(main())
