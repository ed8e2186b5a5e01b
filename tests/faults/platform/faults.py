"""Kills, freezes and restarts, one at a time. Before each one, all nodes must answer."""

import asyncio


async def kill(nodes, seconds):
    await asyncio.gather(*(node.kill() for node in nodes))
    await asyncio.sleep(seconds / 3)
    for node in nodes:
        node.start()


async def freeze(nodes, seconds):
    for node in nodes:
        node.freeze()
    await asyncio.sleep(seconds)
    for node in nodes:
        node.thaw()


async def restart(nodes, _seconds):
    for node in nodes:
        await node.stop()
        node.start()


FAULTS = {
    "faults: leader killed": (kill, "leader"),
    "faults: follower killed": (kill, "follower"),
    "faults: all nodes killed": (kill, "all"),
    "faults: leader frozen": (freeze, "leader"),
    "faults: follower frozen": (freeze, "follower"),
    "faults: leader restarted": (restart, "leader"),
}


async def inject(cluster):
    """Go through all faults in random order, again and again, until the run is stopping."""
    run = cluster.run
    random = run.random("faults")
    while True:
        for name in random.sample(list(FAULTS), len(FAULTS)):
            await asyncio.sleep(random.uniform(1, 3))
            await cluster.probe()
            if run.stopping:
                return
            fault, target = FAULTS[name]
            leader = await cluster.leader()
            follower = random.choice([node for node in cluster.nodes if node is not leader])
            nodes = {"leader": [leader], "follower": [follower], "all": cluster.nodes}[target]
            await fault(nodes, random.uniform(0.5, 3))
            await cluster.wait_ready()
            run.count(name)
