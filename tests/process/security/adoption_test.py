"""An existing cluster of three adopts managed TLS, one member at a time.

usage: adoption_test.py --server STELED [TEST...]
"""

import http.client
import os
import pathlib
import shutil
import ssl
import subprocess
import sys
import unittest

import grpc
from etcdctl_cluster import PATIENCE_S
from secure_members import Repeater, SecureTest, plain_environment, variables_in
from shards import ShardLoader
from tls_certificates import Authority


class AdoptionTest(SecureTest):
    def start_cluster(self, scheme, *flags, client_flags=(), size=3):
        self.scheme, self.client_flags = scheme, list(client_flags)
        self.members = [self.member() for _ in range(size)]
        self.first = self.members[0]
        self.adopted = set()
        peers = {each.name: each.peer_url.replace("https", scheme) for each in self.members}
        for member in self.members:
            member.flags = [
                "--advertise=", *flags, f"--listen-client-urls={scheme}://{member.address}",
                f"--advertise-client-urls={scheme}://{member.address}",
                f"--listen-peer-urls={peers[member.name]}",
                f"--initial-advertise-peer-urls={peers[member.name]}",
                "--initial-cluster=" + ",".join(f"{name}={url}" for name, url in peers.items())]
            member.start()
        for member in self.members:
            member.ready()

    def at(self, member, *words, is_former=False):
        """Runs stele with the credentials that the member wants now."""
        if member in self.adopted and not is_former:
            flags, variables = [f"--endpoints={member.address}"], variables_in(member.root_files)
        else:
            flags = [f"--endpoints={self.scheme}://{member.address}", *self.client_flags]
            variables = {}
        return subprocess.run([pathlib.Path(self.server).parent / "stele", *flags, *words],
                              env={**plain_environment(), **variables}, capture_output=True,
                              text=True, timeout=3 * PATIENCE_S, check=False)

    def check_writes(self, member):
        member.wait_until("written", lambda: self.at(member, "put", "a", "1").returncode == 0)

    def adopt(self, member):
        flags = ["--init"] if member is self.first else [
            f"--join={self.first.address}", f"--join-token-file={self.invite()}"]
        member.stop()
        # The other two are a quorum, whichever transports they have.
        self.check_writes(next(each for each in self.members if each is not member))
        member.flags += ["--adopt", *flags]
        member.start().ready()
        self.adopted.add(member)

    @staticmethod
    def answers(connection):
        try:
            connection.request("GET", "/version")
            return b"etcdserver" in connection.getresponse().read()
        except (OSError, http.client.HTTPException):
            return False

    def former_peer(self, member, context):
        address = member.peer_url.removeprefix("https://")
        connection = (http.client.HTTPSConnection(address, timeout=PATIENCE_S, context=context)
                      if context else http.client.HTTPConnection(address, timeout=PATIENCE_S))
        self.addCleanup(connection.close)
        return connection

    def check_keys_are_refused(self, credentials):
        address = self.first.peer_url.removeprefix("https://")
        options = [("grpc.enable_http_proxy", 0)]
        with (grpc.secure_channel(address, credentials, options) if credentials else
              grpc.insecure_channel(address, options)) as channel:
            with self.assertRaisesRegex(grpc.RpcError, "needs a peer certificate"):
                channel.unary_unary("/stelepb.PeerKeys/FetchKeys")(b"", timeout=PATIENCE_S)

    def adopt_under_writes(self, context=None, credentials=None):
        first, second, third = self.members
        with Repeater(lambda n: self.at(self.members[n % 3], "put", f"w/{n}", "x")) as writes:
            self.adopt(first)
            for member in first, third:
                status = self.at(member, "status")
                self.assertIn(f"waits for {second.name}, {third.name}", status.stdout)
                self.assertEqual(status.returncode, 1)
            self.assertIn("finish the adoption", self.stele("cert", "rotate-ca", code=1))
            self.check_keys_are_refused(credentials)
            self.stele("cert", "issue", "guest")
            self.adopt(second)
            self.check_writes(third)
            open_connection = self.former_peer(first, context)
            self.assertTrue(self.answers(open_connection))
            self.adopt(third)
            for member in self.members:
                member.wait_for_log("now accepts nothing else")
                self.assertFalse(self.answers(self.former_peer(member, context)))
                self.check_writes(member)
            self.assertFalse(self.answers(open_connection))
        self.check_closed()
        written = {f"w/{n}" for n, done in enumerate(writes.results) if done.returncode == 0}
        self.assertTrue(written)
        for member in self.members:
            stored = self.at(member, "get", "--prefix", "w/").stdout.split()
            self.assertLessEqual(written, set(stored))

    def check_closed(self):
        self.assertNotEqual(self.at(self.first, "put", "a", "1", is_former=True).returncode, 0)
        self.assertIn("permission denied",
                      self.stele("put", "a", "1", files=self.root / "guest", code=1))
        self.first.wait_until("listed https URLs", lambda: all(
            each["peerURLs"][0].startswith("https") for each in self.listed().values()))
        self.first.wait_until("healthy", lambda: self.at(self.first, "status").returncode == 0)

    def test_a_plain_cluster(self):
        self.start_cluster("http")
        self.adopt_under_writes()
        self.stele("cert", "rotate-ca", "--force")
        self.first.stop()
        self.first.flags = []
        self.first.start().ready()
        self.joiner().start().ready()

    def test_a_cluster_with_its_own_certificates(self):
        authority = Authority(self.root, "own")
        ca, pair = authority.certificate, authority.issue("member", "member")
        self.start_cluster("https", "--peer-cert-allowed-cn=member", *(
            f"--{side}{flag}" for side in ("", "peer-") for flag in (
                f"cert-file={pair.certificate}", f"key-file={pair.key}", f"trusted-ca-file={ca}",
                "client-cert-auth")),
            client_flags=[f"--cacert={ca}", f"--cert={pair.certificate}", f"--key={pair.key}"])
        context = ssl.create_default_context(cafile=ca)
        context.load_cert_chain(pair.certificate, pair.key)
        self.adopt_under_writes(context, grpc.ssl_channel_credentials(*(
            pathlib.Path(path).read_bytes() for path in (ca, pair.key, pair.certificate))))
        # The former flags are ignored from now on.
        shutil.rmtree(authority.directory)
        self.first.stop()
        self.assertFalse(self.answers(self.former_peer(self.first.start().ready(), context)))

    def test_a_cluster_of_two_stays_up_as_it_is(self):
        self.start_cluster("http", size=2)
        for member, flag in zip(self.members, ("--init", f"--join={self.first.address}")):
            member.stop()
            member.flags += ["--adopt", flag]
            self.check_writes(member.start().ready())
            self.assertIn("--adopt is ignored", member.log())

    def finish_without_the_second_member(self):
        first, second, third = self.members
        self.adopt(first)
        self.adopt(second)
        self.stele("cert", "issue", "guest")
        self.stele("member", "add", "unused", "--learner", f"--peer-urls={self.member().peer_url}")
        self.adopt(third)
        second.stop()
        self.check_writes(first)
        self.stele("member", "remove", f"{self.listed()['']['ID']:x}")
        for member in first, third:
            member.wait_for_log("now accepts nothing else")
        self.assertIn("now accepts nothing else", second.start().ready().log())
        self.check_closed()

    def test_a_plain_member_misses_the_end(self):
        self.start_cluster("http", "--strict-reconfig-check=false")
        self.finish_without_the_second_member()

    def test_a_member_with_auto_tls_misses_the_end(self):
        self.start_cluster("https", "--auto-tls", "--peer-auto-tls",
                           "--strict-reconfig-check=false",
                           client_flags=["--insecure-skip-tls-verify"])
        self.finish_without_the_second_member()

    def test_mistakes_and_the_way_back(self):
        self.start_cluster("http")
        first, second, _ = self.members
        former_flags = list(first.flags)
        self.adopt(first)
        second.stop()
        for flags, message in [(["--init"], "--adopt converts"),
                               (["--adopt"], "needs --init or --join"),
                               (["--adopt", "--init", "--advertise=127.0.0.2"], "or absent until"),
                               (["--adopt", "--init"], "has CAs already")]:
            self.assertEqual(second.start(*flags).wait_for_exit(), 1)
            self.assertIn(message, second.log())
        second.start().ready()
        first.stop()
        (first.data_dir / "pki").rename(self.root / "pki")
        first.flags = former_flags
        first.start().ready()
        self.adopted.clear()
        first.wait_until("healthy", lambda: self.at(first, "status").returncode == 0)
        self.first = second
        self.adopt(second)
        self.adopt(first)


if __name__ == "__main__":
    SecureTest.server = os.path.abspath(sys.argv[2])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2, testLoader=ShardLoader())
