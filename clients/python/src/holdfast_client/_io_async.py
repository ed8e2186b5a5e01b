"""The asyncio HTTP transport. _io_sync.py is its counterpart for the blocking client."""

import asyncio
import math
import os
import ssl
from collections.abc import AsyncGenerator
from contextlib import AbstractContextManager, suppress
from typing import TYPE_CHECKING, get_args
from weakref import WeakKeyDictionary

import anyio
from anyio import connect_tcp
from anyio.abc import ByteStream, SocketAttribute

from ._http import MOST_CALLS, PIECE_BYTES, Request, TimeLimits
from ._idle import Idle, is_stale
from ._operation import QueueName
from ._response import ResponseReader
from ._settings import Endpoint
from ._time import seconds_until

if TYPE_CHECKING:
    from ._attempts import Call
    from ._cluster import Cluster

SLOW_TOKEN_MS = 10


async def sleep_until(time: float) -> None:
    await asyncio.sleep(seconds_until(time))


def until(end: float) -> asyncio.Timeout:
    return asyncio.timeout(None if end == math.inf else seconds_until(end))


def cleaning_up() -> AbstractContextManager[object]:
    """Shields cleanup code from AnyIO's cancel scopes. Only Task.cancel() still interrupts it."""
    return anyio.CancelScope(shield=True)


_DISCONNECTS = (anyio.BrokenResourceError, anyio.ClosedResourceError, anyio.EndOfStream)


def _error_of(disconnect: Exception) -> ConnectionError:
    return ConnectionError(str(disconnect.__cause__ or "the connection was closed"))


class _Connection:
    def __init__(self, endpoint: Endpoint, stream: ByteStream) -> None:
        self.endpoint = endpoint
        self.stream = stream
        self.socket = stream.extra(SocketAttribute.raw_socket)
        self.response = ResponseReader()

    async def receive(self) -> None:
        try:
            data = await self.stream.receive(PIECE_BYTES)
        except anyio.EndOfStream:
            data = b""
        except _DISCONNECTS as error:
            raise _error_of(error) from error
        self.response.feed(data)


class _Queue:
    def __init__(self) -> None:
        self.places = asyncio.Semaphore(MOST_CALLS)
        self.last_end = -math.inf
        """The deadline of the call that most recently had to wait in this queue."""


class _Connections:
    def __init__(self, trust: ssl.SSLContext | None) -> None:
        self.queues = {name: _Queue() for name in get_args(QueueName)}
        self._trust = trust
        self._idle = Idle[_Connection]()
        self._all: set[_Connection] = set()
        self.closer = self._close_later(os.getpid(), self._all)

    @staticmethod
    async def _close_later(pid: int, connections: set[_Connection]) -> AsyncGenerator[None]:
        """Closes the connections when the event loop finalizes this generator.

        That happens when the loop shuts down, or when the generator is garbage-collected.
        """
        try:
            yield
        finally:
            for connection in list(connections) if pid == os.getpid() else ():
                await connection.stream.aclose()

    async def take(self, endpoint: Endpoint, is_reserved: bool, limits: TimeLimits) -> _Connection:
        for expired in self._idle.take_expired():
            await self._close(expired)
        while connection := self._idle.take(endpoint, is_reserved):
            if not is_stale(connection.socket.fileno()):
                return connection
            await self._close(connection)
        async with until(limits.next_end()):
            connection = _Connection(endpoint, await self._connect(endpoint))
        self._all.add(connection)
        return connection

    async def release(self, connection: _Connection, is_reserved: bool) -> None:
        is_reusable = connection.response.is_reusable
        if not (is_reusable and self._idle.add(connection.endpoint, is_reserved, connection)):
            await self._close(connection)

    async def _connect(self, endpoint: Endpoint) -> ByteStream:
        if endpoint.scheme == "http":
            return await connect_tcp(endpoint.host, endpoint.port)
        assert self._trust is not None
        try:
            # Accept a close without a TLS shutdown, which HTTP servers often omit. HTTP marks the
            # end of a message itself.
            return await connect_tcp(
                endpoint.host, endpoint.port, ssl_context=self._trust, tls_standard_compatible=False
            )
        except _DISCONNECTS as error:
            raise _error_of(error) from error

    async def _close(self, connection: _Connection) -> None:
        self._all.discard(connection)
        with cleaning_up():
            await connection.stream.aclose()


class AsyncPools:
    """Each event loop of each process has its own connections.

    Connections refer to their loop, so they are stored on it. If they were stored here, they would
    keep a loop that the application has dropped alive, along with its file descriptors.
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


async def prepare_token(call: "Call") -> None:
    """Fetches a background call's token before the call takes a request slot.

    Otherwise, a slow token function would occupy the slot.
    """
    if call.caller is None:
        return
    timer = asyncio.get_running_loop().call_later(SLOW_TOKEN_MS / 1000, call.on_wait)
    call.prepared.clear()
    try:
        async with until(call.end):
            call.prepared.append(await call.caller.call(call.authorize))
    finally:
        timer.cancel()


class AsyncTurn:
    """A call's slot among the limited number of requests in flight."""

    def __init__(self) -> None:
        self._queue: _Queue | None = None

    async def take(self, call: "Call", name: QueueName) -> None:
        """Acquires a slot, unless one is held. Raises the call's error if that takes too long."""
        if self._queue is not None:
            return
        queue = (await call.cluster.async_pools.get()).queues[name]
        if must_wait := queue.places.locked():
            queue.last_end = call.end
        try:
            async with until(call.end if must_wait else math.inf):
                await queue.places.acquire()
        except TimeoutError:
            raise call.give_up_queued() from None
        self._queue = queue
        if must_wait:
            call.note_turn(queue.last_end)

    def leave(self) -> None:
        queue, self._queue = self._queue, None
        if queue is not None:
            queue.places.release()


class AsyncExchange:
    """One request and its response."""

    def __init__(self, cluster: "Cluster") -> None:
        self._pools = cluster.async_pools
        self._connection: _Connection | None = None
        self._is_reserved = False
        self.may_be_sent = False

    async def send(
        self, request: Request, endpoint: Endpoint, authorization: str | None, limits: TimeLimits
    ) -> tuple[int, dict[str, str]]:
        pieces = request.pieces(endpoint, authorization)
        self._connections = await self._pools.get()
        self._is_reserved = request.is_reserved
        connection = await self._connections.take(endpoint, request.is_reserved, limits)
        self._connection = connection
        response = connection.response
        response.expect(request)
        self.may_be_sent = True
        try:
            for piece in pieces:
                async with until(limits.end_after_sending()):
                    await connection.stream.send(piece)
        except (*_DISCONNECTS, ssl.SSLError):
            # Ignore the error and read on: the server may have responded before it disconnected.
            response.keeps_alive = False
        for end in limits.ends_of_wait():
            with suppress(TimeoutError):
                async with until(end):
                    while not response.status:
                        await connection.receive()
                return response.status, response.headers
        raise TimeoutError

    async def read(self, limits: TimeLimits) -> bytes | None:
        """The next piece of the body, or None at its end."""
        assert self._connection is not None
        response = self._connection.response
        if response.needs_data:
            async with until(limits.next_end()):
                while response.needs_data:
                    await self._connection.receive()
        return response.take()

    async def aclose(self) -> None:
        """Releases the connection. It is reused only if the response was read completely."""
        connection, self._connection = self._connection, None
        if connection is not None:
            await self._connections.release(connection, self._is_reserved)
