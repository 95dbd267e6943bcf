#!/usr/bin/env python3
"""stele-bench over mutual TLS, and its Kubernetes-shaped workload, against one member.

    tls_kube_test.py STELE_BENCH STELED
"""

import base64
import http.client
import json
import pathlib
import ssl
import subprocess
import sys
import tempfile
import unittest

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "bench"))

from comparison.certificates import make_certificates  # noqa: E402
from comparison.load import Generator  # noqa: E402
from comparison.member import Cluster  # noqa: E402


class TlsAndKube(unittest.TestCase):
    generator = daemon = ""

    @classmethod
    def setUpClass(cls):
        cls.directory = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.tls = make_certificates(cls.directory, mutual=True)
        answers = Generator(cls.generator, cls.tls.client_flags()).answers
        cls.member = cls.enterClassContext(Cluster(cls.daemon, cls.directory, answers, tls=cls.tls))

    def run_bench(self, *arguments, flags=None, host="127.0.0.1"):
        endpoint = self.member.endpoints[0].replace("127.0.0.1", f"https://{host}")
        flags = self.tls.client_flags() if flags is None else flags
        command = [self.generator, *arguments, *flags, "--endpoints", endpoint, "--json"]
        return subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)

    def load(self, *arguments):
        run = self.run_bench(*arguments)
        self.assertEqual(run.returncode, 0, run.stdout + run.stderr)
        result = json.loads(run.stdout)
        self.assertEqual(result["errors"], 0, result["errors_by_kind"])
        return result

    def assert_refused(self, run, advice):
        self.assertEqual(run.returncode, 1, run.stdout)
        self.assertIn(advice, run.stderr)

    def test_each_kind_of_call(self):
        for arguments in (["put", "--target-leader", "--clients=4", "--conns=2", "--threads=2"],
                          ["watch-fanout", "--watchers=5"], ["watch-catchup", "--history=20"],
                          ["lease-keepalive", "--leases=5"]):
            self.assertEqual(self.load(*arguments, "--total=8")["ok"], 8, arguments)

    def test_messages_of_many_records(self):
        result = self.load("range", "--prefill", "--key-space=6", "--value-size=1000000",
                           "--total=6", "--clients=6")
        self.assertGreater(result["response_bytes"], 6_000_000)

    def test_a_server_of_another_authority_is_refused(self):
        other = make_certificates(self.directory)
        self.assert_refused(self.run_bench("put", flags=other.client_flags()), "check --cacert")

    def test_a_host_that_the_certificate_does_not_name_is_refused(self):
        self.assert_refused(self.run_bench("put", host="localhost"), "mismatch")

    def test_nothing_succeeds_without_a_client_certificate(self):
        run = self.run_bench("kube", flags=[f"--cacert={self.tls.authority}"])
        # The server's alert and its reset of the connection race, so the message varies.
        self.assertEqual((run.returncode, run.stdout), (1, ""))

    def test_unusable_files_are_named(self):
        missing = [f"--cacert={self.directory}/missing"]
        self.assert_refused(self.run_bench("put", flags=missing), "missing: No such file")
        mismatch = [f"--cert={self.tls.authority}", f"--key={self.tls.key}"]
        self.assert_refused(self.run_bench("put", flags=mismatch), "the private key of --cert")

    def test_kube(self):
        size = ("--objects=50", "--page-size=20", "--lists=2", "--updates=7")
        self.assert_refused(self.run_bench("kube", "--steps=list", *size), "with fill")
        result = self.load("kube", *size)
        done = {name: row["ok"] for name, row in result["operations"].items()}
        self.assertEqual(done, {"fill": 6, "list": 2, "pages": 2, "stream": 2, "update": 7})
        self.assertEqual(result["events"], 7)
        self.assertGreater(result["response_bytes"], 6 * 50 * 4096)

        again = self.load("kube", "--steps=update", f"--server-pids={self.member.pids[0]}", *size)
        self.assertGreater(again["operations"]["update"]["server_cpu_us_per_operation"], 0)
        wrong = self.run_bench("kube", "--steps=list", "--value-size=100", *size)
        self.assertEqual(wrong.returncode, 1)
        self.assertIn("4096 bytes instead of 100", json.loads(wrong.stdout)["given_up"])
        self.assert_refused(self.run_bench("kube", "--objects=10"), "use an empty store")

    def call_gateway(self, method, key):
        context = ssl.create_default_context(cafile=self.tls.authority)
        context.load_cert_chain(self.tls.cert, self.tls.key)
        connection = http.client.HTTPSConnection(self.member.endpoints[0], context=context)
        self.addCleanup(connection.close)
        body = json.dumps({"key": base64.b64encode(key).decode()})
        connection.request("POST", f"/v3/kv/{method}", body)
        self.assertEqual(connection.getresponse().status, 200)

    def test_kube_refuses_a_store_with_real_pods(self):
        self.call_gateway("put", b"/registry/pods/default/web")
        try:
            self.assert_refused(self.run_bench("kube"), "keys that stele-bench did not write")
        finally:
            self.call_gateway("deleterange", b"/registry/pods/default/web")

    def test_kube_refuses_flags_that_it_would_ignore(self):
        self.assert_refused(self.run_bench("kube", "--clients=5"), "does not take --clients")


class Nodes(unittest.TestCase):
    def test_each_watched_write_gives_an_event(self):
        generator = Generator(TlsAndKube.generator)
        directory = self.enterContext(tempfile.TemporaryDirectory())
        # The watches' connection stays idle for longer than this while the store is filled.
        with Cluster(TlsAndKube.daemon, directory, generator.answers,
                     flags=["--stele-header-timeout=1s"]) as member:
            result = generator.run(
                member.endpoints, ["nodes", "--nodes=5000", "--duration=30s"], 200)
        self.assertEqual(result["errors_by_kind"], {})
        self.assertGreater(result["operations"]["watch"]["ok"], 30_000)


if __name__ == "__main__":
    TlsAndKube.generator, TlsAndKube.daemon = sys.argv[1:3]
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
