"""The blocking and asyncio clients, and the task objects that are passed to handlers."""

import inspect
import threading
from collections.abc import Awaitable, Callable, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from typing import Any, Self, TypedDict, Unpack, overload

from . import _checks as check
from ._async.call import call as async_call
from ._async.client import AsyncClient
from ._background.draft import DraftWriter
from ._background.registration import DEFAULT_TTL_MS, WorkerSettings
from ._background.retries import Retries
from ._background.run import DescribeError, Run, StopReason
from ._background.step import Step
from ._background.steps import steps_of
from ._cluster import Cluster, Scope
from ._collector import Operations
from ._hooks import RequestInfo, wrap_handler
from ._operation import given
from ._options import Consistency, NewChild, TokenSource
from ._rows import ChildOutcome, Signal, TaskRow, build_row
from ._settings import Certificates
from ._step_calls import arun_children, arun_step, arun_wait, run_children, run_step, run_wait
from ._sync.call import call
from ._sync.client import Client
from ._worker import Worker

RequestHook = Callable[[RequestInfo], AbstractContextManager[object]]
HandlerHook = Callable[["Task | AsyncTask"], AbstractContextManager[object]]


class WorkerOptions(TypedDict, total=False):
    concurrency: int
    """How many handlers run at a time: 1 (the default) to 10 000."""
    prefetch: int
    """How many extra tasks are fetched to wait for a free handler: 0 (the default) to 10 000."""
    ttl_ms: int
    """The lease: the worker counts as lost this long after its last poll; 15 000 by default."""
    grace_ms: float
    """How long closing waits for handlers; 25 000 by default."""
    outage_ms: float
    """How long a task waits after an error that `flag_outage()` has flagged; 900 000 by default."""
    address: str | None
    metadata: dict[str, str] | None
    describe_error: DescribeError | None
    """Builds the error that is stored with the task, and that the session's followers see.

    By default, the error has the exception's class name and text.
    """


WORKER: check.Shape = {
    "concurrency": check.integer(1, 10_000),
    "prefetch": check.integer(0, 10_000),
    "ttl_ms": check.integer(1000, 300_000),
    "grace_ms": check.limit_ms,
    "outage_ms": check.limit_ms,
    "address": check.text,
    "metadata": check.metadata,
    "describe_error": check.function,
}


class _Base:
    def __init__(
        self,
        endpoints: str | Sequence[str] | None = None,
        *,
        namespace: str | None = None,
        token: str | TokenSource | None = None,
        ca: Certificates | None = None,
        allow_plain_http: bool = False,
        consistency: Consistency = "linearizable",
        deadline_ms: float = 30_000,
        around_request: RequestHook | None = None,
        around_handler: HandlerHook | None = None,
    ) -> None:
        """Creates a client, without sending a request.

        If None, `endpoints`, `namespace`, `token` and `ca` are read from the environment variables
        HOLDFAST_ENDPOINTS, HOLDFAST_NAMESPACE, HOLDFAST_TOKEN and HOLDFAST_CA.
        """
        self._scope = Scope(
            Cluster(
                endpoints,
                namespace,
                token,
                ca,
                allow_plain_http,
                consistency,
                deadline_ms,
                around_request,
                around_handler,
            )
        )

    @classmethod
    def _of(cls, scope: Scope) -> Self:
        client = cls.__new__(cls)
        client._scope = scope
        return client

    @property
    def namespace(self) -> str:
        return self._scope.cluster.namespace

    def as_sync(self) -> "Holdfast":
        """A blocking client with the same settings."""
        return Holdfast._of(self._scope)

    def as_async(self) -> "AsyncHoldfast":
        """A client for asyncio with the same settings."""
        return AsyncHoldfast._of(self._scope)

    @overload
    def worker(
        self,
        agent_id: str,
        handler: Callable[["AsyncTask"], Awaitable[object]],
        **options: Unpack[WorkerOptions],
    ) -> Worker: ...

    @overload
    def worker(
        self, agent_id: str, handler: Callable[["Task"], object], **options: Unpack[WorkerOptions]
    ) -> Worker: ...

    def worker(
        self, agent_id: str, handler: Callable[[Any], object], **options: Unpack[WorkerOptions]
    ) -> Worker:
        """A worker for this agent's tasks. The handler's return value is the task's result.

        An `async def` runs in the loop that calls `serve()`, and a `def` in a pool of threads.
        """
        check.id(agent_id, "agent_id")
        check.function(handler, "handler")
        check.keywords(options, WORKER)
        settings = WorkerSettings(
            agent_id,
            given(options, "concurrency", 1),
            given(options, "ttl_ms", DEFAULT_TTL_MS),
            given(options, "grace_ms", 25_000),
            given(options, "address"),
            given(options, "metadata"),
            given(options, "describe_error"),
            given(options, "prefetch", 0),
            given(options, "outage_ms", 900_000),
        )
        is_async = any(map(inspect.iscoroutinefunction, (handler, type(handler).__call__)))
        kind = AsyncTask if is_async else Task
        if (hook := self._scope.cluster.around_handler) is not None:
            handler = wrap_handler(hook, handler, is_async)
        return Worker(
            self._scope.cluster,
            settings,
            lambda run: handler(kind._of(run)),
            is_async,
        )


class Holdfast(_Base, Client):
    """A blocking client for one namespace. Threads can share it, and it needs no closing."""


class AsyncHoldfast(_Base, AsyncClient):
    """A client for asyncio, for one namespace. Any loop can use it, and it needs no closing."""


@dataclass(frozen=True)
class _RunningTask(TaskRow):
    _run: Run = field(repr=False)

    def __post_init__(self) -> None:
        # Remove the row's `children` count, which would shadow the method.
        object.__delattr__(self, "children")

    @classmethod
    def _of(cls, run: Run) -> Self:
        values = {**vars(run.row), "_run": run}
        del values["children"]
        return build_row(cls, values)

    @property
    def effects(self) -> Operations:
        """Operations that commit atomically with the end of the task, or not at all."""
        return self._run.effects

    @property
    def stopping(self) -> threading.Event:
        """Set when the handler should stop."""
        return self._run.stopping

    @property
    def stop_reason(self) -> StopReason | None:
        return self._run.stop_reason

    def discard_effect(self, index: int) -> None:
        """Removes an effect. `index` is the value that the effect's method returned."""
        self._run.effects._discard(index)

    def draft(self, *, session_epoch: int | None = None) -> DraftWriter:
        """A new draft in the task's session. It is stopped when the handler returns."""
        return self._run.draft(session_epoch)


class Task(_RunningTask):
    """The argument of a `def` handler: the task's row, with methods for working on the task."""

    @property
    def client(self) -> Holdfast:
        """A client whose writes raise Fenced once this attempt is over."""
        return Holdfast._of(self._run.scope)

    def save_progress(self, progress: Any) -> None:
        """Stores up to 16 KiB of JSON, which the next attempt finds in `progress`."""
        check.json(progress, "progress")
        call(self._run.scope, self._run.step("progress", progress=progress), {})

    def step(
        self,
        name: str,
        work: Callable[[Step], object],
        *,
        max_attempts: int | None = None,
        backoff_ms: float | None = None,
        max_backoff_ms: float | None = None,
    ) -> Any:
        """Calls `work` and stores its value as JSON. Later runs return the stored value.

        The options are the step's retry policy. Each defaults to the task's setting.
        """
        retries = Retries(max_attempts, backoff_ms, max_backoff_ms)
        return run_step(steps_of(self._run), name, work, retries)

    def children(  # type: ignore[override]
        self, name: str, tasks: Sequence[NewChild], *, timeout_ms: float
    ) -> list[ChildOutcome]:
        """Creates the child tasks once, waits for all, and returns their outcomes in order."""
        return run_children(steps_of(self._run), name, tasks, timeout_ms)

    def wait_for(self, name: str, *, timeout_ms: float) -> Signal | None:
        """Suspends the task until the signal `name` arrives, and returns it. None on timeout."""
        return run_wait(steps_of(self._run), name, timeout_ms)

    def sleep(self, name: str, ms: float) -> None:
        """Suspends the task for `ms` milliseconds, or until the signal `name` arrives."""
        self.wait_for(name, timeout_ms=ms)


class AsyncTask(_RunningTask):
    """The argument of an `async def` handler: the task's row, with methods for working on it."""

    @property
    def client(self) -> AsyncHoldfast:
        """A client whose writes raise Fenced once this attempt is over."""
        return AsyncHoldfast._of(self._run.scope)

    async def save_progress(self, progress: Any) -> None:
        """Stores up to 16 KiB of JSON, which the next attempt finds in `progress`."""
        check.json(progress, "progress")
        await async_call(self._run.scope, self._run.step("progress", progress=progress), {})

    async def step(
        self,
        name: str,
        work: Callable[[Step], object],
        *,
        max_attempts: int | None = None,
        backoff_ms: float | None = None,
        max_backoff_ms: float | None = None,
    ) -> Any:
        """Calls `work` and stores its value as JSON. Later runs return the stored value.

        An awaitable value is awaited. Once `work` has begun, only stopping the task cancels it.
        The options are the step's retry policy. Each defaults to the task's setting.
        """
        retries = Retries(max_attempts, backoff_ms, max_backoff_ms)
        return await arun_step(steps_of(self._run), name, work, retries)

    async def children(  # type: ignore[override]
        self, name: str, tasks: Sequence[NewChild], *, timeout_ms: float
    ) -> list[ChildOutcome]:
        """Creates the child tasks once, waits for all, and returns their outcomes in order."""
        return await arun_children(steps_of(self._run), name, tasks, timeout_ms)

    async def wait_for(self, name: str, *, timeout_ms: float) -> Signal | None:
        """Suspends the task until the signal `name` arrives, and returns it. None on timeout."""
        return await arun_wait(steps_of(self._run), name, timeout_ms)

    async def sleep(self, name: str, ms: float) -> None:
        """Suspends the task for `ms` milliseconds, or until the signal `name` arrives."""
        await self.wait_for(name, timeout_ms=ms)
