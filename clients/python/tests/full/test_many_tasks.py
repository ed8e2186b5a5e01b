"""Many tasks and drafts at once, on real nodes. tests/released repeats this on released nodes."""

import asyncio
import threading
from collections import Counter
from functools import reduce

import pytest

from cluster import PATIENCE_S, Cluster, empty_client, rounds, until
from holdfast_client import Draft, HoldfastError, Release
from holdfast_client._background import commits
from steps_lib import ended, working

LEASE = {"ttl_ms": PATIENCE_S * 1000}
DRAFTS_PER_SESSION = 30


def create(hf, ids, **fields):
    tasks = [{"id": str(id), "agent_id": "a", "max_attempts": 1, **fields} for id in ids]
    for i in range(0, len(tasks), 256):
        hf.tasks.create_many(tasks[i : i + 256])


def finished(hf):
    """Waits for all tasks, and returns them by id."""
    tasks = hf.tasks.list(values=True, limit=500)
    return {task.id: task if task.ended_at else ended(hf, task.id) for task in tasks}


def failed(tasks):
    return {id for id, task in tasks.items() if task.status != "succeeded"}


def nested(depth):
    return reduce(lambda inner, _: [inner], range(depth), 0)


def shown(hf, session_id, drafts):
    """Waits until a new follower sees exactly these drafts, with all their parts."""
    expected, seen = {draft.id: draft.parts for draft in drafts}, {}

    async def follow():
        async for frame in hf.as_async().sessions.follow(session_id):
            if isinstance(frame, Draft):
                seen[frame.id] = seen.get(frame.id, [])[: frame.from_] + frame.parts
            if seen == expected:
                return

    asyncio.run(asyncio.wait_for(follow(), PATIENCE_S))


@pytest.mark.parametrize(
    ("session_id", "epoch", "part"),
    [("missing", None, "a"), ("s", 99, "a"), ("s", None, "x" * 300_000), ("s", None, nested(64))],
    ids=["missing", "fenced", "large", "deep"],
)
def test_a_refused_draft_affects_no_other(hf, caplog, session_id, epoch, part):
    sessions = [hf.sessions.put(id).id for id in "abcdefghis"]
    drafts = [hf.sessions.draft(id) for id in sessions * DRAFTS_PER_SESSION]
    for i, draft in enumerate(drafts):
        draft.add(i)
        if i == 150:
            hf.sessions.draft(session_id, session_epoch=epoch).add(part)
    until(lambda: caplog.messages)
    for draft in drafts:
        draft.add({"text": 'é"\n'})
    for i, id in enumerate(sessions):
        shown(hf, id, drafts[i :: len(sessions)])
    assert len(caplog.messages) == 1


def test_the_drafts_of_a_task_are_fenced_by_its_epoch(hf, caplog):
    clients = {}

    async def handle(task):
        clients[task.id] = task.client
        if task.id == "running":
            await asyncio.Future()

    hf.sessions.put("s")
    create(hf, ["running", "over"])
    with working(hf, handle, concurrency=2, **LEASE):
        ended(hf, "over")
        drafts = [clients[id].sessions.draft("s") for id in ("running", "over") * 10]
        for draft in drafts:
            draft.add("a")
        until(lambda: caplog.text.count("409 fenced") == 10)
        shown(hf, "s", drafts[::2])


@pytest.mark.parametrize("has_effects", [False, True])
@pytest.mark.parametrize("result", ["x" * 300_000, nested(64)], ids=["large", "deep"])
def test_a_refused_result_fails_only_its_task(hf, result, has_effects):
    async def handle(task):
        if has_effects:
            task.effects.items.add("count", 1)
        return result if task.id == "7" else task.id

    create(hf, range(100))
    with working(hf, handle, concurrency=64, **LEASE):
        tasks = finished(hf)
    assert failed(tasks) == {"7"}
    assert all(task.result == id for id, task in tasks.items() if id != "7")
    assert [item.value for item in hf.items.list(values=True)] == [99] * has_effects


def test_one_task_wins_a_condition_that_several_have(hf):
    revision = hf.items.put("prize", None).revision

    async def handle(task):
        task.effects.items.add("count", 1)
        if int(task.id) % 10 == 0:
            task.effects.items.put("prize", task.id, if_match=revision)
        if int(task.id) % 10 == 1:
            task.effects.sessions.append("s", [{"type": "t", "data": task.id}], expected_seq=0)

    hf.sessions.put("s")
    create(hf, range(30))
    with working(hf, handle, concurrency=30, **LEASE):
        tasks = finished(hf)
    [event] = hf.sessions.events("s")
    winners = {hf.items.get("prize").value, event.data}
    assert failed(tasks) == {"0", "1", "10", "11", "20", "21"} - winners
    assert hf.items.get("count").value == 26


def test_a_shared_transaction_with_an_unknown_outcome_is_not_executed_twice(hf, monkeypatch):
    call, lost, runs = commits.call, [], Counter()

    async def lose_response(scope, operation, options):
        await call(scope, operation, options)
        if operation.body.count(b'"tasks/') > 1:
            lost.append(operation)
            raise HoldfastError("a proxy failed", problem={"status": 500}, may_be_executed=True)

    async def handle(task):
        runs[task.id] += 1
        task.effects.items.add("count", 1)
        if int(task.id) % 2 and runs[task.id] == 1:
            raise Release(200)

    monkeypatch.setattr(commits, "call", lose_response)
    create(hf, range(30))
    with working(hf, handle, concurrency=30, **LEASE):
        assert failed(finished(hf)) == set()
    assert lost and (hf.items.get("count").value, runs.total()) == (30, 45)


@pytest.mark.parametrize(("kind", "count", "instances"), [("def", 300, 2), ("async", 2000, 8)])
def test_all_handlers_of_a_large_worker_run_and_read_at_once(hf, kind, count, instances):
    barrier = (threading if kind == "def" else asyncio).Barrier(count)

    def blocking(task):
        barrier.wait()
        return task.client.items.get("k", deadline_ms=PATIENCE_S * 1000).value

    async def awaiting(task):
        await barrier.wait()
        return (await task.client.items.get("k", deadline_ms=PATIENCE_S * 1000)).value

    hf.items.put("k", "value")
    create(hf, range(count))
    with working(hf, blocking if kind == "def" else awaiting, concurrency=count, **LEASE):
        assert [task.result for task in finished(hf).values()] == ["value"] * count
        assert len([*hf.agents.instances("a")]) == instances
    assert [*hf.agents.instances("a")] == []


def test_closing_returns_prefetched_tasks_without_counting_an_attempt(hf):
    async def wait(task):
        await asyncio.Future()

    create(hf, range(600))
    with working(hf, wait, prefetch=599, **LEASE):
        until(lambda: not hf.tasks.list(status="queued").to_list(1))
    with working(hf, lambda task: None, concurrency=4, prefetch=100, **LEASE):
        assert failed(finished(hf)) == set()


def test_each_task_runs_once_and_drafts_heal_while_leaders_are_killed():
    runs = Counter()

    async def handle(task):
        runs[task.id] += 1
        if int(task.id) % 2:
            await asyncio.sleep(int(task.id) % 50 / 1000)
            task.effects.items.add("count", 1)

    with Cluster() as cluster:
        hf, count = empty_client(cluster), 0
        hf.sessions.put("s")
        drafts = [hf.sessions.draft("s") for _ in range(DRAFTS_PER_SESSION)]
        with working(hf, handle, concurrency=200, prefetch=200, **LEASE):
            with cluster.killing_leaders(0.5):
                while cluster.kills < rounds(3, 10):
                    create(hf, range(count, count + 300))
                    ended(hf, str(count))
                    count += 300
                    for draft in drafts:
                        draft.add(count)
            assert failed(finished(hf)) == set()
        assert (runs.total(), hf.items.get("count").value) == (count, count // 2)
        for draft in drafts:
            draft.add("end")
        shown(hf, "s", drafts)
