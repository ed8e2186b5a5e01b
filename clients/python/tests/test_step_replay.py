"""Retries per step and child tasks on a real node, with both kinds of handlers."""

import asyncio
from collections import Counter
from datetime import datetime, timedelta

import pytest

from cluster import until
from holdfast_client import ChildOutcome, Fail, StepFailed, TaskError
from steps_lib import DAY_MS, as_kind, ended, own_records, run, statuses, suspended, throw, working


@pytest.fixture(params=["def", "async"])
def kind(request):
    return request.param


async def or_failed(call):
    try:
        return await call
    except StepFailed as error:
        return error.message


def test_a_steps_own_attempts_and_backoff_apply_although_its_task_has_one_attempt(hf, kind):
    errors = [OSError("last"), OSError("busy"), Fail(delay_ms=1), Fail(delay_ms=1)]
    options = {"max_attempts": 4, "backoff_ms": 100_000, "max_backoff_ms": 300_000}

    async def handler(task):
        return await or_failed(task.step("pay", lambda _: throw(errors.pop()), **options))

    hf.tasks.create("a", id="t", max_attempts=1)
    with working(hf, as_kind(kind, handler)):
        waiting = until(lambda: len(errors) == 1 and hf.tasks.get("t").waiting)
        third = own_records(hf)[2]
        delay = waiting.until - datetime.fromisoformat(third["created_at"])
        assert timedelta(seconds=300) <= delay < timedelta(seconds=400)
        error = {"type": "OSError", "message": "busy"}
        assert third["value"] == {"step": "pay", "error": error, "final": False}
        hf.tasks.retry("t", now=True)
        assert (ended(hf).result, statuses(hf)) == ("last", {})


def test_a_failing_step_keeps_its_limit_beside_a_branch_that_progresses(hf):
    calls = []

    async def handler(task):
        async def pages():
            for i in range(4000):
                await task.step(f"page/{i}", lambda _: 1)

        await asyncio.gather(task.step("send", lambda s: calls.append(s) or 1 / 0), pages())

    assert (run(hf, handler).error.type, len(calls)) == ("ZeroDivisionError", 3)


def test_a_reset_gives_new_attempts_also_if_the_failing_run_has_used_no_step(hf, kind):
    calls = Counter()

    async def handler(task):
        calls["runs"] += 1
        if calls["runs"] == 2:
            raise Fail(retry=False)
        await task.step("send", lambda _: calls.update(["send"]) or 1 / 0, max_attempts=2)

    hf.tasks.create("a", id="t", backoff_ms=1)
    with working(hf, as_kind(kind, handler)):
        for expected in 1, 3, 5:
            hf.tasks.retry("t") if expected > 1 else None
            assert (ended(hf).status, calls["send"]) == ("failed", expected)


def test_a_final_failure_does_not_execute_again_because_a_parallel_step_has_failed(hf):
    calls = Counter()

    async def work(step):
        calls[step.name] += 1
        if step.name == "charge":
            await asyncio.sleep(0.02)
            raise Fail("declined", retry=False)
        return 1 / (calls["lookup"] == 3)

    async def handler(task):
        return await asyncio.gather(or_failed(task.step("charge", work)), task.step("lookup", work))

    assert (run(hf, handler).result, calls["charge"]) == (["declined", 1], 1)


def test_children_return_their_outcomes_in_order_and_a_later_retry_changes_no_replay(hf, kind):
    runs, fixed = [], []

    def child(task):
        if task.payload == "cancel":
            hf.tasks.cancel(task.id)
            raise OSError
        return (
            throw(Fail("no", retry=False)) if task.payload == "fail" and not fixed else task.payload
        )

    async def handler(task):
        tasks = [{"agent_id": "child", "payload": each, "session_id": "s"} for each in task.payload]
        runs.append(await task.children("parts", None if task.steps else tasks, timeout_ms=DAY_MS))
        await task.wait_for("go", timeout_ms=DAY_MS)
        return await task.children("none", [], timeout_ms=DAY_MS)

    hf.tasks.create("a", id="t", session_id="s", user_id="ada", payload=["fail", 2**70, "cancel"])
    with working(hf, as_kind(kind, handler)), working(hf, child, "child"):
        suspended(hf, "go")
        rows = hf.tasks.list(parent="t", order="asc").to_list()
        fixed.append(hf.tasks.get(rows[0].id))
        hf.tasks.retry(rows[0].id)
        assert ended(hf, rows[0].id).result == "fail"
        hf.tasks.signal("t", "go")
        assert ended(hf).result == []
    assert {(row.lane, row.user_id, row.children) for row in rows} == {(None, "ada", 0)}
    expected = [
        ChildOutcome(rows[0].id, "failed", None, TaskError("Fail", "no")),
        ChildOutcome(rows[1].id, "succeeded", 2**70, None),
        ChildOutcome(rows[2].id, "cancelled", None, None),
    ]
    assert runs == [expected] * 2


@pytest.mark.parametrize("ending", ["deadline", "signal"])
def test_255_unfinished_children_are_timed_out_and_cancelled(hf, ending):
    def handler(task):
        timeout_ms = DAY_MS if ending == "signal" else 1
        outcomes = task.children("parts", [{"agent_id": "nobody"}] * 255, timeout_ms=timeout_ms)
        return [each.status for each in outcomes]

    hf.tasks.create("a", id="t")
    if ending == "signal":
        hf.tasks.signal("t", "parts")
    with working(hf, handler):
        task = ended(hf)
    assert (task.result, task.children, len(own_records(hf))) == (["timed_out"] * 255, 0, 2)
    assert {(row.status, row.error) for row in hf.tasks.list(parent="t")} == {("cancelled", None)}


def test_cancelling_reaches_grandchildren_and_a_retry_returns_every_real_result(hf):
    async def handler(task):
        child = {"agent_id": "leaf" if task.parent else "a"}
        outcomes = await task.children("parts", [child] * 2, timeout_ms=DAY_MS)
        return sum(each.result for each in outcomes)

    def count(status):
        return len(hf.tasks.list(agent_id="leaf", status=status).to_list())

    hf.tasks.create("a", id="t")
    with working(hf, handler):
        until(lambda: count("queued") == 4)
        hf.tasks.cancel("t")
        until(lambda: count("cancelled") == 4)
        hf.tasks.retry("t")
        with working(hf, lambda _: 1, "leaf"):
            assert ended(hf).result == 4


def children(task, tasks):
    return task.children("x", tasks, timeout_ms=DAY_MS)


MISUSES = {
    "max_attempts must be a whole number from 1 to 1000": lambda t: t.step(
        "x", str, max_attempts=1001
    ),
    "must not begin with $holdfast/": lambda t: t.step("$holdfast/reset/1", str),
    "tasks[0].lane must be omitted": lambda t: children(t, [{"agent_id": "a", "lane": "l"}]),
    "0 to 5000 elements": lambda t: children(t, [{"agent_id": "a"}] * 5001),
    "store large data": lambda t: children(t, [{"agent_id": "a", "payload": "x" * 200_000}] * 21),
    "already used for a step": lambda t: t.step("x", str) and children(t, []),
    "step that created no children": lambda t: children(t, []) if t.steps else t.step("x", str) / 0,
}


def test_misuse_fails_the_task_and_creates_no_child(hf):
    rows = hf.tasks.create_many(
        [{"agent_id": "a", "payload": text, "backoff_ms": 1} for text in MISUSES]
    )
    with working(hf, lambda task: MISUSES[task.payload](task)):
        for task in (ended(hf, row.id) for row in rows):
            assert task.payload in task.error.message
            assert task.attempt < task.max_attempts
    assert len(hf.tasks.list().to_list()) == len(rows)
