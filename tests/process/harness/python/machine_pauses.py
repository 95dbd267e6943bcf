"""Measures for how long the whole machine stands still.

A host that limits a virtual machine's CPU time stops it for the rest of each period in which it has
used its share, which happens only under load. A real-time thread waits for no other thread, so it
is late only in such pauses.
"""

import os
import statistics
import threading
import time

INTERVAL_S = 0.002


class MachinePauses:
    """A context manager. Without the right to real-time priority, it reports no pause."""

    def __init__(self):
        self._delays = []
        self._done = threading.Event()
        self._thread = threading.Thread(target=self._probe)

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._done.set()
        self._thread.join()

    def p99_us(self):
        """Of the delay that the pauses add to a request that arrives at any time."""
        if len(self._delays) < 2:
            return 0
        # The median is the cost of waking up, which is no pause.
        return (statistics.quantiles(self._delays, n=100)[-1]
                - statistics.median(self._delays)) * 1e6

    def _probe(self):
        try:
            os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))  # of this thread only
        except PermissionError:
            return
        due = time.monotonic()
        while not self._done.is_set():
            due += INTERVAL_S
            time.sleep(max(0, due - time.monotonic()))
            self._delays.append(time.monotonic() - due)
