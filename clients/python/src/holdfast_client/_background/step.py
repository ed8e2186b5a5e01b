"""The object that is passed to a step's function."""

import hashlib
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from datetime import UTC, datetime, timedelta

from .._collector import Operations
from .._operation import Operation
from .draft import DraftWriter
from .run import Run

UNIX_EPOCH = datetime.fromtimestamp(0, UTC)

_current: ContextVar["Step | None"] = ContextVar("holdfast_step", default=None)


class Step:
    """One execution of a step's body."""

    def __init__(self, run: Run, name: str) -> None:
        self.name = name
        self.effects = Operations()
        """Up to 255 operations that commit together with the step's value, or not at all."""
        self._run = run
        self._drafts: list[DraftWriter] = []
        self._is_executing = False
        self._is_misused = False

    @property
    def key(self) -> str:
        """An idempotency key for other systems. It is the same in each execution of this step."""
        row = self._run.row
        created_ms = (row.created_at - UNIX_EPOCH) // timedelta(milliseconds=1)
        text = f"{self._run.scope.cluster.namespace}\n{row.id}\n{created_ms}\n{self.name}"
        return hashlib.sha256(text.encode()).hexdigest()[:32]

    def draft(self, *, session_epoch: int | None = None) -> DraftWriter:
        """Creates a draft in the task's session. The draft ends with the step."""
        draft = self._run.draft(session_epoch)
        self._drafts.append(draft)
        if not self._is_executing:
            draft.stop()
        return draft

    @contextmanager
    def _executing(self) -> Iterator[None]:
        token = _current.set(self)
        self._is_executing = True
        try:
            yield
        finally:
            self._is_executing = False
            for draft in self._drafts:
                draft.stop()
            _current.reset(token)

    def _end_drafts(self, committed: Sequence[Operation] = ()) -> None:
        for draft in self._drafts:
            if not any(map(draft._is_replaced_by, committed)):
                draft._withdraw()


def enclosing_step(run: Run) -> Step | None:
    """Returns the step of `run` from whose body this is called, or None outside a step."""
    step = _current.get()
    return step if step is not None and step._run is run and step._is_executing else None
