"""What the tests of cluster time share: adjustable clocks, and checks of time and schedules."""

import asyncio
import struct
import subprocess
import time
from datetime import UTC, datetime

from client import Client
from cluster import Cluster
from harness import eventually

HOUR, DAY, YEAR = 3600, 86400, 365 * 86400


class Timekeeping:
    """Observes a running cluster. `shift` is true time minus the machine's time, in seconds."""

    def __init__(self, cluster, shift):
        self.cluster, self.shift = cluster, shift
        self.nodes = cluster.nodes
        self.client = Client(cluster, "clocks")

    def now(self, later=0):
        return datetime.fromtimestamp(time.time() + self.shift + later, UTC)

    async def put(self, key, ttl_s):
        await self.client.put(f"items/{key}?ttl_ms={ttl_s * 1000}", 1)

    async def keys(self):
        return [row["key"] for row in await self.client.list("items")]

    async def await_lead(self, lead_s):
        async def has_it():
            views = [await self.cluster.view(node) for node in self.nodes]
            return all(v and abs(v["clock_offset_ms"] / 1000 - lead_s) < 300 for v in views)

        await eventually(has_it, f"cluster time is {lead_s} s ahead", 0.1)

    async def await_warning(self, text):
        async def has_it():
            return text in " ".join((await self.cluster.administer("status")).split())

        await eventually(has_it, f"status warns: {text}", 0.2)

    async def accept(self, date):
        try:
            return await self.cluster.command_line("-e", self.nodes[-1].url, "time", "accept", date)
        except subprocess.CalledProcessError as error:
            return error.stderr

    async def plan(self, count):
        body = {"cron": "0 0 1 1 *", "task": {"agent_id": "yearly"}}
        no_key = {"Idempotency-Key": None}  # Their records would double the size of a fixture.
        for first in range(0, count, 25):
            paths = [f"schedules/y{n}" for n in range(first, first + 25)]
            await asyncio.gather(*(self.client.put(path, body, no_key) for path in paths))
        await self.client.put("schedules/often", {"cron": "@every 1s", "task": {"agent_id": "a"}})

    async def require_schedules_on_time(self):
        async def are_planned():
            rows = {row["id"]: row for row in await self.client.list("schedules")}
            last_at = rows.pop("often")["last_at"]
            years = {row["next_at"][:4] for row in rows.values()}
            return (
                last_at
                and abs((datetime.fromisoformat(last_at) - self.now()).total_seconds()) < 30
                and years == {str(self.now().year + 1)}
            )

        await eventually(are_planned, "the schedules follow the right clocks", 0.5)


class World(Timekeeping):
    """A cluster with a clock of its own for each node."""

    def __init__(self, run, options):
        super().__init__(Cluster(run, options.build, has_tls=False), 0)
        self.run, self.build = run, options.build

    async def start(self, size=3, flags=()):
        self.flags = flags
        self.set_clocks(0)
        await self.cluster.start(self.wrapper, flags, size)
        return self

    def wrapper(self, name):
        library = self.build / "tests/lib/faults/clock_shift.so"
        return [
            "env",
            f"LD_PRELOAD={library}",
            f"HOLDFAST_TEST_CLOCK={self.run.directory}/{name}.s",
        ]

    def set_clocks(self, shift, *names):
        """Without names, true time moves."""
        self.shift = self.shift if names else shift
        for name in names or ("n1", "n2", "n3"):
            path = self.run.directory / f"{name}.s"
            with path.open("r+b" if path.exists() else "wb") as file:
                file.write(struct.pack("qq", shift, 0))

    async def restart(self, shift):
        await asyncio.gather(*(node.stop() for node in self.nodes))
        self.set_clocks(shift)
        await self.cluster.restart(self.wrapper, self.flags)
