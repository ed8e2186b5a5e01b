"""The blocking HTTP transport. _io_async.py is its counterpart for asyncio."""

import _socket
import math
import os
import socket
import ssl
import threading
import weakref
from _thread import RLock
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext, suppress
from functools import partial
from time import sleep
from typing import TYPE_CHECKING, get_args

from ._addresses import Address, FailedAddresses
from ._http import MOST_CALLS, PIECE_BYTES, Request, TimeLimits
from ._idle import Idle, is_stale
from ._operation import QueueName
from ._response import ResponseReader
from ._settings import Endpoint
from ._time import now, seconds_until
from ._waiter import Abandoned, Waiter

if TYPE_CHECKING:
    from ._attempts import Call
    from ._background.witness import Witness
    from ._cluster import Cluster


def sleep_until(time: float) -> None:
    sleep(seconds_until(time))


def cleaning_up() -> AbstractContextManager[object]:
    return nullcontext()


def _timeout(end: float) -> float:
    if (seconds := seconds_until(end)) <= 0:
        raise TimeoutError
    return seconds


def _new_socket(address: Address) -> socket.socket:
    return socket.socket(socket.AF_INET6 if ":" in address[0] else socket.AF_INET)


def _shut_down(stream: socket.socket) -> None:
    """Wakes the thread or greenlet that waits for the socket.

    The socket's own shutdown() is not safe in another thread: with TLS it discards the session, and
    with gevent it uses the hub.
    """
    with suppress(OSError, ValueError):  # The socket is not connected, so nothing waits for it.
        plain = _socket.socket(fileno=stream.fileno())
        try:
            plain.shutdown(socket.SHUT_RDWR)
        finally:
            plain.detach()


class _Waiter(Waiter):
    """Runs the blocking operations of one exchange.

    A socket is shut down only during an operation, so never after it was released or closed.
    """

    def __init__(self, witness: "Witness | None") -> None:
        self._lock = RLock()  # A native lock, even under gevent.
        self._stream: socket.socket | None = None
        self._unaware = witness
        """The witness, until it has been told to watch."""
        super().__init__(witness)

    def abandon(self) -> None:
        with self._lock:
            self.is_abandoned = True
            if self._stream is not None:
                _shut_down(self._stream)

    def _alert(self, witness: "Witness") -> None:
        self._unaware = None
        witness.watch()

    def _run_until[Result](
        self, stream: socket.socket, operation: Callable[[], Result], end: float
    ) -> Result:
        with self:
            stream.settimeout(_timeout(end))
            try:
                with self._lock:
                    self.check()
                    self._stream = stream
                return operation()
            finally:
                with self._lock:
                    self._stream = None

    def run[Result](
        self, stream: socket.socket, operation: Callable[[], Result], end: float
    ) -> Result:
        """Runs an operation that can be repeated after a timeout."""
        if self._unaware is not None and self.late_at < end:
            with suppress(TimeoutError):
                return self._run_until(stream, operation, self.late_at)
            self._alert(self._unaware)
        return self._run_until(stream, operation, end)

    def connect(self, address: Address, end: float) -> socket.socket:
        # A connect() cannot be repeated, so the witness has to watch from its start.
        if self._unaware is not None and self._unaware.can_ask:
            self._alert(self._unaware)
        stream = _new_socket(address)
        try:
            self._run_until(stream, partial(stream.connect, address), end)
        except BaseException:
            stream.close()
            raise
        return stream


class _Connection:
    def __init__(self, endpoint: Endpoint, address: Address | None, stream: socket.socket) -> None:
        self.endpoint = endpoint
        self.address = address
        """None if the endpoint has only one address."""
        self.stream = stream
        self.response = ResponseReader()

    def send(self, waiter: _Waiter, data: bytes, end: float) -> None:
        while data:
            data = data[waiter.run(self.stream, partial(self.stream.send, data), end) :]

    def receive(self, waiter: _Waiter, end: float) -> None:
        self.response.feed(waiter.run(self.stream, partial(self.stream.recv, PIECE_BYTES), end))


class _Queue:
    def __init__(self) -> None:
        self.places = threading.Semaphore(MOST_CALLS)
        self.last_end = -math.inf
        """The deadline of the call that most recently had to wait in this queue."""


class _Connections:
    def __init__(self, trust: ssl.SSLContext | None, failed: FailedAddresses) -> None:
        self.pid = os.getpid()
        self.queues = {name: _Queue() for name in get_args(QueueName)}
        self._trust = trust
        self._idle = Idle[_Connection]()
        self._failed = failed
        self._all: set[_Connection] = set()
        weakref.finalize(self, self._close_all, self._all)

    @staticmethod
    def _close_all(connections: set[_Connection]) -> None:
        """Closes the sockets without calling shutdown().

        In a forked child, shutdown() would also break the parent's connections.
        """
        for connection in list(connections):
            connection.stream.close()

    def take(self, endpoint: Endpoint, is_reserved: bool) -> _Connection | None:
        for expired in self._idle.take_expired():
            self._close(expired)
        while connection := self._idle.take(endpoint, is_reserved):
            if not is_stale(connection.stream.fileno()):
                return connection
            self._close(connection)
        return None

    def release(self, connection: _Connection, is_reserved: bool) -> None:
        is_reusable = connection.response.is_reusable
        if not (is_reusable and self._idle.add(connection.endpoint, is_reserved, connection)):
            self._close(connection)

    def avoid(self, connection: _Connection, is_reserved: bool) -> None:
        if (address := connection.address) is not None:
            self._failed.add(address)
            self._idle.expire(connection.endpoint, is_reserved, lambda it: it.address == address)

    def _close(self, connection: _Connection) -> None:
        self._all.discard(connection)
        connection.stream.close()

    def start_tls(self, connection: _Connection, waiter: _Waiter, end: float) -> None:
        assert self._trust is not None
        connection.stream = stream = self._trust.wrap_socket(
            connection.stream,
            server_hostname=connection.endpoint.host,
            do_handshake_on_connect=False,
        )
        waiter.run(stream, stream.do_handshake, end)

    def connect(self, endpoint: Endpoint, waiter: _Waiter, end: float) -> _Connection:
        """Tries each of the host's addresses, with an equal share of the remaining time."""
        rows = socket.getaddrinfo(endpoint.host, endpoint.port, type=socket.SOCK_STREAM)
        addresses = self._failed.order(rows)
        errors: list[OSError] = []
        for address in addresses:
            share_ms = 1000 * _timeout(end) / (len(addresses) - len(errors))
            try:
                stream = waiter.connect(address, now() + share_ms)
            except OSError as error:
                self._failed.add(address)
                if isinstance(error, Abandoned):
                    raise
                errors.append(error)
            else:
                connection = _Connection(endpoint, address if len(addresses) > 1 else None, stream)
                self._all.add(connection)
                return connection
        # Prefer to raise a timeout, because only that increases the next attempt's time limit.
        raise max(errors, key=lambda error: isinstance(error, TimeoutError))


class Pools:
    """Each process has its own connections, or a forked child would read its parent's responses."""

    def __init__(self, trust: ssl.SSLContext | None, failed: FailedAddresses) -> None:
        self._trust, self._failed = trust, failed
        self._connections = _Connections(trust, failed)

    def get(self) -> _Connections:
        if self._connections.pid != os.getpid():
            self._connections = _Connections(self._trust, self._failed)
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
        self._waiter: _Waiter | None = None
        self._is_reserved = False
        self.may_be_sent = False

    def _take_connection(self, endpoint: Endpoint, waiter: _Waiter, end: float) -> _Connection:
        self._connection = self._connections.take(endpoint, self._is_reserved)
        if self._connection is None:
            self._connection = self._connections.connect(endpoint, waiter, end)
            self._connection.stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if endpoint.scheme == "https":
                self._connections.start_tls(self._connection, waiter, end)
        return self._connection

    def send(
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
        connection = self._take_connection(endpoint, waiter, limits.next_end())
        response = connection.response
        response.expect(request)
        self.may_be_sent = True
        try:
            for piece in pieces:
                connection.send(waiter, piece, limits.end_after_sending())
        except ConnectionError, ssl.SSLError:
            # Ignore the error and read on: the server may have responded before it disconnected.
            response.keeps_alive = False
        for end in limits.ends_of_wait():
            with suppress(TimeoutError):
                while not response.status:
                    connection.receive(waiter, end)
                if witness is not None:
                    witness.note_head(response.status, response.headers, authorization)
                return response.status, response.headers
        raise TimeoutError

    def read(self, limits: TimeLimits) -> bytes | None:
        """The next piece of the body, or None at its end."""
        assert self._connection is not None and self._waiter is not None
        response = self._connection.response
        if response.needs_data:
            end = limits.next_end()
            while response.needs_data:
                self._connection.receive(self._waiter, end)
        return response.take()

    def avoid_address(self) -> None:
        """If the endpoint has other addresses, later requests prefer them."""
        if self._connection is not None:
            self._connections.avoid(self._connection, self._is_reserved)

    def close(self) -> None:
        """Releases the connection. It is reused only if the response was read completely."""
        waiter, self._waiter = self._waiter, None
        if waiter is not None:
            waiter.close()
            if self._connection is not None:
                self._connections.release(self._connection, self._is_reserved)
