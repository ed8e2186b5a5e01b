"""What the two forms of I/O have in common."""

import math
import ssl
from collections.abc import AsyncIterator, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

import httpcore2

from ._settings import Endpoint
from ._time import now
from ._version import __version__

USER_AGENT = f"holdfast-client-python/{__version__}"
PIECE_BYTES = 1 << 16
# More calls than these wait for their turn. Streams and polls have a pool without a limit.
MOST_CALLS = 100
# Shorter than the idle time after which nodes and most balancers close a connection.
POOL: Mapping[str, Any] = {"max_connections": None, "keepalive_expiry": 25}
SENDING = "http11.send_request_headers.started"
TIMEOUTS = (TimeoutError, httpcore2.TimeoutException)
FAILURES = (*TIMEOUTS, httpcore2.NetworkError, httpcore2.ProtocolError, OSError)


@dataclass(frozen=True)
class TimeLimits:
    """An exchange times out after a silence, or at the deadline of its call."""

    silence_ms: float
    response_ms: float = 0
    """Extra time from the last byte sent to the head of the response."""
    deadline: float = math.inf

    def next_end(self) -> float:
        """For a connection, or the next piece of the response's body."""
        return min(now() + self.silence_ms, self.deadline)

    def end_after_sending(self) -> float:
        return min(now() + self.silence_ms + self.response_ms, self.deadline)


@dataclass(frozen=True)
class Request:
    method: str
    target: str
    headers: Mapping[str, str] = field(repr=False)
    body: bytes | None = None
    waits: bool = False
    """The node may keep the connection for long."""

    def pieces(self) -> Iterator[bytes]:
        body = self.body or b""
        return (body[start : start + PIECE_BYTES] for start in range(0, len(body), PIECE_BYTES))

    def to(
        self,
        endpoint: Endpoint,
        authorization: str | None,
        trace: Any,
        content: Iterator[bytes] | AsyncIterator[bytes],
    ) -> httpcore2.Request:
        headers = {"host": endpoint.authority, "user-agent": USER_AGENT, **self.headers}
        if authorization is not None:
            headers["authorization"] = authorization
        if self.method not in ("GET", "HEAD"):
            headers["content-length"] = str(len(self.body or b""))
        url = httpcore2.URL(
            scheme=endpoint.scheme,
            host=endpoint.host,
            port=endpoint.port,
            target=endpoint.prefix + self.target,
        )
        return httpcore2.Request(
            self.method,
            url,
            headers=[*headers.items()],
            content=content,
            extensions={"trace": trace},
        )


def headers_of(response: httpcore2.Response) -> dict[str, str]:
    return {name.decode().lower(): value.decode("latin-1") for name, value in response.headers}


def is_untrusted(error: BaseException | None) -> bool:
    while error is not None and not isinstance(error, ssl.SSLCertVerificationError):
        inner = error.args[0] if error.args else None
        error = inner if isinstance(inner, BaseException) else error.__cause__
    return error is not None


def describe(error: BaseException) -> str:
    return str(error) or type(error).__name__
