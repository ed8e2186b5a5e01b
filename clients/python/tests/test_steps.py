"""Steps, waits and signals on a real node, with both kinds of handlers."""

import asyncio
import math
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from datetime import datetime

import anyio
import pytest

from cluster import PATIENCE_S, until
from holdfast_client import (
    Conflict,
    Fail,
    Fenced,
    NotFound,
    Release,
    RunEnded,
    StepFailed,
    TaskError,
)
from steps_lib import DAY_MS, as_kind, ended, run, said, say, statuses, suspended, throw, working


@pytest.fixture(params=["def", "async"])
def kind(request):
    return request.param


def test_every_run_sees_the_same_values_and_failures(hf, kind, caplog):
    seen = []

    async def handler(task):
        value = await task.step(
            "x", lambda step: say(step.effects, 1) or {"b": (1.0, 2**70), "a": "\0é"}
        )
        nothing = await task.step("é /?&", lambda _: None)
        try:
            await task.step("bad", lambda _: throw(Fail("\0\n\ud800" + "é" * 2048, retry=False)))
        except StepFailed as error:
            seen.append(repr([value, nothing, error.step, error.type, error.message]))
        say(task.effects, 2)
        await task.sleep("x", 1)

    task = run(hf, as_kind(kind, handler))
    value = {"b": [1.0, 2**70], "a": "\0é"}
    assert seen == [repr([value, None, "bad", "Fail", "\0\n?" + "é" * 1022])] * 2
    assert (task.status, task.steps, said(hf), caplog.text) == ("succeeded", 5, [1, 2], "")
    [record] = hf.tasks.steps("t", kind="step", name="x", values=True)
    assert (record.seq, record.value) == (1, value)


def test_attempts_count_from_the_last_progress(hf, kind):
    calls = Counter()

    def work(step):
        calls[step.name] += 1
        say(step.effects, int(step.name))
        if step.name.endswith("9") and calls[step.name] == 1:
            raise OSError

    async def handler(task):
        for i in range(50):
            await task.step(str(i), work)

    assert run(hf, as_kind(kind, handler), max_attempts=2).status == "succeeded"
    assert (calls.total(), said(hf)) == (55, [*range(50)])


@pytest.mark.parametrize("wrap", [lambda e: e, lambda e: ExceptionGroup("", [e]), ValueError])
def test_a_failure_that_ends_the_handler_is_not_stored(hf, kind, wrap):
    errors = [OSError("secret"), Release(), OSError("secret")]

    async def handler(task):
        try:
            return await task.step("pay", lambda _: throw(errors.pop()) if errors else "paid")
        except StepFailed as error:
            raise wrap(error) from None

    def describe(error, task):
        return TaskError(type(error).__name__, "hidden")

    hf.tasks.create("a", id="t", backoff_ms=1, max_attempts=2)
    with working(hf, as_kind(kind, handler), describe_error=describe):
        assert (ended(hf).error, statuses(hf), errors) == (TaskError("OSError", "hidden"), {}, [])
        hf.tasks.retry("t")
        assert ended(hf).result == "paid"


async def with_gather(*calls):
    await asyncio.gather(*(call() for call in calls))


async def with_swallowing(*calls):
    await asyncio.gather(*(call() for call in calls), return_exceptions=True)


async def with_task_group(*calls):
    async with asyncio.TaskGroup() as group:
        for call in calls:
            group.create_task(call())


async def with_anyio(*calls):
    async with anyio.create_task_group() as group:
        for call in calls:
            group.start_soon(call)


PARALLEL = [with_gather, with_swallowing, with_task_group, with_anyio]


@pytest.mark.parametrize("parallel", PARALLEL)
def test_a_slow_sibling_of_a_failing_step_executes_once(hf, parallel):
    calls = []

    async def handler(task):
        async def slow(step):
            await asyncio.sleep(0.02)
            calls.append(task.stop_reason)

        def flaky(step):
            calls.append("flaky")
            assert len(calls) > 1

        await parallel(lambda: task.step("slow", slow), lambda: task.step("flaky", flaky))

    task = run(hf, handler)
    assert (task.status, calls) == ("succeeded", ["flaky", None, "flaky"])
    assert [each.error.type for each in task.attempts] == ["AssertionError"]


def test_a_slow_sibling_in_a_thread_pool_executes_once(hf):
    began, failed, calls = threading.Event(), threading.Event(), []

    def slow(step):
        began.set()
        calls.append(failed.wait(PATIENCE_S))

    def handler(task):
        future = pool.submit(task.step, "slow", slow)
        began.wait(PATIENCE_S)
        try:
            task.step("flaky", lambda _: failed.is_set() or throw(OSError()))
        finally:
            failed.set()
        future.result()

    with ThreadPoolExecutor() as pool:
        assert (run(hf, handler).status, calls) == ("succeeded", [True])


@pytest.mark.parametrize("parallel", [with_task_group, with_anyio])
def test_a_group_exits_after_its_steps_so_a_wait_can_follow_a_failure(hf, parallel):
    async def refuse():
        raise Fail("no", retry=False)

    async def handler(task):
        try:
            await parallel(
                lambda: task.step("slow", lambda _: asyncio.sleep(0.02)),
                lambda: task.step("bad", lambda _: parallel(refuse)),
            )
        except* StepFailed:
            await task.sleep("pause", 1)

    task = run(hf, handler)
    assert (task.status, task.attempts) == ("succeeded", [])
    assert statuses(hf) == {"slow": "done", "bad": "failed", "pause": "timed_out"}


def test_a_time_limit_interrupts_a_step_only_from_inside(hf):
    async def handler(task):
        with pytest.raises(StepFailed, match="TimeoutError"):
            await task.step("inside", lambda _: asyncio.wait_for(asyncio.Future(), 0.001))
        with pytest.raises(TimeoutError):
            async with asyncio.timeout(None) as limit:
                await task.step("outside", lambda _: limit.reschedule(0) or asyncio.sleep(0.01))

    assert run(hf, handler, max_attempts=1).status == "succeeded"
    assert statuses(hf) == {"inside": "failed", "outside": "done"}


@pytest.mark.parametrize("parallel", PARALLEL)
@pytest.mark.parametrize("kinds", ["wait step", "step wait", "wait wait"])
def test_nothing_runs_beside_a_wait(hf, parallel, kinds):
    first, second = kinds.split()

    async def handler(task):
        calls = {
            "wait": lambda name: task.sleep(name, DAY_MS),
            "step": lambda name: task.step(name, str),
        }
        await parallel(lambda: calls[first]("x"), lambda: calls[second]("y"))

    task = run(hf, handler)
    assert task.error.message.startswith(f"{second} 'y' overlaps {first} 'x'")
    assert (len(task.attempts), task.steps) == (1, 0)


def add_effects(step, count):
    for _ in range(count):
        step.effects.items.add("n", 1)


async def swallow(call):
    with suppress(RunEnded):
        await call()


MISUSES = {
    "step 'first' is used twice": lambda t: t.step("first", str),
    "its name must be": lambda t: t.step("x" * 129, str),
    "wait [] is invalid": lambda t: t.sleep([], 1),
    "its work must be": lambda t: t.step("x", 1),
    "its timeout must be": lambda t: t.sleep("x", math.inf),
    "wait 'x' was not stored": lambda t: t.sleep("x", 10**12 + 1),
    "value.at is of the type datetime": lambda t: t.step("x", lambda _: {"at": datetime.now()}),
    "store large data elsewhere": lambda t: t.step("x", lambda _: "x" * (4 << 20)),
    "step 'x' has an invalid effect": lambda t: t.step("x", lambda s: s.effects.items.put("", 1)),
    "more than 255 effects": lambda t: t.step("x", lambda s: add_effects(s, 256)),
    "step 'y' is used inside step 'x'": lambda t: t.step("x", lambda _: t.step("y", str)),
    "wait 'y' is used inside": lambda t: t.step("x", lambda _: swallow(lambda: t.sleep("y", 1))),
    "use step.effects": lambda t: t.step("x", lambda _: say(t.effects, 1)),
}


def test_misuse_fails_the_task_even_if_the_handler_swallows_it(hf, kind):
    async def handler(task):
        await task.step(
            "first", lambda step: add_effects(step, 255 if "255" in task.payload else 0)
        )
        await swallow(lambda: MISUSES[task.payload](task))
        await swallow(lambda: task.step("later", str))
        say(task.effects, "done")

    rows = hf.tasks.create_many([{"agent_id": "a", "payload": text} for text in MISUSES])
    with working(hf, as_kind(kind, handler)):
        for task in (ended(hf, row.id) for row in rows):
            assert task.payload in task.error.message
            assert (task.status, len(task.attempts), task.steps) == ("failed", 1, 1)
    assert (said(hf), hf.items.get("n").value) == ([], 255)


def test_a_refused_effect_fails_the_attempt_and_never_the_step(hf, kind):
    async def handler(task):
        with suppress(Exception):
            await task.step("x", lambda step: step.effects.sessions.patch("s", session_epoch=99))

    hf.sessions.put("s")
    task = run(hf, as_kind(kind, handler))
    assert ([each.error.type for each in task.attempts], task.steps) == (["Fenced"] * 3, 0)
    assert task.error.message.startswith("step 'x' was not stored")


def test_each_case_of_a_signal(hf, kind):
    async def handler(task):
        waits = {"early": DAY_MS, "late": 1, "open": DAY_MS}
        answers = [await task.wait_for(name, timeout_ms=ms) for name, ms in waits.items()]
        return [answer and [answer.value] for answer in answers]

    def refusal(name):
        with hf.transaction() as tx:
            tx.tasks.signal("t", name, or_skip=True)
        assert tx.results[0].skipped
        with pytest.raises((Conflict, NotFound)) as caught, hf.transaction() as tx:
            say(tx, "approved")
            tx.tasks.signal("t", name, "refused")
        return caught.value.type

    assert refusal("early") == "not-found"
    hf.tasks.create("a", id="t")
    assert hf.tasks.signal("t", "early", False).status == "done"
    with working(hf, as_kind(kind, handler)):
        before = suspended(hf, "open")
        assert (refusal("early"), refusal("late")) == ("signal-exists", "wait-expired")
        hf.tasks.retry("t", now=True)
        after = suspended(hf, "open")
        assert after.epoch > before.epoch
        assert (after.waiting.reason, after.waiting.until) == ("suspended", before.waiting.until)
        hf.tasks.signal("t", "open")
        assert ended(hf).result == [[False], None, [None]]
    assert (refusal("other"), said(hf)) == ("task-finished", [])


@pytest.mark.parametrize("state", ["suspended", "woken", "signalled"])
def test_no_other_task_inherits_or_skips_a_wait(hf, kind, state):
    async def handler(task):
        await task.step("ask", lambda step: say(step.effects, task.payload))
        return (await task.wait_for("ok", timeout_ms=DAY_MS)).value

    hf.tasks.create("a", id="t", lane="l", payload="old")
    if state != "signalled":
        with working(hf, as_kind(kind, handler)):
            suspended(hf, "ok")
    if state != "suspended":
        hf.tasks.signal("t", "ok", "yes")
    if state != "signalled":
        with pytest.raises(Fenced) as caught:
            hf.tasks.decide("t", "skipped")
        assert caught.value.reason == "no-holder"
    for when_busy, status in ("replace", "queued"), ("interrupt", "cancelled"):
        other = hf.tasks.create("a", lane="l", payload="new", when_busy=when_busy)
        assert (other.steps, hf.tasks.get("t").status) == (0, status)
        hf.tasks.cancel(other.id)
    hf.tasks.retry("t")
    assert hf.tasks.cancel("t").status == "cancelled"
    hf.tasks.retry("t")
    with working(hf, as_kind(kind, handler)):
        if state == "suspended":
            suspended(hf, "ok")
            hf.tasks.signal("t", "ok", "yes")
        assert (ended(hf).result, said(hf)) == ("yes", ["old"])


def test_a_stopped_answer_keeps_its_text(hf, kind):
    drafts = []

    async def handler(task):
        async def model(step):
            say(step.effects, "discarded")
            drafts.append(step.draft())
            drafts[0].add("Hel")
            await asyncio.Future() if kind == "async" else task.stopping.wait(PATIENCE_S)
            raise InterruptedError

        with pytest.raises((asyncio.CancelledError, InterruptedError)):
            await task.step("model", model)
        with pytest.raises(RunEnded):
            await task.step("more", str)
        say(task.effects, "".join(drafts[0].parts), id=drafts[0].id)

    hf.sessions.put("s")
    hf.tasks.create("a", id="t", session_id="s")
    with working(hf, as_kind(kind, handler)):
        until(lambda: drafts)
        hf.tasks.cancel("t")
        assert (ended(hf).status, statuses(hf), said(hf)) == ("cancelled", {}, ["Hel"])
