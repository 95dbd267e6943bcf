"""steled --init and --join, tokens, and `stele cert`.

usage: join_test.py --server STELED [TEST...]
"""

import itertools
import json
import os
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import time
import unittest

from build_options import require_fleet
from secure_members import SecureTest, plain_environment
from shards import ShardLoader


class TokenTest(SecureTest):
    def refusal(self, member):
        self.assertEqual(member.start().wait_for_exit(), 1, member.log())
        return member.log()

    def test_each_bad_token_has_its_own_message(self):
        other = self.init()
        foreign = self.invite()
        other.end()
        self.init()
        expired = self.invite("--ttl=1s")
        expires_at = time.monotonic() + 1
        used = self.invite()
        joined = self.joiner(used).start().ready()
        mistyped = self.root / "mistyped"
        mistyped.write_text(used.read_text()[:-9] + "0" * 8)
        cut = self.root / "cut"
        cut.write_text(used.read_text()[:-9])
        joined.wait_until("the token expired", lambda: time.monotonic() > expires_at)
        for token, message in [(used, "the token was already used"),
                               (expired, "the token expired at"),
                               (foreign, "the token is for another cluster"),
                               (mistyped, "the cluster does not know the token"),
                               (cut, "not a join token"),
                               (self.invite("--agent"), "the token is for an agent")]:
            log = self.refusal(self.joiner(token))
            self.assertIn(message, log)
            self.assertNotIn(token.read_text().strip().split("-")[-1], log + self.first.log())
        self.assertEqual(sorted(self.listed()), [self.first.name, joined.name])

    def test_mistakes_use_up_neither_the_token_nor_data(self):
        self.init()
        token = self.invite()
        token.write_bytes((token.read_text().strip() + " \r\n").encode("utf-8-sig"))
        (plain,) = self.bootstrap(1)
        plain.fill("old", 1)
        plain.stop()
        on_old_data = self.joiner(token)
        on_old_data.data_dir = plain.data_dir
        self.assertIn("has the data of cluster", self.refusal(on_old_data))
        plain.start()
        self.assertEqual(plain.count("old"), 1)
        on_taken_port = self.joiner(token)
        on_taken_port.address = self.first.address
        self.assertIn("see --advertise", self.refusal(on_taken_port))
        for flags, message in [(["--adopt"], "has no member's data"),
                               (["--auto-tls"], "--auto-tls: cannot be given"),
                               (["--listen-peer-urls=http://127.0.0.1:1"], "must be https")]:
            self.assertIn(message, self.refusal(self.joiner(token, *flags)))
        self.joiner(token).start().ready()

    def test_a_wrong_clock(self):
        require_fleet()
        self.init()
        # faketime does not work with steled's allocator. The agent makes the same check.
        done = subprocess.run(
            ["faketime", "-m", "-f", "-3h", "timeout", "20",
             os.path.dirname(self.server) + "/stele-agent", f"--join={self.first.address}",
             f"--join-token-file={self.invite('--agent')}", "--address=127.0.0.1",
             f"--state-dir={self.root}/agent", f"--engine=unix://{self.root}/engine",
             "--dns-listen=off", "--http-listen=off", "--network=off"],
            env={**plain_environment(), "FAKETIME_DONT_FAKE_MONOTONIC": "1"}, capture_output=True,
            text=True, timeout=30, check=False)
        self.assertRegex(done.stderr, r"clocks differ.* this host has 2.*the member has 2")

    def test_a_client_certificate_on_the_peer_port(self):
        self.init()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(self.first.data_dir / "pki/peer-ca.crt")
        files = self.first.root_files
        context.load_cert_chain(files / "client.crt", files / "client.key")
        address = "127.0.0.1", int(self.first.peer_url.split(":")[2])
        with self.assertRaises(ssl.SSLError), socket.create_connection(address, 10) as connection:
            with context.wrap_socket(connection, server_hostname="127.0.0.1") as stream:
                stream.recv(1)
        self.first.wait_for_log("the certificate of 'root' is a client's, and this is the peer")


class KilledJoinerTest(SecureTest):
    def test_a_joiner_that_is_killed_at_any_step_ends_as_one_member(self):
        members = self.cluster(3 if STRIDE == 1 else 1)
        for step in itertools.count(1, STRIDE):
            joiner = self.joiner()
            # The steps are the moments before each sync and each new thread of the main thread.
            calls = "fsync,fdatasync" if step % 2 else "clone3"
            joiner.wrap = lambda command: [
                "strace", "-o", os.devnull, "-e", f"trace={calls}", "-e",
                f"inject={calls}:signal=KILL:when={(step + 1) // 2}",
                "setpriv", "--pdeathsig=KILL", *command]
            joiner.start()
            joiner.wait_until("ended", lambda: joiner.process.poll() or joiner.is_ready())
            was_killed = joiner.process.poll() is not None
            joiner.end()
            joiner.wrap = list
            joiner.wait_until("stopped", lambda: not self.is_listening(joiner))
            joiner.start().ready()
            listed = self.listed()
            self.assertEqual(sorted(listed), sorted(each.name for each in [*members, joiner]))
            self.assertNotIn("isLearner", listed[joiner.name])
            self.stele("member", "remove", f"{listed[joiner.name]['ID']:x}")
            self.assertEqual(joiner.wait_for_exit(), 3)
            if not was_killed and step % 2:
                break
        print(f"killed at {step // STRIDE} steps")
        self.assertGreater(step, 40)

    @staticmethod
    def is_listening(member):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", int(member.peer_url.split(":")[2]))) == 0


class LifeTest(SecureTest):
    def test_users_have_their_roles_and_nothing_more(self):
        self.init()
        self.stele("role", "add", "app")
        self.stele("role", "grant-permission", "app", "--prefix", "readwrite", "/app/")
        self.stele("cert", "issue", "alice", "--role=app")
        alice = self.root / "alice"
        self.assertEqual((alice / "client.key").stat().st_mode & 0o777, 0o600)
        self.assertEqual(self.run_client("etcdctl", "put", "/app/a", "1", files=alice).stdout,
                         "OK\n")
        for words in ["put", "/other", "1"], ["member", "invite"], ["cert", "issue", "root"]:
            self.assertIn("permission denied", self.stele(*words, files=alice, code=1))
        self.assertIn("certificate of alice",
                      self.stele("cert", "issue", "bob", "--out", alice, code=1))
        (self.root / "ca.crt").write_text("another CA")
        self.assertIn("not Stele's file", self.stele("cert", "issue", "bob", "--out=.", code=1))
        (self.root / "link").symlink_to("ca.crt")
        self.assertIn("not a regular file", self.stele("member", "invite", "--out=link", code=1))
        self.assertEqual((self.root / "link").read_text(), "another CA")
        self.assertIn("Not due", self.stele("cert", "renew", alice, files=alice))
        self.stele("cert", "forget", "alice")
        self.assertIn("does not know this key", self.stele("cert", "renew", alice, code=1))
        self.stele("snapshot", "save", "backup")
        self.assertNotIn(b"PRIVATE KEY", (self.root / "backup").read_bytes())

    def test_lost_data_never_becomes_an_empty_store_with_the_same_cas(self):
        first, second, _ = self.cluster(3)
        self.stele("put", "kept", "yes")
        first.wait_until("knew the others", lambda: second.address in
                         (first.root_files / "endpoints").read_text())
        first.end()
        shutil.rmtree(first.data_dir / "member")
        first.start().ready()
        self.assertIn("yes", self.stele("get", "kept", f"--endpoints={first.address}"))
        token = self.invite()
        second.wipe()
        second.start(f"--join-token-file={token}").ready()
        self.assertIn("yes", self.stele("get", "kept", f"--endpoints={second.address}"))
        self.assertEqual(len(self.listed()), 3)
        alone = self.init()
        alone.end()
        shutil.rmtree(alone.data_dir / "member")
        self.assertEqual(alone.start().wait_for_exit(), 1)
        self.assertIn("has the cluster's CAs but no data", alone.log())

    def test_a_restored_backup_gets_new_cas(self):
        old = self.init()
        self.stele("put", "kept", "yes")
        self.stele("cert", "issue", "alice", "--role=root")
        token = self.invite()
        self.stele("snapshot", "save", "backup")
        old.end()
        restored = self.member("--init")
        self.stele("snapshot", "restore", "backup", f"--data-dir={restored.data_dir}")
        self.first = restored.start().ready()
        self.joiner(token).start().wait_for_log("the token is for another cluster")
        joined = self.joiner().start().ready()
        self.assertIn("yes", self.stele("get", "kept", files=joined.root_files))
        self.assertEqual(self.listed()[restored.name]["peerURLs"], [restored.peer_url])
        self.assertNotIn("alice", self.stele("cert", "status"))
        self.stele("cert", "issue", "alice")
        self.assertIn("yes", self.stele("get", "kept", files=self.root / "alice"))

    def test_a_rotation_waits_for_members_and_clients(self):
        _, second, third = self.cluster(3)
        self.stele("cert", "issue", "alice", "--role=root")
        alice = self.root / "alice"
        shutil.copytree(alice, self.root / "copy")
        third.stop()
        self.stele("cert", "rotate-ca", "--detach")

        def status():
            return self.run_client("stele", "cert", "status", "--dial-timeout=1s").stderr

        second.wait_until("waited for a member", lambda: f"members {third.name} (" in status())
        self.assertIn("being rotated", self.stele("member", "invite", code=1))
        third.start().ready()
        second.wait_until("waited for alice", lambda: "certificates of alice" in status())
        self.stele("put", "during", "1", files=alice)
        self.assertIn("Renewed", self.stele("cert", "renew", alice))
        self.stele("cert", "rotate-ca")
        self.stele("put", "after", "1", files=alice)
        second.wait_until("dropped the old CA", lambda: all(
            (each.data_dir / "pki/ca.crt").read_text().count("BEGIN") == 1
            for each in (self.first, second, third)))
        self.assertIn("TLS handshake", self.stele(
            "get", "after", f"--cert={self.root}/copy/client.crt", "--dial-timeout=1s",
            f"--key={self.root}/copy/client.key", files=alice, code=1))
        shutil.copy(alice / "ca.crt", self.root / "copy")
        self.assertIn("does not know this key", self.stele("cert", "renew", "copy", code=1))
        third.end(signal.SIGTERM)
        self.assertIn("rotate-ca",
                      self.stele("member", "remove", f"{self.listed()[third.name]['ID']:x}"))
        kinds = [row["kind"] for row in json.loads(self.stele("cert", "status", "-w", "json"))]
        self.assertEqual(kinds, ["CA", "member", "member", "client"])
        # A removed member that has missed a rotation gets back in only with a new token.
        self.stele("cert", "rotate-ca", "--force")
        (third.data_dir / "member").rename(third.data_dir / "discarded")
        third.start().wait_for_log("certificate verify failed")
        third.end()
        third.start(f"--join-token-file={self.invite()}").ready()
        self.assertEqual(len(self.listed()), 3)


if __name__ == "__main__":
    STRIDE = 1 if float(os.environ.get("STELE_PROCESS_SCALE", 1)) >= 1 else 9
    SecureTest.server = os.path.abspath(sys.argv[2])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2, testLoader=ShardLoader())
