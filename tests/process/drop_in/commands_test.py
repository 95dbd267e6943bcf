"""Input and commands that scripts for etcdctl and etcdutl rely on."""

import base64
import hmac
import json
import os
import pty
import select
import shutil
import subprocess
import time

from drop_in_case import TIMEOUT_S, DropInTest, clean_environment, main


def signed_token(secret, **claims):
    def encoded(data):
        return base64.urlsafe_b64encode(data).rstrip(b"=")
    text = b".".join(encoded(json.dumps(part).encode()) for part in ({"alg": "HS256"}, claims))
    return (text + b"." + encoded(hmac.digest(secret, text, "sha256"))).decode()


class CommandsTest(DropInTest):
    def start(self, **flags):
        self.member = self.serving(**flags)
        self.on = ["--endpoints", self.member.url]

    def test_endpoints_in_quotes(self):
        self.start()
        for value in (f'"{self.member.url}"', f'"{self.member.url},{self.member.address}"\r'):
            self.assertEqual(self.cli("put", "k", "v", env={"ETCDCTL_ENDPOINTS": value}), "OK\n")

    def test_the_flags_of_a_command_may_precede_it(self):
        self.start()
        for key, value in ("a", "1"), ("a", "2"), ("make-mirror", "3"):
            self.cli(*self.on, "--lease", "0", "put", key, value)
        for line, output in {"--consistency s get a": "a\n2\n", "--rev 2 get a": "a\n1\n",
                             "--prefix --rev 2 get a": "a\n1\n",
                             "--prefix get make-mirror": "make-mirror\n3\n",
                             "--consistency l member list": self.member.url,
                             "member --consistency s list": self.member.url,
                             "--dest-prefix put make-mirror --help": "make-mirror - "}.items():
            self.assertIn(output, self.cli(*self.on, *line.split()))

    def test_a_dial_timeout_of_zero_waits(self):
        member = self.daemon()
        with subprocess.Popen([self.stele, "--endpoints", member.url, "--dial-timeout=0",
                               "--command-timeout=15s", "put", "k", "v"],
                              stdout=subprocess.PIPE, env=clean_environment()) as put:
            member.start()
            self.assertEqual(put.communicate(timeout=TIMEOUT_S)[0], b"OK\n")

    def test_pasted_transactions(self):
        self.start()
        text = ('\ufeffversion(`a\\n`)\u00a0=\u2003`0`\r\n\u00a0\r\n'
                '\u3000put k a\u00a0b\u00a0\r\n\r\n\r\n')
        self.assertEqual(self.cli(*self.on, "txn", stdin=text), "SUCCESS\n\nOK\n")
        self.assertEqual(self.cli(*self.on, "get", "k"), "k\na\u00a0b\n")

    def test_an_incomplete_transaction_names_the_missing_part(self):
        for text, part in (("", "compares"), ("\nput k v\n", "success requests"),
                           ("\nput k v\n\n", "failure requests")):
            done = self.run_cli("--endpoints=unix://unused:1", "txn", stdin=text)
            self.assertEqual(done.returncode, 3)
            self.assertIn(f"the empty line that closes the {part};", done.stderr)

    def test_a_shell_can_evaluate_what_member_add_prints(self):
        self.start()
        name = "a$HOME`echo b`$(echo c)"
        printed = self.cli(*self.on, "member", "add", name, "--learner", "--peer-urls=unix://new:1")
        script = printed[printed.index("ETCD_NAME"):] + 'echo "$ETCD_NAME $ETCD_INITIAL_CLUSTER"'
        seen = self.cli("-c", script, program="sh")
        self.assertTrue(seen.startswith(f"{name} "), seen)
        self.assertIn(f"{name}=unix://new:1", seen)

    def expect_watch_output(self, words, line, expected):
        with subprocess.Popen(
                [self.stele, *self.on, "watch", "--interactive", *words], bufsize=0,
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                env=clean_environment({"ETCDCTL_WATCH_KEY": "j", "ETCDCTL_WATCH_RANGE_END": "l"})
        ) as watch:
            watch.stdin.write(line)
            seen = b""
            while expected not in seen and select.select([watch.stdout], [], [], 5)[0]:
                piece = watch.stdout.read(1000)
                if not piece:
                    break
                seen += piece
            watch.kill()
        self.assertIn(expected, seen)

    def test_interactive_watches(self):
        self.start()
        self.expect_put(self.member.url)
        self.expect_watch_output([], b"watch --rev 1\n", b"PUT\nk\nv\n")
        self.expect_watch_output([], b'watch --rev 1 -- echo "it ran"\r\n', b"v\nit ran\n")
        self.expect_watch_output(["--", "echo", "outer"], b"watch k --rev 1\n", b"v\nouter\n")

    def on_terminal(self, *words):
        master, slave = pty.openpty()
        self.addCleanup(os.close, master)
        self.addCleanup(os.close, slave)
        subprocess.run([self.stele, *words], cwd=self.root, stdout=slave, stderr=slave,
                       env=clean_environment(), timeout=TIMEOUT_S, check=False)
        seen = b""
        while select.select([master], [], [], 0.1)[0]:
            seen += os.read(master, 1 << 16)
        return seen

    def test_no_progress_line_for_quick_work_or_for_programs(self):
        self.start()
        self.cli(*self.on, "snapshot", "save", "backup")
        status = self.on_terminal("snapshot", "status", "backup", "-wjson")
        self.assertIn("revision", json.loads(status))
        started = time.monotonic()
        seen = self.on_terminal("snapshot", "status", "backup")
        self.assertTrue(b"checking" not in seen or time.monotonic() - started > 0.5, seen)
        slow = ["--endpoints=unix://unused:1", "--dial-timeout=900ms", "defrag"]
        self.assertIn(b"defragmenting  0 / 1", self.on_terminal(*slow))
        self.assertNotIn(b"0 / 1", self.on_terminal(*slow, "-wjson"))

    def test_get_as_a_stream(self):
        self.start()
        self.cli(*self.on, "txn", stdin="\n" + "".join(f"put k{i} v\n" for i in range(50)) + "\n\n")
        for options in (["-wjson"], ["--limit=30", "-wfields"], ["--keys-only"]):
            words = [*self.on, "get", "k", "--prefix", *options]
            self.assertEqual(self.cli(*words, "--stream"), self.cli(*words))

    def test_a_token_from_elsewhere(self):
        (self.root / "secret").write_bytes(b"s" * 32)
        self.start(auth_token="jwt,sign-method=HS256,priv-key=secret", bcrypt_cost=4)
        self.cli(*self.on, "user", "add", "root:pw")
        self.cli(*self.on, "auth", "enable")
        status = json.loads(self.cli(*self.on, "--user=root:pw", "auth", "status", "-wjson"))
        claims = {"username": "root", "revision": status["authRevision"], "exp": 4_000_000_000}
        self.expect_put(self.member.url, "--auth-jwt-token", signed_token(b"s" * 32, **claims))
        for token, error in ((signed_token(b"t" * 32, **claims), "invalid auth token"),
                             ("a\nb", "one line")):
            self.assertIn(error, self.cli_error(*self.on, "--auth-jwt-token", token, "get", "k"))

    def test_downgrade_has_a_clear_answer(self):
        self.start()
        for words in (["validate", "3.6"], ["enable", "3.6"], ["cancel"]):
            self.assertIn("does not support downgrades",
                          self.cli_error(*self.on, "downgrade", *words))

    def expect_the_hash_of_a_backup(self):
        for _ in range(3):
            self.expect_put(self.member.url)
        self.cli(*self.on, "snapshot", "save", "backup")
        for revision in (2, 4):
            online = self.cli(*self.on, "endpoint", "hashkv", "--rev", revision, "-wjson")
            self.assertEqual(json.loads(self.cli("hashkv", "backup", "--rev", revision, "-wjson")),
                             {"hash": json.loads(online)[0]["HashKV"]["hash"],
                              "hashRevision": revision, "compactRevision": -1})
        self.assertRegex(self.cli("hashkv", "backup"), r"\A\d+, 4, -1\n\Z")

    def test_the_hash_of_a_backup(self):
        self.start()
        self.expect_the_hash_of_a_backup()
        self.assertIn("snapshot save --data-dir", self.cli_error("hashkv", "m.stele"))

    def test_the_hash_of_a_snapshot_of_etcd(self):
        if shutil.which("etcd") is None:
            self.skipTest("etcd is not installed")
        self.start(program="etcd", disk_reserve_bytes=None)
        self.expect_the_hash_of_a_backup()

    def test_defragmenting_a_stopped_member(self):
        def table_bytes():
            return sum(path.stat().st_size for path in self.root.glob("m.stele/**/*.sst"))

        self.start()
        for i in range(8):
            self.cli(*self.on, "put", f"big{i}", stdin=os.urandom(400_000).hex())
        self.assertIn("is used by", self.cli_error("defrag", "--data-dir", "m.stele"))
        self.member.stop()
        self.member.start().wait_for_log()
        self.cli(*self.on, "del", "big", "--prefix")
        self.expect_put(self.member.url)
        self.cli(*self.on, "compaction", "--physical", 11)
        self.member.stop()
        before = table_bytes()
        done = self.run_cli("defrag", "--data-dir", "m.stele")
        self.assertEqual((done.returncode, done.stderr),
                         (0, "finished defragmenting directory m.stele\n"))
        self.assertLess(table_bytes(), min(before + 1, 100_000))
        self.member.start().wait_for_log()
        self.assertEqual(self.cli(*self.on, "get", "", "--prefix"), "k\nv\n")
        self.assertIn("has no store", self.cli_error("defrag", "--data-dir", "typo"))
        self.assertFalse((self.root / "typo").exists())


if __name__ == "__main__":
    main()
