"""HTTP for the blocking client. _io_async.py has the same names for asyncio."""

import math
import os
import socket
import ssl
import threading
import weakref
from collections.abc import Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from time import sleep
from typing import TYPE_CHECKING, Any

import httpcore2

from ._http import MOST_CALLS, POOL, SENDING, Request, TimeLimits, headers_of
from ._settings import Endpoint
from ._time import seconds_until

if TYPE_CHECKING:
    from ._cluster import Cluster

_current = threading.local()  # `end`: when this thread's exchange times out.


def sleep_until(time: float) -> None:
    sleep(seconds_until(time))


def cleaning_up() -> AbstractContextManager[object]:
    return nullcontext()


def _timeout() -> float:
    """httpcore2 limits each read, so a response that trickles would never time out."""
    if (seconds := seconds_until(_current.end)) <= 0:
        raise TimeoutError
    return seconds


class _Stream(httpcore2.NetworkStream):
    def __init__(self, inner: httpcore2.NetworkStream) -> None:
        self._inner = inner

    def read(self, max_bytes: int, timeout: float | None = None) -> bytes:
        return self._inner.read(max_bytes, _timeout())

    def write(self, buffer: bytes, timeout: float | None = None) -> None:
        self._inner.write(buffer, _timeout())

    def close(self) -> None:
        self._inner.close()

    def start_tls(
        self,
        ssl_context: ssl.SSLContext,
        server_hostname: str | None = None,
        timeout: float | None = None,
    ) -> httpcore2.NetworkStream:
        self._inner = self._inner.start_tls(ssl_context, server_hostname, _timeout())
        return self

    def get_extra_info(self, info: str) -> Any:
        return self._inner.get_extra_info(info)


def _addresses_of(host: str, port: int) -> list[tuple[str, int]]:
    rows: list[Any] = socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)
    # A link-local IPv6 address needs its scope.
    return [(f"{ip}%{v6[1]}" if v6 and v6[1] else ip, port) for *_, (ip, port, *v6) in rows]


class _Backend(httpcore2.NetworkBackend):
    """Divides the time among a name's addresses, and begins with the one that last worked."""

    def __init__(self, streams: weakref.WeakSet[_Stream]) -> None:
        self._streams = streams
        self._working: dict[tuple[str, int], tuple[str, int]] = {}

    def connect_tcp(
        self,
        host: str,
        port: int,
        timeout: float | None = None,
        local_address: str | None = None,
        socket_options: Iterable[Any] | None = None,
    ) -> httpcore2.NetworkStream:
        working = self._working.get((host, port))
        addresses = sorted(_addresses_of(host, port), key=lambda address: address != working)
        errors: list[Exception] = []
        for address in addresses:
            seconds = _timeout() / (len(addresses) - len(errors))
            try:
                stream = _Stream(httpcore2.SyncBackend().connect_tcp(*address, seconds))
            except (httpcore2.ConnectError, httpcore2.ConnectTimeout) as error:
                errors.append(error)
            else:
                self._working[host, port] = address
                self._streams.add(stream)
                return stream
        # A timeout takes precedence, because it gives the next attempt more time.
        raise max(errors, key=lambda error: isinstance(error, httpcore2.ConnectTimeout))


class _Connections:
    def __init__(self, trust: ssl.SSLContext | None) -> None:
        self.pid = os.getpid()
        self.turns = threading.Semaphore(MOST_CALLS)
        streams: weakref.WeakSet[_Stream] = weakref.WeakSet()
        self.calls = httpcore2.ConnectionPool(trust, network_backend=_Backend(streams), **POOL)
        self.waits = httpcore2.ConnectionPool(trust, network_backend=_Backend(streams), **POOL)
        weakref.finalize(self, self._close, self.pid, streams, self.calls, self.waits)

    @staticmethod
    def _close(pid: int, streams: Iterable[_Stream], *pools: httpcore2.ConnectionPool) -> None:
        """After a fork, a thread that is gone may hold the pools' locks.

        The child closes only its copies of the sockets, which sends nothing.
        """
        for each in pools if pid == os.getpid() else streams:
            each.close()


class Pools:
    """A process has its own connections, or it would read the answers of its parent."""

    def __init__(self, trust: ssl.SSLContext | None) -> None:
        self._trust = trust
        self._connections = _Connections(trust)

    def get(self) -> _Connections:
        if self._connections.pid != os.getpid():
            self._connections = _Connections(self._trust)
        return self._connections


@contextmanager
def turn(cluster: "Cluster", request: Request, end: float) -> Iterator[None]:
    """Raises TimeoutError if too many other calls are under way until the time `end`."""
    turns = cluster.sync_pools.get().turns
    if not request.waits and not turns.acquire(
        timeout=None if end == math.inf else seconds_until(end)
    ):
        raise TimeoutError
    try:
        yield
    finally:
        if not request.waits:
            turns.release()


class Exchange:
    """One request and its response."""

    def __init__(self, cluster: "Cluster") -> None:
        self._connections = cluster.sync_pools.get()
        self._response: httpcore2.Response | None = None
        self.may_be_sent = False

    def send(
        self, request: Request, endpoint: Endpoint, authorization: str | None, limits: TimeLimits
    ) -> tuple[int, dict[str, str]]:
        def trace(event: str, details: object) -> None:
            if event == SENDING:
                self.may_be_sent = True
                _current.end = limits.end_after_sending()

        def upload() -> Iterator[bytes]:
            for piece in request.pieces():
                yield piece
                _current.end = limits.end_after_sending()

        pool = self._connections.waits if request.waits else self._connections.calls
        _current.end = limits.next_end()
        self._response = pool.handle_request(request.to(endpoint, authorization, trace, upload()))
        self._pieces = self._response.iter_stream()
        return self._response.status, headers_of(self._response)

    def read(self, limits: TimeLimits) -> bytes | None:
        """The next piece of the body, or None at its end."""
        _current.end = limits.next_end()
        return next(self._pieces, None)

    def close(self) -> None:
        """The connection is used again only if the response was read to its end."""
        if self._response is not None:
            self._response.close()
