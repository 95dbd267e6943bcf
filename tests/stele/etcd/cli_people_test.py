"""What stele does that etcd's command line cannot be compared with: mirrors that are watched, checks
that are short, completion in real shells, progress and advice on a terminal, locks that are lost.

usage: cli_people_test.py STELE_PROGRAM DIRECTORY_OF_STELED
"""

import fcntl
import json
import os
import pty
import re
import shutil
import signal
import stat
import subprocess
import sys
import tempfile
import termios
import time
import types
import unittest

from test_server import Server, clean_environment, free_ports, server_programs
from waiting import eventually

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../.."))
from relay import Relay

STELE = sys.argv.pop(1)
SERVERS = server_programs(sys.argv.pop(1))
SECONDS_MAX = 20


def run(*words, stdin=b""):
    return subprocess.run([STELE, *words], input=stdin, capture_output=True, timeout=SECONDS_MAX,
                          env=clean_environment())


def on_terminal(*words, stream="stderr"):
    """What the program writes to a terminal on this stream."""
    master, slave = pty.openpty()
    streams = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL, stream: slave}
    process = subprocess.Popen([STELE, *words], **streams,
                               stdin=subprocess.DEVNULL, env=clean_environment())
    os.close(slave)
    text = b""
    try:
        while piece := os.read(master, 1 << 16):
            text += piece
    except OSError:  # the other side is closed
        pass
    os.close(master)
    process.wait(timeout=SECONDS_MAX)
    return text


def pending_signals(pid):
    with open(f"/proc/{pid}/status", encoding="ascii") as status:
        return any(int(mask, 16) for mask in re.findall(r"(?:Sig|Shd)Pnd:\s*(\w+)", status.read()))


class CommandLine(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        # The source is always etcd; the destination is steled, if there is one.
        cls.servers = [Server("etcd"), Server(SERVERS[-1])]
        try:
            for server in cls.servers:
                server.wait_until_ready()
        except Exception:
            cls.tearDownClass()
            raise
        cls.source, cls.destination = cls.servers

    @classmethod
    def tearDownClass(cls):
        for server in cls.servers:
            server.stop()

    def on(self, server, *words, stdin=b""):
        done = run("--endpoints", server.endpoint, *words, stdin=stdin)
        self.assertEqual(0, done.returncode, (words, done.stderr))
        return done.stdout

    def wait_for(self, condition):
        eventually(condition, limit=SECONDS_MAX)

    def start(self, server, *words):
        process = subprocess.Popen([STELE, "--endpoints", server.endpoint, *words],
                                   stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                   env=clean_environment())

        def end():
            if process.poll() is None:
                process.kill()
            process.communicate()

        self.addCleanup(end)
        return process

    def contents(self, server, prefix):
        return self.on(server, "get", "--prefix", prefix)

    def test_mirror(self):
        for number in range(3):
            self.on(self.source, "put", f"m/{number:03}", str(number))
        self.on(self.source, "txn", stdin=b"\n" + b"".join(
            b"put m/t%d %d\n" % (i, i) for i in range(120)) + b"\n\n")
        self.on(self.source, "put", "other", "stays")
        mirror = self.start(self.source, "make-mirror", self.destination.endpoint, "--prefix", "m/",
                            "--dest-prefix", "copy/", "--max-txn-ops=50")

        def moved():
            return self.contents(self.source, "m/").replace(b"m/", b"copy/")

        self.wait_for(lambda: self.contents(self.destination, "copy/") == moved())
        self.on(self.source, "put", "m/000", "changed")
        self.on(self.source, "del", "m/001")
        self.on(self.source, "txn", stdin=b"\nput m/a 1\ndel m/t1\nput m/b 2\n\n\n")
        self.wait_for(lambda: self.contents(self.destination, "copy/") == moved())
        self.assertEqual(b"", self.contents(self.destination, "other"))
        revisions = re.findall(rb'"ModRevision" : (\d+)', self.on(
            self.destination, "get", "copy/a", "copy/c", "-w", "fields"))
        self.assertEqual(1, len(set(revisions)), revisions)  # one txn there, too

        # A destination that was away gets what it has missed.
        self.destination.process.send_signal(signal.SIGSTOP)
        self.on(self.source, "put", "m/late", "1")
        self.destination.process.send_signal(signal.SIGCONT)
        self.wait_for(lambda: self.contents(self.destination, "copy/") == moved())
        self.assertIsNone(mirror.poll())

    def test_mirror_of_large_values(self):
        """Each as large as a request may be, so that they must travel one by one."""
        for key, size in (("large/a", 200_000), ("large/b", 1_450_000)):
            self.on(self.source, "put", key, stdin=b"v" * size)
        self.start(self.source, "make-mirror", self.destination.endpoint, "--prefix", "large/",
                   "--no-dest-prefix")
        self.wait_for(lambda: len(self.contents(self.destination, "b")) > 1_450_000)
        self.on(self.source, "txn", stdin=b"\nput large/a --ignore-value\n"
                                          b"put large/b --ignore-value\nput large/zz end\n\n\n")
        self.wait_for(lambda: self.contents(self.destination, "zz") == b"zz\nend\n")

    def test_keep_alive_outlives_a_pause_of_the_server(self):
        lease = self.on(self.source, "lease", "grant", "20").split()[1].decode()
        renewing = self.start(self.source, "--command-timeout=300ms", "lease", "keep-alive", lease)
        self.assertIn(b"keepalived", renewing.stdout.readline())
        self.source.process.send_signal(signal.SIGSTOP)
        time.sleep(1)  # longer than one renewal may take
        self.source.process.send_signal(signal.SIGCONT)
        self.assertRaises(subprocess.TimeoutExpired, renewing.wait, 1)

    def test_mirror_to_the_root_and_from_a_revision(self):
        out = self.on(self.source, "put", "r/before", "1", "-w", "json")
        revision = int(re.search(rb'"revision":(\d+)', out).group(1))
        self.on(self.source, "put", "r/after", "2")
        self.start(self.source, "make-mirror", self.destination.endpoint, "--prefix", "r/",
                   "--no-dest-prefix", "--rev", str(revision + 1))
        self.wait_for(lambda: self.contents(self.destination, "after") == b"after\n2\n")
        self.assertEqual(b"", self.contents(self.destination, "before"))

    def test_mirror_errors(self):
        (port,) = free_ports(1)
        done = run("--endpoints", self.source.endpoint, "--dial-timeout=300ms", "make-mirror",
                   f"127.0.0.1:{port}")
        self.assertEqual((2, b""), (done.returncode, done.stdout))
        self.assertEqual(1, done.stderr.count(b"\n"))
        self.assertIn(b"cannot use the destination 127.0.0.1:%d" % port, done.stderr)
        out = self.on(self.source, "put", "c/a", "1", "-w", "json")
        self.on(self.source, "compaction", re.search(rb'"revision":(\d+)', out).group(1).decode())
        done = run("--endpoints", self.source.endpoint, "make-mirror", self.destination.endpoint,
                   "--rev", "1", "--prefix", "c/")
        self.assertEqual(1, done.returncode)
        self.assertIn(b"required revision has been compacted", done.stderr)

    def test_check_perf(self):
        done = run("--endpoints", self.destination.endpoint, "check", "perf", "--duration=1s",
                   "--auto-compact", "--auto-defrag", "--command-timeout=15s")
        lines = done.stdout.decode().splitlines()
        self.assertRegex(lines[0], r"^Compacting with revision \d+$")
        self.assertRegex(lines[1], r"^Compacted with revision \d+$")
        self.assertTrue(lines[2].startswith("Defragmenting ") and lines[3].startswith("Defragmented "))
        # Whether a busy machine is fast enough is not this test's business; the sum must be right.
        self.assertRegex(lines[4], r"^(PASS: Throughput is|FAIL: Throughput too low:) \d+ writes/s$")
        self.assertRegex(lines[5], r"^(PASS|FAIL): Slowest request took (too long: )?\d+\.\d{6}s$")
        self.assertRegex(lines[6], r"^(PASS: Stddev is|FAIL: Stddev too high:) \d+\.\d{6}s$")
        failed = any(line.startswith("FAIL") for line in lines[4:7])
        self.assertEqual((["FAIL"], 1) if failed else (["PASS"], 0), (lines[7:], done.returncode))
        self.assertEqual(b"", self.contents(self.destination, "/etcdctl-check-perf/"))

    def test_check_datascale(self):
        done = run("--endpoints", self.destination.endpoint, "check", "datascale",
                   "--prefix", "/scale/", "--command-timeout=15s")
        self.assertEqual(0, done.returncode, done.stderr)
        lines = done.stdout.decode().splitlines()
        self.assertEqual("Start data scale check for work load [10000 key-value pairs, 1024 bytes per "
                         "key-value, 50 concurrent clients].", lines[0])
        self.assertRegex(lines[1], r"^PASS: Approximate system memory used : \d+\.\d\d MB\.$")
        self.assertEqual(b"", self.contents(self.destination, "/scale/"))

    def test_lost_lock_ends_its_program(self):
        holder = self.start(self.destination, "lock", "lost", "--ttl=2", "--", "sh", "-c",
                            "echo $ETCD_LOCK_KEY; exec sleep 60")
        key = holder.stdout.readline().decode().strip()
        fields = self.on(self.destination, "get", key, "-w", "fields").decode()
        lease = int(re.search(r'"Lease" : (\d+)', fields).group(1))
        self.on(self.destination, "lease", "revoke", f"{lease:x}")
        _, err = holder.communicate(timeout=SECONDS_MAX)
        self.assertEqual(1, holder.returncode)
        self.assertIn(b"session expired: the lock was lost", err)

    def test_a_locks_program_keeps_it_however_often_one_interrupts(self):
        directory = tempfile.mkdtemp()
        self.addCleanup(shutil.rmtree, directory)
        go = os.path.join(directory, "go")
        holder = self.start(self.destination, "lock", "kept", "--", "sh", "-c",
                            "trap '' TERM; echo on; until [ -e $0 ]; do sleep 0.05; done; echo end", go)
        self.assertEqual(b"on\n", holder.stdout.readline())
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGINT):
            holder.send_signal(number)
            # Once the process has taken it, the next one counts for itself.
            self.wait_for(lambda: not pending_signals(holder.pid))
        with open(go, "w", encoding="ascii"):
            pass
        out, _ = holder.communicate(timeout=SECONDS_MAX)
        self.assertEqual((b"end\n", 0), (out, holder.returncode))
        self.assertEqual(b"", self.contents(self.destination, "kept/"))

    def test_a_lock_knows_what_its_last_holder_wrote(self):
        holder = self.start(self.destination, "lock", "passed")
        holder.stdout.readline()
        waiter = self.start(self.destination, "lock", "passed", "--", "sh", "-c",
                            "echo $ETCD_LOCK_REV")
        self.wait_for(lambda: self.contents(self.destination, "passed/").count(b"passed/") == 2)
        written = self.on(self.destination, "put", "state", "last", "-w", "json")
        holder.send_signal(signal.SIGTERM)
        out, _ = waiter.communicate(timeout=SECONDS_MAX)
        self.assertGreaterEqual(int(out), json.loads(written)["header"]["revision"])

    def test_a_program_that_fails_ends_interactive_watches(self):
        self.on(self.destination, "put", "watched", "1")
        watches = subprocess.Popen([STELE, "--endpoints", self.destination.endpoint, "watch", "-i"],
                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                   stderr=subprocess.PIPE, env=clean_environment())
        self.addCleanup(watches.communicate)
        self.addCleanup(watches.kill)
        watches.stdin.write(b"watch watched --rev 1 -- false\n")
        watches.stdin.flush()
        self.assertEqual(1, watches.wait(timeout=SECONDS_MAX))

    def test_commands_without_a_server_ask_for_no_password(self):
        done = subprocess.run([STELE, "version"], input=b"next\n", capture_output=True,
                              timeout=SECONDS_MAX, env=clean_environment() | {"ETCDCTL_USER": "root"})
        self.assertEqual((0, b""), (done.returncode, done.stderr))

    def test_keys_of_some_revisions(self):
        made = [json.loads(self.on(self.destination, "put", "rev/" + key, "", "-w", "json"))
                ["header"]["revision"] for key in "abca"]
        for flags, keys in ((["--min-mod-rev", made[2]], "ac"), (["--max-mod-rev", made[1]], "b"),
                            (["--min-create-rev", made[1]], "bc"),
                            (["--max-create-rev", made[0]], "a")):
            out = self.on(self.destination, "get", "--prefix", "rev/", "--keys-only", *map(str, flags))
            self.assertEqual(["rev/" + key for key in keys], out.decode().split(), flags)

    def test_waiting_for_a_lock_is_interrupted(self):
        holder = self.start(self.destination, "lock", "held")
        holder.stdout.readline()
        waiter = self.start(self.destination, "lock", "held")
        self.wait_for(lambda: self.contents(self.destination, "held/").count(b"held/") == 2)
        waiter.send_signal(signal.SIGTERM)
        _, err = waiter.communicate(timeout=SECONDS_MAX)
        self.assertEqual((1, b"Error: context canceled\n"), (waiter.returncode, err))
        self.assertEqual(1, self.contents(self.destination, "held/").count(b"held/"))
        holder.send_signal(signal.SIGTERM)
        holder.communicate(timeout=SECONDS_MAX)
        self.assertEqual(0, holder.returncode)
        self.assertEqual(b"", self.contents(self.destination, "held/"))

    def test_terminal(self):
        # People are told what to do, and see how far long work is; pipes get neither.
        words = ["--endpoints", self.destination.endpoint, "get", "a", "--rev", "100000000"]
        self.assertIn(b"future revision; `stele get", on_terminal(*words))
        self.assertEqual(b"Error: etcdserver: mvcc: required revision is a future revision\n",
                         run(*words).stderr)
        words = ["--endpoints", self.destination.endpoint, "check", "perf", "--duration=1s",
                 "--prefix", "/terminal/"]
        self.assertRegex(on_terminal(*words), rb"writing  \d+ / 150  \d+%")
        self.assertEqual(b"", run(*words).stderr)

    def test_an_interrupted_prompt_leaves_the_terminal_as_it_was(self):
        master, slave = pty.openpty()
        process = subprocess.Popen([STELE, "--user=anna", "get", "k"], stdin=slave, stdout=slave,
                                   stderr=slave, env=clean_environment())
        self.addCleanup(process.kill)
        shows = lambda: bool(termios.tcgetattr(slave)[3] & termios.ECHO)
        self.wait_for(lambda: not shows())
        process.send_signal(signal.SIGINT)
        self.assertEqual(-signal.SIGINT, process.wait(timeout=SECONDS_MAX))
        self.assertTrue(shows())
        os.close(master)
        os.close(slave)

    def test_output_that_is_lost_is_a_failure(self):
        self.on(self.destination, "put", "k", "v")
        with open("/dev/full", "wb") as full:
            done = subprocess.run([STELE, "--endpoints", self.destination.endpoint, "get", "k"],
                                  stdout=full, stderr=subprocess.PIPE, timeout=SECONDS_MAX,
                                  env=clean_environment())
        self.assertEqual((1, b"Error: the output could not be written\n"),
                         (done.returncode, done.stderr))

    def test_a_snapshot_takes_the_place_of_files_only(self):
        with tempfile.TemporaryDirectory() as directory:
            pipe = os.path.join(directory, "pipe")
            os.mkfifo(pipe)
            done = run("--endpoints", self.destination.endpoint, "snapshot", "save", pipe)
            self.assertIn(b"is not a regular file", done.stderr)
            self.assertTrue(stat.S_ISFIFO(os.stat(pipe).st_mode))

    def test_two_snapshots_to_one_file_stay_apart(self):
        words = ["--endpoints", self.destination.endpoint, "snapshot", "save"]
        with tempfile.TemporaryDirectory() as directory:
            path = os.path.join(directory, "backup")
            with open(path + ".part.lock", "wb") as lock:
                fcntl.flock(lock, fcntl.LOCK_EX)
                done = run(*words, path)
                self.assertEqual(1, done.returncode)
                self.assertIn(b"another snapshot is being saved to", done.stderr)
            self.assertEqual(0, run(*words, path).returncode)
            self.assertEqual(["backup"], os.listdir(directory))

    def test_a_lock_outlives_the_endpoint_it_was_taken_through(self):
        """One that says nothing any more, but has not closed its connections."""
        relays = [Relay(int(self.destination.port)) for _ in range(2)]
        for relay in relays:
            self.addCleanup(relay.close)
        both = types.SimpleNamespace(endpoint=",".join(f"127.0.0.1:{r.port}" for r in relays))
        holder = self.start(both, "lock", "--ttl=3", "kept", "--", "sh", "-c",
                            "echo held; exec sleep 60")
        self.assertEqual(b"held\n", holder.stdout.readline())
        # The first endpoint, unless it was slow to answer.
        used = [relay for relay in relays if relay.pairs]
        self.assertTrue(used)
        used[0].is_silent = True
        self.assertRaises(subprocess.TimeoutExpired, holder.wait, 5)
        holder.send_signal(signal.SIGTERM)  # which ends the program, too
        holder.communicate(timeout=SECONDS_MAX)

    def test_endpoints_may_be_given_one_by_one(self):
        done = run("--endpoints", "127.0.0.1:1", "--endpoints", self.destination.endpoint,
                   "endpoint", "health")
        self.assertEqual(1, done.returncode)
        self.assertIn(b"127.0.0.1:1 is unhealthy", done.stderr)
        self.assertIn(b" is healthy", done.stdout)

    def bash_completes(self, line):
        """The words that bash offers for the last word of the line."""
        words = line.split(" ")
        array = " ".join(f"'{word}'" for word in words)
        script = (f"source <('{STELE}' completion bash); COMP_WORDS=({array}); "
                  f"COMP_CWORD={len(words) - 1}; compopt() {{ :; }}; _stele; "
                  "printf '%s\\n' \"${COMPREPLY[@]}\"")
        done = subprocess.run(["bash", "-c", script], check=True, capture_output=True, text=True,
                              timeout=SECONDS_MAX)
        return done.stdout.split()

    def test_bash_completion(self):
        script = run("completion", "bash").stdout
        subprocess.run(["bash", "-n"], input=script, check=True, timeout=SECONDS_MAX)
        self.assertEqual(["lease"], self.bash_completes("stele le"))
        self.assertEqual({"grant", "keep-alive", "list", "revoke", "timetolive"},
                         set(self.bash_completes("stele lease ")))
        self.assertEqual(["--ttl=", "--tls-server-name="],
                         self.bash_completes("stele lock name --t"))
        self.assertEqual(["hashkv"], self.bash_completes("stele --endpoints get endpoint ha"))
        self.assertIn("--endpoints=", self.bash_completes("stele --"))
        self.assertEqual([], self.bash_completes("stele get some-"))
        self.assertEqual([], self.bash_completes("stele lock name -- --t"))

    def test_other_completions(self):
        for shell, check in (("zsh", ["zsh", "-n"]), ("fish", ["fish", "--no-execute"])):
            script = run("completion", shell).stdout
            self.assertIn(b"make-mirror", script)
            if shutil.which(shell):
                path = os.path.join(self.source.directory, "completion." + shell)
                with open(path, "wb") as file:
                    file.write(script)
                subprocess.run(check + [path], check=True, timeout=SECONDS_MAX)

    @unittest.skipUnless(shutil.which("zsh"), "zsh is not installed")
    def test_zsh_completes_when_it_has_just_loaded_the_file(self):
        with open(os.path.join(self.source.directory, "_stele"), "wb") as file:
            file.write(run("completion", "zsh").stdout)
        script = (f"fpath=('{self.source.directory}'); autoload -U _stele; compdef() {{ :; }}; "
                  "compadd() { shift; print -r -- $@; }; words=(stele le); CURRENT=2; _stele")
        done = subprocess.run(["zsh", "-fc", script], check=True, capture_output=True, text=True,
                              timeout=SECONDS_MAX)
        self.assertIn("lease", done.stdout.split())

    def test_help_groups_the_commands_by_subject(self):
        listing = run("--help").stdout.decode().split("Commands:")[1].split("Flags")[0]
        subjects = {}
        for paragraph in listing.strip().split("\n\n"):
            title, *lines = paragraph.splitlines()
            subjects[title.strip()] = {line.split()[0] for line in lines}
        self.assertEqual(subjects["Keys"], {"get", "put", "del", "txn", "watch"})
        self.assertEqual(subjects["Authentication"], {"auth", "user", "role"})
        self.assertEqual(subjects["Other"], {"completion", "options", "version"})

    def test_help_fits_a_terminal_and_names_every_group(self):
        def shown(*words):
            return on_terminal(*words, stream="stdout").decode().replace("\r", "")

        whole, short = run("--help").stdout.decode(), shown("--help")
        self.assertEqual([shown(), shown("help"), shown("help", "--all")], [short, short, whole])
        self.assertLessEqual(len(short.splitlines()), 40)
        self.assertLessEqual(max(map(len, short.splitlines())), 80)
        self.assertRegex(short, r"service register +Registers")
        self.assertLessEqual(set(re.findall(r"^  ([a-z]\S+)", whole, re.M)), set(short.split()))
        self.assertIn("lease grant", shown("help", "lease"))

    def test_every_command_has_help(self):
        listed = re.findall(r"^  ([a-z][a-z -]*?)  +\S", run("help").stdout.decode()
                            .split("Commands:")[1].split("Flags")[0], re.M)
        self.assertGreaterEqual(len(listed), 32)
        for path in listed:
            text = run("help", *path.split()).stdout.decode()
            self.assertTrue(text.startswith(path + " - "), path)
            self.assertIn("Usage:\n  stele " + path, text)


if __name__ == "__main__":
    # A shell starts a background job with SIGINT ignored, which the commands would inherit.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    unittest.main(verbosity=2)
