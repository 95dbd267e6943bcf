"""The table of how a list's time and memory grow with the number of objects."""

import statistics
from collections.abc import Iterator
from typing import Any

TIME_GROWTH_MAX = 12  # for ten times the objects
# The whole list is last, so that memory that it leaves allocated does not count for the others.
STEPS = {"pages": "list in pages", "stream": "streamed list", "list": "whole list"}
FIGURES = [
    ("p50_us", "latency, ms", 1000),
    ("server_us", "server CPU, ms", 1000),
    ("peak_rss_bytes", "peak memory, MiB", 2**20),
    ("rss_rise_bytes", "peak above the start, MiB", 2**20),
]


def table_rows(records: list[dict[str, Any]]) -> Iterator[list[str]]:
    """REQUIRES: the records are those of the growth part."""
    sizes = sorted({record["x"] for record in records if "x" in record})
    yield ["median of the rounds", *(f"{size:,} objects" for size in sizes), "growth", "required"]
    for step, title in STEPS.items():
        for metric, unit, divisor in FIGURES:
            medians = [_median(records, f"growth-{step}", size, metric) for size in sizes]
            cells = ["-" if value is None else f"{value / divisor:,.1f}" for value in medians]
            growth = None
            if len(medians) > 1 and medians[0] and medians[-1] is not None:
                growth = medians[-1] / medians[0]
            verdict = "-"
            if metric == "p50_us" and growth is not None:
                met = "met" if growth <= TIME_GROWTH_MAX else "not met"
                verdict = f"<= {TIME_GROWTH_MAX}x: {met}"
            yield [f"{title}, {unit}", *cells, "-" if growth is None else f"{growth:.1f}x", verdict]


def _median(records: list[dict[str, Any]], case: str, size: int, metric: str) -> float | None:
    values = [float(record[metric]) for record in records
              if record["case"] == case and record.get("x") == size and metric in record]
    return statistics.median(values) if values else None
