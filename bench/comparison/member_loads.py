"""A light, steady load on each member of a cluster, and what its clients see."""

import contextlib
import statistics
from collections.abc import Callable, Iterator
from typing import Any

from .standalone import Record, rounds_by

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


def median_ms(rounds: list[Record], kind: str, figure: str) -> float | None:
    """None if all requests failed."""
    seen = [record[kind][figure] / 1000 for record in rounds if record[kind]["ok"]]
    return statistics.median(seen) if seen else None


def table_rows(records: list[Record]) -> Iterator[list[str]]:
    """Latencies are medians of the rounds, and counts are their sums."""
    yield ["case", "server", "clients of", "rounds", "put p50, ms", "p99", "failed",
           "read p50, ms", "p99", "failed", "new terms"]
    for names, rounds in rounds_by(records, "case", "server", "role").items():
        row = [*names, str(len(rounds))]
        for kind in RATES:
            medians = (median_ms(rounds, kind, figure) for figure in ("p50_us", "p99_us"))
            row += ["-" if each is None else f"{each:,.1f}" for each in medians]
            ok, errors = (sum(each[kind][count] for each in rounds) for count in ("ok", "errors"))
            row.append(f"{errors} of {ok + errors}")
        yield [*row, str(sum(each["new_terms"] for each in rounds))]
