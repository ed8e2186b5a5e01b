"""The work of one day. Each day uses new names, and all that it creates expires or is deleted."""

import asyncio
import hashlib
import uuid

from harness import eventually

from .passing import DAY

DAY_MS = DAY * 1000
LEASE_MS = 300_000


async def _chat(client, n, now, holder):
    def ordered_id():
        return str(uuid.UUID(f"{int(now * 1000):012x}7{uuid.uuid4().hex[13:]}"))

    for name in "expired", "rewound", "deleted":
        ids = [ordered_id() if i % 2 else f"e{i}" for i in range(6)]
        events = [{"id": each, "type": "message", "data": each * 8} for each in ids]
        create = {"user_id": f"u{n}", "agent_id": "assistant", "ttl_ms": 7 * DAY_MS}
        body = {"events": events, "state_patch": {"n": n}, "create": create}
        await client.post(f"sessions/{name}{n}/events", body)
    await client.delete(f"sessions/rewound{n}/events?after_seq=3")
    await client.delete(f"sessions/deleted{n}")
    draft = {"from": 0, "parts": ["abandoned"]}
    await client.post(f"sessions/expired{n}/drafts/d", draft, expect=(200, 201, 202, 204))
    await client.post(f"sessions/expired{n}/claim", holder)


async def _run_tasks(client, n, pod, epoch):
    tasks = [
        {"id": f"parent{n}"},
        {"id": f"child{n}", "parent": f"parent{n}"},
        {"id": f"orphan{n}", "parent": f"parent{n}", "delay_ms": 90 * DAY_MS},
        {"id": f"join{n}"},
        {"id": f"part{n}", "blocks": f"join{n}"},
        {"id": f"failing{n}", "lane": f"lane{n}"},
        {"id": f"next{n}", "lane": f"lane{n}"},
        {"id": f"lost{n}", "max_attempts": 1},
    ]
    tasks = [{"agent_id": "assistant", "payload": n, **task} for task in tasks]
    await client.post("tasks", {"tasks": tasks})

    async def handle(task):
        path, fence = f"tasks/{task['id']}", {"epoch": task["epoch"]}
        if task["id"] == f"parent{n}":
            await client.post(f"{path}/steps", {**fence, "name": "first", "value": n})
            wait = {"name": "approval", "timeout_ms": DAY_MS // 2}
            await client.post(f"{path}/suspend", {**fence, **wait})
        elif task["id"] == f"failing{n}":
            error = {"type": f"Error{n}", "message": "refused"}
            await client.post(f"{path}/fail", {**fence, "retry": False, "error": error})
        elif task["id"] != f"lost{n}":
            await client.post(f"{path}/complete", {**fence, "result": n})

    poll = await client.post(f"{pod}/poll", {"epoch": epoch, "holding": {}, "take": 100})
    await asyncio.gather(*map(handle, poll.json["tasks"]))


async def _run_pod(client, n, now):
    pod = f"agents/assistant/instances/pod{n}"
    epoch = (await client.put(pod, {"ttl_ms": LEASE_MS})).json["epoch"]
    await asyncio.gather(
        _chat(client, n, now, {"holder": f"assistant/pod{n}", "holder_epoch": epoch}),
        _run_tasks(client, n, pod, epoch),
        client.put(f"items/cache/{n}?ttl_ms={3 * DAY_MS}", client.random.randbytes(5000).hex()),
    )
    await client.delete(f"{pod}?epoch={epoch}")


async def _replace_tenant(cluster, n):
    client = cluster.client(f"tenant{n}")
    await client.put(f"/v1/namespaces/tenant{n}", {"quotas": {"writes_per_s": 1000}})
    await _run_pod(client, n, cluster.now())
    if n > 0:
        await client.delete(f"/v1/namespaces/tenant{n - 1}")


async def _deploy(client, n):
    secret = hashlib.sha256(f"secret{n}".encode()).hexdigest()
    token = {"rights": ["read"], "sha256": [secret], "ttl_ms": 5 * DAY_MS}
    await client.put(f"/v1/tokens/token{n}", token)
    await client.put(f"agents/version{n}", {})
    schedule = {"cron": "30 2 * * *", "time_zone": "Europe/Berlin"}
    await client.put(f"schedules/nightly{n}", {**schedule, "task": {"agent_id": "assistant"}})
    if n > 0:
        await client.delete(f"schedules/nightly{n - 1}")
        await client.delete(f"agents/version{n - 1}")


async def _trim_endless_session(client, n):
    """Its events have no ids, because those would stay until the session is deleted."""
    body = {"events": [{"type": "message", "data": n}] * 10, "create": {}}
    last = (await client.post("sessions/endless/events", body)).json["last_seq"]
    await client.delete(f"sessions/endless/events?before_seq={last - 5}")


async def _lose_pod(client, n):
    """This takes a real second, because a jump of the clocks does not end a lease."""

    async def has_expired():
        return not await client.list("agents/assistant/instances")

    await client.put(f"agents/assistant/instances/crashed{n}", {"ttl_ms": 1000})
    await eventually(has_expired, "the lease has ended", 0.2)


async def work(cluster, n):
    client = cluster.client()
    await asyncio.gather(
        _run_pod(client, n, cluster.now()),
        _replace_tenant(cluster, n),
        _deploy(client, n),
        _trim_endless_session(client, n),
    )
    if n % 10 == 0:
        await _lose_pod(client, n)
