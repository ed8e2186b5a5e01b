"""One attempt of a task: what its handler shares with the worker, and the request that ends it."""

import math
import threading
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Literal

from .. import _checks as check
from .._async.call import call
from .._cluster import Cluster, Scope
from .._collector import Operations
from .._errors import Fenced, HoldfastError, InvalidArgument, StepMisuse, logger
from .._ids import new_id
from .._io_async import sleep_until
from .._operation import Operation, transaction_of, write
from .._rows import TaskError, TaskRow
from .._time import Backoff, now
from .caller import Caller
from .child_rows import DEEPEST_RESULT, EFFECTS_KEPT
from .draft import DraftWriter
from .endings import (
    NEVER_STORED,
    Fail,
    Outcome,
    Release,
    StepFailed,
    Suspension,
    outcome_of_refusal,
)
from .history import RESET, History
from .records import read_records

if TYPE_CHECKING:
    from .steps import Steps

LONGEST_MESSAGE = 2048  # The nodes keep so many bytes.

StopReason = Literal["cancelled", "lost", "shutdown", "ended"]
DescribeError = Callable[[BaseException, TaskRow], TaskError]


class Run:
    def __init__(
        self,
        cluster: Cluster,
        row: TaskRow,
        describe_error: DescribeError | None,
        caller: Caller | None = None,
    ) -> None:
        self.row = row
        self.scope = Scope(cluster, f"{row.id}={row.epoch}", caller)
        self.effects = Operations()
        self.stopping = threading.Event()
        self.stop_reason: StopReason | None = None
        self.interrupt: Callable[[], object] | None = None
        """Cancels an async handler."""
        self.has_returned = False
        self.on_overdue: Callable[[Run], None]
        """Set by the dispatcher. Sends the ending without waiting any longer for the handler."""
        self.is_leaving: Callable[[], bool]
        """Set by the dispatcher. True when the worker is closing, and begins no more steps."""
        self.commit: Callable[[Run, list[Operation]], Awaitable[None]]
        """Set by the registration. Stores the effects and the end of the task."""
        self.steps: Steps | None = None
        """Created by the first step or wait."""
        self.mutex = threading.RLock()
        """Guards `steps`, and makes a stop atomic for them."""
        self._describe_error = describe_error
        self._drafts: list[DraftWriter] = []
        self.is_abandoned = False  # Nothing is sent for the task.

    def draft(self, session_epoch: int | None) -> DraftWriter:
        if self.row.session_id is None:
            raise InvalidArgument("task.session_id", "is None, but a draft belongs to a session")
        draft = DraftWriter(self.scope, f"sessions/{self.row.session_id}", session_epoch)
        self._drafts.append(draft)
        if self.is_abandoned or self.has_returned:
            draft.stop()
        return draft

    def step(self, name: str, **fields: Any) -> Operation:
        return self.action(name, fields)

    def action(self, name: str, fields: dict[str, Any]) -> Operation:
        given = {field: value for field, value in fields.items() if value is not None}
        return write("POST", f"tasks/{self.row.id}/{name}", {"epoch": self.row.epoch, **given})

    def stop(self, reason: StopReason) -> None:
        """Does nothing after the handler has returned."""
        if self.has_returned:
            return
        with self.mutex:
            if reason in ("lost", "shutdown"):
                self.is_abandoned = True
                self._stop_drafts()
            if not self.is_interrupted:
                self.stop_reason = reason
                self.stopping.set()
                if self.interrupt is not None and reason != "ended":
                    self.interrupt()
            if self.steps is not None:
                self.steps.on_stop()

    @property
    def is_interrupted(self) -> bool:
        """The task was cancelled or lost, or the worker has stopped it."""
        return self.stop_reason not in (None, "ended")

    def _stop_drafts(self) -> None:
        for draft in [*self._drafts]:
            draft.stop()

    async def end(self, outcome: Outcome) -> None:
        """Returns when the end was answered. A task that was merely dropped would come again."""
        self._stop_drafts()
        effects = self.effects._seal()
        ending = None if self.steps is None else self.steps.close()
        is_cancelled = self.stop_reason == "cancelled"
        if self.is_abandoned:
            return
        if isinstance(ending, Suspension):
            await self._suspend(ending)
            return
        outcome = ending or outcome
        error = outcome.error
        if error is not None and not is_cancelled and not isinstance(error, Release):
            logger.error("the handler of task %r failed", self.row.id, exc_info=error)
            # A step can have more attempts than its task. Its stored failure has lowered `attempt`.
            if not (self.steps and self.steps.is_retried(error) and self.row.max_attempts == 1):
                is_final = outcome.is_final or self.effects._has_raised(error)
                await self._fail(error, is_final=is_final)
                return
        try:
            if is_cancelled and error is None and effects and self.row.parent:
                end = self.step("fail", error=EFFECTS_KEPT)  # A retried parent leaves it alone.
            elif is_cancelled or error is not None:
                own_ms = error.delay_ms if isinstance(error, Release) else None
                end = self.step("release", delay_ms=self._delay_ms(own_ms))
            else:
                end = self._completion(outcome.result)
            await self.commit(self, [*effects, end] if error is None else [end])
        except Exception as refusal:
            logger.warning("the outcome of task %r was rejected: %s", self.row.id, refusal)
            is_final = not isinstance(refusal, HoldfastError) or refusal.status in NEVER_STORED
            await self._fail(refusal, is_final=is_final and error is None)

    def _completion(self, result: Any) -> Operation:
        check.json(result, "result")
        if self.row.parent and check.is_deeper(result, DEEPEST_RESULT):
            problem = f"has more than {DEEPEST_RESULT} levels of nesting: return it as JSON text"
            raise StepMisuse("the result of a child", problem)
        return self.step("complete", result=result)

    async def _suspend(self, wait: Suspension) -> None:
        try:
            await self.send(replace(self.action("suspend", vars(wait)), kind="repeatable"))
        except Fenced:
            return  # An earlier request has succeeded, or the task is no longer ours.
        except HoldfastError as refusal:
            outcome = outcome_of_refusal(f"wait {wait.name!r}", refusal)
            logger.error("task %r failed: %s", self.row.id, outcome.error)
            await self._fail(outcome.error or refusal, is_final=outcome.is_final)

    async def send(self, operation: Operation) -> None:
        await call(self.scope.unfenced(), operation, {"deadline_ms": math.inf})

    def describe(self, error: BaseException) -> dict[str, str | None] | None:
        try:
            if isinstance(error, StepFailed):
                described = TaskError(error.type, error.message)
            elif self._describe_error is None:
                described = TaskError(type(error).__name__, str(error))
            else:
                described = self._describe_error(error, self.row)
            texts = {"type": described.type, "message": described.message}
            return {name: text and str(text)[:LONGEST_MESSAGE] for name, text in texts.items()}
        except Exception:
            logger.exception("cannot describe the error of task %r", self.row.id)
            return None

    def _delay_ms(self, own_ms: float | None) -> float | None:
        """None for the task's own backoff."""
        delays = [own_ms, self.steps.backoff_ms if self.steps else None]
        return max((each for each in delays if each is not None), default=None)

    async def _fail_with_reset(self, fields: dict[str, Any]) -> bool:
        """After a reset, `retry` gives the steps new attempts. False: send `fail` alone."""
        attempt = self.steps.attempt if self.steps else self.row.attempt
        if fields.get("retry") is not False and attempt < self.row.max_attempts:
            return False
        try:
            history = self.steps.history if self.steps else None
            if not (history or History(await read_records(self))).failures:
                return False
            # The record lowers `attempt`, so the request has to say that no attempt is left.
            reset = self.action("steps", {"name": RESET + new_id()})
            request = transaction_of([reset, self.action("fail", fields | {"retry": False})])
            await self.send(replace(request, kind="repeatable"))
        except HoldfastError as refusal:
            if not isinstance(refusal, Fenced):
                logger.warning("cannot reset the steps of task %r: %s", self.row.id, refusal)
            return False
        return True

    async def _fail(self, error: BaseException, *, is_final: bool) -> None:
        choices: dict[str, Any] = {**error.choices} if isinstance(error, Fail) else {}
        choices["delay_ms"] = self._delay_ms(choices.get("delay_ms"))
        if is_final:
            choices = {"retry": False}
        # After each 400 or 413, the next request says less.
        forms: list[dict[str, Any]] = [
            {"error": self.describe(error), **choices},
            choices,
            {"retry": choices.get("retry")},
        ]
        if (self.row.steps or self.steps) and await self._fail_with_reset(forms[0]):
            return
        backoff = Backoff()
        while True:
            try:
                await self.send(self.step("fail", **forms[0]))
                return
            except HoldfastError as refusal:
                if refusal.status in (404, 409):
                    return
                logger.warning("cannot report the failure of task %r yet: %s", self.row.id, refusal)
                if refusal.status in (400, 413) and len(forms) > 1:
                    del forms[0]
                    continue
            await sleep_until(now() + backoff.next())
