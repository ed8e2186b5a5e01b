"""The rules that must hold on three real nodes, over TLS, while leaders are killed."""

import asyncio
import itertools
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress

import pytest

from cluster import PATIENCE_S, frozen, rounds, until
from holdfast_client import Fenced, NotFound, PreconditionFailed

CLUSTER = {"size": 3, "secure": True}


def repeat(cluster, loops, step):
    """Repeats the step in several threads until enough leaders have died; returns how often."""
    counter = itertools.count()

    def work(loop):
        while cluster.kills < rounds(2, 10):
            step(next(counter), loop)

    with cluster.killing_leaders(0.3), ThreadPoolExecutor(loops) as threads:
        list(threads.map(work, range(loops)))
    return next(counter)


@contextmanager
def serving(worker):
    with ThreadPoolExecutor(1) as threads:
        running = threads.submit(worker.run)
        try:
            yield
        finally:
            worker.close()
        running.result()


def test_rule_3_each_call_is_executed_once(cluster, caplog):
    caplog.set_level("INFO", "holdfast_client")
    hf, *clients = [cluster.client() for _ in range(7)]

    async def add_five():
        await asyncio.gather(*(hf.as_async().items.add("counter", 1) for _ in range(5)))

    def step(_, loop):
        clients[loop].items.add("counter", 5) if loop else asyncio.run(add_five())

    count = 0
    while "items/counter" not in caplog.text:  # Only the clients of the node that dies retry.
        count += repeat(cluster, 6, step)
    assert hf.items.get("counter").value == 5 * count


def test_rule_3_each_call_is_executed_once_if_a_second_node_freezes_during_the_first(cluster):
    sums, is_over = [], threading.Event()

    def work(loop):
        hf = cluster.client(deadline_ms=1000 * PATIENCE_S)
        while not is_over.wait(0.02):
            add = (hf.as_async() if loop % 2 else hf).items.add("frozen", 1)
            sums.append(asyncio.run(add) if loop % 2 else add)

    def await_progress():
        count = len(sums)
        until(lambda: len(sums) > count + 12)

    with ThreadPoolExecutor(6) as threads:
        loops = threads.map(work, range(6))
        try:
            for _ in range(rounds(1, 5)):
                await_progress()
                first = cluster.leader()
                with frozen(first):
                    await_progress()
                    with frozen(next(node for node in cluster.nodes if node is not first)):
                        time.sleep(0.5)
            await_progress()
        finally:
            is_over.set()
        list(loops)
    assert sorted(sums) == [*range(1, cluster.client().items.get("frozen").value + 1)]


def test_rule_10_a_client_reads_its_own_writes_on_any_node(cluster):
    hf = cluster.client(consistency="own-writes")

    def step(value, loop):
        hf.items.put(f"own/{loop}", value)
        assert hf.items.get(f"own/{loop}").value == value

    repeat(cluster, 4, step)


def test_rules_15_to_18_views_get_each_event_once_and_drafts_heal(cluster):
    hf = cluster.client()
    hf.sessions.put("followed")
    seen = {}

    def watch():
        with suppress(NotFound):
            for snapshot in hf.sessions.view("followed"):
                seen["blocking"] = snapshot

    async def watch_in_a_loop():
        with suppress(NotFound):
            async for snapshot in cluster.async_client().sessions.view("followed"):
                seen["async"] = snapshot

    def step(i, loop):
        data = f"{i}\u2028{'😀' * (1 if i % 50 else 20_000)}"
        last_seq = hf.sessions.append("followed", [{"type": "t", "data": data}]).last_seq
        if i % 7 == 6:
            hf.sessions.rewind("followed", last_seq - 1)
        draft.add(i)

    for target in (watch, lambda: asyncio.run(watch_in_a_loop())):
        threading.Thread(target=target, daemon=True).start()
    draft = hf.sessions.draft("followed")
    repeat(cluster, 1, step)
    draft.add("end")
    until(lambda: [view.drafts for view in seen.values()] == [{draft.id: tuple(draft.parts)}] * 2)
    draft.stop()
    hf.sessions.append("followed", [{"id": draft.id, "type": "last", "data": None}])
    log = tuple(hf.sessions.events("followed", limit=500))
    until(lambda: [(view.events, view.drafts) for view in seen.values()] == [(log, {})] * 2)
    hf.sessions.delete("followed")
    until(lambda: [view.events for view in seen.values()] == [(), ()])


def test_rules_23_and_27_effects_happen_once_while_workers_come_and_go(cluster):
    hf = cluster.client()

    def handle(task):
        time.sleep(task.payload % 20 / 1000)
        task.effects.items.add("effects", 1)

    async def handle_in_a_loop(task):
        await asyncio.sleep(task.payload % 20 / 1000)
        task.effects.items.add("effects", 1)

    def step(payload, loop):
        if loop == 0:
            with serving(hf.worker("effects", handle_in_a_loop, concurrency=4, grace_ms=5)):
                time.sleep(0.1)
        task = hf.tasks.wait(hf.tasks.create("effects", payload=payload, max_attempts=1).id)
        assert (task.status, task.error) == ("succeeded", None)

    with serving(hf.worker("effects", handle, concurrency=2)):
        count = repeat(cluster, 6, step)
    assert hf.items.get("effects").value == count


def test_rules_22_and_25_a_cancelled_handler_keeps_its_effects_and_a_lost_one_cannot_write(cluster):
    hf = cluster.client()
    started, fenced, cancelled = set(), [], []

    async def handle(task):
        started.add(task.id)
        with suppress(asyncio.CancelledError):
            await asyncio.Future()
        task.effects.items.add(task.stop_reason, 1)
        if task.stop_reason == "lost":
            with pytest.raises(Fenced):
                await task.client.items.put("late", 1)
            fenced.append(task.id)

    def step(_, loop):
        id = hf.tasks.create("stopped", max_attempts=1, timeout_ms=200 if loop % 2 else None).id
        if loop % 2 == 0:
            until(lambda: id in started)
            cancelled.append(hf.tasks.cancel(id))
        assert hf.tasks.wait(id).status == ("failed" if loop % 2 else "cancelled")

    with serving(hf.worker("stopped", handle, concurrency=8)):
        repeat(cluster, 4, step)
    assert len(fenced) == len(started) - len(cancelled) > 0
    items = hf.items.get_many(["cancelled", "lost", "late"])
    assert {key: item.value for key, item in items.items()} == {"cancelled": len(cancelled)}


def test_rule_29_no_update_under_a_lock_is_lost(cluster):
    hf = cluster.client()
    hf.items.put("guarded", 0)
    updates = []

    def step(i, loop):
        with hf.lock("locks/guard", ttl_ms=1000, wait_ms=1e9) as lock, suppress(PreconditionFailed):
            with hf.transaction() as tx:
                tx.check(lock)
                tx.items.put("guarded", hf.items.get("guarded").value + 1)
            updates.append(i)

    repeat(cluster, 3, step)
    assert hf.items.get("guarded").value == len(updates) > 0


def test_a_worker_resumes_from_its_progress_and_fails_a_task_whose_result_is_refused(cluster):
    hf = cluster.client()

    def handle(task):
        if task.progress is None:
            task.save_progress({"step": 1})
            raise SystemExit("x" * 10**7)
        return "x" * (256 << 10) if task.id == "large" else task.progress

    with serving(hf.worker("resumer", handle, metadata={"version": "1"})):
        hf.tasks.create_many(
            [{"id": id, "agent_id": "resumer", "backoff_ms": 0} for id in ("resume", "large")]
        )
        assert hf.tasks.wait("resume").result == {"step": 1}
        assert "result is larger" in hf.tasks.wait("large").error.message
    with pytest.raises(NotFound, match="namespace-not-found"):
        cluster.client(namespace="missing").worker("a", handle).run()
