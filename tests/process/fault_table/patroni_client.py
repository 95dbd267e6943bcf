"""The calls of Patroni's primaries, through Patroni's own client and without PostgreSQL.

clients.py describes the arguments and lines. The first line of input starts the loops."""

import itertools
import logging
import os
import sys
import threading
import time

from patroni.dcs.etcd3 import Etcd3
from patroni.exceptions import DCSError

DEFAULTS = {"ttl": 30, "loop_wait": 10, "retry_timeout": 10}
# The fault begins after 2 s. One primary meets it at once, and one when the members have reacted.
PHASES_S = (2.5, 9.5)


def become_primary(scope, endpoints, home):
    store = Etcd3({**DEFAULTS, "scope": scope, "name": "primary", "hosts": endpoints})
    store.get_cluster()
    store._client.set_base_uri(f"http://{home}")
    assert store.attempt_to_acquire_leader()
    return store


def reason_to_demote(store, wal_position):
    """One cycle of a primary."""
    try:
        if not store.get_cluster(True).leader:
            return "the leader key has expired"
        if not store.update_leader(wal_position):
            return "the leader key was not renewed"
    except DCSError as error:
        return repr(error)
    store.touch_member({"xlog_location": wal_position})
    return None


def lead(scope, store, phase_s):
    due = time.monotonic() + phase_s
    for wal_position in itertools.count(1):
        if reason := reason_to_demote(store, wal_position):
            os.write(1, f"demoted {scope} {reason}\n".encode())
            return
        due = max(due, time.monotonic())
        time.sleep(max(0, due - time.monotonic()))
        due += store.loop_wait


def main():
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(threadName)s %(message)s")
    threading.excepthook = lambda error: (sys.excepthook(*error[:3]), os._exit(1))
    loops = []
    for (number, home), phase_s in itertools.product(enumerate(sys.argv[2:]), PHASES_S):
        scope = f"{number}-at-{phase_s}"
        store = become_primary(scope, sys.argv[1], home)
        loops.append(threading.Thread(target=lead, name=scope, args=(scope, store, phase_s)))
    print("ready", flush=True)
    input()
    for loop in loops:
        loop.start()
    sys.stdin.read()


if __name__ == "__main__":
    main()
