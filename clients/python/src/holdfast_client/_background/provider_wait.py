"""Measures how long a task has waited for its model's provider, and chooses its next delay."""

import math
from datetime import timedelta

from .. import _time
from .._async.call import call
from .._cluster import Scope
from .._errors import HoldfastError, logger
from .._operation import read
from .._outages import Outage
from .._rows import TaskRow, load

OUTAGE_TYPE = "outage"
"""The error type that marks the failed attempt at which a provider outage began."""
SHORTEST_DELAY_MS = 1000
LONGEST_DELAY_MS = 15_000


async def read_waited_ms(scope: Scope, task: TaskRow) -> float | None:
    """Returns the time from the outage's start to this run's start, or None without an outage.

    Both are cluster times. Requires `task.attempt > 1`. Reads the task again, because a poll does
    not return `attempts`.
    """
    try:
        reply = await call(scope, read(f"tasks/{task.id}"), {"consistency": "linearizable"})
    except HoldfastError as error:
        logger.warning("cannot read whether task %r waits for its provider: %s", task.id, error)
        return None
    # Keep only the last `attempt - 1` attempts. Older ones predate a manual retry or a saved step,
    # both of which reset `attempt` to 1.
    attempts = (load(TaskRow, reply.body).attempts or [])[1 - task.attempt :]
    outages = [each for each in attempts if each.error and each.error.type == OUTAGE_TYPE]
    # Failing the last attempt would end the task, so that attempt cannot record an outage. It
    # counts from the previous attempt's failure instead.
    starts = outages or (attempts if task.attempt >= task.max_attempts else [])
    if not starts or task.started_at is None:
        return None
    return (task.started_at - starts[-1].ended_at) / timedelta(milliseconds=1)


def next_delay_ms(outage: Outage, waited_ms: float, outage_ms: float) -> int:
    """Returns a delay with jitter, so that tasks that failed together do not retry together."""
    factor = 1 + _time.random()
    usual_ms = min(max(waited_ms / 2, SHORTEST_DELAY_MS), LONGEST_DELAY_MS)
    # A provider can charge for each broken call, so these delays keep growing until the wait ends.
    growing_ms = min(factor * waited_ms, outage_ms - waited_ms) if outage.is_broken else 0
    return math.ceil(max(factor * usual_ms, factor * outage.retry_after_ms, growing_ms))
