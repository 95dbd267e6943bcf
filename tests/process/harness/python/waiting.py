"""The polling loop of all tests in Python."""

import resource
import time
from collections.abc import Callable
from typing import TypeVar

PATIENCE_S = 30
Result = TypeVar("Result")


class TimedOut(AssertionError):
    pass


def eventually(condition: Callable[[], Result],
               failure: str | Callable[[], object] = "the condition is still false",
               limit: float = PATIENCE_S, pause: float = 0.02) -> Result:
    """Returns the first true result of `condition`, or raises TimedOut after `limit` seconds.

    `failure` is the error's text, or a function that makes it at that time. A condition that runs
    a program is expensive, so its pause grows to a tenth of the time waited."""
    began, children = time.monotonic(), resource.getrusage(resource.RUSAGE_CHILDREN)
    while not (result := condition()):
        if (waited := time.monotonic() - began) >= limit:
            raise TimedOut(f"after {limit} s: {failure() if callable(failure) else failure}")
        before, children = children, resource.getrusage(resource.RUSAGE_CHILDREN)
        time.sleep(pause if children == before else max(pause, min(waited / 10, 0.5)))
    return result
