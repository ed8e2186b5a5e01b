"""Waiting for a provider, isolating suspects, and printing failures, with fake nodes."""

import errno
import logging
import math
import re
from collections import deque
from contextlib import contextmanager, suppress
from datetime import UTC, datetime, timedelta

import pytest

from fake import ok, problem
from holdfast_client import Fail, InvalidArgument, Release, StepFailed, TaskError, flag_outage
from holdfast_client._background import printing
from steps_lib import throw
from worker_lib import LEAVE, OF_A_TASK, StatusError, caused, row, start

READ = "^GET tasks/t$"
STORED = ok({"revision": 1, "results": [{"status": 201, "body": {"seq": 1}}]})
# The random number of the fake is 0.2, so a delay of 1 s becomes 1.2 s.
BEGINS_WAIT = "fail", {"error": {"type": "outage", "message": "down"}, "delay_ms": 1200}
FAILS = "fail", {"error": {"type": "StatusError", "message": "down"}}


def at(ms):
    return (datetime(2030, 1, 1, tzinfo=UTC) + timedelta(milliseconds=ms)).isoformat()


def task(id="t", attempt=1, max_attempts=3, **fields):
    return row(id) | {
        "agent_id": "a",
        "attempt": attempt,
        "max_attempts": max_attempts,
        "started_at": at(0),
        "steps": 0,
        **fields,
    }


def suspect(id, attempt=3, max_attempts=3, type="worker-lost"):
    return task(id, attempt, max_attempts, error={"type": type, "message": ""})


def history(*attempts):
    """Each attempt is its error's type, and how many milliseconds before this run it ended."""
    entries = [{"ended_at": at(-ms), "error": {"type": type}} for type, ms in attempts]
    return ok({"attempts": entries})


def down(**fields):
    return flag_outage(StatusError(529, **fields))


async def ending(fake):
    request = await fake.answer(OF_A_TASK)
    assert request.body["epoch"] == 7
    return request.line.split("/")[-1], {k: v for k, v in request.body.items() if k != "epoch"}


async def ending_after(fake, error, given, stored=None, **options):
    w = await start(fake, **{"outage_ms": 900_000} | options)
    await w.poll(given)
    if stored is not None:
        assert w.tasks == []
        await fake.answer(READ, stored)
    w.tasks[0].effects.items.put("discarded", 1)
    w.ends[0].set_exception(error)
    sent = await ending(fake)
    await fake.expect_no(f"{OF_A_TASK}|{READ}")
    return sent


@pytest.mark.parametrize("name", ["outage_ms", "isolate_ms"])
def test_the_options_are_checked(fake, name):
    for value in 0, math.inf:
        fake.client().worker("a", print, **{name: value})
    for value in -1, math.nan, "1":
        with pytest.raises(InvalidArgument, match=name):
            fake.client().worker("a", print, **{name: value})


async def test_without_the_options_a_worker_neither_reads_nor_waits_nor_isolates(fake):
    w = await start(fake, concurrency=4)
    await w.poll(suspect("a"), suspect("b"), task("c", 2, error={"type": "outage"}))
    assert await w.poll() == {
        "epoch": 5,
        "holding": dict.fromkeys("abc", 7),
        "take": 1,
        "wait_ms": 2000,
    }
    for end in w.ends:
        end.set_exception(down(headers={"Retry-After": "9"}))
    assert [await ending(fake) for _ in range(3)] == [FAILS] * 3
    await fake.expect_no("^(?!.*/poll$)")


# --- Waiting ---


@pytest.mark.parametrize(
    ("attempt", "max_attempts", "attempts", "expected"),
    [
        (1, 3, None, BEGINS_WAIT),
        (1, 2, None, BEGINS_WAIT),
        (1, 1, None, FAILS),
        (2, 3, [("KeyError", 10)], BEGINS_WAIT),
        (2, 3, [("outage", 10)], ("release", {"delay_ms": 1200})),
        # The delay is half of the time waited, from 1 to 15 s.
        (2, 3, [("outage", 1998)], ("release", {"delay_ms": 1200})),
        (2, 3, [("outage", 2002)], ("release", {"delay_ms": 1202})),
        (2, 3, [("outage", 29_998)], ("release", {"delay_ms": 17_999})),
        (2, 3, [("outage", 30_002)], ("release", {"delay_ms": 18_000})),
        # The wait ends, and the task keeps its other attempts.
        (2, 3, [("outage", 899_999)], ("release", {"delay_ms": 18_000})),
        (2, 3, [("outage", 900_000)], FAILS),
        (4, 12, [("outage", 900_000), ("StatusError", 20), ("outage", 10)], FAILS),
        # An outage before a retry or a stored step belongs to an earlier wait.
        (2, 3, [("outage", 900_000), ("KeyError", 10)], BEGINS_WAIT),
        # In the last attempt, the wait began with the newest entry if none is an outage.
        (3, 3, [("outage", 20_000), ("worker-lost", 10)], ("release", {"delay_ms": 12_000})),
        (3, 3, [("worker-lost", 900_000), ("worker-lost", 10)], ("release", {"delay_ms": 1200})),
        (3, 3, [("worker-lost", 900_001), ("worker-lost", 900_000)], FAILS),
        (3, 3, [], FAILS),
    ],
)
async def test_rule_39_the_attempts_decide(fake, attempt, max_attempts, attempts, expected):
    stored = None if attempts is None else history(*attempts)
    assert await ending_after(fake, down(), task("t", attempt, max_attempts), stored) == expected


@pytest.mark.parametrize(
    ("seconds", "random", "delay_ms"),
    [(1, 0, 2000), (3, 0, 3000), (3, 0.9999999, 6000), (61, 0, 60_000), (61, 0.5, 90_000)],
)
async def test_rule_39_a_longer_retry_after_counts_and_the_delay_is_spread(
    fake, seconds, random, delay_ms
):
    w = await start(fake, outage_ms=math.inf)
    await w.poll(task(attempt=2))
    await fake.answer(READ, history(("outage", 4000)))
    fake.random = random
    w.ends[0].set_exception(down(headers={"retry-after": str(seconds)}))
    assert await ending(fake) == ("release", {"delay_ms": delay_ms})


@pytest.mark.parametrize(
    ("error", "expected"),
    [
        (StatusError(529), FAILS),
        (
            flag_outage(caused(Fail("no", retry=False), StatusError(529))),
            ("fail", {"error": {"type": "Fail", "message": "no"}, "retry": False}),
        ),
        (flag_outage(caused(Release(5), StatusError(529))), ("release", {"delay_ms": 5})),
        (ExceptionGroup("", [down(), down()]), ("release", {"delay_ms": 1200})),
    ],
)
async def test_rule_39_only_a_flagged_error_that_allows_a_retry_waits(fake, error, expected):
    assert await ending_after(fake, error, task(attempt=2), history(("outage", 10))) == expected


async def test_rule_39_a_wait_stores_the_usual_message_or_else_the_class(fake):
    options = {"describe_error": lambda *_: TaskError("Mine", "my words")}
    _, body = await ending_after(fake, down(), task(), **options)
    assert body["error"] == {"type": "outage", "message": "my words"}
    fake.requests.clear()
    _, body = await ending_after(fake, flag_outage(TimeoutError()), task())
    assert body["error"] == {"type": "outage", "message": "TimeoutError"}


@pytest.mark.parametrize(("attempt", "expected"), [(2, BEGINS_WAIT), (3, FAILS)])
async def test_rule_39_a_task_that_cannot_be_read_is_not_waiting(fake, caplog, attempt, expected):
    stored = problem(500, "internal")
    assert await ending_after(fake, down(), task(attempt=attempt), stored) == expected
    assert "cannot read whether task 't' waits" in caplog.text


@pytest.mark.parametrize("reason", ["cancelled", "gone"])
async def test_rule_39_a_stopped_task_does_not_wait(fake, reason):
    w = await start(fake, outage_ms=900_000)
    await w.poll(task())
    await w.poll(t=reason)
    w.ends[0].set_exception(flag_outage(TimeoutError()))
    if reason == "cancelled":
        assert await ending(fake) == ("release", {})
    await fake.expect_no(OF_A_TASK)


@pytest.mark.parametrize("reason", ["cancelled", "gone", "closed"])
async def test_rule_39_a_task_that_stops_during_the_read_never_starts(fake, reason):
    w = await start(fake, outage_ms=900_000)
    await w.poll(task(attempt=2))
    reading = await fake.take(READ)
    assert (await w.poll())["holding"] == {"t": 7}
    if reason == "closed":
        w.worker.close()
    else:
        await w.poll(t=reason)
    if reason != "gone":
        assert await ending(fake) == ("release", {})
    await fake.expect_no(OF_A_TASK)
    assert (reading.is_closed, w.tasks) == (True, [])
    if reason == "closed":
        await fake.answer(LEAVE)


@pytest.mark.parametrize(
    ("stores_step", "expected"), [(False, ("release", {"delay_ms": 12_000})), (True, BEGINS_WAIT)]
)
async def test_rule_39_a_step_waits_in_the_last_attempt_and_a_stored_step_ends_the_wait(
    fake, stores_step, expected
):
    async def handle(task):
        if stores_step:
            await task.step("tool", lambda _: "paid")
        await task.step("model", lambda _: throw(down()))

    w = await start(fake, handler=handle, outage_ms=900_000)
    await w.poll(task(attempt=3))
    await fake.answer(READ, history(("outage", 20_000), ("worker-lost", 10)))
    if stores_step:
        await fake.answer("transactions", STORED)
    assert await ending(fake) == expected


async def test_rule_39_a_step_with_retry_options_does_not_wait(fake):
    async def handle(task):
        await task.step("model", lambda _: throw(down()), backoff_ms=7)

    w = await start(fake, handler=handle, outage_ms=900_000)
    await w.poll(task())
    [record] = (await fake.answer("transactions", STORED)).body["ops"]
    assert record["body"]["value"]["error"] == FAILS[1]["error"]
    assert await ending(fake) == ("fail", FAILS[1] | {"delay_ms": 7})


# --- Suspects ---


async def take_of_next_poll(w):
    await w.poll()  # This one was sent earlier.
    body = await w.poll()
    return body["take"], body["wait_ms"]


@pytest.mark.parametrize(
    ("fields", "is_suspect"),
    [
        ((3, 3), True),
        ((4, 4), True),
        ((2, 2), False),
        ((3, 4), False),
        ((3, 3, "timeout"), False),
    ],
)
async def test_rule_40_a_suspect_was_lost_and_is_in_its_last_attempt(fake, fields, is_suspect):
    w = await start(fake, concurrency=4, isolate_ms=10_000)
    await w.poll(suspect("a", *fields))
    assert len(w.tasks) == 1
    assert await take_of_next_poll(w) == ((0, 200) if is_suspect else (3, 2000))


async def test_rule_40_a_suspect_starts_when_the_others_are_released(fake):
    w = await start(fake, concurrency=8, isolate_ms=10_000)
    await w.poll(suspect("a"), task("usual"), suspect("b"))
    await w.poll(suspect("late"))
    for id in "b", "late":
        assert [each.id for each in w.tasks] == ["usual"]
        assert (await fake.answer(f"tasks/{id}/release")).body == {"epoch": 7, "delay_ms": 200}
    assert [each.id for each in w.tasks] == ["usual", "a"]

    w.ends[1].set_result(None)
    assert await take_of_next_poll(w) == (0, 200)
    await fake.answer("tasks/a/complete")
    assert await take_of_next_poll(w) == (7, 2000)


async def test_rule_40_isolation_lasts_for_isolate_ms_from_the_start_of_the_handler(fake):
    w = await start(fake, "busy", prefetch=3, isolate_ms=1000)
    await w.poll(suspect("a"))
    await fake.tick(1500)
    assert await take_of_next_poll(w) == (0, 200)
    w.ends[0].set_result(None)
    await fake.answer("tasks/busy/complete")
    await fake.tick(999)
    assert await take_of_next_poll(w) == (0, 200)
    await fake.tick(1)
    assert await take_of_next_poll(w) == (3, 2000)

    await w.poll(suspect("b"))
    w.ends[1].set_result(None)
    await fake.answer("tasks/a/complete")  # That does not end the isolation of the next one.
    assert await take_of_next_poll(w) == (0, 200)


async def test_rule_40_a_suspect_that_is_stopped_before_its_start_ends_the_isolation(fake):
    w = await start(fake, concurrency=2, isolate_ms=10_000)
    await w.poll(suspect("a"), suspect("b"))
    await w.poll(a="gone")
    await fake.answer("tasks/b/release")
    assert (await take_of_next_poll(w), w.tasks) == ((2, 2000), [])


# --- Printing ---


@pytest.fixture
def unconfigured(monkeypatch):
    """Gives a context manager, because pytest adds its logging handlers after the fixtures."""

    @contextmanager
    def without_handlers():
        with monkeypatch.context() as patch:
            patch.setattr(logging.root, "handlers", [])
            yield patch

    monkeypatch.setattr(printing, "_printed_at", deque(maxlen=printing._printed_at.maxlen))
    return without_handlers


@pytest.mark.parametrize(("depth", "in_step"), [(3, False), (4, False), (3, True)])
async def test_rule_14_a_failure_is_printed_without_any_message(
    fake, unconfigured, capsys, depth, in_step
):
    secret = "\x1b[2Jsecret\n    at secret"

    def call(depth):
        if depth > 0:
            call(depth - 1)
        odd = type("Odd\x1b", (Exception,), {})(secret)
        reset = OSError(errno.ECONNRESET, secret)
        first = StatusError(400, secret, code="invalid_prompt")
        first.add_note(secret)
        raise caused(first, StatusError(None, code=secret), odd, reset)

    async def handle(task):
        return await task.step("s", lambda _: call(depth)) if in_step else call(depth)

    with unconfigured():
        w = await start(fake, handler=handle)
        await w.poll(task(max_attempts=1))
        await fake.tick()
    head, *frames = capsys.readouterr().err.splitlines()
    assert head == (
        'holdfast-client: attempt 1 of task t (agent a) failed, see "holdfast task get t": '
        "StatusError 400 invalid_prompt, caused by StatusError, caused by Odd , "
        "caused by ConnectionResetError ECONNRESET"
    )
    names = [re.fullmatch(rf"    at (\S+) \({re.escape(__file__)}:\d+\)", f)[1] for f in frames]
    assert names == ["call"] * 4 + ["<lambda>" if in_step else "handle"]


async def test_rule_14_a_caught_failure_of_a_step_and_a_refused_outcome_are_printed(
    fake, unconfigured, capsys
):
    async def handle(task):
        with suppress(StepFailed):
            await task.step("s", lambda _: {}["secret"])
        return math.nan

    with unconfigured():
        w = await start(fake, handler=handle)
        await w.poll(task(max_attempts=1))
        await fake.tick()
    assert re.findall(r'get t": (.*)', capsys.readouterr().err) == ["KeyError", "InvalidArgument"]


@pytest.mark.parametrize("name", ["", "holdfast_client"])
async def test_rule_14_nothing_is_printed_if_the_application_has_a_logging_handler(
    fake, unconfigured, capsys, name
):
    with unconfigured() as patch:
        logger = logging.getLogger(name)
        patch.setattr(logger, "handlers", [*logger.handlers, logging.NullHandler()])
        await ending_after(fake, KeyError(), task())
    assert capsys.readouterr().err == ""


async def test_rule_14_at_most_20_failures_are_printed_per_minute(fake, unconfigured, capsys):
    def count_printed(count):
        for _ in range(count):
            printing.print_failure(w.tasks[0], KeyError())
        return capsys.readouterr().err.count("holdfast-client:")

    with unconfigured():
        w = await start(fake, "t", "released", concurrency=2)
        w.ends[1].set_exception(Release())
        await fake.answer("release")
        assert capsys.readouterr().err == ""
        assert count_printed(21) == 20
        fake.loop.seconds += 59.999
        assert count_printed(1) == 0
        fake.loop.seconds += 0.002
        assert count_printed(21) == 20
