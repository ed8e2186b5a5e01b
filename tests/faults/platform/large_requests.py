"""The largest request of each kind that docs/api.md allows, alone and many at a time."""

import asyncio
import contextlib
import json

from client import Client, operation
from connection import encode_request
from harness import PATIENCE_S, require, require_equal

KIB = 1 << 10
MIB = 1 << 20
BODY_BYTES = 4 * MIB
ITEMS = 24  # Of 4 MiB each: all that one transaction may write.
CROWD = 24


def _text(size):
    """A string whose JSON has this size."""
    return "x" * (size - 2)


def _wide_object(size, value):
    """JSON with as many members as fit into `size` bytes: the most expensive kind to parse."""
    count = (size - 1) // len(f'"00000":{value},')
    return ("{" + ",".join(f'"{n:05x}":{value}' for n in range(count)) + "}").encode()


async def _write_items(client):
    wide = _wide_object(BODY_BYTES - 64, 0)
    for n in range(ITEMS):
        await client.put(f"items/wide/{n}", wide)
    await client.put("items/bytes", bytes(BODY_BYTES), {"Content-Type": "application/octet-stream"})
    patch = _wide_object(BODY_BYTES - 64, 1)
    await client.request("PATCH", "items/wide/0", patch, expect=(200,))
    require((await client.get("items/wide/0")).body == patch, "the large patch gave another value")


async def _transact(client):
    for turn in range(3):  # The next one comes while the last one is flushed.
        patches = [operation("PATCH", f"items/wide/{n}", {"turn": turn}) for n in range(ITEMS)]
        await client.transact(*patches)
    value = _text(BODY_BYTES // 256 - 64)
    await client.transact(*(operation("PUT", f"items/many/{n}", value) for n in range(256)))


async def _write_sessions_and_tasks(client):
    await client.put("sessions/large", {"state": json.loads(_wide_object(256 * KIB, 0))})
    for count, size in ((256, 16 * KIB - 64), (15, 256 * KIB)):
        events = [{"type": "t", "data": _text(size)}] * count
        await client.post("sessions/large/events", {"events": events})
        tasks = [{"agent_id": "nobody", "payload": _text(size)}] * count
        await client.post("tasks", {"tasks": tasks})
    await client.post("sessions/large/drafts/d", {"from": 0, "parts": [_text(255 * KIB)]})
    require_equal(len(await client.list("sessions/large/events")), 256 + 15, "the large events")


async def _send_refused_bodies(client):
    arrays = b"[" + b"[]," * (BODY_BYTES // 3 - 100) + b"[]]"
    for path, member in (
        ("transactions", b"ops"),
        ("tasks", b"tasks"),
        ("sessions/large/events", b"events"),
        ("items", b"keys"),
        ("sessions", b"metadata"),
        ("sessions", b"unknown"),
    ):
        await client.post(path, b'{"%s":%s}' % (member, arrays), expect=(400, 413))


async def _read(client):
    keys = ["bytes", *(f"wide/{n}" for n in range(ITEMS))]
    answer = await client.post("items", {"keys": keys}, {"Idempotency-Key": None})
    require(len(answer.body) > 12 * MIB, f"a read of many items has {len(answer.body)} bytes")
    await client.transact(*(operation("GET", f"items/wide/{n}") for n in range(3)))
    await client.get("/v1/snapshot")


async def _crowd(cluster, client):
    """Many clients upload at once, and many others ask for large answers and do not read them."""
    node = cluster.nodes[0]
    headers = {"Authorization": f"Bearer {cluster.token}"}
    keys = {"keys": [f"wide/{n}" for n in range(ITEMS)]}
    request = encode_request("POST", "/v1/namespaces/default/items", headers, keys)
    body = json.dumps(_text(BODY_BYTES)).encode()
    with contextlib.ExitStack() as stack:
        statuses = set()
        for _ in range(CROWD):
            connection = stack.enter_context(contextlib.closing(await node.connect()))
            statuses.add((await asyncio.wait_for(connection.send(request), PATIENCE_S)).status)
        require_equal(statuses, {200, 503}, "the statuses of large reads that nobody takes")
        await asyncio.gather(*(client.put("items/crowd", body) for _ in range(CROWD)))


async def send_all(cluster):
    client = Client(cluster, "large", token=cluster.token, attempt_s=PATIENCE_S)
    for step in (_write_items, _transact, _write_sessions_and_tasks, _send_refused_bodies, _read):
        await step(client)
    await _crowd(cluster, client)
    await _transact(client)


async def verify(cluster):
    client = Client(cluster, "large-reader", token=cluster.token, attempt_s=PATIENCE_S)
    for node in cluster.nodes:
        item = await client.get(f"items/wide/{ITEMS - 1}", node=node)
        require(item.body.endswith(b'"turn":2}'), f"{node.name} lacks the last large transaction")
    deleted = 0
    while deleted < ITEMS:
        deleted += (await client.delete("items?prefix=wide/")).json["deleted"]
