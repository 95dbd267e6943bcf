"""`stele migrate kubeadm` stops a member that the kubelet has left running without its manifest.

usage: orphaned_pod_test.py --server STELED
"""

import os
import pathlib
import subprocess
import sys
import unittest

from members import MembersTest

# Gives the command an /etc/kubernetes of the test's own, and leaves the machine's alone.
WITH_OWN_ETC = ('mount -t overlay overlay -o "lowerdir=/etc,upperdir=$PWD/etc,workdir=$PWD/work" '
                '/etc && exec "$@"')
POD = """metadata: {{name: {name}}}
spec:
  containers:
  - command: [{name}, --data-dir={data}, --trusted-ca-file={data}/ca.crt,
              --peer-cert-file={data}/peer.crt, --peer-key-file={data}/peer.key]
    volumeMounts: [{{name: data, mountPath: {data}}}]
  volumes: [{{name: data, hostPath: {{path: {data}}}}}]
"""


class OrphanedPodTest(MembersTest):
    def test_the_command_stops_it(self):
        (member,) = self.prepare(1)
        data, files = self.root / "data", self.root / "etc/kubernetes"
        for folder in data, files / "manifests", self.root / "work":
            folder.mkdir(parents=True)
        member.data_dir = data / "stele-beside-etcd"
        member.start().ready()
        for name, path in [("etcd", "manifests/etcd.yaml"), ("stele", "stele-move-stele.yaml"),
                           ("kube-apiserver", "manifests/kube-apiserver.yaml")]:
            (files / path).write_text(POD.format(name=name, data=data))
        done = subprocess.run(
            ["unshare", "--mount", "sh", "-c", WITH_OWN_ETC, "sh",
             pathlib.Path(self.server).with_name("stele"), "migrate", "kubeadm", "--back"],
            cwd=self.root, capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("The kubelet has not stopped Stele", done.stdout)
        member.wait_for_exit()
        self.assertTrue((data / "stele-after-going-back/member").is_dir())


if __name__ == "__main__":
    if os.geteuid() != 0 or os.path.exists("/etc/kubernetes"):
        print("skipped: needs root on a machine that is no Kubernetes node")
        sys.exit(77)
    MembersTest.server = os.path.abspath(sys.argv[2])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
