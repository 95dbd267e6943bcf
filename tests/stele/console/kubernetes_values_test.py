"""Objects that a real kube-apiserver has written, in the terminal and in Chromium.

usage: --server STELED. Ends with 77 without Kubernetes's programs or Chromium.
"""

import datetime
import json
import re
import shutil
import subprocess
import sys

import yaml
from browser import missing_programs
from browser_case import BrowserCase
from console_case import PATIENCE_S, b64, main
from etcdctl_cluster import dying_with_parent, free_ports

KEY = "/registry/deployments/default/web"
DEPLOYMENT = {
    "apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"},
    "spec": {"replicas": 3, "selector": {"matchLabels": {"app": "web"}}, "template": {
        "metadata": {"labels": {"app": "web"}},
        "spec": {"volumes": [{"name": "site", "configMap": {"name": "site"}}], "containers": [{
            "name": "web", "image": "nginx:1.26", "ports": [{"containerPort": 80}],
            "env": [{"name": "GREETING", "value": "こんにちは"},
                    {"name": "DB_PASSWORD", "value": "hunter2"}],
            "resources": {"limits": {"memory": "64Mi"}},
            "readinessProbe": {"httpGet": {"path": "/", "port": 80}}}]}}}}
SECRET = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "db"},
          "stringData": {"dsn": "hunter2"}}


def lines_with(marks, diff):
    return [line for line in diff.splitlines()
            if line.startswith(marks) and not line.startswith(("+++", "---"))]


class KubernetesValuesTest(BrowserCase):
    def setUp(self):
        super().setUp()
        key, tokens = self.directory / "key.pem", self.directory / "tokens.csv"
        subprocess.run(["openssl", "genrsa", "-out", key, "2048"], check=True, capture_output=True)
        tokens.write_text('test-token,admin,1,"system:masters"\n')
        self.api_port = free_ports(1)[0]
        server = subprocess.Popen(
            dying_with_parent(
                ["kube-apiserver", "--bind-address=127.0.0.1", f"--secure-port={self.api_port}",
                 "--advertise-address=192.0.2.1", f"--cert-dir={self.directory}/certificates",
                 f"--etcd-servers=http://{self.cluster[0].address}", f"--token-auth-file={tokens}",
                 "--service-cluster-ip-range=10.78.0.0/16", "--authorization-mode=RBAC",
                 f"--service-account-key-file={key}", f"--service-account-signing-key-file={key}",
                 "--service-account-issuer=test"]),
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)
        for _ in range(10 * int(PATIENCE_S)):
            if self.kubectl("get", "namespace", "default", check=False):
                break
            self.assertRaises(subprocess.TimeoutExpired, server.wait, 1)

    def kubectl(self, *words, given=None, check=True):
        return subprocess.run(
            ["kubectl", "--kubeconfig=/dev/null", f"--server=https://127.0.0.1:{self.api_port}",
             "--insecure-skip-tls-verify", "--token=test-token",
             f"--cache-dir={self.directory}/cache", *words], input=given, text=True,
            capture_output=True, check=check, timeout=6 * PATIENCE_S).stdout

    def assert_has(self, shown, expected, path=""):
        """`shown` may have more fields, because protobuf also stores those that are zero."""
        if isinstance(expected, dict):
            for name, value in expected.items():
                if value is not None and name not in ("resourceVersion", "managedFields"):
                    self.assertIn(name, shown, path)
                    self.assert_has(shown[name], value, f"{path}.{name}")
        elif isinstance(expected, list):
            for item, other in zip(shown, expected, strict=True):
                self.assert_has(item, other, path)
        elif isinstance(shown, datetime.datetime):
            self.assertEqual(f"{shown:%FT%TZ}", expected, path)
        else:
            self.assertEqual(shown, expected, path)

    def test_a_changed_image_is_one_line(self):
        for each in (DEPLOYMENT, SECRET):
            self.kubectl("apply", "-f", "-", given=json.dumps(each))
        self.kubectl("set", "image", "deployment/web", "web=nginx:1.27")
        expected = ["-        image: nginx:1.26", "+        image: nginx:1.27"]
        last_change = ["history", KEY, "--diff", "--limit=1", "--show-secrets"]
        self.assertEqual(lines_with(("-", "+"), self.stele(*last_change, "--decode")), expected)
        self.assertIn("bytes in hex", self.stele(*last_change))
        everything = self.stele("diff", "--prefix", "/registry/", "--from", 1, "--decode",
                                "--show-secrets")
        self.assertNotIn("bytes in hex", everything)
        self.assertNotRegex(self.stele("get", "--prefix", "/registry/", "--decode"),
                            "hunter2|aHVudGVyMg")
        by_number = {diff.split("/")[0] for diff in everything.split("+++ /registry/")
                     if re.search(r"\n\+ *\d+:", diff)}
        # Their version v1 is newer than the definitions, which are those of Kubernetes 1.32.
        self.assertLessEqual(by_number, {"ipaddresses", "servicecidrs"})

        page = self.browser
        self.visit(f"keys?key={KEY}")
        page.wait_for(".value", "image: nginx:1.27")
        page.wait_for(".change", "update")
        self.assertEqual(page.texts(".change:first-of-type :is(.removed, .added)"), expected)
        self.snap("kubernetes")
        shown = self.api("key", key=b64(KEY), shows_secrets=True)["yaml"]
        served = self.kubectl("get", "deployment/web", "-o", "json")
        self.assert_has(yaml.safe_load(shown), json.loads(served))
        self.go("keys?key=/registry/secrets/default/db")
        page.wait_for(".value", 'dsn: "********"')
        page.wait_for(".change", "create")
        self.assertNotRegex(page.texts("body")[0], "hunter2|aHVudGVyMg")
        self.snap("kubernetes-secret")
        page.click("#secrets")
        page.wait_for(".value", "dsn: hunter2")


if __name__ == "__main__":
    missing = [name for name in ("kube-apiserver", "kubectl") if shutil.which(name) is None]
    if missing := missing + missing_programs():
        print(f"Skipped: no {' and no '.join(missing)}; see ./dev test --long")
        sys.exit(77)
    main()
