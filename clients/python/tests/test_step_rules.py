"""The requests and timers of steps, with fake nodes."""

import asyncio
import gc
from contextlib import suppress

import pytest

from fake import ok, problem
from holdfast_client import Fail, RunEnded, StepFailed
from steps_lib import say, throw

COMMIT, LOAD, OF_A_TASK = "^POST transactions", "^GET tasks/t/steps", " (tasks|transactions)"
ROW = {"id": "t", "epoch": 7, "session_id": "s", "attempt": 1, "max_attempts": 3, "steps": 0}


async def poll(fake, *tasks, **stop):
    return await fake.answer("/poll$", ok({"tasks": tasks, "stop": stop}))


async def start(fake, handler, **fields):
    worker = fake.client(consistency="stale").worker("a", handler, ttl_ms=300_000)
    fake.serving = asyncio.create_task(worker.serve())
    await fake.answer("^PUT agents", ok({"epoch": 5}))
    await poll(fake, ROW | fields)
    return worker


def page(name, value, cursor=None, seq=1):
    record = {"kind": "step", "name": name, "seq": seq, "status": "done", "value": value}
    return ok({"items": [record], "next_cursor": cursor})


def stored(seq=1):
    return ok({"results": [{"body": {"seq": seq}}]})


async def test_a_step_is_one_request_and_has_a_fixed_key(fake):
    async def handler(task):
        await task.step("café/1", lambda step: say(step.effects, 1) or step.key)

    await start(fake, handler, created_at="2026-01-02T03:04:05.678Z")
    commit = await fake.answer(OF_A_TASK, stored())
    record, effect = commit.body["ops"]
    # printf 'default\nt\n1767323045678\ncafé/1' | sha256sum
    assert record["body"] == {
        "epoch": 7,
        "name": "café/1",
        "value": "79c294fc290571f7eb303d5067dfc10e",
    }
    assert (effect["path"], commit.headers.get("idempotency-key")) == ("sessions/s/events", None)
    assert (await fake.take(OF_A_TASK)).line == "POST tasks/t/complete"


async def test_records_are_loaded_once_and_match_by_name(fake):
    async def handler(task):
        return await asyncio.gather(task.step("b", str), task.step("a", str))

    await start(fake, handler, steps=3)
    for answer in "cut", page("a", 1, "c"), page("b", 2, "d", 2), page("unused", 3, seq=3):
        assert "stale" not in (await fake.answer(LOAD, answer)).line
    assert (await fake.take(OF_A_TASK)).body["result"] == [2, 1]


@pytest.mark.parametrize(
    ("work", "ending", "result"),
    [(str, "complete", "stored"), (lambda _: throw(Fail(retry=False)), "release", None)],
)
async def test_the_stored_outcome_wins(fake, work, ending, result):
    async def handler(task):
        with suppress(StepFailed):
            return await task.step("x", work)
        return await task.step("fallback", str)

    await start(fake, handler)
    if ending == "release":
        await fake.answer(COMMIT, stored(2))  # The failure.
    await fake.answer(COMMIT, "cut")
    await fake.answer(COMMIT, problem(409, "step-exists", op=0))
    await fake.answer(LOAD, page("x", "stored"))
    end = await fake.take(OF_A_TASK)
    assert (end.line, end.body.get("result")) == (f"POST tasks/t/{ending}", result)


@pytest.mark.parametrize("cause", ["fenced", "lost", "shutdown"])
async def test_an_abandoned_run_stops_its_steps_and_sends_nothing(fake, cause):
    reasons = []

    async def handler(task):
        with suppress(BaseException):
            async with asyncio.TaskGroup() as group:
                group.create_task(task.step("slow", lambda _: asyncio.Future()))
                group.create_task(task.step("x", str))
        reasons.append(task.stop_reason)

    worker = await start(fake, handler)
    if cause == "fenced":
        await fake.answer(COMMIT, problem(409, "fenced", op=0))
    elif cause == "lost":
        await poll(fake, t="lost")
    else:
        worker.close(at_once=True)
    await fake.expect_no(OF_A_TASK)
    assert reasons == [cause.replace("fenced", "lost")]


async def test_a_loop_that_swallows_the_ending_is_cancelled_after_5_s(fake, caplog):
    reasons = []

    async def handler(task):
        say(task.effects, "discarded")
        try:
            while True:
                with suppress(RunEnded):
                    await task.sleep("x", 9)
                await asyncio.sleep(0.3)
        finally:
            reasons.append(task.stop_reason)

    await start(fake, handler)
    await fake.tick(4999)
    await fake.expect_no(OF_A_TASK)
    assert (reasons, caplog.text) == ([], "")
    await fake.tick(1)
    suspend = await fake.answer("/suspend", problem(409, "fenced"))
    assert (suspend.body, reasons) == ({"epoch": 7, "name": "x", "timeout_ms": 9}, ["ended"])
    await fake.expect_no(OF_A_TASK)
    assert [record.levelname for record in caplog.records] == ["WARNING"]
    await poll(fake)
    assert (await poll(fake)).body["take"] == 1


@pytest.mark.parametrize("ending", ["complete", "fail", "suspend"])
async def test_a_completion_awaits_pending_calls(fake, ending, caplog):
    branches = []

    async def work(step):
        await asyncio.sleep(9)
        if ending == "fail":
            raise Fail(retry=False)

    async def handler(task):
        call = task.sleep("x", 1) if ending == "suspend" else task.step("x", work)
        branches.append(asyncio.create_task(call))

    await start(fake, handler)
    await fake.tick(0 if ending == "suspend" else 9000)
    if ending != "suspend":
        await fake.answer(COMMIT, stored())
    end = await fake.answer(OF_A_TASK)
    path = end.body["ops"][1]["path"] if ending == "fail" else end.line  # After the reset.
    assert path.endswith(f"tasks/t/{ending}")
    branches.clear()
    gc.collect()
    assert "never retrieved" not in caplog.text


async def test_steps_get_5_s_after_a_cancelled_handler_has_returned(fake):
    async def stubborn(step):
        with suppress(asyncio.CancelledError):
            await asyncio.Future()
        await asyncio.sleep(6)

    async def handler(task):
        with suppress(asyncio.CancelledError):
            await asyncio.wait([asyncio.create_task(task.step("x", stubborn))])

    await start(fake, handler)
    await poll(fake, t="cancelled")
    await fake.tick(4999)
    await fake.expect_no(OF_A_TASK)
    await fake.tick(1)
    await fake.answer("/release")
    await fake.tick(1000)
    await fake.expect_no(OF_A_TASK)


async def test_a_step_after_a_suspended_handler_is_reported(fake, caplog):
    async def handler(task):
        async def branch():
            await asyncio.sleep(1)
            await task.step("late", str)

        await asyncio.gather(task.sleep("x", 1), branch())

    await start(fake, handler)
    await fake.answer("/suspend")
    await fake.tick(1000)
    await fake.expect_no(OF_A_TASK)
    assert "step 'late' of task 't' was called after its handler had returned" in caplog.text


async def test_a_branch_that_outlives_its_step_may_call_steps(fake):
    async def handler(task):
        async def branch():
            await asyncio.sleep(1)
            return await task.step("y", lambda _: 2)

        branches = []
        await task.step("x", lambda _: branches.append(asyncio.create_task(branch())))
        return await branches[0]

    await start(fake, handler)
    await fake.answer(COMMIT, stored(1))
    await fake.tick(1000)
    await fake.answer(COMMIT, stored(2))
    assert (await fake.take("/complete")).body["result"] == 2


@pytest.mark.parametrize("end", ["event", "no event", "failure"])
async def test_a_draft_ends_with_its_step(fake, end):
    async def work(step):
        draft = step.draft()
        draft.add("a")
        await asyncio.sleep(0.01)
        draft.add("unsent")
        say(step.effects, draft.id, id=None if end == "no event" else draft.id)
        assert end != "failure"

    async def handler(task):
        await task.step("x", work)

    await start(fake, handler)
    await fake.answer("/drafts/")
    await fake.tick(100)
    await fake.answer(OF_A_TASK, stored())
    await fake.tick(50)
    if end != "event":
        assert (await fake.answer("/drafts/")).body == {"from": 0, "parts": []}
    await fake.expect_no("/drafts/")


async def test_an_outcome_waits_for_a_commit_that_it_has_overtaken(fake):
    seen = []

    async def handler(task):
        async def branch(name):
            seen.append(await task.step(name, lambda step: step.name))

        await asyncio.gather(branch("a"), branch("b"))

    await start(fake, handler)
    slow = await fake.take(COMMIT)
    await fake.answer(COMMIT, stored(2))
    await fake.tick(1500)
    assert seen == []
    slow.answer(stored(1))
    await fake.take("/complete")
    assert seen == ["a", "b"]


async def test_removed_and_reversed_steps_cost_one_second_and_one_warning(fake, caplog):
    async def handler(task):
        return [await task.step(str(i), str) for i in range(400, 0, -2)]

    await start(fake, handler, steps=400)
    records = [page(str(i), i, seq=i)["json"]["items"][0] for i in range(1, 401)]
    await fake.answer(LOAD, ok({"items": records, "next_cursor": None}))
    await fake.tick(999)
    await fake.expect_no(OF_A_TASK)
    await fake.tick(1)
    assert (await fake.take("/complete")).body["result"] == [*range(400, 0, -2)]
    assert [record.message[:10] for record in caplog.records] == ["step '398'"]


@pytest.mark.parametrize(("step_ms", "ending"), [(2499, "transactions"), (2501, "release")])
async def test_no_step_begins_after_a_tenth_of_the_grace_period(fake, step_ms, ending):
    async def handler(task):
        await task.step("slow", lambda _: asyncio.sleep(step_ms / 1000))
        await task.step("next", str)

    (await start(fake, handler)).close()
    await fake.tick(step_ms)
    await fake.answer(COMMIT, stored())
    assert (await fake.take(OF_A_TASK)).line.endswith(ending)
