"""Turns the records of rounds into the rows of the report."""

import math
import statistics

from verdict import worse_measures

COLUMNS = {"go": "Go failed", "grpc-js": "grpc-js failed", "stele": "`stele` failed",
           "demotions": "Patroni demoted", "ended_watches": "watches ended",
           "broken_watches": "ended or late", "write_gap_s": "no write, s",
           "lost_leases": "live lease lost", "dead_lease_s": "dead lease, s",
           "return_s": "return, s"}


def rounds_of(cell, records):
    return [(record["etcd"], record["stele"]) for record in records if record["cell"] == cell]


def median(runs, measure):
    value = statistics.median(math.inf if run[measure] is None else run[measure] for run in runs)
    return "never" if value == math.inf else f"{round(value, 1):g}"


def rows(cells, records):
    yield ["etcd / Stele", "rounds", *COLUMNS.values(), "verdict"]
    for cell in cells:
        if rounds := rounds_of(cell, records):
            worse = worse_measures(rounds)
            figures = [("{} / **{}**" if measure in worse else "{} / {}").format(
                *(median(runs, measure) for runs in zip(*rounds))) for measure in COLUMNS]
            yield [cell, str(len(rounds)), *figures, "**worse**" if worse else "passes"]
