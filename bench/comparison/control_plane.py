"""Two Kubernetes API servers and a controller manager on loopback, for one measurement."""

import contextlib
import dataclasses
import json
import pathlib
import subprocess
import time
from collections.abc import Callable, Iterator

from .certificates import Certificates
from .kube_api import Api, KubernetesFailed, wait_until

PROGRAMS = ("kube-apiserver", "kube-controller-manager")
# With the default of 20, the run would mostly measure idle members.
CONTROLLER_REQUESTS_PER_S = 100


@dataclasses.dataclass(frozen=True)
class Plan:
    programs: pathlib.Path  # the directory of PROGRAMS
    directory: pathlib.Path  # for logs and configuration
    tls: Certificates
    endpoints: list[str]  # of the members
    ports: list[int]  # one for each API server
    start_seconds_max: float
    in_child: Callable[[], None]  # runs in each process before its program


@contextlib.contextmanager
def control_plane(plan: Plan) -> Iterator[list[Api]]:
    """Yields a client for each API server once pods can be created."""
    deadline = time.monotonic() + plan.start_seconds_max
    with contextlib.ExitStack() as stack:
        def start(name: str, command: list[str], api: Api, ready_path: str) -> None:
            log = plan.directory / f"{name}.log"
            process = stack.enter_context(_running(command, log, plan))

            def is_ready() -> bool:
                if process.poll() is not None:
                    tail = log.read_text(encoding="utf-8", errors="replace")[-2000:]
                    raise KubernetesFailed(f"{name} exited; is it Kubernetes 1.34? Log:\n{tail}")
                return api.has(ready_path)

            wait_until(name, is_ready, deadline)

        apis = [stack.enter_context(contextlib.closing(Api(port, plan.tls))) for port in plan.ports]
        for api in apis:
            start(f"kube-apiserver-{api.port}", _api_server(plan, api.port), api, "/readyz")
        start("kube-controller-manager", _controller_manager(plan), apis[0],
              "/api/v1/namespaces/default/serviceaccounts/default")
        yield apis


@contextlib.contextmanager
def _running(command: list[str], log: pathlib.Path,
             plan: Plan) -> Iterator[subprocess.Popen[bytes]]:
    with log.open("wb") as output:
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                                   start_new_session=True, preexec_fn=plan.in_child)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


def _api_server(plan: Plan, port: int) -> list[str]:
    tls = plan.tls
    return [
        str(plan.programs / "kube-apiserver"),
        f"--secure-port={port}", "--bind-address=127.0.0.1",
        # The other reconcilers reject a loopback address.
        "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
        f"--tls-cert-file={tls.cert}", f"--tls-private-key-file={tls.key}",
        f"--client-ca-file={tls.authority}", "--authorization-mode=RBAC",
        "--etcd-servers=" + ",".join(f"https://{endpoint}" for endpoint in plan.endpoints),
        f"--etcd-cafile={tls.authority}", f"--etcd-certfile={tls.cert}",
        f"--etcd-keyfile={tls.key}", "--service-cluster-ip-range=10.96.0.0/16",
        f"--service-account-key-file={tls.cert}", f"--service-account-signing-key-file={tls.key}",
        "--service-account-issuer=https://kubernetes.default.svc",
    ]


def _controller_manager(plan: Plan) -> list[str]:
    tls = plan.tls
    server = {"server": f"https://127.0.0.1:{plan.ports[0]}",
              "certificate-authority": str(tls.authority)}
    user = {"client-certificate": str(tls.cert), "client-key": str(tls.key)}
    kubeconfig = plan.directory / "kubeconfig.json"
    kubeconfig.write_text(json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "bench",
        "contexts": [{"name": "bench", "context": {"cluster": "bench", "user": "bench"}}],
        "clusters": [{"name": "bench", "cluster": server}],
        "users": [{"name": "bench", "user": user}],
    }), encoding="utf-8")
    return [
        str(plan.programs / "kube-controller-manager"), f"--kubeconfig={kubeconfig}",
        "--secure-port=0", f"--flex-volume-plugin-dir={plan.directory / 'plugins'}",
        f"--kube-api-qps={CONTROLLER_REQUESTS_PER_S}",
        f"--kube-api-burst={CONTROLLER_REQUESTS_PER_S}",
        # The nodes send no heartbeats, so this controller would mark their pods as not ready.
        "--controllers=*,-node-lifecycle-controller",
    ]
