"""Child tasks. Their rows are the truth: waking the parent carries nothing, and may repeat."""

import asyncio
import math
from collections import deque
from collections.abc import Awaitable, Callable, Sequence
from typing import Any

from .. import _builders as build
from .. import _checks as check
from .._async.call import call_unless_absent
from .._async.rows import AsyncRows
from .._async.tasks import FILTERS
from .._collector import Operations
from .._errors import InvalidArgument
from .._operation import Operation, encode, write
from .._options import NewChild
from .._rows import OWN_RECORDS, ChildOutcome, TaskRow, load
from .history import History
from .records import READ
from .run import Run
from .step import Step

MOST_CHILDREN = 5000
TASKS_PER_OPERATION = 256
PAGE_CHILDREN = 254  # A page has one effect for each child that it cancels, and one for the signal.
PAGE_BYTES = 1 << 20
TASK_BYTES = 32 << 20
RETRIES_AT_ONCE = 64

Store = Callable[[str, Any, list[Operation]], Awaitable[Any]]
"""Commits a step's value and effects, and returns the stored value."""
Entry = dict[str, Any]
"""An outcome as it is stored."""


def _omitted(reason: str) -> check.Rule:
    return check.rule(lambda _: False, f"omitted: {reason}")


WITHOUT_LANE = _omitted("children have no lane; limit them with their agent's max_running")
CHILD: check.Shape = {
    **build.TASK,
    "id": _omitted("a child's id is generated"),
    "blocks": _omitted("only its parent waits for a child"),
    "parent": _omitted("it is this task"),
    "user_id": _omitted("a child has its parent's"),
    "lane": WITHOUT_LANE,
    "parallel": WITHOUT_LANE,
    "when_busy": WITHOUT_LANE,
}


def _was_cancelled_with_parent(child: TaskRow) -> bool:
    error_type = child.error and child.error.type
    return child.status == "cancelled" and error_type == "parent-ended"


def _entry_of(id: str, child: TaskRow | None) -> Entry:
    entry: Entry = {"id": id, "status": "cancelled", "result": None, "error": None}
    if child is None:
        return entry
    if child.status in ("queued", "running") or _was_cancelled_with_parent(child):
        return entry | {"status": "timed_out"}
    if child.status == "failed":
        return entry | {"status": "failed", "error": child.error and vars(child.error)}
    return entry | {"status": child.status, "result": child.result}


def _size_of(entry: Entry) -> int:
    return len(encode(entry)) + 1


def _take_page(entries: deque[Entry]) -> list[Entry]:
    page = [entries.popleft()]
    size = 1 + _size_of(page[0])
    while (
        entries
        and len(page) < PAGE_CHILDREN
        and (size := size + _size_of(entries[0])) <= PAGE_BYTES
    ):
        page.append(entries.popleft())
    return page


class Children:
    """One call of task.children(). Raises InvalidArgument for misuse."""

    def __init__(self, run: Run, history: History, name: str, tasks: Sequence[NewChild]) -> None:
        self._run = run
        self._history = history
        self._name = name
        self._is_wait_over = name in history.signals
        self._creation = None if name in history.outcomes else self._prepare(tasks)

    def _prepare(self, tasks: Sequence[NewChild]) -> tuple[Any, list[Operation]]:
        check.list_of(check.fields(CHILD, ["agent_id"]), MOST_CHILDREN, 0)(tasks, "tasks")
        step, row = Step(self._run, self._name), self._run.row
        key, shared = step.key, {"parent": row.id, "user_id": row.user_id}
        children: list[Any] = [
            {**task, **shared, "id": f"{key}-{i}"} for i, task in enumerate(tasks)
        ]
        for first in range(0, len(children), TASKS_PER_OPERATION):
            step.effects.tasks.create_many(children[first : first + TASKS_PER_OPERATION])
        return {"key": key, "count": len(children)}, step.effects._seal()

    async def collect(self, store: Store) -> list[ChildOutcome] | None:
        """For the background thread. None if the parent has to wait."""
        if self._creation is None:
            value = self._history.outcomes.pop(self._name).result
        else:
            value = await store(self._name, *self._creation)
        match value:
            case {"key": str(key), "count": int(count)}:
                must_wait = self._creation is not None and count > 0 and not self._is_wait_over
                return None if must_wait else await self._copy(store, key, count)
            case _:
                problem = "is that of a stored step that created no children: choose another"
                raise InvalidArgument("name", problem)

    async def _copy(self, store: Store, key: str, count: int) -> list[ChildOutcome] | None:
        """Outcomes become steps, so that a later retry of a child cannot change a replay."""
        stored: list[Entry] = []
        unstored: deque[Entry] | None = None
        while len(stored) < count:
            name = f"{OWN_RECORDS}children/{key}/{len(stored)}"
            if (outcome := self._history.outcomes.pop(name, None)) is not None:
                stored += outcome.result
                continue
            unstored = unstored or await self._read(
                [f"{key}-{i}" for i in range(len(stored), count)]
            )
            if unstored is None:
                return None
            page, effects = _take_page(unstored), Operations()
            for entry in page:
                if entry["status"] == "timed_out":
                    effects.tasks.cancel(entry["id"], or_skip=True)
            if not unstored:
                effects.tasks.signal(self._run.row.id, self._name, or_skip=True)
            stored += await store(name, page, effects._seal())
        return [load(ChildOutcome, entry) for entry in stored]

    async def _read(self, ids: list[str]) -> deque[Entry] | None:
        """The outcomes of these children as they are now. None if the parent has to wait."""
        entries = {id: _entry_of(id, None) for id in ids}
        missing, cancelled, size = set(ids), [], 0
        filters = READ | {"parent": self._run.row.id}
        async for child in AsyncRows(self._run.scope, "tasks", TaskRow, filters, FILTERS):
            if child.id not in missing:
                continue
            missing.remove(child.id)
            if _was_cancelled_with_parent(child):
                cancelled.append(child.id)
            entries[child.id] = _entry_of(child.id, child)
            if (size := size + _size_of(entries[child.id])) > TASK_BYTES:
                remedy = "let the children store large data elsewhere, and return a reference to it"
                raise InvalidArgument("results", f"exceed a task's 32 MiB: {remedy}")
            if not missing:
                break
        if self._is_wait_over or all(each["status"] != "timed_out" for each in entries.values()):
            return deque(entries.values())
        for first in range(0, len(cancelled), RETRIES_AT_ONCE):
            await asyncio.gather(*map(self._retry, cancelled[first : first + RETRIES_AT_ONCE]))
        return None

    async def _retry(self, id: str) -> None:
        operation = write("POST", f"tasks/{id}/retry")
        await call_unless_absent(self._run.scope, operation, {"deadline_ms": math.inf})
