"""Tasks that share requests, and workers with many tasks, with fake nodes."""

import asyncio
import threading

import pytest

from fake import ok, problem
from holdfast_client import Fenced, InvalidArgument
from worker_lib import FENCED, LEAVE, OF_A_TASK, POLL, REGISTER, Started, row, start


async def echo(task):
    return task.id


async def count(task):
    task.effects.items.add("count", 1)


def ids(number):
    return [f"t{i}" for i in range(number)]


def ended_by(request):
    paths = [op["path"] for op in request.body.get("ops", [{"path": request.line}])]
    return [path.split("/")[1] for path in paths if "tasks/" in path]


async def test_rule_33_the_next_poll_completes_tasks_and_does_not_wait(fake):
    w = await start(fake, *"ab", handler=echo, concurrency=2)
    w.worker.close()
    await fake.expect_no(LEAVE)
    complete = [{"id": id, "epoch": 7, "result": id} for id in "ab"]
    for answer in ("cut", ok({"tasks": [], "stop": {}})):
        body = (await fake.answer(POLL, answer)).body
        assert (body["complete"], body["holding"], body["wait_ms"]) == (complete, {}, 0)
    await fake.answer(LEAVE)
    await fake.expect_no()


async def test_rule_33_a_completion_that_a_poll_refuses_is_sent_alone_and_not_run_again(fake):
    w = await start(fake, *"ab", handler=echo, concurrency=2)
    await w.poll(row("b"), b="gone")
    assert await w.poll() == {"epoch": 5, "holding": {"b": 7}, "take": 2, "wait_ms": 2000}
    await fake.answer("tasks/b/complete", problem(507, "quota-exceeded"))
    assert "quota-exceeded" in (await fake.answer("tasks/b/fail")).body["error"]["message"]
    await fake.expect_no(OF_A_TASK)


async def test_rule_33_a_poll_holds_256_tasks_after_a_refused_completion_was_replaced(fake):
    async def handle(task):
        await (echo(task) if task.id == "quick" else asyncio.Future())

    w = await start(fake, "quick", handler=handle, concurrency=256)
    await w.poll(*map(row, ids(256)), quick="gone")
    assert [*(await w.poll())["holding"]] == ids(256)


async def test_rule_33_a_poll_never_names_two_attempts_of_a_task(fake):
    async def handle(task):
        if task.id == "slow":
            await asyncio.sleep(0.1)

    w = await start(fake, "quick", "slow", handler=handle, concurrency=2)
    await fake.tick(100)
    await w.poll(row("slow", 9), slow="gone")
    assert await w.poll() == {"epoch": 5, "holding": {"slow": 9}, "take": 1, "wait_ms": 2000}
    assert (await fake.take("tasks/slow/complete")).body == {"epoch": 7}


@pytest.mark.parametrize("status", [400, 404, 413, 500, 507])
async def test_rule_33_after_a_failed_poll_its_completions_are_sent_alone(fake, status):
    w = await start(fake, *"ab", handler=echo, concurrency=2)
    await fake.answer(POLL, problem(status, "some"))
    await fake.tick(10)
    assert (await w.poll())["holding"] == {"a": 7, "b": 7}
    assert [ended_by(await fake.answer(OF_A_TASK)) for _ in "ab"] == [["a"], ["b"]]


async def test_rule_33_a_poll_carries_256_kib_of_results(fake):
    async def handle(task):
        return "x" * 50_000

    w = await start(fake, *ids(6), handler=handle, concurrency=6)
    assert (await w.poll())["holding"] == {"t5": 7}
    await fake.take("tasks/t5/complete")


@pytest.mark.parametrize(
    ("tasks", "effects", "size", "groups"),
    [(129, 1, 1, [1, 128]), (3, 1, 100_000, [1, 2]), (2, 256, 1, [1, 1]), (2, 2, 150_000, [1, 1])],
)
async def test_rule_34_tasks_share_256_operations_and_256_kib(fake, tasks, effects, size, groups):
    async def handle(task):
        for _ in range(effects):
            task.effects.items.put(task.id, "x" * size)

    await start(fake, *ids(tasks), handler=handle, concurrency=tasks)
    assert sorted([len(ended_by(await fake.answer(OF_A_TASK))) for _ in groups]) == groups
    await fake.expect_no(OF_A_TASK)


@pytest.mark.parametrize("tester", "ab")
async def test_rule_34_a_task_does_not_test_what_another_in_its_transaction_writes(fake, tester):
    async def handle(task):
        if task.id == tester:
            task.effects.sessions.check("s", if_match=8)
        else:
            task.effects.sessions.append(
                "other" if task.id == "c" else "s", [{"type": "t", "data": 1}]
            )

    await start(fake, *"abc", handler=handle, concurrency=3)
    assert [ended_by(await fake.answer(OF_A_TASK)) for _ in range(2)] == [["a", "c"], ["b"]]


async def test_rule_34_the_others_are_regrouped_once_after_one_task_was_refused(fake):
    await start(fake, *"abcd", handler=count, concurrency=4)
    for group in ("abcd", "acd"):
        assert ended_by(await fake.answer(OF_A_TASK, problem(409, "fenced", op=3))) == [*group]
    assert [ended_by(await fake.answer(OF_A_TASK)) for _ in range(4)] == [[id] for id in "bacd"]
    await fake.expect_no(OF_A_TASK)


async def test_rule_36_polls_and_completions_pass_the_calls_of_handlers(fake):
    w = await start(fake, "t")
    reads = [asyncio.create_task(w.tasks[0].client.items.get("k")) for _ in range(101)]
    await fake.tick()
    w.ends[0].set_result(None)
    await fake.answer("tasks/t/complete")
    assert not any(read.done() for read in reads)


async def test_rule_35_prefetched_tasks_start_in_order_and_are_released_by_close(fake):
    w = await start(fake, prefetch=3)
    assert (await w.poll(*map(row, "abcd")))["take"] == 4
    w.ends[0].set_result(None)
    await fake.answer("tasks/a/complete")
    w.worker.close()
    paths = [op["path"] for op in (await fake.answer(OF_A_TASK)).body["ops"]]
    assert paths == ["tasks/c/release", "tasks/d/release"]
    assert [task.id for task in w.tasks] == ["a", "b"]


@pytest.mark.parametrize("options", [{"concurrency": 257}, {"prefetch": 256}])
async def test_rule_35_257_tasks_need_two_registrations_which_end_together(fake, options):
    w = Started(fake, **options)
    first, second = [await fake.answer(REGISTER, ok({"epoch": 5})) for _ in range(2)]
    assert second.line == f"{first.line}-2"
    assert [(await w.poll(row(id)))["take"] for id in "ab"] == [129, 128]
    assert len(w.tasks) == (1 if "prefetch" in options else 2)
    await fake.answer(POLL, FENCED)
    assert "-2?" in (await fake.answer(LEAVE)).line
    with pytest.raises(Fenced):
        await w.serving
    assert {task.stop_reason for task in w.tasks} == {"lost"}
    await fake.expect_no()


@pytest.mark.parametrize("option", ["concurrency", "prefetch"])
def test_the_options_allow_10_000_tasks(fake, option):
    fake.client().worker("a", echo, **{option: 10_000})
    with pytest.raises(InvalidArgument, match=f"{option} must be .* to 10000"):
        fake.client().worker("a", echo, **{option: 10_001})


def test_a_worker_that_cannot_start_all_threads_ends_them_and_names_the_option(fake, monkeypatch):
    started, start_thread = [], threading.Thread.start

    def start_two(thread):
        if len(started) == 2:
            raise RuntimeError("can't start new thread")
        started.append(thread)
        start_thread(thread)

    monkeypatch.setattr(threading.Thread, "start", start_two)
    with pytest.raises(RuntimeError, match="lower concurrency=3"):
        fake.client().worker("a", print, concurrency=3).run()
    for thread in started:
        thread.join()
