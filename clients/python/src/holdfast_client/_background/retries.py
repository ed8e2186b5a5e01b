"""The retry policy of one step."""

from dataclasses import dataclass

from .. import _checks as check
from .._rows import TaskRow
from .endings import Fail

# The same default as for a task.
LONGEST_BACKOFF_MS = 3_600_000

OPTIONS: check.Shape = {
    "max_attempts": check.integer(1, 1000),
    "backoff_ms": check.milliseconds,
    "max_backoff_ms": check.milliseconds,
}


def _first_given(*values: float | None) -> float:
    return next(value for value in values if value is not None)


@dataclass(frozen=True)
class Retries:
    """A step's retry options. A field that is None defaults to the task's setting."""

    max_attempts: int | None = None
    backoff_ms: float | None = None
    max_backoff_ms: float | None = None

    @property
    def is_given(self) -> bool:
        return any(value is not None for value in vars(self).values())

    def delay_after(self, count: int, error: BaseException, task: TaskRow) -> float:
        """Returns the backoff in ms after the step has failed `count` times."""
        own_ms = error.choices["delay_ms"] if isinstance(error, Fail) else None
        first_ms = _first_given(self.backoff_ms, task.backoff_ms)
        default_ms = max(task.max_backoff_ms or LONGEST_BACKOFF_MS, first_ms)
        longest_ms = _first_given(self.max_backoff_ms, default_ms)
        return _first_given(own_ms, min(first_ms * 2 ** (count - 1), longest_ms))
