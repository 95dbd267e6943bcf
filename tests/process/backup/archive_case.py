"""What the tests of continuous backup share."""

import base64
import json
import sys

from gateway_client import b64
from members import MembersTest
from storages import Directory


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

    def enable(self, member, *flags):
        storage = self.storage or self.use(Directory(self.root))
        return self.ask_ok(member, "backup", "enable", storage.url, *storage.flags,
                           "--interval=200ms", *flags)

    def status(self, member):
        return json.loads(self.ask(member, "backup", "status", "-w", "json").stdout or "{}")

    def await_archived(self, member):
        revision = revision_of(member)

        def is_archived():
            report = member.call("stele/report").get("backup", {})
            return int(report.get("newest_revision", 0)) >= revision

        member.wait_until(f"archived revision {revision}", is_archived)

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

    def assert_restore_fails(self, text, *flags):
        (member,) = self.prepare(1)
        done = self.try_restore(member, *flags)
        self.assert_fails(done, text)
        self.assertFalse(member.data_dir.exists())
        return done.stderr
