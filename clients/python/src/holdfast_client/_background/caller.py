"""Calls the application's token function on behalf of the background thread.

The function may read context variables, so it runs in the context of the code that started the
worker, lock or draft. It may also be slow, so it runs in another thread, except under gevent.
"""

import asyncio
import contextvars
import os
import queue
import threading
from collections.abc import Callable
from concurrent.futures import Future

from . import green

IDLE_S = 10


class _Pool:
    """A thread pool that grows on demand. Unlike ThreadPoolExecutor, it does not delay exit."""

    def __init__(self) -> None:
        self._jobs: queue.SimpleQueue[Callable[[], None]] = queue.SimpleQueue()
        self._idle = threading.Semaphore(0)

    def submit(self, job: Callable[[], None]) -> None:
        if not self._idle.acquire(blocking=False):
            threading.Thread(target=self._serve, name="holdfast-token", daemon=True).start()
        self._jobs.put(job)

    def _serve(self) -> None:
        while True:
            try:
                self._jobs.get(timeout=IDLE_S)()
            except queue.Empty:
                # Exit, unless submit() has just claimed this thread.
                if self._idle.acquire(blocking=False):
                    return
            else:
                self._idle.release()


_pools: dict[int, _Pool] = {}  # One pool per process id: threads do not survive a fork.


class Caller:
    """Captures the context variables of the code that creates it, for later calls."""

    def __init__(self) -> None:
        self._context = contextvars.copy_context()

    def call[Result](self, function: Callable[[], Result]) -> asyncio.Future[Result]:
        """Runs `function` in the captured context. Called from the background thread."""
        future: Future[Result] = Future()

        def job() -> None:
            if future.set_running_or_notify_cancel():
                try:
                    future.set_result(self._context.copy().run(function))
                except BaseException as error:
                    future.set_exception(error)

        if green.is_patched():
            job()
        else:
            (_pools.get(pid := os.getpid()) or _pools.setdefault(pid, _Pool())).submit(job)
        return asyncio.wrap_future(future)
