"""The container image under podman: by itself, as kubeadm runs it, and in the files of contrib/.

usage: image_test.py BUILD_DIR|OCI_ARCHIVE [unittest arguments]
"""

import json
import os
import pathlib
import subprocess
import sys
import tarfile
import tempfile
import unittest
import urllib.request

import yaml

SOURCE = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(SOURCE / "tests/process/harness/python"), str(SOURCE / "tools/lab")]

from fleet_lab import CONTAINERS_CONF, ENGINE_ROOT, STORAGE_CONF, wait_until  # noqa: E402
from isolation import require_root, run_isolated  # noqa: E402
from round_trip import check_kept, check_round_trip, run  # noqa: E402
from tls_certificates import Authority  # noqa: E402

COMPOSE_ROOT = SOURCE / "build/long/compose/root"
PKI = "/etc/kubernetes/pki/etcd"
NODE = "127.0.0.9"
# The command and the probes in the static pod that kubeadm 1.34 writes.
KUBEADM_COMMAND = [
    "etcd", f"--advertise-client-urls=https://{NODE}:2379", f"--cert-file={PKI}/server.crt",
    "--client-cert-auth=true", "--data-dir=/var/lib/etcd",
    "--feature-gates=InitialCorruptCheck=true",
    f"--initial-advertise-peer-urls=https://{NODE}:2380",
    f"--initial-cluster=control-plane=https://{NODE}:2380", f"--key-file={PKI}/server.key",
    f"--listen-client-urls=https://127.0.0.1:2379,https://{NODE}:2379",
    "--listen-metrics-urls=http://127.0.0.1:2381", f"--listen-peer-urls=https://{NODE}:2380",
    "--name=control-plane", f"--peer-cert-file={PKI}/peer.crt", "--peer-client-cert-auth=true",
    f"--peer-key-file={PKI}/peer.key", f"--peer-trusted-ca-file={PKI}/ca.crt",
    "--snapshot-count=10000", f"--trusted-ca-file={PKI}/ca.crt",
    "--watch-progress-notify-interval=5s"]
KUBEADM_PROBES = ["/readyz", "/livez"]


def podman(*words):
    return run("podman", *words).strip()


def succeeds(*words):
    return subprocess.run(words, capture_output=True, timeout=120, check=False).returncode == 0


def probe(url):
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=15):
            return True
    except OSError:
        return False


def configure_podman():
    helpers = f'helper_binaries_dir = ["/usr/lib/podman", "{COMPOSE_ROOT}/usr/lib/podman"]'
    containers = CONTAINERS_CONF.replace("[engine]", f"[engine]\n{helpers}")
    os.environ["PATH"] = f"{ENGINE_ROOT}/usr/bin:/usr/sbin:/usr/bin:/sbin:/bin"
    for variable, text in [("CONTAINERS_CONF", containers),
                           ("CONTAINERS_STORAGE_CONF", STORAGE_CONF)]:
        (SCRATCH / variable).write_text(text.format(directory=SCRATCH, engine=ENGINE_ROOT))
        os.environ[variable] = str(SCRATCH / variable)


def remove_cgroups(name):
    cgroups = pathlib.Path("/sys/fs/cgroup")
    for top in [cgroups / name, *cgroups.glob(f"*/{name}")]:
        for directory, _, _ in os.walk(top, topdown=False):
            os.rmdir(directory)


class ImageTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        configure_podman()
        [cls.archive] = SCRATCH.glob("*.oci.tar")
        cls.image = f"localhost/stele:{cls.archive.name.split('-')[1]}"
        cls.cgroup = f"--cgroup-parent=/{SCRATCH.name}"
        podman("load", "--input", cls.archive)

    def tearDown(self):
        for name in podman("ps", "--all", "--format={{.Names}}").split():
            subprocess.run(["podman", "logs", "--names", "--tail=5", name], timeout=60, check=False)
        podman("rm", "--all", "--force", "--time=0")

    def start(self, name, *words):
        podman("run", "--detach", "--pull=never", f"--name={name}", self.cgroup, "--read-only",
               "--read-only-tmpfs=false", *words)

    def stop(self, name):
        """A server that ignored SIGTERM would be killed, and leave the exit code 137."""
        podman("stop", "--time=60", name)
        self.assertEqual(podman("inspect", "--format={{.State.ExitCode}}", name), "0")

    def client(self, name, *flags):
        """Waits until the member is healthy, and returns the command of its own etcdctl."""
        words = ["podman", "exec", name, "etcdctl", "--command-timeout=60s", *flags]
        wait_until(f"{name} is healthy", lambda: succeeds(*words, "endpoint", "health"))
        return words

    def test_archive(self):
        self.assertLessEqual(self.archive.stat().st_size, 40_000_000)
        run("sha256sum", "--check", "--strict", f"{self.archive.name}.sha256", cwd=SCRATCH)
        with tarfile.open(self.archive) as archive:
            self.assertIn("oci-layout", archive.getnames())

    def test_configuration_is_that_of_etcd(self):
        config = json.loads(podman("image", "inspect", self.image))[0]["Config"]
        self.assertEqual(config["Cmd"], ["/usr/local/bin/etcd"])
        self.assertNotIn("Entrypoint", config)
        self.assertEqual(config["WorkingDir"], "/var/lib/etcd")
        self.assertEqual(sorted(config["ExposedPorts"]), ["2379/tcp", "2380/tcp"])
        for name in "etcdctl", "etcdutl":
            self.assertRegex(podman("run", "--rm", "--network=none", self.cgroup, self.image,
                                    f"/usr/local/bin/{name}", "version"), f"^{name} version: 3")

    def test_default_command_as_any_user(self):
        self.start("alone", "--network=none", "--user=54321:54321", "--cap-drop=ALL",
                   "--volume=alone:/var/lib/etcd", self.image)
        check_round_trip(*self.client("alone"))
        self.stop("alone")
        podman("start", "alone")
        check_kept(*self.client("alone"))

    def test_kubeadm(self):
        authority = Authority(SCRATCH, "pki")
        for name in "server", "peer", "healthcheck-client":
            authority.issue(name, name, names=f"IP:127.0.0.1,IP:{NODE}")
        data = SCRATCH / "etcd"
        data.mkdir(mode=0o700)
        # "host" is this test's own network namespace.
        self.start("etcd", "--network=host", f"--volume={authority.directory}:{PKI}",
                   f"--volume={data}:/var/lib/etcd", self.image, *KUBEADM_COMMAND)
        tls = ["--endpoints=https://127.0.0.1:2379", f"--cacert={PKI}/ca.crt",
               f"--cert={PKI}/healthcheck-client.crt", f"--key={PKI}/healthcheck-client.key"]
        for path in KUBEADM_PROBES:
            wait_until(f"{path} answers", lambda: probe(f"http://127.0.0.1:2381{path}"))
        check_round_trip(*self.client("etcd", *tls))
        podman("exec", "etcd", "etcdctl", *tls, "snapshot", "save", "/var/lib/etcd/backup")
        podman("exec", "etcd", "etcdutl", "snapshot", "status", "/var/lib/etcd/backup")
        self.stop("etcd")
        podman("start", "etcd")
        check_kept(*self.client("etcd", *tls))

    def test_compose_file(self):
        def compose(*words):
            run(sys.executable, "-B", "-m", "podman_compose", f"--podman-run-args={self.cgroup}",
                "--file", SOURCE / "contrib/compose/compose.yaml", "--project-name=test", *words,
                env={**os.environ, "PYTHONPATH": f"{COMPOSE_ROOT}/usr/lib/python3/dist-packages"})

        compose("up", "--detach")
        check_round_trip(*self.client("test_m1_1"))
        self.client("test_m1_1", "--endpoints=m1:2379,m2:2379,m3:2379")
        for port in 2379, 22379, 32379:
            wait_until(f"port {port} answers", lambda: probe(f"http://127.0.0.1:{port}/health"))
        self.stop("test_m1_1")
        check_round_trip(*self.client("test_m2_1"))
        compose("down")
        compose("up", "--detach")
        check_kept(*self.client("test_m1_1"))

    def test_pods_of_the_stateful_set(self):
        """Does what a kubelet and the cluster's DNS would do with the manifest."""
        documents = yaml.safe_load_all((SOURCE / "contrib/kubernetes/statefulset.yaml").read_text())
        stateful_set = next(each for each in documents if each["kind"] == "StatefulSet")
        spec = stateful_set["spec"]
        pod = spec["template"]["spec"]
        [container] = pod["containers"]
        user = "{runAsUser}:{runAsGroup}".format(**pod["securityContext"])
        ports = {port["name"]: port["containerPort"] for port in container["ports"]}
        addresses = {f"{stateful_set['metadata']['name']}-{i}": f"10.78.0.{10 + i}"
                     for i in range(spec["replicas"])}
        podman("network", "create", "--subnet=10.78.0.0/24", "pods")
        for name, address in addresses.items():
            volume = SCRATCH / name
            volume.mkdir()
            os.chown(volume, 0, pod["securityContext"]["fsGroup"])
            volume.chmod(0o2775)
            self.start(name, "--network=pods", f"--ip={address}", f"--user={user}",
                       f"--network-alias={name}.{spec['serviceName']}", "--cap-drop=ALL",
                       f"--volume={volume}:{container['volumeMounts'][0]['mountPath']}",
                       container["image"],
                       *(word.replace("$(POD_NAME)", name) for word in container["command"]))
        for name, address in addresses.items():
            for kind in "startupProbe", "livenessProbe", "readinessProbe":
                request = container[kind]["httpGet"]
                url = f"http://{address}:{ports[request['port']]}{request['path']}"
                wait_until(f"{url} answers", lambda: probe(url))
        first, *others = addresses
        check_round_trip(*self.client(first))
        for name in others:
            check_kept(*self.client(name))


if __name__ == "__main__":
    if sys.argv[1] == "--inside":
        SCRATCH = pathlib.Path(sys.argv[2])
        unittest.main(argv=[sys.argv[0], "-v", *sys.argv[3:]])
    require_root()
    with tempfile.TemporaryDirectory(prefix="stele-image-") as scratch:
        if os.path.isfile(sys.argv[1]):
            run("cp", sys.argv[1], f"{sys.argv[1]}.sha256", scratch)
        else:
            run(SOURCE / "tools/release/make_tarball", sys.argv[1], scratch)
            run(SOURCE / "tools/release/make_image", *pathlib.Path(scratch).glob("*.tar.gz"))
        code = run_isolated("--inside", scratch, *sys.argv[2:])
        remove_cgroups(os.path.basename(scratch))
    sys.exit(code)
