"""A real kube-apiserver on a member, without controllers or nodes."""

import http.client
import json
import ssl
import subprocess
import time

from etcdctl_cluster import PATIENCE_S, dying_with_parent, free_ports

TOKEN = "test-token"


class ApiServer:
    def __init__(self, directory, member, *flags, servers=None):
        servers = servers or f"http://{member.address}"
        directory.mkdir()
        key = directory / "key.pem"
        subprocess.run(["openssl", "genrsa", "-out", key, "2048"], check=True, capture_output=True)
        (directory / "tokens.csv").write_text(f'{TOKEN},admin,1,"system:masters"\n')
        (self.port,) = free_ports(1)
        self.log_path = directory / "log"
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen(
                dying_with_parent(
                    ["kube-apiserver", f"--secure-port={self.port}", "--bind-address=127.0.0.1",
                     "--advertise-address=192.0.2.1", "--endpoint-reconciler-type=none",
                     f"--cert-dir={directory}", f"--etcd-servers={servers}",
                     "--service-cluster-ip-range=10.78.0.0/16", "--authorization-mode=RBAC",
                     "--disable-admission-plugins=ServiceAccount",
                     f"--token-auth-file={directory}/tokens.csv",
                     f"--service-account-key-file={key}",
                     f"--service-account-signing-key-file={key}",
                     "--service-account-issuer=https://kubernetes.default.svc", *flags]),
                stdout=log, stderr=log, stdin=subprocess.DEVNULL)

    def await_ready(self):
        deadline = time.monotonic() + 6 * PATIENCE_S
        while not self.is_ready():
            assert self.process.poll() is None and time.monotonic() < deadline, \
                self.log_path.read_text()[-3000:]
            time.sleep(0.2)

    def is_ready(self):
        try:
            return self.call("GET", "/api/v1/namespaces/default")[0] == 200
        except (OSError, http.client.HTTPException):
            return False

    def call(self, method, path, body=None):
        """The status and the JSON of the response."""
        # The default context would load the system's CAs, which takes longer than the request.
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
        connection = http.client.HTTPSConnection("127.0.0.1", self.port, timeout=PATIENCE_S,
                                                 context=context)
        try:
            connection.request(method, path, body and json.dumps(body), {
                "Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"})
            response = connection.getresponse()
            return response.status, json.loads(response.read())
        finally:
            connection.close()

    def end(self):
        self.process.kill()
        self.process.wait()
