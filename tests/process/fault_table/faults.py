"""The rows of the table. A fault is a generator that begins it, yields, and ends it."""

import contextlib
import functools
import os
import re
import shutil
import signal
import threading
from collections.abc import Callable
from typing import NamedTuple

import slow_syncs
from gateway_client import b64
from memory_cgroup import own_cgroup
from wire_client import WireClient

MIB = 1 << 20
CPU_QUOTA_US, CPU_PERIOD_US = 2000, 500_000
# Of the members, with the leader first.
ONE = {"follower": slice(-1, None), "leader": slice(1)}
ALL = {"all": slice(None)}


class Scene(NamedTuple):
    members: list
    hit: list
    network: object
    delays: str  # the directory of slow_syncs


def nothing(_):
    yield


def bad_links(scene, sent=True, received=True, **link):
    if sent:
        scene.network.set_one_way(scene.hit, scene.members, **link)
    if received:
        scene.network.set_one_way(scene.members, scene.hit, **link)
    yield
    scene.network.set(scene.hit, scene.members)


def lost_zone(scene):
    scene.network.set(scene.hit, [each for each in scene.members if each not in scene.hit], loss=1)
    for member in scene.hit:
        scene.network.unplug(member)
    yield
    scene.network.set(scene.hit, scene.members)
    for member in scene.hit:
        scene.network.plug_in(member)


def kill(scene):
    for member in scene.hit:
        member.end()
    yield


def pause(scene):
    for member in scene.hit:
        member.process.send_signal(signal.SIGSTOP)
    yield
    for member in scene.hit:
        member.process.send_signal(signal.SIGCONT)


def slow_disk(scene, seconds):
    for member in scene.hit:
        slow_syncs.set_delay(scene.delays, member.process.pid, seconds)
    yield
    for member in scene.hit:
        slow_syncs.set_delay(scene.delays, member.process.pid, 0)


def take_space(scene, leave):
    for disk in (member.data_dir.parent for member in scene.hit):
        with open(disk / "ballast", "ab") as file:
            while (excess := shutil.disk_usage(disk).free - leave) > 0:
                with contextlib.suppress(OSError):  # the member has taken some meanwhile
                    os.posix_fallocate(file.fileno(), file.seek(0, os.SEEK_END), min(excess, MIB))


def free_space(scene):
    for member in scene.hit:
        member.data_dir.with_name("ballast").unlink()


def nearly_full_disk(scene):
    take_space(scene, 20 * MIB)
    yield
    free_space(scene)


def full_disk(scene):
    """Like a runaway log, the ballast also takes the space that a member frees."""
    is_over = threading.Event()

    def grow():
        while not is_over.wait(1):
            take_space(scene, 0)
    take_space(scene, 0)
    thread = threading.Thread(target=grow, daemon=True)
    thread.start()
    yield
    is_over.set()
    thread.join()
    free_space(scene)


def starved_cpu(scene):
    parent, is_v1 = own_cgroup("cpu")
    limits = ({"cpu.cfs_period_us": CPU_PERIOD_US, "cpu.cfs_quota_us": CPU_QUOTA_US} if is_v1
              else {"cpu.max": f"{CPU_QUOTA_US} {CPU_PERIOD_US}"})
    with contextlib.ExitStack() as stack:
        for pid in (member.process.pid for member in scene.hit):
            group = parent / f"stele-test-{pid}"
            group.mkdir()
            stack.callback(group.rmdir)
            for name, value in {**limits, "cgroup.procs": pid}.items():
                (group / name).write_text(str(value))
            stack.callback((parent / "cgroup.procs").write_text, str(pid))
        yield


def leave_behind(scene):
    """Writes 10 MB in more entries than either server keeps for a follower."""
    scene.hit[0].stop()
    with contextlib.closing(WireClient(scene.members[0].address)) as client:
        for batch in range(65):
            for call in [client.start("KV", "Put", key=b"bulk/%d/%d" % (batch, i),
                                      value=os.urandom(100_000 if i == 0 else 540))
                         for i in range(100)]:
                call.result()


def narrow_link(scene):
    """The link stays slow, and the member is started like any that has exited."""
    scene.network.set(scene.hit, scene.members, bytes_per_s=400_000, delay_s=0.02)
    yield


def put_million_keys(scene):
    with contextlib.closing(WireClient(scene.members[0].address)) as client:
        for first in range(0, 1_000_000, 2000):
            client.txn(success=[{"request_put": {"key": b"bulk/%07d" % i, "value": b"value"}}
                                for i in range(first, first + 2000)])
    for member in scene.members:
        assert member.count("bulk") == 1_000_000


def large_delete(scene):
    scene.members[0].try_call("kv/deleterange", key=b64("bulk/"), range_end=b64("bulk0"))
    yield


class Fault(NamedTuple):
    act: Callable
    targets: dict = ONE | ALL
    seconds: int = 35  # longer than Patroni's lease
    members: int = 3
    flags: tuple = ()
    prepare: Callable = lambda scene: None
    has_happened: Callable = lambda scene: True
    delays_syncs: bool = False
    runs_alone: bool = False  # because it needs the CPUs


FAULTS = {
    "no-fault": Fault(nothing, ALL),
    "kill": Fault(kill),
    "pause": Fault(pause),
    "cut-off": Fault(functools.partial(bad_links, loss=1)),
    "cannot-send": Fault(functools.partial(bad_links, received=False, loss=1), ONE),
    "cannot-receive": Fault(functools.partial(bad_links, sent=False, loss=1), ONE),
    "wrong-mtu": Fault(functools.partial(bad_links, largest_packet=1400)),
    "lost-zone": Fault(lost_zone, {"follower": slice(-2, None), "leader": slice(2)}, members=5),
    "slow-snapshot": Fault(
        narrow_link, {"follower": ONE["follower"]}, seconds=0, flags=("--snapshot-count=100",),
        prepare=leave_behind,
        has_happened=lambda scene: re.search(r"receiving \w+ snapshot", scene.hit[0].log())),
    "slow-disk": Fault(functools.partial(slow_disk, seconds=1.5), delays_syncs=True),
    "hung-disk": Fault(functools.partial(slow_disk, seconds=3600), delays_syncs=True),
    "nearly-full-disk": Fault(nearly_full_disk),
    "full-disk": Fault(full_disk),
    "starved-cpu": Fault(starved_cpu),
    "large-delete": Fault(
        large_delete, ALL, seconds=0, flags=("--max-txn-ops=2000",), runs_alone=True,
        prepare=put_million_keys, has_happened=lambda scene: scene.hit[0].count("bulk") == 0),
}
CELLS = [f"{name}:{target}" for name, fault in FAULTS.items() for target in fault.targets]
