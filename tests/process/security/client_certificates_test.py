"""Revocation, new keys and the JSON gateway on a cluster that was started with --init.

usage: client_certificates_test.py --server STELED [TEST...]
"""

import http.client
import itertools
import json
import os
import pathlib
import select
import shutil
import socket
import ssl
import struct
import sys
import unittest

import websocket
from etcdctl_cluster import PATIENCE_S, free_ports
from gateway_client import b64
from secure_clients import SecureClientsTest, tls_flags
from shards import ShardLoader
from waiting import eventually


def key_in(files):
    return (files / "client.key").read_text()


class RevocationTest(SecureClientsTest):
    def test_every_member_and_port_shuts_it_out_and_keeps_it_out(self):
        metrics = f"127.0.0.1:{free_ports(1)[0]}"
        first, second, third = self.cluster(3, f"--listen-metrics-urls=https://{metrics}")
        lost, kept = self.issue("alice", "lost"), self.issue("alice", "kept")
        self.stele("put", "k", "before")
        _, seen = self.background("stele", "watch", "k", "--rev=1", *tls_flags(lost),
                                  f"--endpoints={first.address}")
        first.wait_until("sent an event", lambda: "before" in seen.read_text())
        streams = []
        for files in lost, kept:
            connection = self.connect(files, second)
            connection.request("POST", "/v3/watch",
                               json.dumps({"create_request": {"key": b64("k")}}))
            streams.append(connection.getresponse())
            self.assertIn(b"created", streams[-1].readline())
        third.stop()
        self.assertIn(f"{third.name} has not confirmed", self.stele("cert", "revoke", lost))
        self.stele("put", "k", "after")
        with self.assertRaises(http.client.IncompleteRead) as ended:
            streams[0].read()
        self.assertEqual(ended.exception.partial, b"")
        self.assertIn(b64("after").encode(), streams[1].readline())
        self.expect_revoked(lost, address=metrics)
        self.assertIn("was revoked", self.stele("cert", "renew", lost, code=1))
        third.start().ready()
        for member in first, second, third:
            self.expect_revoked(lost, member)
            self.expect_in(kept, member)
        for member in first, second, third:
            member.end()
        third.start("--force-new-cluster").ready()
        self.expect_revoked(lost, third)
        self.expect_in(kept, third)
        self.assertNotIn("after", seen.read_text())

    def test_successors_are_revoked_too_and_a_new_issue_revives_none(self):
        self.init()
        own = self.issue("alice", "own")
        (certificate_id,) = self.ids_of("alice")
        renewed, old = (shutil.copytree(own, self.root / name) for name in ("renewed", "old"))
        self.make_certificates_due()
        self.assertIn("Renewed", self.stele("cert", "renew", renewed))
        self.assertNotEqual(key_in(renewed), key_in(own))
        for _ in range(2):
            self.stele("cert", "revoke", certificate_id)
        self.assertIn("STATE\n", self.stele("cert", "status"))
        self.assertRegex(self.stele("cert", "status", "--revoked"), f"revoked +{certificate_id}")
        self.issue("alice", "own")
        self.expect_revoked(old)
        self.finish_rotation()
        self.expect_revoked(renewed)
        self.expect_in(own)
        for files in renewed, old:
            (files / "client.crt").unlink()
            shutil.copy(own / "ca.crt", files)
            self.assertIn("was revoked", self.stele("cert", "renew", files, code=1))

    def test_a_rotation_closes_every_connection_of_the_old_ca(self):
        first = self.init()
        renewed, forgotten, late = (self.issue(name, name) for name in ("alice", "bob", "carol"))
        streams = []
        # The first two may be the connections of lost copies.
        for files in renewed, first.root_files, forgotten, late:
            connection = self.connect(files, first)
            connection.request("POST", "/v3/watch",
                               json.dumps({"create_request": {"key": b64("k")}}))
            streams.append(connection.getresponse())
            self.assertIn(b"created", streams[-1].readline())
        self.stele("cert", "forget", "bob")
        self.make_certificates_due()
        renew = ["cert", "renew", renewed, f"--exec=cp {renewed}/ca.crt loaded"]
        self.stele(*renew)
        self.stele("cert", "rotate-ca", "--grace=1s", "--force")
        self.stele("put", "k", "after")
        for stream in streams:
            self.assertEqual(stream.readline(), b"")
        self.expect_in(renewed)
        self.stele(*renew)
        self.assertEqual((self.root / "loaded").read_text().count("BEGIN"), 1)

    def test_a_deleted_name_can_be_used_again(self):
        self.init()
        delete, forget = ["user", "delete"], ["cert", "forget"]
        for number, steps in enumerate([
                [delete], [delete, forget], [forget, delete],
                [delete, forget, ["user", "add", "--no-password"]],
                [forget, ["cert", "revoke", "--all-of"]]]):
            with self.subTest(steps):
                lost = self.issue("alice", f"lost{number}")
                self.expect_in(lost)
                for step in steps:
                    self.stele(*step, "alice")
                self.expect_in(self.issue("alice", f"new{number}"))
                self.expect_revoked(lost)

    def test_a_member_replaces_its_revoked_files_for_root(self):
        first = self.init()
        copy = self.copy_root_files(first, "copy")
        self.make_certificates_due()
        first.wait_until("renewed", lambda: key_in(first.root_files) != key_in(copy))
        self.stele("cert", "revoke", *self.ids_of(first.name))
        self.expect_revoked(copy)
        first.wait_until("had new files", lambda: not (first.root_files / "client.swap").exists())
        copy = self.copy_root_files(first, "second-copy")
        self.expect_in(copy)
        self.stele("cert", "revoke", "--all-of=root")
        first.end()
        first.start().ready()
        self.expect_revoked(copy)
        self.expect_in(first.root_files)

    def test_a_revoked_agent_needs_a_new_token(self):
        self.init()
        agent, log = self.start_agent()
        self.first.wait_until("had the agent", self.host_record)
        agent.kill()
        agent.wait()
        files = self.root / "agent/pki"
        copy = shutil.copytree(files, self.root / "copy")
        self.stele("cert", "revoke", files / "client.crt")
        (files / "used-token").unlink()
        self.assertEqual(self.start_agent()[0].wait(PATIENCE_S), 1)
        self.agent_token = self.invite("--agent")
        self.start_agent()
        self.first.wait_until("took it again", lambda: log.read_text().count("joined as") == 2)
        self.stele("put", "/stele/fleet/test", "1", files=files)
        self.expect_revoked(copy)

    def test_wrong_arguments_revoke_nothing(self):
        self.init()
        alice = self.issue("alice", "laptop")
        for words, code, text in [
                ([], 128, "needs one ID"), (["alice"], 1, "give --all-of"),
                (["--all-of=alcie"], 1, "check the spelling"),
                ([alice / "ca.crt"], 1, "not a client certificate"),
                ([self.first.data_dir / "pki/server.crt"], 1, "not a client certificate"),
                ([alice], 1, "is using that"), (["--all-of=alice"], 1, "is using that")]:
            self.assertIn(text, self.stele("cert", "revoke", *words, files=alice, code=code))
        self.expect_in(alice)


class NewKeysTest(SecureClientsTest):
    def test_a_rotation_replaces_every_key_and_copies_renew_separately(self):
        self.init("--cert-lifetime=60s")
        self.start_agent()
        self.first.wait_until("had the agent", self.host_record)
        alice = self.issue("alice", "alice")
        copy, same, stale = (shutil.copytree(alice, self.root / name)
                             for name in ("copy", "same", "stale"))
        keys = {path: path.read_text() for path in self.root.rglob("*.key")}
        self.assertEqual(len(keys), 8)
        self.make_certificates_due()
        for words in [alice], [copy], [same, "--keep-key"]:
            self.assertIn("Renewed", self.stele("cert", "renew", *words))
        self.finish_rotation()
        self.assertEqual({path.parent for path, old in keys.items() if path.read_text() == old},
                         {same, stale})
        for files in alice, copy, same:
            self.assertIn("Not due", self.stele("cert", "renew", files))
            self.expect_in(files)
        self.assertEqual(len(self.ids_of("alice")), 1)

    def test_a_script_may_distribute_the_certificate_without_the_key(self):
        self.init()
        self.stele("cert", "issue", "alice", "--role=root", "--ttl=20s")
        alice = self.root / "alice"
        remote = shutil.copytree(alice, self.root / "remote")
        eventually(lambda: "Renewed" in self.stele("cert", "renew", alice), pause=1)
        shutil.copy(alice / "client.crt", remote)
        self.expect_in(remote)

    def test_renewed_and_rendered_files_keep_their_readers(self):
        self.init()
        alice, rendered = self.issue("alice", "alice"), self.root / "rendered"
        rendered.write_text("old")
        (self.root / "template").write_text("new")
        # Besides the owner, only the user 0 may read: entries of a tag, permissions and an ID.
        entries = [(1, 6, -1), (2, 4, 0), (4, 0, -1), (16, 4, -1), (32, 0, -1)]
        acl = struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *each) for each in entries)
        for path in alice / "client.key", rendered:
            try:
                os.setxattr(path, "system.posix_acl_access", acl)
            except OSError:
                self.skipTest("the file system has no ACLs")
        (alice / "ca.crt").chmod(0o644)
        self.make_certificates_due()
        self.assertIn("Renewed", self.stele("cert", "renew", alice))
        self.stele("render", "--once", "template:rendered")
        self.assertEqual(rendered.read_text(), "new")
        for path in alice / "client.key", rendered:
            self.assertEqual(os.getxattr(path, "system.posix_acl_access"), acl)
        self.assertEqual((alice / "ca.crt").stat().st_mode & 0o777, 0o644)

    def test_a_member_of_the_files_group_renews_them_for_that_group(self):
        self.init()
        alice = self.issue("alice", "alice")
        self.root.chmod(0o755)
        for path in alice, *alice.iterdir():
            try:
                os.chown(path, 0, 2000)
            except OSError:
                self.skipTest("needs root")
            path.chmod(0o770 if path == alice else 0o660)
        program = shutil.copy(pathlib.Path(self.server).parent / "stele", self.root / "program")
        self.make_certificates_due()
        done = self.run_client("setpriv", "--reuid=1001", "--regid=1001", "--groups=2000", program,
                               "cert", "renew", alice, files=alice)
        self.assertIn("Renewed", done.stdout, done.stderr)
        key = (alice / "client.key").stat()
        self.assertEqual((key.st_gid, key.st_mode & 0o777), (2000, 0o660))

    def test_the_pair_matches_wherever_a_renewal_is_killed(self):
        self.init()
        alice = self.issue("alice", "alice")
        self.make_certificates_due()
        for step in itertools.count(1):
            files = shutil.copytree(alice, self.root / f"copy{step}")
            done = self.run_client(
                "strace", "-o", os.devnull, "-e", "trace=fsync", "-e",
                f"inject=fsync:signal=KILL:when={step}", pathlib.Path(self.server).parent / "stele",
                "cert", "renew", files, '--exec=cp "$RENEWED_DIRECTORY/client.key" loaded')
            self.expect_in(files)
            self.stele("cert", "renew", files, f"--exec=cp {files}/client.key loaded")
            self.assertNotEqual(key_in(files), key_in(alice))
            self.assertEqual((self.root / "loaded").read_text(), key_in(files))
            self.assertEqual([each for each in files.iterdir()
                              if each.is_symlink() or each.is_dir()], [])
            self.expect_in(files)
            if done.returncode == 0:
                break
            self.assertEqual(done.returncode, -9, done.stderr)
        self.assertGreater(step, 10)

    def test_a_rotation_waits_until_the_command_has_succeeded(self):
        self.init()
        renew = ["cert", "renew", self.issue("alice", "alice"), "--exec=rm ready && echo reloaded"]
        self.assertIn("Not due", self.stele(*renew))
        self.make_certificates_due()
        self.assertIn("--exec failed: exit status 1", self.stele(*renew, code=1))
        self.assertIn("earlier --exec", self.stele(*renew[:3], code=1))
        _, log = self.background("stele", *renew, "--watch")
        self.first.wait_until("tried again", lambda: "retrying" in log.read_text())
        self.assertIn("needs the next CA", self.stele("cert", "status"))
        (self.root / "ready").touch()
        self.first.wait_until("went on",
                              lambda: "needs the next CA" not in self.stele("cert", "status"))
        self.assertEqual(log.read_text().count("reloaded"), 1)


class ConnectionTest(SecureClientsTest):
    def test_the_gateway_takes_a_certificate_or_a_token_but_no_browsers_certificate(self):
        self.init()
        self.stele("user", "add", "app:secret")
        app = self.issue("app", "app")
        self.stele("cert", "issue", "guest")
        guest = self.root / "guest"
        token = self.post(guest, "auth/authenticate",
                          {"name": "app", "password": "secret"})[1]["token"]
        page = {"Origin": "https://example.test"}
        for files, headers, status in [
                (app, {}, 200), (guest, {}, 403), (guest, {"Authorization": token}, 200),
                (app, {"Authorization": "wrong"}, 401), (app, page, 400),
                (app, {"Origin": "null"}, 400), (app, {"Sec-Fetch-Site": "cross-site"}, 400),
                (app, {**page, "Authorization": token}, 200)]:
            self.assertEqual(self.post(files, "kv/put", {"key": b64("k")}, headers)[0], status,
                             (files, headers))

    def test_a_websocket_takes_no_browsers_certificate(self):
        url = f"wss://{self.init().address}/v3/kv/put"
        self.stele("user", "add", "app:secret")
        app = self.issue("app", "app")
        files = {"ca_certs": app / "ca.crt", "certfile": app / "client.crt",
                 "keyfile": app / "client.key"}
        for is_page, text in (False, "revision"), (True, "user name is empty"):
            put = websocket.create_connection(url, PATIENCE_S, sslopt=files,
                                              suppress_origin=not is_page)
            self.addCleanup(put.shutdown)
            put.send(json.dumps({"key": b64("k")}))
            self.assertIn(text, put.recv())

    def test_a_starved_client_may_take_seconds_for_its_handshake(self):
        with socket.create_connection(self.init().address.split(":")) as connection:
            connection.sendall(b"\x16")
            self.assertEqual(select.select([connection], [], [], 7.5)[0], [], "closed")

    def test_a_server_of_another_ca_never_sees_the_certificate(self):
        other = self.init().data_dir / "pki"
        files = self.init().root_files
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=files / "ca.crt")
        context.load_cert_chain(other / "server.crt", other / "server.key")
        context.verify_mode = ssl.CERT_REQUIRED
        context.set_alpn_protocols(["h2"])
        with socket.create_server(("127.0.0.1", 0)) as server:
            server.settimeout(PATIENCE_S)
            self.background("stele", "get", "k", *tls_flags(files),
                            f"--endpoints=127.0.0.1:{server.getsockname()[1]}")
            with self.assertRaises(ssl.SSLError):
                context.wrap_socket(server.accept()[0], server_side=True)


if __name__ == "__main__":
    SecureClientsTest.server = os.path.abspath(sys.argv[2])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2, testLoader=ShardLoader())
