"""Workers as in docs/workers.md. Some die in the middle of a task and return as zombies."""

import asyncio
import itertools

from client import operation
from harness import eventually, require

LEASE_MS = 1500
SLOTS = 4


class Job:
    """One attempt at a task."""

    def __init__(self, process, task):
        self.client = process.client
        self.task = task
        self.id = task["id"]
        self.epoch = task["epoch"]
        self.fence = {"Task-Epoch": f"{self.id}={self.epoch}"}
        self._process = process

    def append(self, event_id, data):
        """The operation that appends an event to the task's session, unless the job is fenced."""
        body = {"events": [{"id": event_id, "type": "work", "data": data}]}
        return operation("POST", f"sessions/{self.task['session_id']}/events", body, self.fence)

    def end(self, verb, **fields):
        """The operation that completes or fails the task."""
        return operation("POST", f"tasks/{self.id}/{verb}", {"epoch": self.epoch, **fields})

    async def commit(self, *operations):
        """Execute a transaction. Return False if another worker has the task by now."""
        response = await self.client.transact(*operations, expect=(200, 409))
        require(response.problem in (None, "fenced"), f"task {self.id}: got {response}")
        return response.status == 200

    async def maybe_die(self, probability):
        """With this probability the whole process stops here, and this call does not return."""
        if self.client.random.random() < probability:
            self._process.die(self)
            await asyncio.Future()


class Process:
    """One registration of an instance."""

    def __init__(self, client, path, work):
        self.client = client
        self.path = path
        self.epoch = None
        self._work = work
        self._jobs = {}  # By task id: the job, and the asyncio task that runs it.
        self._fatal_job = asyncio.get_running_loop().create_future()

    async def register(self):
        self.epoch = (await self.client.put(self.path, {"ttl_ms": LEASE_MS})).json["epoch"]

    async def poll(self, holding, take, expect):
        body = {"epoch": self.epoch, "holding": holding, "take": take, "wait_ms": 400}
        headers = {"Idempotency-Key": None}
        return await self.client.post(f"{self.path}/poll", body, headers, expect=expect)

    async def live(self):
        """Work until the process dies, and return the job in which it died."""
        polling = self.client.run.spawn(self._poll_forever())
        try:
            return await self._fatal_job
        finally:
            polling.cancel()
            for _, running in self._jobs.values():
                running.cancel()

    def die(self, job):
        if not self._fatal_job.done():
            self._fatal_job.set_result(job)

    async def _poll_forever(self):
        while True:
            self._jobs = {id_: pair for id_, pair in self._jobs.items() if not pair[1].done()}
            holding = {id_: job.epoch for id_, (job, _) in self._jobs.items()}
            response = await self.poll(holding, max(SLOTS - len(holding), 0), expect=(200, 404))
            if response.status == 404:
                await self.register()
                continue
            for task_id in response.json["stop"]:
                self._jobs.pop(task_id)[1].cancel()
            for task in response.json["tasks"]:
                require(task["id"] not in self._jobs, f"{self.path} got a task twice: {task}")
                job = Job(self, task)
                self._jobs[job.id] = job, self.client.run.spawn(self._work(job))


async def _return_as_zombie(process, job, is_replaced):
    """Once the task has moved on, everything that the dead process sends must be refused."""
    client = process.client

    async def has_moved_on():
        row = (await client.get(f"tasks/{job.id}")).json
        return row["epoch"] != job.epoch

    await eventually(has_moved_on, f"another worker has the task {job.id}", interval_s=0.2)
    session = f"sessions/{job.task['session_id']}"
    event = {"events": [{"id": f"zombie-{job.epoch}", "type": "work", "data": None}]}
    writes = [
        (f"{session}/events", event, job.fence),
        (f"{session}/drafts/zombie-{job.epoch}", {"from": 0, "parts": ["zombie"]}, job.fence),
        (f"tasks/{job.id}/complete", {"epoch": job.epoch, "result": "zombie"}, None),
    ]
    for path, body, headers in writes:
        response = await client.post(path, body, headers, expect=(409,))
        require(response.problem == "fenced", f"a zombie sent {path}, and got {response}")
    holding = {job.id: job.epoch}
    response = await process.poll(holding, 0, expect=(409, 404) if is_replaced else (200, 404))
    if response.status == 200:
        require(response.json["stop"] == {job.id: "gone"}, f"a zombie polled, and got {response}")
    client.run.count("zombies fenced")


async def keep_worker(client, agent, work):
    """Run `work(job)` for the tasks of an agent, and restart the worker whenever it dies.

    A successor either takes the name of the dead process, which frees its tasks at once, or a new
    name, so that the lease of the dead process has to expire.
    """
    paths = (f"agents/{agent}/instances/{client.name}-{n}" for n in itertools.count())
    process = Process(client, next(paths), work)
    await process.register()
    while True:
        job = await process.live()
        client.run.record(f"{client.name} dies in {job.id}={job.epoch}")
        is_replaced = client.random.random() < 0.5
        dead, process = process, Process(client, process.path if is_replaced else next(paths), work)
        await process.register()
        client.run.count("workers replaced by name" if is_replaced else "workers left to expire")
        client.run.spawn(_return_as_zombie(dead, job, is_replaced))
