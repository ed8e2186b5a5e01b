"""HTTP for the blocking client. _io_async.py has the same names for asyncio."""

import math
import os
import ssl
import threading
import weakref
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from time import sleep
from typing import TYPE_CHECKING, Any

import httpcore2

from ._http import MOST_CALLS, POOL, SENDING, Request, headers_of
from ._settings import Endpoint
from ._time import seconds_until

if TYPE_CHECKING:
    from ._cluster import Cluster

_current = threading.local()  # `end`: when this thread's exchange must be over.


def sleep_until(time: float) -> None:
    sleep(seconds_until(time))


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
        for start in range(0, len(buffer), 1 << 16):
            self._inner.write(buffer[start : start + (1 << 16)], _timeout())

    def close(self) -> None:
        self._inner.close()

    def start_tls(
        self,
        ssl_context: ssl.SSLContext,
        server_hostname: str | None = None,
        timeout: float | None = None,
    ) -> httpcore2.NetworkStream:
        return _Stream(self._inner.start_tls(ssl_context, server_hostname, _timeout()))

    def get_extra_info(self, info: str) -> Any:
        return self._inner.get_extra_info(info)


class _Backend(httpcore2.NetworkBackend):
    def connect_tcp(
        self,
        host: str,
        port: int,
        timeout: float | None = None,
        local_address: str | None = None,
        socket_options: Iterable[Any] | None = None,
    ) -> httpcore2.NetworkStream:
        return _Stream(httpcore2.SyncBackend().connect_tcp(host, port, _timeout()))


class _Connections:
    def __init__(self, trust: ssl.SSLContext | None) -> None:
        self.pid = os.getpid()
        self.turns = threading.Semaphore(MOST_CALLS)
        self.calls = httpcore2.ConnectionPool(trust, network_backend=_Backend(), **POOL)
        self.waits = httpcore2.ConnectionPool(trust, network_backend=_Backend(), **POOL)
        weakref.finalize(self, self._close, self.pid, self.calls, self.waits)

    @staticmethod
    def _close(pid: int, *pools: httpcore2.ConnectionPool) -> None:
        if pid == os.getpid():  # After a fork, a thread that is gone may hold their locks.
            for pool in pools:
                pool.close()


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
    """One request and its response. Each method ends at the time `end`."""

    def __init__(self, cluster: "Cluster") -> None:
        self._connections = cluster.sync_pools.get()
        self._response: httpcore2.Response | None = None
        self.may_be_sent = False

    def _trace(self, event: str, details: object) -> None:
        self.may_be_sent |= event == SENDING

    def send(
        self, request: Request, endpoint: Endpoint, authorization: str | None, end: float
    ) -> tuple[int, dict[str, str]]:
        pool = self._connections.waits if request.waits else self._connections.calls
        _current.end = end
        self._response = pool.handle_request(request.to(endpoint, authorization, self._trace))
        self._pieces = self._response.iter_stream()
        return self._response.status, headers_of(self._response)

    def read(self, end: float) -> bytes | None:
        """The next piece of the body, or None at its end."""
        _current.end = end
        return next(self._pieces, None)

    def close(self) -> None:
        """The connection is used again only if the response was read to its end."""
        if self._response is not None:
            self._response.close()
