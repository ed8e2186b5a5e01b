"""HTTP for asyncio. _io_sync.py has the same names for the blocking client."""

import asyncio
import math
import os
import ssl
from collections.abc import AsyncGenerator, AsyncIterator
from contextlib import AbstractContextManager, asynccontextmanager
from typing import TYPE_CHECKING
from weakref import WeakKeyDictionary

import anyio
import httpcore2

from ._http import MOST_CALLS, POOL, SENDING, Request, TimeLimits, headers_of
from ._settings import Endpoint
from ._time import seconds_until

if TYPE_CHECKING:
    from ._cluster import Cluster


async def sleep_until(time: float) -> None:
    await asyncio.sleep(seconds_until(time))


def until(end: float) -> asyncio.Timeout:
    return asyncio.timeout(None if end == math.inf else seconds_until(end))


def cleaning_up() -> AbstractContextManager[object]:
    """AnyIO cancels every await in a cancelled scope. Here, only Task.cancel() has an effect."""
    return anyio.CancelScope(shield=True)


class _Connections:
    def __init__(self, trust: ssl.SSLContext | None) -> None:
        backend = httpcore2.AnyIOBackend()
        self.turns = asyncio.Semaphore(MOST_CALLS)
        self.calls = httpcore2.AsyncConnectionPool(trust, network_backend=backend, **POOL)
        self.waits = httpcore2.AsyncConnectionPool(trust, network_backend=backend, **POOL)
        self.closer = self._close_later(os.getpid(), self.calls, self.waits)

    @staticmethod
    async def _close_later(pid: int, *pools: httpcore2.AsyncConnectionPool) -> AsyncGenerator[None]:
        """A loop closes its generators when it ends, and those that are no longer referenced."""
        try:
            yield
        finally:
            for pool in pools if pid == os.getpid() else ():
                await pool.aclose()


class AsyncPools:
    """Each event loop of each process has its own connections.

    Connections refer to their loop, so they are stored on it. Stored here, they would keep a loop
    that the application has dropped, and its descriptors.
    """

    def __init__(self, trust: ssl.SSLContext | None) -> None:
        self._trust = trust

    async def get(self) -> _Connections:
        loop, name = asyncio.get_running_loop(), f"_holdfast_connections_{os.getpid()}"
        if not hasattr(loop, name):
            setattr(loop, name, WeakKeyDictionary())
        by_client: WeakKeyDictionary[AsyncPools, _Connections] = getattr(loop, name)
        if self not in by_client:
            by_client[self] = _Connections(self._trust)
            await anext(by_client[self].closer)
        return by_client[self]


@asynccontextmanager
async def turn(cluster: "Cluster", request: Request, end: float) -> AsyncIterator[None]:
    """Raises TimeoutError if too many other calls are under way until the time `end`."""
    turns = (await cluster.async_pools.get()).turns
    if not request.waits:
        async with until(end):
            await turns.acquire()
    try:
        yield
    finally:
        if not request.waits:
            turns.release()


class AsyncExchange:
    """One request and its response."""

    def __init__(self, cluster: "Cluster") -> None:
        self._pools = cluster.async_pools
        self._response: httpcore2.Response | None = None
        self.may_be_sent = False

    async def send(
        self, request: Request, endpoint: Endpoint, authorization: str | None, limits: TimeLimits
    ) -> tuple[int, dict[str, str]]:
        def extend() -> None:
            if not timer.expired():
                seconds = seconds_until(limits.end_after_sending())
                timer.reschedule(asyncio.get_running_loop().time() + seconds)

        async def trace(event: str, details: object) -> None:
            if event == SENDING:
                self.may_be_sent = True
                extend()

        async def upload() -> AsyncIterator[bytes]:
            for piece in request.pieces():
                yield piece
                extend()

        connections = await self._pools.get()
        pool = connections.waits if request.waits else connections.calls
        async with until(limits.next_end()) as timer:
            self._response = await pool.handle_async_request(
                request.to(endpoint, authorization, trace, upload())
            )
        self._pieces = self._response.aiter_stream()
        return self._response.status, headers_of(self._response)

    async def read(self, limits: TimeLimits) -> bytes | None:
        """The next piece of the body, or None at its end."""
        async with until(limits.next_end()):
            return await anext(self._pieces, None)

    async def aclose(self) -> None:
        """The connection is used again only if the response was read to its end."""
        if self._response is not None:
            await self._pieces.aclose()
            await self._response.aclose()
