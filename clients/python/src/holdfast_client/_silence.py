"""How long a stream may be silent before its reader connects again."""

import math

from ._time import has_passed, now

SHORTEST_HEARTBEAT_MS = 1000
LONGEST_HEARTBEAT_MS = 15_000  # Every stream has something at least this often.
SILENCE_MS = 35_000
MISSED_HEARTBEATS = 3
RESET_MS = 60_000


class SilenceLimit:
    """Shared by the connections of one stream.

    A proxy that buffers also holds back heartbeats, so the limit doubles with each timeout, and
    stays until they have arrived regularly for a minute.
    """

    def __init__(self) -> None:
        self._base_ms = math.inf  # According to the last node that has announced a heartbeat.
        self._factor = 1
        self._read_at = self._silent_at = 0.0

    def for_read(self, heartbeat_ms: int | None) -> float:
        """For a read that begins now, on a connection that has announced this heartbeat."""
        if self._factor > 1:
            if has_passed(self._read_at + self._base_ms):
                self._silent_at = now()
            if has_passed(self._silent_at + RESET_MS):
                self._factor = 1
            self._read_at = now()
        if heartbeat_ms is None:
            return SILENCE_MS
        self._base_ms = MISSED_HEARTBEATS * heartbeat_ms
        return min(self._factor * self._base_ms, SILENCE_MS)

    def note_timeout(self) -> None:
        if self._factor * self._base_ms < SILENCE_MS:
            self._factor *= 2
        self._read_at = self._silent_at = now()
