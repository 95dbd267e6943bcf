"""Members that are started with --init and --join, and the clients of such a cluster."""

import json
import pathlib
import shlex
import subprocess
import threading

from etcdctl_cluster import PATIENCE_S, free_ports
from member_process import plain_environment
from members import Member, MembersTest


def free_address():
    """A value for --advertise: the member also uses the three ports after its own."""
    ports = free_ports(4)
    while ports[-1] - ports[-4] != 3:
        ports += free_ports(1)
    return f"127.0.0.1:{ports[-4]}"


def variables_in(directory):
    """What `. DIRECTORY/env` sets."""
    words = shlex.split((pathlib.Path(directory) / "env").read_text())
    return dict(word.split("=", 1) for word in words if word != "export")


class SecureMember(Member):
    def __init__(self, binary, root, name, flags):
        super().__init__(binary, root, name, flags)
        self.address = free_address()
        self.peer_url = f"https://127.0.0.1:{int(self.address.split(':')[1]) + 1}"
        self.root_files = self.data_dir / "pki/root"

    def start(self, *more_flags, environment=None):
        command = [self.binary, f"--name={self.name}", f"--data-dir={self.data_dir}",
                   f"--advertise={self.address}", "--disk-reserve-bytes=0", *self.flags,
                   *more_flags]
        return self.launch(command, env={**plain_environment(), **(environment or {})})


class Repeater(threading.Thread):
    """Calls `step(number)` again and again, until the `with` block ends."""

    def __init__(self, step, pause=0.05):
        super().__init__(daemon=True)
        self.step = step
        self.pause = pause
        self.results = []
        self.ending = threading.Event()

    def run(self):
        while not self.ending.wait(self.pause):
            self.results.append(self.step(len(self.results)))

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        assert self.is_alive(), "the step has raised an exception"
        self.ending.set()
        self.join()


class SecureTest(MembersTest):
    def member(self, *flags):
        member = SecureMember(self.server, self.root, next(self.names), flags)
        self.addCleanup(member.end)
        return member

    def init(self, *flags):
        """Starts the first member, whose files for root the commands then use."""
        self.first = self.member("--init", *flags).start().ready()
        return self.first

    def run_client(self, program, *words, files=None):
        if program == "stele":
            program = pathlib.Path(self.server).parent / program
        environment = {**plain_environment(), **variables_in(files or self.first.root_files)}
        return subprocess.run([program, *map(str, words)], env=environment, cwd=self.root,
                              capture_output=True, text=True, timeout=3 * PATIENCE_S, check=False)

    def stele(self, *words, files=None, code=0):
        done = self.run_client("stele", *words, files=files)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def invite(self, *flags):
        """The path of a new token."""
        path = self.root / f"token-{next(self.names)}"
        self.stele("member", "invite", "--out", path, *flags)
        return path

    def joiner(self, token=None, *flags):
        return self.member(f"--join={self.first.address}",
                           f"--join-token-file={token or self.invite()}", *flags)

    def cluster(self, size, *init_flags):
        self.init(*init_flags)
        return [self.first, *(self.joiner().start().ready() for _ in range(size - 1))]

    def listed(self, files=None):
        """The members by name."""
        members = json.loads(self.stele("member", "list", "-w", "json", files=files))["members"]
        names = [member.get("name", "") for member in members]
        self.assertEqual(len(names), len(set(names)), members)
        return dict(zip(names, members))
