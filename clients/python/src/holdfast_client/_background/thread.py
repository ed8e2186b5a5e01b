"""The process's background thread, which renews leases even while the application is blocked."""

import asyncio
import atexit
import contextvars
import os
import threading
from collections.abc import Callable, Coroutine
from concurrent.futures import Future, wait
from contextlib import suppress
from typing import Any

from .._errors import logger
from . import green

is_current = contextvars.ContextVar("holdfast_background", default=False)
"""True in code that runs in the background thread."""

_mutex = threading.RLock()  # Reentrant, because a signal handler may interrupt its holder.
# One loop per process id, because the thread does not survive a fork.
_loops: dict[int, asyncio.AbstractEventLoop] = {}
_tasks: set[asyncio.Task[Any]] = set()  # Strong references: a loop holds its tasks only weakly.


def _after_fork() -> None:
    global _mutex
    _mutex = threading.RLock()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)


def _start_loop() -> asyncio.AbstractEventLoop:
    if green.is_patched():
        loop = green.start_loop()
    else:
        loop = asyncio.new_event_loop()
        threading.Thread(target=loop.run_forever, name="holdfast", daemon=True).start()
    loop.set_exception_handler(
        lambda _, what: logger.error("%s", what["message"], exc_info=what.get("exception"))
    )
    return loop


def get_loop() -> asyncio.AbstractEventLoop:
    if (pid := os.getpid()) not in _loops:
        with _mutex:
            if pid not in _loops:
                _loops.setdefault(pid, _start_loop())
    return _loops[pid]


def soon(callback: Callable[..., object], *values: object) -> None:
    """Calls the function in the background thread."""
    context = contextvars.Context()
    context.run(is_current.set, True)
    get_loop().call_soon_threadsafe(callback, *values, context=context)


def spawn[Result](work: Coroutine[Any, Any, Result]) -> asyncio.Task[Result]:
    """Starts a task in the running loop, and holds a reference to it until it ends."""
    task = asyncio.create_task(work)
    _tasks.add(task)
    task.add_done_callback(_tasks.discard)
    return task


def cancel(task: asyncio.Task[Any]) -> None:
    """Cancels a task of any loop, from any thread."""
    with suppress(RuntimeError):  # The loop is closed, and its tasks have ended.
        task.get_loop().call_soon_threadsafe(task.cancel)


def start[Result](
    work: Callable[..., Coroutine[Any, Any, Result]], *values: object
) -> Future[Result]:
    """Runs the coroutine function in the background thread. Any thread can cancel the future."""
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
    if green.is_patched():
        green.keep_hub_alive(future)
    return future


@atexit.register
def _close_connections() -> None:
    """Closes the background loop's connection pools, by finalizing its async generators."""
    if os.getpid() in _loops:
        wait([start(get_loop().shutdown_asyncgens)], timeout=1)
