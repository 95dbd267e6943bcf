"""The Helm chart against a real kube-apiserver, with its containers under podman.

usage: helm_test.py BUILD_DIR [unittest arguments]
"""

import base64
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import time
import unittest

import image_test
from image_test import SOURCE, podman, probe, run, wait_until
from isolation import require_root, run_isolated
from pod_runner import ApiServer, PodRunner, address_of
from secure_members import Repeater, plain_environment
from storages import MockS3
from tls_certificates import Authority

PROGRAMS = SOURCE / "build/long/helm/bin"
CHART = SOURCE / "contrib/helm/stele"
PATIENCE_S = 90


class HelmTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        image_test.SCRATCH = SCRATCH
        image_test.configure_podman()
        podman("load", "--input", *SCRATCH.glob("*.oci.tar"))
        podman("network", "create", "--disable-dns", "--subnet=10.78.0.0/24", "pods")
        cls.api = ApiServer(SCRATCH / "api", BIN / "steled", PROGRAMS / "kube-apiserver")
        cls.addClassCleanup(cls.api.stop)

    def setUp(self):
        self.namespace = self.id().split("_")[-1]
        self.api.call("/api/v1/namespaces", "POST", {"metadata": {"name": self.namespace}})
        self.pods = PodRunner(self.api, self.namespace, "store-etcd", SCRATCH / self.namespace,
                              [f"--cgroup-parent=/{SCRATCH.name}"])
        self.pods.start()
        self.client_flags = []
        self.scheme = "http"

    def tearDown(self):
        self.pods.stop()
        print(*self.pods.job_outputs, sep="", flush=True)
        for name in podman("ps", "--all", "--format={{.Names}}").split():
            subprocess.run(["podman", "logs", "--names", "--tail=5", name], timeout=60, check=False)
        podman("rm", "--all", "--force", "--time=0")

    def helm(self, *words, code=0):
        done = subprocess.run(
            [PROGRAMS / "helm", f"--kubeconfig={self.api.kubeconfig}", "-n", self.namespace,
             *words],
            env={"HOME": str(SCRATCH)}, capture_output=True, text=True, timeout=300, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stdout + done.stderr

    def install(self, *values):
        self.helm("install", "store", CHART, "--set=image.repository=localhost/stele",
                  "--set=extraEnvVars[0].name=ETCD_BCRYPT_COST",
                  "--set-string=extraEnvVars[0].value=4", *(f"--set={each}" for each in values))
        if secret := self.pods.get("secrets", "store-etcd"):
            password = base64.b64decode(secret["data"]["etcd-root-password"]).decode()
            self.client_flags.append(f"--user=root:{password}")

    def stele(self, *words, pod=None):
        endpoints = ",".join(f"{self.scheme}://{address_of(ordinal)}:2379"
                             for ordinal in (range(3) if pod is None else [pod]))
        return subprocess.run([BIN / "stele", f"--endpoints={endpoints}", "--dial-timeout=1s",
                               *self.client_flags, *words], env=plain_environment(),
                              capture_output=True, text=True, timeout=60, check=False)

    def await_size(self, size):
        def is_complete():
            listed = self.stele("member", "list", "-w", "json")
            members = json.loads(listed.stdout)["members"] if listed.returncode == 0 else []
            running = podman("ps", "--format={{.Names}}").split()
            return (sorted(each.get("name", "") for each in members) == sorted(running) ==
                    [self.pods.pod(i) for i in range(size)] and
                    all(probe(f"http://{address_of(i)}:2381/readyz") for i in range(size)))

        wait_until(f"{size} members are ready", is_complete, PATIENCE_S)

    def scale(self, size):
        self.helm("upgrade", "store", CHART, "--reuse-values", f"--set=replicaCount={size}")
        self.await_size(size)

    def write(self, number):
        return self.stele("put", f"w/{number}", "x").returncode == 0

    def check_stored(self, results, size):
        acknowledged = {f"w/{number}" for number, is_ok in enumerate(results) if is_ok}
        self.assertTrue(acknowledged)
        for ordinal in range(size):
            stored = self.stele("get", "--prefix", "w/", "--keys-only", pod=ordinal).stdout.split()
            self.assertEqual(acknowledged - set(stored), set())
        print(f"{len(acknowledged)} of {len(results)} writes acknowledged, none lost")

    def test_scaling(self):
        self.install()
        self.await_size(1)
        template = self.pods.get("statefulsets", "store-etcd")["spec"]["template"]
        with Repeater(self.write) as writes:
            for size in 3, 5, 3, 5:
                self.scale(size)
            self.assertEqual(self.pods.starts, [0, 1, 2, 3, 4, 3, 4])
            self.assertTrue((self.pods.volume(4) / "data/member/replaced/wal").is_dir())
            self.helm("rollback", "store")
            self.await_size(3)
            with self.pods.lock:
                self.pods.delete_pod(0, with_volume=True)
            self.await_size(3)
            with self.pods.lock:
                for ordinal in range(3):
                    self.pods.delete_pod(ordinal)
            self.await_size(3)
            self.scale(1)
        self.check_stored(writes.results, 1)
        self.assertEqual(self.pods.get("statefulsets", "store-etcd")["spec"]["template"], template)
        self.client_flags = []
        self.assertIn("user name is empty", self.stele("get", "w/0").stderr)

    def test_two_empty_volumes(self):
        self.install("replicaCount=3")
        self.await_size(3)
        results = [self.write(0)]
        with self.pods.lock:
            self.pods.delete_pod(2)
            for ordinal in 0, 1:
                self.pods.delete_pod(ordinal, with_volume=True)
            # The pod that has the data stays away.
            pod = self.pods.get("statefulsets", "store-etcd")["spec"]["template"]["spec"]
            for ordinal in 0, 1:
                run(*self.pods.run_words(pod, ordinal))
            self.check_nobody_serves()
        self.check_nobody_serves()
        logs = subprocess.run(["podman", "logs", self.pods.pod(0)], capture_output=True, check=True)
        self.assertIn(b"forceNewClusterOnPod", logs.stderr)
        # A rollback that keeps the size does not need the cluster.
        self.helm("upgrade", "store", CHART, "--reuse-values", "--set=logLevel=warn")
        self.helm("rollback", "store")
        # The way out in docs/helm.md, while the cluster is down.
        self.helm("upgrade", "store", CHART, "--reuse-values", "--set=forceNewClusterOnPod=2")
        with self.pods.lock:
            for ordinal in range(3):
                self.pods.delete_pod(ordinal)
        self.await_size(3)
        self.check_stored(results, 3)

    def check_nobody_serves(self):
        until = time.monotonic() + 8
        while time.monotonic() < until:
            self.assertNotEqual(self.stele("get", "w/0", "--command-timeout=1s").returncode, 0)

    def test_takeover(self):
        cluster = ",".join(f"{self.pods.pod(i)}=http://{self.pods.host(i)}:2380" for i in range(3))
        etcd = (SOURCE / "build/reference/bin/etcd").resolve()
        image = podman("images", "--format={{.Id}}").split()[0]
        for i in range(3):
            podman("run", "--detach", *self.pods.network_flags(i), "--user=1001:1001",
                   f"--volume={self.pods.volume(i)}:/bitnami/etcd", f"--volume={etcd}:/etcd:ro",
                   "--volume=/lib:/lib:ro", "--volume=/lib64:/lib64:ro", image, "/etcd",
                   f"--name={self.pods.pod(i)}", "--data-dir=/bitnami/etcd/data",
                   "--listen-client-urls=http://0.0.0.0:2379", f"--initial-cluster={cluster}",
                   "--listen-peer-urls=http://0.0.0.0:2380",
                   f"--advertise-client-urls=http://{self.pods.host(i)}:2379",
                   f"--initial-advertise-peer-urls=http://{self.pods.host(i)}:2380")
        wait_until("etcd serves", lambda: self.write(0), PATIENCE_S)
        results = [self.write(number) for number in range(20)]
        self.install("replicaCount=3")
        with self.pods.lock:
            for ordinal in range(3):
                self.pods.delete_pod(ordinal)
        self.await_size(3)
        self.assertTrue((self.pods.volume(0) / "data/member/etcd").is_dir())
        self.scale(4)
        self.check_stored(results, 4)

    def test_tls_and_monitoring(self):
        for kind in "ServiceMonitor", "PrometheusRule":
            plural = kind.lower() + "s"
            schema = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
            self.api.call("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", "POST", {
                "metadata": {"name": f"{plural}.monitoring.coreos.com"},
                "spec": {"group": "monitoring.coreos.com", "scope": "Namespaced",
                         "names": {"kind": kind, "plural": plural},
                         "versions": [{"name": "v1", "served": True, "storage": True,
                                       "schema": {"openAPIV3Schema": schema}}]}})
        values = ["replicaCount=3", "metrics.serviceMonitor.enabled=true",
                  "metrics.prometheusRule.enabled=true", "autoCompactionMode=revision",
                  "autoCompactionRetention=1000000"]
        names = ",".join([f"DNS:*.{self.pods.host(0).partition('.')[2]}",
                          *(f"IP:{address_of(i)}" for i in range(3))])
        for side in "peer", "client":
            authority = Authority(SCRATCH, side)
            authority.issue("tls", "etcd", names=names)
            files = {name: authority.directory / name for name in ("ca.crt", "tls.crt", "tls.key")}
            self.api.call(f"/api/v1/namespaces/{self.namespace}/secrets", "POST", {
                "metadata": {"name": side},
                "stringData": {name: path.read_text() for name, path in files.items()}})
            values += [f"auth.{side}.{each}" for each in (
                "secureTransport=true", "enableAuthentication=true", f"existingSecret={side}",
                "certFilename=tls.crt", "certKeyFilename=tls.key")]
        self.scheme = "https"
        self.client_flags = [f"--cacert={files['ca.crt']}", f"--cert={files['tls.crt']}",
                             f"--key={files['tls.key']}"]
        self.install(*values)
        self.await_size(3)
        results = [self.write(0)]
        self.scale(2)
        self.check_stored(results, 2)
        rules = self.api.call(f"/apis/monitoring.coreos.com/v1/namespaces/{self.namespace}/"
                              "prometheusrules/store-etcd")
        self.assertIn("SteleNoLeader", json.dumps(rules["spec"]))

    def test_backup_and_restore(self):
        bucket = MockS3(SCRATCH, address="0.0.0.0")  # of the test's own network namespace
        self.addCleanup(bucket.close)
        self.api.call(f"/api/v1/namespaces/{self.namespace}/secrets", "POST", {
            "metadata": {"name": "backup"},
            "stringData": {"s3": (SCRATCH / "credentials").read_text(), "key": "k" * 64}})
        access = [f"backup.s3Endpoint=http://10.78.0.1:{bucket.server.server_port}",
                  "backup.existingSecret=backup", "backup.credentialsFilename=s3",
                  "backup.keyFilename=key"]
        self.install("replicaCount=3", "backup.url=s3://bucket/prod", *access)
        self.await_size(3)
        results = [self.write(number) for number in range(5)]
        mistake = json.loads(self.stele("del", "--prefix", "w/", "-w", "json").stdout)
        revision = mistake["header"]["revision"]
        wait_until("the mistake is archived", lambda: json.loads(self.stele(
            "backup", "status", "-w", "json").stdout)["newest_revision"] >= revision, PATIENCE_S)
        self.assertIn("would stop this cluster", self.helm(
            "upgrade", "store", CHART, "--reuse-values",
            "--set=replicaCount=1,restore.from=s3://bucket/prod", code=1))
        self.helm("uninstall", "store")
        with self.pods.lock:
            for ordinal in range(3):
                self.pods.delete_pod(ordinal, with_volume=True)

        self.install("restore.from=s3://bucket/prod", f"restore.to={revision - 1}", *access)
        self.await_size(1)
        self.helm("upgrade", "store", CHART, "--reuse-values", "--set=replicaCount=3,restore.from=")
        self.await_size(3)
        self.check_stored(results, 3)

    def test_values_of_parent_charts(self):
        text = self.helm("install", "store", CHART, "--dry-run=server", "--set=" + ",".join([
            "image.repository=stele", "auth.rbac.enabled=false", "service.port=4001",
            "global.imageRegistry=mirror.test", "global.imagePullSecrets={pull}",
            "global.storageClass=fast", "networkPolicy.enabled=true", "service.type=LoadBalancer",
            "service.loadBalancerSourceRanges={192.0.2.0/24}", "service.nodePorts.client=32379"]))
        self.assertNotIn("password", text)
        for part in ("port: 4001", '"mirror.test/stele:', 'name: "pull"', "192.0.2.0/24",
                     'storageClassName: "fast"', "kind: NetworkPolicy", "32379"):
            self.assertIn(part, text)

    def test_bad_values(self):
        self.helm("lint", "--strict", CHART, "--set=image.repository=stele")
        self.assertIn("image.repository is required", self.helm("template", CHART, code=1))
        for value, message in [("image.repository=bitnamilegacy/etcd", "still names Bitnami"),
                               ("image.repository=milvusdb/etcd", "still names Bitnami"),
                               ("restore.from=s3://b/p,replicaCount=3", "needs replicaCount=1"),
                               ("replicaCount=0", "from 1 to 9"),
                               ("disasterRecovery.enabled=true", "is not supported"),
                               ("auth.client.enableAuthentication=true", "needs secureTransport")]:
            self.assertIn(message, self.helm("template", CHART, "--set=image.repository=stele",
                                             f"--set={value}", code=1))


if __name__ == "__main__":
    if sys.argv[1] == "--inside":
        SCRATCH, BIN = pathlib.Path(sys.argv[2]), pathlib.Path(sys.argv[3])
        unittest.main(argv=[sys.argv[0], "-v", *sys.argv[4:]])
    require_root()
    with tempfile.TemporaryDirectory(prefix="stele-helm-") as scratch:
        run(SOURCE / "tools/release/make_tarball", sys.argv[1], scratch)
        run(SOURCE / "tools/release/make_image", *pathlib.Path(scratch).glob("*.tar.gz"))
        code = run_isolated("--inside", scratch, os.path.abspath(sys.argv[1] + "/bin"),
                            *sys.argv[2:])
        image_test.remove_cgroups(os.path.basename(scratch))
    sys.exit(code)
