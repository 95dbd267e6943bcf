"""stele exec. usage: --server STELED"""

import os
import pathlib
import signal
import subprocess

from delivery_case import PATIENCE_S, DeliveryCase, main

# A shell that does not pass signals on to its child, as many start scripts do not.
SERVER = ["--", "sh", "-c", 'sleep 600 & echo "$A $B $!" >> starts; wait']


class ExecTest(DeliveryCase):
    def starts(self):
        return [line.rsplit(" ", 1)[0] for line in self.read("starts").splitlines()]

    def running(self):
        """For each start, whether its child still runs."""
        return [pathlib.Path("/proc", line.split()[-1]).exists()
                for line in self.read("starts").splitlines()]

    def test_values_input_and_the_exit_code_pass_unchanged(self):
        value = f"$(touch {self.directory}/hit) `id` 'größe\"\n"
        self.put("/c/db/host", value)
        process = self.start("exec", "--prefix", "/c/", "--", "sh", "-c",
                             "cat; printenv DB_HOST; exit 7", stdin=subprocess.PIPE)
        output = process.communicate(b"input\n", PATIENCE_S)[0].decode()
        self.assertEqual(process.returncode, 7)
        self.assertIn(f"input\n{value}\n", output)
        self.assertFalse((self.directory / "hit").exists())

    def test_what_keeps_it_from_starting(self):
        self.assertIn("--allow-empty", self.stele("exec", "--prefix", "/c/", "true", code=1))
        self.stele("exec", "--prefix", "/c/", "--allow-empty", "true")
        self.stele("exec", "--prefix", "/c", "true", code=128)
        self.put_all(a="1")
        self.assertIn("not found", self.stele("exec", "--prefix", "/c/", "no-such-program", code=1))
        self.put("/c/node/options", "--require=x")
        words = ["exec", "--prefix=/c/", "printenv", "NODE_OPTIONS"]
        self.assertIn("--allow-variable NODE_OPTIONS", self.stele(*words, code=3))
        words.insert(1, "--allow-variable=NODE_OPTIONS")
        self.assertEqual(self.stele(*words), "--require=x\n")

    def test_it_restarts_once_for_a_change_and_keeps_the_last_good_environment(self):
        self.put_all(a="1", b="1")
        process = self.follow("exec", "--prefix", "/c/", *SERVER)
        self.wait_for("1 1", "starts")
        self.put_all(a="1", b="1")
        self.put_all(a="2", b="2")
        self.wait_for("2 2", "starts")
        self.put_all(a="zero\0byte")
        self.wait_for("has a zero byte")
        self.stele("del", "--prefix", "/c/")
        self.wait_for("there are no keys")
        self.cluster[0].end()
        self.start_store()
        self.assertEqual((self.starts(), self.running()), (["1 1", "2 2"], [False, True]))
        self.put_all(a="3", b="3")
        self.wait_for("3 3", "starts")
        process.terminate()
        self.assertEqual(process.wait(PATIENCE_S), 128 + signal.SIGTERM)
        self.assertEqual(self.running(), [False] * 3)

    def test_prefixes_are_layers_and_locks_are_no_configuration(self):
        self.put_all(a="1", b="1")
        self.follow("lock", "/c/migration")
        self.wait_for("/c/migration/")
        self.assertNotIn("MIGRATION", self.stele("exec", "--prefix=/c/", "env"))
        self.follow("exec", "--prefix=/c/", "--prefix=/prod/", *SERVER)
        self.wait_for("1 1", "starts")
        self.put("/prod/b", "2")
        self.wait_for("1 2", "starts")

    def test_a_key_named_after_its_lease_is_data_unless_stele_elect_wrote_it(self):
        self.put_all(a="1")
        lease = self.stele("lease", "grant", "600").split()[1].lstrip("0")
        self.stele("put", "--lease", lease, f"/c/svc/web/{lease}", "192.0.2.1:80")
        self.follow("elect", "/c/svc/boss", "candidate-ann")
        self.wait_for("candidate-ann")
        self.stele("compaction", self.put("later", "1"), "--physical")
        (self.directory / "t").write_text("{{#keys svc}}{{value}}{{/keys svc}}")
        self.follow("render", "--prefix=/c/", "--rollout=r", "t:out")
        self.eventually((self.directory / "out").exists)
        for shown in (self.read("out"), self.stele("exec", "--prefix=/c/", "env"),
                      self.stele("render", "--prefix=/c/", "--dry-run", self.directory / "t:o")):
            self.assertIn("192.0.2.1:80", shown)
            self.assertNotIn("candidate-ann", shown)

    def test_it_waits_for_the_store_and_signals(self):
        self.put_all(a="1")
        self.cluster[0].stop()
        self.environment["STELE_DIAL_TIMEOUT"] = "300ms"
        script = ("trap 'echo hup' HUP; trap 'echo usr1' USR1; trap '' TERM; echo up $A;"
                  "while :; do sleep 0.05; done")
        process = self.follow("exec", "--prefix", "/c/", "--signal", "hup", "--stop-timeout", "1s",
                              "--", "sh", "-c", script)
        self.wait_for("waiting for the store")
        self.start_store()
        self.wait_for("up 1")
        self.put_all(a="2")
        self.wait_for("hup\n")
        os.kill(process.pid, signal.SIGUSR1)
        self.wait_for("usr1\n")
        process.terminate()
        self.assertEqual(process.wait(PATIENCE_S), 128 + signal.SIGKILL)
        self.assertNotIn("up 2", self.read("log"))


if __name__ == "__main__":
    main()
