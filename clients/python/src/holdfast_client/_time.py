"""The monotonic clock, in milliseconds, and random pauses."""

from random import SystemRandom
from time import monotonic

FIRST_PAUSE_MS = 50
LONGEST_PAUSE_MS = 2000
BATCHING_PAUSE_MS = 60_000  # How long requests are sent separately after a batch was rejected.

# Not the default generator: if applications seed it, all their processes get the same jitter.
random = SystemRandom().random


def now() -> float:
    return round(monotonic() * 1_000_000) / 1000  # round(x, 3) takes several times as long.


def has_passed(time: float) -> bool:
    return now() > time - 0.5  # Allow 0.5 ms, because timers may fire a little early.


def seconds_until(time: float) -> float:
    return max(time - now(), 0) / 1000


def pick(count: int) -> int:
    return int(random() * count)


class Backoff:
    """Exponential backoff with full jitter."""

    def __init__(self) -> None:
        self._limit_ms = FIRST_PAUSE_MS

    def next(self) -> float:
        pause_ms = random() * self._limit_ms
        self._limit_ms = min(2 * self._limit_ms, LONGEST_PAUSE_MS)
        return pause_ms
