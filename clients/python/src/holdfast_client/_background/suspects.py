"""Starts suspects one at a time. A suspect is a task that may have crashed earlier workers."""

import asyncio
import math

from .._time import now
from .run import Run

SUSPECT_DELAY_MS = 200
FIRST_SUSPECT_ATTEMPT = 3


class Suspects:
    """Tracks the isolated suspect. All methods must be called in the background thread."""

    def __init__(self, isolate_ms: float) -> None:
        self._isolate_ms = isolate_ms
        self._chosen: Run | None = None
        self._isolated_until = math.inf
        self._releases: set[asyncio.Task[None]] = set()

    @property
    def is_isolating(self) -> bool:
        """While this is true, the worker takes no tasks, and releases other suspects."""
        return self._chosen is not None and now() < self._isolated_until

    def includes(self, run: Run) -> bool:
        task = run.row
        was_lost = task.error is not None and task.error.type == "worker-lost"
        if not (self._isolate_ms and was_lost):
            return False
        return task.attempt >= max(FIRST_SUSPECT_ATTEMPT, task.max_attempts)

    def choose(self, run: Run) -> None:
        self._chosen, self._isolated_until = run, math.inf

    def note_release(self, release: asyncio.Task[None]) -> None:
        self._releases.add(release)
        release.add_done_callback(self._releases.discard)

    async def wait_for_releases(self) -> None:
        """Waits until the worker has released the other suspects.

        A crash caused by the isolated suspect then cannot use up their last attempt.
        """
        while self._releases:
            await asyncio.wait(self._releases)

    def note_start(self, run: Run) -> None:
        """Starts the `isolate_ms` period when the isolated suspect's handler starts."""
        if run is self._chosen:
            self._isolated_until = now() + self._isolate_ms

    def note_end(self, run: Run) -> None:
        if run is self._chosen:
            self._chosen = None
