"""What the tests of damaged nodes share: known items, a supervisor, and the check of health."""

import asyncio
import itertools
import json
import shutil

import damages
from client import Client, operation
from cluster import Cluster
from connection import encode_request
from harness import PATIENCE_S, eventually, require, require_equal
from releases import BASE_LEVEL

EXIT_FAILED, EXIT_DAMAGED = 1, 3
FLAGS = ["--checkpoint-size=1M"]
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

    async def reach_checkpoints(self):
        """Afterwards no node can replay its log from the beginning."""

        async def have_new_ones():
            await self.client.put("items/ballast", "x" * 500_000)
            return all(set(node.directory.glob("raft/snapshot-*")) - old for node in nodes)

        nodes = self._cluster.nodes
        old = {path for node in nodes for path in node.directory.glob("raft/snapshot-*")}
        await eventually(have_new_ones, "all nodes have a new checkpoint")
        await self.client.delete("items/ballast")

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
    """Restarts a node as the systemd unit does. A crash fails the test."""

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
            require(
                all(s in (EXIT_FAILED, EXIT_DAMAGED) for s in self.statuses),
                "\n".join([f"{self._node.name} exited with {self.statuses}", *tail]),
            )
            if self.needs_person:
                return
            self._node.start()

    @property
    def needs_person(self):
        return EXIT_DAMAGED in self.statuses or len(self.statuses) == MOST_EXITS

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


async def wait_until_repairable(cluster, n_voters=3, level=BASE_LEVEL):
    """Each node has stored the feature level and the current members."""

    async def have_stored():
        ids = [own_id(await wait_healthy(cluster, node, n_voters)) for node in cluster.nodes]
        texts = [(node.directory / "identity").read_text() for node in cluster.nodes]
        lists = [text.partition('"current_members"')[2] for text in texts]
        return all(json.loads(text).get("level", 0) >= level for text in texts) and all(
            text.count('"voter"') == n_voters and all(i in text for i in ids) for text in lists
        )

    await eventually(have_stored, "all nodes know the current members")


async def remove_set_aside(cluster, node):
    """As an operator does to allow another repair."""
    old = node.directory / "set-aside"

    async def is_replaced():
        return (old / "replaced").exists() or (old / "ready").exists()

    await eventually(is_replaced, f"{node.name} has finished its repair")
    shutil.rmtree(old.rename(node.directory.with_suffix(".deleted")))

    async def is_forgotten():
        return not warns(await wait_healthy(cluster, node), DAMAGED)

    await eventually(is_forgotten, "the warning about set-aside/ has ended")


async def filled_cluster(run, build, has_tls=False, flags=(), size=3, has_checkpoints=True):
    cluster = Cluster(run, build, has_tls=has_tls)
    await cluster.start(flags=[*FLAGS, *flags], size=size)
    items = Items(cluster, 100)
    await items.write(items.keys)
    if has_checkpoints:
        await items.reach_checkpoints()
    await wait_until_repairable(cluster, size)
    return cluster, items


async def stop_and_damage(items, *nodes):
    for node in nodes:
        await items.require_on(node)
    for node in nodes:
        await node.stop()
        damages.spoil_part(node.directory, "state")


async def logged(node, text):
    async def has_text():
        return text in node.log.read_text()

    await eventually(has_text, f'{node.name} logs "{text}"')


async def exits_with(node, status, text):
    """The node has just been started."""
    found = await asyncio.wait_for(asyncio.shield(node.expect_exit()), PATIENCE_S)
    require_equal(found, status, f"the exit status of {node.name}")
    last = node.log.read_text().splitlines()[-3:]
    require(text in "".join(last), f'{node.name} does not log "{text}": {last}')


async def require_repaired(cluster, items, node, old_id, n_voters=3):
    await logged(node, "this node is repaired")
    require_equal(own_id(await wait_healthy(cluster, node, n_voters)), old_id, "the node's id")
    await items.require_on(node)
    await cluster.require_equal_states()
