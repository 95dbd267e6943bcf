"""Machines for the drill: a network namespace and a small disk each, on one bridge."""

import contextlib
import itertools
import os
import signal
import subprocess
import sys

from etcdctl_cluster import dying_with_parent

SKIPPED = 77
ISOLATED = ["unshare", "--net", "--mount-proc", "--pid", "--kill-child"]
NUMBERS = itertools.count(1)
FLEET_HOSTS = "10.77.0.0/24"  # of tools/lab/fleet_lab.py


def system(command):
    subprocess.run(command.split(), check=True)


def isolate():
    """Runs this program again in namespaces of its own, and makes the bridge there."""
    if "STELE_DRILL_IS_ISOLATED" not in os.environ:
        if subprocess.run([*ISOLATED, "true"], check=False).returncode:
            print("skipped: the drill needs root for its namespaces")
            sys.exit(SKIPPED)
        environment = {name: value for name, value in os.environ.items()
                       if not name.lower().endswith("_proxy")}
        os.execvpe("unshare", [*ISOLATED, sys.executable, "-uB", *sys.argv],
                   {**environment, "STELE_DRILL_IS_ISOLATED": "1"})
    for command in ("mount -t tmpfs none /run", "ip link set lo up",
                    "ip link add switch address 02:00:00:00:00:01 up type bridge",
                    "ip address add 10.79.255.1/16 dev switch"):
        system(command)


class Host:
    def __init__(self, root):
        self.name = f"h{next(NUMBERS)}"
        self.disk = root / self.name
        self.disk.mkdir()
        self.unmounted = None  # a directory that is empty for this host
        system(f"mount -t tmpfs -o size=256m none {self.disk}")
        system(f"ip netns add {self.name}")
        system(f"ip link add {self.name} up master switch type veth peer eth0 netns {self.name}")
        for device in "lo", "eth0":
            system(f"ip -n {self.name} link set {device} up")
        self.take_new_address()

    def take_new_address(self):
        self.address = "10.79.{}.{}".format(*divmod(next(NUMBERS), 256))
        system(f"ip -n {self.name} address flush dev eth0")
        system(f"ip -n {self.name} address add {self.address}/16 dev eth0")
        system(f"ip -n {self.name} route replace {FLEET_HOSTS} via 10.79.255.1")

    def wrap(self, command):
        hide = ["sh", "-c", 'mount -t tmpfs none "$0" && exec "$@"', self.unmounted]
        return ["ip", "netns", "exec", self.name, *(hide if self.unmounted else []), *command]

    @contextlib.contextmanager
    def cut_off(self):
        system(f"ip link set {self.name} nomaster")
        yield
        system(f"ip link set {self.name} master switch")

    def remove(self):
        system(f"ip netns delete {self.name}")
        system(f"umount --lazy {self.disk}")


class Program:
    """A client that keeps running, with all of its children."""

    def __init__(self, command, environment, output):
        self.output = output
        with open(output, "wb") as out, open(f"{output}.log", "ab") as log:
            self.process = subprocess.Popen(
                dying_with_parent(command), env=environment, stdin=subprocess.DEVNULL, stdout=out,
                stderr=log, start_new_session=True)

    def has_exited(self):
        return self.process.poll() is not None

    def end(self):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()
