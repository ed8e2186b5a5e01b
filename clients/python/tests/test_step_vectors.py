"""The cases of clients/steps.json, which the TypeScript client runs too."""

import asyncio
import json
from contextlib import suppress
from datetime import datetime

from holdfast_client import TaskRow
from holdfast_client._background.child_rows import status_of
from holdfast_client._rows import load
from steps_lib import DAY_MS, VECTORS, run, with_vectors


def test_each_group_has_a_test():
    in_full = {"fingerprints", "questions"}  # They need Pydantic AI: full/test_pydantic_ai_once.py.
    assert {group for group in VECTORS if f"test_{group}" not in globals()} == in_full


@with_vectors("outcomes")
def test_outcomes(child, wait_end, status):
    row = child and load(TaskRow, child)
    assert status_of(row, wait_end and datetime.fromisoformat(wait_end)) == status


@with_vectors("last_requests")
def test_last_requests(hf, is_child, has_effects, throws, requests):
    async def handler(task):
        with suppress(asyncio.CancelledError):
            await asyncio.to_thread(hf.tasks.cancel, task.id)
            await asyncio.Event().wait()
        if has_effects:
            task.effects.items.put("k", 1)
        if throws:
            raise OSError("stopped")

    task = run(hf, handler, **({"parent": hf.tasks.create("nobody").id} if is_child else {}))
    has_failed = any(each.error and each.error.type == "effects-kept" for each in task.attempts)
    sent = ["effects"] * bool(hf.items.get("k")) + ["fail" if has_failed else "release"]
    assert (task.status, sent) == ("cancelled", requests)
    if not is_child:
        assert hf.tasks.retry(task.id).status == ("cancelled" if has_failed else "queued")


async def perform(task, call):
    async def work(step, *, value=None, bytes=0, effect_key=None, inside=None):
        if inside:
            await perform(task, inside)
        if effect_key is not None:
            step.effects.items.put(effect_key, 1)
        return object() if value == "not JSON" else "x" * bytes

    match call:
        case {"sleep": name, "ms": ms}:
            await task.sleep(name, ms)
        case {"children": name, "tasks": tasks}:
            await task.children(name, tasks, timeout_ms=DAY_MS)
        case {"effect": key}:
            task.effects.items.put(key, 1)
        case _:
            body = dict(call)
            name, options = body.pop("step"), body.pop("options", {})
            await task.step(name, lambda step: work(step, **body), **options)


@with_vectors("misuse")
def test_misuse(hf, calls, together, named):
    async def handler(task):
        if together:
            await asyncio.gather(*(perform(task, call) for call in calls))
        for call in [] if together else calls:
            await perform(task, call)

    task = run(hf, handler)
    assert (task.status, task.attempt, task.error.type) == ("failed", 1, "StepMisuse")
    assert repr(named) in task.error.message


@with_vectors("depths")
def test_depths(hf, levels, status):
    nested = "[" * levels + "]" * levels

    def handler(task):
        if task.parent:
            task.effects.items.put("k", 1)
            return json.loads(nested)
        [child] = task.children("child", [{"agent_id": "a"}], timeout_ms=DAY_MS)
        return [child.status, child.error.type if child.error else json.dumps(child.result)]

    expected = ["StepMisuse", False] if status == "failed" else [nested, True]
    assert [*run(hf, handler).result, bool(hf.items.get("k"))] == [status, *expected]
