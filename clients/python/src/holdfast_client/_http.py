"""What the two forms of I/O have in common."""

import ssl
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

import httpcore2

from ._settings import Endpoint

# More calls than these wait for their turn. Streams and polls have a pool without a limit.
MOST_CALLS = 100
# Shorter than the idle time after which nodes and most balancers close a connection.
POOL: Mapping[str, Any] = {"max_connections": None, "keepalive_expiry": 25}
SENDING = "http11.send_request_headers.started"
TIMEOUTS = (TimeoutError, httpcore2.TimeoutException)
FAILURES = (*TIMEOUTS, httpcore2.NetworkError, httpcore2.ProtocolError, OSError)


@dataclass(frozen=True)
class Request:
    method: str
    target: str
    headers: Mapping[str, str] = field(repr=False)
    body: bytes | None = None
    waits: bool = False
    """The node may keep the connection for long."""

    def to(self, endpoint: Endpoint, authorization: str | None, trace: Any) -> httpcore2.Request:
        headers = {"host": endpoint.authority, **self.headers}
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
            content=self.body,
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
