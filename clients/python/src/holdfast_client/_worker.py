"""A worker as its application sees it."""

import asyncio
import signal
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from ._background import thread
from ._background.poller import Poller, WorkerSettings
from ._background.run import Run
from ._cluster import Cluster
from ._errors import InvalidArgument
from ._handlers import LoopHandlers, ThreadHandlers


class Worker:
    """Does nothing until `run()` or `serve()`. Both raise the error if the cluster refuses it."""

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
        self._poller: Poller | None = None
        self._handlers: LoopHandlers | ThreadHandlers | None = None
        self._is_closed = False

    def run(self) -> None:
        """Blocks until the worker is closed. SIGTERM or SIGINT closes it, a second one sooner."""
        with self._closing_on_signals():
            asyncio.run(self.serve())

    async def serve(self) -> None:
        """Returns when the worker is closed. Cancelling closes it, and a second time sooner."""
        if self._poller is not None:
            raise InvalidArgument(
                "the worker", "was already started: create another with hf.worker()"
            )
        handlers = self._handlers = (
            LoopHandlers(self._handler)
            if self._is_async
            else ThreadHandlers(self._handler, self._settings.concurrency)
        )
        self._poller = Poller(self._cluster, self._settings, handlers.launch)
        serving = asyncio.wrap_future(thread.start(self._poller.serve))
        if self._is_closed:
            self.close()
        cancellation = None
        while not serving.done():
            try:
                await asyncio.wait([serving])
            except asyncio.CancelledError as error:
                self.close(at_once=cancellation is not None)
                cancellation = error
        handlers.close()
        serving.result()
        if cancellation is not None:
            raise cancellation

    def close(self, *, at_once: bool = False) -> None:
        """Begins to close the worker, from any thread, and does not wait.

        The worker takes no more tasks, waits for its handlers for the grace period unless
        `at_once`, stops the others, and unregisters. That takes at most 5 s more.
        """
        self._is_closed = True
        if isinstance(self._handlers, LoopHandlers):
            self._handlers.is_closing = True
        if self._poller is not None:
            thread.soon(self._poller.end_grace if at_once else self._poller.close)

    @contextmanager
    def _closing_on_signals(self) -> Iterator[None]:
        def on_signal(number: int, frame: object) -> None:
            self.close(at_once=self._is_closed)

        is_main = threading.current_thread() is threading.main_thread()
        numbers = (signal.SIGINT, signal.SIGTERM) if is_main else ()
        earlier = {number: signal.signal(number, on_signal) for number in numbers}
        try:
            yield
        finally:
            for number, handler in earlier.items():
                signal.signal(number, handler)
