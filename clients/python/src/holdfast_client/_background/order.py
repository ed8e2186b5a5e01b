"""Delivers step outcomes to the handler one at a time, in the order of their stored records.

Parallel branches therefore interleave in the same way in every run. Each delivery is a "turn",
which the receiving branch ends. Any thread may call these methods.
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

PATIENCE_MS = 1000  # How long to wait for the handler to ask for an earlier record.
THREAD_TURN_MS = 5
# gather() and task groups need several iterations to start or resume a branch.
LOOP_TURN_ITERATIONS = 20


@dataclass(eq=False)
class Turn:
    seq: int = 0
    commits: int = 0
    """Commits numbered below this were sent before this outcome arrived, so may precede it."""
    granted: Future[None] = field(default_factory=Future)
    thread_id: int | None = None
    ends_at: float = math.inf


def _first(numbers: OrderedDict[int, None]) -> float:
    return next(iter(numbers), math.inf)


class Order:
    def __init__(self, mutex: AbstractContextManager[object]) -> None:
        self._mutex = mutex
        # The seqs of stored outcomes that the handler has not asked for yet.
        self._unasked: OrderedDict[int, None] = OrderedDict()
        self._waiting: list[Turn] = []  # Sorted by descending seq.
        self._current: Turn | None = None
        # Steps that were called, but have not checked the records yet.
        self._calls: set[str] = set()
        # The numbers of commits in flight.
        self._unanswered: OrderedDict[int, None] = OrderedDict()
        self._commits = 0
        self._known = 0  # All records up to this seq are known, as are those in _known_later.
        self._known_later: set[int] = set()
        self._is_patient = True
        self._has_run_out_of_patience = False
        self._delivered = 0
        self._active_at = now()
        self._wake_at = math.inf

    def expect(self, positions: Iterable[int], count: int) -> None:
        """Sets the seqs of the stored outcomes, and the task's total number of records."""
        with self._mutex:
            self._unasked = OrderedDict.fromkeys(sorted(positions))
            self._known = count

    def begin_call(self, name: str) -> None:
        """Pauses the PATIENCE_MS timer until end_call(): the step may await a failure's commit."""
        with self._mutex:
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
        """From now on, no outcome waits for a record that the handler has not asked for."""
        with self._mutex:
            self._is_patient = False
            self._advance()

    def was_skipped(self, seq: int) -> bool:
        """True if later outcomes were delivered, because the handler did not ask in time."""
        return self._has_run_out_of_patience and seq < self._delivered

    @contextmanager
    def committing(self) -> Iterator[None]:
        """Must wrap every commit, because responses can arrive out of order."""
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
        """Marks the record as asked for, so that later outcomes no longer wait for it."""
        with self._mutex:
            self._unasked.pop(seq, None)

    def add(self, seq: int) -> Turn:
        with self._mutex:
            self.skip(seq)
            turn = Turn(seq, self._commits)
            bisect.insort_left(self._waiting, turn, key=lambda other: -other.seq)
            self._advance()
            return turn

    # --- Ending a turn ---

    def end(self, turn: Turn) -> None:
        """Ends the turn, or withdraws it if it was not granted yet."""
        with self._mutex:
            if turn is self._current:
                self._current = None
            elif not turn.granted.done():
                self._waiting.remove(turn)
            self._active_at = now()
            self._advance()

    def end_in_thread(self, turn: Turn) -> None:
        """Ends the turn at this thread's next step or wait, or after THREAD_TURN_MS."""
        with self._mutex:
            turn.thread_id, turn.ends_at = threading.get_ident(), now() + THREAD_TURN_MS
            self._advance()

    def end_in_loop(self, turn: Turn, iterations: int = LOOP_TURN_ITERATIONS) -> None:
        if iterations == 0:
            self.end(turn)
        else:
            asyncio.get_running_loop().call_soon(self.end_in_loop, turn, iterations - 1)

    def hold_in_loop(self) -> None:
        """Delays the next turn at startup or after a wait, so other branches can call first."""
        with self._mutex:
            if self._current is None:
                self._current = Turn()
                self.end_in_loop(self._current)

    # --- Granting the next turn ---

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
