"""history, get --at, diff and revert behind compaction.

usage: history_test.py --server STELED
"""

import datetime
import json
import random
import sys
import unittest

from archive_case import ArchiveCase, compact, contents, put, revision_of
from flag_defaults import with_defaults
from gateway_client import b64


class HistoryTest(ArchiveCase):
    def history(self, member, *words):
        return self.ask_ok(member, "history", "-wjson", "--show-secrets",
                           *with_defaults(words, "--limit=0", "--since=1h")).stdout

    def test_every_read_gives_what_it_gave_before_the_compactions(self):
        members = self.bootstrap(3)
        member = next(each for each in members if not each.leads())
        self.enable(member, "--checkpoint-bytes=8000")
        chance = random.Random(1)
        states, changes = {}, {"": "", "/k/1": ""}
        for _ in range(4):
            since = revision_of(member)
            for i in range(25):
                key = f"/k/{chance.randrange(6)}"
                if chance.random() < 0.3:
                    member.call("kv/deleterange", key=b64(key))
                else:
                    put(member, key, f"{since}-{i}")
                states[revision_of(member)] = contents(member)
            for key, older in changes.items():
                words = [key] if key else ["--prefix", "/k/"]
                changes[key] = self.history(member, *words, f"--since={since}") + older
            self.await_archived(member)
            compact(member)
        self.assertGreater(len(self.storage.objects("checkpoints")), 2)
        self.assertEqual(self.history(member, "--prefix", "/k/"), changes[""])
        self.assertEqual(self.history(member, "/k/1"), changes["/k/1"])
        times = [(int(change["time_ms"]), int(change["kv"]["mod_revision"]))
                 for change in map(json.loads, changes[""].splitlines())]
        for time_ms, _ in chance.sample(times, 6):
            revision = max(each for at, each in times if at <= time_ms)
            at = datetime.datetime.fromtimestamp((time_ms + 0.5) / 1000, datetime.timezone.utc)
            for point in (revision, at.isoformat()):
                lines = self.ask_ok(member, "get", "--prefix", "/k/", "--at", point).stdout.split()
                self.assertEqual(dict(zip(lines[::2], lines[1::2])), states[revision], point)
        self.assertIn("+++", self.ask_ok(member, "diff", "--prefix", "/k/", "--from=9",
                                         "--to=60", "--show-secrets").stdout)
        self.ask_ok(member, "revert", "--prefix", "/k/", "--to=20", "--yes")
        self.assertEqual(contents(member), states[20])
        change = put(member, "undone", "1")
        put(member, "later", "1")
        compact(member)
        self.ask_ok(member, "undo", change, "--yes")
        self.assertEqual(contents(member), {**states[20], "later": "1"})
        self.assertIn("compacted", self.ask(member, "get", "/k/1", "--rev=20").stderr,
                      "etcd's API is unchanged")

    def test_permissions_are_those_of_today_and_a_broken_archive_hides_nothing(self):
        (member,) = self.bootstrap(1, ["--bcrypt-cost=4"])
        self.enable(member, "--interval=1h")
        self.await_proof(member)
        old = put(member, "/app/a", "old")
        put(member, "/secret", "hidden")
        put(member, "/app/a", "new")
        put(member, "/other", "1")
        compact(member)
        for words in ("user add root:r", "user add app:a", "role add app",
                      "user grant-role app app", "user grant-role root root",
                      "role grant-permission app read /app/ --prefix", "auth enable"):
            self.ask_ok(member, *words.split())
        read = self.ask_ok(member, "--user=app:a", "get", "/app/a", "--at", old)
        self.assertIn("old", read.stdout)
        for words in (["get", "/secret", "--at", old + 1], ["history", "/secret"],
                      ["backup", "disable"], ["backup", "enable", self.storage.url]):
            self.assert_fails(self.ask(member, "--user=app:a", *words), "permission denied")

        member.stop()
        for path in self.storage.objects("chunks"):
            path.write_bytes(b"")  # if it were deleted, the leader would begin again
        member.start()
        member.wait_until("serves", lambda: self.ask(member, "auth", "status").returncode == 0)
        listed = self.ask_ok(member, "--user=app:a", "history", "/app/a", "--show-secrets")
        self.assertIn("new", listed.stdout)
        self.assertIn("is damaged", listed.stderr)
        self.assert_fails(self.ask(member, "--user=app:a", "get", "/app/a", "--at", old),
                          "the backup archive cannot supply it")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
