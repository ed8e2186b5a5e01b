"""Writers change items, and change feeds must report exactly the acknowledged changes, in order."""

import asyncio

from harness import require, require_equal, settle
from tenants import Tenant

WRITERS = 2
STEPS = 15


class Feeds(Tenant):
    namespace = "feeds"
    required = ("changes found in feeds", "additions counted once", "reads of fresh writes")

    async def prepare(self):
        await super().prepare()
        self._rounds = 0

    async def round(self, name):
        client = self.client(name)
        start = (await client.get(f"items?prefix={name}/")).revision
        filters = {"prefix": f"prefix=items/{name}/", "user": f"user_id={name}"}
        seen = {kind: [] for kind in filters}
        feeds = [
            self._follow(f"{name}-by-{kind}", f"changes?{query}&after={start}", seen[kind])
            for kind, query in filters.items()
        ]
        written = []
        await asyncio.gather(*(self._write(name, n, written) for n in range(WRITERS)))

        await settle(lambda: all(len(changes) >= len(written) for changes in seen.values()))
        for kind, changes in seen.items():
            require_equal(changes, sorted(written), f"the feed of {name} by {kind}")
            self.run.count("changes found in feeds", len(changes))
        for feed in feeds:
            feed.cancel()
        self._rounds += 1

    def _follow(self, name, path, changes):
        def on_frame(frame):
            require(frame.event != "reset", f"the feed {name} was reset")
            if frame.event == "message":
                revision = frame.data["revision"]
                changes.extend(
                    (revision, c["resource"], c["action"]) for c in frame.data["changes"]
                )

        return self.run.spawn(self.client(name).follow(path, lambda: None, on_frame))

    async def _write(self, name, number, written):
        client = self.client(f"{name}-writer{number}")
        counter, item = f"items/{name}/counter{number}", f"items/{name}/item{number}"
        for step in range(1, STEPS + 1):
            response = await client.post(f"{counter}?add=1&user_id={name}")
            require_equal(response.json["value"], step, counter)
            written.append((response.revision, counter, "put"))
            self.run.count("additions counted once")

            written.append(
                ((await client.put(f"{item}?user_id={name}", step)).revision, item, "put")
            )
            require_equal((await client.get(item)).json, step, f"{item} after it was written")
            self.run.count("reads of fresh writes")
            if client.random.random() < 0.3:
                written.append(((await client.delete(item)).revision, item, "delete"))
            await asyncio.sleep(0.1)

    async def verify(self):
        rows = await self.client("feeds-reader").list("items?values")
        counters = [row["value"] for row in rows if "/counter" in row["key"]]
        require_equal(counters, [STEPS] * WRITERS * self._rounds, "the counters at the end")
