"""What the tests of continuous backup share."""

import base64
import datetime
import json
import secrets
import sys
import time

from etcdctl_cluster import PATIENCE_S
from flag_defaults import with_defaults
from gateway_client import b64
from members import MembersTest
from storages import Directory

# The archives of tests are beside the data, and most have no key.
UNPROTECTED = ["--same-disk", "--unencrypted"]


def option(name):
    return sys.argv[sys.argv.index(name) + 1] if name in sys.argv else None


def put(member, key, value):
    return int(member.call("kv/put", key=b64(key), value=b64(value))["header"]["revision"])


def revision_of(member):
    return int(member.call("kv/range", key=b64("none"))["header"]["revision"])


def contents(member, revision=0):
    found = member.call("kv/range", key=b64("\0"), range_end=b64("\0"), revision=revision)
    return {base64.b64decode(kv["key"]).decode(): base64.b64decode(kv.get("value", "")).decode()
            for kv in found.get("kvs", [])}


def compact(member):
    member.call("kv/compaction", revision=revision_of(member), physical=True)


def now():
    """A time that no write shares."""
    time.sleep(0.01)
    moment = datetime.datetime.now(datetime.timezone.utc).isoformat()
    time.sleep(0.01)
    return moment


def flip_a_bit(path):
    data = bytearray(path.read_bytes())
    data[len(data) // 2] ^= 1
    path.write_bytes(data)


class ArchiveCase(MembersTest):
    server = option("--server")
    storage = None

    def use(self, storage):
        self.storage = storage
        self.addCleanup(storage.close)
        return storage

    def run_ok(self, *words):
        done = self.stele(*words)
        self.assertEqual(done.returncode, 0, f"{words}: {done.stdout}{done.stderr}")
        return done

    def assert_fails(self, done, text):
        self.assertNotEqual(done.returncode, 0, done.stdout)
        self.assertIn(text, done.stderr)

    def ask(self, member, *words):
        return self.stele(f"--endpoints={member.address}", *words)

    def ask_ok(self, member, *words):
        return self.run_ok(f"--endpoints={member.address}", *words)

    def try_enable(self, member, *flags, url=None):
        storage = self.storage or self.use(Directory(self.root))
        return self.ask(member, "backup", "enable", url or storage.url, *storage.flags,
                        *UNPROTECTED, *with_defaults(flags, "--interval=200ms"))

    def enable(self, member, *flags, url=None):
        done = self.try_enable(member, *flags, url=url)
        self.assertEqual(done.returncode, 0, f"{flags}: {done.stdout}{done.stderr}")
        return done

    def status(self, member):
        return json.loads(self.ask(member, "backup", "status", "-w", "json").stdout or "{}")

    def await_archived(self, member):
        revision = revision_of(member)

        def is_archived():
            report = member.call("stele/report").get("backup", {})
            return int(report.get("newest_revision", 0)) >= revision

        member.wait_until(f"archived revision {revision}", is_archived)

    def new_key(self, name="key"):
        (self.root / name).write_text(secrets.token_hex(32))
        return f"--key-file={self.root / name}"

    def at_url(self, command, *words):
        return self.stele("backup", command, self.storage.url, *self.storage.flags, *words)

    def archived_value(self, key, *flags):
        done = self.at_url("get", key, "--print-value-only", *flags)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.strip()

    def put_archived(self, member, key, value):
        revision = put(member, key, value)
        self.await_archived(member)
        return revision

    def await_proof(self, member, since_ms=1):
        """The next one is hours away, so it does not repair what the test then damages."""
        member.wait_until("proved a restore",
                          lambda: self.status(member).get("proven_time_ms", 0) >= since_ms)

    def await_problem(self, member, text):
        member.wait_until(f"reported '{text}'",
                          lambda: text in self.ask(member, "backup", "status").stderr)

    def await_no_problem(self, member):
        member.wait_until("reported no problem",
                          lambda: self.ask(member, "backup", "status").returncode == 0)

    def await_states(self, *states):
        """Waits until the URL's archives are complete and have these states. Returns their IDs."""
        deadline = time.monotonic() + PATIENCE_S
        while True:
            listed = json.loads(self.at_url("list", "-w", "json").stdout or "[]")
            if tuple(each["state"] for each in listed if each["intervals"]) == states:
                return [each["archive_id"] for each in listed]
            self.assertLess(time.monotonic(), deadline, listed)
            time.sleep(0.1)

    def try_restore(self, member, *flags):
        return self.stele("snapshot", "restore", self.storage.url, *self.storage.flags, *flags,
                          f"--name={member.name}", f"--data-dir={member.data_dir}",
                          f"--initial-cluster={member.initial_cluster}",
                          f"--initial-advertise-peer-urls={member.peer_url}")

    def restore(self, *flags):
        """A running member. Its leases outlive the test, because of its election timeout."""
        (member,) = self.prepare(1, ["--election-timeout=40000"])
        done = self.try_restore(member, *flags)
        self.assertEqual(done.returncode, 0, f"{flags}: {done.stderr}")
        member.start()
        return member

    def take_over(self, member, *flags):
        self.enable(member.ready(), "--take-over", *flags)
        return member

    def assert_restore_fails(self, text, *flags):
        (member,) = self.prepare(1)
        done = self.try_restore(member, *flags)
        self.assert_fails(done, text)
        self.assertFalse(member.data_dir.exists())
        return done.stderr
