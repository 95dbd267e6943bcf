"""One Kubernetes node, made by kubeadm, whose control plane stores its data in Stele's image.

Use it only under isolation.run_isolated, which ends its processes and mounts. It needs cgroup v1.
"""

import contextlib
import ctypes
import hashlib
import json
import os
import pathlib
import platform
import re
import socket
import subprocess
import tarfile

from waiting import eventually

ADDRESS = "10.79.0.1"
CGROUPS = pathlib.Path("/sys/fs/cgroup")
CLONE_NEWCGROUP, CLONE_NEWUTS = 0x02000000, 0x04000000
KUBECONFIG = "/etc/kubernetes/admin.conf"
STORE_TAG = "3.7.1-stele"
# The kubelet would write these to the kernel. It gets files that have them already.
TUNABLES = {"kernel/keys/root_maxbytes": 25_000_000, "kernel/keys/root_maxkeys": 1_000_000,
            "kernel/panic": 10, "kernel/panic_on_oops": 1, "vm/overcommit_memory": 1,
            "vm/panic_on_oom": 0}


def run(*words, stdin=None):
    done = subprocess.run(list(map(str, words)), input=stdin, capture_output=True, text=True,
                          timeout=600, check=False)
    assert done.returncode == 0, (words, done.stdout[-2000:], done.stderr[-2000:])
    return done.stdout


def succeeds(*words):
    return subprocess.run(words, capture_output=True, timeout=60, check=False).returncode == 0


def create(*objects):
    run("kubectl", "create", "--filename=-",
        stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}))


def own_cgroups():
    """This process's directory in each hierarchy that containers need, by its controllers."""
    needed = {"cpu", "cpuacct", "cpuset", "devices", "freezer", "memory", "pids"}
    rows = (line.split(":", 2) for line in pathlib.Path("/proc/self/cgroup").read_text().split())
    return {names: CGROUPS / names / path[1:] for _, names, path in rows
            if needed & set(names.split(","))}


def is_removed(cgroup):
    with contextlib.suppress(OSError):
        for directory, _, _ in os.walk(cgroup, topdown=False):
            os.rmdir(directory)
    return not cgroup.exists()


@contextlib.contextmanager
def child_cgroups(name):
    """For the process outside: cgroups below its own, in which a Node of that name stays."""
    children = [parent / name for parent in own_cgroups().values()]
    try:
        for child in children:
            child.mkdir(exist_ok=True)
            for inherited in *child.glob("cpuset.cpus"), *child.glob("cpuset.mems"):
                inherited.write_text((child.parent / inherited.name).read_text())
        yield
    finally:
        for child in children:
            eventually(lambda each=child: is_removed(each), f"{child} still has processes", 60, 0.2)


class Node:
    def __init__(self, scratch, build, name="worker", address=ADDRESS):
        self.scratch, self.build = scratch, build
        self.name, self.address = name, address
        self.daemons = []
        self.volumes = 0
        folders = ["long/node/bin", "long/containerd/root/usr/bin", "engine/root/usr/sbin"]
        os.environ.clear()
        os.environ.update(
            PATH=":".join([*(str(build / each) for each in folders), "/usr/sbin:/usr/bin"]),
            HOME=str(scratch), TMPDIR=str(scratch), KUBECONFIG=KUBECONFIG,
            CONTAINERD_NAMESPACE="k8s.io")

    def start(self, archive, image):
        self.confine()
        self.start_runtime()
        run("ctr", "images", "import", archive)
        run("ctr", "images", "tag", image, f"localhost/etcd:{STORE_TAG}")
        self.start_control_plane()
        self.start_services()

    def write(self, path, text):
        path = self.scratch / path
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def spawn(self, *words):
        with open(self.scratch / f"{words[0]}.log", "wb") as log:
            self.daemons.append(subprocess.Popen(words, stdout=log, stderr=log))
        return self.daemons[-1]

    def confine(self):
        """Afterwards, only the scratch directory and the node's own cgroups can be changed."""
        hierarchies = own_cgroups()
        for parent in hierarchies.values():
            (parent / self.scratch.name / "cgroup.procs").write_text("0")
        assert ctypes.CDLL(None).unshare(CLONE_NEWCGROUP | CLONE_NEWUTS) == 0
        socket.sethostname(self.name)
        run("mount", "--bind", self.scratch, self.scratch)
        run("umount", "--lazy", "/sys")
        run("mount", "--types=sysfs", "--read-only", "none", "/sys")
        run("mount", "--types=tmpfs", "none", CGROUPS)
        for names in hierarchies:
            run("mount", "--mkdir", "--types=cgroup", f"--options={names}", "none", CGROUPS / names)
        for folder in "fs", "kernel", "vm":
            run("mount", "--bind", "--read-only", f"/proc/sys/{folder}", f"/proc/sys/{folder}")
        for name, value in TUNABLES.items():
            run("mount", "--bind", self.write(name, str(value)), f"/proc/sys/{name}")
        self.write("etc/hosts", f"127.0.0.1 localhost\n{self.address} {self.name}\n")
        self.write("etc/resolv.conf", f"nameserver {self.address}\n")
        self.write("etc/machine-id", "1" * 32)
        run("cp", "--archive", "/etc/passwd", "/etc/group", "/etc/alternatives",
            self.scratch / "etc")
        for folder in "etc", "var/lib", "var/log":
            (self.scratch / folder).mkdir(parents=True, exist_ok=True)
            run("mount", "--bind", self.scratch / folder, f"/{folder}")
        run("mount", "--options=remount,bind,ro", "/")
        run("mount", "--make-rshared", "/")

    def start_runtime(self):
        hardware = f"02:00:00:00:79:{int(self.address.split('.')[-1]):02x}"
        run("ip", "-batch", "-", stdin=f"link add pods up address {hardware} type bridge\n"
            f"address add {self.address}/16 dev pods\nroute add default dev pods\n")
        self.write("/etc/cni/net.d/pods.conf", json.dumps({
            "cniVersion": "0.4.0", "name": "pods", "type": "bridge", "bridge": "pods",
            "isDefaultGateway": True, "ipam": {"type": "host-local", "subnet": "10.79.0.0/16"}}))
        self.write("/etc/containerd/config.toml", f"""version = 2
            [plugins."io.containerd.grpc.v1.cri"]
            cni.bin_dir = "{self.build}/long/containerd/root/usr/lib/cni"
            disable_apparmor = true
            restrict_oom_score_adj = true
            sandbox_image = "localhost/pause:1"
            """)
        self.spawn("containerd")
        eventually(lambda: succeeds("ctr", "version"), "containerd does not answer", pause=0.5)
        self.add_image("localhost/pause:1", [self.build / "engine/root/usr/bin/catatonit"],
                       ["catatonit", "-P"])

    def add_image(self, name, programs, command=()):
        """An image of these programs or libraries, and the libraries that they load."""
        layer, archive = self.scratch / "layer", self.scratch / "image.tar"
        linked = subprocess.run(["ldd", *programs], capture_output=True, text=True, check=False)
        # The image has no ld.so.cache, so the loader searches only its default directories.
        libraries = {f"lib/{name}": path for name, path
                     in re.findall(r"^\t([^/\s]+) => (/\S+)", linked.stdout, re.M)}
        libraries |= {str(path): path for path in pathlib.Path("/").glob("lib*/ld-linux*")}
        with tarfile.open(layer, "w", dereference=True) as files:
            for program in programs:
                files.add(program, program if ".so" in program.name else f"bin/{program.name}")
            for place, library in libraries.items():
                files.add(library, place)
        self.write("settings", json.dumps({
            "os": "linux", "architecture": {"x86_64": "amd64"}.get(platform.machine(), "arm64"),
            "config": {"Env": ["PATH=/bin"], "Cmd": command}, "rootfs": {
                "type": "layers",
                "diff_ids": ["sha256:" + hashlib.sha256(layer.read_bytes()).hexdigest()]}}))
        self.write("manifest.json",
                   json.dumps([{"RepoTags": [name], "Config": "settings", "Layers": ["layer"]}]))
        run("tar", "-cf", archive, "-C", self.scratch, "manifest.json", "settings", "layer")
        run("ctr", "images", "import", archive)

    def start_control_plane(self):
        version = re.match(r"v[\d.]+", run("kubeadm", "version", "--output=short"))[0]
        for name in "kube-apiserver", "kube-controller-manager", "kube-scheduler":
            self.add_image(f"localhost/{name}:{version}", [self.build / "long/node/bin" / name])
        alone = {"name": "leader-elect", "value": "false"}
        plugins = {"name": "flex-volume-plugin-dir", "value": "/run/volume-plugins"}
        documents = [
            {"apiVersion": "kubeadm.k8s.io/v1beta4", "kind": "InitConfiguration",
             "localAPIEndpoint": {"advertiseAddress": ADDRESS}, "nodeRegistration": {"taints": []}},
            {"apiVersion": "kubeadm.k8s.io/v1beta4", "kind": "ClusterConfiguration",
             "imageRepository": "localhost", "kubernetesVersion": version,
             "etcd": {"local": {"imageRepository": "localhost", "imageTag": STORE_TAG}},
             "controllerManager": {"extraArgs": [alone, plugins]},
             "scheduler": {"extraArgs": [alone]}},
            {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
             "cgroupDriver": "cgroupfs", "cgroupsPerQOS": False, "clusterDNS": [ADDRESS],
             "enforceNodeAllocatable": ["none"], "evictionHard": {"nodefs.available": "0%"},
             "failSwapOn": False, "imageGCHighThresholdPercent": 100, "oomScoreAdj": 0,
             "volumePluginDir": plugins["value"]}]
        settings = self.write("kubeadm.yaml", "\n---\n".join(map(json.dumps, documents)))
        kubeadm = self.spawn("kubeadm", "init", f"--config={settings}",
                             "--skip-phases=preflight,kubelet-finalize,addon")
        # There is no service manager that kubeadm could ask to start the kubelet.
        log = self.scratch / "kubeadm.log"
        eventually(lambda: "[wait-control-plane]" in log.read_text(), log.read_text, 120, 0.5)
        self.spawn("kubelet", "--config=/var/lib/kubelet/config.yaml", f"--node-ip={ADDRESS}",
                   "--kubeconfig=/etc/kubernetes/kubelet.conf")
        assert kubeadm.wait(600) == 0, log.read_text() + run("tail", self.scratch / "kubelet.log")

    def start_services(self):
        corefile = self.write("Corefile", f""". {{
            kubernetes cluster.local in-addr.arpa {{
                kubeconfig {KUBECONFIG} {run("kubectl", "config", "current-context")}
            }}
        }}""")
        self.spawn("coredns", f"-conf={corefile}")
        untouched = "max-per-core", "tcp-timeout-close-wait", "tcp-timeout-established"
        self.spawn("kube-proxy", f"--kubeconfig={KUBECONFIG}", "--oom-score-adj=0",
                   *(f"--conntrack-{each}=0" for each in untouched))
        run("kubectl", "wait", "--for=condition=Ready", "--timeout=3m", "node/worker")

    def add_volume(self, namespace, claim):
        """Returns the empty directory that the next claim of this name gets."""
        self.volumes += 1
        directory = self.scratch / f"volume-{self.volumes}"
        directory.mkdir()
        here = {"key": "kubernetes.io/hostname", "operator": "In", "values": ["worker"]}
        create({"apiVersion": "v1", "kind": "PersistentVolume",
                "metadata": {"name": directory.name},
                "spec": {"accessModes": ["ReadWriteOnce"], "capacity": {"storage": "8Gi"},
                         "claimRef": {"namespace": namespace, "name": claim},
                         "local": {"path": str(directory)}, "nodeAffinity": {"required": {
                             "nodeSelectorTerms": [{"matchExpressions": [here]}]}}}})
        return directory
