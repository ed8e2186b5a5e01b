"""Executes steps and waits where the handler runs: in its threads, or in its event loop."""

import asyncio
import inspect
import time
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from concurrent.futures import CancelledError, Future
from contextlib import asynccontextmanager, contextmanager, nullcontext, suppress
from typing import Any

from ._background import thread
from ._background.endings import Outcome, Release, RunEnded
from ._background.retries import Retries
from ._background.step import Step
from ._background.steps import Steps
from ._io_async import cleaning_up
from ._options import NewChild, StepKind
from ._rows import ChildOutcome, Signal

Work = Callable[[Step], object]

# The pause when a step or wait raises immediately. Without it, a handler that catches RunEnded in a
# loop would starve other threads.
REFUSAL_PAUSE_S = 0.001


def _block(request: Future[None] | None) -> None:
    if request is not None:
        # The request is cancelled if the run has ended. Ignore that: Steps then raises RunEnded.
        with suppress(CancelledError):
            request.result()


@contextmanager
def _pending(
    steps: Steps, kind: StepKind, name: str, argument: object, retries: Retries | None = None
) -> Iterator[None]:
    is_accepted = False
    try:
        with steps.pending(kind, name, argument, retries) as ready:
            is_accepted = True
            _block(ready)
            yield
    finally:
        if not is_accepted:
            time.sleep(REFUSAL_PAUSE_S)


def _execute(step: Step, work: Work) -> Outcome:
    with step._executing():
        try:
            value = work(step)
        except BaseException as error:
            return Outcome(error=error)
    if inspect.iscoroutine(value):
        value.close()  # Avoids a "never awaited" warning. Steps.finish() rejects the value.
    return Outcome(value)


def _value_of(outcome: Outcome) -> Any:
    if outcome.error is not None:
        raise outcome.error
    return outcome.result


def run_step(steps: Steps, name: str, work: Work, retries: Retries) -> Any:
    with _pending(steps, "step", name, work, retries):
        if (step := steps.begin(name)) is not None:
            _block(steps.finish(step, _execute(step, work), retries))
        _block(steps.turn_of(name))
        return _value_of(steps.take_outcome(name, steps.order.end_in_thread))


def run_children(
    steps: Steps, name: str, tasks: Sequence[NewChild], timeout_ms: float
) -> list[ChildOutcome]:
    with _pending(steps, "wait", name, timeout_ms):
        _block(steps.begin_children(name, tasks, timeout_ms))
        return steps.take_children()


def run_wait(steps: Steps, name: str, timeout_ms: float) -> Signal | None:
    with _pending(steps, "wait", name, timeout_ms):
        return steps.take_signal(name, timeout_ms)


def _mark_handled(task: asyncio.Task[Any]) -> None:
    if not task.cancelled():
        task.exception()


@asynccontextmanager
async def _apending(
    steps: Steps, kind: StepKind, name: str, argument: object, retries: Retries | None = None
) -> AsyncIterator[None]:
    try:
        with steps.pending(kind, name, argument, retries) as ready:
            if kind == "step":
                steps.order.hold_in_loop()
            if ready is not None and not ready.done():
                await asyncio.wait([asyncio.wrap_future(ready)])
            else:
                # Yield, so that an overlapping call in another branch is detected.
                await asyncio.sleep(0)
            yield
    except RunEnded:
        # Suppress asyncio's "exception was never retrieved": the handler may not await this branch.
        if (task := asyncio.current_task()) is not None:
            task.remove_done_callback(_mark_handled)
            task.add_done_callback(_mark_handled)
        await asyncio.sleep(0)
        raise


async def _aexecute(step: Step, work: Work) -> Outcome:
    with step._executing():
        try:
            value = work(step)
            return Outcome(await value if inspect.isawaitable(value) else value)
        except KeyboardInterrupt:
            raise
        except BaseException as error:
            return Outcome(error=error)


class _Shield:
    """Postpones the caller's cancellation until the end of the block.

    asyncio.shield() is not enough: a TaskGroup would exit while its steps still execute, and the
    handler would close the resources that they use.
    """

    def __init__(self) -> None:
        self.cancellation: asyncio.CancelledError | None = None

    def __enter__(self) -> "_Shield":
        return self

    def __exit__(self, *error: object) -> None:
        if self.cancellation is not None:
            raise self.cancellation

    async def wait(self, future: asyncio.Future[Any]) -> None:
        while not future.done():
            try:
                with nullcontext() if self.cancellation is None else cleaning_up():
                    await asyncio.wait([future])
            except asyncio.CancelledError as error:
                self.cancellation = error

    async def wait_for_request(self, request: Future[None] | None) -> None:
        if request is not None and not request.done():
            await self.wait(asyncio.wrap_future(request))


def _outcome_of(body: asyncio.Task[Outcome]) -> Outcome:
    """Returns the outcome of the step's body.

    If a cancellation ended the body, re-raises it, so that a loop's shutdown fails no step.
    """
    # Release the task if a KeyboardInterrupt escaped from the body: the loop has already raised it.
    if body.exception() is not None:
        return Outcome(error=Release())
    outcome = body.result()
    if body.cancelling() and isinstance(outcome.error, asyncio.CancelledError):
        raise outcome.error
    return outcome


async def arun_step(
    steps: Steps, name: str, work: Work, retries: Retries, stop_delay_s: float = 0
) -> Any:
    """If the task is cancelled, a body that has begun gets `stop_delay_s` to finish."""
    async with _apending(steps, "step", name, work, retries):
        # Defer the caller's cancellation until the step's outcome is delivered. A replay then sees
        # the cancellation at the same point.
        with _Shield() as shield:
            if (step := steps.begin(name)) is not None:
                body = thread.spawn(_aexecute(step, work))
                steps.cancel_on_stop(body, stop_delay_s)
                await shield.wait(body)
                await shield.wait_for_request(steps.finish(step, _outcome_of(body), retries))
            await shield.wait_for_request(steps.turn_of(name))
            outcome = steps.take_outcome(name, steps.order.end_in_loop)
        return _value_of(outcome)


async def arun_children(
    steps: Steps, name: str, tasks: Sequence[NewChild], timeout_ms: float
) -> list[ChildOutcome]:
    async with _apending(steps, "wait", name, timeout_ms):
        with _Shield() as shield:
            await shield.wait_for_request(steps.begin_children(name, tasks, timeout_ms))
            return steps.take_children()


async def arun_wait(steps: Steps, name: str, timeout_ms: float) -> Signal | None:
    async with _apending(steps, "wait", name, timeout_ms):
        return steps.take_signal(name, timeout_ms)
