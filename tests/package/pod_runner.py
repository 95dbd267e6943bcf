"""A kube-apiserver, and with podman what its controllers and a kubelet would do for the chart."""

import base64
import collections
import json
import os
import re
import shutil
import ssl
import subprocess
import threading
import time
import urllib.error
import urllib.request

from fleet_lab import wait_until
from round_trip import run

PODS_MAX = 5
TOKEN = "test-token"


def address_of(ordinal):
    return f"10.78.0.{10 + ordinal}"


class ApiServer:
    """Stores its objects in a steled of its own."""

    url = "https://127.0.0.1:6443"

    def __init__(self, directory, steled, kube_apiserver):
        directory.mkdir()
        (directory / "tokens").write_text(f"{TOKEN},admin,admin,system:masters\n")
        run("openssl", "genrsa", "-out", directory / "accounts.key", "2048")
        commands = [[steled, "--disk-reserve-bytes=0"], [
            kube_apiserver, "--etcd-servers=http://127.0.0.1:2379", "--cert-dir=.",
            "--token-auth-file=tokens", "--bind-address=127.0.0.1", "--advertise-address=10.78.0.1",
            "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/24",
            "--service-account-issuer=test", "--service-account-key-file=accounts.key",
            "--service-account-signing-key-file=accounts.key"]]
        with open(directory / "log", "wb") as log:
            self.processes = [subprocess.Popen(command, cwd=directory, stdout=log, stderr=log)
                              for command in commands]
        wait_until("kube-apiserver serves", self.is_ready, 120)
        self.kubeconfig = directory / "kubeconfig"
        self.kubeconfig.touch(0o600)
        self.kubeconfig.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {
                "server": self.url, "certificate-authority": str(directory / "apiserver.crt"),
                "tls-server-name": "kubernetes"}}],
            "users": [{"name": "test", "user": {"token": TOKEN}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))

    def is_ready(self):
        try:
            return self.call("/api/v1/namespaces/default") is not None
        except OSError:
            return False

    def call(self, path, method="GET", body=None):
        """None if the object does not exist."""
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        request = urllib.request.Request(
            self.url + path, body and json.dumps(body).encode(), method=method,
            headers={"Authorization": f"Bearer {TOKEN}", "Content-Type": kind})
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                             urllib.request.HTTPSHandler(context=context))
        try:
            with opener.open(request, timeout=60) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            if error.code == 404:
                return None
            raise OSError(error.read().decode()) from error

    def stop(self):
        for process in self.processes:
            process.kill()
            process.wait()


class PodRunner(threading.Thread):
    """Runs the pods of one StatefulSet and the jobs of its namespace, and restarts pods that exit.
    Hold `lock` to change containers or volumes behind its back."""

    def __init__(self, api, namespace, name, directory, podman_flags):
        super().__init__(daemon=True)
        self.api = api
        self.namespace = namespace
        self.set_name = name
        self.directory = directory
        self.podman_flags = podman_flags
        self.lock = threading.Lock()
        self.ending = threading.Event()
        self.starts = []  # the ordinal of each pod that was started
        self.job_outputs = []
        self.job_runs = collections.Counter()

    def get(self, kind, name=""):
        group = {"statefulsets": "apis/apps/v1", "jobs": "apis/batch/v1"}.get(kind, "api/v1")
        return self.api.call(f"/{group}/namespaces/{self.namespace}/{kind}/{name}")

    def pod(self, ordinal):
        return f"{self.set_name}-{ordinal}"

    def host(self, ordinal):
        return f"{self.pod(ordinal)}.{self.set_name}-headless.{self.namespace}.svc.cluster.local"

    def volume(self, ordinal):
        path = self.directory / f"data-{self.pod(ordinal)}"
        if not path.exists():
            path.mkdir(parents=True)
            os.chown(path, 0, 1001)
            path.chmod(0o2775)
        return path

    def delete_pod(self, ordinal, with_volume=False):
        run("podman", "rm", "--force", "--ignore", "--time=30", self.pod(ordinal))
        if with_volume:
            shutil.rmtree(self.volume(ordinal))

    def secret(self, name, key):
        return base64.b64decode(self.get("secrets", name)["data"][key]).decode()

    def value_of(self, variable, pod_name):
        source = variable.get("valueFrom", {})
        if reference := source.get("configMapKeyRef"):
            return self.get("configmaps", reference["name"])["data"][reference["key"]]
        if reference := source.get("secretKeyRef"):
            return self.secret(reference["name"], reference["key"])
        return pod_name if "fieldRef" in source else variable["value"]

    def secret_volume(self, source):
        path = self.directory / f"secret-{source['secretName']}"
        path.mkdir(parents=True, exist_ok=True)
        keys = self.get("secrets", source["secretName"])["data"]
        for item in source.get("items", [{"key": key, "path": key} for key in keys]):
            if not (path / item["path"]).exists():
                (path / item["path"]).write_text(self.secret(source["secretName"], item["key"]))
        return path

    def network_flags(self, ordinal=None):
        flags = [*self.podman_flags, "--network=pods", "--pull=never", "--dns=127.0.0.1"]
        flags += [f"--add-host={self.host(i)}:{address_of(i)}" for i in range(PODS_MAX)]
        # The same MAC address each time, because the neighbours remember it.
        if ordinal is None:
            return [*flags, "--ip=10.78.0.9", "--mac-address=02:00:00:00:00:09"]
        return [*flags, f"--name={self.pod(ordinal)}", f"--ip={address_of(ordinal)}",
                f"--mac-address=02:00:00:00:00:1{ordinal}"]

    def run_words(self, pod, ordinal=None, kind="containers"):
        [container] = pod[kind]
        is_member = ordinal is not None and kind == "containers"
        variables = {each["name"]: self.value_of(each, self.pod(ordinal))
                     for each in container.get("env", [])}
        volumes = {each["name"]: self.secret_volume(each["secret"])
                   for each in pod.get("volumes", []) if "secret" in each}
        empty = {each["name"] for each in pod.get("volumes", [])
                 if {"emptyDir", "configMap"} & set(each)}
        user = "{runAsUser}:{runAsGroup}".format(**container["securityContext"])
        return [
            "podman", "run", *self.network_flags(ordinal), f"--user={user}", "--cap-drop=ALL",
            "--detach" if is_member else "--rm", "--read-only", "--read-only-tmpfs=false",
            *(f"--env={name}={value}" for name, value in variables.items()),
            *(f"--tmpfs={each['mountPath']}" if each["name"] in empty else
              f"--volume={volumes.get(each['name']) or self.volume(ordinal)}:{each['mountPath']}"
              for each in container.get("volumeMounts", [])), container["image"],
            *(re.sub(r"\$\((\w+)\)", lambda match: variables[match[1]], word)
              for word in container["command"])]

    def run_job(self, job):
        done = subprocess.run(self.run_words(job["spec"]["template"]["spec"]), text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=200,
                              check=False)
        self.job_outputs.append(done.stdout)
        self.job_runs[job["metadata"]["uid"]] += 1
        if done.returncode and self.job_runs[job["metadata"]["uid"]] <= job["spec"]["backoffLimit"]:
            return
        now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        kinds = ("FailureTarget", "Failed") if done.returncode else ("SuccessCriteriaMet",
                                                                     "Complete")
        status = {"startTime": now,
                  "conditions": [{"type": kind, "status": "True"} for kind in kinds],
                  **({"failed": 1} if done.returncode else {"succeeded": 1, "completionTime": now})}
        name = job["metadata"]["name"]
        self.api.call(f"/apis/batch/v1/namespaces/{self.namespace}/jobs/{name}/status", "PATCH",
                      {"status": status})

    def reconcile(self):
        jobs = self.get("jobs")["items"]
        self.reconcile_pods()
        for job in jobs:
            if not job["status"]:
                self.run_job(job)

    def reconcile_pods(self):
        stateful_set = self.get("statefulsets", self.set_name)
        if stateful_set is None:
            return
        spec = stateful_set["spec"]
        running = run("podman", "ps", "--format={{.Names}}").split()
        for ordinal in range(PODS_MAX):
            is_wanted = ordinal < spec["replicas"]
            if is_wanted == (self.pod(ordinal) in running):
                continue
            self.delete_pod(ordinal)
            if is_wanted:
                if "initContainers" in spec["template"]["spec"]:
                    run(*self.run_words(spec["template"]["spec"], ordinal, "initContainers"))
                run(*self.run_words(spec["template"]["spec"], ordinal))
                self.starts.append(ordinal)

    def run(self):
        while not self.ending.wait(0.5):
            with self.lock:
                self.reconcile()

    def stop(self):
        self.ending.set()
        self.join()
