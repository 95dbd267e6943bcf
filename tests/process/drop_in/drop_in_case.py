"""Runs the daemon and the command line in an empty directory, under any name."""

import pathlib
import subprocess
import sys
import tempfile
import unittest

from etcdctl_cluster import free_ports
from member_process import MemberProcess, plain_environment
from shards import ShardLoader

TIMEOUT_S = 20
READY = "ready to serve client requests"


def clean_environment(extra=None):
    return {**plain_environment(), **(extra or {})}


class Daemon(MemberProcess):
    """A member on free ports. Flags are keywords, with _ for -; None leaves a flag out."""

    def __init__(self, directory, name):
        super().__init__(directory / f"{name}.log")
        self.directory, self.name = directory, name
        self.port, self.peer_port = free_ports(2)
        self.address = f"127.0.0.1:{self.port}"
        self.url = f"http://{self.address}"
        self.peer_url = f"http://127.0.0.1:{self.peer_port}"

    def start(self, program=None, **flags):
        settings = {
            "name": self.name, "listen_client_urls": self.url, "advertise_client_urls": self.url,
            "listen_peer_urls": self.peer_url, "initial_advertise_peer_urls": self.peer_url,
            "heartbeat_interval": 20, "election_timeout": 400, "disk_reserve_bytes": 0, **flags}
        words = [f"--{k.replace('_', '-')}={v}" for k, v in settings.items() if v is not None]
        return self.launch([program or DropInTest.steled, *words], cwd=self.directory,
                           env=clean_environment())

    exit_code = MemberProcess.wait_for_exit
    kill = MemberProcess.end


class DropInTest(unittest.TestCase):
    steled = stele = None  # paths

    def setUp(self):
        directory = tempfile.TemporaryDirectory(prefix="stele-drop-in-")
        self.addCleanup(directory.cleanup)
        self.root = pathlib.Path(directory.name)

    def daemon(self, name="m"):
        daemon = Daemon(self.root, name)
        self.addCleanup(daemon.kill)
        return daemon

    def serving(self, **flags):
        return self.daemon().start(**flags).wait_for_log()

    def run_cli(self, *words, program=None, stdin="", env=None):
        return subprocess.run(
            [program or self.stele, *map(str, words)], cwd=self.root, input=stdin, encoding="utf-8",
            capture_output=True, env=clean_environment(env), timeout=TIMEOUT_S, check=False)

    def cli(self, *words, **how):
        """The output of a command that must succeed."""
        done = self.run_cli(*words, **how)
        self.assertEqual(done.returncode, 0, (words, done.stderr))
        return done.stdout

    def cli_error(self, *words, **how):
        """The error of a command that must fail."""
        done = self.run_cli(*words, **how)
        self.assertNotEqual(done.returncode, 0, (words, done.stdout))
        return done.stderr

    def expect_put(self, endpoint, *options):
        self.assertEqual(self.cli("--endpoints", endpoint, *options, "put", "k", "v"), "OK\n")


def main():
    """usage: SCRIPT --server STELED [TEST...]"""
    DropInTest.steled = pathlib.Path(sys.argv[2]).absolute()
    DropInTest.stele = DropInTest.steled.parent / "stele"
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], testLoader=ShardLoader(), verbosity=2)
