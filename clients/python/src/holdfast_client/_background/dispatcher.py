"""Dispatches the tasks that a worker has polled to its handlers, and shuts the worker down."""

import asyncio
import math
import os
import re
import socket
from collections import OrderedDict, deque
from collections.abc import Callable
from contextlib import suppress

from .._cluster import Cluster, Scope
from .._errors import logger
from .._handlers import LoopHandlers, ThreadHandlers
from .._io_async import sleep_until, until
from .._time import now
from . import thread
from .commits import Commits
from .endings import Outcome, Release
from .provider_wait import read_waited_ms
from .registration import MOST_HELD, Registration, WorkerSettings
from .run import Run, StopReason
from .steps import GRACE_S

LONGEST_START_MS = 10  # How long the next poll waits for the previous poll's handlers to start.
# Time limits from the end of the grace period: LAST_ENDS_MS for sending the last outcomes, and
# LEAVE_MS for the whole shutdown.
LAST_ENDS_MS = 2500
LEAVE_MS = 5000
# When the worker is closing, steps may start only during this fraction of the grace period, which
# lets short handlers finish.
STEPS_SHARE_OF_GRACE = 0.1
# Maps a stop reason to how long the handler may keep running before the worker logs a warning.
STUCK_AFTER_S = {"lost": 5, "cancelled": 30, "ended": GRACE_S}


class Dispatcher:
    """Runs one worker. serve() may be called only once.

    Handlers' threads call _post_return() and _is_leaving(). The rest runs in the background thread.
    """

    def __init__(
        self, cluster: Cluster, settings: WorkerSettings, handlers: LoopHandlers | ThreadHandlers
    ) -> None:
        self.scope = Scope(cluster).for_background()
        self.settings = settings
        self.commits = Commits(self.scope)
        self.changed = asyncio.Event()
        self.is_closing = False
        self._handlers = handlers
        # A run moves from _preparing (optional) to _waiting (for a free handler) to _running.
        self._preparing: dict[Run, tuple[Registration, asyncio.Task[None]]] = {}
        self._waiting: OrderedDict[Run, Registration] = OrderedDict()
        self._running: dict[Run, Registration] = {}
        self._returns: deque[tuple[Run, Outcome]] = deque()
        self._is_woken = False
        self._ending: set[asyncio.Task[None]] = set()
        self._stuck_timers: dict[Run, asyncio.TimerHandle] = {}
        self._is_grace_over = False
        self._last_step_at = math.inf

    def close(self) -> None:
        last_step_at = now() + STEPS_SHARE_OF_GRACE * self.settings.grace_ms
        self._last_step_at = min(self._last_step_at, last_step_at)
        self.is_closing = True
        self._start_waiting()
        self.changed.set()

    def end_grace(self) -> None:
        self._is_grace_over = True
        self.close()

    async def serve(self) -> None:
        """Runs until the worker is closed. Raises the error if the cluster rejects the worker."""
        errors: dict[Registration, Exception] = {}

        async def poll(registration: Registration) -> None:
            try:
                await registration.poll_forever()
            except Exception as error:
                errors[registration] = error
                self.changed.set()

        registrations = self._new_registrations()
        loops = [thread.spawn(each) for each in (*map(poll, registrations), self._watch_process())]
        await self._wait(lambda: self.is_closing or errors)
        await self._wait(
            lambda: self._is_grace_over or errors or not (self._running or self._ending),
            self.settings.grace_ms,
        )
        began = now()
        refusal = next(iter(errors.values()), None)
        self.is_closing = True
        for registration in registrations:
            registration.stop_all("shutdown" if refusal is None else "lost")
        # Wait for registrations in flight, because deleting an instance requires its epoch.
        await self._wait(
            lambda: all(each.epoch is not None or each in errors for each in registrations),
            LAST_ENDS_MS,
        )
        for loop in loops:
            loop.cancel()
        for timer in self._stuck_timers.values():
            timer.cancel()
        await self._wait(lambda: not self._ending, began + LAST_ENDS_MS - now())
        for ending in self._ending:
            ending.cancel()
        self.commits.close()
        left_ms = began + LEAVE_MS - now()
        await asyncio.gather(*(each.leave(left_ms) for each in registrations if each not in errors))
        if refusal is not None:
            raise refusal

    def _new_registrations(self) -> list[Registration]:
        """Splits concurrency + prefetch evenly among as few instances as MOST_HELD allows."""
        host = re.sub(r"[^\w.-]", "-", socket.gethostname(), flags=re.ASCII)[:100]
        name = f"{host}-{os.urandom(6).hex()}"
        capacity = self.settings.concurrency + self.settings.prefetch
        count = math.ceil(capacity / MOST_HELD)
        return [
            Registration(self, f"{name}-{i + 1}" if i else name, math.ceil((capacity - i) / count))
            for i in range(count)
        ]

    async def _wait(self, is_over: Callable[[], object], limit_ms: float = math.inf) -> None:
        with suppress(TimeoutError):
            async with until(now() + limit_ms):
                while not is_over():
                    self.changed.clear()
                    await self.changed.wait()

    async def _watch_process(self) -> None:
        ttl_ms = self.settings.ttl_ms
        while True:
            since = now()
            await sleep_until(since + ttl_ms / 20)
            if now() - since > ttl_ms / 2:
                logger.warning(
                    "the process was blocked for %d ms, and a worker loses its tasks after %d ms: "
                    "move C code that holds the interpreter's lock to another process, "
                    "or raise ttl_ms",
                    now() - since,
                    ttl_ms,
                )

    # --- Starting and ending runs ---

    def accept(self, run: Run, registration: Registration) -> None:
        run.on_overdue = self._end_overdue
        run.is_leaving = self._is_leaving
        run.outage_ms = self.settings.outage_ms
        if run.may_have_waited:
            self._preparing[run] = registration, thread.spawn(self._prepare(run))
        else:
            self._waiting[run] = registration

    async def _prepare(self, run: Run) -> None:
        """Reads how long the task has waited for its provider. Polls continue meanwhile."""
        try:
            run.waited_ms = await read_waited_ms(self.scope, run.row)
        finally:
            if run in self._preparing:  # Otherwise, _release() has already removed it.
                self._waiting[run], _ = self._preparing.pop(run)
                self._start_waiting()

    def _is_leaving(self) -> bool:
        return now() >= self._last_step_at

    async def start_accepted(self) -> None:
        """Starts the accepted tasks' handlers, and waits briefly until they have begun.

        The results of fast handlers can then be sent with the next poll.
        """
        self._start_waiting()
        have_begun = asyncio.Event()
        self._handlers.after_launches(lambda: thread.soon(have_begun.set))
        with suppress(TimeoutError):
            async with until(now() + LONGEST_START_MS):
                await have_begun.wait()

    def _start_waiting(self) -> None:
        if self.is_closing:
            for run in [*self._preparing, *self._waiting]:
                self._release(run)
        count = min(len(self._waiting), self.settings.concurrency - len(self._running))
        if started := dict(self._waiting.popitem(last=False) for _ in range(count)):
            self._running |= started
            for run in started:
                run.started_at = now()
            self._handlers.launch([*started], self._post_return)

    def _release(self, run: Run) -> None:
        """Returns a task whose handler has not started to the agent's queue."""
        if run in self._preparing:
            registration, preparation = self._preparing.pop(run)
            preparation.cancel()
        else:
            registration = self._waiting.pop(run)
        registration.active.remove(run)
        self._end(run, registration, Outcome(error=Release()))

    def _post_return(self, run: Run, outcome: Outcome) -> None:
        """Passes a handler's outcome to the background thread, with one wake-up per batch."""
        self._returns.append((run, outcome))
        if not self._is_woken:
            self._is_woken = True
            thread.soon(self._on_returns)

    def _on_returns(self) -> None:
        self._is_woken = False  # Cleared before the queue is read, so that no return is missed.
        while self._returns:
            self._on_return(*self._returns.popleft())
        self._start_waiting()

    def _on_return(self, run: Run, outcome: Outcome) -> None:
        def on_settled() -> None:
            self._free_slot(run, outcome)
            self._start_waiting()

        if run.steps is None or run.has_returned:
            self._free_slot(run, outcome)
        else:
            run.steps.settle(outcome, on_settled)

    def _free_slot(self, run: Run, outcome: Outcome) -> None:
        registration = self._running.pop(run)
        registration.active.remove(run)
        if (timer := self._stuck_timers.pop(run, None)) is not None:
            timer.cancel()
        if run.has_returned:  # _end_overdue() has already ended the run.
            self.changed.set()
        else:
            self._end(run, registration, outcome)

    def _end(self, run: Run, registration: Registration, outcome: Outcome) -> None:
        def on_answer(ending: asyncio.Task[None]) -> None:
            self._ending.discard(ending)
            registration.forget(run)
            self.changed.set()

        run.has_returned = True
        ending = asyncio.create_task(run.end(outcome))
        self._ending.add(ending)
        ending.add_done_callback(on_answer)

    def _end_overdue(self, run: Run) -> None:
        """Sends the outcome although the handler is still running. The handler keeps its slot."""
        self._warn_stuck(run, "ended")
        self._end(run, self._running[run], Outcome())
        if run.interrupt is not None and not run.is_interrupted:
            run.interrupt()

    def stop(self, run: Run, reason: StopReason) -> None:
        run.stop(reason)
        if run in self._preparing or run in self._waiting:
            self._release(run)
        elif run in self._running and run not in self._stuck_timers and reason in STUCK_AFTER_S:
            self._stuck_timers[run] = asyncio.get_running_loop().call_later(
                STUCK_AFTER_S[reason], self._warn_stuck, run, reason
            )

    def _warn_stuck(self, run: Run, reason: StopReason) -> None:
        logger.warning(
            "the handler of task %r (agent %r) is still running %d s after it was told to stop "
            "(%s), and occupies one of the worker's slots: "
            "give its calls a timeout, or check task.stopping",
            run.row.id,
            self.settings.agent_id,
            STUCK_AFTER_S[reason],
            reason,
        )
