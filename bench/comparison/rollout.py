"""Rolls out a Deployment, and stands in for the scheduler and the kubelets of its pods."""

import concurrent.futures
import datetime
import hashlib
import sys
import time

from .kube_api import Api, Json, KubernetesFailed, wait_until

DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
PODS = "/api/v1/namespaces/default/pods"
NAME = "web"
IMAGE = "registry.invalid/web:1"  # never pulled
NODES = 15
KUBELET_THREADS = 4
PROGRESS_EVERY_PODS = 250


def create_nodes(api: Api) -> None:
    """Without them, the controller manager would delete the pods as orphans."""
    for number in range(NODES):
        api.call("POST", "/api/v1/nodes", {"metadata": {"name": f"node-{number}"}})


def roll_out(apis: list[Api], pods: int, seconds_max: float) -> int:
    """Waits until the Deployment reports all pods as ready. Returns the writes to the store."""
    deadline = time.monotonic() + seconds_max
    created = apis[0].call("POST", DEPLOYMENTS, _deployment(pods))
    _start_pods(apis, pods, deadline)

    def read() -> Json:
        return apis[0].call("GET", f"{DEPLOYMENTS}/{NAME}")

    wait_until("all pods to be ready",
               lambda: bool(read()["status"].get("readyReplicas") == pods), deadline)
    return int(read()["metadata"]["resourceVersion"]) - int(created["metadata"]["resourceVersion"])


def _start_pods(apis: list[Api], pods: int, deadline: float) -> None:
    started: dict[str, concurrent.futures.Future[None]] = {}
    pool = concurrent.futures.ThreadPoolExecutor(KUBELET_THREADS)
    try:
        while len(started) < pods:
            if time.monotonic() > deadline:
                raise KubernetesFailed(f"{len(started)} of {pods} pods exist; raise --timeout")
            for event in apis[-1].watch(f"{PODS}?fieldSelector=spec.nodeName%3D"):
                name = event["object"]["metadata"].get("name")
                if event["type"] != "ADDED" or name in started:
                    continue
                number = len(started)
                started[name] = pool.submit(_start_pod, apis[number % len(apis)], name, number)
                if len(started) == pods:
                    break
        for future in started.values():
            future.result(max(0, deadline - time.monotonic()))
    except TimeoutError as error:
        raise KubernetesFailed("timed out starting the pods; raise --timeout") from error
    finally:
        pool.shutdown(cancel_futures=True)


def _start_pod(api: Api, name: str, number: int) -> None:
    api.call("POST", f"{PODS}/{name}/binding", {
        "metadata": {"name": name}, "target": {"kind": "Node", "name": f"node-{number % NODES}"}})
    for running in (False, True):
        api.call("PATCH", f"{PODS}/{name}/status", {"status": _status(name, number, running)})
    if (number + 1) % PROGRESS_EVERY_PODS == 0:
        print(f"  {number + 1} pods are running", file=sys.stderr, flush=True)


def _status(name: str, number: int, running: bool) -> Json:
    """What a kubelet reports when it has accepted a pod, and when the container runs."""
    now = datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")
    conditions = {"Initialized": True, "PodReadyToStartContainers": running,
                  "ContainersReady": running, "Ready": running}
    container: Json = {"name": NAME, "image": IMAGE, "imageID": "", "restartCount": 0,
                       "ready": running, "started": running,
                       "state": {"waiting": {"reason": "ContainerCreating"}}}
    status: Json = {
        "phase": "Running" if running else "Pending", "startTime": now,
        "hostIP": f"10.0.0.{1 + number % NODES}", "containerStatuses": [container],
        "conditions": [{"type": kind, "status": str(holds), "lastTransitionTime": now}
                       for kind, holds in conditions.items()],
    }
    if running:
        status["podIP"] = f"10.244.{number // 250 % 256}.{1 + number % 250}"
        container.update(state={"running": {"startedAt": now}},
                         imageID=f"{IMAGE}@sha256:{_digest(IMAGE)}",
                         containerID=f"containerd://{_digest(name)}")
    return status


def _deployment(pods: int) -> Json:
    labels = {"app": NAME}
    container = {
        "name": NAME, "image": IMAGE, "ports": [{"name": "http", "containerPort": 8080}],
        "env": [{"name": f"SETTING_{i}", "value": _digest(str(i))[:24]} for i in range(8)],
        "resources": {"requests": {"cpu": "100m", "memory": "128Mi"}},
        "readinessProbe": {"httpGet": {"path": "/ready", "port": "http"}},
    }
    template = {"metadata": {"labels": labels}, "spec": {"containers": [container]}}
    return {"metadata": {"name": NAME},
            "spec": {"replicas": pods, "selector": {"matchLabels": labels}, "template": template}}


def _digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()
