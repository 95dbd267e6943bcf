"""Every listener with every policy of TLS, by etcdctl, stele and curl; members among each other;
what keeps a member from starting. usage: tls_test.py --server STELED"""

import calendar
import pathlib
import re
import ssl
import subprocess
import sys
import tempfile
import time
import unittest

from etcdctl_cluster import PATIENCE_S
from members import Cluster
from raw_grpc import RawConnection
from tls_certificates import HERE, Authority
from tls_member import TlsMember, command_line, curl

SERVER = None
LISTENERS = ("client", "http", "metrics", "peer")


class TlsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        temporary = tempfile.TemporaryDirectory(prefix="stele-tls-")
        cls.addClassCleanup(temporary.cleanup)
        cls.directory = pathlib.Path(temporary.name)
        cls.authority = Authority(cls.directory, "authority")
        cls.stranger = Authority(cls.directory, "stranger")
        cls.server = cls.authority.issue("server", "server")
        cls.clients = {
            "nothing": None,
            "alice": cls.authority.issue("alice", "alice", HERE + ",DNS:alice.test"),
            "bob": cls.authority.issue("bob", "bob"),
            "revoked": cls.authority.issue("revoked", "alice", HERE + ",DNS:alice.test"),
            "expired": cls.authority.issue("expired", "alice", expired=True),
            "strange": cls.stranger.issue("strange", "alice"),
        }
        cls.authority.revoke(cls.clients["revoked"])
        cls.revocations = cls.authority.revocations()
        cls.stele = str(pathlib.Path(SERVER).parent / "stele")

    def shown(self):
        return [f"--cert-file={self.server.certificate}", f"--key-file={self.server.key}",
                f"--peer-cert-file={self.server.certificate}", f"--peer-key-file={self.server.key}"]

    def mutual(self):
        ca = self.authority.certificate
        return [*self.shown(), "--client-cert-auth", f"--trusted-ca-file={ca}",
                "--peer-client-cert-auth", f"--peer-trusted-ca-file={ca}"]

    def start(self, flags, scheme="https", sections=""):
        place = tempfile.mkdtemp(dir=self.directory)
        member = TlsMember(SERVER, pathlib.Path(place) / "m", flags, scheme, sections)
        self.addCleanup(member.stop)
        return member

    def curl_words(self, client):
        pair = self.clients[client]
        words = ["--cacert", self.authority.certificate]
        return words + (["--cert", pair.certificate, "--key", pair.key] if pair else [])

    def ctl_words(self, member, client):
        pair = self.clients[client]
        words = ["--endpoints", member.urls["client"], "--cacert", self.authority.certificate,
                 "--dial-timeout=3s", "--command-timeout=3s"]
        return words + (["--cert", pair.certificate, "--key", pair.key] if pair else [])

    def cross(self, member, welcome):
        """All listeners, all clients: those in `welcome` are served, and nobody else."""
        member.await_ready()
        for client in self.clients:
            for listener in LISTENERS:
                path = "/nothing" if listener == "client" else "/version"
                code, text = curl(member.urls[listener] + path, *self.curl_words(client))
                served = "page not found" in text or "etcdserver" in text
                self.assertEqual(served, client in welcome, (listener, client, code, text))
        for program in ("etcdctl", self.stele):
            for client in ("nothing", "alice", "bob"):
                code, text = command_line(program, [*self.ctl_words(member, client), "put", "k", client])
                self.assertEqual(code == 0, client in welcome, (program, client, text))

    def refused(self, member):
        return [line for line in member.log().splitlines() if "handshake with 127.0.0.1:" in line]

    def test_plain(self):
        member = self.start([], scheme="http").await_ready()
        for listener in LISTENERS:
            self.assertIn(curl(member.urls[listener] + "/version")[0], (0,))
            code, text = curl(member.urls[listener].replace("http:", "https:") + "/version",
                              *self.curl_words("alice"))
            self.assertNotEqual(code, 0, text)
        self.assertEqual(command_line("etcdctl", ["--endpoints", member.urls["client"], "put", "k", "v"])[1],
                         "OK\n")

    def test_the_server_alone_shows_a_certificate(self):
        member = self.start(self.shown())
        self.cross(member, set(self.clients))
        self.assertEqual(self.refused(member), [])
        for listener in LISTENERS:
            url = member.urls[listener] + "/version"
            # 60: the certificate is of an authority that is not believed.
            self.assertEqual(curl(url, "--cacert", self.stranger.certificate)[0], 60)
            for version in ("--http1.1", "--http2"):
                self.assertEqual(curl(url, version, *self.curl_words("nothing"))[0], 0)
            self.assertIn("https://", curl(url.replace("https:", "http:"))[1])
        member.await_log("plain HTTP", len(LISTENERS))
        words = ["--endpoints", member.urls["client"], "--command-timeout=2s", "get", "k"]
        for program in ("etcdctl", self.stele):
            self.assertNotEqual(
                command_line(program, ["--cacert", self.stranger.certificate, *words])[0], 0)
        self.assertEqual(command_line(self.stele, ["--insecure-skip-tls-verify", *words])[0], 0)

    def test_clients_must_show_one_too(self):
        member = self.start(self.mutual())
        self.cross(member, {"alice", "bob", "revoked"})
        member.await_log("peer did not return a certificate")
        member.await_log("certificate has expired")
        member.await_log("unable to get local issuer certificate")

    def test_certificates_that_were_taken_back(self):
        member = self.start([*self.mutual(), f"--client-crl-file={self.revocations}",
                             f"--peer-crl-file={self.revocations}"])
        self.cross(member, {"alice", "bob"})
        member.await_log("was revoked", len(LISTENERS))

    def test_names(self):
        member = self.start([*self.mutual(), "--client-cert-allowed-hostname=alice.test",
                             "--peer-cert-allowed-cn=carol,alice"])
        self.cross(member, {"alice", "revoked"})

    def test_names_the_other_way_round(self):
        """The common names of clients are told in the file alone, as with etcd."""
        common = f"""
  cert-file: {self.server.certificate}
  key-file: {self.server.key}
  client-cert-auth: true
  trusted-ca-file: {self.authority.certificate}
"""
        member = self.start([], sections=f"client-transport-security:{common}  allowed-cn: alice\n"
                                         f"peer-transport-security:{common}  allowed-hostname: alice.test\n")
        self.cross(member, {"alice", "revoked"})

    def test_metrics_tell_when_a_certificate_ends(self):
        member = self.start(self.shown()).await_ready()
        text = curl(member.urls["metrics"] + "/metrics", *self.curl_words("nothing"))[1]
        done = subprocess.run(["openssl", "x509", "-noout", "-enddate", "-in", self.server.certificate],
                              capture_output=True, text=True, check=True, timeout=PATIENCE_S)
        end = calendar.timegm(time.strptime(done.stdout.strip(), "notAfter=%b %d %H:%M:%S %Y %Z"))
        for port in ("client", "peer"):
            value = re.search(r'stele_certificate_expiry_timestamp_seconds\{port="%s"\} (\S+)' % port, text)
            self.assertEqual(end, float(value.group(1)))

    def test_it_signs_for_itself_on_every_listener(self):
        member = self.start(["--auto-tls", "--peer-auto-tls"]).await_ready()
        for listener in LISTENERS:
            url = member.urls[listener] + "/version"
            self.assertEqual(curl(url, "--insecure")[0], 0)
            self.assertEqual(curl(url, *self.curl_words("nothing"))[0], 60)

    def test_versions(self):
        member = self.start([*self.shown(), "--tls-min-version=TLS1.3"]).await_ready()
        for listener in LISTENERS:
            url = member.urls[listener] + "/version"
            self.assertEqual(curl(url, *self.curl_words("nothing"))[0], 0)
            self.assertEqual(curl(url, "--tls-max", "1.2", *self.curl_words("nothing"))[0], 35)
        member.await_log("unsupported protocol", len(LISTENERS))
        member = self.start([*self.shown(), "--tls-max-version=TLS1.2",
                             "--cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"]).await_ready()
        for listener in LISTENERS:
            url = member.urls[listener] + "/version"
            self.assertEqual(curl(url, *self.curl_words("nothing"))[0], 0)
            self.assertEqual(curl(url, "--tlsv1.3", *self.curl_words("nothing"))[0], 35)
            self.assertEqual(curl(url, "--ciphers", "ECDHE-ECDSA-AES128-GCM-SHA256", "--tls-max", "1.2",
                                  *self.curl_words("nothing"))[0], 35)

    def test_pings_without_a_call_are_answered_also_beyond_the_rate(self):
        """As jetcd and the client of .NET send them, and as etcd takes them over TLS only."""
        member = self.start([*self.shown(), "--stele-control-frame-rate=5"]).await_ready()
        tls = ssl.create_default_context(cafile=self.authority.certificate)
        with RawConnection(member.urls["client"].removeprefix("https://"), tls=tls) as connection:
            self.assertTrue(all(connection.ping(b"%08d" % i) for i in range(100)))

    def members_in_tls(self, flags):
        cluster = Cluster(SERVER, self.directory / f"cluster-{len(flags)}", flags=flags, scheme="https").start()
        self.addCleanup(cluster.stop)
        return ["--endpoints", ",".join(f"https://{client}" for client in cluster.clients)], cluster

    def test_three_members(self):
        words, cluster = self.members_in_tls(self.mutual())
        alice = self.clients["alice"]
        words += ["--cacert", self.authority.certificate, "--cert", alice.certificate, "--key", alice.key]
        self.assertEqual(command_line("etcdctl", [*words, "put", "k", "v"])[1], "OK\n")
        code, text = command_line("etcdctl", [*words, "endpoint", "health"])
        self.assertEqual((code, text.count("is healthy")), (0, 3), text)
        cluster[0].end()
        code, text = command_line(self.stele, [*words, "put", "k", "w"])
        self.assertEqual(code, 0, text)
        cluster[0].start()
        deadline = time.monotonic() + PATIENCE_S
        while command_line(self.stele, [*words, "endpoint", "health"])[0] != 0:
            self.assertLess(time.monotonic(), deadline)
        # Who has no certificate of theirs hears nothing from the peer port.
        port = cluster[0].peer_url
        self.assertEqual(curl(port + "/version", *self.curl_words("alice"))[0], 0)
        self.assertNotEqual(curl(port + "/version", *self.curl_words("strange"))[0], 0)

    def test_users_of_three_members(self):
        """What an operator does with users, roles, alarms and backups, unchanged."""
        words, _ = self.members_in_tls([*self.mutual()[:4], "--bcrypt-cost=4", "--peer-client-cert-auth",
                                        f"--peer-trusted-ca-file={self.authority.certificate}"])
        words += ["--cacert", self.authority.certificate]

        def ctl(*more, user="root:secret", refused=False):
            login = ["--user", user] if user else []
            code, text = command_line("etcdctl", [*words, *login, *more])
            self.assertEqual(code != 0, refused, (more, text))
            return text

        for name in ("root", "ann"):
            self.assertEqual(ctl("user", "add", f"{name}:secret", user=""), f"User {name} created\n")
        ctl("role", "add", "root", user="")
        ctl("user", "grant-role", "root", "root", user="")
        self.assertEqual(ctl("auth", "enable", user=""), "Authentication Enabled\n")
        ctl("role", "add", "app")
        ctl("role", "grant-permission", "app", "readwrite", "app/", "--prefix=true")
        ctl("user", "grant-role", "ann", "app")
        self.assertEqual(ctl("user", "list").split(), ["ann", "root"])
        self.assertIn("[app/, app0) (prefix app/)", ctl("role", "get", "app"))
        self.assertEqual(ctl("put", "app/k", "v", user="ann:secret"), "OK\n")
        self.assertEqual(ctl("get", "app/k", user="ann:secret"), "app/k\nv\n")
        for user, refusal in (("ann:secret", "permission denied"), ("", "user name is empty"),
                              ("ann:wrong", "authentication failed, invalid user ID or password")):
            self.assertIn("etcdserver: " + refusal, ctl("get", "other", user=user, refused=True))
        self.assertEqual(ctl("alarm", "list"), "")
        saved = str(self.directory / "saved")
        one = [*words[:1], words[1].split(",")[0], *words[2:]]  # a backup is of one member
        code, text = command_line("etcdctl", [*one, "--user=root:secret", "snapshot", "save", saved])
        self.assertEqual(code, 0, text)
        self.assertIn("TOTAL KEYS", command_line(self.stele, ["snapshot", "status", saved, "-w",
                                                              "table"])[1])
        ctl("user", "revoke-role", "ann", "app")
        self.assertIn("permission denied", ctl("get", "app/k", user="ann:secret", refused=True))
        self.assertEqual(ctl("auth", "disable"), "Authentication Disabled\n")
        self.assertEqual(ctl("get", "app/k", user=""), "app/k\nv\n")

    def test_three_members_that_sign_for_themselves(self):
        words, cluster = self.members_in_tls(["--auto-tls", "--peer-auto-tls"])
        words += ["--insecure-skip-tls-verify", "--insecure-transport=false"]
        for program in ("etcdctl", self.stele):
            self.assertEqual(command_line(program, [*words, "put", "k", "v"])[1], "OK\n")
        for kind in ("client", "peer"):
            key = cluster.directory / "m0" / "fixtures" / kind / "key.pem"
            self.assertEqual(key.stat().st_mode & 0o777, 0o600)

    def test_start_errors_are_one_line(self):
        peer = self.shown()[2:]
        wrong = {
            ("--cert-file=/no/such", f"--key-file={self.server.key}", *peer):
                "--cert-file: /no/such: No such file or directory",
            (f"--cert-file={self.server.certificate}", f"--key-file={self.clients['bob'].key}", *peer):
                f"--key-file: {self.clients['bob'].key}: does not match the certificate "
                f"{self.server.certificate}",
            (*self.shown(), "--client-cert-auth"):
                "--client-cert-auth: needs --trusted-ca-file to verify certificates",
            ("--peer-auto-tls",): "needs --cert-file and --key-file, or --auto-tls",
        }
        for flags, cause in wrong.items():
            member = self.start(flags)
            self.assertEqual(member.process.wait(timeout=PATIENCE_S), 1)
            self.assertEqual(len(member.log().splitlines()), 1, member.log())
            self.assertIn(cause, member.log())
            self.assertFalse((member.directory / "data").exists())


if __name__ == "__main__":
    if len(sys.argv) < 3 or sys.argv[1] != "--server":
        sys.exit(__doc__)
    SERVER = sys.argv[2]
    if not all(subprocess.run(["which", each], capture_output=True, check=False).returncode == 0
               for each in ("curl", "openssl", "etcdctl")):
        print("skipped: needs curl, openssl and etcdctl")
        sys.exit(77)
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
