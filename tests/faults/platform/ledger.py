"""Steady writes with the time of each acknowledgment, to measure pauses, lag and lost writes."""

import asyncio
import itertools
import time

from client import Client
from harness import eventually, require_equal
from steady_turns import Write, require_writes

NAMESPACE = "ledger"
INTERVAL_S = 0.03
SESSION_EVENTS = 200


class Ledger:
    def __init__(self, cluster):
        self.writes = []  # In the order of their acknowledgment.
        self._cluster = cluster
        self._reader = self._client("ledger")
        self._tasks = []

    def _client(self, name):
        return Client(self._cluster, name, NAMESPACE, self._cluster.token)

    async def start(self, nodes):
        """Start one writer for each node. It uses no other."""
        await self._reader.put(f"/v1/namespaces/{NAMESPACE}")
        self._tasks = [self._cluster.run.spawn(self._write(node)) for node in nodes]
        await self.wait_for_writes()

    async def _write(self, node):
        client = self._client(f"ledger-{node.name}")
        for number in itertools.count():
            session = f"{node.name}-{number // SESSION_EVENTS}"
            event = {"id": f"{node.name}.{number}", "type": "entry", "data": number}
            body = {"events": [event], "create": {}}
            path = f"sessions/{session}/events"
            response = await client.request("POST", path, body, expect=(200, 201), node=node)
            self.writes.append(Write(time.monotonic(), response.revision, session, event))
            await asyncio.sleep(INTERVAL_S)

    async def wait_for_writes(self, count=20):
        total = len(self.writes) + count

        async def is_reached():
            return len(self.writes) >= total

        await eventually(is_reached, f"{count} more writes are acknowledged")

    def longest_pause_ms(self, since_s):
        times = [write.acknowledged_s for write in self.writes]
        return 1000 * max(b - a for a, b in itertools.pairwise(times) if b > since_s)

    async def revision_at(self, node):
        return (await self._reader.get("stats?consistency=stale", node=node)).revision

    async def watch_lag(self, node, figure):
        """Record the greatest age of an acknowledged write that `node` does not show."""
        oldest = 0
        while True:
            asked_s = time.monotonic()
            revision = await self.revision_at(node)
            while oldest < len(self.writes) and self.writes[oldest].revision <= revision:
                oldest += 1
            lag_s = asked_s - self.writes[oldest].acknowledged_s if self.writes[oldest:] else 0
            self._cluster.run.peak(figure, 1000 * lag_s)
            await asyncio.sleep(0.05)

    def stop(self):
        for task in self._tasks:
            task.cancel()

    async def require_all(self):
        await require_writes(self._reader, self.writes)
        self._cluster.run.count("acknowledged writes found", len(self.writes))

    async def lost_writes(self, kept_revision):
        """Only the newest writes may be lost, and none up to `kept_revision`."""
        stored = set()
        for session in await self._reader.list("sessions"):
            events = await self._reader.list(f"sessions/{session['id']}/events")
            stored.update(event["id"] for event in events)
        kept = [write for write in self.writes if write.event["id"] in stored]
        lost = [write for write in self.writes if write.event["id"] not in stored]
        newest = max(kept_revision, *(write.revision for write in kept))
        gaps = [write for write in lost if write.revision <= newest]
        require_equal(gaps, [], f"lost writes up to revision {newest}")
        await require_writes(self._reader, kept)
        self._cluster.run.count("acknowledged writes found", len(kept))
        return lost
