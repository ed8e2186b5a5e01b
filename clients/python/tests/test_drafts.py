"""Many drafts of one client, with fake nodes. conformance.json has the rules for a single one."""

import pytest

from fake import ok, problem
from holdfast_client._background import thread

BATCH, ALONE = "^POST drafts$", "/drafts/"
STORED = {"status": 200}
NO_ROUTE = problem(404, "not-found", detail="unknown API path")


def begin(fake, count, part="a", **options):
    hf = fake.client()
    drafts = [hf.sessions.draft(f"s{i}", **options) for i in range(count)]
    add(drafts, part)
    return drafts


def add(drafts, part):
    for draft in drafts:
        draft.add(part)


def results(*each):
    return ok({"results": each})


def refusal(status, type, **fields):
    return {"status": status, **problem(status, type, **fields)["json"]}


def contents(request):
    return {each["session_id"]: (each["from"], each["parts"]) for each in request.body["drafts"]}


async def test_rule_18_drafts_share_a_request_every_50_ms_and_parts_wake_no_thread(
    fake, monkeypatch
):
    drafts = begin(fake, 2, session_epoch=4)
    request = await fake.take(BATCH)
    assert "idempotency-key" not in request.headers
    assert request.body["drafts"] == [
        {"session_id": f"s{i}", "id": draft.id, "session_epoch": 4, "from": 0, "parts": ["a"]}
        for i, draft in enumerate(drafts)
    ]
    wakes = []
    monkeypatch.setattr(thread, "soon", wakes.append)
    for i in range(1, 4):
        request.answer(results(STORED, STORED))
        await fake.tick(20)
        add(drafts, i)
        fake.loop.seconds = (50 * i + 7) / 1000  # Each tick is late, which must not add up.
        request = await fake.take(BATCH)
        assert contents(request) == {"s0": (i, [i]), "s1": (i, [i])}
    assert wakes == []


@pytest.mark.parametrize(
    ("count", "late_ms", "interval_ms"),
    [(39, 50, 50), (40, 4, 50), (40, 50, 73), (40, 900, 73), (760, 50, 487), (800, 50, 500)],
)
async def test_rule_18_a_process_without_cpu_time_sends_many_drafts_less_often(
    fake, count, late_ms, interval_ms
):
    async def store_all():
        await fake.tick()
        requests, fake.requests[:] = [*fake.requests], []
        for request in requests:
            request.answer(results(*[STORED] * len(request.body["drafts"])))
        await fake.tick()
        add(drafts, "b")
        return sum(len(request.body["drafts"]) for request in requests)

    drafts = begin(fake, count)
    assert await store_all() == count
    fake.loop.seconds = (50 + late_ms) / 1000
    assert await store_all() == count

    began_ms = 50 if late_ms < interval_ms else 50 + late_ms
    await fake.tick(began_ms + interval_ms - 1 - 1000 * fake.loop.seconds)
    assert fake.requests == []
    await fake.tick(2)
    assert await store_all() == count


FOURTH = (64 << 10) - len('"from":0,"parts":[""]')


@pytest.mark.parametrize(
    ("count", "size", "batched"), [(257, 1, 256), (5, FOURTH, 4), (4, FOURTH + 1, 3)]
)
async def test_rule_18_a_batch_has_up_to_256_drafts_and_256_kib(fake, count, size, batched):
    begin(fake, count, "x" * size)
    assert len(contents(await fake.take(BATCH))) == batched
    await fake.take(f"s{batched}/drafts/")


async def test_rule_18_each_draft_of_a_batch_has_its_own_result(fake, caplog):
    drafts = begin(fake, 4)
    conflict = refusal(409, "draft-conflict", parts=0)
    await fake.answer(
        BATCH, results(STORED, refusal(409, "fenced"), conflict, refusal(503, "overloaded"))
    )
    add(drafts[:2], "b")
    await fake.tick(50)
    assert contents(await fake.take(BATCH)) == {
        "s0": (1, ["b"]),
        "s2": (0, ["a"]),
        "s3": (0, ["a"]),
    }
    [warning] = caplog.messages
    assert f"sessions/s1/drafts/{drafts[1].id}: 409 fenced" in warning


@pytest.mark.parametrize("status", [400, 401, 413])
async def test_rule_18_after_a_rejected_batch_each_draft_goes_alone_once(fake, status):
    drafts = begin(fake, 3)
    await fake.answer(BATCH, problem(status, "some"))
    for answer in (ok(), problem(status, "some"), ok()):
        await fake.answer(ALONE, answer)
    add(drafts, "b")
    await fake.tick(50)
    assert contents(await fake.take(BATCH)) == {"s0": (1, ["b"]), "s2": (1, ["b"])}


async def test_rule_18_an_older_node_gets_16_requests_at_a_time_for_a_minute(fake, caplog):
    drafts = begin(fake, 17)
    await fake.answer(BATCH, NO_ROUTE)
    assert len(fake.requests) == 16
    add(drafts, "b")
    await fake.answer(ALONE)
    assert (await fake.answer("s16/")).body["parts"] == ["a", "b"]
    for _ in range(15 + 16):
        await fake.answer(ALONE)
        await fake.tick(50)
    await fake.expect_no()
    await fake.tick(60_000)
    add(drafts, "c")
    assert len(contents(await fake.take(BATCH))) == 17
    assert caplog.messages == []


async def test_rule_18_a_retry_leaves_out_the_drafts_that_were_stopped(fake):
    drafts = begin(fake, 3)
    request = await fake.take(BATCH)
    drafts[0].stop()
    request.answer("cut")
    request = await fake.answer(BATCH, results(refusal(409, "fenced"), STORED))
    assert [*contents(request)] == ["s1", "s2"]
    add(drafts, "b")
    await fake.tick(50)
    await fake.answer("s2/")
    await fake.expect_no()


async def test_rule_18_after_an_outage_the_next_part_sends_all_that_is_missing(fake, caplog):
    fake.refuses = lambda request: fake.now < 31_000
    drafts = begin(fake, 2)
    await fake.tick(40_000)
    await fake.expect_no()
    add(drafts, "b")
    assert contents(await fake.take(BATCH))["s1"] == (0, ["a", "b"])
    assert len(caplog.messages) == 1


async def test_rule_18_the_end_of_a_draft_waits_for_its_parts_in_flight(fake):
    draft, _ = begin(fake, 2)
    request = await fake.take(BATCH)
    draft.stop()
    draft._withdraw()
    await fake.tick(500)
    await fake.expect_no()
    request.answer(results(STORED, STORED))
    assert (await fake.answer("s0/")).body == {"from": 0, "parts": []}
    await fake.tick(500)
    await fake.expect_no()
