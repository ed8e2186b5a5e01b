"""Chat turns at a steady rate, of which no request may fail, and a record of their writes."""

import asyncio
import collections
import itertools
import time

from client import Client, operation
from harness import require, require_equal
from large.history import ANSWER_BYTES, QUESTION_BYTES
from node import ANSWER_LIMIT_S

CLIENTS = 6
TURNS_PER_S = 35  # Three million a day.
OPEN_SESSIONS = 100  # Of each client.

Write = collections.namedtuple("Write", "acknowledged_s revision session event")


class SteadyTurns:
    def __init__(self, cluster, history):
        self.writes = []  # In the order of their acknowledgment.
        self._run = cluster.run
        self._history = history
        self._progress = collections.Counter()
        self._clients = [
            Client(cluster, f"chat{n}", token=cluster.token, attempt_s=ANSWER_LIMIT_S)
            for n in range(CLIENTS)
        ]
        self._tasks = [self._run.spawn(self._chat(client)) for client in self._clients]

    async def _chat(self, client):
        """Each client is also the worker of its own agent. A tenth of its turns is cold."""
        instance = f"agents/{client.name}/instances/worker"
        epoch = (await client.put(instance, {"ttl_ms": 60000})).json["epoch"]
        poll = {"epoch": epoch, "holding": {}, "take": 1, "wait_ms": 1000}
        sessions = collections.deque(maxlen=OPEN_SESSIONS)
        for number in itertools.count():
            start = time.monotonic()
            if number % 10 == 0:
                sessions.append(client.random.choice(self._history.ids))
            session = client.random.choice(sessions)
            task = {"agent_id": client.name, "session_id": session, "lane": client.name}
            create = operation("POST", "tasks", {"tasks": [{**task, "retention_ms": 60000}]})
            await self._append(client, session, "question", QUESTION_BYTES, create)
            polled = await client.post(f"{instance}/poll", poll, {"Idempotency-Key": None})
            (held,) = polled.json["tasks"]
            await client.get(f"sessions/{session}/events?order=desc&limit=20")
            complete = operation("POST", f"tasks/{held['id']}/complete", {"epoch": held["epoch"]})
            await self._append(client, session, "answer", ANSWER_BYTES, complete)
            self._require_no_failure()
            self._progress[client.name] += 1
            self._run.count("turns")
            self._run.peak("ms for the slowest turn", 1000 * (time.monotonic() - start))
            await asyncio.sleep(start + CLIENTS / TURNS_PER_S - time.monotonic())

    async def _append(self, client, session, kind, size, other_operation):
        event_id = f"{client.name}.{self._progress[client.name]}.{kind}"
        event = {"id": event_id, "type": kind, "data": {"text": self._history.message(size)}}
        append = operation("POST", f"sessions/{session}/events", {"events": [event]})
        response = await client.transact(append, other_operation)
        self.writes.append(Write(time.monotonic(), response.revision, session, event))

    def _require_no_failure(self):
        require(not self._run.counts["requests repeated"], "a request failed: see the history")

    async def finish_current_turns(self):
        before = self._progress.copy()
        while len(self._progress - before) < CLIENTS:
            await asyncio.sleep(0.05)

    def cancel(self):
        self._require_no_failure()
        for task in self._tasks:
            task.cancel()


async def require_writes(client, writes):
    """Each of these writes is in its session exactly once."""
    logs = {}
    for write in writes:
        if write.session not in logs:
            logs[write.session] = await client.list(f"sessions/{write.session}/events")
        found = [row["data"] for row in logs[write.session] if row["id"] == write.event["id"]]
        require_equal(found, [write.event["data"]], f"the write of revision {write.revision}")
