"""One steled with TLS on every port, and clients that talk to it, for the tests in Python."""

import os
import pathlib
import subprocess

from etcdctl_cluster import PATIENCE_S, free_ports
from members import Member


class TlsMember(Member):
    """A member alone. The listeners are client, http, metrics and peer; all are `scheme`.
    With `sections`, YAML text, the flags go into a file in front of them."""

    def __init__(self, binary, directory, flags, scheme="https", sections=""):
        self.directory = pathlib.Path(directory)
        self.directory.mkdir()
        super().__init__(binary, self.directory, "m", flags, scheme)
        self.data_dir = self.directory / "data"
        self.client_url, http, metrics = (f"{scheme}://127.0.0.1:{port}"
                                          for port in (self.client_port, *free_ports(2)))
        self.urls = {"client": self.client_url, "http": http, "metrics": metrics,
                     "peer": self.peer_url}
        self.flags[:0] = [f"--listen-client-http-urls={http}", f"--listen-metrics-urls={metrics}"]
        command = self.command()
        if sections:
            file = self.directory / "steled.yaml"
            file.write_text("".join(f"{flag[2:].replace('=', ': ', 1)}\n" for flag in command[1:])
                            + sections)
            command = [binary, f"--config-file={file}"]
        self.launch(command)

    await_log = Member.wait_for_log
    await_ready = Member.ready
    stop = Member.end


def curl(url, *words, stdin=b""):
    """Exit code and output of a request."""
    done = subprocess.run(["curl", "-sS", "--max-time", "20", *words, url], input=stdin,
                          capture_output=True, timeout=PATIENCE_S, check=False)
    return done.returncode, (done.stdout + done.stderr).decode()


def command_line(program, words):
    """Exit code and output of etcdctl or stele."""
    environment = {k: v for k, v in os.environ.items() if not k.startswith(("ETCDCTL_", "STELE_"))}
    environment["ETCDCTL_API"] = "3"
    done = subprocess.run([program, *words], capture_output=True, env=environment,
                          timeout=PATIENCE_S, check=False)
    return done.returncode, (done.stdout + done.stderr).decode()
