"""What conformance.json cannot say about witnesses: real sockets, tokens and background work."""

import gc
import re
from contextlib import contextmanager

import pytest

from cluster import PATIENCE_S, until
from fake import ok, problem
from holdfast_client import AsyncHoldfast, _attempts, _cluster
from holdfast_client._background import witness
from holdfast_client._io_async import sleep_until
from servers import MEMBER, scripted, unresponsive, witnessing

ID = {"holdfast-request-id": MEMBER.ljust(24, "0")}
OK = b"HTTP/1.1 200 OK\r\nHoldfast-Request-Id: %s\r\n" % ID["holdfast-request-id"].encode()
FIRST = [OK + b"Content-Length: 5\r\n\r\nfirst"]
ABANDONED = "another node reports that this one is silent"
QUESTION = f"GET silence/{MEMBER}"
SILENT = ok({"silent_ms": 301})
DONE = ok({"key": "k", "revision": 1}, 201) | {"headers": ID}


@pytest.fixture
def connect(monkeypatch, caplog):
    """Gives clients that begin at their first endpoint, and leave it only on a witness's word."""
    monkeypatch.setattr(_attempts, "FIRST_LIMIT_MS", 2000 * PATIENCE_S)
    monkeypatch.setattr(witness, "HEAD_MS", 2000 * PATIENCE_S)
    monkeypatch.setattr(_cluster, "pick", lambda count: 0)
    caplog.set_level("INFO", _attempts.logger.name)
    return lambda *endpoints: AsyncHoldfast(endpoints, deadline_ms=1000 * PATIENCE_S)


async def get(hf):
    return (await hf.request("GET", "/")).body


@pytest.mark.parametrize(
    ("host", "pieces"),
    [
        ("127.0.0.1", []),
        ("::1", []),
        ("127.0.0.1", [OK + b"Content-Length: 9\r\n\r\nhalf"]),
        ("127.0.0.1", [OK + b"\r\nhalf"]),
    ],
    ids=["no head", "IPv6", "half a body", "half a body without a length"],
)
async def test_an_abandoned_response_is_never_returned(connect, caplog, host, pieces):
    with (
        scripted(FIRST, pieces, host=host) as (first, requests),
        witnessing(lambda: until(lambda: len(requests) == 2), host) as (second, questions),
    ):
        hf = connect(first, second)
        assert [await get(hf), await get(hf)] == ["first", "witness"]
        until(lambda: requests[1][0].connection.fileno() < 0)
    assert set(questions) == {f"/v1/namespaces/default/silence/{MEMBER}"}
    assert caplog.messages == [f"GET /: {first}: {ABANDONED}; trying again"]


@pytest.mark.parametrize(
    ("scheme", "is_full", "size"),
    [("http", True, 0), ("https", False, 0), ("http", False, 15 << 20)],
    ids=["connecting", "handshake", "upload"],
)
async def test_a_request_is_abandoned_before_it_is_sent(connect, caplog, scheme, is_full, size):
    with unresponsive(is_full) as (host, port), witnessing() as (second, _):
        hf = connect(first := f"{scheme}://{host}:{port}", second)
        hf._scope.cluster.witnesses()[0].note_head(200, ID, None)
        assert (await hf.request("PUT", "/", body=bytes(size))).body == "witness"
    assert caplog.messages == [f"PUT /: {first}: {ABANDONED}; trying again"]


async def test_a_late_report_leaves_an_idle_connection_alone(connect, caplog):
    def pieces():
        until(lambda: questions)
        yield from FIRST

    def should_report():
        return len(questions) == 1 and until(lambda: len(responses) == 2)

    responses = []
    with (
        scripted(FIRST, pieces(), FIRST) as (first, requests),
        witnessing(should_report) as (second, questions),
    ):
        hf = connect(first, second)
        responses += await get(hf), await get(hf)
        until(lambda: hf._scope.cluster.witnesses()[0]._task is None)
        assert [*responses, await get(hf)] == ["first"] * 3
    assert (len({handler for handler, _ in requests}), caplog.messages) == (1, [])


def script(fake, report=lambda request: SILENT, working=1):
    """The first node responds to `working` requests, and then stalls. Returns all requests."""

    def answer(request):
        if request.line == QUESTION:
            return report(request)
        is_frozen = sum(each.node == 0 for each in fake.requests) >= working
        return "stall" if request.node == 0 and is_frozen else DONE

    fake.on_request = lambda request: (
        request.answer(answer(request)),
        fake.requests.append(request),
    )
    return fake.requests


def lines_of(requests):
    return [(request.node, re.sub(r"\?.*", "", request.line)) for request in requests]


async def test_an_abandoned_write_is_repeated_with_its_key(fake):
    hf, requests = fake.client().as_async(), script(fake)

    await hf.items.put("k", 1)
    await hf.items.put("k", 2)

    _, abandoned, _, repeated = requests
    assert (abandoned.node, repeated.node, repeated.text) == (0, 1, abandoned.text)
    assert repeated.headers["idempotency-key"] == abandoned.headers["idempotency-key"]


async def test_a_locks_renewal_is_abandoned_in_spite_of_its_longer_patience(fake):
    hf, requests = fake.client().as_async(), script(fake)

    async with hf.lock("k", ttl_ms=30_000) as lock:
        await sleep_until(11_000)
        lines = lines_of(requests)

    renewal = lines[1][1]
    assert lines == [(0, "PUT items/k"), (0, renewal), (1, QUESTION), (1, renewal)]
    assert not lock.lost.is_set()


async def test_a_question_has_the_last_successful_token_and_calls_no_function(fake):
    tokens, hooks = iter(["ann", "bob", "cy"]), []

    @contextmanager
    def around_request(request):
        hooks.append(request.path)
        yield

    hf = fake.client(token=lambda: next(tokens), around_request=around_request).as_async()
    requests = script(fake)

    await hf.items.put("k", 1)
    await hf.items.put("k", 2)

    assert [(request.line, request.headers["authorization"]) for request in requests] == [
        ("PUT items/k", "Bearer ann"),
        ("PUT items/k", "Bearer bob"),
        (QUESTION, "Bearer ann"),
        ("PUT items/k", "Bearer cy"),
    ]
    assert len(hooks) == 2


@pytest.mark.parametrize("status", [401, 403])
async def test_a_refused_token_is_not_used_for_another_question(fake, monkeypatch, status):
    monkeypatch.setattr(_cluster, "MOST_REFUSED", 2)
    hf = fake.client(token=lambda: user).as_async()
    asked = []

    def on_request(request):
        if request.line == QUESTION:
            asked.append(request.headers["authorization"].split()[1])
            request.answer(problem(status, "refused"))
        else:
            request.answer(DONE | {"wait_ms": 1900 if request.text == b"2" else 0})

    fake.on_request = on_request
    for user in "ann", "bob", "ann", "bob", "cy", "ann":  # noqa: B007
        await hf.items.put("k", 1)
        await hf.items.put("k", 2)

    assert asked == ["ann", "bob", "cy", "ann"]  # The third refusal has displaced the first.


async def test_a_question_ends_when_its_client_is_dropped(fake):
    hf = fake.client().as_async()
    fake.on_request = lambda request: (
        request.answer(SILENT | {"pieces": [], "finally": "stall"} if request.node else slow),
        fake.requests.append(request),
    )
    slow = DONE | {"wait_ms": 300}
    await hf.items.put("k", 1)
    await hf.items.put("k", 2)
    [question] = (request for request in fake.requests if request.node == 1)
    assert (question.line, question.is_closed) == (QUESTION, False)

    del hf
    gc.collect()
    await sleep_until(fake.now + 1)

    assert question.is_closed
