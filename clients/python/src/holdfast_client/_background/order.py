"""Delivers step outcomes to the handler one at a time, in the order of their stored records.

Parallel branches of a handler therefore interleave in the same way in every run. A `Turn` is one
delivery: the next outcome waits until the receiving branch ends it. All methods are thread-safe.
"""

import asyncio
import bisect
import math
import threading
from collections import OrderedDict
from collections.abc import Iterable, Iterator
from concurrent.futures import Future
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, field

from .._time import has_passed, now, seconds_until
from . import thread

# In a replay, an outcome is held back until the handler has called all steps that were stored
# before it. PATIENCE_MS is how long the handler may be idle before that wait is given up.
PATIENCE_MS = 1000
THREAD_TURN_MS = 5
# How many event loop iterations a Turn lasts. gather() and task groups need several iterations to
# resume a branch.
LOOP_TURN_ITERATIONS = 20


@dataclass(eq=False)
class Turn:
    seq: int = 0
    commits: int = 0
    """How many commits had begun when this turn was queued. Any of them may get a lower seq."""
    granted: Future[None] = field(default_factory=Future)
    thread_id: int | None = None
    ends_at: float = math.inf


def _first(numbers: OrderedDict[int, None]) -> float:
    return next(iter(numbers), math.inf)


class Order:
    def __init__(self, mutex: AbstractContextManager[object]) -> None:
        self._mutex = mutex
        # The seqs of stored steps that the handler has not called yet in this run.
        self._unasked: OrderedDict[int, None] = OrderedDict()
        self._waiting: list[Turn] = []  # Undelivered outcomes, sorted by descending seq.
        self._current: Turn | None = None
        # Steps and waits that the handler has called, but that have not looked up their record yet.
        self._calls: set[str] = set()
        # The serial numbers of the commits in flight.
        self._unanswered: OrderedDict[int, None] = OrderedDict()
        self._commits = 0
        # The highest seq up to which all records are loaded or committed. _known_later has the
        # committed seqs that follow a gap.
        self._known = 0
        self._known_later: set[int] = set()
        self._is_patient = True
        self._has_run_out_of_patience = False
        self._delivered = 0
        self._active_at = now()
        self._wake_at = math.inf

    def expect(self, positions: Iterable[int], count: int) -> None:
        """Starts a replay, given the seqs of the stored steps and the total number of records."""
        with self._mutex:
            self._unasked = OrderedDict.fromkeys(sorted(positions))
            self._known = count

    def begin_call(self, name: str) -> None:
        """Registers a call of a step or wait. PATIENCE_MS cannot expire before end_call()."""
        with self._mutex:
            # Suspend the timeout, because the step or wait may block before it looks up its
            # record, while an earlier step's failure is committed.
            self._calls.add(name)
            if self._current is not None and self._current.thread_id == threading.get_ident():
                self.end(self._current)

    def end_call(self, name: str) -> None:
        with self._mutex:
            if name in self._calls:
                self._calls.remove(name)
                self._active_at = now()
                self._advance()

    def stop_waiting(self) -> None:
        """Stops holding back outcomes for stored steps that the handler has not called."""
        with self._mutex:
            self._is_patient = False
            self._advance()

    def was_skipped(self, seq: int) -> bool:
        """True if later outcomes overtook record `seq`, because its step was called too late."""
        return self._has_run_out_of_patience and seq < self._delivered

    @contextmanager
    def committing(self) -> Iterator[None]:
        """Wraps the request that commits a record.

        Responses can arrive out of order, so outcomes that this record may precede are held back
        until the request has ended.
        """
        with self._mutex:
            number = self._commits
            self._commits += 1
            self._unanswered[number] = None
        try:
            yield
        finally:
            with self._mutex:
                del self._unanswered[number]
                self._advance()

    def note_record(self, seq: int) -> None:
        with self._mutex:
            self._known_later.add(seq)
            while self._known + 1 in self._known_later:
                self._known += 1
                self._known_later.remove(self._known)

    def skip(self, seq: int) -> None:
        """Stops holding back later outcomes for record `seq`, whose step has now been called."""
        with self._mutex:
            self._unasked.pop(seq, None)

    def add(self, seq: int) -> Turn:
        with self._mutex:
            self.skip(seq)
            turn = Turn(seq, self._commits)
            bisect.insort_left(self._waiting, turn, key=lambda other: -other.seq)
            self._advance()
            return turn

    # --- Ending a delivery ---

    def end(self, turn: Turn) -> None:
        """Ends the delivery, so that the next one can begin. Dequeues it if it has not begun."""
        with self._mutex:
            if turn is self._current:
                self._current = None
            elif not turn.granted.done():
                self._waiting.remove(turn)
            self._active_at = now()
            self._advance()

    def end_in_thread(self, turn: Turn) -> None:
        """Ends the delivery at this thread's next step or wait, or after THREAD_TURN_MS."""
        with self._mutex:
            turn.thread_id, turn.ends_at = threading.get_ident(), now() + THREAD_TURN_MS
            self._advance()

    def end_in_loop(self, turn: Turn, iterations: int = LOOP_TURN_ITERATIONS) -> None:
        if iterations == 0:
            self.end(turn)
        else:
            asyncio.get_running_loop().call_soon(self.end_in_loop, turn, iterations - 1)

    def hold_in_loop(self) -> None:
        """Delays the next delivery by LOOP_TURN_ITERATIONS, unless a delivery is in progress.

        This lets the handler's other branches call their steps first.
        """
        with self._mutex:
            if self._current is None:
                self._current = Turn()
                self.end_in_loop(self._current)

    # --- Delivering the next outcome ---

    def _advance(self) -> None:
        if not self._waiting:
            return
        if self._current is not None:
            if not has_passed(self._current.ends_at):
                self._wake(self._current.ends_at)
                return
            self._current = None
        turn = self._waiting[-1]
        if turn.seq > self._known and _first(self._unanswered) < turn.commits:
            return
        if self._is_patient and _first(self._unasked) < turn.seq:
            if self._calls or not has_passed(self._active_at + PATIENCE_MS):
                self._wake(math.inf if self._calls else self._active_at + PATIENCE_MS)
                return
            self._is_patient, self._has_run_out_of_patience = False, True
        self._current = self._waiting.pop()
        self._delivered = max(self._delivered, turn.seq)
        self._active_at = now()
        turn.granted.set_result(None)

    def _wake(self, time: float) -> None:
        if time < self._wake_at:
            self._wake_at = time
            thread.soon(
                lambda: asyncio.get_running_loop().call_later(seconds_until(time), self._on_timer)
            )

    def _on_timer(self) -> None:
        with self._mutex:
            self._wake_at = math.inf
            self._advance()
