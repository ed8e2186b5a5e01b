"""The application's interface to a worker."""

import asyncio
import itertools
from collections.abc import Callable, Iterator
from concurrent.futures import Future, wait
from contextlib import contextmanager, nullcontext
from typing import Any

from ._background import thread
from ._background.dispatcher import Dispatcher
from ._background.registration import WorkerSettings
from ._background.run import Run
from ._cluster import Cluster
from ._errors import InvalidArgument
from ._handlers import LoopHandlers, ThreadHandlers
from ._io_async import cleaning_up
from ._signals import handling_signals

# How often a waiting main thread wakes up. Python handles signals only in that thread, and does not
# wake it if the kernel delivers a signal to another one.
SIGNAL_CHECK_S = 0.25


def _wait_for(future: Future[None]) -> None:
    while not future.done():
        wait([future], SIGNAL_CHECK_S)


class Worker:
    """Runs an agent's tasks. `run()` and `serve()` raise if the cluster rejects the worker."""

    def __init__(
        self,
        cluster: Cluster,
        settings: WorkerSettings,
        handler: Callable[[Run], Any],
        is_async: bool,
    ) -> None:
        self._cluster = cluster
        self._settings = settings
        self._handler = handler
        self._is_async = is_async
        self._dispatcher: Dispatcher | None = None
        self._handlers: LoopHandlers | ThreadHandlers | None = None
        self._is_closed = False

    def run(self) -> None:
        """Runs the worker, and blocks until it is closed.

        If this runs in the main thread, SIGTERM or SIGINT closes the worker, and a second signal
        ends the grace period.
        """
        # count() is atomic, which matters if a second signal interrupts the first one's handler.
        signals = itertools.count()
        with handling_signals(lambda: self.close(at_once=next(signals) > 0 or self._is_closed)):
            if self._is_async:
                asyncio.run(self.serve())
                return
            with self._started() as serving:
                try:
                    _wait_for(serving)
                except BaseException:  # For example, SystemExit from another signal's handler.
                    self.close()
                    _wait_for(serving)
                    raise
            serving.result()

    async def serve(self) -> None:
        """Runs the worker until it is closed.

        Cancelling this call closes the worker. Cancelling it again cuts the grace period short.
        """
        cancellation = None
        with self._started() as future:
            serving = asyncio.wrap_future(future)
            while not serving.done():
                try:
                    with nullcontext() if cancellation is None else cleaning_up():
                        await asyncio.wait([serving], timeout=SIGNAL_CHECK_S)
                except asyncio.CancelledError as error:
                    self.close(at_once=cancellation is not None)
                    cancellation = error
        serving.result()
        if cancellation is not None:
            raise cancellation

    def close(self, *, at_once: bool = False) -> None:
        """Begins to close the worker, and returns immediately. Any thread may call this.

        The worker takes no more tasks, and waits up to `grace_ms` for its handlers, unless
        `at_once` is True. Within 5 s more, it stops the remaining handlers and unregisters.
        """
        self._is_closed = True
        if isinstance(self._handlers, LoopHandlers):
            self._handlers.is_closing = True
        if self._dispatcher is not None:
            thread.soon(self._dispatcher.end_grace if at_once else self._dispatcher.close)

    @contextmanager
    def _started(self) -> Iterator[Future[None]]:
        if self._dispatcher is not None:
            raise InvalidArgument(
                "the worker", "was already started: create another with hf.worker()"
            )
        handlers = self._handlers = (
            LoopHandlers(self._handler)
            if self._is_async
            else ThreadHandlers(self._handler, self._settings.concurrency)
        )
        self._dispatcher = Dispatcher(self._cluster, self._settings, handlers)
        serving = thread.start(self._dispatcher.serve)
        if self._is_closed:
            self.close()
        try:
            yield serving
        finally:
            handlers.close()
