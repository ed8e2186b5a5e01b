"""Derives a child task's outcome from its row, and ends children to make the outcome final.

docs/steps.md has the table of outcomes.
"""

import asyncio
import math
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from datetime import datetime
from functools import partial

from .._async.call import call_unless_absent
from .._async.rows import AsyncRows
from .._async.tasks import FILTERS
from .._cluster import Scope
from .._errors import Fenced
from .._operation import Operation, transaction_of, write
from .._rows import TaskRow
from .records import READ

MOST_OPERATIONS = 256
REQUESTS_AT_ONCE = 64

DEEPEST_RESULT = 58
"""The maximum nesting of a child's result, so that it still fits inside the parent's request."""

EFFECTS_KEPT = {
    "type": "effects-kept",
    "message": "the task was cancelled, but its effects were committed",
}
"""A cancelled child commits its effects with this error, so its `attempts` show that commit."""


def status_of(child: TaskRow | None, wait_end: datetime | None) -> str | None:
    """Returns the status of the child's outcome.

    Returns None if the child has not ended, or must be restarted. `wait_end` is when the parent's
    wait ended, or None if the parent is still waiting.
    """
    if child is None:
        return "cancelled"  # The child was erased.
    if child.ended_at is None:
        return None
    if child.status != "cancelled":
        return child.status
    if any(each.error and each.error.type == EFFECTS_KEPT["type"] for each in child.attempts or ()):
        return "cancelled"
    if child.error and child.error.type == "parent-ended":
        return None if wait_end is None else "timed_out"
    return "timed_out" if wait_end is not None and child.ended_at >= wait_end else "cancelled"


def may_have_descendants(row: TaskRow) -> bool:
    """True if the task may have unfinished descendants."""
    # `row.children` counts only direct children. Their descendants are known to have ended only if
    # the task succeeded.
    return bool(row.children or (row.status != "succeeded" and row.steps))


async def for_each[Item, Result](
    work: Callable[[Item], Awaitable[Result]], items: list[Item]
) -> list[Result]:
    results: list[Result] = []
    for first in range(0, len(items), REQUESTS_AT_ONCE):
        results += await asyncio.gather(*map(work, items[first : first + REQUESTS_AT_ONCE]))
    return results


async def children_of(
    scope: Scope, id: str, values: bool, ids: Sequence[str] | None = None
) -> AsyncIterator[TaskRow]:
    """Yields the existing children of task `id`. With `ids`, yields only those."""
    missing = set(ids or ())
    async for child in AsyncRows(
        scope, "tasks", TaskRow, READ | {"parent": id, "values": values}, FILTERS
    ):
        if ids is None or child.id in missing:
            missing.discard(child.id)
            yield child
        if ids is not None and not missing:
            return


async def _end_at_once(scope: Scope, rows: list[TaskRow]) -> None:
    """Cancels the tasks immediately.

    A running task is also released, or its handler would have another 30 s to commit effects.
    Skips a queued task that has changed since `rows` was read, and a running task whose attempt
    has ended since then.
    """

    async def send(operations: list[Operation]) -> None:
        request = transaction_of(operations, scope.fence)
        await call_unless_absent(scope.unfenced(), request, {"deadline_ms": math.inf})

    async def end_running(row: TaskRow) -> None:
        release = write("POST", f"tasks/{row.id}/release", {"epoch": row.epoch})
        try:
            await send([write("POST", f"tasks/{row.id}/cancel"), release])
        except Fenced as error:
            if error.problem.get("op") != 1:
                raise

    await for_each(end_running, [row for row in rows if row.status == "running"])
    queued = [
        write("POST", f"tasks/{row.id}/cancel", options={"if_match": row.revision, "or_skip": True})
        for row in rows
        if row.status == "queued"
    ]
    for first in range(0, len(queued), MOST_OPERATIONS):
        await send(queued[first : first + MOST_OPERATIONS])


async def end_children(scope: Scope, id: str, ids: Sequence[str] | None = None) -> list[str]:
    """Ends the unfinished children of task `id`. Returns the children that may have descendants."""
    while True:
        rows = [row async for row in children_of(scope, id, False, ids)]
        if all(row.ended_at for row in rows):
            return [row.id for row in rows if may_have_descendants(row)]
        await _end_at_once(scope, rows)


async def end_descendants(scope: Scope, ids: list[str]) -> None:
    """Ends the descendants of tasks `ids`, top down, so that no parent can restart its child."""
    while ids:
        found = await for_each(partial(end_children, scope), ids)
        ids = [id for children in found for id in children]
