#!/usr/bin/env python3
"""What steled tells the service manager that started it, and that a thread that hangs is noticed.

    service_manager_test.py --server PATH
"""

import argparse
import os
import pathlib
import shutil
import subprocess
import tempfile
import time

from etcdctl_cluster import PATIENCE_S, dying_with_parent, free_ports
from notify_socket import NotifySocket
from stopped_thread import stopped_thread

WATCHDOG_S = 1.0


def start(binary, directory, manager, initial_cluster=None):
    client, peer = (f"http://127.0.0.1:{port}" for port in free_ports(2))
    command = [binary, "--name=m0", f"--data-dir={directory}/data",
               f"--listen-client-urls={client}", f"--advertise-client-urls={client}",
               f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}",
               f"--initial-cluster=m0={peer}{initial_cluster or ''}"]
    environment = dict(os.environ, NOTIFY_SOCKET=manager.path,
                       WATCHDOG_USEC=str(int(WATCHDOG_S * 1e6)))
    with open(directory / "log", "wb") as log:
        return subprocess.Popen(
            dying_with_parent(command), stdout=log, stderr=log, stdin=subprocess.DEVNULL,
            env=environment)


def thread_named(pid, name):
    for thread in pathlib.Path(f"/proc/{pid}/task").iterdir():
        if (thread / "comm").read_text().strip() == name:
            return int(thread.name)
    raise AssertionError(f"steled has no thread {name!r}")


def check_signs_of_life(manager, pid):
    """They come in time, end with any of the rooms' threads, and come again with it."""
    for room in "raft", "apply":
        for _ in range(3):
            assert "WATCHDOG=1" in manager.messages(WATCHDOG_S), "no sign of life"
        with stopped_thread(thread_named(pid, room)):
            # One question may have been answered before.
            signs = list(manager.messages(2 * WATCHDOG_S)).count("WATCHDOG=1")
        assert signs <= 1, f"{signs} signs of life while {room} hangs"
        manager.await_message("WATCHDOG=1")


def test_a_member_that_serves(binary, directory):
    manager = NotifySocket(directory / "notify")
    process = start(binary, directory, manager)
    manager.await_message("READY=1")
    manager.await_message("STATUS=leader in term ")
    check_signs_of_life(manager, process.pid)
    process.terminate()
    manager.await_message("STOPPING=1")
    process.wait(timeout=PATIENCE_S)


def test_a_member_that_finds_no_leader(binary, directory):
    """It lives, and whoever started it is not kept waiting longer than it said."""
    manager = NotifySocket(directory / "notify")
    process = start(binary, directory, manager,
                    f",m1=http://127.0.0.1:{free_ports(1)[0]}")
    seen = manager.await_message("WATCHDOG=1") + list(manager.messages(2 * WATCHDOG_S))
    assert "WATCHDOG=1" in seen[-3:], seen
    assert not [text for text in seen if text.startswith(("READY", "EXTEND"))], seen
    process.terminate()
    process.wait(timeout=PATIENCE_S)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--server", required=True)
    binary = parser.parse_args().server
    for test in test_a_member_that_serves, test_a_member_that_finds_no_leader:
        directory = pathlib.Path(tempfile.mkdtemp(prefix="stele-service-"))
        test(binary, directory)
        shutil.rmtree(directory)
        print(f"{test.__name__}: ok")


if __name__ == "__main__":
    main()
