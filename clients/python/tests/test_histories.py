"""Many reads of events at once, with fake nodes."""

import asyncio
from contextlib import nullcontext

import pytest

from fake import ok, problem
from holdfast_client import NotFound, Unavailable

BATCH = "^POST transactions"


def page(session):
    return {"items": [{"seq": 1, "data": session}], "next_cursor": None, "last_seq": 1}


def results(*sessions):
    found = [{"status": 200, "body": page(each)} if each else {"status": 404} for each in sessions]
    return ok({"results": found})


def data_of(read):
    return read.result().items[0].data


async def begin(fake, count, read=None, **options):
    """Starts so many reads, after four that stay in flight."""
    hf = fake.client(**options).as_async()

    def start(id, more=None):
        return asyncio.create_task(hf.sessions.events(id, limit=20, **more or {}).page())

    fake.first = [start("first") for _ in range(4)]
    reads = [start(f"s{i}", read) for i in range(count)]
    for _ in range(4):
        await fake.take("^GET sessions/first/events")
    return reads, start


async def test_beyond_four_in_flight_up_to_32_reads_share_a_request(fake):
    reads, _ = await begin(fake, 33, consistency="stale")
    sessions = [f"s{i}" for i in range(33)]
    batch = await fake.answer(BATCH, results(*sessions[:32]))
    assert batch.line == "POST transactions?consistency=stale"
    assert batch.body["ops"][31] == {"method": "GET", "path": "sessions/s31/events?limit=20"}
    await fake.answer("^GET sessions/s32/events", ok(page("s32")))
    assert [*map(data_of, reads)] == sessions


async def test_a_batch_is_linearizable_if_one_of_its_reads_is(fake):
    reads, start = await begin(fake, 0, consistency="stale")
    reads += [start("s", {"consistency": each}) for each in (None, "linearizable", None)]
    batch = await fake.take(BATCH)
    assert (batch.line, len(batch.body["ops"])) == ("POST transactions", 3)
    reads += [start("s") for _ in range(2)]
    assert (await fake.take(BATCH)).line == "POST transactions?consistency=stale"


async def test_further_pages_have_500_rows_unless_the_caller_chooses(fake):
    events = fake.client().as_async().sessions.events
    for limit, first, second in (None, "", "limit=500"), (7, r"\?limit=7", "limit=7"):
        reading = asyncio.create_task(events("s", limit=limit).to_list())
        await fake.answer(f"events{first}$", ok({"items": [], "next_cursor": "c"}))
        await fake.answer(rf"events\?{second}&cursor=c$", ok(page("s")))
        assert len(await reading) == 1
    reading = asyncio.create_task(events("s").page("c"))
    await fake.answer(r"events\?cursor=c$", ok(page("s")))
    assert len((await reading).items) == 1


async def test_a_read_that_begins_after_a_request_was_sent_does_not_get_its_result(fake):
    _, start = await begin(fake, 2)
    batch = await fake.take(BATCH)
    late = start("s0")
    batch.answer(results("s0", "s1"))
    await fake.take("^GET sessions/s0/events")
    assert not late.done()


async def test_a_missing_session_has_the_error_of_its_own_request(fake):
    reads, _ = await begin(fake, 2)
    await fake.answer(BATCH, results(None, "s1"))
    assert data_of(reads[1]) == "s1"
    await fake.answer("^GET sessions/s0/events", problem(404, "not-found"))
    assert isinstance(reads[0].exception(), NotFound)


@pytest.mark.parametrize("answer", [problem(413, "too-large"), {"status": 403, "text": "No"}, ok()])
async def test_after_a_refusal_reads_are_sent_alone_for_a_minute(fake, answer):
    reads, start = await begin(fake, 2, deadline_ms=200_000)
    await fake.answer(BATCH, answer)
    for id in "s0", "s1":
        await fake.answer(f"^GET sessions/{id}", ok(page(id)))
    assert data_of(reads[1]) == "s1"
    await fake.tick(59_999)
    reads += [start("alone") for _ in range(2)]
    await fake.expect_no(BATCH)
    await fake.tick(1)
    reads += [start("shared") for _ in range(2)]
    await fake.take(BATCH)


async def test_a_cancelled_read_does_not_affect_the_others(fake):
    reads, _ = await begin(fake, 2)
    reads[0].cancel()
    await fake.answer(BATCH, results("s0", "s1"))
    assert (reads[0].cancelled(), data_of(reads[1])) == (True, "s1")


async def test_shared_reads_end_at_the_deadline(fake):
    reads, _ = await begin(fake, 2, deadline_ms=1000)
    errors = await asyncio.gather(*reads, *fake.first, return_exceptions=True)
    assert {type(error) for error in errors} == {Unavailable}


@pytest.mark.parametrize(
    "options",
    [
        {"token": lambda: "token"},
        {"around_request": lambda _: nullcontext()},
        {"read": {"deadline_ms": 5}},
        {"read": {"consistency": "stale"}},
        {"read": {"min_revision": 7}},
    ],
)
async def test_a_read_that_may_depend_on_its_caller_is_not_shared(fake, options):
    await begin(fake, 2, **options)
    await fake.take("^GET sessions/s0/events")
    await fake.expect_no(BATCH)


async def test_the_first_parts_of_a_draft_wait_for_no_tick(fake):
    hf = fake.client()
    first, second = hf.sessions.draft("a"), hf.sessions.draft("b")
    first.add("1")
    await fake.answer("^POST sessions/a/drafts", ok({"parts": 1}))
    await fake.tick(10)
    first.add("2")
    second.add("1")
    await fake.answer("^POST sessions/b/drafts", ok({"parts": 1}))
    await fake.expect_no()
    await fake.tick(40)
    await fake.take("^POST sessions/a/drafts")
