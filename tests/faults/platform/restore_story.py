"""The commands of docs/restore.md on a cluster that has to go back in time."""

import asyncio
import os
import subprocess

import repairs
from cluster import Cluster
from harness import require, require_equal

FAILURE, USAGE, NOT_FOUND, CONFLICT, UNAVAILABLE = range(1, 6)


class Story:
    """A stopped cluster whose item was right at `revision`, and is wrong now."""

    async def start(self, run, options, size, flags=(), has_tls=True):
        self.run, self.build = run, options.build
        self.wrapper = []  # Put before each command.
        self.cluster = Cluster(run, options.build, has_tls=has_tls)
        await self.cluster.start(size=size, flags=flags)
        self.nodes = self.cluster.nodes
        self.items = repairs.Items(self.cluster, 1)
        await self.items.write(self.items.keys)
        await repairs.wait_until_repairable(self.cluster, size)
        for node in self.nodes:
            await self.cli(0, "-e", node.directory, "-t", "120s", "archive", "now")
        view = await self.cluster.view(self.nodes[0])
        self.revision, self.id = view["revision"], view["cluster_id"]
        await self.items.client.put("items/wrong", 1)
        for node in self.nodes:
            await self.items.client.get("items/wrong", node=node)
            (node.directory / "notes.txt").write_text("of the operator")
        await self.stop()
        self.restore = ["restore", "local", "--replace", f"--to-revision={self.revision}"]
        return self

    async def stop(self):
        await asyncio.gather(*(node.stop() for node in self.nodes if node.pid))

    async def attempt(self, *words, step=None):
        killer = {"LD_PRELOAD": f"{self.build}/tests/lib/faults/die_at_step.so"} if step else {}
        return await asyncio.to_thread(
            subprocess.run,
            [*self.wrapper, self.build / "holdfast", *words],
            env={**os.environ, **killer, "HOLDFAST_TEST_STEP": str(step)},
            capture_output=True,
            text=True,
        )

    async def cli(self, status, *words, says=""):
        done = await self.attempt(*words)
        output = done.stdout + done.stderr
        require_equal(done.returncode, status, f"{output}the status of {words}")
        require(says in " ".join(output.split()), f'{words} does not say "{says}": {output}')
        return done.stdout

    async def at(self, node, status, *words, says=""):
        return await self.cli(status, *words, f"--data-dir={node.directory}", says=says)

    async def require_restored(self, node, n_voters=None):
        node.start()
        await (
            repairs.wait_healthy(self.cluster, node, n_voters) if n_voters else node.wait_ready()
        )
        await self.items.require_on(node)

    async def rejoin_others(self, first):
        for node in self.nodes:
            if node is not first:
                await self.at(node, 0, "member", "rejoin", first.url, says="has moved to")
                await self.at(node, 0, "member", "rejoin", first.url, says="no old data")
                await self.require_restored(node)
        await repairs.wait_healthy(self.cluster, first)
