"""The Python worker of "tools/bench-compare answers". See clients/typescript/bench/answers.

usage: answers.py ENDPOINTS CONCURRENCY
"""

import asyncio
import json
import logging
import sys
import time

from holdfast_client import AsyncHoldfast, AsyncTask

TOKEN_MS = 20

counts = {"connections": 0, "failures": 0}
started_at: dict[str | None, float] = {}


class FailureCounter(logging.Handler):
    def emit(self, record: logging.LogRecord) -> None:
        if counts["failures"] == 0:
            print(f"worker: {record.getMessage()}", file=sys.stderr)
        counts["failures"] += 1


def count_connection(event: str, _arguments: tuple[object, ...]) -> None:
    if event == "socket.connect":
        counts["connections"] += 1


async def answer(task: AsyncTask) -> None:
    started_at[task.session_id] = 1000 * time.monotonic()
    await task.client.sessions.events(task.session_id, order="desc", limit=20).page()
    draft = task.draft()
    began = round(1000 * time.monotonic())
    for due in range(began, began + task.payload * TOKEN_MS, TOKEN_MS):
        await asyncio.sleep(due / 1000 - time.monotonic())
        draft.add(f" {due}")
    text = "".join(draft.parts)
    task.effects.sessions.append(
        task.session_id, [{"id": draft.id, "type": "answer", "data": text}]
    )


async def main(endpoints: str, concurrency: int) -> None:
    logger = logging.getLogger("holdfast_client")
    logger.setLevel(logging.INFO)
    logger.addHandler(FailureCounter())
    sys.addaudithook(count_connection)
    worker = AsyncHoldfast(endpoints.split(",")).worker(
        "assistant", answer, concurrency=concurrency
    )
    serving = asyncio.create_task(worker.serve())
    await asyncio.to_thread(sys.stdin.read)
    print(json.dumps({**counts, "started_at": started_at}))
    worker.close()
    await serving


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1], int(sys.argv[2])))
