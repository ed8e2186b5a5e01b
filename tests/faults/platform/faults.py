"""Faults of processes and of the network, one at a time. Before each, all nodes must answer."""

import asyncio
import dataclasses
import functools

from harness import eventually
from regions.sites import CUT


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


def network_faults(sites, line):
    """More faults, for nodes that are normally connected by `line`."""

    async def degrade(worse, nodes, seconds):
        sites.connect(worse, [node.site for node in nodes])
        before = sites.lost_packets()

        async def has_effect():
            return sites.lost_packets() > before

        await asyncio.sleep(seconds)
        await eventually(has_effect, "a packet is lost")
        sites.connect(line)

    lossy = dataclasses.replace(line, loss_percent=5)
    congested = dataclasses.replace(line, round_trip_ms=200, mbit_per_s=2, loss_percent=1)
    return {
        "faults: leader cut off": (functools.partial(degrade, CUT), "leader"),
        "faults: 5% of all packets lost": (functools.partial(degrade, lossy), "all"),
        "faults: leader's lines congested": (functools.partial(degrade, congested), "leader"),
    }


async def inject(cluster, kinds):
    """Go through these faults in random order, again and again, until the run is stopping."""
    run = cluster.run
    random = run.random("faults")
    while True:
        for name in random.sample(list(kinds), len(kinds)):
            await asyncio.sleep(random.uniform(1, 3))
            await cluster.probe()
            if run.stopping:
                return
            fault, target = kinds[name]
            leader = await cluster.leader()
            follower = random.choice([node for node in cluster.nodes if node is not leader])
            nodes = {"leader": [leader], "follower": [follower], "all": cluster.nodes}[target]
            await fault(nodes, random.uniform(0.5, 3))
            await cluster.wait_ready()
            run.count(name)
