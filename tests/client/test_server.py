"""A server of one member for the tests in this directory: Debian's etcd, or a steled."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "tests/process/harness/python"))
from members import Member  # noqa: E402
from reserved_ports import free_ports  # noqa: E402,F401

START_SECONDS_MAX = 20


def clean_environment(**extra):
    kept = {k: v for k, v in os.environ.items() if not k.startswith(("ETCD", "STELE_"))}
    return {**kept, "ETCDCTL_API": "3", **extra}


class Server(Member):
    """The advertised peer address gives the member its ids and need not be real."""

    def __init__(self, program="etcd", identity=None, flags=()):
        self.directory = tempfile.mkdtemp(prefix="stele-test-")
        super().__init__(program, pathlib.Path(self.directory), "ref", flags)
        self.port = str(self.client_port)
        self.endpoint = f"http://{self.address}"
        identity = identity or self.peer_url
        self.initial_cluster = f"ref={identity}"
        self.launch(self.command(f"--initial-advertise-peer-urls={identity}",
                                 *(["--unsafe-no-fsync"] if program == "etcd" else [])),
                    env=clean_environment())

    def wait_until_ready(self):
        deadline = time.monotonic() + START_SECONDS_MAX
        while time.monotonic() < deadline and self.process.poll() is None:
            probe = subprocess.run(
                ["etcdctl", "--endpoints", self.endpoint, "--command-timeout", "1s", "get", "x"],
                env=clean_environment(), capture_output=True, timeout=START_SECONDS_MAX)
            if probe.returncode == 0:
                return self
        raise RuntimeError("the server did not start; see " + str(self.log_path))

    def stop(self):
        self.end()
        shutil.rmtree(self.directory)


def server_programs(bin_directory):
    """etcd, and the steled to test: of $STELE_SERVER_BINARY or of this build, if there is one."""
    steled = os.environ.get("STELE_SERVER_BINARY", os.path.join(bin_directory, "steled"))
    return ["etcd"] + ([steled] if os.path.exists(steled) else [])
