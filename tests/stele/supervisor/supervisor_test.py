"""Programs under lock, elect, exec and service register. usage: --server STELED"""

import http.server
import json
import os
import pathlib
import pty
import signal
import socket
import subprocess
import sys
import threading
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
            self.assertEqual(self.stele(*WRAPPERS["exec"], "--once", "true"), "")

    def test_a_lock_names_its_holder_and_need_not_wait(self):
        attempt = ["lock", "l", "--nonblock", "echo", "ran"]
        self.assertEqual(self.stele(*attempt), "ran\n")
        self.follow(*WRAPPERS["lock"])
        self.wait_for("l/")
        held = f'"l" is held on host {socket.gethostname()}'
        self.assertIn(held, self.stele(*attempt, code=1))
        self.stele("lock", "--conflict-exit-code=75", *attempt[1:], code=75)
        self.assertEqual(self.stele("lock", "--conflict-exit-code=0", *attempt[1:]), "")
        self.assertEqual(len(self.values("l/")), 1)
        self.follow("lock", "l", "true")
        self.wait_for(f"waiting, because {held}")

    def test_the_lock_of_a_library_stops_those_who_may_read_it(self):
        lease = self.call("lease/grant", TTL=600)["ID"]
        self.put("l", "data")
        self.assertEqual(self.stele("lock", "l", "true"), "")
        for key in "/locks/l", "l":
            self.put(key, "", lease=lease)
            self.assertIn(f'the key "{key}" looks like a lock',
                          self.stele("lock", "l", "touch", self.directory / "ran", code=1))
        self.assertFalse((self.directory / "ran").exists())
        for line in ("user add root:pw", "user grant-role root root", "user add app:pw",
                     "role add app", "user grant-role app app",
                     "role grant-permission app readwrite l/ --prefix", "auth enable"):
            self.stele(*line.split())
        self.assertEqual(self.stele("--user=app:pw", "lock", "l", "echo", "ran"), "ran\n")
        self.stele("--user=root:pw", "role", "grant-permission", "app", "read", "/locks/l")
        self.assertIn('the key "/locks/l"', self.stele("--user=app:pw", "lock", "l", code=1))

    def output_of(self, script, *words, program=SERVER.parent / "stele"):
        return self.launch("sh", "-c", script, "sh", program, *words, stdout=subprocess.PIPE,
                           stderr=subprocess.PIPE, text=True).communicate(timeout=PATIENCE_S)

    def test_the_program_gets_the_input(self):
        reader = ["--", "sed", "s/^/got /"]
        (self.directory / "input").write_text("line\n")
        for words in [*WRAPPERS.values()] + [["reboot-lock", "run", "--member=none"]] * HAS_FLEET:
            for script in '"$@" <input', 'echo line | "$@"':
                self.assertEqual(self.output_of(script, *words, *reader), ("got line\n", ""))
        output, _ = self.output_of('(echo password; cat input) >both; "$@" <both',
                                   "lock", "l", "--user=app", *reader)
        self.assertEqual(output, "got line\n")

    def test_under_the_name_etcdctl_the_behaviour_is_that_of_etcd(self):
        etcdctl = self.directory / "etcdctl"
        etcdctl.symlink_to(SERVER.parent.resolve() / "stele")
        self.environment.update(ETCDCTL_USER="root:hunter2")
        self.put("l", "", lease=self.call("lease/grant", TTL=600)["ID"])
        script = "sed 's/^/got /'; printenv ETCDCTL_USER; sleep 100 >&- 2>&- & echo $! >pid"
        self.assertEqual(self.output_of('echo line | ("$@"; cat)', "lock", "l", "--", "sh", "-c",
                                        script, program=etcdctl), ("root:hunter2\nline\n", ""))
        os.kill(int(self.read("pid")), signal.SIGKILL)
        self.assertEqual(self.output_of('"$1" put k a b; "$1" get k l m', program=etcdctl),
                         ("OK\nk\na\n", ""))
        self.launch(etcdctl, "elect", "e", "--", "-1", stdout=subprocess.DEVNULL)
        self.eventually(lambda: list(self.values("e/").values()) == [b"-1"])

    def test_a_user_who_may_read_nothing_gets_no_empty_list_of_locks(self):
        self.follow("lock", "l")
        self.wait_for("l/")
        for line in ("user add root:pw", "user grant-role root root", "user add app:pw",
                     "auth enable"):
            self.stele(*line.split())
        self.assertIn("sees no lock", self.stele("--user=app:pw", "locks", code=1))

    def test_a_wrapper_ends_when_its_password_has_changed(self):
        for line in "user add root:old", "user grant-role root root", "auth enable":
            self.stele(*line.split())
        (self.directory / "t").write_text("{{#has a}}{{/has a}}up\n")
        commands = [[*WRAPPERS[name], "--", "sh", "-c", WITH_DAEMON, name]
                    for name in ("exec", "register")]
        commands += [["render", "--prefix=/c/", "--allow-empty", "t:render"],
                     ["service", "watch", "web", "--all"]]
        wrappers = [self.follow("--user=root:old", *words) for words in commands]
        children = self.lines("exec") + self.lines("register")
        self.lines("render")
        self.wait_for("ready 192.0.2.1:80")
        self.output_of('echo new | "$@"', "--user=root:old", "user", "passwd", "root",
                       "--interactive=false")
        self.stele("--user=root:new", "put", "/c/a", "1")
        self.assertEqual([each.wait(3 * PATIENCE_S) for each in wrappers], [2] * 4)
        self.assertFalse(any(map(exists, children)))

    def test_a_requested_stop_logs_nothing(self):
        for name in "exec", "lock", "elect":
            stack = self.follow(*WRAPPERS[name], "--", SERVER.parent / "stele",
                                *WRAPPERS["register"], "--", "sh", "-c", WITH_DAEMON, name)
            self.lines(name)
            stack.terminate()
            self.assertEqual((stack.wait(PATIENCE_S), self.read("log")), (143, ""))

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

    def test_a_wrapper_lasts_as_long_as_the_background_work_of_its_program(self):
        work = ("trap 'echo reloaded >>$0' USR1; echo up >$0;"
                "until [ -e $0.end ]; do sleep 0.05; done")
        orphan = "(while [ -e /proc/$$ ]; do sleep 0.05; done; exec sh -c \"$1\" $0) &"
        for name, claim in ("lock", "l/"), ("elect", "e/"), ("register", "/skydns/"), ("exec", ""):
            wrapper = self.follow(*WRAPPERS[name], "--", "sh", "-c", orphan, name, work)
            self.lines(name)
            wrapper.send_signal(signal.SIGUSR1)
            self.wait_for("reloaded", name)
            self.assertTrue(not claim or self.values(claim), name)
            (self.directory / f"{name}.end").touch()
            self.assertEqual(wrapper.wait(PATIENCE_S), 0)

    def test_the_leftovers_of_a_failure_are_ended_and_those_of_a_success_on_request(self):
        script = DAEMON + "; until [ -s $0 ]; do sleep 0.05; done; exit $1"
        cases = [("lock", 0, "--end-leftovers"), ("elect", 124), ("exec", 143), ("register", 3)]
        wrappers = [self.follow(*WRAPPERS[name], *flags, "--", "sh", "-c", script, name, code)
                    for name, code, *flags in cases]
        for wrapper, (name, code, *_) in zip(wrappers, cases):
            self.assertEqual((wrapper.wait(PATIENCE_S), exists(self.read(name))), (code, False))

    def test_leftovers_may_finish_before_the_lock_is_released(self):
        script = "(while [ -e /proc/$$ ]; do sleep 0.05; done; sleep 0.2; echo done >$0) & exit 1"
        for name, words in WRAPPERS.items():
            wrapper = self.follow(*words, "--", "sh", "-c", script, name)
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

    def test_closing_the_terminal_ends_a_wrapper(self):
        for name, *flags in ["elect", "--again"], ["exec", "--rollout=r"], ["lock"], ["register"]:
            terminal, inner = pty.openpty()
            wrapper = self.launch(
                "setsid", "--ctty", "env", "--default-signal", SERVER.parent / "stele",
                *WRAPPERS[name], *flags, "--", "sh", "-c", WITH_DAEMON, name, stdin=inner)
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

    def test_the_dashes_begin_a_program(self):
        self.stele("elect", "e", "--", "false", code=1)
        self.assertEqual(self.stele("elect", "e", "me", "--", "echo", "ran"), "ran\n")
        self.follow("elect", "--", "e", "-1")
        self.wait_for("\n-1\n")

    def test_a_flag_that_would_be_ignored_is_refused(self):
        for words, text in [(["elect", "-l", "e", "--check=true"], "--check is for a candidate"),
                            (["lock", "l", "--check=", "true"], "--check is empty"),
                            ([*WRAPPERS["register"], "--ttl=1500ms"], "whole seconds"),
                            ([*WRAPPERS["register"], "--meta=a=1", "--meta=a=2"], "twice"),
                            ([*WRAPPERS["exec"], "--min-healthy=1s", "true"], "needs --rollout"),
                            ([*WRAPPERS["exec"], "--rollout=", "true"], "--rollout is empty"),
                            ([*WRAPPERS["exec"], "--rollout=a/b", "true"], "name of a rollout"),
                            ([*WRAPPERS["exec"], "--once", "--signal=HUP", "true"], "no effect"),
                            (["render", "--reload=", "t:out"], "--reload is empty"),
                            (["rollout", "status", "--wait-timeout=1s"], "needs --wait"),
                            (["put", "k", "a", "b"], "in quotes"), (["get", *"abc"], "one key")]:
            self.assertIn(text, self.stele(*words, code=128))
        self.assertIn("half", self.stele("lock", "l", "--grace=6s", "true", code=128))
        self.assertIn("tcp://", self.stele("lock", "l", "--check=db:5432", "true", code=128))

    def test_a_word_that_is_no_program_is_not_repeated(self):
        for words in WRAPPERS.values():
            for word in ("PGPASSWORD=hunter2", "./dump -phunter2 shop"):
                output = self.stele(*words, "--", word, code=1)
                self.assertIn("sh -c", output)
                self.assertNotIn("hunter2", output)
        self.assertNotIn("hunter2", self.stele("history", "--prefix", "", "--diff", "--limit=0",
                                               "--show-secrets"))

    def test_the_password_is_passed_on_only_on_request(self):
        self.environment.update(ETCDCTL_USER="root", STELE_PASSWORD="hunter2")
        for words in WRAPPERS.values():
            self.assertNotRegex(self.stele(*words, "--", "env"), "hunter2|ETCDCTL_USER")
            self.assertIn("hunter2", self.stele(*words, "--pass-credentials", "--", "env"))
        (self.directory / "t").write_text("text")
        render = ["render", "--once", f"{self.directory}/t:{self.directory}/out",
                  "--check=printenv STELE_PASSWORD"]
        self.stele(*render, code=1)
        self.stele(*render, "--pass-credentials")

    def test_a_check_follows_redirects(self):
        class Redirector(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                self.send_response(302 if self.path == "/" else 500)
                self.send_header("Location", "/error")
                self.end_headers()

        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Redirector))
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        self.addCleanup(server.shutdown)
        self.follow(*WRAPPERS["lock"], f"--check=http://127.0.0.1:{server.server_port}/")
        self.wait_for("status 500")

    def test_checks_gate_the_leadership(self):
        leader = self.follow(*WRAPPERS["elect"], *FAST, "--check=test -e ok", "--check=true", "--",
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
