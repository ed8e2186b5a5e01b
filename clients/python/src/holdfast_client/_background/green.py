"""Runs the background thread in a process that gevent has monkey-patched.

There, threading.Thread starts a greenlet, so a native thread is used instead. asyncio records its
running loop per native thread: a loop in a greenlet would appear to run in all other greenlets, and
Django would reject their database queries.
"""

import asyncio
import sys
from collections.abc import Callable
from concurrent.futures import Executor, Future, wait
from queue import SimpleQueue
from typing import Any


def is_patched() -> bool:
    monkey = sys.modules.get("gevent.monkey")
    return monkey is not None and bool(monkey.is_module_patched("threading"))


def keep_hub_alive(future: Future[Any]) -> None:
    """Keeps a gevent timer pending until `future` is done.

    Without a pending event, gevent raises LoopExit in greenlets that wait for a native thread.
    """

    def watch() -> None:
        while not future.done():
            wait([future], timeout=1)

    sys.modules["gevent"].spawn(watch)


class _Greenlets(Executor):
    def submit(self, function: Callable[..., Any], /, *values: Any, **named: Any) -> Future[Any]:
        # If the greenlet completed the future itself, asyncio would not wake the sleeping loop,
        # because both are in one native thread.
        in_loop = asyncio.get_running_loop().call_soon_threadsafe

        def run() -> None:
            try:
                in_loop(future.set_result, function(*values, **named))
            except Exception as error:
                in_loop(future.set_exception, error)

        future: Future[Any] = Future()
        future.set_running_or_notify_cancel()
        sys.modules["gevent"].spawn(run)
        return future


class _Loop(asyncio.SelectorEventLoop):
    """Resolves names in greenlets, since the default executor could not be joined at exit."""

    def run_in_executor(self, executor: Any, func: Any, *args: Any) -> asyncio.Future[Any]:  # type: ignore[override]
        return super().run_in_executor(executor or _Greenlets(), func, *args)


def start_loop() -> asyncio.AbstractEventLoop:
    """Runs a new event loop in a native thread, which must also create the loop's selector."""
    original = sys.modules["gevent.monkey"].get_original
    created: SimpleQueue[_Loop | Exception] = original("queue", "SimpleQueue")()

    def run() -> None:
        try:
            created.put(loop := _Loop())
        except Exception as error:
            created.put(error)
        else:
            loop.run_forever()

    original("_thread", "start_new_thread")(run, ())
    if isinstance(outcome := created.get(), Exception):
        raise outcome
    return outcome
