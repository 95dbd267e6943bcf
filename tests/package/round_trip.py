"""The check that every way of installing must pass: a put, a watch and a get."""

import contextlib
import json
import os
import signal
import subprocess
import threading

from etcdctl_cluster import PATIENCE_S, dying_with_parent


def run(*words, timeout=600, **options):
    """Returns what the command prints on standard output. It must succeed."""
    done = subprocess.run(list(map(str, words)), text=True, capture_output=True, timeout=timeout,
                          stdin=subprocess.DEVNULL, check=False, **options)
    assert done.returncode == 0, f"{words}: {done.returncode}\n{done.stdout}\n{done.stderr}"
    return done.stdout


@contextlib.contextmanager
def started(*words, **options):
    """Runs the command for the length of the block, and then kills it with its children."""
    with subprocess.Popen(dying_with_parent(map(str, words)), stdin=subprocess.DEVNULL, text=True,
                          start_new_session=True, **options) as process:
        try:
            yield process
        finally:
            kill(process)


def kill(process):
    if process.poll() is None:
        os.killpg(process.pid, signal.SIGKILL)


def check_round_trip(*client, **options):
    """`client` is the command that starts stele or etcdctl. Leaves `installed` set to `second`."""
    first = json.loads(run(*client, "put", "installed", "first", "-w", "json", **options))
    with started(*client, "watch", "installed", f"--rev={first['header']['revision']}",
                 stdout=subprocess.PIPE, **options) as watch:
        timeout = threading.Timer(4 * PATIENCE_S, kill, [watch])
        timeout.start()
        try:
            events = [watch.stdout.readline() for _ in range(3)]
            run(*client, "put", "installed", "second", **options)
            events += [watch.stdout.readline() for _ in range(3)]
        finally:
            timeout.cancel()
    assert "".join(events) == "PUT\ninstalled\nfirst\nPUT\ninstalled\nsecond\n", events
    check_kept(*client, **options)


def check_kept(*client, **options):
    value = run(*client, "get", "installed", **options)
    assert value == "installed\nsecond\n", value
