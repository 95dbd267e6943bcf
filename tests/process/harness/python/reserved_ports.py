"""Loopback ports that no other test will use. ../ports.cc follows the same scheme.

A process reserves a block of ports by binding an abstract Unix socket named after the block. The
kernel releases the name when the process ends. The ports lie below the range that the kernel uses
for outgoing connections, so a server's port stays free while the server is down.
"""

import random
import socket
import threading

LOWEST_PORT = 10000
BLOCK_SIZE = 32
BLOCKS = (32768 - LOWEST_PORT) // BLOCK_SIZE

_lock = threading.Lock()
_reservations = []
_unused = []


def _reserve_block():
    for block in random.SystemRandom().sample(range(BLOCKS), BLOCKS):
        first = LOWEST_PORT + block * BLOCK_SIZE
        reservation = socket.socket(socket.AF_UNIX)
        try:
            reservation.bind(f"\0stele-test-ports-{first}")
        except OSError:
            reservation.close()
            continue
        _reservations.append(reservation)
        return range(first, first + BLOCK_SIZE)
    raise RuntimeError("all blocks of test ports are reserved")


def _is_free(port):
    with socket.socket() as probe:
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


def free_ports(count):
    """Returns `count` free ports, none of which it has returned before."""
    ports = []
    with _lock:
        while len(ports) < count:
            if not _unused:
                _unused.extend(_reserve_block())
            port = _unused.pop(0)
            if _is_free(port):
                ports.append(port)
    return ports
