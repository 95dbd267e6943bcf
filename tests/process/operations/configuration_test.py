"""Starting steled as people start etcd: kubeadm's arguments, the environment of a Debian package, a
YAML file; where its log goes; which ports it opens. usage: configuration_test.py --server STELED"""

import json
import os
import pathlib
import re
import signal
import struct
import subprocess
import sys
import tempfile
import unittest
import urllib.error
import urllib.request

from etcdctl_cluster import PATIENCE_S, READY, free_ports
from member_process import MemberProcess, plain_environment
from tls_certificates import Authority
from tls_member import command_line
from waiting import eventually

SERVER = None


class Member(MemberProcess):
    """One steled, its error output in a file."""

    def __init__(self, directory, arguments=(), variables=None):
        super().__init__(directory / "stderr")
        self.stdout_path = directory / "stdout"
        with open(self.stdout_path, "ab") as stdout:
            self.launch([SERVER, *arguments], stdout=stdout, cwd=directory,
                        env={**plain_environment(), **(variables or {})})

    def stderr(self):
        return self.log_path.read_bytes()

    stop = MemberProcess.end


class ConfigurationTest(unittest.TestCase):
    def setUp(self):
        temporary = tempfile.TemporaryDirectory(prefix="stele-configuration-")
        self.addCleanup(temporary.cleanup)
        self.directory = pathlib.Path(temporary.name)
        ports = free_ports(4)
        self.client, self.peer, self.metrics, self.http = (
            f"http://127.0.0.1:{port}" for port in ports)

    def start(self, arguments=(), variables=None):
        member = Member(self.directory, arguments, variables)
        self.addCleanup(member.stop)
        return member

    def refusal(self, arguments=(), variables=None):
        """Exit code and the one line of a steled that must not start, nor leave anything behind."""
        before = set(self.directory.rglob("*")) | {self.directory / "stdout", self.directory / "stderr"}
        member = self.start(arguments, variables)
        code = member.process.wait(timeout=PATIENCE_S)
        lines = member.stderr().decode().splitlines()
        self.assertEqual(len(lines), 1, lines)
        self.assertLessEqual(set(self.directory.rglob("*")), before)
        member.log_path.unlink()
        return code, lines[0]

    def eventually(self, fact, member):
        eventually(lambda: fact() or self.assertIsNone(member.process.poll(), member.log()),
                   member.log)

    def await_ready(self, member, log=None):
        path = log or member.log_path
        self.eventually(lambda: path.exists() and READY in path.read_bytes(), member)

    def get(self, url):
        try:
            with urllib.request.urlopen(url, timeout=PATIENCE_S) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()

    def assert_works(self, endpoint):
        environment = {**os.environ, "ETCDCTL_API": "3"}
        done = subprocess.run(["etcdctl", "--endpoints", endpoint, "put", "k", "v"],
                              env=environment, capture_output=True, timeout=PATIENCE_S, check=False)
        self.assertEqual(done.stdout, b"OK\n", done.stderr)

    def own_arguments(self):
        return ["--name=m", f"--data-dir={self.directory}/data",
                f"--listen-client-urls={self.client}", f"--advertise-client-urls={self.client}",
                f"--listen-peer-urls={self.peer}", f"--initial-advertise-peer-urls={self.peer}",
                f"--initial-cluster=m={self.peer}"]

    def kubeadm_arguments(self):
        """What kubeadm writes into the manifest of a control plane's first member, in its order."""
        return [f"--advertise-client-urls={self.client}", "--cert-file=/pki/server.crt",
                "--client-cert-auth=true", f"--data-dir={self.directory}/data",
                "--feature-gates=InitialCorruptCheck=true",
                f"--initial-advertise-peer-urls={self.peer}",
                f"--initial-cluster=control-plane={self.peer}", "--key-file=/pki/server.key",
                f"--listen-client-urls={self.client}", f"--listen-metrics-urls={self.metrics}",
                f"--listen-peer-urls={self.peer}", "--name=control-plane",
                "--peer-cert-file=/pki/peer.crt", "--peer-client-cert-auth=true",
                "--peer-key-file=/pki/peer.key", "--peer-trusted-ca-file=/pki/ca.crt",
                "--snapshot-count=10000", "--trusted-ca-file=/pki/ca.crt",
                "--watch-progress-notify-interval=5s"]

    def without_tls(self):
        return [word for word in self.kubeadm_arguments() if "/pki/" not in word
                and "cert-auth" not in word]

    def test_kubeadm(self):
        for gate in ("--feature-gates=InitialCorruptCheck=true",
                     "--experimental-initial-corrupt-check=true"):
            arguments = [gate if "gates" in word else word for word in self.without_tls()]
            member = self.start(arguments)
            self.await_ready(member)
            self.assert_works(self.client)
            self.assertEqual(self.get(self.metrics + "/health")[0], 200)
            member.stop()
            member.log_path.unlink()

    def test_kubeadm_with_tls(self):
        authority = Authority(self.directory, "pki")
        pair = authority.issue("member", "member")
        files = {"/pki/server.crt": pair.certificate, "/pki/server.key": pair.key,
                 "/pki/peer.crt": pair.certificate, "/pki/peer.key": pair.key,
                 "/pki/ca.crt": authority.certificate}
        arguments = []
        for word in self.kubeadm_arguments():
            for name, path in files.items():
                word = word.replace(name, path)
            secure = "metrics" not in word  # kubelet's probe is plain
            arguments.append(word.replace("http://", "https://") if secure else word)
        member = self.start(arguments)
        self.await_ready(member)
        code, text = command_line("etcdctl", [
            "--endpoints", self.client.replace("http:", "https:"), "--cacert", authority.certificate,
            "--cert", pair.certificate, "--key", pair.key, "put", "k", "v"])
        self.assertEqual((code, text), (0, "OK\n"))
        self.assertEqual(self.get(self.metrics + "/health")[0], 200)

    def test_protection_that_would_not_be_is_refused(self):
        code, line = self.refusal(self.kubeadm_arguments())
        self.assertEqual(code, 1)
        self.assertEqual(line, "steled: --client-cert-auth: no URL of --listen-client-urls is https")

    def test_environment_of_a_debian_package(self):
        variables = {
            "ETCD_NAME": "host-1",
            "ETCD_DATA_DIR": f"{self.directory}/data",
            "ETCD_LISTEN_PEER_URLS": self.peer,
            "ETCD_LISTEN_CLIENT_URLS": self.client,
            "ETCD_INITIAL_ADVERTISE_PEER_URLS": self.peer,
            "ETCD_ADVERTISE_CLIENT_URLS": self.client,
            "ETCD_INITIAL_CLUSTER": f"host-1={self.peer}",
            "ETCD_INITIAL_CLUSTER_STATE": "new",
            "ETCD_INITIAL_CLUSTER_TOKEN": "etcd-cluster-1",
            "ETCD_HEARTBEAT_INTERVAL": "100",
            "ETCD_ELECTION_TIMEOUT": "1000",
            "ETCD_AUTO_COMPACTION_RETENTION": "1",
            "ETCD_QUOTA_BACKEND_BYTES": "4294967296",
            "ETCD_ENABLE_V2": "true",
            "ETCD_LOG_OUTPUTS": "stderr",
            "ETCD_PROXY": "off",
            "ETCD_UNSUPPORTED_ARCH": "arm64",
        }
        member = self.start(variables=variables)
        self.await_ready(member)
        self.assert_works(self.client)
        lines = [json.loads(line) for line in member.stderr().splitlines()]
        warnings = [line["msg"] for line in lines
                    if line["level"] == "warning" and "ETCD_" in line["msg"]]
        self.assertEqual(sorted(warnings),
                         ["ETCD_ENABLE_V2 is ignored: there is no v2 API",
                          "unrecognized environment variable ETCD_UNSUPPORTED_ARCH"])

    def write_file(self, text):
        path = self.directory / "config.yml"
        path.write_text(text, encoding="utf-8")
        return path

    def test_configuration_file(self):
        path = self.write_file(f"""
name: m1
data-dir: {self.directory}/data
listen-peer-urls: {self.peer}
listen-client-urls: {self.client}
initial-advertise-peer-urls: {self.peer}
advertise-client-urls: {self.client}
initial-cluster: m1={self.peer}
watch-progress-notify-interval: 5000000000
log-outputs: [stdout]
client-transport-security:
  cert-file:
  auto-tls: false
""")
        member = self.start(["--config-file", str(path), "--name=unread"], {"ETCD_NAME": "unread"})
        self.await_ready(member, member.stdout_path)
        self.assert_works(self.client)
        self.assertIn(b"these are ignored: --name", member.stdout_path.read_bytes())
        self.assertEqual(member.stderr(), b"")

    def test_what_is_wrong_is_named_and_nothing_is_created(self):
        data = ["--data-dir", f"{self.directory}/data"]
        path = self.write_file("name: m1\n\ntrusted-ca-fiel: ca.crt\n")
        cases = [
            (2, "flag provided but not defined: --data-dirr (did you mean --data-dir?)",
             ["--data-dirr=x"], {}),
            (2, "invalid value for flag --snapshot-count: '-1' is not a non-negative integer",
             ["--snapshot-count", "-1"], {}),
            (1, "ETCD_HEARTBEAT_INTERVAL: 'soon' is not", [], {"ETCD_HEARTBEAT_INTERVAL": "soon"}),
            (1, "--election-timeout: 60000 ms is more than 50000 ms",
             ["--election-timeout=60000"], {}),
            (1, f"{path}:3: trusted-ca-fiel: unknown key (did you mean trusted-ca-file?)",
             ["--config-file", str(path)], {}),
            (1, "--discovery: ", ["--discovery=http://127.0.0.1:1"], {}),
            (1, "--initial-cluster: is empty", ["--initial-cluster="], {}),
            (1, "--log-outputs: cannot open /does/not/exist: No such file or directory",
             ["--log-outputs=/does/not/exist"], {}),
        ]
        for code, text, arguments, variables in cases:
            with self.subTest(text):
                got_code, line = self.refusal([*data, *arguments], variables)
                self.assertIn(text, line)
                self.assertEqual(got_code, code)

    def test_a_name_in_one_flag_and_its_address_in_the_other(self):
        named = self.peer.replace("127.0.0.1", "localhost")
        stele = str(pathlib.Path(SERVER).parent / "stele")

        def run(*words):
            code, text = command_line(stele, ["--endpoints", self.client, *words])
            self.assertEqual(code, 0, text)
            return text

        for number, (advertised, listed) in enumerate([(self.peer, named), (named, self.peer)]):
            flags = ["--name=m", f"--initial-advertise-peer-urls={advertised}", f"--initial-cluster=m={listed}"]
            founded, restored, backup = (f"{self.directory}/{name}{number}" for name in ("new", "restored", "backup"))
            for data in (founded, founded, restored):
                if data == restored:
                    run("snapshot", "restore", backup, *flags, f"--data-dir={data}")
                member = self.start([*self.own_arguments(), *flags, f"--data-dir={data}"])
                self.await_ready(member)
                self.assertIn(f", m, {listed}, ", run("member", "list"))
                run("snapshot", "save", backup)
                member.stop()
                member.log_path.unlink()

    def test_a_hangup_while_the_resolver_is_asked_does_not_end_the_member(self):
        # glibc reads this file before its first answer, so a pipe holds that up until it is closed.
        pipe = self.directory / "host.conf"
        os.mkfifo(pipe)
        named = self.peer.replace("127.0.0.1", "localhost")
        member = self.start([*self.own_arguments(), f"--initial-cluster=m={named}"], {"RESOLV_HOST_CONF": str(pipe)})

        def hang_up_if_it_waits():
            try:
                writer = os.open(pipe, os.O_WRONLY | os.O_NONBLOCK)
            except OSError:  # nobody reads yet
                return False
            member.process.send_signal(signal.SIGHUP)
            os.close(writer)
            return True

        self.eventually(hang_up_if_it_waits, member)
        self.await_ready(member)

    def test_peer_urls_that_lead_elsewhere_are_refused(self):
        named = self.peer.replace("127.0.0.1", "localhost")
        for listed in (self.peer.replace("127.0.0.1", "127.0.0.2"), self.http.replace("127.0.0.1", "localhost"),
                       named.replace("http:", "https:"), f"{named},m={self.http}"):
            with self.subTest(listed):
                code, line = self.refusal([*self.own_arguments(), f"--initial-cluster=m={listed}"])
                self.assertIn("differs from what --initial-cluster says of 'm'", line)
                self.assertEqual(code, 1)

    def test_an_address_in_use_is_named_by_where_it_came_from(self):
        first = self.start(self.own_arguments())
        self.await_ready(first)
        other = self.directory / "other"
        other.mkdir()
        member = Member(other, ["--name=m", "--data-dir=data", f"--listen-peer-urls={self.http}"],
                        {"ETCD_LISTEN_METRICS_URLS": self.client})
        self.addCleanup(member.stop)
        self.assertEqual(member.process.wait(timeout=PATIENCE_S), 1)
        self.assertIn(b"steled: ETCD_LISTEN_METRICS_URLS: ", member.stderr())
        self.assertFalse((other / "data").exists(), "its id would come from a mistaken address")
        member = Member(other, ["--data-dir=/dev/null", f"--listen-peer-urls={self.client}"])
        self.addCleanup(member.stop)
        self.assertEqual(member.process.wait(timeout=PATIENCE_S), 1)
        self.assertIn(b"data directory /dev/null: is not a directory", member.stderr())

    def test_data_of_an_etcd_in_the_usual_place_is_not_passed_over(self):
        other = self.directory / "other"
        (other / "m.etcd").mkdir(parents=True)
        words = [word for word in self.own_arguments() if not word.startswith(("--data-dir", "--name"))]
        member = Member(other, ["--name=m", *words], {})
        self.addCleanup(member.stop)
        self.await_ready(member)
        self.assertTrue((other / "m.etcd" / "member").exists(), "a volume")
        member.stop()
        (other / "m.etcd" / "member" / "snap").mkdir()
        (other / "m.etcd" / "member" / "snap" / "db").write_bytes(b"a database")
        member = Member(other, ["--name=m", *words], {})
        self.addCleanup(member.stop)
        self.assertEqual(member.process.wait(timeout=PATIENCE_S), 1)
        self.assertIn(b"holds the data of an etcd server", member.stderr())

    def test_missing_directories_are_made(self):
        data = self.directory / "a" / "b" / "data"
        member = self.start([*self.own_arguments(), f"--data-dir={data}"])
        self.await_ready(member)
        self.assertEqual(data.parent.stat().st_mode & 0o777, 0o700)

    def test_hangup_reopens_log_files(self):
        log, moved = self.directory / "log", self.directory / "log.1"
        member = self.start([*self.own_arguments(), f"--log-outputs=stderr,{log}",
                             "--log-format=console"])
        self.await_ready(member, log)
        self.await_ready(member)
        self.assertNotIn(b'{"level"', log.read_bytes())
        log.rename(moved)
        member.process.send_signal(signal.SIGHUP)
        self.eventually(lambda: log.exists() and b"reopened the log files" in log.read_bytes(),
                        member)
        size = moved.stat().st_size
        member.process.send_signal(signal.SIGTERM)
        self.assertEqual(member.process.wait(timeout=PATIENCE_S), -signal.SIGTERM)
        self.assertIn(b"stopped", log.read_bytes())
        self.assertEqual(moved.stat().st_size, size)

    def test_only_the_log_writes_where_the_log_goes(self):
        member = self.start(self.own_arguments())
        self.await_ready(member)
        not_utf8 = b"\x0a\x02\xff\xfe"
        done = subprocess.run(
            ["curl", "--silent", "--include", "--http2-prior-knowledge", "--data-binary", "@-",
             "-H", "content-type: application/grpc", "-H", "te: trailers",
             f"{self.client}/etcdserverpb.Auth/Authenticate"],
            input=struct.pack(">BI", 0, len(not_utf8)) + not_utf8, capture_output=True,
            timeout=PATIENCE_S, check=True)
        self.assertIn(b"grpc-status: 13", done.stdout)
        for line in member.stderr().splitlines():
            json.loads(line)

    def test_hangup_while_it_waits_for_others(self):
        log = self.directory / "log"
        arguments = [*self.own_arguments()[:-1],
                     f"--initial-cluster=m={self.peer},n={self.http}", f"--log-outputs={log}"]
        member = self.start(arguments)
        self.eventually(lambda: log.exists() and b"starts: term" in log.read_bytes(), member)
        log.unlink()
        member.process.send_signal(signal.SIGHUP)
        self.eventually(log.exists, member)
        self.assertIsNone(member.process.poll())

    def test_metrics_and_http_have_ports_of_their_own(self):
        member = self.start([*self.own_arguments(), f"--listen-metrics-urls={self.metrics}",
                             f"--listen-client-http-urls={self.http}"])
        self.await_ready(member)
        self.assert_works(self.client)
        for url in (self.metrics, self.http):
            self.assertEqual(self.get(url + "/health")[0], 200)
            self.assertIn("etcd_server_has_leader 1", self.get(url + "/metrics")[1])
        self.assertEqual(self.get(self.client + "/health")[0], 404)
        failed = subprocess.run(
            ["etcdctl", "--endpoints", self.metrics, "--command-timeout=2s", "get", "k"],
            env={**os.environ, "ETCDCTL_API": "3"}, capture_output=True, timeout=PATIENCE_S,
            check=False)
        self.assertNotEqual(failed.returncode, 0)
        member.process.send_signal(signal.SIGTERM)
        self.assertEqual(member.process.wait(timeout=PATIENCE_S), -signal.SIGTERM)

    def test_metrics_are_served_while_there_is_no_leader(self):
        arguments = [*self.own_arguments()[:-1], f"--initial-cluster=m={self.peer},n={self.http}",
                     f"--listen-metrics-urls={self.metrics}"]
        member = self.start(arguments)
        self.eventually(lambda: b"starts: term" in member.stderr(), member)
        self.assertIn("etcd_server_has_leader 0", self.get(self.metrics + "/metrics")[1])
        self.assertEqual(self.get(self.metrics + "/health")[0], 503)
        code, text = self.get(self.metrics + "/readyz")
        self.assertEqual(code, 503)
        self.assertIn("[-]linearizable_read failed: range error: etcdserver: no leader", text)

    def test_slow_requests_are_warned_of_with_their_steps(self):
        member = self.start([*self.own_arguments(), "--warning-unary-request-duration=1us",
                             "--experimental-warning-apply-duration=1us"])
        self.await_ready(member)
        self.assert_works(self.client)
        subprocess.run(["etcdctl", "--endpoints", self.client, "get", "k"], check=True,
                       env={**os.environ, "ETCDCTL_API": "3"}, capture_output=True,
                       timeout=PATIENCE_S)
        subprocess.run(["etcdctl", "--endpoints", self.client, "endpoint", "status"], check=True,
                       env={**os.environ, "ETCDCTL_API": "3"}, capture_output=True,
                       timeout=PATIENCE_S)
        for pattern in (
                rb"slow request: /etcdserverpb.KV/Put of 127.0.0.1:\d+, which ended with OK, took ",
                rb"slow request: /etcdserverpb.Maintenance/Status of ",  # within one loop pass
                rb"slow request: put of \d+ bytes \(entry \d+\) took \S+: \S+ until committed, "
                rb"\S+ until applying began, \S+ to apply its batch",
                rb"slow request: a linearizable read took \S+: \S+ until its read index request started, "
                rb"\S+ until the index was confirmed, \S+ until that was applied",
                rb"apply request took too long: "):
            self.eventually(lambda p=pattern: re.search(p, member.stderr()), member)

    def test_audit_log(self):
        audit = self.directory / "audit"
        member = self.start([*self.own_arguments(), f"--stele-audit-log={audit}"])
        self.await_ready(member)
        self.assert_works(self.client)
        self.eventually(lambda: b"KV/Put" in audit.read_bytes(), member)
        lines = [json.loads(line) for line in audit.read_text(encoding="utf-8").splitlines()]
        put = next(line for line in lines if line["method"] == "/etcdserverpb.KV/Put")
        self.assertEqual((put["keys"], put["outcome"], put["revision"]),
                         ([{"access": "write", "key": "k"}], "OK", 2))
        member.stop()
        member.log_path.unlink()
        code, line = self.refusal([*self.own_arguments(), "--stele-audit-log=/does/not/exist"])
        self.assertEqual(code, 1)
        self.assertIn("--stele-audit-log: cannot open /does/not/exist", line)

    def test_version_and_help(self):
        for word, text in (("--version", b"steled Version: "), ("--help", b"\nClustering:\n")):
            done = subprocess.run([SERVER, word], capture_output=True, timeout=PATIENCE_S,
                                  check=False)
            self.assertEqual((done.returncode, done.stderr), (0, b""))
            self.assertIn(text, done.stdout)


if __name__ == "__main__":
    SERVER = sys.argv[sys.argv.index("--server") + 1]
    unittest.main(argv=sys.argv[:1])
