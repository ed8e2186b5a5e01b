# Generated from ../_async by scripts/make_sync.py. Do not edit.
"""The order in which a client tries the addresses of a name."""

from contextlib import closing
from urllib.parse import urlsplit

import pytest

from cluster import PATIENCE_S, until
from fake import ok, problem
from holdfast_client import Holdfast, Open, _addresses, _attempts
from servers import resolve_to, scripted, unresponsive

UNAVAILABLE = problem(503, "no-leader")
STREAM = {"status": 200, "headers": {"content-type": "text/event-stream"}, "finally": "stall"}


@pytest.fixture
def addresses(monkeypatch):
    addresses = [("127.0.0.1", 7000 + node) for node in range(3)]
    resolve_to(monkeypatch, addresses)
    return addresses


def script(fake, *answers):
    """The connections get these answers, and then 200. Returns the list of their nodes."""
    nodes, left = [], iter(answers)

    def refuses(request):
        nodes.append(request.node)
        request.answer(next(left, ok()))
        return request.answered.result() == "refuse"

    fake.refuses = refuses
    return nodes


def get(hf):
    return (hf.request("GET", "/")).body


@pytest.mark.parametrize(
    ("answers", "expected"),
    [
        (["stall"], [0, 1, 1]),
        (["cut"], [0, 1, 1]),
        (["refuse"], [0, 1, 1]),
        ([UNAVAILABLE], [0, 1, 1]),
        ([problem(429, "quota-exceeded")], [0, 0, 0]),
        (["stall", "cut", UNAVAILABLE, "cut"], [0, 1, 2, 0, 1, 1]),
    ],
)
def test_the_address_that_failed_last_is_tried_last(fake, addresses, answers, expected):
    hf, nodes = Holdfast("localhost"), script(fake, *answers)
    get(hf)
    get(hf)
    assert nodes == expected


def test_a_failure_is_remembered_if_the_resolver_shuffles(fake, addresses):
    hf, nodes = Holdfast("localhost"), script(fake, "cut")
    get(hf)
    addresses[1:] = addresses[:0:-1]
    get(hf)
    assert nodes == [0, 1, 2]


def test_only_the_latest_failures_are_remembered(fake, addresses, monkeypatch):
    monkeypatch.setattr(_addresses, "MOST_FAILED", 1)
    hf, nodes = Holdfast("localhost"), script(fake, "cut", "cut")
    get(hf)
    assert nodes == [0, 1, 0]


def test_a_stream_that_times_out_resumes_at_another_address(fake, addresses):
    hf, nodes = Holdfast("localhost"), script(fake, STREAM, STREAM)
    with closing(hf.sessions.follow("s")) as frames:
        assert [next(frames), next(frames)] == [Open(), Open()]
    assert nodes == [0, 1]


def address_of(url):
    return urlsplit(url).hostname, urlsplit(url).port


def response(status, text):
    head = f"HTTP/1.1 {status} X\r\nHoldfast-Revision: 1\r\nContent-Type: application/json\r\n"
    return [f"{head}Content-Length: {len(text)}\r\n\r\n{text}".encode()]


def test_a_failure_closes_the_idle_connections_of_its_own_pool(addresses, monkeypatch):
    monkeypatch.setattr(_attempts, "FIRST_LIMIT_MS", PATIENCE_S * 1000)
    done = response(201, '{"key":"k","revision":1}')
    with (
        scripted(done, response(503, "{}"), response(204, ""), host="::1") as (failing, requests),
        scripted(response(200, '"other"')) as (other, _),
    ):
        addresses[:] = map(address_of, [failing, other])
        hf = Holdfast("localhost")
        with hf.lock("k", ttl_ms=1e6):
            assert get(hf) == "other"
            until(lambda: requests[1][0].connection.fileno() < 0)
    taking, failed, releasing = (handler for handler, _ in requests)
    assert releasing is taking is not failed


def test_a_silent_address_is_overtaken_and_then_tried_last(addresses):
    last = [b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 2\r\n\r\nhi"]
    with unresponsive(is_full=True) as silent, scripted(*[last] * 9) as (url, _):
        addresses[:] = silent, address_of(url)
        hf = Holdfast("localhost")
        assert get(hf) == "hi"
    assert hf._scope.cluster.sync_pools._failed._failed[0] == silent
