"""The Python application of tests/faults/platform/test_pauses, which describes it."""

import asyncio
import json
import logging
import sys
from unittest.mock import patch

from holdfast_client import AsyncHoldfast, Draft, Open

name, *user_token = sys.argv[1:]
steps = {"calls": 0, "tasks": 0, "tokens": 0, "opened": 0}
failures = []
stopping = asyncio.Event()


class Failures(logging.Handler):
    def emit(self, record):
        failures.append(record.getMessage())


def connect(token=None):
    with patch("holdfast_client._cluster.pick", return_value=0):  # It begins at the first endpoint.
        return AsyncHoldfast(token=token)


async def goes_on():
    await asyncio.sleep(0.05)
    return not stopping.is_set()


async def make_calls(hf):
    while await goes_on():
        assert await hf.items.add(f"{name}/calls", 1) == steps["calls"] + 1
        steps["calls"] += 1


async def run_tasks(hf):
    async def handle(task):
        task.effects.items.add(f"{name}/tasks", 1)

    worker = connect().worker(name, handle)
    serving = asyncio.create_task(worker.serve())
    while await goes_on():
        task = await hf.tasks.create(name)
        assert (await hf.tasks.wait(task.id)).status == "succeeded"
        steps["tasks"] += 1
    worker.close()
    await serving


async def write_tokens(hf):
    draft = hf.sessions.draft(f"{name}-answer")
    while await goes_on():
        draft.add(len(draft.parts))
    draft.stop()


async def read_tokens(hf):
    async for frame in hf.sessions.follow(f"{name}-answer"):
        if isinstance(frame, Draft):
            end = frame.from_ + len(frame.parts)
            assert frame.from_ <= steps["tokens"]
            assert frame.parts == list(range(frame.from_, end))
            steps["tokens"] = max(steps["tokens"], end)


async def follow_idle(hf):
    async for frame in hf.sessions.follow(f"{name}-idle"):
        steps["opened"] += isinstance(frame, Open)


def report():
    print(json.dumps({"steps": steps, "failures": failures}), flush=True)


async def main():
    logging.getLogger("holdfast_client").addHandler(Failures())
    logging.getLogger("holdfast_client").setLevel(logging.INFO)
    await connect().sessions.put(f"{name}-answer")
    await connect().sessions.put(f"{name}-idle", user_id="ada")
    async with asyncio.TaskGroup() as group:
        for activity in make_calls, run_tasks, write_tokens:
            group.create_task(activity(connect()))
        streams = [read_tokens(connect()), follow_idle(connect(*user_token))]
        readers = [group.create_task(stream) for stream in streams]
        lines = asyncio.StreamReader()
        loop = asyncio.get_running_loop()
        await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
        while await lines.readline():
            report()
        stopping.set()
        for reader in readers:
            reader.cancel()
    report()


asyncio.run(main())
