"""HTTP code that the blocking and the asyncio transports share."""

import math
import ssl
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from itertools import chain

from ._settings import Endpoint
from ._time import now
from ._version import __version__

USER_AGENT = f"holdfast-client-python/{__version__}"
PIECE_BYTES = 1 << 16
# Requests in flight per queue. Streams, long polls and urgent requests bypass the queues.
MOST_CALLS = 100
FAILURES = (OSError,)  # The exceptions that fail an attempt, including timeouts and TLS errors.


class ProtocolError(ConnectionError):
    """A message is incomplete, or is not valid HTTP."""


@dataclass(slots=True)
class TimeLimits:
    """A request times out after `silence_ms` without progress, or at its call's deadline."""

    silence_ms: float
    response_ms: float = 0
    """Extra time allowed between the last byte sent and the response headers."""
    deadline: float = math.inf
    patience_ms: Callable[[], float] = lambda: 0
    """Returns the timeout for a slow cluster, which replaces `silence_ms` if it is longer."""

    def _end_after(self, began: float) -> float:
        return min(began + max(self.silence_ms, self.patience_ms()), self.deadline)

    def next_end(self) -> float:
        """The deadline for opening a connection, or for receiving the next piece of the body."""
        return self._end_after(now())

    def end_after_sending(self) -> float:
        return self._end_after(now() + self.response_ms)

    def ends_of_wait(self) -> Iterator[float]:
        """Yields the deadline for the response.

        The caller asks for another deadline after each timeout. It gets a later one only if
        `patience_ms()` has grown meanwhile.
        """
        began, end = now() + self.response_ms, -math.inf
        while (later := self._end_after(began)) > end:
            yield (end := later)


@dataclass(slots=True)
class Request:
    method: str
    target: str
    headers: Mapping[str, str] = field(repr=False)
    body: bytes | None = None
    is_reserved: bool = False
    """True for lock and lease requests, which use connections that other requests cannot take."""

    def _head(self, endpoint: Endpoint, authorization: str | None) -> bytes:
        headers = {"host": endpoint.authority, "user-agent": USER_AGENT, **self.headers}
        if authorization is not None:
            headers["authorization"] = authorization
        # Override any framing headers that the application passed in: they could corrupt the body.
        headers.pop("transfer-encoding", None)
        if self.method not in ("GET", "HEAD") or "content-length" in headers:
            headers["content-length"] = str(len(self.body or b""))
        lines = [f"{self.method} {endpoint.prefix}{self.target} HTTP/1.1"]
        lines += map(": ".join, headers.items())
        if not "".join(lines).isprintable():
            raise ProtocolError("a request header contains a control character")
        return ("\r\n".join(lines) + "\r\n\r\n").encode()

    def pieces(self, endpoint: Endpoint, authorization: str | None) -> Iterable[bytes]:
        """Splits the request into chunks to send. A small request is one chunk, to save packets."""
        head, body = self._head(endpoint, authorization), self.body or b""
        if len(body) <= PIECE_BYTES:
            return [head + body]
        rest = (body[at : at + PIECE_BYTES] for at in range(PIECE_BYTES, len(body), PIECE_BYTES))
        return chain([head + body[:PIECE_BYTES]], rest)


def is_untrusted(error: BaseException | None) -> bool:
    while error is not None and not isinstance(error, ssl.SSLCertVerificationError):
        inner = error.args[0] if error.args else None
        error = inner if isinstance(inner, BaseException) else error.__cause__
    return error is not None


def describe(error: BaseException) -> str:
    return str(error) or type(error).__name__
