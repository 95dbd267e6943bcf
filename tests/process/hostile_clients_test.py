"""Hostile clients beside a decent one: whatever they do, the server goes on with the same process, its
memory grows by less than 64 MiB, and the decent client sees no error and hardly a delay.

The decent client reads and writes at a steady rate, and its latencies count from the instant at which
each request was due. Its p99 may at most double.

STELE_PROCESS_SCALE: every window lasts so many times longer. From 4 on this is the strict form, for a quiet
machine: the median of five windows under an attack against that of the three before and the three after it. A
median, because a disk has its bad moments; reads do not wait for it, and in no window may theirs reach 50 ms.
The short form meets busy machines: the best of three windows counts, and anything below 250 ms is forgiven.
usage: --server STELED [ATTACK...]"""

import base64
import json
import multiprocessing
import os
import pathlib
import resource
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request

import attacks
import tls_certificates
from etcdctl_cluster import PATIENCE_S, READY, die_with_parent, free_ports
from metrics_page import scrape

SCALE = float(os.environ.get("STELE_PROCESS_SCALE", "1"))
ATTACK_S = 0.6 * SCALE
STRICT = SCALE >= 4
RATE = 400
GROWTH_MAX = 64 << 20
LIMITS = {  # that an attack meets however busy the machine is
    attacks.reset_flood: "stream_resets", attacks.ping_flood: "pings",
    attacks.settings_flood: "control_frames", attacks.window_update_flood: "control_frames",
    attacks.empty_data_flood: "control_frames", attacks.continuation_flood: "frames",
    attacks.header_bomb: "header_bytes", attacks.giant_lengths: "message_bytes",
}
BLOWS_MIN = {attacks.idle_connections: attacks.IDLE_COUNT,
             attacks.bare_headers: attacks.BARE_COUNT, attacks.bare_streams: attacks.BARE_COUNT}
STALL_MS = 50
FORGIVEN_MS = 0 if STRICT else 250


class Member:
    """A member alone that listens with and without TLS."""

    def __init__(self, binary, directory):
        directory = pathlib.Path(directory)
        self.port, self.tls_port, peer = free_ports(3)
        pair = tls_certificates.Authority(directory, "ca").issue("server", "server")
        clients = f"http://127.0.0.1:{self.port},https://127.0.0.1:{self.tls_port}"
        peer = f"http://127.0.0.1:{peer}"
        self.log = directory / "log"
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(
                [binary, "--name=m", f"--data-dir={directory}/data", f"--listen-client-urls={clients}",
                 f"--advertise-client-urls={clients}", f"--listen-peer-urls={peer}",
                 f"--initial-advertise-peer-urls={peer}", f"--initial-cluster=m={peer}",
                 f"--cert-file={pair.certificate}", f"--key-file={pair.key}"],
                stdout=log, stderr=log, stdin=subprocess.DEVNULL, preexec_fn=die_with_parent)
        deadline = time.monotonic() + PATIENCE_S
        while READY not in self.log.read_bytes():
            assert self.process.poll() is None and time.monotonic() < deadline, self.log.read_text()
            time.sleep(0.02)

    def memory(self):
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        return int(status.split("RssAnon:")[1].split()[0]) << 10

    def limit_hits(self):
        page = scrape(f"127.0.0.1:{self.port}")
        samples = page.families["stele_limit_hits_total"].samples
        return {labels["limit"]: value for _, labels, value in samples}


class MemoryPeak:
    """The most memory that the member has while this is open."""

    def __init__(self, member):
        self.member, self.over = member, threading.Event()
        self.first = self.most = member.memory()
        self.thread = threading.Thread(target=self._look)

    def _look(self):
        while not self.over.wait(0.02):
            self.most = max(self.most, self.member.memory())

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.over.set()
        self.thread.join()

    @property
    def growth(self):
        return self.most - self.first


class Bench:
    def __init__(self, bin_directory, member):
        self.program = str(bin_directory / "stele-bench")
        self.endpoint = f"--endpoints=127.0.0.1:{member.port}"

    def start(self, *words, nice=0):
        return subprocess.Popen(
            [self.program, *words, self.endpoint, "--json"], stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL, preexec_fn=lambda: (os.nice(nice), die_with_parent()))

    def decent(self, seconds):
        """Half reads, half writes."""
        return self.start("mixed", "--read-percent=50", f"--rate={RATE}", "--clients=400", "--conns=4",
                          "--key-space=1000", f"--duration={seconds}s")


class Report:
    def __init__(self, process):
        report = json.loads(process.communicate(timeout=PATIENCE_S + 20 * ATTACK_S)[0])
        self.rate = report["ok_per_s"]
        self.p99_ms = max(row["p99_us"] for row in report["operations"].values()) / 1000
        self.operations = report["operations"]
        self.errors = report["errors_by_kind"]


class Attacker:
    """A process that attacks while this is open, with what the decent leave of the processor."""

    def __init__(self, attack, target):
        self.done = multiprocessing.Value("Q", 0, lock=False)  # its one writer is killed at any moment
        self.process = multiprocessing.Process(target=self._run, args=(attack, target))

    def _run(self, attack, target):
        die_with_parent()
        os.nice(15)
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        attack(target, self.done)

    def __enter__(self):
        self.process.start()
        self.reach(1)
        return self

    def reach(self, count):
        deadline = time.monotonic() + PATIENCE_S
        while self.done.value < count and time.monotonic() < deadline:
            time.sleep(0.01)

    def __exit__(self, *_):
        self.process.kill()
        self.process.join()


def put(member, key, value):
    body = {name: base64.b64encode(each).decode() for name, each in (("key", key), ("value", value))}
    request = urllib.request.Request(f"http://127.0.0.1:{member.port}/v3/kv/put",
                                     data=json.dumps(body).encode())
    with urllib.request.urlopen(request, timeout=PATIENCE_S):
        pass


class Failures(list):
    def expect(self, fact, text):
        if not fact:
            self.append(text)
            print(f"  FAILED: {text}", flush=True)


class Calm:
    """The decent client's p99 while nobody attacks, and what it may be while somebody does. `window`, here
    and below, measures it once."""

    def __init__(self, window):
        self.window, self.seen = window, []
        self.look()

    def look(self):
        if STRICT:
            self.seen = self.seen[-3:] + [self.window() for _ in range(3)]
        else:
            self.seen = [self.window()]

    @property
    def p99_ms(self):
        return statistics.median(self.seen)

    def allows(self, p99_ms):
        return p99_ms <= max(2 * self.p99_ms, FORGIVEN_MS)


def disturbed_p99(window, calm):
    if STRICT:
        return statistics.median(window() for _ in range(5))
    seen = [window()]
    while len(seen) < 3 and not calm.allows(min(seen)):
        seen.append(window())
    return min(seen)


def under_attack(attack, member, bench, calm, failures):
    """One attack; the line of the table that docs/testing.md shows."""
    name, reads = attack.__name__, []

    def window():
        decent = Report(bench.decent(ATTACK_S))
        failures.expect(not decent.errors, f"{name}: the decent client saw {decent.errors}")
        reads.append(decent.operations["range"]["p99_us"] / 1000)
        return decent.p99_ms

    limit = LIMITS.get(attack)
    hits = member.limit_hits()
    with MemoryPeak(member) as memory, \
            Attacker(attack, attacks.Target(member.port, member.tls_port)) as attacker:
        p99 = disturbed_p99(window, calm)
        attacker.reach(BLOWS_MIN.get(attack, 1))
        deadline = time.monotonic() + PATIENCE_S
        while limit and member.limit_hits()[limit] == hits[limit] and time.monotonic() < deadline:
            time.sleep(0.1)
    if STRICT or not calm.allows(p99):
        calm.look()
    print(f"{name:22} {attacker.done.value:9} blows   p99 {p99:7.1f} ms "
          f"(calm {calm.p99_ms:.1f}, {p99 / calm.p99_ms:.2f} times)   reads at worst {max(reads):4.1f} ms   "
          f"memory +{memory.growth / 2**20:5.1f} MiB", flush=True)
    failures.expect(attacker.done.value > 0, f"{name}: nothing was done")
    if limit:
        failures.expect(member.limit_hits()[limit] > hits[limit], f"{name}: {limit} was not counted")
    failures.expect(memory.growth < GROWTH_MAX, f"{name}: memory grew by {memory.growth >> 20} MiB")
    failures.expect(calm.allows(p99), f"{name}: p99 {p99:.1f} ms, calm {calm.p99_ms:.1f} ms")
    failures.expect(not STRICT or max(reads) < STALL_MS, f"{name}: reads took {max(reads):.0f} ms")
    failures.expect(member.process.poll() is None, f"{name}: the server has ended")


def overload(member, bench, failures):
    """Four times as many writes as the member can do, against just as many. The generator gets what the
    others leave of the processor, so its latencies are its own affair: the decent client's are the member's."""
    seconds = max(3, ATTACK_S)  # that fill the buffers of the store
    full_loads, floods = [], []

    def full_window():
        load = bench.start("put", "--clients=200", "--conns=10", f"--duration={seconds}s", nice=15)
        decent = Report(bench.decent(seconds))
        full_loads.append(Report(load))
        return decent.p99_ms

    with MemoryPeak(member) as at_capacity:
        busy = Calm(full_window)
    capacity = statistics.median(load.rate for load in full_loads)

    def flooded_window():
        if STRICT and floods:  # in turns, so that both meet a store with as much to compact
            busy.seen = busy.seen[-4:] + [full_window()]
        flood = bench.start("put", f"--rate={4 * capacity}", "--clients=50000", "--conns=50",
                            f"--duration={ATTACK_S + 0.5}s", nice=15)
        decent = Report(bench.decent(ATTACK_S))
        if STRICT:  # or it goes on with its backlog, and the store grows four times as much as at capacity
            flood.send_signal(signal.SIGINT)
        floods.append(Report(flood))
        for errors in (floods[-1].errors, decent.errors):
            failures.expect(all("too many requests" in kind for kind in errors), f"overload: {errors}")
        return decent.p99_ms

    with MemoryPeak(member) as memory:
        p99 = disturbed_p99(flooded_window, busy)
    flood = floods[-1]
    after = Report(bench.decent(1))
    growth = memory.most - at_capacity.most
    print(f"{'overload':22} {flood.rate:.0f} of {4 * capacity:.0f} writes/s done ({capacity:.0f} at capacity), "
          f"refused {flood.errors}   p99 {p99:.1f} ms (at capacity {busy.p99_ms:.1f})   "
          f"memory +{growth / 2**20:.1f} MiB", flush=True)
    failures.expect(growth < GROWTH_MAX, f"overload: memory grew by {growth >> 20} MiB")
    failures.expect(busy.allows(p99), f"overload: p99 {p99:.1f} ms, at capacity {busy.p99_ms:.1f} ms")
    failures.expect(not after.errors, f"after the overload: {after.errors}")


def main():
    binary = sys.argv[sys.argv.index("--server") + 1]
    wanted = set(sys.argv[sys.argv.index("--server") + 2:])
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    failures = Failures()
    with tempfile.TemporaryDirectory(prefix="stele-hostile-") as directory:
        member = Member(binary, directory)
        resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
        bench = Bench(pathlib.Path(binary).parent, member)
        for i in range(24):
            put(member, b"large/%d" % (i % 3), os.urandom(1_000_000))
        Report(bench.decent(1))  # Caches are warm and buffers as large as they get.
        calm = Calm(lambda: Report(bench.decent(ATTACK_S)).p99_ms)
        for attack in attacks.ATTACKS + attacks.OPEN_ATTACKS:
            if not wanted and attack in attacks.OPEN_ATTACKS:
                print(f"{attack.__name__:22} not run: a known defect, see docs/limits.md", flush=True)
            elif not wanted or attack.__name__ in wanted:
                under_attack(attack, member, bench, calm, failures)
        if not wanted or "overload" in wanted:
            overload(member, bench, failures)
        failures.expect(member.process.poll() is None, "the server has ended")
        if member.process.poll() is None:
            for limit, hits in member.limit_hits().items():
                print(f"  {limit:28} {hits:.0f}")
        if failures:
            print(member.log.read_text(errors="replace")[-3000:])
        member.process.kill()
        member.process.wait()
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
