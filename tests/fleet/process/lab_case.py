"""What the tests with real containers share: a lab, a store, and clients of the fleet."""

import argparse
import http.client
import json
import os
import pathlib
import signal
import subprocess
import sys
import threading
import time
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "tools/lab"))

import fleet_lab  # noqa: E402
import host_ufw  # noqa: E402
from etcdctl_cluster import IS_BENCHMARK  # noqa: E402

STORE = f"{fleet_lab.CALLER_ADDRESS}:2379"
SKIPPED = 77
# An idle agent wakes about 50 times a second, which costs 0.2 to 0.55 % of a core, by the machine.
IDLE_SHARE_MAX = 0.005 if IS_BENCHMARK else 0.01


def get(address, path="/", headers=None):
    return fleet_lab.get_page(http.client.HTTPConnection(address, timeout=5), path, headers)


def serves(address, path="/"):
    try:
        return get(address, path)[0] == 200
    except (OSError, http.client.HTTPException):
        return False


def resolve(host, service, *options):
    """The addresses of a service, by SRV, from a host's DNS server."""
    lines = fleet_lab.run(["dig", "-r", f"@{host.address}", "+noall", "+answer", "+additional",
                           *options, f"{service}.fleet.internal", "SRV"]).splitlines()
    records = [line.split() for line in lines if not line.startswith(";")]
    addresses = {fields[0]: fields[4] for fields in records if fields[3] == "A"}
    return sorted(f"{addresses[fields[7]]}:{fields[6]}" for fields in records if fields[3] == "SRV")


class DiscoveryClient(threading.Thread):
    """Sends requests to all instances in turn, and keeps each DNS answer for its whole TTL."""

    TTL_S = 2

    def __init__(self, host, service):
        super().__init__(daemon=True)
        self.host, self.service = host, service
        self.answers, self.failures = [], []
        self.is_done = threading.Event()

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.is_done.set()
        self.join()

    def run(self):
        addresses, expiry, count = [], 0, 0
        while not self.is_done.wait(0.01):
            try:
                if time.monotonic() >= expiry:
                    expiry = time.monotonic() + self.TTL_S
                    addresses = resolve(self.host, self.service)
                count += 1
                status, body = get(addresses[count % len(addresses)])
                (self.answers if status == 200 else self.failures).append(body)
            except Exception as error:  # whatever it is, the request is lost
                self.failures.append(f"{time.strftime('%T')}, number {count} of {addresses}: "
                                     f"{error!r}")


class LabCase(unittest.TestCase):
    """The cases of a class share one lab. Each stops its jobs."""

    programs = None
    short = False
    engine = "podman"
    newest = False
    ufw = False
    user = []  # the flags with which `stele` logs in
    host_flags = [[], [], []]
    store_program = None  # steled, unless a class names another

    @classmethod
    def setUpClass(cls):
        cls.lab = fleet_lab.Lab(cls.programs, cls.engine, cls.newest)
        if cls.ufw:
            cls.lab.on_boot = host_ufw.boot_with_manual_rules
        cls.addClassCleanup(cls.lab.close)
        cls.lab.start()
        cls.lab.endpoints = STORE
        cls.start_store()
        cls.addClassCleanup(cls.kill_store)
        cls.prepare_store()
        cls.hosts = [cls.lab.add_host(flags) for flags in cls.host_flags]
        cls.wait_for_hosts()

    @classmethod
    def prepare_store(cls):
        pass

    @classmethod
    def start_store(cls):
        with open(cls.lab.directory / "store.log", "ab") as log:
            cls.store = subprocess.Popen(
                [cls.store_program or cls.programs / "steled",
                 f"--data-dir={cls.lab.directory}/store", f"--listen-client-urls=http://{STORE}",
                 f"--advertise-client-urls=http://{STORE}"],
                stdout=log, stderr=log, preexec_fn=fleet_lab.die_with_parent)
        fleet_lab.wait_until("the store serves", lambda: serves(STORE, "/health"))

    @classmethod
    def kill_store(cls):
        cls.store.send_signal(signal.SIGKILL)
        cls.store.wait()

    @classmethod
    def wait_for_hosts(cls):
        for host in cls.hosts:
            try:
                fleet_lab.wait_until(f"{host.name} is healthy",
                                     lambda: serves(f"{host.address}:2390", "/health"))
            except TimeoutError as error:
                for log in host.directory.glob("*.log"):
                    error.add_note(f"{log.name}: {log.read_text(errors='replace')[-2000:]}")
                raise

    @classmethod
    def stele(cls, *words, user=None, code=0, stdin=""):
        done = subprocess.run(
            [cls.programs / "stele", f"--endpoints={STORE}", *(user or cls.user), *map(str, words)],
            input=stdin, capture_output=True, text=True, timeout=2 * fleet_lab.PATIENCE_S,
            check=False)
        assert done.returncode == code, f"{words}: {done.returncode}\n{done.stdout}{done.stderr}"
        return done

    def run_job(self, name, *flags, code=0):
        return self.stele("fleet", "run", name, f"--image={fleet_lab.IMAGE}", *flags, code=code)

    def jobs(self):
        return {job["name"]: job
                for job in json.loads(self.stele("fleet", "ps", "-w", "json").stdout)["jobs"]}

    def instances(self, job):
        return self.jobs()[job]["instances"]

    def logs(self, job):
        return self.stele("fleet", "logs", job).stdout

    def wait_for_log(self, job, text):
        fleet_lab.wait_until(f"{job} logs {text!r}", lambda: text in self.logs(job))
        return self.logs(job)

    def host_of(self, instance):
        return next(host for host in self.hosts if host.name == instance["host"])

    def containers(self):
        """What identifies each run of each container."""
        if self.engine == "docker":
            return sorted(
                host.cli("inspect", "--format={{.Name}} {{.State.Pid}} {{.State.StartedAt}}", name)
                for host in self.hosts for name in host.cli("ps", "--quiet").split())
        return sorted(line for host in self.hosts for line in
                      host.podman("ps", "--format={{.Names}} {{.Pid}} {{.StartedAt}}").splitlines())

    def assert_within(self, what, seconds, limit):
        """The short form shares the CPUs with other tests, so it only reports the time."""
        print(f"{what}: {seconds:.1f} s", flush=True)
        if not self.short:
            self.assertLess(seconds, limit, what)

    def print_logs_after_failure(self):
        if self._outcome.result.errors or self._outcome.result.failures:
            for host in self.hosts:
                print(f"--- {host.name}", *host.agent.log_path.read_text().splitlines()[-30:],
                      sep="\n")

    def tearDown(self):
        self.print_logs_after_failure()
        if jobs := [name for name, job in self.jobs().items() if job["state"] != "stopping"]:
            self.stele("fleet", "stop", "--detach", *jobs)


def main():
    """Runs the tests of the calling program in a network namespace of their own."""
    parser = argparse.ArgumentParser()
    parser.add_argument("--programs", type=pathlib.Path, required=True)
    parser.add_argument("--short", action="store_true")
    parser.add_argument("--engine", choices=["podman", "docker"], default="podman")
    parser.add_argument("--newest", action="store_true")
    parser.add_argument("--ufw", action="store_true")
    parser.add_argument("--inside", action="store_true")
    arguments, rest = parser.parse_known_args()
    if os.geteuid() != 0 or subprocess.run(["unshare", "--net", "true"], check=False).returncode:
        print("skipped: containers and network namespaces need root")
        sys.exit(SKIPPED)
    if not fleet_lab.ENGINE_ROOT.exists():
        print("skipped: podman is missing; ./dev test unpacks it")
        sys.exit(SKIPPED)
    if arguments.engine == "docker" and not fleet_lab.DOCKER_ROOT.exists():
        print("skipped: Docker is missing; tools/references/unpack_engine docker unpacks it")
        sys.exit(SKIPPED)
    for is_needed, path in [(arguments.newest, fleet_lab.NEWEST_ROOT),
                            (arguments.ufw, host_ufw.PACKAGE)]:
        if is_needed and not path.exists():
            print(f"skipped: {path} is missing; ./dev test --long unpacks it")
            sys.exit(SKIPPED)
    if not arguments.inside:
        os.execvp("unshare", ["unshare", "--net", sys.executable, "-B", *sys.argv, "--inside"])
    fleet_lab.run("ip link set lo up".split())
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    LabCase.programs, LabCase.short = arguments.programs.resolve(), arguments.short
    LabCase.engine, LabCase.newest, LabCase.ufw = arguments.engine, arguments.newest, arguments.ufw
    unittest.main(argv=[sys.argv[0], "-v", *rest])
