"""Reads the causes of an exception, and recognizes a failed connection among them."""

import errno
import socket
from collections.abc import Iterator, Mapping
from itertools import pairwise
from typing import Any

MOST_CAUSES = 8
"""The maximum length of a chain of causes. The error itself counts; exception groups do not."""
UNKNOWN_HOST = "ENOTFOUND"

CLOSED = "the other side closed the connection"
RESET = "the connection was reset"
TIMED_OUT = "the connection timed out"
STALLED = "the response stalled"
UNREACHABLE = "the host is unreachable"
BROKEN = (CLOSED, RESET, STALLED)
"""These describe a connection that has failed after the request was sent."""
# These fixed descriptions replace the errors' own messages, which can reveal host names.
BY_ERRNO = {
    errno.ECONNREFUSED: "the connection was refused",
    errno.ECONNRESET: RESET,
    errno.ECONNABORTED: RESET,
    errno.EPIPE: RESET,
    errno.ETIMEDOUT: TIMED_OUT,
    errno.EHOSTUNREACH: UNREACHABLE,
    errno.ENETUNREACH: UNREACHABLE,
}
# Classes are matched by name, so that HTTPX, Requests and the like need not be imported.
BY_CLASS = {
    # The standard library and AnyIO.
    "ConnectionRefusedError": BY_ERRNO[errno.ECONNREFUSED],
    "ConnectionResetError": RESET,
    "ConnectionAbortedError": RESET,
    "BrokenPipeError": RESET,
    "RemoteDisconnected": CLOSED,
    "IncompleteRead": CLOSED,
    "SSLEOFError": CLOSED,
    "EndOfStream": CLOSED,
    # HTTPX, Requests and aiohttp.
    "RemoteProtocolError": CLOSED,
    "ChunkedEncodingError": CLOSED,
    "ServerDisconnectedError": CLOSED,
    "ClientPayloadError": CLOSED,
    "NetworkError.ReadError": RESET,
    "NetworkError.WriteError": RESET,
    "ConnectTimeout": TIMED_OUT,
    "ReadTimeout": STALLED,
    "HTTPError.ProtocolError": CLOSED,  # urllib3, whose error botocore passes on.
}
# explained() adds the cause to these messages, which libraries use for a failed connection. The
# TypeScript client has the same list.
VAGUE_MESSAGES = (
    "terminated",
    "fetch failed",
    "Connection error.",
    "Failed to process successful response",
)

Chain = list[BaseException]


def member_of(value: object, *names: str) -> Any:
    """Returns value[names[0]][names[1]]..., or None if there is no such member."""
    for name in names:
        value = value.get(name) if isinstance(value, Mapping) else None
    return value


def _cause_of(error: BaseException) -> BaseException | None:
    """Returns the error's explicit cause.

    Ignores `__context__`, which would link a bug in an `except` block to the error being handled.
    httpcore, Requests and urllib set no `__cause__`, but pass the cause as an argument. botocore
    keeps it in `kwargs`.
    """
    values = *error.args, member_of(vars(error), "kwargs", "error")
    arguments = (each for each in values if isinstance(each, BaseException))
    return next(arguments, None) if error.__cause__ is None else error.__cause__


def chains_of(error: BaseException) -> Iterator[Chain]:
    """Yields the chain [error, its cause, ...]. Each member of an exception group gets a chain."""
    seen = {id(error)}

    def extend(chain: Chain) -> Iterator[Chain]:
        last = chain[-1]
        causes = last.exceptions if isinstance(last, BaseExceptionGroup) else [_cause_of(last)]
        new = [each for each in causes if each is not None and id(each) not in seen]
        length = sum(not isinstance(each, BaseExceptionGroup) for each in chain)
        if not new or length >= MOST_CAUSES:
            yield chain
            return
        seen.update(map(id, new))
        for each in new:
            yield from extend([*chain, each])

    return extend([error])


def class_names_of(error: BaseException) -> list[str]:
    return [kind.__name__ for kind in type(error).__mro__]


def attribute_of(source: object, name: str) -> Any:
    """Returns the attribute, or None if reading it raises.

    Such an exception would mask the error that is being inspected.
    """
    try:
        return getattr(source, name)
    except Exception:
        return None


def _failed_status_in(*values: object) -> int | None:
    return next((each for each in values if isinstance(each, int) and 400 <= each < 600), None)


def response_status_of(error: BaseException) -> int | None:
    """Returns the status with which a request was refused, or None."""
    response = attribute_of(error, "response")
    names = "status_code", "status"
    values = [attribute_of(each, name) for each in (error, response) for name in names]
    return _failed_status_in(*values, member_of(response, "ResponseMetadata", "HTTPStatusCode"))


def status_of(error: BaseException) -> int | None:
    """Returns the error's HTTP status, or None.

    If a stream fails after it has begun, gateways put the status in the body's `code` member, and
    Google's SDK in the attribute `code`.
    """
    codes = member_of(vars(error), "body", "code"), vars(error).get("code")
    return _failed_status_in(response_status_of(error), *codes)


def connection_failure_of(error: BaseException) -> tuple[str, str] | None:
    """Returns a code and a description if `error` itself is a connection error; else None."""
    if isinstance(error, socket.gaierror):
        if error.errno == socket.EAI_AGAIN:
            return "EAI_AGAIN", "the name server did not respond"
        return UNKNOWN_HOST, "the host name is unknown"
    if isinstance(error, OSError) and isinstance(error.errno, int) and error.errno in BY_ERRNO:
        return errno.errorcode[error.errno], BY_ERRNO[error.errno]
    names = class_names_of(error)
    for name, base in pairwise(names):
        # The base class distinguishes HTTPX's ReadError from those of tarfile and shutil.
        if description := BY_CLASS.get(name) or BY_CLASS.get(f"{base}.{name}"):
            return name, description
    return None


def explained(error: BaseException) -> str:
    """Returns the error's message. If it is vague, appends the underlying connection error."""
    message = str(error)
    if message in VAGUE_MESSAGES:
        for chain in chains_of(error):
            for link in reversed(chain):  # The innermost cause is the most precise.
                if failure := connection_failure_of(link):
                    return f"{message} ({': '.join(failure)})"
    return message
