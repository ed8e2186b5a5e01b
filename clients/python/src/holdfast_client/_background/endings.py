"""The exceptions and values that decide how a run ends."""

from dataclasses import dataclass
from typing import Any

from .. import _checks as check
from .._errors import HoldfastError, StepMisuse, is_never_stored


class Fail(Exception):
    """Raised by a handler to fail its task, optionally without a retry or with a retry delay."""

    def __init__(
        self, message: str = "", *, retry: bool = True, delay_ms: float | None = None
    ) -> None:
        self.choices = {"retry": retry, "delay_ms": delay_ms}
        check.keywords(self.choices, {"retry": check.boolean, "delay_ms": check.milliseconds})
        super().__init__(message)


class Release(Exception):
    """Raised by a handler to return its task to the queue. The attempt does not count."""

    def __init__(self, delay_ms: float | None = None) -> None:
        check.keywords({"delay_ms": delay_ms}, {"delay_ms": check.milliseconds})
        super().__init__(delay_ms)
        self.delay_ms = delay_ms


class StepFailed(Fail):
    """A step has failed and will not be retried. The handler may catch this and continue."""

    def __init__(self, step: str, type: str | None, message: str | None) -> None:
        super().__init__(retry=False)
        self.args = (step, type, message)
        self.step = step
        self.type = type or "Error"
        self.message = message or ""

    def __str__(self) -> str:
        return f"step {self.step!r} failed: {self.type}: {self.message}"


class RunEnded(BaseException):
    """Raised in a handler to unwind it once its run has ended. Catching it changes nothing."""


@dataclass(frozen=True)
class Outcome:
    result: Any = None
    error: BaseException | None = None
    is_final: bool = False
    """If True, the error fails the task without a retry."""


@dataclass(frozen=True)
class Suspension:
    name: str
    timeout_ms: float
    children: bool | None = None
    """If True, the task also wakes when its children have finished."""


def find_error[Error: BaseException](error: BaseException, kind: type[Error]) -> Error | None:
    """Returns `error` if it is a `kind`, or else the first such member of an exception group."""
    if isinstance(error, kind):
        return error
    members = error.exceptions if isinstance(error, BaseExceptionGroup) else ()
    return next(filter(None, (find_error(each, kind) for each in members)), None)


def outcome_of_refusal(subject: str, error: HoldfastError) -> Outcome:
    """Returns the failed outcome for a step or wait that the cluster has refused to store.

    The message names `subject` (the step or wait), and suggests a remedy if there is one.
    """
    is_full, remedy = error.type == "steps-full", ""
    if is_full:
        remedy = "; continue in a new task"
    elif error.status == 413:
        remedy = "; store large data elsewhere, and return a reference to it"
    if is_full or is_never_stored(error):
        misuse = StepMisuse(subject, f"was not stored: {error}{remedy}")
        misuse.__cause__ = error
        return Outcome(error=misuse, is_final=True)
    error.args = (f"{subject} was not stored: {error}",)
    return Outcome(error=error)
