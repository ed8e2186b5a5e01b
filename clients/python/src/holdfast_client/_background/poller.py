"""A worker's registration, its one poll at a time, and the tasks that the polls bring."""

import asyncio
import math
import os
import re
import socket
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, replace

from .._async.call import call, call_unless_absent
from .._cluster import Cluster, Scope
from .._errors import HoldfastError, is_absence, is_refusal, logger
from .._io_async import sleep_until, until
from .._operation import Operation, with_query, write
from .._rows import TaskRow, load
from .._time import Backoff, now
from . import thread
from .endings import Outcome, Release
from .run import DescribeError, Run, StopReason
from .steps import GRACE_S

MOST_TAKEN = 32
LONGEST_WAIT_MS = 30_000
SHORT_WAIT_MS = 200  # The return of a stopped handler wakes no poll.
# After the grace period: for the ends that are under way, and for all that is left.
LAST_ENDS_MS = 2500
LEAVE_MS = 5000
# How long a handler may take to return after it was told to stop, before the worker warns.
STUCK_AFTER_S = {"lost": 5, "cancelled": 30, "ended": GRACE_S}
FOREVER = {"deadline_ms": math.inf}

Launch = Callable[[Run, Callable[[Outcome], None]], None]
"""Starts the handler elsewhere. Any thread may then pass its outcome to the function."""


@dataclass(frozen=True)
class WorkerSettings:
    agent_id: str
    concurrency: int
    ttl_ms: int
    grace_ms: float
    address: str | None
    metadata: dict[str, str] | None
    describe_error: DescribeError | None


class Poller:
    """Serves once. All methods are for the background thread."""

    def __init__(self, cluster: Cluster, settings: WorkerSettings, launch: Launch) -> None:
        host = re.sub(r"[^\w.-]", "-", socket.gethostname(), flags=re.ASCII)[:100]
        self._path = f"agents/{settings.agent_id}/instances/{host}-{os.urandom(6).hex()}"
        self._scope = Scope(cluster)
        self._settings = settings
        self._launch = launch
        self._holding: dict[str, Run] = {}  # Those that polls name, by task id.
        self._named: dict[str, Run] = {}  # Those that the last poll has named.
        self._waiting: list[Run] = []
        self._running: set[Run] = set()
        self._ending: set[asyncio.Task[None]] = set()
        self._stuck_timers: dict[Run, asyncio.TimerHandle] = {}
        self._changed = asyncio.Event()
        self._epoch: int | None = None
        self._sent_at = 0.0
        self._renewed_at = 0.0  # When the last poll that was answered was sent.
        self._is_closing = False
        self._is_grace_over = False

    def close(self) -> None:
        self._is_closing = True
        self._start_waiting()
        self._changed.set()

    def end_grace(self) -> None:
        self._is_grace_over = True
        self.close()

    async def serve(self) -> None:
        """Until it is closed. Raises the error with which the cluster refuses the worker."""
        polling = thread.spawn(self._poll_forever())
        polling.add_done_callback(lambda _: self._changed.set())
        watching = thread.spawn(self._watch_process())
        await self._wait(lambda: self._is_closing or polling.done())
        await self._wait(
            lambda: self._is_grace_over or polling.done() or not (self._running or self._ending),
            self._settings.grace_ms,
        )
        began = now()
        is_refused = polling.done()
        self._stop_all("lost" if is_refused else "shutdown")
        # Deleting the instance needs the epoch of a registration that is under way.
        await self._wait(lambda: self._epoch is not None or polling.done(), LAST_ENDS_MS)
        polling.cancel()
        watching.cancel()
        for timer in self._stuck_timers.values():
            timer.cancel()
        await self._wait(lambda: not self._ending, began + LAST_ENDS_MS - now())
        for ending in self._ending:
            ending.cancel()
        if is_refused:
            polling.result()
        elif self._epoch is not None:
            leave = write("DELETE", with_query(self._path, {"epoch": self._epoch}))
            try:
                await call_unless_absent(
                    self._scope, leave, {"deadline_ms": began + LEAVE_MS - now()}
                )
            except HoldfastError as error:
                logger.warning("the worker stays registered until its lease ends: %s", error)

    async def _wait(self, is_over: Callable[[], bool], limit_ms: float = math.inf) -> None:
        with suppress(TimeoutError):
            async with until(now() + limit_ms):
                while not is_over():
                    self._changed.clear()
                    await self._changed.wait()

    async def _watch_process(self) -> None:
        ttl_ms = self._settings.ttl_ms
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

    # --- Polls ---

    async def _poll_forever(self) -> None:
        backoff = Backoff()
        while True:
            began = now()
            try:
                if self._epoch is None:
                    self._epoch = await self._register()
                    self._changed.set()
                await self._poll()
                backoff = Backoff()
            except HoldfastError as error:
                if self._epoch is not None and is_absence(error):
                    self._epoch = None
                elif is_refusal(error):
                    raise
                else:
                    self._note_failure(began)
                logger.warning("%s; the worker continues", error)
                await sleep_until(now() + backoff.next())

    def _note_failure(self, began: float) -> None:
        """Only an attempt that began after the lease counts: a blocked process asks first."""
        if began - self._renewed_at > self._settings.ttl_ms:
            self._stop_all("lost")

    async def _register(self) -> int:
        fields = ("ttl_ms", "address", "metadata")
        operation = write(
            "PUT", self._path, {name: getattr(self._settings, name) for name in fields}
        )

        def renew(began: float) -> Operation:
            self._note_failure(began)
            return operation

        return int((await call(self._scope, operation, FOREVER, renew)).body["epoch"])

    def _next_poll(self, failed_at: float | None = None) -> Operation:
        if failed_at is not None:
            self._note_failure(failed_at)
        self._sent_at = now()
        self._named = dict(self._holding)
        free = self._settings.concurrency - len(self._running) - len(self._waiting)
        has_stopped = any(run.stop_reason for run in self._running)
        wait_ms = SHORT_WAIT_MS if has_stopped else min(self._settings.ttl_ms // 3, LONGEST_WAIT_MS)
        body = {
            "epoch": self._epoch,
            "holding": {id: run.row.epoch for id, run in self._named.items()},
            "take": 0 if self._is_closing else min(max(free, 0), MOST_TAKEN),
            "wait_ms": wait_ms,
        }
        return replace(
            write("POST", f"{self._path}/poll", body), kind="repeatable", wait_ms=wait_ms
        )

    async def _poll(self) -> None:
        reply = await call(self._scope, self._next_poll(), FOREVER, self._next_poll)
        self._renewed_at = self._sent_at
        for id, reason in reply.body["stop"].items():
            if (run := self._named.get(id)) is not None:
                self._forget(run)
                self._stop(run, "cancelled" if reason == "cancelled" else "lost")
        for data in reply.body["tasks"]:
            self._accept(load(TaskRow, data))
        self._start_waiting()

    # --- Runs ---

    def _accept(self, row: TaskRow) -> None:
        if (earlier := self._holding.get(row.id)) is not None:
            if earlier.row.epoch == row.epoch:
                return
            self._stop(earlier, "lost")
        run = Run(self._scope.cluster, row, self._settings.describe_error)
        run.on_overdue = self._end_overdue
        self._holding[row.id] = run
        self._waiting.append(run)

    def _start_waiting(self) -> None:
        while self._waiting and self._is_closing:
            self._end(self._waiting.pop(0), Outcome(error=Release()))
        while self._waiting and len(self._running) < self._settings.concurrency:
            self._start(self._waiting.pop(0))

    def _start(self, run: Run) -> None:
        def on_return(outcome: Outcome) -> None:
            if run.steps is None or run.has_returned:
                on_settled(outcome)
            else:
                run.steps.settle(outcome, lambda: on_settled(outcome))

        def on_settled(outcome: Outcome) -> None:
            self._running.discard(run)
            if (timer := self._stuck_timers.pop(run, None)) is not None:
                timer.cancel()
            if run.has_returned:  # It was overdue.
                self._changed.set()
            else:
                self._end(run, outcome)
            self._start_waiting()

        self._running.add(run)
        self._launch(run, lambda outcome: thread.soon(on_return, outcome))

    def _end(self, run: Run, outcome: Outcome) -> None:
        def on_answer(ending: asyncio.Task[None]) -> None:
            self._ending.discard(ending)
            self._forget(run)
            self._changed.set()

        run.has_returned = True
        ending = thread.spawn(run.end(outcome))
        self._ending.add(ending)
        ending.add_done_callback(on_answer)

    def _end_overdue(self, run: Run) -> None:
        """The handler keeps its slot until it returns."""
        self._warn_stuck(run, "ended")
        self._end(run, Outcome())
        if run.interrupt is not None and not run.is_interrupted:
            run.interrupt()

    def _stop(self, run: Run, reason: StopReason) -> None:
        run.stop(reason)
        if run in self._waiting:
            self._waiting.remove(run)
            self._end(run, Outcome(error=Release()))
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
            self._settings.agent_id,
            STUCK_AFTER_S[reason],
            reason,
        )

    def _stop_all(self, reason: StopReason) -> None:
        for run in [*self._waiting, *self._running]:
            self._stop(run, reason)

    def _forget(self, run: Run) -> None:
        if self._holding.get(run.row.id) is run:
            del self._holding[run.row.id]
