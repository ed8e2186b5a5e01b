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
"""The error type of the attempt with which a wait begins."""
SHORTEST_DELAY_MS = 1000
LONGEST_DELAY_MS = 15_000


async def read_waited_ms(scope: Scope, task: TaskRow) -> float | None:
    """How long the task had waited when this run began, in cluster time. None if it had not.

    The task must be in an attempt above 1. Its row from the poll lacks `attempts`.
    """
    try:
        reply = await call(scope, read(f"tasks/{task.id}"), {"consistency": "linearizable"})
    except HoldfastError as error:
        logger.warning("cannot read whether task %r waits for its provider: %s", task.id, error)
        return None
    # Older entries precede a retry or a stored step, which number the attempts from 1 again.
    attempts = (load(TaskRow, reply.body).attempts or [])[1 - task.attempt :]
    first = next((each for each in attempts if each.error and each.error.type == OUTAGE_TYPE), None)
    if first is None and attempts and task.attempt >= task.max_attempts:
        first = attempts[-1]  # No attempt is left that could mark the beginning.
    if first is None or task.started_at is None:
        return None
    return (task.started_at - first.ended_at) / timedelta(milliseconds=1)


def next_delay_ms(outage: Outage, waited_ms: float) -> int:
    """The delay is random, so that tasks that have failed together do not return together."""
    usual_ms = min(max(waited_ms / 2, SHORTEST_DELAY_MS), LONGEST_DELAY_MS)
    return math.ceil(max(usual_ms, outage.retry_after_ms) * (1 + _time.random()))
