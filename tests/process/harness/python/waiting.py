"""The polling loop of all tests in Python."""

import time
from collections.abc import Callable
from typing import TypeVar

PATIENCE_S = 30
PAUSE_S = 0.02
Result = TypeVar("Result")


class TimedOut(AssertionError):
    pass


def eventually(condition: Callable[[], Result],
               failure: str | Callable[[], object] = "the condition is still false",
               limit: float = PATIENCE_S, pause: float = PAUSE_S) -> Result:
    """Returns the first true result of `condition`, or raises TimedOut after `limit` seconds.

    `failure` is the error's text, or a function that makes it at that time. Many conditions start
    a program, so the pause grows to a tenth of the time waited, unless it is below the default."""
    began = time.monotonic()
    while not (result := condition()):
        if (waited := time.monotonic() - began) >= limit:
            raise TimedOut(f"after {limit} s: {failure() if callable(failure) else failure}")
        time.sleep(pause if pause < PAUSE_S else max(pause, min(waited / 10, 0.5)))
    return result
