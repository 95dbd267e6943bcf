"""A secure cluster with every feature on, set up and operated as the manual says."""

import base64
import contextlib
import json
import secrets
import subprocess

import slow_syncs
from hosts import Host
from secure_members import SecureMember, plain_environment, variables_in
from waiting import eventually

PATIENCE_S = 90
FLAGS = ["--auto-compaction-retention=20s", "--snapshot-count=100", "--snapshot-catchup-entries=20",
         f"--disk-reserve-bytes={16 << 20}", f"--quota-backend-bytes={32 << 20}"]
USERS = {"app": "readwrite", "reader": "read"}


def wait_until(what, condition, limit=PATIENCE_S):
    return eventually(condition, lambda: f"never: {what() if callable(what) else what}", limit, 0.2)


def text_of(field):
    return base64.b64decode(field).decode()


class Site(contextlib.ExitStack):
    def __init__(self, root, server, flags=()):
        super().__init__()
        self.root, self.server, self.flags = root, server, [*FLAGS, *flags]
        self.stele = server.parent / "stele"
        self.archive, self.key = root / "archive", root / "backup.key"
        self.url = f"file://{self.archive}"
        self.members = []
        self.shut_out = []  # directories of certificates that must never work again

    def open(self, binary):
        self.key.write_text(secrets.token_hex(32))
        self.bootstrap(self.new_member(binary))
        for user, permission in USERS.items():
            self.admin("role", "add", user)
            self.admin("role", "grant-permission", user, "--prefix", permission, "/drill/")
        self.issue_certificates()
        self.admin("quota", "set", "--prefix=/drill/small/", "--bytes=10")
        self.admin("quota", "set", "--for-user=app", "--writes=1000/s", "--leases=1000")
        self.admin("backup", "enable", self.url, f"--key-file={self.key}", "--interval=2s",
                   "--same-disk")

    def bootstrap(self, first):
        self.members = [first]
        first.start("--init").ready()
        self.admin("cluster", "set", "--voters=3", "--replace-after=1h")
        for _ in range(3):
            self.members.append(self.join(self.new_member(first.binary)))

    def issue_certificates(self):
        for user in USERS:
            self.admin("cert", "issue", user, f"--role={user}", f"--out={self.root / user}")

    def new_host(self):
        host = Host(self.root)
        self.callback(host.remove)
        return host

    def new_member(self, binary=None):
        host = self.new_host()
        member = SecureMember(binary or self.server, host.disk, host.name, self.flags)
        member.host, member.address = host, f"{host.address}:2379"
        member.wrap = lambda command: host.wrap([*slow_syncs.prefix(self.root), *command])
        member.log_path = self.root / f"{host.name}.log"
        self.callback(member.end)
        return member

    def join(self, member):
        token = self.root / f"{member.name}.token"
        self.admin("member", "invite", f"--out={token}")
        others = ",".join(each.address for each in self.members if each is not member)
        return member.start(f"--join={others}", f"--join-token-file={token}").ready()

    def environment(self, files, members=None):
        variables = {**plain_environment(), **variables_in(files), "no_proxy": "*"}
        for name in variables:
            if members and name.endswith("_ENDPOINTS"):
                variables[name] = ",".join(f"https://{each.address}" for each in members)
        return variables

    def run(self, files, *words, members=None, program=None, stdin=b""):
        """As the owner of that certificate. Returns the exit code and the output."""
        done = subprocess.run([program or self.stele, *map(str, words)], input=stdin,
                              env=self.environment(files, members), capture_output=True,
                              timeout=2 * PATIENCE_S, check=False)
        return done.returncode, (done.stdout or done.stderr).decode(errors="replace")

    def as_root(self, *words, members=None):
        running = [each for each in members or self.members if each.process.poll() is None]
        assert running, "the member has exited"
        return self.run(running[0].root_files, "--command-timeout=20s", *words, members=running)

    def admin(self, *words, members=None):
        """Repeats the command until it succeeds, as an operator does after an election."""
        results = []

        def succeeds():
            results.append(self.as_root(*words, members=members))
            return results[-1][0] == 0
        wait_until(lambda: f"{words}: {results[-1]}", succeeds)
        return results[-1][1]

    def status(self):
        return json.loads(self.as_root("status", "-w", "json", "--command-timeout=3s")[1])

    def is_healthy(self):
        return self.status()["health"] == "healthy"

    def await_health(self):
        wait_until(lambda: f"healthy: {self.status()['findings']}", self.is_healthy)

    def with_role(self, *roles):
        names = wait_until(f"a {roles}", lambda: [
            each["name"] for each in self.status()["members"] if each["role"] in roles])
        return [each for each in self.members if each.name in names]

    def keys(self, prefix, member):
        """Each key with the revision that created it."""
        found = json.loads(self.admin("get", "--prefix", prefix, "-w", "json", members=[member]))
        return {text_of(kv["key"]): kv["create_revision"] for kv in found.get("kvs", [])}

    def revision(self):
        return json.loads(self.admin("get", "none", "-w", "json"))["header"]["revision"]

    def restorable(self):
        """Waits until the present state is reported as restorable, and returns that report."""
        goal = self.revision()

        def report():
            backup = json.loads(self.admin("backup", "status", "-w", "json"))
            return backup.get("newest_revision", 0) >= goal and backup
        return wait_until("the archive has the present revision", report)

    def restore(self, *flags):
        """A member on a new host, not yet started."""
        member = self.new_member()
        code, said = self.run(self.root / "app", "snapshot", "restore", self.url,
                              f"--key-file={self.key}", f"--data-dir={member.data_dir}", *flags)
        assert code == 0, f"the restore fails: {said}"
        return member

    def restored_keys(self, prefix, *flags):
        member = self.restore(*flags)
        member.host.unmounted = self.archive
        member.start("--init").ready()
        keys = self.keys(prefix, member)
        member.wipe()
        return keys
