"""The requests that fill a fixture, and the reads whose responses it records."""

import asyncio

from fixtures import create_once
from harness import eventually, require_equal

HOUR_MS = 3_600_000
LONG_MS = 10**9
LEASE_MS = 300_000
# The feature levels that introduced what the sample uses.
TASKS, STEPS, CHILDREN, SUSPECTS = 2, 4, 5, 8


class Writer:
    """Sends requests that must succeed. They have an idempotency key only if they name one."""

    def __init__(self, client):
        self.client = client

    async def __call__(self, method, path, body=None, headers=None):
        headers = {"Idempotency-Key": None, **(headers or {})}
        response = await self.client.request(method, path, body, headers, expect=range(200, 300))
        return response.json if response.body else None


class Worker:
    """An instance that has taken all due tasks of an agent. `held` has their epochs."""

    @classmethod
    async def start(cls, write, agent, ttl_ms=LEASE_MS):
        self, path = cls(), f"agents/{agent}/instances/one"
        epoch = (await write("PUT", path, {"ttl_ms": ttl_ms}))["epoch"]
        given = await write("POST", f"{path}/poll", {"epoch": epoch, "holding": {}, "take": 32})
        self.write = write
        self.held = {task["id"]: task["epoch"] for task in given["tasks"]}
        return self

    async def post(self, task, action, **fields):
        await self.write("POST", f"tasks/{task}/{action}", {"epoch": self.held[task], **fields})


async def write_items(write, level):
    for i in range(6):
        ttl = f"?ttl_ms={LONG_MS}" if i % 2 else ""
        await write("PUT", f"items/note/{i}{ttl}", {"i": i, "text": "é" * i})
    # Level 1 normalizes the digits in a merge, and later levels keep them.
    await write("PUT", "items/number", b'{"a":1.50,"b":1e2}')
    merge = {"Content-Type": "application/merge-patch+json"}
    await write("PATCH", "items/number", b'{"c":2.50}', merge)
    await write("PUT", "items/keyed", 1, {"Idempotency-Key": "cd" * 32})
    if level >= TASKS:
        await write("POST", "items/count?add=41")


async def write_sessions(write):
    """From level 3, ids that are UUIDs are packed, and long events are compressed."""
    for i in range(4):
        events = [
            {
                "id": f"01900000-0000-7000-8000-{k:012}" if i % 2 else f"e{k}",
                "type": "message",
                "data": {"k": k, "text": "word " * 120 if k == 2 else ""},
            }
            for k in range(4)
        ]
        session = {"agent_id": "a", "user_id": f"u{i % 3}", "state": {"n": i}}
        await write("POST", f"sessions/s{i}/events", {"create": session, "events": events})
    for i in range(3):
        await write("POST", "sessions/s3/events", {"events": [{"type": "message", "data": i}]})
    await write("DELETE", "sessions/s1")
    await create_once(write.client)


async def create(write, agent, *tasks):
    await write("POST", "tasks", {"tasks": [{"agent_id": agent, **task} for task in tasks]})


async def write_steps(write, worker):
    """One signal arrives during its wait, one before it, and one not at all."""
    for task in ("running", "asleep", "woken", "early"):
        await worker.post(task, "steps", name="search", value={"hits": ["é"]})
    await worker.post("woken", "steps", name="call", error={"type": "E", "message": "no"})
    for task in ("asleep", "woken"):
        await worker.post(task, "suspend", name="approval", timeout_ms=LONG_MS)
    for task in ("woken", "early"):
        await write("POST", f"tasks/{task}/signal", {"name": "approval", "value": [0.5, None]})


async def write_family(write, worker):
    """The parent waits for one child, which has a child itself. Another child has succeeded."""
    await create(write, "idle", {"id": "child", "parent": "parent"})
    await create(write, "idle", {"id": "grandchild", "parent": "child"})
    await create(write, "idle", {"id": "sibling", "parent": "parent", "retention_ms": 0})
    await write("POST", "tasks/sibling/complete", {"epoch": 0, "result": "done"})
    await worker.post("parent", "suspend", name="all", timeout_ms=LONG_MS, children=True)


async def write_tasks(write, level):
    """Leave a task in each state."""
    names = ("running", "won", "failed", "asleep", "woken", "early", "parent")
    await create(
        write,
        "w",
        {"id": "sum", "delay_ms": LONG_MS},
        {"id": "part", "blocks": "sum"},
        {"id": "part2", "blocks": "sum", "retention_ms": 0},
        *({"id": name, "type": "t", "payload": {"name": name}} for name in names),
        {"id": "again", "backoff_ms": 2 * HOUR_MS},
        {"id": "brief", "session_id": "s3", "retention_ms": 0},
        {"id": "lane1", "lane": "l"},
        {"id": "lane2", "lane": "l"},
        {"id": "begun", "lane": "m"},
    )
    worker = await Worker.start(write, "w")
    await worker.post("running", "progress", progress={"at": 3})
    await worker.post("won", "complete", result=[1])
    await worker.post("brief", "complete")
    await worker.post("part2", "complete")
    await worker.post("again", "fail", error={"type": "E", "message": "later"})
    for name in ("failed", "part", "lane1"):
        await worker.post(name, "fail", retry=False, error={"type": "E", "message": "no"})
    for name in ("part", "lane1"):
        await write("POST", f"tasks/{name}/retry")
    await worker.post("begun", "release", delay_ms=LONG_MS)
    replaces = {"when_busy": "replace"}
    await create(write, "w", {"id": "after", "lane": "m", "delay_ms": LONG_MS, **replaces})
    await create(write, "idle", {"id": "old", "lane": "n", "user_id": "u0", "payload": 1})
    new = {"id": "new", "lane": "n", "user_id": "u1", "payload": 2, "max_attempts": 9}
    await create(write, "idle", {**new, **replaces})
    if level >= STEPS:
        await write_steps(write, worker)
    if level >= CHILDREN:
        await write_family(write, worker)
    await write("PUT", "agents/idle", {"pause_ms": HOUR_MS})
    await write("PUT", "agents/idle", {"max_running": 3})


async def lose_worker(write):
    """The leader ends the lease of a worker that holds a task."""

    async def is_queued_again():
        return (await write("GET", "tasks/orphan"))["status"] == "queued"

    await create(write, "lost", {"id": "orphan", "backoff_ms": HOUR_MS})
    await Worker.start(write, "lost", ttl_ms=2000)
    await eventually(is_queued_again, "the lost worker's lease has ended")


async def write_suspects(write):
    """Two tasks lose their workers in all attempts. A third worker gets only one of them."""
    task = {"max_attempts": 2, "backoff_ms": 1}
    await create(write, "fatal", {"id": "suspect1", **task}, {"id": "suspect2", **task})
    for _ in range(3):  # Each registration ends the previous one.
        await write("PUT", "agents/fatal/instances/one", {"ttl_ms": LEASE_MS})
        await asyncio.sleep(0.1)
        worker = await Worker.start(write, "fatal")
    require_equal(len(worker.held), 1, "the number of suspects that a worker holds")


async def write_kept_effects(write):
    """A retry leaves a task that has committed its effects after its cancellation."""
    await create(write, "paying", {"id": "paid"})
    worker = await Worker.start(write, "paying")
    await write("POST", "tasks/paid/cancel")
    await worker.post("paid", "fail", error={"type": "effects-kept", "message": "committed"})
    require_equal((await write("POST", "tasks/paid/retry"))["status"], "cancelled", "its status")


async def run_schedule_in_session(write):
    """Its run is in the session's lane, and a later task does not replace it."""

    async def has_run():
        return (await write("GET", "schedules/remind"))["last_at"]

    task = {"agent_id": "idle", "session_id": "s0"}
    schedule = {"cron": "@every 1s", "task": task}
    await write("PUT", "schedules/remind", schedule)
    await eventually(has_run, "the schedule has run")
    await write("PUT", "schedules/remind", {**schedule, "paused": True})
    await create(write, "idle", {**task, "id": "question", "when_busy": "replace"})


async def wait_for_maintenance(client):
    async def is_removed():
        return (await client.get("tasks/brief", expect=(200, 404, 410))).status != 200

    await eventually(is_removed, "the task without retention is removed")


async def write_schedules(write):
    leap = {"cron": "0 9 29 2 *", "time_zone": "Europe/Berlin", "task": {"agent_id": "idle"}}
    await write("PUT", "schedules/leap", {**leap, "paused": True})
    await write("PUT", "schedules/leap", leap)
    # Only releases up to 0.8.0 accept a number without a unit.
    unitless = {"cron": "@every 100h30", "task": {"agent_id": "idle"}}
    await write.client.put("schedules/unitless", unitless, expect=(201, 400))


async def fill(client, level):
    """Write what a cluster at this feature level can store."""
    write = Writer(client)
    await write("PUT", "/v1/namespaces/shop", {"metadata": {"plan": "small"}})
    await write_items(write, level)
    await write_sessions(write)
    if level >= TASKS:
        await write("PATCH", "/v1/namespaces/shop", {"quotas": {"max_tasks": 10}})
        await write("PUT", "/v1/tokens/web", {"rights": ["read:default"], "sha256": ["ab" * 32]})
        await write("DELETE", "users/u2")
        await write_tasks(write, level)
        await write_schedules(write)
        await lose_worker(write)
        await wait_for_maintenance(client)
    if level >= SUSPECTS:
        await write_suspects(write)
        await write_kept_effects(write)
        await run_schedule_in_session(write)


async def read(client, level):
    """The responses to reads of the whole sample, by path."""
    paths = ["/v1/namespaces", "items?values", "sessions", "sessions?user_id=u0"]
    paths += ["sessions?sort=updated"]
    if level >= TASKS:
        paths += ["/v1/tokens", "tasks?values", "tasks?status=queued", "schedules"]
    if level >= STEPS:
        paths += [f"tasks/{task}/steps?values" for task in ("running", "asleep", "woken", "early")]
    if level >= CHILDREN:
        paths += ["tasks?parent=parent"]
    for session in (await client.get("sessions")).json["items"]:
        paths += [f"sessions/{session['id']}", f"sessions/{session['id']}/events"]
    return {path: (await client.get(path)).json for path in paths}
