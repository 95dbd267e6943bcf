"""Scripts with children hand a lock or a leadership over under seeded faults, and never overlap.
usage: --server STELED [--rounds N] [--seed N] [--ttl SECONDS]"""

import argparse
import concurrent.futures
import os
import pathlib
import random
import signal
import sys
import time
import unittest

from delivery_case import DeliveryCase, main

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))
from relay import Relay  # noqa: E402

parser = argparse.ArgumentParser()
parser.add_argument("--rounds", type=int, default=26)
parser.add_argument("--seed", type=int, default=1)
parser.add_argument("--ttl", type=int, default=3)
OPTIONS = parser.parse_known_args()[0]

# Every process of a holder inherits the file lock, so the kernel knows whether one is left.
JOB = """exec 9>>"$0.flock"
flock -n 9 || echo "$0 $STELE_FENCING_TOKEN" >>overlaps
%s
echo "$STELE_FENCING_TOKEN $PPID $(date +%%s.%%N)" >>"$0"
sleep 100; true"""
CHILDREN = ["sleep 100 &", "(setsid sleep 100 &)", "trap '' TERM; (setsid sleep 100 &)",
            "(trap '' TERM; for i in $(seq 500); do sleep 0.2; done) &"]
FAULTS = {
    "partition": lambda wrapper, keeper, relay: setattr(relay, "is_silent", True),
    "term": lambda wrapper, keeper, relay: wrapper.terminate(),
    "hangup": lambda wrapper, keeper, relay: wrapper.send_signal(signal.SIGHUP),
    "kill": lambda wrapper, keeper, relay: wrapper.kill(),
    "stop": lambda wrapper, keeper, relay: wrapper.send_signal(signal.SIGSTOP),
    "kill group": lambda wrapper, keeper, relay: os.killpg(wrapper.pid, signal.SIGKILL),
    "stop group": lambda wrapper, keeper, relay: os.killpg(wrapper.pid, signal.SIGSTOP),
    "kill keeper": lambda wrapper, keeper, relay: os.kill(keeper, signal.SIGKILL),
}


class HandoverTest(DeliveryCase):
    def holders(self, name):
        return [line.split() for line in self.read(name).splitlines()]

    def candidate(self, verb, name, ttl, children):
        relay = Relay(int(self.cluster[0].address.rsplit(":", 1)[1]))
        self.addCleanup(relay.close)
        # The test may run under nohup.
        return relay, self.start(
            f"--endpoints=127.0.0.1:{relay.port}", verb, name, f"--ttl={ttl}s", "--stop-timeout=1s",
            "--", "env", "--default-signal=HUP", "sh", "-c", JOB % children, name,
            cwd=self.directory, start_new_session=True)

    def hand_over(self, name, faults, new_candidate, chance):
        """Returns the seconds from each fault to the successor's start."""
        relay, wrapper = new_candidate()
        self.eventually(lambda: self.holders(name))
        delays = []
        for count, fault in enumerate(faults, 1):
            successor = new_candidate()
            self.eventually(lambda: len(self.values(name + "/")) == 2)
            time.sleep(chance.random() / 2)
            began = time.time()
            FAULTS[fault](wrapper, int(self.holders(name)[-1][1]), relay)
            self.eventually(lambda: len(self.holders(name)) > count)
            delays.append(float(self.holders(name)[-1][2]) - began)
            wrapper.kill()
            wrapper.communicate()
            relay.close()
            relay, wrapper = successor
        wrapper.terminate()
        wrapper.communicate()
        tokens = [int(each[0]) for each in self.holders(name)]
        self.assertEqual(tokens, sorted(set(tokens)))
        return delays

    def lane(self, first_fault):
        name = first_fault.replace(" ", "-")
        chance = random.Random(f"{OPTIONS.seed} {name}")
        faults = [first_fault, *chance.choices(list(FAULTS), k=OPTIONS.rounds - 1)]
        return len(self.hand_over(name, faults, lambda: self.candidate(
            chance.choice(["lock", "elect"]), name, OPTIONS.ttl, chance.choice(CHILDREN)), chance))

    def test_holders_never_overlap(self):
        with concurrent.futures.ThreadPoolExecutor(len(FAULTS)) as pool:
            print(f"{sum(pool.map(self.lane, FAULTS))} hand-overs with seed {OPTIONS.seed}")
        self.assertEqual(self.read("overlaps"), "")

    @unittest.skipUnless(os.environ.get("STELE_JUDGES_SPEED"), "only in the long tier")
    def test_the_time_until_the_successor_runs(self):
        for fault, limit in ("kill", 7), ("term", 0.5):
            delays = self.hand_over(
                fault, [fault] * 5, lambda: self.candidate("elect", fault, 5, CHILDREN[0]),
                random.Random(OPTIONS.seed))
            print(f"{fault}: {min(delays):.3f} to {max(delays):.3f} s")
            self.assertLess(max(delays), limit)


if __name__ == "__main__":
    main()
