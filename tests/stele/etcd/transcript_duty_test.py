"""Locks, elections, alarms, hashes, checks: stele prints what etcdctl prints. See transcript.py."""

import os
import re
import signal
import subprocess
import time
import unittest

from test_server import Server, clean_environment, free_ports
from transcript import (COMMAND_SECONDS_MAX, STELE, STREAM_SECONDS_MAX, Side, Transcript,
                        suite_of)


class Duties(Transcript):
    def test_watch_program_that_fails(self):
        self.fresh()
        out, _, _ = self.ours.run(["put", "a", "1", "-w", "json"])
        since = ["--rev", re.search(rb'"revision":(\d+)', out).group(1).decode()]
        self.theirs.run(["put", "a", "1"])
        for program in (["false"], ["nosuchprogram"], ["sh", "-c", "exit 3"], ["/nosuchprogram"]):
            self.same("watch", "a", *since, "--", *program)

    def test_alarms(self):
        for output in ("simple", "json", "protobuf", "table"):
            self.same("alarm", "list", "-w", output)
            self.same("alarm", "disarm", "-w", output)
        self.same_as_etcdctl("alarm", "list", "x")
        self.same_as_etcdctl("alarm", "disarm", "x")
        identity = f"http://127.0.0.1:{free_ports(1)[0]}"
        small = [Server(self.program, identity, ["--quota-backend-bytes=1048576"]) for _ in range(2)]
        for server in small:
            self.addCleanup(server.stop)
        sides = [Side(program, server.wait_until_ready())
                 for program, server in zip(("etcdctl", STELE), small)]

        def same(*words):
            theirs, ours = (side.run(words) for side in sides)
            number = re.compile(rb'("revision":|"Revision" : )\d+')
            self.assertEqual(*(tuple(number.sub(b"REVISION", x) if isinstance(x, bytes) else x
                                     for x in result) for result in (theirs, ours)), words)
            return ours

        for side in sides:  # how many it takes is a matter of when the server looks
            codes = [side.run(["put", "big"], b"x" * 600000)[2] for _ in range(2)]
            while codes[-1] == 0 and len(codes) < 50:
                codes.append(side.run(["put", "big"], b"x" * 600000)[2])
            self.assertEqual(1, codes[-1])
        for output in ("simple", "fields", "json", "protobuf"):
            # etcdctl 3.4 ends in a panic when there is no header, which is so with etcd 3.4; with
            # others there is one, and the revision is in its bytes.
            if output != ("fields" if self.program == "etcd" else "protobuf"):
                same("alarm", "list", "-w", output)
        self.assertIn(b"alarm:NOSPACE", same("alarm", "list")[0])
        # As etcdctl since 3.5.
        _, err, code = sides[1].run(["endpoint", "health"])
        self.assertIn(b"Active Alarm(s): NOSPACE", err)
        self.assertEqual(1, code)
        same("put", "a", "1")
        same("lease", "grant", "10")
        same("get", "a")
        same("del", "", "--prefix")
        same("alarm", "disarm")
        same("alarm", "list")

    def test_defrag(self):
        for words in (["defrag"], ["defrag", "--cluster"], ["defrag", "-w", "json"],
                      ["defrag", "-w", "table"]):
            self.same(*words)
        self.same_as_etcdctl("defrag", "x")

    def test_hashkv(self):
        self.fresh()
        for number in range(3):
            self.both("put", "h", str(number))
        out, _, _ = self.ours.run(["get", "h", "-w", "json"])
        revision = int(re.search(rb'"revision":(\d+)', out).group(1))
        # Histories with leases of different ids have different hashes: both ask one server.
        theirs = Side("etcdctl", self.ours.server)

        def same(*words):
            self.assertEqual(theirs.run(words), self.ours.run(words), words)

        for output in ("simple", "fields", "json", "table", "protobuf"):
            same("endpoint", "hashkv", "-w", output)
            same("endpoint", "hashkv", "--cluster", "-w", output)
        for asked in (revision, revision - 1, 1000000, -1):
            same("endpoint", "hashkv", f"--rev={asked}")
        self.same("compaction", str(revision))
        same("endpoint", "hashkv", "--rev", str(revision - 1))
        same("endpoint", "hashkv", "--rev", str(revision))

    @staticmethod
    def without_lease(text):
        """The session's own lease, which is in the key and beside it."""
        text = re.sub(rb"(lk|el)/[0-9a-f]{10,16}", b"KEY", text)
        text = re.sub(rb'"key":"[^"]*"', b"KEY", text)
        return re.sub(rb'("lease":|"Lease" : )\d+', b"LEASE", text)

    def start(self, side, words):
        process = subprocess.Popen(side.arguments(words), stdout=subprocess.PIPE,
                                   stderr=subprocess.PIPE, env=clean_environment())

        def end():
            if process.poll() is None:
                process.kill()
                process.communicate()

        self.addCleanup(end)
        return process

    @staticmethod
    def whole_answer(process):
        """One answer, in the formats used here: etcdctl writes it piece by piece."""
        text = b""
        while not re.search(rb"^[kle]+/.*\n.*\n|\}\n|\"Count\" : \d+\n", text):
            piece = os.read(process.stdout.fileno(), 1 << 16)
            if not piece:
                break
            text += piece
        return text

    def same_held(self, *words):
        """A command that holds something: what it prints, and how it ends by Ctrl-C."""
        results = []
        for side in (self.theirs, self.ours):
            process = self.start(side, words)
            first = self.whole_answer(process)
            process.send_signal(signal.SIGINT)
            out, err = process.communicate(timeout=COMMAND_SECONDS_MAX)
            results.append((self.without_lease(side.normal(first + out)), side.normal(err),
                            process.returncode))
        self.assertEqual(*results, words)

    def test_lock(self):
        self.fresh()
        for words in (["lock"], ["lock", "lk", "-w", "bad"], ["lock", "lk", "--ttl=x"]):
            self.same_error(*words)
        for output in ("simple", "fields", "json"):
            self.same_held("lock", "lk", "-w", output)
        self.same("lock", "lk", "echo", "hi")
        self.same("lock", "lk", "cat")
        theirs, ours = (side.run(["lock", "lk", "cat"], b"for whoever called\n")
                        for side in (self.theirs, self.ours))
        self.assertEqual((b"", b"for whoever called\n"), (theirs[0], ours[0]))
        self.assertEqual(theirs[1:], ours[1:])
        self.same("lock", "lk", "-w", "table", "--", "sh", "-c", "echo $ETCD_LOCK_REV")
        self.same("lock", "lk", "--ttl=0", "--", "sh", "-c", "exit 0")
        self.same("lock", "lk", "nosuchprogram")
        self.same("lock", "lk", "false")
        theirs, ours = (side.run(["lock", "lk", "--", "sh", "-c", "echo $ETCD_LOCK_KEY; exit 3"])
                        for side in (self.theirs, self.ours))
        self.assertEqual(*((self.without_lease(r[0]), r[1]) for r in (theirs, ours)))
        self.assertEqual(3, ours[2])  # as etcdctl from 3.5 on
        self.same("get", "lk", "--prefix")

    def test_elect(self):
        self.fresh()
        for words in (["elect"], ["elect", "a"], ["elect", "-l"], ["elect", "-l", "a", "b"]):
            self.same(*words)
        self.same_as_etcdctl("elect", "a", "b", "c")
        for output in ("simple", "fields", "json"):
            self.same_held("elect", "el", "v", "-w", output)
        for side in (self.theirs, self.ours):
            side.leader = self.start(side, ["elect", "el", "v"])
            self.assertIn(b"\nv\n", self.whole_answer(side.leader))
        for output in ("simple", "fields", "json"):
            self.same_held("elect", "-l", "el", "-w", output)
        # Whoever waits and is interrupted leaves the queue.
        for side in (self.theirs, self.ours):
            waiting = self.start(side, ["elect", "el", "w"])
            deadline = time.monotonic() + STREAM_SECONDS_MAX
            queue = ["get", "el/", "--prefix", "--print-value-only", "--sort-by=CREATE"]
            while side.run(queue)[0] != b"v\nw\n":
                self.assertLess(time.monotonic(), deadline)
            waiting.send_signal(signal.SIGINT)
            _, err = waiting.communicate(timeout=COMMAND_SECONDS_MAX)
            self.assertEqual((b"Error: context canceled\n", 1), (err, waiting.returncode))
            side.leader.send_signal(signal.SIGINT)
            side.leader.communicate(timeout=COMMAND_SECONDS_MAX)
            self.assertEqual(0, side.leader.returncode)
        self.assertEqual(b"", self.ours.run(["get", "el/", "--prefix"])[0])

    def test_checks_and_mirror_are_refused(self):
        self.fresh()
        for words in (["check", "perf", "--load", "bad"], ["check", "datascale", "--load=bad"],
                      ["check", "perf", "--load="], ["make-mirror"], ["make-mirror", "a", "b"],
                      ["make-mirror", "x", "--no-dest-prefix", "--dest-prefix", "x"]):
            self.same(*words)
        self.both("put", "/etcdctl-check-perf/x", "1")
        self.both("put", "/etcdctl-check-datascale/x", "1")
        for check in ("perf", "datascale"):
            theirs, ours = (side.run(["check", check]) for side in (self.theirs, self.ours))
            self.assertEqual(theirs[1].replace(b"with etcdctl", b"with stele"), ours[1])
            self.assertEqual((3, b""), (ours[2], ours[0]))


def load_tests(_loader, _tests, _pattern):
    return suite_of(Duties)


if __name__ == "__main__":
    unittest.main()
