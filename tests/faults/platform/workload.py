"""All activities at once, under faults."""

import asyncio
import itertools
import time

import faults
from access import Access
from chats import Chats
from erasures import Erasures
from feeds import Feeds
from harness import require
from jobs import Joins, Lanes, Schedules
from locks import Locks
from quotas import Quotas
from steps import Steps

ACTIVITIES = (Access, Chats, Erasures, Feeds, Joins, Lanes, Locks, Quotas, Schedules, Steps)
# A run on a slow machine continues for up to this long, until everything has happened once.
OVERTIME_S = 600
PROGRESS_S = 60


async def _repeat(activity, actor):
    for number in itertools.count():
        if activity.run.stopping:
            return
        await activity.round(f"{activity.namespace}-{actor}-{number}")


async def _wait_until_covered(run, seconds, fault_kinds):
    required = [*fault_kinds, *(name for kind in ACTIVITIES for name in kind.required)]
    start = time.monotonic()
    report_s = PROGRESS_S
    while True:
        await asyncio.sleep(0.2)
        elapsed_s = time.monotonic() - start
        missing = [name for name in required if run.counts[name] == 0]
        if elapsed_s >= seconds and not missing:
            return
        require(elapsed_s < seconds + OVERTIME_S, f"this never happened: {missing}")
        if elapsed_s >= report_s:
            print(f"{report_s} s: {run.counts['requests']} requests; still to happen: {missing}")
            report_s += PROGRESS_S


async def exercise(cluster, seconds, fault_kinds=faults.FAULTS):
    """Run and check everything for at least `seconds`. All nodes run when this returns."""
    run = cluster.run
    activities = [kind(cluster) for kind in ACTIVITIES]
    await asyncio.gather(*(activity.prepare() for activity in activities))
    tasks = [run.spawn(_repeat(a, actor)) for a in activities for actor in range(a.actors)]
    tasks.append(run.spawn(faults.inject(cluster, fault_kinds)))
    await _wait_until_covered(run, seconds, fault_kinds)
    run.stopping = True
    await asyncio.gather(*tasks)
    for activity in activities:
        await activity.verify()
    await cluster.probe()
    await cluster.require_equal_states()
