"""History, diff, revert and undo against a copy of every revision, under random writes,
compactions and crashes.

usage: history_model_test.py --server STELED [--steps N] [--seed N]"""

import argparse
import base64
import json
import random
import re
import urllib.error

from command_case import CommandCase, b64, main, under

KEYS = [f"{folder}/{name}" for folder in ("a", "a/b", "c") for name in "xyz"]
PREFIXES = ["a/", "a/b/", "c/"]

parser = argparse.ArgumentParser()
parser.add_argument("--steps", type=int, default=3000)
parser.add_argument("--seed", type=int, default=1)
ARGUMENTS = parser.parse_known_args()[0]


def text(kv, field):
    return base64.b64decode(kv.get(field, "")).decode()


def within(state, prefix):
    return {key: value for key, value in state.items() if key.startswith(prefix)}


class ModelTest(CommandCase):
    def setUp(self):
        super().setUp()
        self.random = random.Random(ARGUMENTS.seed)
        self.states = [None, {}]  # by revision
        self.changes = []  # (revision, key, value or None)
        self.messages = {}  # by revision
        self.oldest = 1

    def record(self, changed, batch_size=len(KEYS), message=""):
        items = list(changed.items())
        for first in range(0, len(items), batch_size):
            batch = dict(items[first:first + batch_size])
            state = {**self.states[-1], **batch}
            self.messages[len(self.states)] = message
            self.changes += [(len(self.states), key, value) for key, value in batch.items()]
            self.states.append({key: value for key, value in state.items() if value is not None})
        self.assertEqual(self.revision(), len(self.states) - 1)

    def readable_revision(self):
        return self.random.randrange(self.oldest, len(self.states))

    def lines(self, *words):
        output = self.stele(*words, "--show-secrets", "-w", "json")
        return [json.loads(line) for line in output.splitlines() if line.startswith("{")]

    def write(self):
        changed = {key: self.random.choice(["", "1", "2", "3\n4"])
                   for key in self.random.sample(KEYS, self.random.randint(1, 3))}
        self.call("kv/txn", success=[{"request_put": {"key": b64(key), "value": b64(value)}}
                                     for key, value in changed.items()])
        self.record(changed)

    def delete(self):
        prefix = self.random.choice(PREFIXES)
        self.call("kv/deleterange", **under(prefix))
        self.record(dict.fromkeys(sorted(within(self.states[-1], prefix))))

    def compact(self):
        if (revision := self.readable_revision()) > self.oldest:
            self.call("kv/compaction", revision=revision)
            self.oldest = revision

    def crash(self):
        def serves():
            try:
                return self.revision()
            except (urllib.error.URLError, ConnectionError):
                return None

        before = self.lines("history", "--prefix", "", "--limit=0")
        self.cluster[0].end()
        self.cluster[0].start()
        self.eventually(serves)
        self.assertEqual(self.lines("history", "--prefix", "", "--limit=0"), before)

    def differences(self, prefix, first, second):
        old, new = within(self.states[first], prefix), within(self.states[second], prefix)
        return [(key, old.get(key), new.get(key)) for key in sorted(old.keys() | new.keys())
                if old.get(key) != new.get(key)]

    def is_refused(self, words, prefix, *revisions):
        """Whether the prefix has no key at those revisions. The command must then fail."""
        if any(within(self.states[revision], prefix) for revision in revisions):
            return False
        self.assertIn("there is no key", self.stele(*words, code=1))
        return True

    def check_history(self):
        prefix = self.random.choice(PREFIXES)
        last_compacted = {change[1]: change for change in self.changes if change[0] <= self.oldest}
        survivors = [change for change in last_compacted.values() if change[2] is not None]
        expected = [change for change in reversed(self.changes) if change[1].startswith(prefix)
                    and (change[0] >= self.oldest or change in survivors)]
        listed = self.lines("history", "--prefix", prefix, "--limit=0")
        self.assertEqual([(each["kv"]["mod_revision"], text(each["kv"], "key"),
                           None if each.get("type") == 2 else text(each["kv"], "value"))
                          for each in listed], expected)
        self.assertEqual([text(each, "message") for each in listed],
                         [self.messages[change[0]] for change in expected])
        times = [each["time_ms"] for each in listed]
        self.assertEqual(times, sorted(times, reverse=True))

    def check_diff(self):
        prefix = self.random.choice(PREFIXES)
        first, second = self.readable_revision(), self.readable_revision()
        words = ["diff", "--prefix", prefix, "--from", first, "--to", second]
        listed = [] if self.is_refused(words, prefix, first, second) else self.lines(*words)
        self.assertEqual([(text(each.get("before") or each["after"], "key"),
                           *(text(each[side], "value") if side in each else None
                             for side in ("before", "after"))) for each in listed],
                         self.differences(prefix, first, second))

    def revert(self):
        prefix, revision = self.random.choice(PREFIXES), self.readable_revision()
        words = ["revert", "--prefix", prefix, "--to", revision, "--yes"]
        if not self.is_refused(words, prefix, -1, revision):
            self.stele(*words)
        self.record({key: new for key, _, new in self.differences(prefix, -1, revision)})
        found = {key.decode(): value.decode() for key, value in self.values(prefix).items()}
        self.assertEqual(found, within(self.states[revision], prefix))

    def check_state(self):
        found = {key.decode(): value.decode()
                 for prefix in PREFIXES for key, value in self.values(prefix).items()}
        self.assertEqual(found, self.states[-1])

    def revert_in_batches(self):
        """Is sometimes killed after its first batch, and then run again."""
        prefix, revision = self.random.choice(PREFIXES), self.readable_revision()
        size, message = self.random.randint(1, 3), f"revert {len(self.states)}"
        words = ["revert", "--prefix", prefix, "--to", revision, "--yes", "--batch-size", size,
                 "-m", message]
        changed = {key: new for key, _, new in self.differences(prefix, -1, revision)}
        if self.random.random() < 0.5:
            process = self.start(*words)
            while process.poll() is None and self.revision() < len(self.states):
                pass
            process.kill()
            process.wait()
            # A write that changes nothing waits for a batch that was still on its way.
            self.call("kv/deleterange", key=b64("none"))
        has_keys = self.values(prefix) or within(self.states[revision], prefix)
        self.stele(*words, code=0 if has_keys else 1)
        self.record(changed, size, message)
        self.check_state()

    def undo(self):
        revision = self.random.randrange(max(self.oldest, len(self.states) - 6), len(self.states))
        prefix, skips = self.random.choice(["", *PREFIXES]), self.random.random() < 0.5
        size = self.random.choice([0, 1, 2])
        code, output = self.run_stele("undo", revision, "--prefix", prefix, "--yes", "-m", "undo",
                                      f"--skip-conflicts={skips}", "--batch-size", size)
        keys = sorted(key for at, key, _ in self.changes
                      if at == revision and key.startswith(prefix))
        if revision == self.oldest or not keys:
            self.assertIn("compacted" if revision == self.oldest > 1 else "changed no keys", output)
            self.assertEqual(code, 1)
            return self.record({})
        before, after, now = self.states[revision - 1], self.states[revision], self.states[-1]
        open_keys = [key for key in keys if now.get(key) != before.get(key)]
        conflicts = [key for key in open_keys if now.get(key) != after.get(key)]
        last_change = {key: at for at, key, _ in self.changes}
        self.assertEqual(re.findall(r"Conflict: (\S+) was changed again in revision (\d+)", output),
                         [(key, str(last_change[key])) for key in conflicts])
        self.assertEqual(code, 1 if conflicts and not skips else 0, output)
        undone = [key for key in open_keys if code == 0 and key not in conflicts]
        self.record({key: before.get(key) for key in undone}, size or len(KEYS), "undo")
        return self.check_state()

    def test_against_the_model(self):
        weights = {self.write: 20, self.delete: 4, self.compact: 2, self.crash: 1,
                   self.check_history: 4, self.check_diff: 4, self.revert: 4,
                   self.revert_in_batches: 4, self.undo: 8}
        steps = self.random.choices(list(weights), weights.values(), k=ARGUMENTS.steps)
        for step in [*steps, *weights]:
            step()


if __name__ == "__main__":
    main()
