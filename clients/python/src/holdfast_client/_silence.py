"""How long a stream may be silent before its reader connects again."""

import math

from ._time import has_passed, now

SHORTEST_HEARTBEAT_MS = 1000
LONGEST_HEARTBEAT_MS = 15_000  # Every stream sends data or a heartbeat at least this often.
SILENCE_MS = 35_000
MISSED_HEARTBEATS = 3
RESET_MS = 60_000


class SilenceLimit:
    """The read timeout of one stream, shared by its successive connections.

    A buffering proxy also delays heartbeats, so the limit doubles with each timeout. It is reset
    once heartbeats have arrived regularly for a minute.
    """

    def __init__(self) -> None:
        # The limit before any doubling: MISSED_HEARTBEATS times the announced interval.
        self._base_ms = math.inf
        self._factor = 1
        self._read_at = self._silent_at = 0.0

    def for_read(self, heartbeat_ms: int | None) -> float:
        """The timeout in ms for a read that starts now, given the announced heartbeat interval."""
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
