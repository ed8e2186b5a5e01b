"""Background work: lanes, joins and schedules."""

import asyncio
import itertools
from datetime import datetime

from harness import eventually, require, require_equal
from tenants import Tenant
from workers import keep_worker

RETRIES = {"max_attempts": 100, "backoff_ms": 1}


class Jobs(Tenant):
    """An activity with two workers, which call `work(job)`."""

    async def prepare(self):
        await super().prepare()
        for n in range(2):
            client = self.client(f"{self.namespace}-worker{n}")
            self.run.spawn(keep_worker(client, "worker", self.work))

    async def work(self, job):
        raise NotImplementedError


class Lanes(Jobs):
    """Each attempt logs its start and its end, so the log shows whether two tasks overlapped."""

    namespace = "lanes"
    required = (
        "tasks of lanes in order",
        "attempts repeated in lanes",
        "workers replaced by name",
        "workers left to expire",
        "zombies fenced",
    )

    async def work(self, job):
        def step(name):
            return job.append(f"{job.id}.{job.epoch}.{name}", [job.id, job.epoch, name])

        if await job.commit(step("start")):
            await asyncio.sleep(job.client.random.uniform(0, 0.1))
            await job.maybe_die(0.12)
            await job.commit(step("end"), job.end("complete"))

    async def round(self, name):
        client = self.client(name)
        ids = [f"{name}.{n}" for n in range(8)]
        await client.put(f"sessions/{name}")
        for batch in (ids[:4], ids[4:]):
            tasks = [{"id": i, "agent_id": "worker", "session_id": name, **RETRIES} for i in batch]
            await client.post("tasks", {"tasks": tasks})
        rows = [await client.wait_for_task(task_id) for task_id in ids]
        steps = [event["data"] for event in await client.list(f"sessions/{name}/events")]

        ends = [step for step in steps if step[2] == "end"]
        require_equal(ends, [[row["id"], row["epoch"], "end"] for row in rows], f"ends in {name}")
        in_order = sorted(steps, key=lambda step: (ids.index(step[0]), step[1], step[2] == "end"))
        require_equal(steps, in_order, f"the order of the steps in {name}")
        self.run.count("tasks of lanes in order", len(ids))
        self.run.count("attempts repeated in lanes", len(steps) - 2 * len(ids))


class Joins(Jobs):
    """A sum waits for its parts, some of which fail once or for good."""

    namespace = "joins"
    required = ("joins after all parts", "failed parts of joins")

    async def work(self, job):
        payload = job.task["payload"]
        if job.task["type"] == "sum":
            parts = await job.client.list(f"tasks?blocks={job.id}&values")
            ended = [part for part in parts if part["status"] in ("succeeded", "failed")]
            require_equal(len(ended), payload, f"parts that had ended when {job.id} started")
            await job.commit(job.end("complete", result=sum(part["result"] or 0 for part in parts)))
            return
        await asyncio.sleep(job.client.random.uniform(0, 0.3))
        await job.maybe_die(0.02)
        if payload % 5 == 0:
            await job.commit(job.end("fail", retry=False))
        elif payload % 5 == 1 and job.task["attempt"] == 1:
            await job.commit(job.end("fail", delay_ms=100))
        else:
            await job.commit(job.end("complete", result=payload))

    async def round(self, name):
        client = self.client(name)
        numbers = [client.random.randrange(1000) for _ in range(client.random.randint(2, 10))]
        common = {"agent_id": "worker", "session_id": name, "lane": None, **RETRIES}
        total = {"id": name, "type": "sum", "payload": len(numbers), **common}
        parts = [{"type": "part", "payload": n, "blocks": name, **common} for n in numbers]
        await client.put(f"sessions/{name}")
        await client.post("tasks", {"tasks": [total, *parts]})
        row = await client.wait_for_task(name)

        require_equal(row["result"], sum(n for n in numbers if n % 5 != 0), f"the sum {name}")
        self.run.count("joins after all parts")
        self.run.count("failed parts of joins", sum(n % 5 == 0 for n in numbers))


class Schedules(Jobs):
    """A schedule fires each second. Each of its times has one task, and one effect."""

    namespace = "schedules"
    required = ("times of schedules run once",)

    async def work(self, job):
        await job.maybe_die(0.05)
        await job.commit(job.append(f"tick.{job.epoch}", job.id), job.end("complete"))

    async def round(self, name):
        client = self.client(name)
        task = {"agent_id": "worker", "session_id": name, "when_busy": "queue", **RETRIES}
        listing = f"tasks?session_id={name}&order=asc"

        async def has_fired():
            await client.put(f"schedules/{name}", {"cron": "@every 1s", "task": task})
            return len(await client.list(listing)) >= 5 or self.run.stopping

        await client.put(f"sessions/{name}")
        await eventually(has_fired, f"the schedule {name} has fired five times", interval_s=0.7)
        await client.delete(f"schedules/{name}")
        ids = [row["id"] for row in await client.list(listing)]
        for task_id in ids:
            await client.wait_for_task(task_id)

        effects = [event["data"] for event in await client.list(f"sessions/{name}/events")]
        require_equal(effects, ids, f"the effects of the schedule {name}")
        times = [datetime.fromisoformat(task_id.partition("@")[2]) for task_id in ids]
        gaps = [(later - earlier).total_seconds() for earlier, later in itertools.pairwise(times)]
        require(all(gap >= 1 for gap in gaps), f"the schedule {name} repeated a time: {ids}")
        self.run.count("times of schedules run once", len(ids))
