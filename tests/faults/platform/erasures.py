"""A user is erased. No node may show that user's data afterwards, and a neighbour loses nothing."""

import asyncio

from client import operation
from harness import eventually, require_equal
from tenants import Tenant

OWNED = {"sessions": 3, "items": 20, "tasks": 5, "schedules": 1}


def _paths(user):
    return [f"{kind}/{user}.{n}" for kind, count in OWNED.items() for n in range(count)]


def _creation(path, user):
    kind, _, name = path.partition("/")
    task = {"agent_id": "nobody", "user_id": user}
    if kind == "sessions":
        body = {"create": {"user_id": user}, "events": [{"type": "secret", "data": user}]}
        return operation("POST", f"{path}/events", body)
    if kind == "items":
        return operation("PUT", f"{path}?user_id={user}", user)
    if kind == "tasks":
        return operation("POST", "tasks", {"tasks": [{"id": name, **task}]})
    return operation("PUT", path, {"cron": "@yearly", "paused": True, "task": task})


class Erasures(Tenant):
    namespace = "erasures"
    required = ("users erased",)

    async def round(self, name):
        client = self.client(name)
        user, neighbour = name, f"{name}x"  # One id is a prefix of the other.
        for owner in (user, neighbour):
            creations = [_creation(path, owner) for path in _paths(owner)]
            await client.transact(*creations[:-1])
            await client.put(creations[-1]["path"], creations[-1]["body"])

        await self._erase(client, user)
        for path in _paths(neighbour):
            await client.get(path)
        await self._erase(client, neighbour)
        await asyncio.sleep(1)

    async def _erase(self, client, user):
        erasure = (await client.delete(f"users/{user}")).headers["location"]

        async def purged():
            response = await client.get(erasure)
            return response.json["purged_at"] and response

        response = await eventually(purged, f"{user} is erased", interval_s=0.2)
        require_equal(response.json["deleted"], OWNED, f"what was erased of {user}")
        for path in _paths(user):
            await client.get(path, expect=(404, 410))
        self.run.count("users erased")

    async def verify(self):
        reader = self.client("erasures-reader")
        for node in self.cluster.nodes:
            for kind in OWNED:
                require_equal(await reader.list(kind, node), [], f"erased {kind} on {node.name}")
