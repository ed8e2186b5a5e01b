"""Rules 1, 2, 15 and 36 with calls that overlap, which conformance.json cannot express."""

import asyncio
import math
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import AsyncExitStack, aclosing, closing

import pytest

from cluster import PATIENCE_S, until
from fake import ok, problem
from holdfast_client import AsyncHoldfast, Holdfast, Unavailable, _attempts
from servers import scripted, serving
from worker_lib import POLL, REGISTER

PLACES = 100
RENEW = r"^POST items/l\?touch"
DONE = ok(status=204)


def written(wait_ms, status=200):
    return ok({"revision": 1}, status) | {"wait_ms": wait_ms}


def put_many(hf, count, **options):
    return [asyncio.create_task(hf.items.put(f"k{i}", i, **options)) for i in range(count)]


def count_outcomes(calls):
    def name_of(call):
        if not call.done():
            return "pending"
        return type(call.exception()).__name__ if call.exception() else "ok"

    return Counter(map(name_of, calls))


def serve(fake, answer_to):
    """Returns the list of requests, which keeps growing."""
    requests = []
    fake.on_request = lambda request: (requests.append(request), request.answer(answer_to(request)))
    return requests


async def slowed_client(fake, response_ms):
    """Three of its responses have taken this long, and have just arrived together."""
    hf = fake.client().as_async()
    serve(fake, lambda _: written(response_ms))
    await asyncio.gather(*put_many(hf, 3, deadline_ms=math.inf))
    fake.on_request = fake.requests.append
    return hf


async def test_rule_2_a_cluster_that_serves_25_requests_per_second_gets_each_write_once(fake):
    free_at = 0

    def in_order(request):  # Like a node, it also serves a request whose client has left.
        nonlocal free_at
        free_at = max(free_at, request.at_ms) + 40
        return written(free_at - request.at_ms)

    requests = serve(fake, in_order)
    await asyncio.gather(*put_many(fake.client().as_async(), 500, deadline_ms=60_000))
    assert len(requests) == 500


@pytest.mark.parametrize(("response_ms", "patience_ms"), [(7999, 15_998), (8001, 16_000)])
async def test_rule_2_a_response_counts_with_at_most_8_s(fake, response_ms, patience_ms):
    hf = await slowed_client(fake, response_ms)
    put_many(hf, 1, deadline_ms=math.inf)
    await fake.tick(patience_ms)
    first, second = fake.requests
    assert second.at_ms - first.at_ms == patience_ms


async def test_rule_2_an_attempt_and_a_stream_continue_to_wait_if_responses_become_slower(fake):
    def answer_to(request):
        if "events" not in request.line:
            return written(3500 if "slow" in request.line else 1999)
        headers = {"content-type": "text/event-stream"}
        pieces = [":heartbeat 1000\n"]
        return {"status": 200, "headers": headers, "pieces": pieces, "finally": "stall"}

    requests, hf = serve(fake, answer_to), fake.client().as_async()
    async with aclosing(hf.sessions.follow("s", heartbeat_ms=1000)) as frames:
        await anext(frames)
        reopening = asyncio.create_task(anext(frames))
        await asyncio.gather(hf.items.put("slow", 1), *put_many(hf, 3))
        assert (fake.now, len(requests)) == (3500, 5)
        await reopening
    assert fake.now == 3730  # The patience at 3 s.


async def test_rule_2_behind_a_balancer_fast_responses_do_not_extend_the_wait_for_a_lost_one(fake):
    requests = serve(fake, lambda request: "stall" if "lost" in request.line else written(50))
    hf = fake.client(endpoints=1, random=0).as_async()
    lost = asyncio.create_task(hf.items.put("lost", 1))
    while fake.now <= 2000:
        await hf.items.put("k", 1)
    lost.cancel()
    assert [each.at_ms for each in requests if "lost" in each.line] == [0, 2000]


async def test_rule_36_after_a_timeout_a_call_goes_before_those_that_were_never_sent(fake):
    requests = serve(fake, lambda _: written(3000))
    await asyncio.gather(*put_many(fake.client().as_async(), 3 * PLACES))
    assert len(requests) == 4 * PLACES


async def test_rule_36_writes_beyond_what_a_slow_cluster_serves_fail_without_being_sent(fake):
    requests, hf, calls = serve(fake, lambda _: written(4000)), fake.client().as_async(), {}
    for i in range(10 * PLACES):
        calls[f"PUT items/k{i}"] = asyncio.create_task(hf.items.put(f"k{i}", i, deadline_ms=12_000))
        await fake.tick(16)
    await asyncio.wait(calls.values())
    counts = count_outcomes(calls.values())
    # The last calls have none behind them, so they may be sent although it is too late.
    assert counts["ok"] >= 4 * PLACES and counts["Unavailable"] >= 3 * PLACES, counts
    assert counts["OutcomeUnknown"] <= PLACES
    assert not any(isinstance(calls[each.line].exception(), Unavailable) for each in requests)


@pytest.mark.parametrize(
    ("deadline_ms", "later_ms", "is_sent"),
    [(2998, 1001, False), (3001, 1001, True), (2998, 1000, True)],
)
async def test_rule_36_a_queued_call_with_little_time_gives_way_to_a_later_one(
    fake, deadline_ms, later_ms, is_sent
):
    """Its turn comes after 1500 ms, when its patience is half of its deadline."""
    hf = await slowed_client(fake, 7000)
    requests = serve(fake, lambda _: written(1500))
    put_many(hf, PLACES)
    call = asyncio.create_task(hf.items.put("queued", 1, deadline_ms=deadline_ms))
    last = asyncio.create_task(hf.items.put("last", 1, deadline_ms=deadline_ms + later_ms))
    await fake.tick(1500)
    assert [(each.line, each.node) for each in requests[PLACES:]] == [
        (f"PUT items/{key}", requests[0].node) for key in ["queued"] * is_sent + ["last"]
    ]
    if not is_sent:
        with pytest.raises(Unavailable, match=r"not sent, because the cluster is too slow"):
            await call
    await asyncio.gather(call, last, return_exceptions=True)


async def test_rule_36_a_deadline_that_passes_in_the_queue_is_no_failure_of_the_endpoint(fake):
    hf = fake.client().as_async()
    put_many(hf, PLACES)
    await fake.tick()
    with pytest.raises(Unavailable, match=r"still queued.*not executed"):
        await hf.items.put("late", 1, deadline_ms=100)
    await fake.answer("k0", written(0))
    following = asyncio.create_task(hf.items.put("next", 1))
    assert (await fake.answer("next", written(0))).node == 0
    await following


async def test_rule_36_a_batch_uses_its_whole_deadline(fake):
    serve(fake, lambda _: written(1500))
    calls = put_many(fake.client().as_async(), 5 * PLACES, deadline_ms=5000)
    await fake.tick(4998)
    assert count_outcomes(calls) == {"ok": 3 * PLACES, "pending": 2 * PLACES}
    await asyncio.gather(*calls, return_exceptions=True)


async def hold(fake, hf, ttl_ms):
    """Takes the lock `l`. Returns it, and the function that releases it."""
    stack = AsyncExitStack()
    taking = asyncio.create_task(stack.enter_async_context(hf.lock("l", ttl_ms=ttl_ms)))
    await fake.answer("^PUT items/l", written(0, 201))
    return await taking, stack.aclose


async def test_rule_36_a_renewal_and_a_release_wait_for_neither_calls_nor_acquisitions(fake):
    hf = fake.client().as_async()
    _, release = await hold(fake, hf, 3000)
    others = [hf.lock(f"other/{i}", ttl_ms=3000) for i in range(2 * PLACES)]
    waiting = [*put_many(hf, PLACES), *(asyncio.create_task(each.__aenter__()) for each in others)]
    await fake.tick(1000)
    await fake.answer(RENEW, DONE)
    await asyncio.gather(release(), fake.answer("^DELETE items/l$", DONE))
    assert (len(fake.requests), count_outcomes(waiting)) == (PLACES, {"pending": 3 * PLACES})


async def test_rule_2_a_lock_of_15_s_survives_if_all_responses_suddenly_take_almost_5_s(fake):
    lock, _release = await hold(fake, fake.client().as_async(), 15_000)
    requests = serve(fake, lambda _: DONE | {"wait_ms": 4999})
    await fake.tick(31_000)
    assert (len(requests), lock.lost.is_set()) == (6, False)


@pytest.mark.parametrize(
    ("ttl_ms", "times"),
    [
        (9300, [3100, 5100, 9100]),
        (12_000, [4000, 7000, 11_000]),
        (15_000, [5000, 10_000, 14_000]),
        (18_000, [6000, 12_000, 16_000]),
    ],
)
async def test_rule_2_a_lock_survives_two_frozen_nodes(fake, ttl_ms, times):
    lock, _release = await hold(fake, fake.client().as_async(), ttl_ms)
    await fake.tick(times[2])
    attempts = [await fake.take(RENEW), await fake.take(RENEW), await fake.answer(RENEW, DONE)]
    await fake.tick(ttl_ms + 1 - times[2])
    assert [each.at_ms for each in attempts] == times
    assert not lock.lost.is_set()


async def test_rule_2_after_slow_responses_a_lock_leaves_a_frozen_node_after_half_its_ttl(fake):
    lock, _release = await hold(fake, await slowed_client(fake, 7000), 12_000)
    await fake.tick(10_000)
    first, second = await fake.take(RENEW), await fake.answer(RENEW, DONE)
    await fake.tick(3000)
    assert (second.at_ms - first.at_ms, lock.lost.is_set()) == (6000, False)


async def start_worker(fake, hf):
    async def handle(task):
        pytest.fail("there are no tasks")

    serving = asyncio.create_task(hf.worker("a", handle).serve())
    await fake.answer(REGISTER, ok({"epoch": 5}))
    return serving


async def test_rule_2_after_slow_responses_a_poll_waits_for_a_quarter_of_its_ttl_more(fake):
    _serving = await start_worker(fake, await slowed_client(fake, 7000))
    await fake.tick(6000)
    first, second = await fake.take(POLL), await fake.take(POLL)
    assert second.at_ms - first.at_ms == 2000 + 15_000 / 4


async def fail_over(fake, hf):
    """Makes the client's calls start at the next endpoint."""
    put_many(hf, 1)
    await fake.answer("k0", "cut")
    await fake.answer("k0", written(0))


@pytest.mark.parametrize(
    ("answer", "node"),
    [(DONE | {"wait_ms": 1499}, 0), (DONE | {"wait_ms": 1501}, 1), (problem(500, "internal"), 1)],
)
async def test_rule_1_a_lock_keeps_its_endpoint_until_an_error_or_a_slow_response(
    fake, answer, node
):
    hf = fake.client().as_async()
    _holder = await hold(fake, hf, 3000)
    await fail_over(fake, hf)
    await fake.tick(1000)
    assert (await fake.answer(RENEW, answer)).node == 0
    await fake.tick(1600)
    assert (await fake.take(RENEW)).node == node


async def test_rule_1_an_instance_keeps_its_endpoint_until_a_poll_fails_there(fake):
    hf, empty = fake.client().as_async(), ok({"tasks": [], "stop": {}})
    _serving = await start_worker(fake, hf)
    await fail_over(fake, hf)
    nodes = [(await fake.answer(POLL, answer)).node for answer in (empty, "cut", empty, empty)]
    assert nodes == [0, 0, 1, 1]


def response(status, content_type, rest):
    head = f"HTTP/1.1 {status} X\r\nHoldfast-Revision: 0\r\nContent-Type: {content_type}\r\n"
    return [(head + rest).encode()]


LOCK_AND_STREAM = [
    response(201, "application/json", 'Content-Length: 14\r\n\r\n{"revision":1}'),
    response(200, "text/event-stream", "Transfer-Encoding: chunked\r\n\r\n"),
    response(204, "application/json", "\r\n"),
]


@pytest.fixture
def patient_attempts(monkeypatch):
    """A busy machine must not cause a retry."""
    monkeypatch.setattr(_attempts, "FIRST_LIMIT_MS", PATIENCE_S * 1000)


@pytest.mark.parametrize("is_async", [False, True])
async def test_rule_36_a_stream_does_not_take_the_connection_of_a_lock(is_async, patient_attempts):
    with scripted(*LOCK_AND_STREAM) as (url, requests):
        if is_async:
            hf = AsyncHoldfast(url)
            async with aclosing(hf.sessions.follow("s")) as frames, hf.lock("l", ttl_ms=600_000):
                await anext(frames)
        else:
            hf = Holdfast(url)
            with closing(hf.sessions.follow("s")) as frames, hf.lock("l", ttl_ms=600_000):
                next(frames)
    taking, stream, release = (handler for handler, _ in requests)
    assert taking is release is not stream


def test_rule_36_a_blocking_call_whose_deadline_passes_in_the_queue_is_not_sent(patient_attempts):
    paths, may_respond = [], threading.Event()

    def pieces_of(request):
        paths.append(request.path)
        assert may_respond.wait(PATIENCE_S)
        return ["done"]

    with serving(pieces_of) as url, ThreadPoolExecutor(PLACES) as threads:
        hf, calls = Holdfast(url, deadline_ms=PATIENCE_S * 1000), []
        try:
            while len(calls) < PLACES:  # One by one, because the server's backlog is short.
                calls.append(threads.submit(hf.request, "GET", "/"))
                until(lambda: len(paths) == len(calls))
            with pytest.raises(Unavailable, match="still queued"):
                hf.request("GET", "/late", deadline_ms=50)
        finally:
            may_respond.set()
        assert [call.result().body for call in calls] == ["done"] * PLACES
        assert hf.request("GET", "/").body == "done"
    assert "/late" not in paths
