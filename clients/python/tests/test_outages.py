"""Waiting for a provider and printing failures, with fake nodes."""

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
    w = await start(fake, **options)
    await w.poll(given)
    if stored is not None:
        assert w.tasks == []
        await fake.answer(READ, stored)
    w.tasks[0].effects.items.put("discarded", 1)
    w.ends[0].set_exception(error)
    sent = await ending(fake)
    await fake.expect_no(f"{OF_A_TASK}|{READ}")
    return sent


def test_outage_ms_is_checked(fake):
    for value in 0, math.inf:
        fake.client().worker("a", print, outage_ms=value)
    for value in -1, math.nan, "1":
        with pytest.raises(InvalidArgument, match="outage_ms"):
            fake.client().worker("a", print, outage_ms=value)


async def test_with_an_outage_ms_of_0_a_worker_neither_reads_nor_waits(fake):
    error, given = down(headers={"Retry-After": "9"}), task(attempt=2, error={"type": "outage"})
    assert await ending_after(fake, error, given, outage_ms=0) == FAILS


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
        (3, 12, [("outage", 900_000), ("StatusError", 20)], FAILS),
        # The newest wait counts.
        (3, 12, [("outage", 900_000), ("outage", 10)], ("release", {"delay_ms": 1200})),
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
    w = await start(fake)
    await w.poll(task())
    await w.poll(t=reason)
    w.ends[0].set_exception(flag_outage(TimeoutError()))
    if reason == "cancelled":
        assert await ending(fake) == ("release", {})
    await fake.expect_no(OF_A_TASK)


@pytest.mark.parametrize("reason", ["cancelled", "gone", "closed"])
async def test_rule_39_a_task_that_stops_during_the_read_never_starts(fake, reason):
    w = await start(fake)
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

    w = await start(fake, handler=handle)
    await w.poll(task(attempt=3))
    await fake.answer(READ, history(("outage", 20_000), ("worker-lost", 10)))
    if stores_step:
        await fake.answer("transactions", STORED)
    assert await ending(fake) == expected


async def test_rule_39_a_step_with_retry_options_does_not_wait(fake):
    async def handle(task):
        await task.step("model", lambda _: throw(down()), backoff_ms=7)

    w = await start(fake, handler=handle)
    await w.poll(task())
    [record] = (await fake.answer("transactions", STORED)).body["ops"]
    assert record["body"]["value"]["error"] == FAILS[1]["error"]
    assert await ending(fake) == ("fail", FAILS[1] | {"delay_ms": 7})


@pytest.mark.parametrize(
    ("waited_ms", "delay_ms"), [(100_000, 120_000), (600_000, 300_000), (899_999, 18_000)]
)
async def test_rule_39_after_a_broken_stream_the_delay_is_the_time_waited(
    fake, waited_ms, delay_ms
):
    error, stored = flag_outage(ConnectionResetError()), history(("outage", waited_ms))
    sent = await ending_after(fake, error, task(attempt=2), stored)
    assert sent == ("release", {"delay_ms": delay_ms})


@pytest.mark.parametrize(
    ("run_ms", "max_attempts", "expected"),
    [(499, 3, FAILS), (501, 3, BEGINS_WAIT), (501, 2, FAILS)],
)
async def test_rule_39_a_run_of_half_of_outage_ms_begins_a_new_wait(
    fake, run_ms, max_attempts, expected
):
    w = await start(fake, outage_ms=1000)
    await w.poll(task("t", 2, max_attempts))
    await fake.answer(READ, history(("outage", 5000)))
    await fake.tick(run_ms)
    w.ends[0].set_exception(down())
    assert await ending(fake) == expected


@pytest.mark.parametrize("error", [None, Fail("drained", retry=False)])
async def test_an_integration_can_release_a_task_whatever_its_outcome(fake, error):
    async def handle(task):
        task.effects.items.put("discarded", 1)
        task._run.must_release = True
        return throw(error) if error else "sorry"

    await start(fake, "t", handler=handle)
    assert await ending(fake) == ("release", {})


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
