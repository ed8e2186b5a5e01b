"""The Python application of "tools/bench-compare failover".

See application.js and activities.js in clients/typescript/bench/pauses.

usage: pauses.py ENDPOINTS [blocking]
With "blocking", the blocking client makes the calls and reads the stream, each in its own thread.
Workers and locks use the background thread with either client.
"""

import asyncio
import json
import os
import sys
from collections import defaultdict
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AsyncExitStack, contextmanager, suppress
from itertools import pairwise
from time import monotonic
from typing import Any
from unittest.mock import patch

from holdfast_client import AsyncHoldfast, AsyncTask, Draft, Lock, RequestInfo, new_id

INTERVAL_S = 0.02
STEPS = 15
LOCKS = 5
LOCK_TTL_S = 1.5
LONGEST_PAUSE_S = 45
PATIENCE_S = 300
ENDPOINTS = sys.argv[1].split(",")
IS_BLOCKING = sys.argv[2:] == ["blocking"]


def connect_async(endpoints: list[str] = ENDPOINTS, **options: Any) -> AsyncHoldfast:
    with patch("holdfast_client._cluster.pick", return_value=0):  # Start at the first endpoint.
        return AsyncHoldfast(endpoints, **options)


def connect(endpoints: list[str] = ENDPOINTS) -> Any:
    hf = connect_async(endpoints)
    return hf.as_sync() if IS_BLOCKING else hf


async def invoke(method: Callable[..., Any], *values: object, **named: object) -> Any:
    if IS_BLOCKING:
        return await asyncio.to_thread(method, *values, **named)
    return await method(*values, **named)


async def until(condition: Callable[[], bool]) -> None:
    while not condition():
        await asyncio.sleep(INTERVAL_S)


async def make_calls(times: list[float], group: asyncio.TaskGroup) -> None:
    hf = connect()
    key = new_id()
    while True:
        await invoke(hf.items.put, key, 1)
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
        await started[(await invoke(hf.tasks.create, agent_id)).id].wait()
        times.append(monotonic())
        await asyncio.sleep(INTERVAL_S)


async def stream_tokens(times: list[float], group: asyncio.TaskGroup) -> None:
    async def answer(task: AsyncTask) -> None:
        draft = task.draft()
        while True:
            draft.add(len(draft.parts))
            await asyncio.sleep(INTERVAL_S)

    hf = connect()
    session = await invoke(hf.sessions.create)
    group.create_task(connect().worker(session.id, answer).serve())
    await invoke(hf.tasks.create, session.id, session_id=session.id)
    seen = 0
    frames = hf.sessions.follow(session.id)
    while True:
        frame = await invoke(next if IS_BLOCKING else anext, frames)
        if isinstance(frame, Draft) and (end := frame.from_ + len(frame.parts)) > seen:
            assert frame.parts[seen - frame.from_ :] == list(range(seen, end))
            seen = end
            times.append(monotonic())


async def hold_locks(stack: AsyncExitStack, renewals: list[tuple[float, float]]) -> list[Lock]:
    @contextmanager
    def timing(request: RequestInfo) -> Iterator[None]:
        start = monotonic()
        try:
            yield
        finally:
            if request.background:
                renewals.append((start, monotonic()))

    hf, locks = connect_async(around_request=timing), []
    for _ in range(LOCKS):
        locks.append(await stack.enter_async_context(hf.lock(new_id(), ttl_ms=1000 * LOCK_TTL_S)))
        await asyncio.sleep(LOCK_TTL_S / 3 / LOCKS)
    return locks


async def ask(line: str) -> str:
    print(line, flush=True)
    return await asyncio.to_thread(input)


async def measure(group: asyncio.TaskGroup, stack: AsyncExitStack) -> dict[str, float]:
    steps: dict[str, list[float]] = {"calls": [], "tasks": [], "tokens": []}

    def has_progress_after(time: float) -> bool:
        return all(len(times) >= STEPS and times[-STEPS] > time for times in steps.values())

    await ask("loaded")
    for run, times in zip((make_calls, run_tasks, stream_tokens), steps.values(), strict=True):
        group.create_task(run(times, group))
    hf, other = connect(), connect(ENDPOINTS[1:])
    id = (await invoke(hf.tasks.create, "nobody")).id
    waiting = group.create_task(invoke(hf.tasks.wait, id))
    renewals: list[tuple[float, float]] = []
    locks = await hold_locks(stack, renewals)
    await until(lambda: has_progress_after(0))

    failed_at = float(await ask("ready")) / 1000
    pauses: dict[str, float] = {"`tasks.wait()`": LONGEST_PAUSE_S}
    with suppress(TimeoutError):  # The pauses that have not ended count as the longest.
        async with asyncio.timeout(LONGEST_PAUSE_S):
            await invoke(other.tasks.cancel, id)
            await waiting
            pauses["`tasks.wait()`"] = monotonic() - failed_at
            await until(lambda: len(renewals) >= LOCKS and renewals[-LOCKS][1] > failed_at)
            overcome_at = monotonic()
            await until(lambda: has_progress_after(overcome_at))
    spans = {name: list(pairwise([*times, monotonic()])) for name, times in steps.items()}
    for name, pairs in (spans | {"a lock's renewal": renewals}).items():
        pauses[name] = max(end - start for start, end in pairs if end > failed_at)
    figures = {name: 1000 * min(pause, LONGEST_PAUSE_S) for name, pause in pauses.items()}
    return figures | {"lost locks": sum(lock.lost.is_set() for lock in locks)}


async def main() -> None:
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(8))
    async with asyncio.timeout(PATIENCE_S), asyncio.TaskGroup() as group, AsyncExitStack() as stack:
        print(json.dumps(await measure(group, stack)), flush=True)
        os._exit(0)  # Skip cleanup: closing the worker would wait for answer(), which never ends.


if __name__ == "__main__":
    asyncio.run(main())
