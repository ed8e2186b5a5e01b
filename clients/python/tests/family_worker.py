"""The Python handler of clients/typescript/test/families.test.js."""

import asyncio
import logging
import time
from contextlib import suppress
from functools import partial

from holdfast_client import AsyncHoldfast, Fail

hf = AsyncHoldfast()


def note(task, effects, type, **data):
    event = {"type": type, "data": {"path": task.payload["path"], **data}}
    effects.sessions.append(task.payload["log"], [event], create={})


async def note_outcomes(task, outcomes, step):
    for each in outcomes:
        row = await hf.tasks.get(each.id)
        has_kept = any(one.error and one.error.type == "effects-kept" for one in row.attempts)
        seen = {"status": each.status, "row": row.status, "has_kept": has_kept}
        note(task, step.effects, "outcome", path=row.payload["path"], **seen)


async def sleep_through_stops(seconds):
    end = time.monotonic() + seconds
    while (rest := end - time.monotonic()) > 0:
        with suppress(asyncio.CancelledError):
            await asyncio.sleep(rest)


async def handle(task):
    kind, seconds = task.payload["kind"], task.payload["ms"] / 1000

    async def work(step):
        await sleep_through_stops(seconds)
        note(task, step.effects, "step")

    for index, call in enumerate(task.payload["calls"]):
        outcomes = await task.children(f"call/{index}", **call)
        await task.step(f"seen/{index}", partial(note_outcomes, task, outcomes))
    if kind == "step":
        await task.step("work", work)
    else:
        await (asyncio.sleep if kind == "throws" else sleep_through_stops)(seconds)
    if kind == "fails":
        raise Fail("declined", retry=False)
    if task.parent:
        note(task, task.effects, "effect")


logging.disable(logging.WARNING)
asyncio.run(hf.worker("python", handle, concurrency=200, ttl_ms=1000).serve())
