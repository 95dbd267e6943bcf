"""Stops one thread of a child process while its other threads run."""

import contextlib
import ctypes
import os

_PTRACE = ctypes.CDLL(None, use_errno=True).ptrace
_PTRACE.argtypes = [ctypes.c_long, ctypes.c_long, ctypes.c_void_p, ctypes.c_void_p]
_SEIZE, _INTERRUPT, _DETACH, _WAIT_ALL = 0x4206, 0x4207, 17, 0x40000000


def _trace(request, thread):
    if _PTRACE(request, thread, None, None) != 0:
        raise OSError(ctypes.get_errno(), f"ptrace {request:#x} of {thread}")


@contextlib.contextmanager
def stopped_thread(thread):
    _trace(_SEIZE, thread)
    _trace(_INTERRUPT, thread)
    os.waitpid(thread, _WAIT_ALL)
    try:
        yield
    finally:
        _trace(_DETACH, thread)
