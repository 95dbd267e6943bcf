"""Delays the fsync and fdatasync calls of a program, by a time that can change while it runs.

usage: slow_syncs.py DIRECTORY PROGRAM [ARGUMENT...]

The program keeps this process's ID, and the file DIRECTORY/ID holds its delay in seconds. A seccomp
filter passes only the syncs to a child process. That needs Linux 5.19 and no privileges, leaves
other calls at full speed, and also works for Go programs, which ignore preloaded libraries.
"""

import contextlib
import ctypes
import fcntl
import os
import pathlib
import select
import struct
import sys
import time
from typing import NamedTuple

SYSTEM_CALLS = {"x86_64": (317, 74, 75), "aarch64": (277, 82, 83)}  # seccomp, fsync, fdatasync
PR_SET_NO_NEW_PRIVS = 38
SET_MODE_FILTER = 1
NEW_LISTENER, WAIT_KILLABLE = 1 << 3, 1 << 5
LOAD, JUMP_IF_EQUAL, RETURN = 0x20, 0x15, 0x06
ALLOW, NOTIFY = 0x7fff0000, 0x7fc00000
RECEIVE, SEND = 0xc0502100, 0xc0182101
NOTIFICATION_BYTES = 80
CONTINUE = 1
RECHECK_S = 0.05
REPORT_BYTES = 1024


class Sync(NamedTuple):
    began: float
    id: bytes
    thread: str


def prefix(directory: str) -> list[str]:
    """The words that go before the program's command."""
    return [sys.executable, "-BS", __file__, str(directory)]


def set_delay(directory: str, pid: int, seconds: float, thread: str = "") -> None:
    """Also applies to the syncs that are waiting, so 0 releases a hung disk. With `thread`, only
    the threads with one of its names, separated by spaces, are delayed."""
    new = pathlib.Path(directory, f"{pid}.new")
    new.write_text(f"{seconds} {thread}")
    new.replace(new.with_suffix(""))


def waiting_threads(directory: str, pid: int) -> list[str]:
    """The names of the threads whose syncs are being delayed."""
    return pathlib.Path(directory, f"{pid}.waiting").read_text().split()


def _intercept_syncs() -> int:
    seccomp, fsync, fdatasync = SYSTEM_CALLS[os.uname().machine]
    steps = [(LOAD, 0, 0, 0), (JUMP_IF_EQUAL, 2, 0, fsync), (JUMP_IF_EQUAL, 1, 0, fdatasync),
             (RETURN, 0, 0, ALLOW), (RETURN, 0, 0, NOTIFY)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    libc = ctypes.CDLL(None, use_errno=True)
    libc.prctl(PR_SET_NO_NEW_PRIVS, *map(ctypes.c_ulong, (1, 0, 0, 0)))
    listener: int = libc.syscall(seccomp, SET_MODE_FILTER, NEW_LISTENER | WAIT_KILLABLE,
                                 struct.pack("HP", len(steps), ctypes.addressof(code)))
    if listener < 0:
        sys.exit(f"cannot delay syncs: seccomp: {os.strerror(ctypes.get_errno())}")
    return listener


def _delay_syncs(listener: int, program: int, delay_file: pathlib.Path, report: int) -> None:
    waiting: list[Sync] = []
    published: set[str] = set()
    timeout = None
    while program not in (ready := select.select([listener, program], [], [], timeout)[0]):
        try:
            seconds, *threads = delay_file.read_text().split()
        except FileNotFoundError:
            seconds, threads = "0", []
        if ready:
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it was interrupted
                notification = fcntl.ioctl(listener, RECEIVE, bytes(NOTIFICATION_BYTES))
                name = pathlib.Path(f"/proc/{struct.unpack_from('I', notification, 8)[0]}/comm")
                waiting.append(Sync(time.monotonic(), notification[:8], name.read_text().strip()))
        due = time.monotonic() - float(seconds)
        for sync in list(waiting):
            if sync.began <= due or (threads and sync.thread not in threads):
                waiting.remove(sync)
                with contextlib.suppress(FileNotFoundError):
                    fcntl.ioctl(listener, SEND, sync.id + struct.pack("qiI", 0, 0, CONTINUE))
        if (names := {sync.thread for sync in waiting}) != published:
            os.pwrite(report, " ".join(names).ljust(REPORT_BYTES).encode(), 0)
            published = names
        timeout = min(waiting[0].began - due, RECHECK_S) if waiting else None


def main() -> None:
    directory, *command = sys.argv[1:]
    pid = os.getpid()
    listener, program = _intercept_syncs(), os.pidfd_open(pid)
    # Created now and rewritten in place, because the child may outlive the test's directory.
    report = os.open(f"{directory}/{pid}.waiting", os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
    if os.fork() != 0:
        os.execvp(command[0], command)
    os.setsid()  # the program still syncs after a SIGTERM to its process group
    _delay_syncs(listener, program, pathlib.Path(directory, str(pid)), report)


if __name__ == "__main__":
    main()
