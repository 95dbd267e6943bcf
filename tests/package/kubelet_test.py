"""The image as kubeadm's store, and the life of a Helm release under a real kubelet.

usage: kubelet_test.py BUILD_DIR [unittest arguments]
"""

import base64
import json
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

from isolation import require_root, run_isolated
from kubernetes_node import Node, child_cgroups, own_cgroups, run, succeeds
from secure_members import Repeater
from tls_certificates import Authority
from waiting import eventually

SOURCE = pathlib.Path(__file__).resolve().parents[2]
CHART = "contrib/helm/stele"
RELEASED = "0bb1eed1"  # 0.7.0
PATIENCE_S = 300
SMALL = ["image.repository=localhost/stele", "resources.requests.cpu=10m",
         "resources.requests.memory=32Mi", "startupProbe.periodSeconds=1",
         "readinessProbe.periodSeconds=1"]


class Release:
    def __init__(self, namespace):
        self.namespace = namespace
        self.password, self.authority = "one", None
        run("kubectl", "create", "namespace", namespace)
        run("kubectl", "label", "namespace", namespace,
            "pod-security.kubernetes.io/enforce=restricted")
        self.volumes = [self.add_volume(ordinal) for ordinal in range(4)]

    def add_volume(self, ordinal):
        return NODE.add_volume(self.namespace, f"data-store-etcd-{ordinal}")

    def kubectl(self, *words):
        return run("kubectl", f"--namespace={self.namespace}", *words)

    def helm(self, *words):
        return run("helm", f"--namespace={self.namespace}", *words)

    def install(self, *values, tree=SOURCE):
        self.helm("install", "store", tree / CHART, "--set=" + ",".join([
            *SMALL, f"auth.rbac.rootPassword={self.password}", *values]))

    def apply(self, *values, tree=SOURCE):
        rendered = self.helm("template", "store", tree / CHART,
                             "--set=" + ",".join([*SMALL, "resizeJob.enabled=false", *values]))
        run("kubectl", f"--namespace={self.namespace}", "apply", "--filename=-", stdin=rendered)

    def secret(self):
        return base64.b64decode(
            self.kubectl("get", "secret/store-etcd", "--output=jsonpath={.data.*}")).decode()

    def upgrade(self, *values):
        self.helm("upgrade", "store", SOURCE / CHART, "--reuse-values", "--set=" + ",".join(values))

    def stele(self, *words, pod=None):
        host = "store-etcd" if pod is None else f"store-etcd-{pod}.store-etcd-headless"
        scheme = "https" if self.authority else "http"
        return subprocess.run(
            [BIN / "stele",
             f"--endpoints={scheme}://{host}.{self.namespace}.svc.cluster.local:2379",
             *([f"--user=root:{self.password}"] if self.password else []),
             *([f"--cacert={self.authority.certificate}"] if self.authority else []), *words],
            capture_output=True, text=True, timeout=60, check=False)

    def must(self, *words, pod=None):
        def outputs():
            done = self.stele(*words, pod=pod)
            return [done.stdout] if done.returncode == 0 else []
        return eventually(outputs, lambda: self.stele(*words, pod=pod).stderr, 90, 1)[0]

    def keys(self, pod=None):
        return set(self.must("get", "--prefix", "", "--keys-only", pod=pod).split())

    def settle(self, size):
        def is_settled():
            state = json.loads(self.kubectl("get", "statefulset/store-etcd", "--output=json"))
            status = state["status"]
            counts = {status.get(each) for each in ("replicas", "readyReplicas", "updatedReplicas")}
            return (status.get("observedGeneration") == state["metadata"]["generation"] and
                    counts == {size} and
                    re.findall(r"(\w+)\.svc\S*:2380", self.stele("member", "list").stdout) ==
                    [self.namespace] * size)

        eventually(is_settled, lambda: self.kubectl("get", "pods,pvc") + self.kubectl(
            "logs", "--selector=app.kubernetes.io/instance=store", "--prefix"), PATIENCE_S, 2)

    def stop_pods(self):
        self.kubectl("delete", "statefulset/store-etcd", "--cascade=foreground")


class KubeletTest(unittest.TestCase):
    def release(self, namespace):
        self.addCleanup(run, "kubectl", "delete", "namespace", namespace, "--wait=false")
        return Release(namespace)

    def refused(self, text):
        return self.assertRaisesRegex(AssertionError, "execution error.*" + text)

    def test_kubeadm_runs_the_image(self):
        self.assertIn("ready to serve client requests",
                      run("kubectl", "--namespace=kube-system", "logs", "etcd-worker"))
        self.assertTrue(pathlib.Path("/var/lib/etcd/member/boot").exists())
        run("kubectl", "get", "--raw=/readyz/etcd")

    def test_life_under_writes(self):
        store = self.release("life")
        store.install("replicaCount=3", tree=SCRATCH / "released")
        store.settle(3)
        with Repeater(lambda i: store.stele("put", str(i), "x").returncode == 0, 0.5) as writes:
            store.upgrade("replicaCount=4")
            store.settle(4)
            store.must("cluster", "finalize")
            store.upgrade("replicaCount=3")
            store.settle(3)
            store.add_volume(0)
            store.kubectl("delete", "pvc/data-store-etcd-0", "pod/store-etcd-0")
            store.settle(3)
            store.helm("rollback", "store")
            store.settle(4)
            store.kubectl("delete", "pods", "--all")
            store.settle(4)
        self.expect_writes(store, writes, 4)

    def test_rendered_life_under_writes(self):
        store = self.release("rendered")
        for name in "one", "two":
            store.kubectl("create", "secret", "generic", name,
                          f"--from-literal=etcd-root-password={name}")

        def sync(size, tree=SOURCE):
            store.apply(f"replicaCount={size}", f"auth.rbac.existingSecret={store.password}",
                        tree=tree)
            store.settle(size)

        sync(3, SCRATCH / "released")
        with Repeater(lambda i: store.stele("put", str(i), "x").returncode == 0, 0.5) as writes:
            sync(3)
            sync(4)
            store.password = "two"  # so the pod that stays restarts while the others leave
            sync(1)
            sync(3)
            store.add_volume(0)
            store.kubectl("delete", "pvc/data-store-etcd-0", "pod/store-etcd-0")
            store.settle(3)
            store.kubectl("delete", "pods", "--all")
            store.settle(3)
        self.expect_writes(store, writes, 3)
        store.password = "one"
        self.assertIn("authentication failed", store.stele("get", "0").stderr)

    def test_a_second_rendering_keeps_the_generated_password(self):
        store = self.release("generated")
        store.apply()
        store.password = store.secret()
        with self.assertRaisesRegex(AssertionError, "field is immutable"):
            store.apply()
        store.apply("auth.rbac.existingSecret=store-etcd")
        store.settle(1)
        self.assertEqual(store.secret(), store.password)
        store.kubectl("delete", "secret", "store-etcd")
        store.kubectl("create", "secret", "generic", "store-etcd",
                      "--from-literal=etcd-root-password=recreated")
        store.password = "recreated"
        eventually(lambda: store.stele("get", "0").returncode == 0, limit=240, pause=2)

    def expect_writes(self, store, writes, size):
        acknowledged = {str(i) for i, is_ok in enumerate(writes.results) if is_ok}
        self.assertGreater(len(acknowledged), 10)
        for pod in range(size):
            self.assertEqual(acknowledged - store.keys(pod), set())
        print(f"{len(acknowledged)} of {len(writes.results)} writes acknowledged, none lost")

    def test_changed_values(self):
        store = self.release("values")
        authority = Authority(SCRATCH, "authority")
        pair = authority.issue("pods", "pods", names=",".join(
            f"DNS:{host}.values.svc.cluster.local"
            for host in ("store-etcd", "*.store-etcd-headless")))
        store.kubectl("create", "secret", "generic", "tls", f"--from-file=key.pem={pair.key}",
                      f"--from-file=cert.pem={pair.certificate}",
                      f"--from-file={authority.certificate}")
        store.install()
        store.settle(1)
        store.must("put", "kept", "x")
        store.upgrade("auth.rbac.rootPassword=two")
        self.assertIn("authentication failed", store.stele("get", "kept").stderr)
        store.helm("rollback", "store")
        self.assertEqual(store.keys(), {"kept"})
        self.assertEqual(store.secret(), "one")

        store.kubectl("create", "secret", "generic", "own", "--from-literal=etcd-root-password=3\n")
        store.upgrade("replicaCount=2", "auth.rbac.existingSecret=own",
                      "auth.client.secureTransport=true", "auth.client.existingSecret=tls")
        store.password, store.authority = "3", authority
        store.settle(2)

        peers = ("auth.peer.secureTransport=true,auth.peer.existingSecret=tls,"
                 "auth.peer.caFilename=ca.crt")
        for values, text in [(peers, "all must stop"), ("persistence.size=9Gi", "Expand"),
                             ("persistence.enabled=false", "empty"),
                             ("fullnameOverride=other", "empty"), ("nameOverride=other", "empty")]:
            with self.refused(text):
                store.upgrade(values)
        store.stop_pods()
        store.upgrade(peers)
        store.settle(2)

        store.upgrade("auth.rbac.create=false")
        store.password = None
        store.settle(2)
        self.assertEqual(store.keys(), {"kept"})
        store.upgrade("auth.rbac.create=true")
        store.password = "3"
        store.settle(2)
        self.assertIn("Status: true", store.must("auth", "status"))

    def test_copies_and_restores(self):
        store, copy = self.release("original"), self.release("copy")
        store.install("replicaCount=3")
        store.settle(3)
        store.must("put", "kept", "x")
        forward = NODE.spawn("kubectl", "--namespace=original", "port-forward", "pod/store-etcd-0",
                             "12379:2379")
        eventually(lambda: succeeds(BIN / "stele", "--endpoints=127.0.0.1:12379", "--user=root:one",
                                    "snapshot", "save", SCRATCH / "saved"), pause=1)
        forward.terminate()
        store.stop_pods()
        for source, target in zip(store.volumes, copy.volumes, strict=True):
            run("cp", "--archive", "--no-target-directory", source, target)
        store.upgrade("logLevel=info")
        copy.install("replicaCount=3")
        for each in store, copy:
            each.settle(3)
            each.must("put", each.namespace, "x")
        for each in store, copy:
            self.assertEqual(each.keys(), {"kept", each.namespace})

        store.helm("uninstall", "store")
        store.kubectl("create", "secret", "generic", "saved", f"--from-file={SCRATCH}/saved")
        restore = ("restore.from=/mnt/saved", "extraVolumes[0].name=saved",
                   "extraVolumes[0].secret.secretName=saved", "extraVolumeMounts[0].name=saved",
                   "extraVolumeMounts[0].mountPath=/mnt")
        with self.refused("belongs to the existing volumes"):
            store.install("auth.rbac.rootPassword=other")
        with self.refused("earlier cluster") as refusal:
            store.install(*restore)
        run(*re.search(r"kubectl [-\w ]+", str(refusal.exception))[0].split())
        for ordinal in range(3):
            store.add_volume(ordinal)
        store.install(*restore)
        store.settle(1)
        self.assertIn("compacted", store.stele("get", "kept", "--rev=1000").stderr)
        store.must("put", "later", "x")
        store.upgrade("logLevel=warn")
        store.settle(1)
        with self.refused("another point"):
            store.upgrade("restore.from=/mnt/other")
        store.upgrade("replicaCount=3", "restore.from=")
        store.settle(3)
        self.assertEqual(store.keys(2), {"kept", "later"})
        store.helm("rollback", "store")
        store.settle(1)
        self.assertEqual(store.keys(), {"kept", "later"})
        store.kubectl("delete", "statefulset/store-etcd", "--cascade=orphan")
        with self.refused("later upgrade"):
            store.upgrade("restore.from=", "auth.rbac.existingSecret=saved")


def prepare_and_run(build, arguments):
    require_root()
    if not own_cgroups():
        print("skipped: needs cgroup v1")
        return 77
    with tempfile.TemporaryDirectory(prefix="stele-node-") as name:
        scratch = pathlib.Path(name)
        run(SOURCE / "tools/release/make_tarball", build, scratch)
        run(SOURCE / "tools/release/make_image", *scratch.glob("*.tar.gz"))
        run("git", "-C", SOURCE, "archive", "--prefix=released/", f"--output={scratch}/old.tar",
            RELEASED, "contrib")
        run("tar", "-xf", scratch / "old.tar", "-C", scratch)
        with child_cgroups(scratch.name):
            return run_isolated("--inside", scratch, build / "bin", *arguments)


if __name__ == "__main__":
    if sys.argv[1] != "--inside":
        sys.exit(prepare_and_run(pathlib.Path(sys.argv[1]).resolve(), sys.argv[2:]))
    SCRATCH, BIN = map(pathlib.Path, sys.argv[2:4])
    NODE = Node(SCRATCH, SOURCE / "build")
    (ARCHIVE,) = SCRATCH.glob("*.oci.tar")
    NODE.start(ARCHIVE, "localhost/stele:" + ARCHIVE.name.split("-")[1])
    NODE.add_image("localhost/stele:0.7.0", [SOURCE / f"build/long/release-{RELEASED}" / each
                                             for each in ("steled", "stele")])
    unittest.main(argv=[sys.argv[0], "-v", *sys.argv[4:]])
