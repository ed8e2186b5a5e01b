"""Runs handlers, either in a thread pool or in the application's event loop."""

import asyncio
import contextvars
import inspect
import threading
from collections import deque
from collections.abc import Awaitable, Callable
from functools import partial

from ._background import thread
from ._background.endings import Outcome, Release
from ._background.run import Run
from ._errors import InvalidArgument

OnReturn = Callable[[Run, Outcome], None]


class ThreadHandlers:
    """A pool of threads that, unlike ThreadPoolExecutor's, do not keep the process alive."""

    def __init__(self, handler: Callable[[Run], object], concurrency: int) -> None:
        self._handler = handler
        self._context = contextvars.copy_context()
        # Not a queue.Queue: gevent replaces it with a class that works only within one thread.
        self._work: deque[Callable[[], None] | None] = deque()
        self._queued = threading.Semaphore(0)
        self._concurrency = concurrency
        try:
            for _ in range(concurrency):
                threading.Thread(target=self._serve, name="holdfast-handler", daemon=True).start()
        except RuntimeError as error:
            self.close()
            error.add_note(f"lower concurrency={concurrency}, or make the handler an async def")
            raise

    def launch(self, runs: list[Run], on_return: OnReturn) -> None:
        def work(run: Run) -> None:
            on_return(run, self._call(run))

        self._work.extend([partial(work, run) for run in runs])
        self._queued.release(len(runs))

    def after_launches(self, callback: Callable[[], None]) -> None:
        """Calls the function when all launched handlers have begun, and a thread is free."""
        self._work.append(callback)
        self._queued.release()

    def close(self) -> None:
        self._work.extend([None] * self._concurrency)
        self._queued.release(self._concurrency)

    def _serve(self) -> None:
        while self._queued.acquire() and (work := self._work.popleft()) is not None:
            work()
            del work  # An idle thread must not keep the task's payload alive.

    def _call(self, run: Run) -> Outcome:
        try:
            result = self._context.copy().run(self._handler, run)
            if inspect.iscoroutine(result):
                result.close()
                raise InvalidArgument("handler", "returns a coroutine, so it must be an async def")
            return Outcome(result)
        except BaseException as error:
            return Outcome(error=error)


class LoopHandlers:
    def __init__(self, handler: Callable[[Run], Awaitable[object]]) -> None:
        self._handler = handler
        self._context = contextvars.copy_context()
        self._loop = asyncio.get_running_loop()
        self.is_closing = False

    def launch(self, runs: list[Run], on_return: OnReturn) -> None:
        def begin() -> None:
            for run in runs:
                thread.spawn(self._call(run, on_return))  # Each asyncio task gets its own context.

        try:
            self._loop.call_soon_threadsafe(begin, context=self._context.copy())
        except RuntimeError:  # The application has closed its loop.
            for run in runs:
                on_return(run, Outcome(error=Release()))

    def after_launches(self, callback: Callable[[], None]) -> None:
        """Calls `callback` once every launched handler has returned or is blocked in an await."""
        loop = self._loop
        try:
            # Three loop iterations: to create the tasks, to run them, and to report the outcomes.
            loop.call_soon_threadsafe(loop.call_soon, loop.call_soon, callback)
        except RuntimeError:  # The application has closed its loop.
            callback()

    def close(self) -> None:
        """Does nothing: the application's loop cancels the remaining handlers."""

    async def _call(self, run: Run, on_return: OnReturn) -> None:
        task = asyncio.current_task()
        assert task is not None
        run.interrupt = lambda: thread.cancel(task)
        try:
            if run.stop_reason is not None:
                raise Release
            # Report the result via call_soon(), so that a step which the handler has just passed to
            # create_task() starts first.
            self._loop.call_soon(on_return, run, Outcome(await self._handler(run)))
        except asyncio.CancelledError as error:
            # A loop that shuts down cancels all its tasks. Release the task instead of failing it.
            on_return(run, Outcome(error=Release() if self.is_closing else error))
        except KeyboardInterrupt:
            on_return(run, Outcome(error=Release()))
            raise
        except BaseException as error:
            on_return(run, Outcome(error=error))
