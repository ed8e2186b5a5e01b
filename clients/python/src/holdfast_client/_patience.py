"""Adapts timeouts to recent response times, to tell a slow cluster from a frozen node.

A node executes a request even if its client has left, so early retries multiply the load. Timeouts
therefore grow when several responses are slow. A frozen node sends no responses, so it does not
lengthen the timeouts.
"""

import math
from dataclasses import dataclass

from ._time import now

HALF_LIFE_MS = 10_000
LONGEST_RESPONSE_MS = 8000
SLOW_MS = 2000
MOVE_INTERVAL_MS = 10_000


def _decay_since(time: float) -> float:
    return math.pow(0.5, max(now() - time, 0) / HALF_LIFE_MS)


class ResponseTimes:
    """Recent response times. Threads share this without a lock; at worst, a sample is lost."""

    def __init__(self) -> None:
        self._longest = [0.0, 0.0, 0.0], 0.0
        """The three longest response times, ascending, and the time at which their decay began."""
        self._moved_at = -math.inf

    def patience_ms(self) -> int:
        """How long to wait for a response: twice the third longest recent response time."""
        times_ms, noted_at = self._longest
        return int(2 * times_ms[0] * _decay_since(noted_at))

    def note(self, response_ms: float) -> None:
        times_ms, noted_at = self._longest
        decay = _decay_since(noted_at)
        if response_ms > times_ms[0] * decay:
            others_ms = [time_ms * decay for time_ms in times_ms[1:]]
            self._longest = sorted([min(response_ms, LONGEST_RESPONSE_MS), *others_ms]), now()

    def should_move_after(self, response_ms: float) -> bool:
        """Whether later calls should start at the next endpoint, in case only one node is slow."""
        if response_ms <= SLOW_MS or now() - self._moved_at < MOVE_INTERVAL_MS:
            return False
        self._moved_at = now()
        return True


@dataclass
class Affinity:
    """The preferred endpoint for the requests of one lock or one worker instance.

    These requests have their own connections, and return to the endpoint that last responded,
    because opening a connection is especially slow when the cluster is overloaded.
    """

    most_patience_ms: float
    """Caps the wait for a slow node, so that enough of the TTL is left to try another."""
    index: int | None = None
    """The endpoint's index. None if the last attempt failed or took over `most_patience_ms`."""
