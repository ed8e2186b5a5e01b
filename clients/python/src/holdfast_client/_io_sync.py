"""The blocking HTTP transport. _io_async.py is its counterpart for asyncio."""

import math
import os
import socket
import ssl
import threading
import weakref
from contextlib import AbstractContextManager, nullcontext, suppress
from socket import create_connection
from time import sleep
from typing import TYPE_CHECKING, Any, get_args

from ._http import MOST_CALLS, PIECE_BYTES, Request, TimeLimits
from ._idle import Idle, is_stale
from ._operation import QueueName
from ._response import ResponseReader
from ._settings import Endpoint
from ._time import seconds_until

if TYPE_CHECKING:
    from ._attempts import Call
    from ._cluster import Cluster


def sleep_until(time: float) -> None:
    sleep(seconds_until(time))


def cleaning_up() -> AbstractContextManager[object]:
    return nullcontext()


def _timeout(end: float) -> float:
    if (seconds := seconds_until(end)) <= 0:
        raise TimeoutError
    return seconds


class _Connection:
    def __init__(self, endpoint: Endpoint, stream: socket.socket) -> None:
        self.endpoint = endpoint
        self.stream = stream
        self.response = ResponseReader()

    def send(self, data: bytes, end: float) -> None:
        self.stream.settimeout(_timeout(end))
        self.stream.sendall(data)

    def receive(self, end: float) -> None:
        self.stream.settimeout(_timeout(end))
        self.response.feed(self.stream.recv(PIECE_BYTES))


def _addresses_of(host: str, port: int) -> list[tuple[str, int]]:
    rows: list[Any] = socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)
    # Append the scope id to a link-local IPv6 address, which is unusable without it.
    return [(f"{ip}%{v6[1]}" if v6 and v6[1] else ip, port) for *_, (ip, port, *v6) in rows]


class _Queue:
    def __init__(self) -> None:
        self.places = threading.Semaphore(MOST_CALLS)
        self.last_end = -math.inf
        """The deadline of the call that most recently had to wait in this queue."""


class _Connections:
    def __init__(self, trust: ssl.SSLContext | None) -> None:
        self.pid = os.getpid()
        self.queues = {name: _Queue() for name in get_args(QueueName)}
        self._trust = trust
        self._idle = Idle[_Connection]()
        self._working: dict[Endpoint, tuple[str, int]] = {}
        self._all: set[_Connection] = set()
        weakref.finalize(self, self._close_all, self._all)

    @staticmethod
    def _close_all(connections: set[_Connection]) -> None:
        """Closes the sockets without calling shutdown().

        In a forked child, shutdown() would also break the parent's connections.
        """
        for connection in list(connections):
            connection.stream.close()

    def take(self, endpoint: Endpoint, is_reserved: bool, limits: TimeLimits) -> _Connection:
        for expired in self._idle.take_expired():
            self._close(expired)
        while connection := self._idle.take(endpoint, is_reserved):
            if not is_stale(connection.stream.fileno()):
                return connection
            self._close(connection)
        connection = self._open(endpoint, limits.next_end())
        self._all.add(connection)
        return connection

    def release(self, connection: _Connection, is_reserved: bool) -> None:
        is_reusable = connection.response.is_reusable
        if not (is_reusable and self._idle.add(connection.endpoint, is_reserved, connection)):
            self._close(connection)

    def _close(self, connection: _Connection) -> None:
        self._all.discard(connection)
        connection.stream.close()

    def _open(self, endpoint: Endpoint, end: float) -> _Connection:
        stream = self._connect(endpoint, end)
        try:
            stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if endpoint.scheme == "https":
                assert self._trust is not None
                stream.settimeout(_timeout(end))
                stream = self._trust.wrap_socket(stream, server_hostname=endpoint.host)
        except BaseException:
            stream.close()
            raise
        return _Connection(endpoint, stream)

    def _connect(self, endpoint: Endpoint, end: float) -> socket.socket:
        """Tries each of the host's addresses, beginning with the one that worked last time.

        Each attempt gets an equal share of the remaining time.
        """
        working = self._working.get(endpoint)
        addresses = _addresses_of(endpoint.host, endpoint.port)
        errors: list[OSError] = []
        for address in sorted(addresses, key=lambda address: address != working):
            seconds = _timeout(end) / (len(addresses) - len(errors))
            try:
                stream = create_connection(address, seconds)
            except OSError as error:
                errors.append(error)
            else:
                self._working[endpoint] = address
                return stream
        # Prefer to raise a timeout, because only that increases the next attempt's time limit.
        raise max(errors, key=lambda error: isinstance(error, TimeoutError))


class Pools:
    """Each process has its own connections, or a forked child would read its parent's responses."""

    def __init__(self, trust: ssl.SSLContext | None) -> None:
        self._trust = trust
        self._connections = _Connections(trust)

    def get(self) -> _Connections:
        if self._connections.pid != os.getpid():
            self._connections = _Connections(self._trust)
        return self._connections


def prepare_token(call: "Call") -> None:
    """Does nothing: only the background thread prefetches tokens, and it uses asyncio."""


class Turn:
    """A call's slot among the limited number of requests in flight."""

    def __init__(self) -> None:
        self._queue: _Queue | None = None

    def take(self, call: "Call", name: QueueName) -> None:
        """Acquires a slot, unless one is held. Raises the call's error if that takes too long."""
        if self._queue is not None:
            return
        queue = call.cluster.sync_pools.get().queues[name]
        if must_wait := not queue.places.acquire(blocking=False):
            queue.last_end = call.end
            timeout = None if call.end == math.inf else seconds_until(call.end)
            if not queue.places.acquire(timeout=timeout):
                raise call.give_up_queued()
        self._queue = queue
        if must_wait:
            call.note_turn(queue.last_end)

    def leave(self) -> None:
        queue, self._queue = self._queue, None
        if queue is not None:
            queue.places.release()


class Exchange:
    """One request and its response."""

    def __init__(self, cluster: "Cluster") -> None:
        self._connections = cluster.sync_pools.get()
        self._connection: _Connection | None = None
        self._is_reserved = False
        self.may_be_sent = False

    def send(
        self, request: Request, endpoint: Endpoint, authorization: str | None, limits: TimeLimits
    ) -> tuple[int, dict[str, str]]:
        pieces = request.pieces(endpoint, authorization)
        self._is_reserved = request.is_reserved
        connection = self._connections.take(endpoint, request.is_reserved, limits)
        self._connection = connection
        response = connection.response
        response.expect(request)
        self.may_be_sent = True
        try:
            for piece in pieces:
                connection.send(piece, limits.end_after_sending())
        except ConnectionError, ssl.SSLError:
            # Ignore the error and read on: the server may have responded before it disconnected.
            response.keeps_alive = False
        for end in limits.ends_of_wait():
            with suppress(TimeoutError):
                while not response.status:
                    connection.receive(end)
                return response.status, response.headers
        raise TimeoutError

    def read(self, limits: TimeLimits) -> bytes | None:
        """The next piece of the body, or None at its end."""
        assert self._connection is not None
        response = self._connection.response
        if response.needs_data:
            end = limits.next_end()
            while response.needs_data:
                self._connection.receive(end)
        return response.take()

    def close(self) -> None:
        """Releases the connection. It is reused only if the response was read completely."""
        connection, self._connection = self._connection, None
        if connection is not None:
            self._connections.release(connection, self._is_reserved)
