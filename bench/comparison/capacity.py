"""How many Kubernetes nodes a server carries, and what a given number of them costs."""

import functools
import os
import pathlib
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from .certificates import make_certificates
from .load import LoadFailed
from .member import Cluster

WRITE_P99_MAX_US = 100_000
WATCH_DELAY_MAX_US = 1_000_000
GROWTH = 1.6
NODES_MIN = 100
QUOTA_FLAG = f"--quota-backend-bytes={8 << 30}"
Record = dict[str, Any]


def is_carried(run: Record) -> bool:
    return ("error" not in run and run["errors"] == 0 and run["p99_us"] < WRITE_P99_MAX_US
            and run["watch_max_us"] < WATCH_DELAY_MAX_US)


def largest(carries: Callable[[int], bool], first: int, runs_max: int, precision: float) -> int:
    """The largest node count that was seen to be carried, or 0."""
    low, high, nodes = 0, 0, first
    for _ in range(runs_max):
        if carries(nodes):
            low = nodes
        else:
            high = nodes
        if low and high and high <= low * precision:
            break
        if low and high:
            nodes = int(round((low * high) ** 0.5, -2))
        else:
            nodes = int(round(low * GROWTH if low else high / GROWTH, -2))
        if nodes < NODES_MIN or nodes in (low, high):
            break
    return low


def written_bytes(pids: list[int]) -> int:
    total = 0
    for pid in pids:
        with open(f"/proc/{pid}/io", encoding="ascii") as counters:
            total += sum(int(line.split()[1]) for line in counters
                         if line.startswith("write_bytes"))
    return total


def device_bytes(path: str) -> int:
    """What was written to the block device under `path`, or 0 if it has none."""
    device = os.stat(path).st_dev
    counters = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    return 512 * int(counters.read_text().split()[6]) if counters.exists() else 0


def run_nodes(generator: Any, work_dir: str, server: pathlib.Path, members: int, seconds: int,
              nodes: int, flags: Sequence[str] = ()) -> Record:
    """One run on a new cluster. Disk writes include those of the objects that exist beforehand."""
    tls = make_certificates(work_dir, mutual=True)
    generator = generator.with_flags(tls.client_flags())
    arguments = ["nodes", f"--nodes={nodes}", f"--duration={seconds}s", *flags]
    cluster: Any = Cluster(  # type: ignore[no-untyped-call]
        server, work_dir, generator.answers, members, tls=tls, flags=[QUOTA_FLAG])
    with cluster:
        before = written_bytes(cluster.pids)
        device_before = device_bytes(work_dir)
        try:
            result = generator.run(cluster.endpoints, arguments, seconds + 600, cluster.pids)
        except LoadFailed as error:
            return {"x": nodes, "error": str(error)}
        return {**generator.figures(result), "x": nodes, "cpu_s": result["server_cpu_s"],
                "generator_cpu_s": result["own_cpu_s"],
                "thread_us": {name: round(each) for name, each
                              in result["thread_cpu_us_per_operation"].items() if each >= 1},
                "elapsed_s": result["elapsed_s"],
                "watch_p99_us": result["operations"]["watch"]["p99_us"],
                "watch_max_us": result["operations"]["watch"]["max_us"],
                "written_bytes": written_bytes(cluster.pids) - before,
                "device_bytes": device_bytes(work_dir) - device_before,
                "peak_rss_bytes": cluster.memory_bytes("VmHWM")}


def measure(setting: Any, server: Any, members: int) -> Iterator[tuple[str, Record]]:
    scale = setting.scale
    first = scale.capacity_nodes if members == 1 else scale.capacity_nodes * 2 // 5
    run = functools.cache(functools.partial(
        run_nodes, setting.generator, setting.work_dir, server.binary, members, scale.capacity_s))
    yield "nodes-cost", run(first)
    tried: list[int] = []

    def carries(nodes: int) -> bool:
        tried.append(nodes)
        return is_carried(run(nodes))

    carried = largest(carries, first, scale.capacity_runs, 1.15)
    for nodes in sorted(set(tried) - {first}):
        yield "nodes-search", run(nodes)
    yield "nodes-carried", {"nodes": carried}
