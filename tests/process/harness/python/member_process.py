"""Starts, watches and ends one process of steled or etcd. Subclasses supply the flags."""

import os
import pathlib
import signal
import subprocess

from waiting import PATIENCE_S, eventually

READY = b"ready to serve client requests"


def dying_with_parent(command):
    """Returns a command that the kernel kills when this program ends in whatever way.

    A preexec_fn could do that, but subprocess then calls fork(), and gRPC 1.51's fork handler
    aborts the parent while a closed channel is being cleaned up, even with fork support off.
    """
    return ["/usr/bin/setpriv", "--pdeathsig=KILL", "--", *command]


def plain_environment():
    return {name: value for name, value in os.environ.items()
            if not name.startswith(("STELE_", "ETCD"))}


class MemberProcess:
    patience_s = PATIENCE_S
    # steled then runs four network loops, as on a real server. Benchmarks set this to None.
    cores = None if "STELE_BENCHMARK" in os.environ else 8

    def __init__(self, log_path):
        self.log_path = pathlib.Path(log_path)
        self.log_start = 0
        self.wrap = list  # makes the whole command, for example to run it in a cgroup
        self.process = None

    def launch(self, command, **popen_options):
        if self.cores and any(os.path.realpath(word).endswith("/steled") for word in command):
            popen_options["env"] = {"GOMAXPROCS": str(self.cores),
                                    **popen_options.get("env", os.environ)}
        with open(self.log_path, "ab") as log:
            self.log_start = log.tell()
            self.process = subprocess.Popen(
                dying_with_parent(self.wrap(command)),
                **{"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log, **popen_options})
        return self

    def end(self, signal_number=signal.SIGKILL):
        if self.process is not None:
            self.process.send_signal(signal_number)
            self.process.wait(timeout=self.patience_s)

    def stop(self):
        self.end(signal.SIGTERM)

    def pause(self):
        """Returns when all threads have stopped. They go on until one of them takes the signal."""
        self.process.send_signal(signal.SIGSTOP)
        self.wait_until("stopped", lambda: os.waitid(
            os.P_PID, self.process.pid, os.WSTOPPED | os.WNOHANG | os.WNOWAIT))

    def peak_kib(self):
        """The most memory that has been resident, including the program's files."""
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text(encoding="ascii")
        return int(status.partition("VmHWM:")[2].split()[0])

    def has_exited(self):
        return self.process.poll() is not None

    def log(self):
        """What it wrote since its last start."""
        return self.log_path.read_bytes()[self.log_start:].decode(errors="replace")

    def wait_until(self, what, condition):
        eventually(condition, lambda: self.never(what), self.patience_s)

    def never(self, what):
        return f"{self.log_path.stem}: never {what}\n{self.log()[-4000:]}"

    def wait_for_log(self, text=READY.decode(), count=1):
        what = f"logged '{text}'"
        self.wait_until(what, lambda: self.has_exited() or self.log().count(text) >= count)
        assert self.log().count(text) >= count, self.never(what)
        return self

    def wait_for_exit(self):
        self.wait_until("exited", self.has_exited)
        return self.process.returncode

    def is_ready(self):
        return READY.decode() in self.log()

    def ready(self):
        return self.wait_for_log()
