"""Clients of all nodes fill a new namespace until its quotas refuse them."""

import asyncio
import itertools

from client import Client, operation
from harness import eventually, require, require_equal
from tenants import Tenant

MAX_TASKS = 10
ITEM_BYTES = 1000
MAX_ITEMS = 20
MAX_BYTES = MAX_ITEMS * ITEM_BYTES + ITEM_BYTES // 2  # The rest is for keys and tasks.


class Quotas(Tenant):
    namespace = "quotas"
    required = ("refusals by max_tasks", "refusals by max_bytes", "refusals by writes_per_s")

    async def round(self, name):
        namespace = f"/v1/namespaces/{name}"
        token = self.cluster.token
        clients = [Client(self.cluster, f"{name}-{n}", name, token) for n in range(3)]
        reader = clients[0]
        await self.admin.put(
            namespace, {"quotas": {"max_tasks": MAX_TASKS, "max_bytes": MAX_BYTES}}
        )

        def create_task(client, key):
            body = {"tasks": [{"id": key, "agent_id": "nobody"}]}
            return client.post("tasks", body, expect=(201, 507))

        def put_item(client, key):
            return client.put(f"items/{key}", "x" * (ITEM_BYTES - 2), expect=(201, 507))

        tasks = await self._fill(clients, create_task, "max_tasks", MAX_TASKS)
        items = await self._fill(clients, put_item, "max_bytes", MAX_ITEMS)
        require_equal(sorted(row["id"] for row in await reader.list("tasks")), tasks, "the tasks")
        require_equal([row["key"] for row in await reader.list("items")], items, "the items")
        stats = (await reader.get("stats")).json
        require(stats["bytes"] <= MAX_BYTES, f"{name} exceeds max_bytes: {stats}")
        require_equal((stats["items"], stats["tasks"]["queued"]), (MAX_ITEMS, MAX_TASKS), name)

        await self.admin.put(namespace, {"quotas": {"writes_per_s": 1}})
        await eventually(lambda: self._is_rate_limited(reader), f"{name} is rate-limited")
        self.run.count("refusals by writes_per_s")
        await self.admin.delete(namespace)
        await asyncio.sleep(1)

    async def _fill(self, clients, write, quota, capacity):
        """Write until each client is refused. Return the keys that were accepted, in order."""
        accepted = []

        async def fill(number, client):
            for n in itertools.count():
                key = f"{number}.{n}"
                response = await write(client, key)
                if response.status == 507:
                    require_equal(response.json.get("quota"), quota, f"the refusal {response}")
                    self.run.count(f"refusals by {quota}")
                    return
                accepted.append(key)
                require(len(accepted) <= capacity, f"{client.name} was let past {quota}")

        await asyncio.gather(*itertools.starmap(fill, enumerate(clients)))
        require_equal(len(accepted), capacity, f"writes that {quota} accepted")
        return sorted(accepted)

    async def _is_rate_limited(self, client):
        burst = [operation("PUT", f"items/burst{n}", n) for n in range(20)]
        return (await client.transact(*burst, expect=(200, 429))).status == 429
