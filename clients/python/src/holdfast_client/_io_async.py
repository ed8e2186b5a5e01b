"""The asyncio HTTP transport. _io_sync.py is its counterpart for the blocking client."""

import asyncio
import math
import os
import socket
import ssl
from collections.abc import AsyncGenerator
from contextlib import AbstractContextManager, suppress
from ipaddress import ip_address
from typing import TYPE_CHECKING, get_args
from weakref import WeakKeyDictionary

import anyio
from anyio.abc import ByteStream
from anyio.streams.tls import TLSStream

from ._addresses import Address, FailedAddresses
from ._http import MOST_CALLS, PIECE_BYTES, Request, TimeLimits
from ._idle import Idle
from ._operation import QueueName
from ._response import ResponseReader
from ._settings import Endpoint
from ._tcp import Expired, TcpStream
from ._time import seconds_until
from ._waiter import Waiter

if TYPE_CHECKING:
    from ._attempts import Call
    from ._background.witness import Witness
    from ._cluster import Cluster

SLOW_TOKEN_MS = 10
HEAD_START_MS = 250  # How long one address is tried before the next joins it (RFC 8305).


async def sleep_until(time: float) -> None:
    await asyncio.sleep(seconds_until(time))


def until(end: float) -> asyncio.Timeout:
    return asyncio.timeout(None if end == math.inf else seconds_until(end))


def cleaning_up() -> AbstractContextManager[object]:
    """Shields cleanup code from AnyIO's cancel scopes. Only Task.cancel() still interrupts it."""
    return anyio.CancelScope(shield=True)


_DISCONNECTS = (anyio.BrokenResourceError, anyio.EndOfStream)


def _error_of(disconnect: Exception) -> ConnectionError:
    return ConnectionError(str(disconnect.__cause__ or "the connection was closed"))


class _Waiter(Waiter):
    """Makes the timeout of an exchange's current operation expire when it is abandoned."""

    def __init__(self, witness: "Witness | None") -> None:
        self._loop = asyncio.get_running_loop()
        self._timeout: asyncio.Timeout | None = None
        """The time limit for connecting."""
        self.tcp: TcpStream | None = None
        """The exchange's connection, once it is established."""
        super().__init__(witness)
        self._timer: asyncio.TimerHandle | None = None
        if witness is not None:
            self._timer = self._loop.call_later(seconds_until(self.late_at), witness.watch)

    def until(self, end: float) -> asyncio.Timeout:
        self._timeout = until(end)
        return self._timeout

    def abandon(self) -> None:
        with suppress(RuntimeError):  # The loop is closed, and its tasks have ended.
            self._loop.call_soon_threadsafe(self._expire)

    def _expire(self) -> None:
        self.is_abandoned = True
        if self.tcp is not None:
            self.tcp.expire()
        elif self._timeout is not None:
            with suppress(RuntimeError):  # The operation has ended, or is timing out.
                self._timeout.reschedule(self._loop.time())

    def close(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._timeout = None  # It refers to the task.
        self.tcp = None  # Another exchange may take the connection.
        super().close()


async def _connect_to(address: Address) -> TcpStream:
    ip, port, *v6 = address
    # Append the scope id to a link-local IPv6 address, which is unusable without it.
    return await TcpStream.connect(f"{ip}%{v6[1]}" if v6 and v6[1] else ip, port)


async def _race(addresses: list[Address]) -> tuple[Address, TcpStream]:
    """Returns the first connection that succeeds. Each address has a head start over the next."""
    winner: tuple[Address, TcpStream] | None = None
    errors: list[OSError] = []

    async def connect(address: Address, has_failed: anyio.Event) -> None:
        nonlocal winner
        try:
            stream = await _connect_to(address)
        except OSError as error:
            errors.append(error)
            has_failed.set()
            return
        if winner is None:
            winner = address, stream
            group.cancel_scope.cancel()
        else:
            await anyio.aclose_forcefully(stream)

    try:
        async with anyio.create_task_group() as group:
            for address in addresses:
                group.start_soon(connect, address, has_failed := anyio.Event())
                with anyio.move_on_after(HEAD_START_MS / 1000):
                    await has_failed.wait()
    except BaseException:
        if winner is not None:
            await anyio.aclose_forcefully(winner[1])
        raise
    if winner is None:
        raise errors[0]
    return winner


class _Connection:
    def __init__(self, endpoint: Endpoint, address: Address | None, tcp: TcpStream) -> None:
        self.endpoint = endpoint
        self.address = address
        """None if the endpoint has only one address."""
        self.tcp = tcp
        self.stream: ByteStream = tcp
        """`tcp`, or the TLS stream around it."""
        self.response = ResponseReader()

    async def send(self, data: bytes, end: float) -> None:
        self.tcp.end = end
        try:
            await self.stream.send(data)
        except Expired:
            raise TimeoutError from None

    async def receive(self, end: float) -> None:
        self.tcp.end = end
        try:
            data = await self.stream.receive(PIECE_BYTES)
        except Expired:
            raise TimeoutError from None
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
    def __init__(self, trust: ssl.SSLContext | None, failed: FailedAddresses) -> None:
        self.queues = {name: _Queue() for name in get_args(QueueName)}
        self._trust = trust
        self._idle = Idle[_Connection]()
        self._failed = failed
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

    async def take(self, endpoint: Endpoint, is_reserved: bool) -> _Connection | None:
        for expired in self._idle.take_expired():
            await self._close(expired)
        while connection := self._idle.take(endpoint, is_reserved):
            if not connection.tcp.is_stale:
                return connection
            await self._close(connection)
        return None

    async def release(self, connection: _Connection, is_reserved: bool) -> None:
        is_reusable = connection.response.is_reusable
        if not (is_reusable and self._idle.add(connection.endpoint, is_reserved, connection)):
            await self._close(connection)

    def avoid(self, connection: _Connection, is_reserved: bool) -> None:
        if (address := connection.address) is not None:
            self._failed.add(address)
            self._idle.expire(connection.endpoint, is_reserved, lambda it: it.address == address)

    async def _resolve(self, endpoint: Endpoint) -> list[Address]:
        with suppress(ValueError):  # An IP address needs no resolver, which takes a thread.
            return [(str(ip_address(endpoint.host)), endpoint.port)]
        resolve = asyncio.get_running_loop().getaddrinfo
        rows = await resolve(endpoint.host, endpoint.port, type=socket.SOCK_STREAM)
        return self._failed.order(rows)

    async def connect(self, endpoint: Endpoint) -> _Connection:
        addresses = await self._resolve(endpoint)
        if len(addresses) == 1:
            connection = _Connection(endpoint, None, await _connect_to(addresses[0]))
        else:
            winner, stream = await _race(addresses)
            for address in addresses[: addresses.index(winner)]:
                self._failed.add(address)
            connection = _Connection(endpoint, winner, stream)
        self._all.add(connection)
        return connection

    async def start_tls(self, connection: _Connection) -> None:
        assert self._trust is not None
        try:
            # Accept a close without a TLS shutdown, which HTTP servers often omit. HTTP marks the
            # end of a message itself.
            connection.stream = await TLSStream.wrap(
                connection.stream,
                hostname=connection.endpoint.host,
                ssl_context=self._trust,
                standard_compatible=False,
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

    def __init__(self, trust: ssl.SSLContext | None, failed: FailedAddresses) -> None:
        self._trust, self._failed = trust, failed

    async def get(self) -> _Connections:
        loop, name = asyncio.get_running_loop(), f"_holdfast_connections_{os.getpid()}"
        by_client: WeakKeyDictionary[AsyncPools, _Connections] | None = getattr(loop, name, None)
        if by_client is None:
            setattr(loop, name, by_client := WeakKeyDictionary())
        if (connections := by_client.get(self)) is None:
            connections = by_client[self] = _Connections(self._trust, self._failed)
            await anext(connections.closer)
        return connections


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
        if not queue.places.locked():
            await queue.places.acquire()
            self._queue = queue
            return
        queue.last_end = call.end
        try:
            async with until(call.end):
                await queue.places.acquire()
        except TimeoutError:
            raise call.give_up_queued() from None
        self._queue = queue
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
        self._waiter: _Waiter | None = None
        self._is_reserved = False
        self.may_be_sent = False

    async def _take_connection(
        self, endpoint: Endpoint, waiter: _Waiter, limits: TimeLimits
    ) -> _Connection:
        self._connections = await self._pools.get()
        self._connection = await self._connections.take(endpoint, self._is_reserved)
        if self._connection is None:
            with waiter:
                async with waiter.until(limits.next_end()):
                    self._connection = await self._connections.connect(endpoint)
                    if endpoint.scheme == "https":
                        await self._connections.start_tls(self._connection)
        waiter.tcp = self._connection.tcp
        return self._connection

    async def send(
        self,
        request: Request,
        endpoint: Endpoint,
        authorization: str | None,
        limits: TimeLimits,
        witness: "Witness | None" = None,
    ) -> tuple[int, dict[str, str]]:
        pieces = request.pieces(endpoint, authorization)
        self._is_reserved = request.is_reserved
        self._waiter = waiter = _Waiter(witness)
        connection = await self._take_connection(endpoint, waiter, limits)
        response = connection.response
        response.expect(request)
        self.may_be_sent = True
        try:
            for piece in pieces:
                with waiter:
                    await connection.send(piece, limits.end_after_sending())
        except (*_DISCONNECTS, ssl.SSLError):
            # Ignore the error and read on: the server may have responded before it disconnected.
            response.keeps_alive = False
        for end in limits.ends_of_wait():
            with suppress(TimeoutError):
                while not response.status:
                    with waiter:
                        await connection.receive(end)
                if witness is not None:
                    witness.note_head(response.status, response.headers, authorization)
                return response.status, response.headers
        raise TimeoutError

    async def read(self, limits: TimeLimits) -> bytes | None:
        """The next piece of the body, or None at its end."""
        assert self._connection is not None and self._waiter is not None
        response = self._connection.response
        if response.needs_data:
            end = limits.next_end()
            while response.needs_data:
                with self._waiter:
                    await self._connection.receive(end)
        return response.take()

    def avoid_address(self) -> None:
        """If the endpoint has other addresses, later requests prefer them."""
        if self._connection is not None:
            self._connections.avoid(self._connection, self._is_reserved)

    async def aclose(self) -> None:
        """Releases the connection. It is reused only if the response was read completely."""
        waiter, self._waiter = self._waiter, None
        if waiter is not None:
            waiter.close()
            if self._connection is not None:
                await self._connections.release(self._connection, self._is_reserved)
