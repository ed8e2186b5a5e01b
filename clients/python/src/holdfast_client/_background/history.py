"""Rebuilds a task's step outcomes, their order and failure counts from its stored records."""

from collections import Counter
from collections.abc import Iterable
from datetime import datetime
from typing import Any

from .._rows import OWN_RECORDS, Signal, StepRecord
from .endings import Outcome, StepFailed

FAILURE = f"{OWN_RECORDS}failure/"
RESET = f"{OWN_RECORDS}reset/"


class History:
    def __init__(self, records: Iterable[StepRecord] = ()) -> None:
        self.outcomes: dict[str, Outcome] = {}
        """Step outcomes by name. Each is removed when the handler takes it."""
        self.signals: dict[str, Signal | None] = {}
        """The signals of ended waits, by name. None means that the wait timed out."""
        self.wait_ends: dict[str, datetime | None] = {}
        self.waits: dict[str, int] = {}
        """Maps the name of each stored wait to its seq, in that order."""
        self.positions: dict[str, int] = {}
        """Maps a step's name to its record's seq. Outcomes are replayed in order of seq."""
        self.failures: Counter[str] = Counter()
        """Failure counts by step name, since the task last failed permanently."""
        # Steps that have failed permanently, but whose failure is not yet stored as the step's
        # result. Only internal FAILURE records may exist for them.
        self.unrecorded: set[str] = set()
        for record in sorted(records, key=lambda record: record.seq):
            self.add(record)

    def add(self, record: StepRecord) -> None:
        name, error = record.name, record.error
        if record.kind == "wait":
            self.waits[name] = record.seq
            if record.status != "waiting":
                self.wait_ends[name] = record.ended_at
                self.signals[name] = Signal(record.value) if record.status == "done" else None
        elif name.startswith(FAILURE):
            self._add_failure(record.value, record.seq)
        elif name.startswith(RESET):
            for step in self.unrecorded:
                del self.outcomes[step], self.positions[step]
            self.unrecorded.clear()
            self.failures.clear()
        else:
            is_failed = record.status == "failed"
            type, message = (error.type, error.message) if error else (None, None)
            failure = StepFailed(name, type, message) if is_failed else None
            self.outcomes[name] = Outcome(record.value, failure)
            if not (is_failed and name in self.unrecorded) and not name.startswith(OWN_RECORDS):
                self.positions[name] = record.seq
            self.unrecorded.discard(name)

    def _add_failure(self, value: Any, seq: int) -> None:
        if not isinstance(value, dict) or not isinstance(step := value.get("step"), str):
            return  # Ignore a malformed record: no client library wrote it.
        self.failures[step] += 1
        if value.get("final") and step not in self.outcomes:
            error = value.get("error") or {}
            self.add_final(StepFailed(step, error.get("type"), error.get("message")))
            self.positions[step] = seq

    def add_final(self, failure: StepFailed) -> None:
        self.outcomes[failure.step] = Outcome(error=failure)
        self.unrecorded.add(failure.step)
