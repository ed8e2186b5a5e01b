"""Run: one execution of a task's handler. Holds its state, and sends its outcome."""

import math
import threading
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Literal

from .. import _checks as check
from .._async.call import call
from .._causes import explained
from .._cluster import Cluster, Scope
from .._collector import Operations
from .._errors import Fenced, HoldfastError, InvalidArgument, StepMisuse, is_never_stored, logger
from .._ids import new_id
from .._io_async import sleep_until
from .._operation import Operation, transaction_of, write
from .._outages import outage_of
from .._rows import TaskError, TaskRow
from .._time import Backoff, now
from . import thread
from .caller import Caller
from .child_rows import DEEPEST_RESULT, EFFECTS_KEPT
from .draft import DraftWriter
from .endings import (
    Fail,
    Outcome,
    Release,
    StepFailed,
    Suspension,
    outcome_of_refusal,
)
from .history import RESET, History
from .printing import print_failure
from .provider_wait import OUTAGE_TYPE, next_delay_ms
from .records import read_records

if TYPE_CHECKING:
    from .steps import Steps

LONGEST_MESSAGE = 2048  # Nodes truncate an error message to this many bytes.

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
        self._effects: Operations | None = None
        self._stopping: threading.Event | None = None
        self._is_sealed = False
        self.stop_reason: StopReason | None = None
        self.interrupt: Callable[[], object] | None = None
        """A callback that cancels the handler. None unless an async handler has started."""
        self._stop_delays: dict[object, float] = {}
        self.is_stop_delayed = False
        """True while a cancellation waits for work that has called delay_stop()."""
        self.has_returned = False
        self.on_overdue: Callable[[Run], None]
        """Set by the dispatcher. Sends the outcome without waiting any longer for the handler."""
        self.is_leaving: Callable[[], bool]
        """Set by the dispatcher. Returns True once a closing worker allows no new steps."""
        self.commit: Callable[[Run, list[Operation]], Awaitable[None]]
        """Set by the registration. Commits the task's effects and outcome."""
        self.steps: Steps | None = None
        """The state of the run's steps. None until it is first needed."""
        self.mutex = threading.RLock()
        """Guards most of `steps` (see steps.py), and makes stop() atomic for running steps."""
        self.outage_ms: float = 0
        """Set by the dispatcher. The worker's `outage_ms` option."""
        self.waited_ms: float | None = None
        """Set by the dispatcher. The time since a provider outage began, or None without one."""
        self.started_at = math.inf
        """Set by the dispatcher. When the handler started."""
        self.must_release = False
        """If set, the run ends with a release and without its effects, whatever its outcome."""
        self.convert_refusal: Callable[[Exception], Exception] | None = None
        """If the outcome is refused, the attempt fails with what this makes of that error."""
        self._describe_error = describe_error
        self._drafts: list[DraftWriter] = []
        self.is_abandoned = False  # True once the task is lost or shut down. No outcome is sent.

    @property
    def effects(self) -> Operations:
        """The task's effects. They are created on first use, because most handlers have none."""
        with self.mutex:
            if self._effects is None:
                self._effects = Operations()
                if self._is_sealed:
                    self._effects._seal()
            return self._effects

    @property
    def stopping(self) -> threading.Event:
        with self.mutex:
            if self._stopping is None:
                self._stopping = threading.Event()
                if self.stop_reason is not None:
                    self._stopping.set()
            return self._stopping

    def _seal_effects(self) -> list[Operation]:
        with self.mutex:
            self._is_sealed = True
        return [] if self._effects is None else self._effects._seal()

    def draft(self, session_epoch: int | None) -> DraftWriter:
        if self.row.session_id is None:
            raise InvalidArgument("task.session_id", "is None, but a draft belongs to a session")
        draft = DraftWriter(self.scope, f"sessions/{self.row.session_id}", session_epoch)
        draft._buffer.is_kept_alive = True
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
        """Asks the handler to stop. Does nothing once the dispatcher has ended the run."""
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
                    if delay_s := max(self._stop_delays.values(), default=0):
                        self.is_stop_delayed = True
                        thread.soon(thread.get_loop().call_later, delay_s, self._end_delay)
                    else:
                        self.interrupt()
            if self.is_abandoned:
                self._end_delay()
            if self.steps is not None:
                self.steps.on_stop()

    def delay_stop(self, work: object, most_s: float) -> None:
        """Until allow_stop(), a cancellation reaches an async handler up to `most_s` later."""
        with self.mutex:
            self._stop_delays[work] = most_s

    def allow_stop(self, work: object) -> None:
        with self.mutex:
            self._stop_delays.pop(work, None)
            if not self._stop_delays:
                self._end_delay()

    def _end_delay(self) -> None:
        with self.mutex:
            if self.is_stop_delayed and self.interrupt is not None and not self.has_returned:
                self.interrupt()
            self.is_stop_delayed = False

    @property
    def is_interrupted(self) -> bool:
        """True if the task was cancelled or lost, or the worker's shutdown has stopped it."""
        return self.stop_reason not in (None, "ended")

    def _stop_drafts(self) -> None:
        for draft in [*self._drafts]:
            draft.stop()

    @property
    def _attempt(self) -> int:
        """The task's current attempt number in the cluster. Storing a step resets it to 1."""
        return self.steps.attempt if self.steps else self.row.attempt

    @property
    def may_have_waited(self) -> bool:
        return self.outage_ms > 0 and self.row.attempt > 1

    @property
    def _is_waiting(self) -> bool:
        """True while the task waits out a provider outage. Storing a step ends that wait.

        So does a long run. The next wait uses another attempt, so `max_attempts` limits the total.
        """
        is_long = now() - self.started_at >= self.outage_ms / 2
        if is_long and self._attempt < self.row.max_attempts:
            return False
        return self.waited_ms is not None and self._attempt > 1

    def outage_delay_ms(self, error: BaseException) -> int | None:
        """The retry delay if the task should wait out a provider outage; otherwise None."""
        outage = outage_of(error) if self.outage_ms else None
        forbids_retry = isinstance(error, Fail) and not error.choices["retry"]
        if outage is None or forbids_retry or (self.steps and self.steps.is_retried(error)):
            return None
        if self.waited_ms is not None and self._is_waiting:
            is_over = self.waited_ms >= self.outage_ms
            return None if is_over else next_delay_ms(outage, self.waited_ms, self.outage_ms)
        is_last = self._attempt >= self.row.max_attempts
        return None if is_last else next_delay_ms(outage, 0, self.outage_ms)

    def _is_last_failure(self, retry: object) -> bool:
        """Whether a `fail` with this choice ends the task."""
        return retry is False or self._attempt >= self.row.max_attempts

    def _is_final(self, outcome: Outcome) -> bool:
        error = outcome.error
        return outcome.is_final or (error is not None and self.effects._has_raised(error))

    def will_run_again(self, error: BaseException) -> bool:
        """Whether the task gets another run if its handler raises this error now."""
        ending = self.steps.ending_after(error) if self.steps else Outcome(error=error)
        if self.must_release or self.is_abandoned or isinstance(ending, Suspension):
            return True
        error = ending.error or error
        if self._is_final(ending):
            return False
        return (
            isinstance(error, Release)
            or self.outage_delay_ms(error) is not None
            or (self.steps is not None and self.steps.is_retried(error))
            or not self._is_last_failure(not isinstance(error, Fail) or error.choices["retry"])
        )

    async def end(self, outcome: Outcome) -> None:
        """Sends the outcome, unless `is_abandoned`. Returns when the cluster has acknowledged it.

        Until then, polls must report the task as held, or the cluster would deliver it again.
        """
        self._stop_drafts()
        effects = self._seal_effects()
        ending = None if self.steps is None else self.steps.close()
        if self.must_release:
            ending = Outcome(error=Release())
        is_cancelled = self.stop_reason == "cancelled"
        if self.is_abandoned:
            return
        if isinstance(ending, Suspension):
            await self._suspend(ending)
            return
        outcome = ending or outcome
        error = outcome.error
        if error is not None and not is_cancelled and not isinstance(error, Release):
            is_final = self._is_final(outcome)
            outage_delay_ms = None if is_final else self.outage_delay_ms(error)
            # Avoid printing a step's failure twice: Steps printed it when it occurred. A replayed
            # StepFailed has no `__cause__`, and is printed here.
            if not (isinstance(error, StepFailed) and error.__cause__ is not None):
                print_failure(self.row, error)
            if outage_delay_ms is not None and self._is_waiting:
                logger.warning("task %r still waits for its provider: %r", self.row.id, error)
                error = Release(outage_delay_ms)
            else:
                logger.error("the handler of task %r failed", self.row.id, exc_info=error)
                # If the step has attempts left but the task allows only one, release the task below
                # instead of failing it.
                if not (self.steps and self.steps.is_retried(error) and self.row.max_attempts == 1):
                    await self._fail(error, is_final=is_final, outage_delay_ms=outage_delay_ms)
                    return
        try:
            if is_cancelled and error is None and effects:
                # After this error type, neither `retry` nor a retried parent restarts the task.
                end = self.step("fail", error=EFFECTS_KEPT)
            elif is_cancelled or error is not None:
                own_ms = error.delay_ms if isinstance(error, Release) else None
                end = self.step("release", delay_ms=self._delay_ms(own_ms))
            else:
                end = self._completion(outcome.result)
            await self.commit(self, [*effects, end] if error is None else [end])
        except Exception as refusal:
            logger.warning("the outcome of task %r was rejected: %s", self.row.id, refusal)
            print_failure(self.row, refusal)
            is_final = not isinstance(refusal, HoldfastError) or is_never_stored(refusal)
            failure = self.convert_refusal(refusal) if self.convert_refusal else refusal
            await self._fail(failure, is_final=is_final and error is None)

    def _completion(self, result: Any) -> Operation:
        if result is None:
            body = b'{"epoch":%d}' % self.row.epoch
            return Operation("POST", f"tasks/{self.row.id}/complete", "write", body=body)
        check.json(result, "result")
        if self.row.parent and check.is_deeper(result, DEEPEST_RESULT):
            problem = f"has more than {DEEPEST_RESULT} levels of nesting: return it as JSON text"
            raise StepMisuse("the result of a child", problem)
        return self.step("complete", result=result)

    async def _suspend(self, wait: Suspension) -> None:
        try:
            await self.send(replace(self.action("suspend", vars(wait)), kind="repeatable"))
        except Fenced:
            return  # An earlier request has suspended the task, or this worker has lost it.
        except HoldfastError as refusal:
            outcome = outcome_of_refusal(f"wait {wait.name!r}", refusal)
            logger.error("task %r failed: %s", self.row.id, outcome.error)
            print_failure(self.row, outcome.error or refusal)
            await self._fail(outcome.error or refusal, is_final=outcome.is_final)

    async def send(self, operation: Operation) -> None:
        await call(self.scope.unfenced(), operation, {"deadline_ms": math.inf})

    def describe(self, error: BaseException) -> dict[str, str | None] | None:
        try:
            if isinstance(error, StepFailed):
                described = TaskError(error.type, error.message)
            elif self._describe_error is None:
                described = TaskError(type(error).__name__, explained(error))
            else:
                described = self._describe_error(error, self.row)
            texts = {"type": described.type, "message": described.message}
            return {name: text and str(text)[:LONGEST_MESSAGE] for name, text in texts.items()}
        except Exception:
            logger.exception("cannot describe the error of task %r", self.row.id)
            return None

    def _delay_ms(self, own_ms: float | None) -> float | None:
        """Returns the longer of two retry delays: `own_ms`, and the backoff of the failed steps.

        Returns None if neither is set, so that the task's own backoff applies.
        """
        delays = [own_ms, self.steps.backoff_ms if self.steps else None]
        return max((each for each in delays if each is not None), default=None)

    async def _fail_with_reset(self, fields: dict[str, Any]) -> bool:
        """If this failure is final, sends it with a record that resets the steps' failure counts.

        A manual retry then starts with fresh counts. Returns False if the caller must send a plain
        `fail` instead.
        """
        if not self._is_last_failure(fields.get("retry")):
            return False
        try:
            history = self.steps.history if self.steps else None
            if not (history or History(await read_records(self))).failures:
                return False
            # Storing the reset record lowers `attempt`, which would allow a retry, so forbid one.
            reset = self.action("steps", {"name": RESET + new_id()})
            request = transaction_of([reset, self.action("fail", fields | {"retry": False})])
            await self.send(replace(request, kind="repeatable"))
        except HoldfastError as refusal:
            if not isinstance(refusal, Fenced):
                logger.warning("cannot reset the steps of task %r: %s", self.row.id, refusal)
            return False
        return True

    async def _fail(
        self, error: BaseException, *, is_final: bool, outage_delay_ms: int | None = None
    ) -> None:
        """Fails the attempt.

        If `outage_delay_ms` is given, the error is stored with the type OUTAGE_TYPE, which marks
        the start of a provider outage. The retry is then delayed by at least that time.
        """
        choices: dict[str, Any] = {**error.choices} if isinstance(error, Fail) else {}
        described = self.describe(error)
        if outage_delay_ms is not None:
            texts = described or {}
            # If the error has no message, like a timeout, store its class name as the message.
            described = {"type": OUTAGE_TYPE, "message": texts.get("message") or texts.get("type")}
            choices["delay_ms"] = outage_delay_ms
        choices["delay_ms"] = self._delay_ms(choices.get("delay_ms"))
        if is_final:
            choices = {"retry": False}
        # After each 400 or 413, fall back to the next, smaller request body.
        forms: list[dict[str, Any]] = [
            {"error": described, **choices},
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
