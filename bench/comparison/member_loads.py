"""A light, steady load on each member of a cluster, and what its clients see."""

import contextlib
from collections.abc import Callable, Iterator
from typing import Any

from .standalone import Record

RATES = {"put": 51, "range": 46}  # each member adds 1, so that no two loads keep a fixed phase
FIGURES = ("ok", "errors", "errors_by_kind", "p50_us", "p99_us", "max_us")


def measure(generator: Any, endpoints: list[str], seconds: int,
            meanwhile: Callable[[], None] = lambda: None) -> list[Record]:
    """One record for each endpoint."""
    with contextlib.ExitStack() as stack:
        loads = [{kind: stack.enter_context(generator.start(
            [endpoint],
            [kind, "--clients=1000", f"--rate={rate + index}", f"--duration={seconds}s"]))
            for kind, rate in RATES.items()} for index, endpoint in enumerate(endpoints)]
        meanwhile()
        seen = [{kind: {name: value
                        for name, value in generator.figures(load.result(seconds + 60)).items()
                        if name in FIGURES}
                 for kind, load in by_kind.items()} for by_kind in loads]
    return seen


def table_rows(records: list[Record]) -> Iterator[list[str]]:
    yield ["case", "server", "clients of", "put p50, ms", "p99", "failed", "read p50, ms", "p99",
           "failed", "new terms"]
    for record in records:
        row = [record["case"], record["server"], record["role"]]
        for seen in (record[kind] for kind in RATES):
            row += [f"{seen[q] / 1000:,.1f}" if seen["ok"] else "-" for q in ("p50_us", "p99_us")]
            row.append(f"{seen['errors']} of {seen['ok'] + seen['errors']}")
        yield [*row, str(record["new_terms"])]
