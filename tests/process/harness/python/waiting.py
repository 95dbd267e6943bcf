"""The polling loop of all tests in Python."""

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

    `failure` is the error's text, or a function that makes it at that time."""
    deadline = time.monotonic() + limit
    while not (result := condition()):
        if time.monotonic() >= deadline:
            raise TimedOut(f"after {limit} s: {failure() if callable(failure) else failure}")
        time.sleep(pause)
    return result
