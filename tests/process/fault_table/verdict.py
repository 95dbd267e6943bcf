"""Decides whether Stele is worse than etcd beyond noise."""

import math
from collections.abc import Mapping, Sequence

REQUESTS = ("go", "grpc-js", "stele")  # how many failed
VICTIMS = ("demotions", "broken_watches", "lost_leases")
TIMES = ("write_gap_s", "dead_lease_s", "return_s")  # None if it never happened
MEASURES = (*REQUESTS, *VICTIMS, *TIMES)
DECIDING_ROUNDS = 2  # of at most three
LATE_EVENT_S = 10
# The losses that Stele takes on purpose. The report shows them, and performance.md has the reasons.
CHOSEN_LOSSES = {"pause:all": {"dead_lease_s"},
                 "nearly-full-disk:all": {*REQUESTS, "write_gap_s"}}

Figures = Mapping[str, float | None]
Rounds = Sequence[tuple[Figures, Figures]]  # etcd's and Stele's


def is_worse(measure: str, etcd: float | None, stele: float | None) -> bool:
    if etcd is None or stele is None:
        return etcd is not None
    if measure in REQUESTS:
        # Two standard deviations of the difference between two Poisson counts.
        return stele - etcd > 2 * math.sqrt(stele + etcd)
    if measure in TIMES:
        # An election timeout is random within a second, and a probe can wait for another.
        return stele - etcd > 2 + etcd / 10
    return stele > etcd


def _losses(rounds: Rounds, measure: str) -> int:
    return sum(is_worse(measure, etcd[measure], stele[measure]) for etcd, stele in rounds)


def worse_measures(rounds: Rounds) -> list[str]:
    return [measure for measure in MEASURES if 2 * _losses(rounds, measure) > len(rounds)]


def is_failed(cell: str, rounds: Rounds) -> bool:
    return not set(worse_measures(rounds)) <= CHOSEN_LOSSES.get(cell, set())


def is_decided(rounds: Rounds) -> bool:
    """A first round without a loss decides. Otherwise, two rounds must agree on each measure."""
    if len(rounds) == 1:
        return not worse_measures(rounds)
    losses = (_losses(rounds, measure) for measure in MEASURES)
    return all(max(lost, len(rounds) - lost) >= DECIDING_ROUNDS for lost in losses)


def late_watches(arrivals: Mapping[str, Mapping[int, float]], end: float) -> set[str]:
    """Those that lacked an event long after another watch had it.

    `arrivals` has, for each watch, the time at which each revision came."""
    return {watch for watch, own in arrivals.items() for other in arrivals.values()
            if any(own.get(revision, end) - at > LATE_EVENT_S for revision, at in other.items())}
