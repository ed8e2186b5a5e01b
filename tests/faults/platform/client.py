"""A client that follows docs/api.md: it repeats a request on other nodes until it has an answer."""

import asyncio
import contextlib
import time
import uuid

from connection import LOST, encode_request
from harness import PATIENCE_S, require

# Then the client tries another node. The first copy stays where it is, and may be executed later.
ATTEMPT_S = 1.5


def operation(method, path, body=None, headers=None):
    """One operation of a transaction."""
    fields = {"method": method, "path": path, "body": body, "headers": headers}
    return {name: value for name, value in fields.items() if value is not None}


class Client:
    def __init__(self, cluster, name, namespace="default", token=None, attempt_s=ATTEMPT_S):
        self.run = cluster.run
        self.name = name
        self.random = self.run.random(name)
        self._routing = self.run.random(f"{name}/nodes")
        self._nodes = cluster.nodes
        self._base = f"/v1/namespaces/{namespace}/"
        self._headers = {"Authorization": f"Bearer {token}"} if token else {}
        self._attempt_s = attempt_s
        self._avoided = None

    def _target(self, path):
        return path if path.startswith("/") else self._base + path

    def _other_node(self, avoided):
        return self._routing.choice([n for n in self._nodes if n is not avoided] or self._nodes)

    async def request(self, method, path, body=None, headers=None, *, expect, node=None):
        """Send a request until the answer is final, and require a status in `expect`.

        A path without a leading slash is relative to the namespace. Writes get an idempotency key,
        unless `headers` sets it to None. With `node`, only that node is asked.
        """
        key = None if method == "GET" else uuid.uuid4()
        headers = {**self._headers, "Idempotency-Key": key, **(headers or {})}
        headers = {name: value for name, value in headers.items() if value is not None}
        request = encode_request(method, self._target(path), headers, body)
        deadline = time.monotonic() + PATIENCE_S
        while True:
            asked = node or self._other_node(self._avoided)
            attempt = self.run.spawn(asked.exchange(request))
            await asyncio.wait([attempt], timeout=self._attempt_s)
            response = attempt.result() if attempt.done() else None
            outcome = f"{response.status} {response.problem or ''}" if response else "no answer"
            self.run.record(f"{self.name} {asked.name} {method} {path}: {outcome}")
            if response is not None and response.status not in (503, 504):
                break
            require(time.monotonic() < deadline, f"{method} {path}: {outcome} for {PATIENCE_S} s")
            self._avoided = asked
            self.run.count("requests repeated")
            await asyncio.sleep(0.05)
        require(response.status in expect, f"{self.name}: {method} {path}: got {response}")
        self.run.count("requests")
        if "idempotency-replayed" in response.headers:
            self.run.count("answers replayed for an idempotency key")
        return response

    async def get(self, path, expect=(200,), node=None):
        return await self.request("GET", path, expect=expect, node=node)

    async def put(self, path, body=None, headers=None, expect=(200, 201), node=None):
        return await self.request("PUT", path, body, headers, expect=expect, node=node)

    async def post(self, path, body=None, headers=None, expect=(200, 201)):
        return await self.request("POST", path, body, headers, expect=expect)

    async def delete(self, path, headers=None, expect=(200, 202, 204)):
        return await self.request("DELETE", path, None, headers, expect=expect)

    async def transact(self, *operations, expect=(200,)):
        return await self.post("transactions", {"ops": operations}, expect=expect)

    async def list(self, path, node=None):
        """The rows of all pages of a list."""
        path += ("&" if "?" in path else "?") + "limit=500"
        page = (await self.get(path, node=node)).json
        rows = page["items"]
        while page["next_cursor"] is not None:
            page = (await self.get(f"{path}&cursor={page['next_cursor']}", node=node)).json
            rows += page["items"]
        return rows

    async def wait_for_task(self, task_id):
        """The row of a task, after it has ended."""
        deadline = time.monotonic() + PATIENCE_S
        while True:
            row = (await self.get(f"tasks/{task_id}?wait_ms=1000")).json
            if row["status"] not in ("queued", "running"):
                return row
            require(time.monotonic() < deadline, f"a task did not end in {PATIENCE_S} s: {row}")

    async def follow(self, path, on_open, on_frame):
        """Follow a stream until cancelled, and move to another node after some frames or an error.

        The client never leaves a silent stream, so a reconnect cannot hide a missing frame.
        """
        headers = {**self._headers, "Accept": "text/event-stream"}
        node = None
        while True:
            node = self._other_node(node)
            self.run.record(f"{self.name} {node.name} follows from {headers.get('Last-Event-ID')}")
            try:
                with contextlib.closing(await node.connect()) as connection:
                    await self._read_stream(connection, path, headers, on_open, on_frame)
            except LOST as error:
                self.run.record(f"{self.name} {node.name} lost its stream: {error!r:.80}")
            await asyncio.sleep(0.05)

    async def _read_stream(self, connection, path, headers, on_open, on_frame):
        response = await connection.send(encode_request("GET", self._target(path), headers))
        require(response.status in (200, 503), f"{self.name}: {path}: got {response}")
        if response.status != 200:
            return
        if "Last-Event-ID" in headers:
            self.run.count("streams continued on another node")
        on_open()
        frames_left = self._routing.randint(5, 500)
        async with contextlib.aclosing(connection.read_frames(response)) as frames:
            async for frame in frames:
                on_frame(frame)
                if frame.id is not None:
                    headers["Last-Event-ID"] = frame.id
                frames_left -= 1
                if frames_left == 0:
                    return
