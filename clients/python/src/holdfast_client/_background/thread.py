"""The one background thread of a process, so that a blocked application keeps its leases."""

import asyncio
import atexit
import contextvars
import os
import threading
from collections.abc import Callable, Coroutine
from concurrent.futures import Future, wait
from typing import Any, TypeVar

from .._errors import logger

Result = TypeVar("Result")

_mutex = threading.RLock()  # A signal handler may interrupt its holder.
_loops: dict[int, asyncio.AbstractEventLoop] = {}  # By process: a fork copies no thread.
_tasks: set[asyncio.Task[Any]] = set()  # A loop refers to its tasks only weakly.


def _after_fork() -> None:
    global _mutex
    _mutex = threading.RLock()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)


def get_loop() -> asyncio.AbstractEventLoop:
    with _mutex:
        if os.getpid() not in _loops:
            loop = _loops[os.getpid()] = asyncio.new_event_loop()
            loop.set_exception_handler(
                lambda _, what: logger.error("%s", what["message"], exc_info=what.get("exception"))
            )
            threading.Thread(target=loop.run_forever, name="holdfast", daemon=True).start()
        return _loops[os.getpid()]


def soon(callback: Callable[..., object], *values: object) -> None:
    """Calls the function in the background thread."""
    get_loop().call_soon_threadsafe(callback, *values, context=contextvars.Context())


def spawn(work: Coroutine[Any, Any, Result]) -> asyncio.Task[Result]:
    """Starts a task in the running loop, and keeps it until it has ended."""
    task = asyncio.create_task(work)
    _tasks.add(task)
    task.add_done_callback(_tasks.discard)
    return task


def start(work: Callable[..., Coroutine[Any, Any, Result]], *values: object) -> Future[Result]:
    """Runs the function in the background thread. Any thread can cancel the future."""
    future: Future[Result] = Future()

    def finish(task: asyncio.Task[Result]) -> None:
        if task.cancelled():
            future.cancel()
        elif future.set_running_or_notify_cancel():
            error = task.exception()
            future.set_exception(error) if error else future.set_result(task.result())

    def begin() -> None:
        task = spawn(work(*values))
        task.add_done_callback(finish)
        future.add_done_callback(lambda _: soon(task.cancel))

    soon(begin)
    return future


@atexit.register
def _close_connections() -> None:
    """Each pool of connections closes with a generator of its loop."""
    if os.getpid() in _loops:
        wait([start(get_loop().shutdown_asyncgens)], timeout=1)
