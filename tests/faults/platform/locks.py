"""Clients compete for a lock that guards a counter. Some holders stall until they have lost it."""

import asyncio
import dataclasses
import itertools
import math
import time

from client import operation
from harness import eventually, require, require_equal
from tenants import Tenant

TTL_MS = 1000


@dataclasses.dataclass
class Grant:
    token: int
    row: dict  # Its times are the cluster's. The following ones are this process's.
    requested_s: float
    granted_s: float
    released_s: float = math.inf  # When the holder began to release the lock.


class Locks(Tenant):
    namespace = "locks"
    required = ("locks granted exclusively", "stale lock holders fenced", "waits for a lock")

    async def round(self, name):
        owner = self.client(name)
        grants = []
        increments = []  # The fencing token and the new value of each acknowledged one.
        await owner.put(f"items/{name}/counter", 0)
        clients = [self.client(f"{name}-{n}") for n in range(3)]
        await asyncio.gather(*(self._compete(c, name, grants, increments) for c in clients))

        grants.sort(key=lambda grant: grant.token)
        for earlier, later in itertools.pairwise(grants):
            pair = f"{earlier} and {later}"
            require(earlier.token < later.token, f"one fencing token was given twice: {pair}")
            require(earlier.requested_s < later.granted_s, f"fencing tokens went down: {pair}")
            was_released = earlier.released_s < later.granted_s
            had_expired = earlier.row["expires_at"] <= later.row["created_at"]
            require(was_released or had_expired, f"two clients held one lock: {pair}")
        values = [value for _, value in sorted(increments)]
        require_equal(values, list(range(1, len(values) + 1)), f"the increments of {name}")
        counter = (await owner.get(f"items/{name}/counter")).json
        require_equal(counter, len(values), f"the counter {name}")
        self.run.count("locks granted exclusively", len(grants))

    async def _compete(self, client, name, grants, increments):
        lock, counter = f"items/{name}/lock", f"items/{name}/counter"
        for _ in range(3):
            grant = await self._acquire(client, lock)
            grants.append(grant)
            held = {"If-Match": f'"{grant.token}"'}
            value = (await client.get(counter)).json + 1
            stalls = client.random.random() < 0.15
            if stalls:
                await self._stall(client, lock, held["If-Match"])
            else:
                await client.post(f"{lock}?touch", None, held, expect=(204, 404, 412))
                await asyncio.sleep(0.05)
            response = await client.transact(
                operation("CHECK", lock, None, held),
                operation("PUT", counter, value),
                expect=(412,) if stalls else (200, 412),
            )
            if response.status == 200:
                increments.append((grant.token, value))
            self.run.count("stale lock holders fenced", stalls)
            grant.released_s = math.inf if stalls else time.monotonic()
            await client.delete(lock, held, expect=(404, 412) if stalls else (204, 404, 412))

    async def _acquire(self, client, lock):
        async def try_once():
            requested_s = time.monotonic()
            path = f"{lock}?ttl_ms={TTL_MS}"
            response = await client.put(path, client.name, {"If-None-Match": "*"}, (201, 412))
            if response.status == 412:
                self.run.count("waits for a lock")
                return None
            token = int(response.headers["etag"].strip('"'))
            return Grant(token, response.json, requested_s, time.monotonic())

        return await eventually(try_once, f"{client.name} has the lock", interval_s=0.1)

    async def _stall(self, client, lock, etag):
        async def is_lost():
            return (await client.get(lock, expect=(200, 404))).headers.get("etag") != etag

        await eventually(is_lost, f"the lock of {client.name} has expired", interval_s=0.2)
