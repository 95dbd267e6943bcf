"""Hosts with real containers on one machine, for `./dev up --fleet` and the fleet's tests.

Each host has its own network, mount and PID namespaces, with podman and stele-agent inside. A
bridge in one more namespace connects the hosts and the caller. Ending a host's first process ends
everything on it, as a power failure would. Needs root.

`Lab(programs, engine="docker")` runs Debian's Docker in place of podman, after
`tools/references/unpack_engine docker`. `Host.cli` runs the command line of either engine, and
`Host.import_image` loads an image. With `newest=True`, the programs are those of
`tools/references/unpack_newest_engines`, and Docker keeps its images in containerd, as new
installations do.
"""

import contextlib
import ctypes
import http.client
import io
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import sysconfig
import tarfile
import tempfile
import time
from collections.abc import Callable, Mapping, Sequence

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "tests/process/harness/python"))
from waiting import TimedOut, eventually  # noqa: E402

ENGINE_ROOT = pathlib.Path(__file__).resolve().parents[2] / "build/engine/root"
DOCKER_ROOT = ENGINE_ROOT.parents[1] / "docker/root"
NEWEST_ROOT = ENGINE_ROOT.parents[1] / "newest/root"
NETWORK = "10.77.0"
CALLER_ADDRESS = f"{NETWORK}.254"
LINK = "stele-lab"
IMAGE = "localhost/hello:1"
PATIENCE_S = 120

# The image's command: a web server on port 8000 that says who it is, and ends on SIGTERM.
HELLO = """#!/bin/sh
echo "${GREETING:-hello} from $FLEET_INSTANCE on $FLEET_HOST" | tee /tmp/index.html
trap 'exit 0' TERM
httpd -f -p 8000 -h /tmp &
wait
"""

# Without CAP_SYS_RESOURCE, podman's default limits fail every start. crun refuses hybrid cgroups.
CONTAINERS_CONF = """[containers]
default_ulimits = ["nofile=1024:1024", "nproc=4096:4096"]
log_driver = "k8s-file"
[engine]
init_path = "{engine}/usr/bin/catatonit"
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
[network]
network_backend = "netavark"
network_config_dir = "{directory}/networks"
"""

# Beside cgroup v1, v2 has no controller for the default limit of processes.
NEWEST_CONF = CONTAINERS_CONF.replace("[engine]\n", f"""pids_limit = 0
[engine]
conmon_path = ["{NEWEST_ROOT}/usr/bin/conmon"]
helper_binaries_dir = ["{NEWEST_ROOT}/usr/lib/podman"]
runtimes.runc = ["{NEWEST_ROOT}/usr/bin/runc"]
""")

REGISTRIES_CONF = f"""[[registry]]
location = "{CALLER_ADDRESS}:5000"
insecure = true
"""

STORAGE_CONF = """[storage]
driver = "overlay"
graphroot = "{directory}/images"
runroot = "/run/containers"
"""

# The plugins would write to /opt, or wait for Kubernetes.
CONTAINERD_CONF = """version = 2
root = "{directory}/containerd"
disabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]
"""
CONTAINERD_SOCKET = "/run/containerd/containerd.sock"

# A host's /run and /dev/shm are its own. catatonit then waits as its first process.
BOOT = """mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs /dev/shm && ip link set lo up &&
echo booted && exec "$0" -P"""

# podman 6 needs cgroup v2. On a machine with both versions, its hosts get to see only that one.
ONLY_CGROUP_V2 = "cd /sys/fs/cgroup; [ ! -d unified ] || mount --bind unified /sys/fs/cgroup"


def die_with_parent() -> None:
    set_parent_death_signal = 1
    ctypes.CDLL(None).prctl(set_parent_death_signal, signal.SIGKILL)


def get_page(connection: http.client.HTTPConnection, path: str = "/",
             headers: Mapping[str, str] | None = None) -> tuple[int, str]:
    """The status and the body. Closes the connection."""
    with contextlib.closing(connection):
        connection.request("GET", path, headers=headers or {})
        response = connection.getresponse()
        return response.status, response.read().decode()


def wait_until(what: str, condition: Callable[[], object], limit: float = PATIENCE_S) -> float:
    """Returns the seconds that it took."""
    start = time.monotonic()
    try:
        eventually(condition, f"still waiting until {what}", limit, 0.05)
    except TimedOut as error:
        raise TimeoutError(error) from None
    return time.monotonic() - start


def run(words: Sequence[str], environment: dict[str, str] | None = None) -> str:
    done = subprocess.run(words, env=environment, capture_output=True, text=True,
                          timeout=PATIENCE_S, check=False)
    if done.returncode != 0:
        raise RuntimeError(f"{' '.join(words)} failed: {done.stderr.strip()}")
    return done.stdout


def child_of(pid: int) -> int:
    children = pathlib.Path(f"/proc/{pid}/task/{pid}/children")
    wait_until(f"process {pid} has a child", children.read_text)
    return int(children.read_text().split()[0])


def write_image(path: pathlib.Path) -> None:
    busybox = ENGINE_ROOT / "bin/busybox"
    with tarfile.open(path, "w") as archive:
        def add(name: str, kind: bytes, mode: int, content: bytes = b"") -> None:
            entry = tarfile.TarInfo(name)
            entry.type, entry.mode, entry.size = kind, mode, len(content)
            entry.linkname = "busybox" if kind == tarfile.SYMTYPE else ""
            archive.addfile(entry, io.BytesIO(content))

        add("bin", tarfile.DIRTYPE, 0o755)
        add("tmp", tarfile.DIRTYPE, 0o1777)
        add("bin/busybox", tarfile.REGTYPE, 0o755, busybox.read_bytes())
        add("bin/hello", tarfile.REGTYPE, 0o755, HELLO.encode())
        for applet in set(run([str(busybox), "--list"]).split()) - {"busybox"}:
            add(f"bin/{applet}", tarfile.SYMTYPE, 0o777)


class Namespaces:
    """New namespaces, which last until `end` or the end of the caller."""

    def __init__(self) -> None:
        self.holder = subprocess.Popen(
            ["unshare", "--net", "--pid", "--mount-proc", "--kill-child", "sh", "-c", BOOT,
             str(ENGINE_ROOT / "usr/bin/catatonit")],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            start_new_session=True, preexec_fn=die_with_parent)
        assert self.holder.stdout is not None
        with self.holder.stdout as output:
            if (line := output.readline()) != b"booted\n":
                raise RuntimeError(f"cannot create namespaces: {line.decode().strip()}")
        self.pid = child_of(self.holder.pid)
        self.enter = ["nsenter", f"--target={self.pid}", "--net", "--mount", "--pid"]

    def ip(self, command: str) -> None:
        run(["nsenter", f"--target={self.pid}", "--net", "ip", *command.split()])

    def end(self) -> None:
        if self.holder.poll() is None:
            os.kill(self.pid, signal.SIGKILL)
            self.holder.wait(PATIENCE_S)


class Program:
    """A program that runs on a host."""

    def __init__(self, host: "Host", name: str, words: Sequence[str]) -> None:
        self.log_path = host.directory / f"{name}.log"
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                [*host.namespaces.enter, f"--wdns={host.directory}", *words], env=host.environment,
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        self.pid = child_of(self.process.pid)

    def send(self, number: int) -> None:
        os.kill(self.pid, number)
        # nsenter stops when its child does.
        if number == signal.SIGCONT:
            self.process.send_signal(number)

    def end(self, number: int = signal.SIGKILL) -> None:
        if self.process.poll() is None:
            self.send(number)
            self.process.send_signal(signal.SIGCONT)
            self.process.wait(PATIENCE_S)


class Host:
    def __init__(self, lab: "Lab", number: int, flags: Sequence[str]) -> None:
        self.lab = lab
        self.name = f"host{number}"
        self.address = f"{NETWORK}.{number}"
        self.flags = list(flags)
        self.directory: pathlib.Path = lab.directory / self.name
        self.socket = self.directory / f"{lab.engine}.sock"
        self.directory.mkdir()
        roots = [lab.engine_root, ENGINE_ROOT, DOCKER_ROOT]
        self.environment: dict[str, str] = {
            "PATH": ":".join([*(f"{root}/usr/sbin:{root}/usr/bin" for root in roots),
                              "/usr/sbin:/usr/bin:/sbin:/bin"]),
            "LD_LIBRARY_PATH": ":".join(
                f"{root}/usr/lib/{sysconfig.get_config_var('MULTIARCH')}" for root in roots),
            **{name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")},
            "HOME": str(self.directory)}
        for variable, text in [("CONTAINERS_CONF", NEWEST_CONF if lab.newest else CONTAINERS_CONF),
                               ("CONTAINERS_REGISTRIES_CONF", REGISTRIES_CONF),
                               ("CONTAINERS_STORAGE_CONF", STORAGE_CONF),
                               ("CONTAINERD_CONF", CONTAINERD_CONF)]:
            path = self.directory / variable.lower()
            path.write_text(text.format(directory=self.directory, engine=ENGINE_ROOT))
            self.environment[variable] = str(path)
        self.programs: list[Program] = []
        self.boots = 0

    def boot(self) -> None:
        self.namespaces: Namespaces = Namespaces()
        self.boots += 1
        self.port = f"{self.name}-{self.boots}"
        switch = self.lab.switch
        switch.ip(f"link add {self.port} type veth peer name eth0 netns {self.namespaces.pid}")
        switch.ip(f"link set {self.port} master bridge0 up")
        # The same MAC address after a reboot, as neighbours expect.
        self.namespaces.ip(f"link set eth0 address 02:00:00:00:00:{self.name[4:]:0>2} up")
        self.namespaces.ip(f"address add {self.address}/24 dev eth0")
        self.lab.on_boot(self)
        if self.lab.newest and self.lab.engine == "podman":
            run([*self.namespaces.enter, "sh", "-c", ONLY_CGROUP_V2])
        if self.lab.engine == "docker":
            self.start("containerd", [str(self.lab.engine_root / "usr/bin/containerd"),
                                      f"--config={self.environment['CONTAINERD_CONF']}"])
        self.start_engine()
        if self.boots == 1:
            self.import_image(self.lab.image, IMAGE, "/bin/hello")
        self.start_agent()

    def start(self, name: str, words: Sequence[str]) -> Program:
        self.programs.append(Program(self, name, words))
        return self.programs[-1]

    def start_engine(self) -> None:
        self.socket.unlink(missing_ok=True)
        if self.lab.engine == "docker":
            words = [str(self.lab.engine_root / "usr/sbin/dockerd"),
                     f"--config-file={self.configure_docker()}"]
        else:
            words = [str(self.lab.engine_root / "usr/bin/podman"), "system", "service", "--time=0",
                     f"unix://{self.socket}"]
        self.engine = self.start(self.lab.engine, words)
        wait_until(f"{self.lab.engine} listens; see {self.engine.log_path}", self.socket.exists)

    def configure_docker(self) -> pathlib.Path:
        limits = {"nofile": 1024, "nproc": 4096}
        path = self.directory / "daemon.json"
        path.write_text(json.dumps({
            "hosts": [f"unix://{self.socket}"], "containerd": CONTAINERD_SOCKET,
            "data-root": f"{self.directory}/images", "live-restore": True,
            **({} if self.lab.newest else {"deprecated-key-path": f"{self.directory}/key.json"}),
            "features": {"containerd-snapshotter": True} if self.lab.newest else {},
            "cgroup-parent": f"/{self.lab.directory.name}",
            "exec-opts": ["native.cgroupdriver=cgroupfs"],
            "init-path": str(DOCKER_ROOT / "usr/bin/tini-static"),
            "insecure-registries": [f"{CALLER_ADDRESS}:5000"],
            "default-ulimits": {name: {"Name": name, "Soft": limit, "Hard": limit}
                                for name, limit in limits.items()}}))
        return path

    def start_agent(self) -> None:
        self.agent = self.start("agent", [
            str(self.lab.programs / "stele-agent"), f"--name={self.name}",
            f"--address={self.address}", f"--endpoints={self.lab.endpoints}",
            f"--engine=unix://{self.socket}", f"--state-dir={self.directory}/agent",
            f"--cgroup-parent=/{self.lab.directory.name}", "--dns-upstream=none", *self.flags])

    def podman(self, *words: str) -> str:
        return run([*self.namespaces.enter, str(self.lab.engine_root / "usr/bin/podman"), *words],
                   self.environment)

    def cli(self, *words: str) -> str:
        if self.lab.engine == "podman":
            return self.podman(*words)
        return run([*self.namespaces.enter, str(self.lab.engine_root / "usr/bin/docker"),
                    f"--host=unix://{self.socket}", *words], self.environment)

    def import_image(self, archive: pathlib.Path, name: str, program: str) -> None:
        """Makes an image from a tar file of its root directory."""
        self.cli("import", f"--change=CMD {json.dumps([program])}", str(archive), name)

    def set_connected(self, connected: bool) -> None:
        self.lab.switch.ip(f"link set {self.port} {'master bridge0' if connected else 'nomaster'}")

    def kill(self) -> None:
        # Off the network first: a host that loses power closes no connection.
        if self.boots > 0 and self.namespaces.holder.poll() is None:
            self.set_connected(False)
            for program in self.programs:
                program.process.send_signal(signal.SIGCONT)
            self.namespaces.end()
        while self.programs:
            self.programs.pop().process.wait(PATIENCE_S)


class Lab:
    """Call `start`, and `close` in any case. The caller runs the store."""

    def __init__(self, programs: pathlib.Path, engine: str = "podman",
                 newest: bool = False) -> None:
        self.programs = programs
        self.engine = engine
        self.newest = newest
        usual_root = DOCKER_ROOT if engine == "docker" else ENGINE_ROOT
        self.engine_root: pathlib.Path = NEWEST_ROOT if newest else usual_root
        self.on_boot: Callable[[Host], None] = lambda host: None  # runs before the engine starts
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="stele-lab-"))
        self.image = self.directory / "image.tar"
        self.endpoints = ""
        self.hosts: list[Host] = []
        self.others: list[tuple[Host, pathlib.Path]] = []
        self.is_started = False

    def start(self) -> None:
        if run(["ip", "route", "show", "root", f"{NETWORK}.0/24"]):
            raise RuntimeError(f"{NETWORK}.0/24 is in use; is ./dev up --fleet running already?")
        write_image(self.image)
        self.switch = Namespaces()
        self.is_started = True
        self.switch.ip("link add bridge0 up type bridge")
        run(f"ip link add {LINK} type veth peer name caller netns {self.switch.pid}".split())
        self.switch.ip("link set caller master bridge0 up")
        run(f"ip address add {CALLER_ADDRESS}/24 dev {LINK}".split())
        run(f"ip link set {LINK} up".split())

    def add_host(self, flags: Sequence[str] = ()) -> Host:
        self.hosts.append(Host(self, len(self.hosts) + 1, flags))
        self.hosts[-1].boot()
        return self.hosts[-1]

    def adopt(self, machine: Host, directory: pathlib.Path) -> None:
        """For a machine that is no host of the fleet. `close` ends it and removes the directory."""
        self.others.append((machine, directory))

    def close(self) -> None:
        for host in self.hosts:
            host.kill()
        for machine, other_directory in self.others:
            machine.kill()
            shutil.rmtree(other_directory)
        if self.is_started:
            subprocess.run(["ip", "link", "delete", LINK], capture_output=True, check=False)
            self.switch.end()
        cgroups = pathlib.Path("/sys/fs/cgroup")
        for top in [cgroups / self.directory.name, *cgroups.glob(f"*/{self.directory.name}")]:
            for directory, _, _ in os.walk(top, topdown=False):
                os.rmdir(directory)
        shutil.rmtree(self.directory)
