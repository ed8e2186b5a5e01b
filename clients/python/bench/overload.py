"""The Python worker of "tools/bench-compare overload". See clients/typescript/bench/overload.

usage: overload.py NUMBER FIRST_ENDPOINT
"""

import asyncio
import json
import logging
import re
import sys
from unittest.mock import patch

from holdfast_client import AsyncHoldfast, AsyncTask

CONCURRENCY = 128
LOCK_TTL_MS = 15_000

counts = {"connections": 0, "timeouts": 0}
started: list[AsyncTask] = []
model_calls: list[str] = []


class TimeoutCounter(logging.Handler):
    def emit(self, record: logging.LogRecord) -> None:
        if re.search("no response in time|nothing has arrived", record.getMessage()):
            counts["timeouts"] += 1


def count_connection(event: str, _arguments: tuple[object, ...]) -> None:
    if event == "socket.connect":
        counts["connections"] += 1


def was_lost(task: AsyncTask) -> bool:
    return task.stop_reason == "lost" or task.attempt > 1


async def answer(task: AsyncTask) -> None:
    started.append(task)
    await task.client.sessions.events(task.session_id, order="desc", limit=20).page()
    model_calls.append(task.id)
    draft = task.draft()
    for word in "one ", "two ", "three":
        if task.payload > 0:
            await asyncio.sleep(task.payload / 1000)
        draft.add(word)
    text = "".join(draft.parts)
    task.effects.sessions.append(
        task.session_id, [{"id": draft.id, "type": "answer", "data": text}]
    )


async def main(number: int, first_endpoint: int) -> None:
    logger = logging.getLogger("holdfast_client")
    logger.setLevel(logging.INFO)
    logger.addHandler(TimeoutCounter())
    sys.addaudithook(count_connection)
    with patch("holdfast_client._cluster.pick", return_value=first_endpoint):
        hf = AsyncHoldfast()
    worker = hf.worker("assistant", answer, concurrency=CONCURRENCY)
    serving = asyncio.create_task(worker.serve())
    async with hf.lock(f"locks/{number}", ttl_ms=LOCK_TTL_MS) as lock:
        print(json.dumps("ready"), flush=True)
        await asyncio.to_thread(sys.stdin.read)
        outcome = {
            "locks_lost": int(lock.lost.is_set()),
            "tasks_lost": [task.id for task in started if was_lost(task)],
            "model_calls": model_calls,
        }
        print(json.dumps({**counts, **outcome}), flush=True)
    worker.close()
    await serving


if __name__ == "__main__":
    asyncio.run(main(int(sys.argv[1]), int(sys.argv[2])))
