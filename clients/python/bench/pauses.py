"""The Python application of "tools/bench-compare failover".

See clients/typescript/bench/pauses/application.js.

usage: pauses.py ENDPOINTS
"""

import asyncio
import os
import signal
import sys
from collections import defaultdict
from itertools import pairwise
from time import monotonic
from unittest.mock import patch

from holdfast_client import AsyncHoldfast, AsyncTask, Draft, new_id

INTERVAL_S = 0.02
STEPS = 20
PATIENCE_S = 300


def connect() -> AsyncHoldfast:
    with patch("holdfast_client._cluster.pick", return_value=0):  # Start at the first endpoint.
        return AsyncHoldfast(sys.argv[1].split(","))


async def make_calls(times: list[float]) -> None:
    hf = connect()
    key = new_id()
    while True:
        await hf.items.put(key, 1)
        times.append(monotonic())
        await asyncio.sleep(INTERVAL_S)


async def run_tasks(times: list[float], group: asyncio.TaskGroup) -> None:
    started: dict[str, asyncio.Event] = defaultdict(asyncio.Event)

    async def handle(task: AsyncTask) -> None:
        started[task.id].set()

    hf = connect()
    agent_id = new_id()
    group.create_task(connect().worker(agent_id, handle, concurrency=8).serve())
    while True:
        await started[(await hf.tasks.create(agent_id)).id].wait()
        times.append(monotonic())
        await asyncio.sleep(INTERVAL_S)


async def stream_tokens(times: list[float], group: asyncio.TaskGroup) -> None:
    async def answer(task: AsyncTask) -> None:
        draft = task.draft()
        while True:
            draft.add(len(draft.parts))
            await asyncio.sleep(INTERVAL_S)

    hf = connect()
    session = await hf.sessions.create()
    group.create_task(connect().worker(session.id, answer).serve())
    await hf.tasks.create(session.id, session_id=session.id)
    seen = 0
    async for frame in hf.sessions.follow(session.id, heartbeat_ms=1000):
        if isinstance(frame, Draft) and (end := frame.from_ + len(frame.parts)) > seen:
            assert frame.parts[seen - frame.from_ :] == list(range(seen, end))
            seen = end
            times.append(monotonic())


async def progress_after(time: float, activities: list[list[float]]) -> None:
    while not all(len(times) >= STEPS and times[-STEPS] > time for times in activities):
        await asyncio.sleep(INTERVAL_S)


async def main() -> None:
    activities: list[list[float]] = [[], [], []]
    calls, tasks, tokens = activities
    failed = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGUSR2, failed.set)
    async with asyncio.timeout(PATIENCE_S), asyncio.TaskGroup() as group:
        group.create_task(make_calls(calls))
        group.create_task(run_tasks(tasks, group))
        group.create_task(stream_tokens(tokens, group))
        await progress_after(0, activities)
        for times in activities:
            del times[:-1]
        print("ready", flush=True)
        await failed.wait()
        await progress_after(monotonic(), activities)
        pauses = (max(end - start for start, end in pairwise(times)) for times in activities)
        print(*(round(1000 * pause) for pause in pauses), flush=True)
        os._exit(0)  # Skip cleanup: closing the worker would wait for answer(), which never ends.


if __name__ == "__main__":
    asyncio.run(main())
