"""Programs under lock, elect, exec and service register. usage: --server STELED"""

import json
import os
import pathlib
import pty
import signal
import socket
import subprocess
import sys
import unittest

from build_options import HAS_FLEET
from command_case import SERVER
from delivery_case import PATIENCE_S, DeliveryCase, main
from etcdctl_cluster import dying_with_parent, free_ports

WRAPPERS = {"lock": ["lock", "l", "--ttl=60"], "elect": ["elect", "e", "--ttl=1m"],
            "exec": ["exec", "--prefix=/c/", "--allow-empty"],
            "register": ["service", "register", "web", "192.0.2.1:80"]}
FAST = ["--check-interval=50ms", "--check-retries=1", "--check-timeout=1m"]
DAEMON = "(setsid sh -c 'echo $$ >>$0; exec sleep 100' $0 &)"
WITH_DAEMON = DAEMON + "; sleep 100; true"
NAMESPACE = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"]
# Writes the SIGTERMs that it gets, and ends a little after the last.
COUNTER = """import signal, sys
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
with open(sys.argv[1], "w", buffering=1) as out:
    out.write("up\\n")
    limit = 100
    while signal.sigtimedwait([signal.SIGTERM], limit):
        out.write("TERM\\n")
        limit = 0.3
"""
ONCE = pathlib.Path(__file__).resolve().parents[3] / "examples/cron/once"


def exists(pid):
    return pathlib.Path("/proc", str(int(pid))).exists()


class SupervisorTest(DeliveryCase):
    def lines(self, name, count=1):
        self.eventually(lambda: self.read(name).count("\n") >= count)
        return self.read(name).splitlines()

    def launch(self, *command, **options):
        process = subprocess.Popen(dying_with_parent(list(map(str, command))), env=self.environment,
                                   cwd=self.directory, **options)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def test_signals_are_passed_on_and_the_tree_ends_with_a_killed_wrapper(self):
        script = ("for s in HUP QUIT USR2; do trap \"echo $s >>$0\" $s; done;"
                  "setsid sleep 100 & echo $! >$0; until wait; do :; done")
        for name, words in WRAPPERS.items():
            wrapper = self.follow(*words, "--", "env", "--default-signal", "sh", "-c", script, name)
            child = self.lines(name)[0]
            for each in "HUP", "QUIT", "USR2":
                wrapper.send_signal(signal.Signals["SIG" + each])
                self.wait_for(each, name)
            self.assertTrue(exists(child))
            wrapper.kill()
            self.eventually(lambda: not exists(child))

    def stack(self, *names):
        words = [word for name in names
                 for word in (SERVER.parent / "stele", *WRAPPERS[name], "--")]
        wrapper = self.follow(*words[1:], sys.executable, "-c", COUNTER, names[0])
        self.lines(names[0])
        return wrapper

    def test_stacked_wrappers_pass_on_one_sigterm(self):
        for names in ("exec", "register"), ("elect", "exec", "register"), ("register", "lock"):
            wrapper = self.stack(*names)
            wrapper.terminate()
            self.assertEqual((wrapper.wait(PATIENCE_S), self.lines(names[0])), (0, ["up", "TERM"]))

    def test_a_deadline_does_not_wait_for_a_nested_wrapper(self):
        wrapper = self.follow(*WRAPPERS["elect"], "--", "sh", "-c", 'echo $$ >inner; exec "$@"',
                              "sh", SERVER.parent / "stele", *WRAPPERS["register"], "--",
                              sys.executable, "-c", COUNTER, "got")
        self.lines("got")
        inner = int(self.read("inner"))
        os.kill(inner, signal.SIGSTOP)
        wrapper.kill()
        self.wait_for("TERM", "got")
        os.kill(inner, signal.SIGCONT)
        self.eventually(lambda: not exists(inner))
        self.assertEqual(self.lines("got"), ["up", "TERM"])

    def test_a_short_program_is_not_said_to_leave_processes(self):
        for _ in range(20):
            self.assertEqual(self.stele(*WRAPPERS["exec"], "--once", "--end-leftovers", "true"), "")

    def test_a_lock_names_its_holder_and_need_not_wait(self):
        attempt = ["lock", "l", "--nonblock", "echo", "ran"]
        self.assertEqual(self.stele(*attempt), "ran\n")
        self.follow(*WRAPPERS["lock"])
        self.wait_for("l/")
        held = f'"l" is held on host {socket.gethostname()}'
        self.assertIn(held, self.stele(*attempt, code=1))
        self.stele(*attempt, "--conflict-exit-code=75", code=75)
        self.assertEqual(self.stele(*attempt, "--conflict-exit-code=0"), "")
        self.assertEqual(len(self.values("l/")), 1)
        self.follow("lock", "l", "true")
        self.wait_for(f"waiting, because {held}")

    def test_the_lock_of_a_library_is_reported_to_those_who_may_read_it(self):
        lease = self.call("lease/grant", TTL=600)["ID"]
        self.put("l", "data")
        self.assertEqual(self.stele("lock", "l", "true"), "")
        for key in "/locks/l", "l":
            self.put(key, "", lease=lease)
            self.assertIn(f'the key "{key}" looks like a lock', self.stele("lock", "l", "true"))
        for line in ("user add root:pw", "user grant-role root root", "user add app:pw",
                     "role add app", "user grant-role app app",
                     "role grant-permission app readwrite l/ --prefix", "auth enable"):
            self.stele(*line.split())
        self.assertEqual(self.stele("--user=app:pw", "lock", "l", "echo", "ran"), "ran\n")
        self.stele("--user=root:pw", "role", "grant-permission", "app", "read", "/locks/l")
        self.follow("--user=app:pw", "lock", "l")
        self.wait_for('the key "/locks/l"')
        self.assertRegex(self.read("log"), "^l/")

    def test_the_input_is_passed_on_request_and_otherwise_left_with_a_warning(self):
        def run(script, *words):
            return self.launch("sh", "-c", script, "sh", SERVER.parent / "stele", *words, "--",
                               "sed", "s/^/got /", stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                               text=True).communicate(timeout=PATIENCE_S)
        (self.directory / "input").write_text("line\n")
        from_file, from_pipe = '("$@" && cat) <input', 'echo line | ("$@" && cat)'
        wrappers = [WRAPPERS[name] for name in ("lock", "elect", "register")]
        for words in wrappers + [["reboot-lock", "run", "--member=none"]] * HAS_FLEET:
            self.assertEqual(run(from_file, *words, "--pass-stdin"), ("got line\n", ""))
            self.assertEqual(run('true | (cat; "$@")', *words), ("", ""))
            for script in from_file, from_pipe:
                output, errors = run(script, *words)
                self.assertEqual((output, errors.count("--pass-stdin")), ("line\n", 1))
        self.assertEqual(run(from_file, *WRAPPERS["exec"], "--once"), ("got line\n", ""))
        slow = 'mkfifo ended; cat ended | ("$@"; echo >ended)'
        self.assertIn("--pass-stdin", run(slow, "lock", "l")[1])
        output, _ = run('(echo password; cat input) >both; "$@" <both',
                        "lock", "l", "--user=app", "--pass-stdin")
        self.assertEqual(output, "got line\n")

    def test_a_waiter_that_is_signalled_twice_leaves_the_queue(self):
        self.put("l/holder", "")
        waiter = self.follow("lock", "l", "--ttl=600", "true")
        self.wait_for("waiting, because")
        for number in signal.SIGSTOP, signal.SIGINT, signal.SIGTERM, signal.SIGCONT:
            waiter.send_signal(number)
        self.eventually(lambda: len(self.values("l/")) == 1)

    def test_the_recipe_for_cron_runs_a_job_once_in_each_period(self):
        self.environment["PATH"] = f"{SERVER.parent}:{self.environment['PATH']}"
        self.assertEqual(self.launch(ONCE, "job", "monday", "false").wait(PATIENCE_S), 1)
        for day in "monday", "tuesday":
            hosts = [self.launch(ONCE, "job", day, "sh", "-c", f"echo {day} >>runs") for _ in "abc"]
            self.assertEqual([host.wait(PATIENCE_S) for host in hosts], [0, 0, 0])
        self.assertEqual(self.lines("runs"), ["monday", "tuesday"])

    def test_on_a_terminal_ctrl_c_ends_the_tree(self):
        for name, words in WRAPPERS.items():
            terminal, inner = pty.openpty()
            self.addCleanup(os.close, terminal)
            wrapper = self.launch(
                "setsid", "--ctty", "env", "--default-signal", SERVER.parent / "stele", *words,
                "--", "sh", "-c", DAEMON + "; exec cat /dev/tty >$0.up", name,
                stdin=inner, stderr=inner)
            os.close(inner)
            os.write(terminal, b"reading\n")
            child = self.lines(name)[0]
            self.wait_for("reading", name + ".up")
            os.write(terminal, b"\x03")
            self.assertEqual(wrapper.wait(PATIENCE_S), 128 + signal.SIGINT, name)
            self.assertFalse(exists(child), name)

    @unittest.skipIf(subprocess.run([*NAMESPACE, "true"], check=False).returncode, "needs root")
    def test_as_process_1_it_reaps_and_stops(self):
        script = ("(true & echo $! >orphan); while [ -e /proc/$(cat orphan) ]; do sleep 0.05; done;"
                  "trap 'exit 7' TERM; kill 1; while :; do sleep 0.05; done")
        wrapper = self.launch(*NAMESPACE, SERVER.parent / "stele", *WRAPPERS["elect"], "--",
                              "sh", "-c", script)
        self.assertEqual(wrapper.wait(PATIENCE_S), 7)
        self.assertEqual(self.values("e/"), {})

    def test_a_script_may_start_a_daemon_under_a_lock(self):
        for flags, survives in ([], True), (["--end-leftovers"], False):
            wrapper = self.follow("lock", "l", *flags, "--", "sh", "-c", "sleep 100 & echo $! >pid")
            self.assertEqual(wrapper.wait(PATIENCE_S), 0)
            self.assertEqual(exists(self.read("pid")), survives)
            if survives:
                os.kill(int(self.read("pid")), signal.SIGKILL)

    def test_only_a_lock_ends_the_leftovers_of_a_failure(self):
        script = ("trap 'echo reloaded >>$0' USR1;" + DAEMON +
                  "; until [ -e $0.end ]; do sleep 0.05; done; exit $1")
        for role, code in ("lock", 124), ("lock", 0), ("exec", 143), ("exec", 0), ("register", 3):
            with self.subTest(name := f"{role}{code}"):
                wrapper = self.follow(*WRAPPERS[role], "--", "sh", "-c", script, name, code)
                child = self.lines(name)[0]
                if code == 0:
                    wrapper.send_signal(signal.SIGUSR1)
                    self.wait_for("reloaded", name)
                (self.directory / f"{name}.end").touch()
                self.assertEqual(wrapper.wait(PATIENCE_S), code)
                if survives := exists(child):
                    os.kill(int(child), signal.SIGKILL)
                self.assertEqual(survives, code == 0 or role != "lock")

    def test_leftovers_may_finish_before_the_lock_is_released(self):
        script = "(while [ -e /proc/$$ ]; do sleep 0.05; done; sleep 0.2; echo done >$0) & exit 1"
        for name in "lock", "elect":
            wrapper = self.follow(*WRAPPERS[name], "--", "sh", "-c", script, name)
            self.assertEqual((wrapper.wait(PATIENCE_S), self.read(name)), (1, "done\n"))

    def test_a_lock_ends_the_leftovers_of_a_script_that_exits_on_sighup(self):
        wrapper = self.follow(*WRAPPERS["lock"], "--", "env", "--default-signal", "sh", "-c",
                              "trap 'exit 0' HUP; sleep 100 & echo $! >pid; wait")
        child = self.lines("pid")[0]
        wrapper.send_signal(signal.SIGHUP)
        self.assertEqual((wrapper.wait(PATIENCE_S), exists(child)), (0, False))
        self.assertIn("ending them", self.read("log"))

    def test_the_leftovers_of_a_check_are_ended(self):
        self.follow(*WRAPPERS["register"], "--check=sleep 100 & echo $! >>pids", "--",
                    "sleep", "100")
        child = self.lines("pids")[0]
        self.eventually(lambda: not exists(child))

    @unittest.skipIf(subprocess.run([*NAMESPACE, "true"], check=False).returncode, "needs root")
    def test_children_are_found_in_the_proc_of_an_outer_namespace(self):
        child = "trap 'echo stopped >child; exit' TERM; kill 1; while :; do sleep 0.05; done"
        self.launch(*NAMESPACE[:-1], SERVER.parent / "stele", *WRAPPERS["elect"], "--",
                    "sh", "-c", 'setsid sh -c "$0"; true', child)
        self.wait_for("stopped", "child")

    def test_closing_the_terminal_ends_a_wrapper_that_repeats(self):
        for name, flag in ("elect", "--again"), ("exec", "--rollout=r"):
            terminal, inner = pty.openpty()
            wrapper = self.launch(
                "setsid", "--ctty", "env", "--default-signal", SERVER.parent / "stele",
                *WRAPPERS[name], flag, "--", "sh", "-c", WITH_DAEMON, name, stdin=inner)
            os.close(inner)
            child = self.lines(name)[0]
            os.close(terminal)
            wrapper.wait(PATIENCE_S)
            self.assertFalse(exists(child), name)

    def test_a_deleted_key_ends_the_holder_which_may_campaign_again(self):
        holder = self.follow(*WRAPPERS["lock"], "--", "sh", "-c", WITH_DAEMON, "held")
        self.follow(*WRAPPERS["elect"], "--again", "--", "sh", "-c", WITH_DAEMON, "led")
        children = self.lines("held") + self.lines("led")
        self.stele("compaction", self.put("later", "1"), "--physical")
        host = socket.gethostname()
        self.assertEqual([(each["state"], each["host"], each["value"])
                          for each in json.loads(self.stele("locks", "-wjson"))],
                         [("leads", host, host), ("holds", host, "")])
        self.stele("del", "--prefix", "")
        self.assertEqual(holder.wait(PATIENCE_S), 1)
        self.lines("led", 2)
        self.assertFalse(any(map(exists, children)))

    def test_one_word_behind_the_dashes_is_a_proposal_as_in_etcdctl(self):
        self.stele("elect", "e", "--ttl=1m", "--", "false", code=1)
        self.assertEqual(self.stele("elect", "e", "me", "--", "echo", "ran"), "ran\n")
        self.follow("elect", "e", "--", "-1")
        self.wait_for("\n-1\n")
        self.assertIn("half", self.stele("lock", "l", "--grace=6s", "true", code=128))
        self.assertIn("tcp://", self.stele("lock", "l", "--check=db:5432", "true", code=128))

    def test_only_the_commands_of_earlier_releases_pass_the_password_by_default(self):
        self.environment.update(ETCDCTL_USER="root:hunter2")
        for name, words in WRAPPERS.items():
            self.assertEqual("hunter2" in self.stele(*words, "--", "env"), name != "elect", name)
            self.assertNotIn("hunter2", self.stele(*words, "--pass-credentials=false", "--", "env"))
        self.assertIn("hunter2", self.stele(*WRAPPERS["elect"], "--pass-credentials", "--", "env"))

    def test_checks_gate_the_leadership(self):
        leader = self.follow(*WRAPPERS["elect"], *FAST, "--check=test -e ok", "--",
                             "sh", "-c", WITH_DAEMON, "led")
        self.wait_for("the check failed")
        self.assertEqual((self.values("e/"), self.read("led")), ({}, ""))
        (self.directory / "ok").touch()
        child = self.lines("led")[0]
        (self.directory / "ok").unlink()
        self.assertEqual(leader.wait(PATIENCE_S), 1)
        self.assertEqual((self.values("e/"), exists(child)), ({}, False))
        self.assertIn("status 404", self.stele(
            *WRAPPERS["elect"], *FAST, "--check-start-period=0s", "--program-check",
            f"http://{self.cluster[0].address}/missing", "--", "sleep", "100", code=1))

    def test_a_check_gates_the_record(self):
        port = free_ports(1)[0]
        self.follow(*WRAPPERS["register"], *FAST, f"--check=tcp://127.0.0.1:{port}", "--",
                    "sh", "-c", "echo $$ >>starts; exec sleep 100")
        self.lines("starts")
        self.assertEqual(self.values("/skydns/"), {})
        for _ in range(2):
            with socket.create_server(("127.0.0.1", port), backlog=4096):
                self.eventually(lambda: self.values("/skydns/"))
            self.eventually(lambda: not self.values("/skydns/"))
        self.assertEqual(list(map(exists, self.lines("starts"))), [True])


if __name__ == "__main__":
    main()
