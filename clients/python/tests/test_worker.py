"""The worker's rules, with fake nodes."""

import asyncio
import contextvars
import math
import socket
from contextlib import contextmanager

import anyio
import pytest

from fake import ok, problem
from holdfast_client import Fail, Fenced, HoldfastError, InvalidArgument, Release, TaskError
from worker_lib import FENCED, LEAVE, OF_A_TASK, POLL, REGISTER, Started, row, start


async def test_rule_19_each_worker_has_a_new_name_and_registers_again_after_404(fake):
    first = await start(fake)
    await fake.answer(POLL, problem(404, "not-found"))
    await fake.tick(10)
    await fake.answer(REGISTER, ok({"epoch": 6}))
    assert (await fake.take(POLL)).body["epoch"] == 6
    assert f"/{socket.gethostname()}-" in first.registration.line
    assert (await start(fake)).registration.line != first.registration.line


async def test_rule_19_a_worker_warns_once_a_minute_while_no_node_serves_it(fake, caplog):
    Started(fake)
    warnings = []
    for _ in range(70):
        await fake.answer(REGISTER, problem(429, "rate-limited", retry_after_ms=1000))
        await fake.tick(1000)
        warnings.append(caplog.text.count("429 rate-limited: d; still trying"))
    assert [warnings[second] for second in (3, 7, 60, 69)] == [0, 1, 1, 2]


async def test_rule_19_a_rejected_worker_names_the_missing_right(fake):
    worker = Started(fake)
    await fake.answer(REGISTER, problem(403, "forbidden", needs="write:shop"))
    with pytest.raises(HoldfastError, match=r"403 forbidden.* \(needs write:shop\)"):
        await worker.serving


@pytest.mark.parametrize(
    "refusal", [FENCED, problem(404, "namespace-not-found"), problem(403, "forbidden")]
)
async def test_rule_19_a_refusal_ends_the_worker_and_its_handlers(fake, refusal):
    w = await start(fake, "t")
    await fake.answer(POLL, refusal)
    with pytest.raises(HoldfastError, match=str(refusal["status"])):
        await w.serving
    assert w.tasks[0].stop_reason == "lost"
    w.ends[0].set_result(None)
    await fake.expect_no()


async def test_rule_19_a_worker_outlasts_all_other_failures(fake):
    w = await start(fake)
    for failure in ["cut", problem(500, "internal"), problem(507, "storage-full")] * 40:
        await fake.answer(POLL, failure)
        await fake.tick(400)
    await w.poll(row("t"))
    assert len(w.tasks) == 1


async def test_rule_20_one_poll_is_under_way_and_takes_what_the_free_slots_allow(fake):
    w = await start(fake, concurrency=33)
    assert await w.poll(*(row(f"t{i}") for i in range(32))) == {
        "epoch": 5,
        "holding": {},
        "take": 33,
        "wait_ms": 2000,
    }
    assert (await w.poll(row("last")))["take"] == 1
    w.ends[0].set_result(None)
    await fake.tick()
    assert sum("poll" in request.line for request in fake.requests) == 1
    assert (await w.poll())["take"] == 0
    body = await w.poll()  # The end is not answered yet, but the slot is free.
    assert (body["take"], body["holding"]["t0"]) == (1, 7)


@pytest.mark.parametrize(
    ("ttl_ms", "wait_ms"), [(5999, 1999), (6003, 2000), (15_000, 2000), (15_001, 5000)]
)
async def test_rule_20_polls_wait_longer_only_with_a_longer_lease(fake, ttl_ms, wait_ms):
    w = await start(fake, ttl_ms=ttl_ms)
    assert (await w.poll())["wait_ms"] == wait_ms


async def test_rule_20_polls_are_short_while_a_stopped_handler_has_a_slot(fake):
    w = await start(fake, "t", ttl_ms=300_000)
    assert (await w.poll(t="gone"))["wait_ms"] == 30_000
    w.ends[0].set_result(None)
    assert await w.poll() == {"epoch": 5, "holding": {}, "take": 0, "wait_ms": 200}
    assert await w.poll() == {"epoch": 5, "holding": {}, "take": 1, "wait_ms": 30_000}
    await fake.expect_no(OF_A_TASK)


async def test_rule_21_a_task_is_held_until_its_end_was_answered(fake):
    w = await start(fake, "t")
    w.ends[0].set_result("result")
    await w.poll()
    assert (await fake.answer("tasks/t/complete")).body == {"epoch": 7, "result": "result"}
    assert [(await w.poll())["holding"] for _ in range(2)] == [{"t": 7}, {}]


async def test_rule_21_one_answer_stops_a_task_and_gives_it_again(fake):
    w = await start(fake, "t", concurrency=2)
    await w.poll(row("t", 9), t="gone")
    assert [task.stop_reason for task in w.tasks] == ["lost", None]
    w.ends[0].set_result(None)
    assert [(await w.poll())["holding"] for _ in range(2)] == [{"t": 9}] * 2
    await fake.expect_no(OF_A_TASK)


async def test_rule_21_tasks_beyond_take_wait_and_a_stop_after_the_return_signals_nothing(fake):
    w = await start(fake, *"abcd")
    assert (await w.poll(b="gone", c="cancelled"))["holding"] == dict.fromkeys("abcd", 7)
    await fake.answer("tasks/c/release")
    w.ends[0].set_result(None)
    await w.poll(a="gone")
    await fake.answer("tasks/a/complete")
    assert [(task.id, task.stopping.is_set()) for task in w.tasks] == [("a", False), ("d", False)]
    await fake.expect_no(OF_A_TASK)


async def test_rule_22_the_client_of_a_handler_fences_every_write_but_the_release_of_a_lock(fake):
    task = (await start(fake, "t")).tasks[0]
    answer = ok({"revision": 1, "results": []}, 201)
    fake.requests.clear()
    fake.on_request = lambda request: (
        fake.requests.append(request),
        request.answer(FENCED if "/k" in request.line else answer),
    )
    with pytest.raises(Fenced):
        await task.client.items.put("k", 1)
    await task.client.items.get("other")
    await task.client.request("PUT", "agents/b")
    async with task.client.lock("l", ttl_ms=1000):
        task.draft().add("a")
        await fake.tick()
    async with task.client.transaction() as tx:
        tx.items.get("a"), tx.items.check("a"), tx.items.delete("a"), tx.items.delete("b")
    ops = [{"method": method, "path": "items/a"} for method in ("GET", "CHECK", "PUT", "PUT")]
    await task.client.request("POST", "transactions", body={"ops": ops})
    fences = [request.headers.get("task-epoch") for request in fake.requests]
    assert fences == ["t=7", None, "t=7", "t=7", "t=7", None, None, None]
    for request in fake.requests[-2:]:
        assert [op.get("headers") for op in request.body["ops"]] == [
            None,
            None,
            {"Task-Epoch": "t=7"},
            None,
        ]
    assert not task.stopping.is_set()


async def test_rule_23_effects_and_complete_are_one_transaction_without_a_deadline(fake):
    w = await start(fake, "t")
    task, ends = w.tasks[0], []
    fake.on_request = lambda request: (
        "poll" in request.line or (ends.append(request), request.answer("cut"))
    )
    draft = task.draft()
    task.effects.items.put("k", 1)
    task.discard_effect(task.effects.items.put("taken-back", 1))
    w.ends[0].set_result("result")
    await fake.tick(40_000)
    draft.add("too late")
    await fake.tick()
    with pytest.raises(InvalidArgument, match="already sent"):
        task.effects.items.put("k", 2)
    assert ends[-1].at_ms > 39_000
    assert len({(end.line, end.text, end.headers["idempotency-key"]) for end in ends}) == 1
    assert ends[0].body["ops"] == [
        {"method": "PUT", "path": "items/k", "body": 1},
        {"method": "POST", "path": "tasks/t/complete", "body": {"epoch": 7, "result": "result"}},
    ]


async def test_rule_18_a_task_s_draft_is_sent_again_after_four_idle_minutes_until_its_end(fake):
    w = await start(fake, "t")
    sent = []

    def answer(request):
        if "drafts" in request.line:
            sent.append([request.body["from"], *request.body["parts"]])
        wait_ms = 2000 if "poll" in request.line else 0
        request.answer(ok({"tasks": [], "stop": {}}) | {"wait_ms": wait_ms})

    fake.on_request = answer
    draft = w.tasks[0].draft()
    for part, pause_ms in ("a", 60_000), ("b", 239_000):
        draft.add(part)
        await fake.tick(pause_ms)
    assert len(sent) == 2
    await fake.tick(22_000)
    assert sent[2:] == [[0, "a", "b"]]
    w.ends[0].set_result(None)
    await fake.tick(300_000)
    assert len(sent) == 3


@pytest.mark.parametrize("refusal", [FENCED, problem(413, "too-large")])
async def test_rule_23_after_a_refusal_the_task_is_held_until_a_fail_gets_409(fake, refusal):
    w = await start(fake, "t")
    w.ends[0].set_result(None)
    await fake.answer("complete", refusal)
    failing = await fake.answer("fail", problem(500, "internal"))
    assert str(refusal["status"]) in failing.body["error"]["message"]
    await fake.tick(10)
    await w.poll()
    await fake.answer("fail", FENCED)
    assert [(await w.poll())["holding"] for _ in range(2)] == [{"t": 7}, {}]


@pytest.mark.parametrize(
    ("outcome", "step", "fields"),
    [
        (KeyError("no"), "fail", {"error": {"type": "KeyError", "message": "'no'"}}),
        (OSError("x" * 2049), "fail", {"error": {"type": "OSError", "message": "x" * 2048}}),
        (
            Fail("no", retry=False),
            "fail",
            {"error": {"type": "Fail", "message": "no"}, "retry": False},
        ),
        (Release(500), "release", {"delay_ms": 500}),
        (
            math.nan,
            "fail",
            {
                "error": {
                    "type": "InvalidArgument",
                    "message": "result is nan, which JSON cannot hold",
                },
                "retry": False,
            },
        ),
    ],
)
async def test_rule_24_an_exception_discards_the_effects(fake, outcome, step, fields):
    w = await start(fake, "t")
    w.tasks[0].effects.items.put("k", 1)
    (w.ends[0].set_exception if isinstance(outcome, Exception) else w.ends[0].set_result)(outcome)
    request = await fake.answer(OF_A_TASK)
    assert (request.line, request.body) == (f"POST tasks/t/{step}", {"epoch": 7, **fields})
    await fake.expect_no(OF_A_TASK)


async def test_rule_24_an_option_replaces_the_message_and_a_refused_one_is_left_out(fake, caplog):
    w = await start(fake, "t", describe_error=lambda error, task: TaskError(None, task.id))
    w.ends[0].set_exception(Fail("a secret", retry=False))
    assert (await fake.answer("fail", problem(413, "too-large"))).body["error"]["message"] == "t"
    assert (await fake.answer("fail")).body == {"epoch": 7, "retry": False}
    assert "Traceback" in caplog.text and "a secret" in caplog.text


async def test_rule_25_a_cancelled_handler_keeps_its_effects_only_if_it_returns(fake):
    w = await start(fake, "a", "b", concurrency=2)
    await w.poll(a="cancelled", b="cancelled")
    for task in w.tasks:
        assert (task.stopping.is_set(), task.stop_reason) == (True, "cancelled")
        task.effects.items.put("half", 1)
    w.ends[0].set_result(None)
    assert [op["path"] for op in (await fake.answer(OF_A_TASK)).body["ops"]] == [
        "items/half",
        "tasks/a/fail",
    ]
    w.ends[1].cancel()
    assert (await fake.answer(OF_A_TASK)).line == "POST tasks/b/release"


async def test_rule_25_a_task_is_lost_when_an_attempt_fails_that_began_after_the_lease(fake):
    w = await start(fake, "t")
    await fake.tick(4000 + 6000 + 10_010 + 17_999)  # The fourth attempt begins after 20 s.
    assert not w.tasks[0].stopping.is_set()
    await fake.tick(11)
    assert w.tasks[0].stop_reason == "lost"
    w.ends[0].set_result(None)
    await fake.expect_no(OF_A_TASK)


async def test_rule_26_a_blocked_process_polls_first_keeps_its_task_and_logs_the_pause(
    fake, caplog
):
    w = await start(fake, "t")
    await fake.take(POLL)
    fake.loop.seconds += 20
    assert (await w.poll())["holding"] == {"t": 7}
    assert not w.tasks[0].stopping.is_set()
    assert "blocked for 20000 ms" in caplog.text and "raise ttl_ms" in caplog.text


async def test_rule_27_closing_releases_what_still_comes_waits_and_unregisters(fake):
    w = await start(fake, "t", concurrency=2)
    w.serving.cancel()
    await w.poll(row("late"))
    await fake.answer("tasks/late/release")
    assert (await w.poll())["take"] == 0
    w.ends[0].set_result(None)
    await fake.expect_no(LEAVE)
    await fake.answer("tasks/t/complete")
    await fake.expect_no(POLL)
    assert not w.serving.done()
    await fake.answer(LEAVE)
    assert (w.serving.cancelled(), len(w.tasks)) == (True, 1)


async def test_rule_27_without_a_cluster_closing_returns_5_s_after_the_grace_period(fake):
    w = await start(fake, "slow", "ending", concurrency=2, ttl_ms=300_000)
    w.worker.close()
    w.ends[1].set_result(None)
    await fake.tick(24_999)
    assert not w.tasks[0].stopping.is_set()
    await fake.tick(1)
    assert w.tasks[0].stop_reason == "shutdown"
    w.ends[0].set_result(None)
    await w.serving
    assert fake.now == 30_000
    assert not any("tasks/slow" in request.line for request in fake.requests)
    await fake.expect_no()


@pytest.mark.parametrize("turns", range(8))
async def test_rule_27_serve_can_be_cancelled_while_it_starts(fake, turns):
    w = Started(fake)
    for _ in range(turns):
        await asyncio.sleep(0)
    w.serving.cancel()
    await fake.tick(60_000)
    await fake.expect_no()
    assert w.serving.cancelled()


async def test_rule_27_a_worker_that_is_closed_while_it_registers_deletes_its_instance(fake):
    w = Started(fake)
    await fake.tick()
    w.worker.close()
    await fake.answer(REGISTER, ok({"epoch": 5}))
    await fake.answer(LEAVE)
    await fake.expect_no()
    assert w.serving.result() is None


async def test_rule_28_a_decision_completes_a_queued_task_with_its_epoch(fake):
    hf = fake.client().as_async()
    deciding = asyncio.create_task(hf.tasks.decide("t", "yes"))
    await fake.answer("^GET tasks/t$", ok({"status": "queued", "epoch": 31}))
    request = await fake.answer(
        "transactions", ok({"revision": 1, "results": [{"body": {"id": "t"}}]})
    )
    assert request.body["ops"] == [
        {"method": "POST", "path": "tasks/t/complete", "body": {"epoch": 31, "result": "yes"}}
    ]
    assert (await deciding).id == "t"
    late = asyncio.create_task(hf.tasks.decide("t", "no"))
    await fake.answer("^GET", ok({"status": "succeeded", "epoch": 31}))
    assert isinstance(late.exception(), Fenced)


async def test_each_handler_gets_a_fresh_copy_of_the_context(fake):
    variable = contextvars.ContextVar("variable")
    variable.set("of the application")

    async def handle(task):
        return variable.set(task.id).old_value

    serving = asyncio.create_task(fake.client().worker("a", handle, concurrency=2).serve())
    await fake.answer(REGISTER, ok({"epoch": 5}))
    await fake.answer(POLL, ok({"tasks": [row("a"), row("b")], "stop": {}}))
    completions = (await fake.take(POLL)).body["complete"]
    assert [each["result"] for each in completions] == ["of the application"] * 2
    assert not serving.done()


@pytest.mark.parametrize(
    ("status", "retry"), [(400, False), (413, False), (403, None), (412, None), (507, None)]
)
async def test_rule_24_only_an_outcome_that_can_never_be_stored_is_not_retried(fake, status, retry):
    w = await start(fake, "t")
    w.ends[0].set_result(None)
    await fake.answer("complete", problem(status, "some"))
    assert (await fake.answer("fail")).body.get("retry") is retry


@pytest.mark.parametrize(
    ("use", "retry"),
    [
        (lambda task: task.effects.items.put("k", {1}), False),
        (lambda task: task.effects.sessions.append("s", [{"type": "t", "data": math.inf}]), False),
        (lambda task: task.client.items.list(limit=0), None),
    ],
)
async def test_rule_24_an_invalid_effect_is_not_retried(fake, use, retry):
    w = await start(fake, "a", "b", concurrency=2)
    for i, wrap in enumerate([lambda error: error, lambda error: ExceptionGroup("all", [error])]):
        with pytest.raises(InvalidArgument) as caught:
            use(w.tasks[i])
        w.ends[i].set_exception(wrap(caught.value))
        assert (await fake.answer("fail")).body.get("retry") is retry


@pytest.mark.parametrize(("reason", "limit_ms"), [("gone", 5000), ("cancelled", 30_000)])
async def test_rule_25_one_warning_names_a_handler_that_does_not_stop(
    fake, caplog, reason, limit_ms
):
    w = await start(fake, "stuck", "slow", concurrency=2)
    await w.poll(stuck=reason, slow=reason)
    await fake.tick(limit_ms - 1)
    assert "still running" not in caplog.text
    w.ends[1].set_result(None)
    await fake.tick(2)
    assert "task 'stuck' (agent 'a') is still running" in caplog.text
    await fake.tick(100_000)
    assert caplog.text.count("still running") == 1


async def test_rule_27_an_anyio_scope_cancels_a_worker_with_its_grace_period(fake):
    async def handle(task):
        await asyncio.sleep(1)
        return "done"

    async with anyio.create_task_group() as group:
        group.start_soon(fake.client().worker("a", handle).serve)
        await fake.answer(REGISTER, ok({"epoch": 5}))
        await fake.answer(POLL, ok({"tasks": [row("t")], "stop": {}}))
        fake.on_request = lambda request: (fake.requests.append(request), request.answer(ok()))
        group.cancel_scope.cancel()
    assert (await fake.take("complete")).body["result"] == "done"
    await fake.take(LEAVE)


async def test_rule_29_an_anyio_scope_that_cancels_the_block_releases_the_lock(fake):
    answer = ok({"revision": 8}, 201)
    fake.on_request = lambda request: (fake.requests.append(request), request.answer(answer))
    with anyio.move_on_after(1) as scope:
        async with fake.client().as_async().lock("l", ttl_ms=60_000):
            await anyio.sleep_forever()
    assert scope.cancelled_caught
    await fake.take("^DELETE items/l")


async def test_rule_31_a_hook_surrounds_an_async_handler_and_cannot_hide_its_error(fake):
    variable = contextvars.ContextVar("variable")

    @contextmanager
    def hook(task):
        variable.set(task.id)
        with pytest.raises(Fail):
            yield

    async def handle(task):
        await asyncio.sleep(0)
        raise Fail(variable.get())

    serving = asyncio.create_task(fake.client(around_handler=hook).worker("a", handle).serve())
    await fake.answer(REGISTER, ok({"epoch": 5}))
    await fake.answer(POLL, ok({"tasks": [row("t")], "stop": {}}))
    assert (await fake.answer("fail")).body["error"] == {"type": "Fail", "message": "t"}
    assert not serving.done()
