"""The state of one run's steps and waits.

Frameworks swallow exceptions, so the first ending is remembered here, and the worker sends it
whatever the handler does afterwards. The handler's threads and the background thread share this
state under the run's mutex. Requests run in the background thread, and report only through it.
"""

import asyncio
import json
import re
from collections.abc import Callable, Coroutine, Iterator
from concurrent.futures import Future
from contextlib import contextmanager
from typing import Any, NoReturn

from .. import _checks as check
from .._errors import Fenced, HoldfastError, InvalidArgument, logger
from .._operation import Operation, encode
from .._options import StepKind
from .._rows import Signal, StepRecord
from . import thread
from .endings import (
    Fail,
    Outcome,
    Release,
    RunEnded,
    StepFailed,
    Suspension,
    find_error,
    outcome_of_refusal,
)
from .records import read_records, write_record
from .run import LONGEST_MESSAGE, Run
from .step import Step, enclosing_step

GRACE_S = 5  # For a handler after its run has ended, and for steps after a stopped handler.
MOST_EFFECTS = 255
LONGEST_TYPE = 128


def steps_of(run: Run) -> "Steps":
    with run.mutex:
        run.steps = run.steps or Steps(run)
        return run.steps


def _truncate(text: str, most_bytes: int) -> str:
    return text.encode(errors="replace")[:most_bytes].decode(errors="ignore")


class Steps:
    def __init__(self, run: Run) -> None:
        self._run = run
        self._outcomes: dict[str, Outcome] = {}  # Of steps, until the handler takes them.
        self._signals: dict[str, Signal | None] = {}  # Of waits. None is a timeout.
        self._unstored: list[StepFailed] = []
        self._used: set[tuple[StepKind, str]] = set()
        self._pending: set[tuple[StepKind, str]] = set()
        self._bodies: set[asyncio.Task[Outcome]] = set()
        self._requests: set[Future[None]] = set()
        self._ready: Future[None] | None = None  # What new steps and waits have to wait for.
        self._in_order = asyncio.Lock()
        self._attempt = run.row.attempt  # Since the last progress, as the cluster counts.
        self._ending: Outcome | Suspension | None = None
        self._has_handler_returned = run.has_returned
        self._on_settled: Callable[[], None] | None = None
        self._timer: asyncio.TimerHandle | None = None
        run.effects._before_change = self._check_task_effect

    # --- Calls of the handler ---

    @contextmanager
    def pending(self, kind: StepKind, name: str, argument: object) -> Iterator[Future[None] | None]:
        """Surrounds a step or wait. Gives the request that has to finish before it begins."""
        with self._run.mutex:
            self._check_call(kind, name, argument)
            if not self._used and self._run.row.steps:
                self._ready = self._request(self._load)
            while self._unstored:
                self._ready = self._request(self._store_failure, self._unstored.pop(0))
            self._used.add((kind, name))
            self._pending.add((kind, name))
            ready = self._ready
        try:
            yield ready
        finally:
            with self._run.mutex:
                self._pending.remove((kind, name))
                self._notify()

    def take_signal(self, name: str, timeout_ms: float) -> Signal | None:
        with self._run.mutex:
            if name not in self._signals:
                self._end(Suspension(name, timeout_ms))
            self._require_running()
            return self._signals.pop(name)

    def begin(self, name: str) -> Step | None:
        """None if the step is stored."""
        with self._run.mutex:
            self._require_running()
            return None if name in self._outcomes else Step(self._run, name)

    def cancel_on_stop(self, body: asyncio.Task[Outcome]) -> None:
        with self._run.mutex:
            if self._run.is_interrupted:
                body.cancel()
            else:
                self._bodies.add(body)
                body.add_done_callback(self._forget_body)

    def _forget_body(self, body: asyncio.Task[Outcome]) -> None:
        with self._run.mutex:
            self._bodies.discard(body)

    def finish(self, step: Step, outcome: Outcome) -> Future[None] | None:
        """Accepts the outcome of a body. Returns the request that commits it, if there is one."""
        effects = step.effects._seal()
        if outcome.error is not None:
            self._fail(step, outcome.error)
            return None
        subject = f"step {step.name!r}"
        if len(effects) > MOST_EFFECTS:
            self._misuse(subject, f"has more than {MOST_EFFECTS} effects: split the step")
        try:
            check.json(outcome.result, "value")
            value = json.loads(encode(outcome.result))
        except ValueError as error:
            self._misuse(subject, f"cannot be stored: {error}; convert the value inside the step")
        record = self._run.action("steps", {"name": step.name, "value": value})
        with self._run.mutex:
            if step._is_misused or self._run.is_abandoned or self._run.has_returned:
                self._raise_ended()
            return self._request(self._commit, step, value, [record, *effects])

    def take_value(self, name: str) -> Any:
        with self._run.mutex:
            outcome = self._outcomes.pop(name, None) or self._raise_ended()
        if outcome.error is not None:
            raise outcome.error
        return outcome.result

    # --- Misuse and failures ---

    def _check_call(self, kind: StepKind, name: str, argument: object) -> None:
        subject = f"{kind} {name!r}"
        if self._has_handler_returned:
            if not isinstance(self._ending, Outcome) and not self._run.is_interrupted:
                logger.error(
                    "%s of task %r was called after its handler had returned: "
                    "finish all branches before a wait, and before returning",
                    subject,
                    self._run.row.id,
                )
            self._raise_ended()
        self._check_outside_step(subject, "call it from the handler")
        self._require_running()
        try:
            check.label(name, "name")
            if kind == "step":
                check.function(argument, "work")
            else:
                check.milliseconds(argument, "timeout")
        except InvalidArgument as error:
            self._misuse(subject, f"is invalid: its {error}")
        if (kind, name) in self._used:
            self._misuse(subject, "is used twice in one run: add a counter or an id to the name")
        # A pending wait is always alone, so one entry is enough to find an overlap.
        if (other := next(iter(self._pending), None)) and "wait" in (kind, other[0]):
            remedy = "nothing may run beside a wait, so finish one before starting the other"
            self._misuse(subject, f"overlaps {other[0]} {other[1]!r}: {remedy}")
        if self._run.row.steps is None:
            problem = f"{subject} requires feature level 4: upgrade the cluster"
            self._end(Outcome(error=HoldfastError(problem)))
            self._raise_ended()

    def _check_task_effect(self) -> None:
        self._check_outside_step("task.effects", "use step.effects")

    def _check_outside_step(self, subject: str, remedy: str) -> None:
        if (step := enclosing_step(self._run)) is not None:
            step._is_misused = True  # It must not commit, even if it swallows the exception.
            self._misuse(subject, f"is used inside step {step.name!r}: {remedy}")

    def _misuse(self, subject: str, reason: str) -> NoReturn:
        error = InvalidArgument(subject, reason)
        self._end(Outcome(error=error, is_final=True))
        raise RunEnded(str(error)) from error

    def _fail(self, step: Step, error: BaseException) -> None:
        if self._run.is_interrupted:
            raise error  # Its drafts stay, because task.effects may still replace them.
        step._end_drafts()
        if step.effects._has_raised(error):
            invalid = find_error(error, InvalidArgument)
            self._misuse(f"step {step.name!r}", f"has an invalid effect: {invalid}")
        error = find_error(error, Release) or find_error(error, Fail) or error
        is_final = isinstance(error, Fail) and error.choices["retry"] is False
        is_last = is_final or self._attempt >= self._run.row.max_attempts
        is_failure = not isinstance(error, Release | RunEnded)
        failure = self._failure_of(step.name, error) if is_last and is_failure else None
        with self._run.mutex:
            if self._ending is not None:
                if is_failure:
                    id = self._run.row.id
                    logger.warning("step %r of task %r also failed", step.name, id, exc_info=error)
            elif failure is None or self._has_handler_returned:
                self._end(Outcome(error=failure or error))
            else:
                self._unstored.append(failure)
                self._outcomes[step.name] = Outcome(error=failure)

    def _failure_of(self, name: str, error: BaseException) -> StepFailed:
        """Shortens the texts as a node would, so that every run sees the same failure."""
        texts = self._run.describe(error) or {}
        type = _truncate(re.sub(r"[\0-\x1f\x7f-\x9f]", "", texts.get("type") or ""), LONGEST_TYPE)
        failure = StepFailed(name, type, _truncate(texts.get("message") or "", LONGEST_MESSAGE))
        failure.__cause__ = error
        return failure

    # --- Requests ---

    def _request(
        self, work: Callable[..., Coroutine[Any, Any, None]], *values: object
    ) -> Future[None]:
        async def guarded() -> None:
            try:
                await work(*values)
            except Exception as error:
                self._end(Outcome(error=error))

        def forget(request: Future[None]) -> None:
            with self._run.mutex:
                self._requests.discard(request)
                self._notify()

        request = thread.start(guarded)
        self._requests.add(request)
        request.add_done_callback(forget)
        return request

    async def _load(self) -> None:
        async with self._in_order:
            for record in await read_records(self._run):
                self._remember(record)

    def _remember(self, record: StepRecord) -> None:
        name, error = record.name, record.error
        if record.status == "failed":
            type, message = (error.type, error.message) if error else (None, None)
            self._outcomes[name] = Outcome(error=StepFailed(name, type, message))
        elif record.kind == "step":
            self._outcomes[name] = Outcome(record.value)
        elif record.status != "waiting":
            self._signals[name] = Signal(record.value) if record.status == "done" else None

    async def _commit(self, step: Step, value: Any, operations: list[Operation]) -> None:
        with self._storing(step.name):
            if stored := await write_record(self._run, step.name, operations):
                self._remember(stored)
            else:
                self._outcomes[step.name] = Outcome(value)
            step._end_drafts(operations)

    async def _store_failure(self, failure: StepFailed) -> None:
        error = {"type": failure.type, "message": failure.message}
        record = self._run.action("steps", {"name": failure.step, "error": error})
        async with self._in_order:
            with self._storing(failure.step):
                stored = await write_record(self._run, failure.step, [record])
                if stored is not None and stored.status != "failed":
                    self._end(Outcome(error=Release()))  # The handler is in the wrong branch.

    @contextmanager
    def _storing(self, name: str) -> Iterator[None]:
        try:
            yield
            self._attempt = min(self._attempt, 1)
        except HoldfastError as error:
            if isinstance(error, Fenced) and not error.problem.get("op"):  # Not an effect's epoch.
                self._run.stop("lost")
            else:
                self._end(outcome_of_refusal(f"step {name!r}", error))

    def _cancel_requests(self) -> None:
        for request in [*self._requests]:
            request.cancel()

    # --- The end of the run ---

    def _end(self, ending: Outcome | Suspension) -> None:
        with self._run.mutex:
            if self._ending is None and not self._run.is_interrupted:
                self._ending = ending
                self._notify()

    def _require_running(self) -> None:
        if self._ending is not None or self._run.is_interrupted:
            self._raise_ended()

    def _raise_ended(self) -> NoReturn:
        if isinstance(self._ending, Suspension):
            raise RunEnded(f"the task is suspended on {self._ending.name!r}")
        raise RunEnded("the run has ended") from (self._ending.error if self._ending else None)

    def _notify(self) -> None:
        if self._ending is not None or self._has_handler_returned:
            thread.soon(self._advance)

    def _advance(self) -> None:
        """This method and the following ones are for the background thread."""
        run, later = self._run, asyncio.get_running_loop().call_later
        with run.mutex:
            if run.has_returned:
                return
            is_idle = not (self._pending or self._requests)
            if is_idle and self._ending is not None and run.stop_reason is None:
                run.stop("ended")
            if self._on_settled is None:
                if is_idle and self._ending is not None and not run.is_abandoned:
                    self._timer = self._timer or later(GRACE_S, run.on_overdue, run)
            elif is_idle:
                self._settle_now()
            elif run.is_interrupted:
                self._timer = self._timer or later(GRACE_S, self._settle_now)

    def _settle_now(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        on_settled, self._on_settled = self._on_settled, None
        if on_settled is not None:
            on_settled()

    def on_stop(self) -> None:
        while self._bodies:
            thread.cancel(self._bodies.pop())
        if self._run.is_abandoned:
            self._cancel_requests()
        self._notify()

    def settle(self, outcome: Outcome, on_settled: Callable[[], None]) -> None:
        """The handler has returned. Calls the function when no step or wait is left to wait for."""
        with self._run.mutex:
            self._has_handler_returned = True
            self._on_settled = on_settled
            if (error := outcome.error) is not None:
                failure = find_error(error, StepFailed)
                if failure is None and self._unstored and not isinstance(error, Release):
                    failure = self._unstored[0]
                    if self._ending is None and not self._run.is_interrupted:
                        id = self._run.row.id
                        logger.error("task %r raised after a failed step", id, exc_info=error)
                self._end(Outcome(error=failure or error))
            self._advance()

    def close(self) -> Outcome | Suspension | None:
        """Returns the ending that replaces the handler's outcome."""
        with self._run.mutex:
            self._cancel_requests()
            self._outcomes.clear()
            self._signals.clear()
            return self._ending
