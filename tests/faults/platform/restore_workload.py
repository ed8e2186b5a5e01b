"""Random writes, transfers, erasures and revocations, which it records in a restore_model.Model."""

import asyncio
import hashlib
import itertools

from client import Client
from harness import eventually, require_equal
from restore_model import Erasure, Namespace, TokenWrite, Transfer, item_key_of

USERS = [f"user{n}" for n in range(24)]
TOKENS = [f"token{n}" for n in range(8)]
TENANT = "shop"  # Unlike "default", this namespace can be deleted.


class Workload:
    def __init__(self, cluster, model):
        self.run, self.model = cluster.run, model
        self.client = Client(cluster, "workload", attempt_s=None)
        self.random = self.client.random
        self._ids = itertools.count()
        self._erasures = []  # The arguments of earlier requests, for retries.
        self._deletions = []

    async def act(self, n):
        weights = {
            self.write: 9,
            self.transfer: 5,
            self.erase: 2,
            self.retry_erasure: 2,
            self.write_token: 1,
            self.delete_token: 1.5,
            self.retry_token_deletion: 3,
            self.toggle_tenant: 0.4 if TENANT in self.model.state.namespaces else 10,
        }
        for action in self.random.choices(list(weights), list(weights.values()), k=n):
            await action()

    def _some_namespace(self):
        name = self.random.choice(sorted(self.model.state.namespaces))
        return name, self.model.state.namespaces[name]

    async def write(self):
        await self.write_for(self._some_namespace()[0], self.random.choice(USERS))

    async def write_for(self, name, user):
        if self.random.random() < 0.7:
            path = f"sessions/s{next(self._ids)}-"
            user = self.random.choice([user] * 5 + [None])
            body = {"events": [{"type": "question", "data": 1}], "create": {"user_id": user}}
            item = f"items/{item_key_of(path)}" + (f"?user_id={user}" if user else "")
            ops = [
                {"method": "POST", "path": f"{path}/events", "body": body},
                {"method": "PUT", "path": item, "body": 1},
            ]
            response = await self.client.post(f"/v1/namespaces/{name}/transactions", {"ops": ops})
        else:
            path = f"items/i{next(self._ids)}-"  # No key is a prefix of another.
            response = await self.client.put(f"/v1/namespaces/{name}/{path}?user_id={user}", 1)
        self.model.state.namespaces[name].owners[path] = user
        self.model.add_point(response.revision)

    async def transfer(self):
        name, ns = self._some_namespace()
        if not (paths := sorted(path for path in ns.owners if path.startswith("sessions/"))):
            return
        path, user = self.random.choice(paths), self.random.choice([*USERS, None])
        method = "PUT" if None in (user, ns.owners[path]) else "PATCH"
        request = method, f"/v1/namespaces/{name}/{path}", {"user_id": user}
        if self.random.random() < 0.2:
            await self.client.request(*request, {"If-Match": '"1"'}, expect=(412,))
            self.run.count("rejected transfers")
            return
        response = await self.client.request(*request, expect=(200,))
        former, ns.owners[path] = ns.owners[path], user
        self.model.add_change(Transfer, ns=name, path=path, user=user)
        self.model.add_point(response.revision)
        self.run.count("transfers")
        if erased := self.random.choice([former, user, user, None]):
            await self._erase(name, erased, f"erasure-{next(self._ids)}")

    async def erase(self, name=None):
        """Returns the namespace and the user."""
        name = name or self._some_namespace()[0]
        owners = self.model.state.namespaces[name].owners.values()
        user = self.random.choice(sorted(filter(None, owners)) or USERS)
        await self._erase(name, user, f"erasure-{next(self._ids)}")
        return name, user

    async def retry_erasure(self):
        """Chooses a user who has new data."""
        owners, _ = self.model.state.contents()
        if possible := [e for e in self._erasures if e[1] in owners.get(e[0], {}).values()]:
            await self._erase(*self.random.choice(possible))

    async def _erase(self, name, user, key):
        ns = self.model.state.namespaces[name]
        path, is_retry = f"/v1/namespaces/{name}/users/{user}", key in ns.keys
        response = await self.client.delete(path, {"Idempotency-Key": key})
        deleted = {path for path, owner in ns.owners.items() if owner == user and not is_retry}
        erasure = self.model.add_change(
            Erasure, key=key, ns=name, user=user, is_retry=is_retry, deleted=deleted
        )
        self.run.count("retried erasures" if is_retry else "erasures")
        if not is_retry:
            await self.finish_erasures(name)
            self._erasures.append((name, user, key))
            ns.owners = {path: ns.owners[path] for path in ns.owners if path not in deleted}
            ns.keys.add(key)
            ns.records.add(erasure.number)
            self.model.add_point(response.revision)
            if self.random.random() < 0.5:
                await self.write_for(name, user)  # The user signs up again.

    async def finish_erasures(self, name):
        async def all_are_purged():
            rows = await self.client.list(f"/v1/namespaces/{name}/erasures")
            return all(row["purged_at"] for row in rows)

        await eventually(all_are_purged, f"the erasures in {name} have finished", 0.02)

    async def write_token(self):
        await self._write_token(self.random.choice(TOKENS))

    async def _write_token(self, name):
        """Creates the token, or rotates its secret."""
        secrets = self.model.state.secrets
        secret = hashlib.sha256(str(next(self._ids)).encode()).hexdigest()
        body = {"rights": ["read"], "sha256": [secret]}
        response = await self.client.put(f"/v1/tokens/{name}", body)
        self.model.add_change(TokenWrite, name=name, revoked=secrets.get(name))
        secrets[name] = secret
        self.model.add_point(response.revision)

    async def delete_token(self):
        if names := sorted(self.model.state.secrets):
            await self._delete_token(self.random.choice(names), f"deletion-{next(self._ids)}")

    async def retry_token_deletion(self):
        state = self.model.state
        if possible := [d for d in self._deletions if d[0] in state.secrets and d[1] in state.keys]:
            await self._delete_token(*self.random.choice(possible))

    async def _delete_token(self, name, key):
        state = self.model.state
        is_retry = key in state.keys
        response = await self.client.delete(f"/v1/tokens/{name}", {"Idempotency-Key": key})
        revoked = None if is_retry else state.secrets.pop(name)
        self.model.add_change(TokenWrite, key=key, name=name, revoked=revoked)
        self.run.count("retried deletions of tokens" if is_retry else "deletions of tokens")
        if not is_retry:
            self._deletions.append((name, key))
            state.keys.add(key)
            self.model.add_point(response.revision)
            if self.random.random() < 0.8:
                await self._write_token(name)

    async def toggle_tenant(self):
        namespaces = self.model.state.namespaces
        if namespaces.pop(TENANT, None):
            response = await self.client.delete(f"/v1/namespaces/{TENANT}")
        else:
            response = await self.client.put(f"/v1/namespaces/{TENANT}", {})
            namespaces[TENANT] = Namespace()
        self.model.add_point(response.revision)

    async def mark(self):
        """Returns a point with a time that no other change has."""
        await asyncio.sleep(0.005)
        await self.client.put("items/mark", 1)
        [row] = await self.client.list("items?prefix=mark")
        await asyncio.sleep(0.005)
        return self.model.add_point(row["revision"], row["updated_at"])

    async def _await_session_items(self, name, wanted):
        """A purge may still be deleting some, or changing their user."""

        async def are_as_wanted():
            rows = await self.client.list(f"/v1/namespaces/{name}/items?prefix=@session/")
            return {row["key"]: row["user_id"] for row in rows} == wanted

        await eventually(are_as_wanted, f"the sessions in {name} have the items {wanted}", 0.02)

    async def read_contents(self):
        """As State.contents(), after the running erasures."""
        owners = {}
        for name in (row["name"] for row in await self.client.list("/v1/namespaces")):
            await self.finish_erasures(name)
            sessions = await self.client.list(f"/v1/namespaces/{name}/sessions")
            items = await self.client.list(f"/v1/namespaces/{name}/items?prefix=i")
            owners[name] = {f"sessions/{row['id']}": row["user_id"] for row in sessions}
            owners[name] |= {f"items/{row['key']}": row["user_id"] for row in items}
            await self._await_session_items(name, Namespace(owners[name]).session_items())
        tokens = await self.client.list("/v1/tokens")
        return owners, {row["name"]: row["sha256"][0] for row in tokens if row["name"] in TOKENS}

    async def require_contents(self, what):
        require_equal(await self.read_contents(), self.model.state.contents(), what)
