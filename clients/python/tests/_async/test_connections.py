"""The forms of HTTP that proxies send, and when a connection is used again. On real sockets."""

import itertools
import socket

import pytest

from cluster import PATIENCE_S, until
from holdfast_client import AsyncHoldfast, Unavailable, _attempts, _idle
from holdfast_client._response import LONGEST_HEAD, ResponseReader
from servers import scripted

OK = b"HTTP/1.1 200 OK\r\n"
HEAD = OK + b"Content-Length: 2\r\n\r\n"
CHUNKED = OK + b"Transfer-Encoding: chunked\r\n\r\n"
NEXT = [OK + b"Content-Length: 4\r\n\r\nnext"]

# The pieces of a response with the body "hi", and whether its connection is used again.
VALID = {
    "length": ([HEAD + b"hi"], True),
    "single bytes": ([bytes([byte]) for byte in HEAD + b"hi"], True),
    "chunks": (
        [CHUNKED + b"1;a=b\r\nh\r\n1 \r\ni\r\n0\r\nContent-Type: application/json\r\n\r\n"],
        True,
    ),
    "informational": (
        [b"HTTP/1.1 103 Hints\r\nContent-Type: application/json\r\n\r\n", HEAD + b"hi"],
        True,
    ),
    "bare line feeds": ([b"HTTP/1.1 200 OK\nContent-Length: 2\n\nhi"], True),
    "long head": (
        [(OK + b"Content-Length: 2\r\nA: ").ljust(LONGEST_HEAD - 4, b"a"), b"\r\n\r\nhi"],
        True,
    ),
    "a control byte": ([OK + b"Set-Cookie: a=b\x01c\r\nContent-Length: 2\r\n\r\nh", b"i"], True),
    "a folded line": ([OK + b"A: b\r\n", b"\tc\r\nContent-Len", b"gth:\r\n 2\r\n\r\nhi"], True),
    "a control byte in a hint": ([b"HTTP/1.1 103 A\r\nB: \x7f\r\n\r\n", HEAD + b"hi"], True),
    "no length": ([OK + b"\r\nhi", None], False),
    "close": ([OK + b"Connection: Close\r\nContent-Length: 2\r\n\r\nhi"], False),
    "version 1.0": ([HEAD.replace(b"1.1", b"1.0") + b"hi"], False),
    "second response": ([HEAD + b"hi" + HEAD + b"no"], False),
    "surplus bytes": ([HEAD + b"hi there"], False),
}
INVALID = {
    "nothing": ([None], "without a response"),
    "half a head": ([OK, None], "without a response"),
    "half a body": ([HEAD + b"h", None], "before the end"),
    "no last chunk": ([CHUNKED + b"2\r\nhi\r\n", None], "before the end"),
    "two lengths": ([OK + b"Content-Length: 2\r\nContent-Length: 3\r\n\r\nhi"], "not valid HTTP"),
    "a line without a name": ([OK + b"nothing\r\n\r\n"], "not valid HTTP"),
    "a repeated length": ([OK + b"Content-Length: 2\r\n" * 2 + b"\r\nhi"], "not valid HTTP"),
    "another protocol": ([b"SSH-2.0\r\n"], "not valid HTTP"),
    "upgrade": ([b"HTTP/1.1 101 X\r\nConnection: upgrade\r\nUpgrade: x\r\n\r\n"], "not valid HTTP"),
    "too long a head": ([(OK + b"A: ").ljust(LONGEST_HEAD + 1, b"a")], "bytes of headers"),
}


@pytest.fixture(autouse=True)
def patient_attempts(monkeypatch, caplog):
    """A busy machine must not cause a retry. Each retry is logged."""
    monkeypatch.setattr(_attempts, "FIRST_LIMIT_MS", PATIENCE_S * 1000)
    caplog.set_level("INFO", _attempts.logger.name)


async def get(hf, **options):
    return (await hf.request("GET", "/", **options)).body


def connections_of(requests):
    return len({handler for handler, _ in requests})


@pytest.mark.parametrize("name", VALID)
async def test_a_valid_response_is_read(name, caplog):
    pieces, is_reused = VALID[name]
    with scripted(pieces, NEXT) as (url, requests):
        hf = AsyncHoldfast(url)
        assert [await get(hf), await get(hf)] == ["hi", "next"]
    assert (connections_of(requests), caplog.text) == (1 if is_reused else 2, "")


@pytest.mark.parametrize("name", INVALID)
async def test_an_invalid_response_is_a_failed_attempt(name, caplog):
    pieces, reason = INVALID[name]
    with scripted(pieces, NEXT) as (url, requests):
        assert await get(AsyncHoldfast(url)) == "next"
    assert connections_of(requests) == 2 and reason in caplog.text


@pytest.mark.parametrize(
    ("method", "head"), [("HEAD", HEAD), ("HEAD", CHUNKED), ("GET", b"HTTP/1.1 204 X\r\n\r\n")]
)
async def test_a_response_without_a_body_ends_with_its_head(method, head):
    with scripted([head], NEXT) as (url, requests):
        hf = AsyncHoldfast(url)
        assert [(await hf.request(method, "/")).body, await get(hf)] == [None, "next"]
    assert connections_of(requests) == 1


async def test_no_request_is_sent_on_a_connection_that_the_server_has_closed(caplog):
    with scripted(NEXT, NEXT) as (url, requests):
        hf = AsyncHoldfast(url)
        await get(hf)
        connection = requests[0][0].connection
        connection.shutdown(socket.SHUT_RDWR)
        until(lambda: connection.fileno() < 0)  # No event loop runs meanwhile.
        assert await get(hf) == "next"
    assert caplog.text == ""


async def test_what_arrives_on_an_idle_connection_is_not_the_next_response(caplog):
    with scripted(NEXT, NEXT, NEXT) as (url, requests):
        hf = AsyncHoldfast(url)
        await get(hf)
        requests[0][0].connection.sendall(HEAD + b"no")
        await get(AsyncHoldfast(url))  # An event loop reads those bytes meanwhile.
        assert await get(hf) == "next"
    assert (connections_of(requests), caplog.text) == (3, "")


async def test_a_body_that_never_pauses_ends_at_the_deadline():
    endless = itertools.chain([CHUNKED], itertools.repeat(b"1\r\na\r\n" * 10_000))
    with scripted(endless) as (url, _), pytest.raises(Unavailable, match="no response in time"):
        await get(AsyncHoldfast(url), deadline_ms=100)


@pytest.mark.parametrize("limit", ["LONGEST_IDLE_MS", "MOST_IDLE"])
async def test_an_idle_connection_beyond_a_limit_is_closed(limit, monkeypatch):
    monkeypatch.setattr(_idle, limit, 0)
    with scripted(NEXT, NEXT) as (url, requests):
        hf = AsyncHoldfast(url)
        assert [await get(hf), await get(hf)] == ["next", "next"]
        until(lambda: requests[0][0].connection.fileno() < 0)


async def test_forwarded_headers_do_not_change_the_length_of_a_request():
    with scripted(NEXT) as (url, requests):
        await get(
            AsyncHoldfast(url), headers={"Content-Length": "9", "Transfer-Encoding": "chunked"}
        )
    [(_, headers)] = requests
    assert (headers["content-length"], headers["transfer-encoding"]) == ("0", None)


async def test_an_interrupt_inside_the_parser_reaches_the_caller(monkeypatch):
    def interrupt(*values):
        raise KeyboardInterrupt

    monkeypatch.setattr(ResponseReader, "on_header", interrupt)
    with scripted(NEXT) as (url, _), pytest.raises(KeyboardInterrupt):
        await get(AsyncHoldfast(url))
