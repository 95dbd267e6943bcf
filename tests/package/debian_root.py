"""A small Debian in memory, in which packages are installed and their service runs."""

import ctypes
import fcntl
import os
import pathlib
import shlex
import shutil
import socket
import struct
import subprocess
import time

from etcdctl_cluster import PATIENCE_S, dying_with_parent
from notify_socket import NotifySocket

_PATH = "/usr/sbin:/usr/bin:/sbin:/bin"
_NEW_NETWORK = 0x40000000
_APT = ["apt-get", "-y", "--no-install-recommends", "-o", "Acquire::Retries=3",
        "-o", "Dpkg::Options::=--force-unsafe-io"]


def make_base(tar):
    """What is unpacked for every run; from the mirrors that this machine uses."""
    if tar.exists():
        return
    fresh = tar.with_suffix(".new")
    memory = "/dev/shm" if os.access("/dev/shm", os.W_OK) else tar.parent
    subprocess.run(["mmdebstrap", "--quiet", "--mode=root", "--variant=apt", "--format=tar",
                    "--include=systemd,systemd-sysv,dbus", "--skip=cleanup/apt/lists",
                    "bookworm", fresh], env=dict(os.environ, TMPDIR=str(memory)), check=True)
    fresh.rename(tar)


def _leave_network():
    """This process and what it starts have a loopback interface of their own from here on."""
    if ctypes.CDLL(None, use_errno=True).unshare(_NEW_NETWORK) != 0:
        raise OSError(ctypes.get_errno(), "unshare")
    with socket.socket() as any_socket:
        up = struct.pack("16sH14x", b"lo", 1)
        fcntl.ioctl(any_socket, 0x8914, up)  # SIOCSIFFLAGS


def _join_network(pid):
    """Where this process listens from here on, that one sees it."""
    with open(f"/proc/{pid}/ns/net", "rb") as network:
        if ctypes.CDLL(None, use_errno=True).setns(network.fileno(), _NEW_NETWORK) != 0:
            raise OSError(ctypes.get_errno(), "setns")


class DebianRoot:
    """REQUIRES: a mount namespace of its own, which takes all mounts with it when it ends."""

    def __init__(self, directory, base):
        self.path = pathlib.Path(directory)
        self.enter = ["chroot", str(self.path)]
        self.service = None
        subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "root", self.path], check=True)
        subprocess.run(["tar", "-xf", base, "-C", self.path], check=True)
        subprocess.run(["mount", "-t", "proc", "proc", self.path / "proc"], check=True)
        subprocess.run(["mount", "--rbind", "/dev", self.path / "dev"], check=True)
        # What was downloaded once is there the next time, also without a network.
        archives = base.parent / "archives"
        archives.mkdir(exist_ok=True)
        subprocess.run(["mount", "--bind", archives, self.path / "var/cache/apt/archives"],
                       check=True)
        shutil.copy("/etc/resolv.conf", self.path / "etc/resolv.conf")
        (self.path / "etc/hosts").write_text("127.0.0.1 localhost\n::1 localhost\n")

    def run(self, *words, code=0, timeout=300):
        """What the command prints; all of it is in the error if it does not end with the code."""
        environment = {"PATH": _PATH, "DEBIAN_FRONTEND": "noninteractive", "LC_ALL": "C.UTF-8"}
        done = subprocess.run([*self.enter, *words], env=environment, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              stdin=subprocess.DEVNULL, timeout=timeout, check=False)
        assert done.returncode == code, f"{words}: {done.returncode}\n{done.stdout}"
        return done.stdout

    def apt(self, *words):
        return self.run(*_APT, *words)

    def download(self, packages):
        """What the packages need, so that they can be installed without a network."""
        try:
            self.apt("install", "--download-only", *packages)
        except AssertionError:  # The lists are older than what the mirror has.
            self.apt("update")
            self.apt("install", "--download-only", *packages)

    def files(self):
        """Every path on the disk, without those that live elsewhere."""
        found = self.run("find", "/", "-xdev", "(", "-path", "/proc", "-o", "-path", "/dev", "-o",
                         "-path", "/run", "-o", "-path", "/tmp", ")", "-prune", "-o", "-print")
        return set(found.splitlines())

    def boot(self):
        """From here on there is no network but a loopback interface."""
        _leave_network()

    def start(self, unit):
        """Does what systemd would do with the unit, and waits for READY=1."""
        section = (self.path / "lib/systemd/system" / unit).read_text().split("[Service]")[1]
        settings = [line.split("=", 1) for line in section.splitlines()
                    if "=" in line and not line.startswith("#")]
        values = dict(settings)
        environment = dict(value.split("=", 1) for key, value in settings if key == "Environment")
        file = self.path / values["EnvironmentFile"].lstrip("-/")
        for line in file.read_text().splitlines():
            if line.strip() and not line.startswith("#"):
                name, value = line.split("=", 1)
                environment[name] = value.strip("'\"")
        environment = {k: v.replace("%H", socket.gethostname()) for k, v in environment.items()}
        command = []
        for word in values["ExecStart"].split():
            command += shlex.split(environment.get(word[1:], "")) if word[0] == "$" else [word]
        notify = NotifySocket(self.path / "run/notify")
        os.chmod(notify.path, 0o666)
        with open(self.path / "run/service.log", "ab") as log:
            self.service = subprocess.Popen(
                dying_with_parent(
                    [*self.enter, "setpriv", f"--reuid={values['User']}", f"--regid={values['User']}",
                     "--clear-groups", *command]),
                stdout=log, stderr=log, stdin=subprocess.DEVNULL,
                env=dict(environment, PATH=_PATH, NOTIFY_SOCKET="/run/notify"))
        try:
            notify.await_message("READY=1")
        except AssertionError as error:
            raise AssertionError((self.path / "run/service.log").read_text()) from error
        finally:
            os.unlink(notify.path)

    def stop(self, _unit):
        self.service.terminate()
        self.service.wait(timeout=PATIENCE_S)

    def after_upgrade(self, unit):
        self.stop(unit)
        self.start(unit)

    def check_watchdog(self, unit):
        """Nobody watches here: tests/process/operations/service_manager_test.py has the signs of life."""


def _is_systemd(pid):
    """systemd-nspawn's first child only prepares the namespaces, and exits."""
    try:
        return pathlib.Path(f"/proc/{pid}/comm").read_text() == "systemd\n"
    except (FileNotFoundError, ProcessLookupError):
        return False


class BootedRoot(DebianRoot):
    """The same with systemd as first process, which starts, watches and confines the service."""

    def __init__(self, directory, base):
        super().__init__(directory, base)
        self.container = None

    def boot(self):
        for mounted in "proc", "dev":
            subprocess.run(["umount", "--recursive", self.path / mounted], check=True)
        self.container = subprocess.Popen(
            dying_with_parent(
                ["systemd-nspawn", "--boot", f"--directory={self.path}", "--private-network",
                 "--register=no", "--keep-unit", "--console=pipe", "--quiet", "--timezone=off"]),
            stdin=subprocess.DEVNULL)
        children = pathlib.Path(f"/proc/{self.container.pid}/task/{self.container.pid}/children")
        deadline = time.monotonic() + PATIENCE_S
        while not (first := [pid for pid in children.read_text().split() if _is_systemd(pid)]):
            assert self.container.poll() is None and time.monotonic() < deadline
            time.sleep(0.05)
        self.enter = ["nsenter", f"--target={first[0]}", "--mount", "--uts", "--ipc", "--net",
                      "--pid", "--cgroup"]
        while "running" not in self.state():
            assert time.monotonic() < deadline, self.state()
            time.sleep(0.1)
        _join_network(first[0])

    def state(self):
        done = subprocess.run([*self.enter, "systemctl", "is-system-running"], capture_output=True,
                              text=True, check=False)
        return done.stdout + done.stderr

    def start(self, unit):
        self.run("systemctl", "start", unit)

    def stop(self, unit):
        self.run("systemctl", "stop", unit)

    def after_upgrade(self, unit):
        """The packages have restarted it."""

    def check_watchdog(self, unit):
        """A process that does not answer is ended and replaced."""
        self.run("sh", "-c", f"mkdir -p /run/systemd/system/{unit}.d; "
                 f"printf '[Service]\\nWatchdogSec=2\\n' > /run/systemd/system/{unit}.d/test.conf; "
                 f"systemctl daemon-reload; systemctl restart {unit}")
        self.run("systemctl", "kill", "--signal=STOP", unit)
        deadline = time.monotonic() + PATIENCE_S
        while self.run("systemctl", "show", "-P", "NRestarts", unit).strip() == "0" or (
                "leader in term" not in self.run("systemctl", "show", "-P", "StatusText", unit)):
            assert time.monotonic() < deadline, self.run("journalctl", "--no-pager", "-u", unit)
            time.sleep(0.2)
