"""What the tests of damaged nodes share: known items, a supervisor, and the check of health."""

import asyncio
import itertools
import shutil

from client import Client, operation
from connection import encode_request
from harness import eventually, require, require_equal

EXIT_FAILED, EXIT_DAMAGED, EXIT_REMOVED = 1, 3, 4
MOST_EXITS = 3
IN_DOUBT, DAMAGED = "may have lost log entries", "found damage"


class Items:
    """Items whose acknowledged values are known. Every hundredth is larger than a page."""

    def __init__(self, cluster, count):
        self.keys = [f"item{n:04}" for n in range(count)]
        self.values = {}
        self.client = Client(cluster, f"items of {cluster.directory.name}", token=cluster.token)
        self._cluster = cluster
        self._versions = itertools.count()

    async def write(self, keys, node=None):
        for first in range(0, len(keys), 50):
            values = {
                key: f"{key} version {next(self._versions)} " * (300 if key.endswith("05") else 8)
                for key in keys[first : first + 50]
            }
            body = {"ops": [operation("PUT", f"items/{k}", v) for k, v in values.items()]}
            await self.client.request("POST", "transactions", body, expect=(200,), node=node)
            self.values.update(values)

    async def keep_writing(self, node, stop):
        """Other items than `keys`, until the event `stop` is set."""
        for number in itertools.count():
            await self.write([f"load{number % 100:02}"], node)
            await asyncio.sleep(0.03)
            if stop.is_set():
                return

    async def count_wrong(self, node):
        """Of the reads that `node` answers before its first error."""
        wrong = 0
        for key in self.keys:
            path = f"/v1/namespaces/default/items/{key}"
            response = await node.exchange(encode_request("GET", path, self._cluster.headers()))
            if response is None or response.status >= 500:
                break
            wrong += response.status != 200 or response.json != self.values[key]
        return wrong

    async def require_on(self, node):
        rows = await self.client.list("items?values=true", node)
        found = [(row["key"], row["value"]) for row in rows]
        require_equal(found, sorted(self.values.items()), f"the items on {node.name}")


class Supervisor:
    """Restarts a node as the systemd unit does. A crash or a loop fails the test."""

    def __init__(self, run, node):
        self.statuses = []
        self._node = node
        self._is_killed = False
        node.expect_exit()
        self._task = run.spawn(self._watch())

    async def _watch(self):
        while True:
            status = await asyncio.shield(self._node.expect_exit())
            if not self._is_killed or status != -9:
                self.statuses.append(status)
            self._is_killed = False
            tail = self._node.log.read_text(errors="replace").splitlines()[-4:]
            is_usual = all(s in (EXIT_FAILED, EXIT_DAMAGED) for s in self.statuses)
            require(
                is_usual and len(self.statuses) <= MOST_EXITS,
                "\n".join([f"{self._node.name} exited with {self.statuses}", *tail]),
            )
            if status == EXIT_DAMAGED:
                return
            self._node.start()

    @property
    def needs_person(self):
        return EXIT_DAMAGED in self.statuses

    async def kill(self):
        """It is started again."""
        if self._node.pid is not None:
            self._is_killed = True
            await self._node.kill()
        await asyncio.sleep(0.05)

    def close(self):
        self._task.cancel()


def warns(view, text):
    return any(text in warning for warning in view["warnings"])


def own_id(view):
    return next(member["id"] for member in view["members"] if member["name"] == view["name"])


async def healthy_view(cluster, node, n_voters=3):
    """The cluster as `node` sees it, if the node is ready and all voters are healthy."""
    view = await cluster.view(node)
    return (
        view is not None
        and sum(m["role"] == "voter" and m["healthy"] for m in view["members"]) == n_voters
        and {m["name"] for m in view["members"]} == {n.name for n in cluster.nodes}
        and not warns(view, IN_DOUBT)
        and await node.is_ready()
        and view
    )


async def wait_healthy(cluster, node, n_voters=3):
    what = f"{node.name} is healthy"
    return await eventually(lambda: healthy_view(cluster, node, n_voters), what, 0.1)


async def wait_until_repairable(cluster, n_voters=3):
    """Each node has stored the feature level and the current members."""

    async def have_stored():
        ids = [own_id(await wait_healthy(cluster, node, n_voters)) for node in cluster.nodes]
        texts = [(node.directory / "identity").read_text() for node in cluster.nodes]
        lists = [text.partition('"current_members"')[2] for text in texts]
        return all(
            text.count('"voter"') == n_voters and all(i in text for i in ids) for text in lists
        )

    await eventually(have_stored, "all nodes know the current members")


async def remove_set_aside(cluster, node):
    """As an operator does to allow another repair."""
    old = node.directory / "set-aside"
    shutil.rmtree(old.rename(old.with_name("deleted")))

    async def is_forgotten():
        return not warns(await wait_healthy(cluster, node), DAMAGED)

    await eventually(is_forgotten, "the warning about set-aside/ has ended")
