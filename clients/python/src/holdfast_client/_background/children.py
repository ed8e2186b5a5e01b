"""Implements task.children(): creates child tasks, and collects their outcomes.

Outcomes are read from the children's rows: the parent's wake-up carries no data, and may repeat.
"""

import math
from collections import deque
from collections.abc import Awaitable, Callable, Sequence
from typing import Any

from .. import _builders as build
from .. import _checks as check
from .._async.call import call_unless_absent
from .._collector import Operations
from .._errors import InvalidArgument
from .._operation import Operation, encode, write
from .._options import NewChild
from .._rows import OWN_RECORDS, ChildOutcome, TaskRow, load
from . import child_rows
from .history import History
from .run import Run
from .step import Step

MOST_CHILDREN = 5000
TASKS_PER_OPERATION = 256
PAGE_CHILDREN = 254
PAGE_BYTES = 1 << 20
TASK_BYTES = 32 << 20

Store = Callable[[str, Any, list[Operation]], Awaitable[Any]]
"""A function that commits a step's name, value and effects, and returns the stored value."""
Entry = dict[str, Any]
"""A child's outcome in its stored JSON form."""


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


def _entry_of(id: str, status: str, child: TaskRow | None = None) -> Entry:
    result = child.result if child and status == "succeeded" else None
    error = vars(child.error) if child and child.error and status == "failed" else None
    return {"id": id, "status": status, "result": result, "error": error}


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
    """The state of one task.children() call. Invalid arguments raise InvalidArgument."""

    def __init__(self, run: Run, history: History, name: str, tasks: Sequence[NewChild]) -> None:
        self._run = run
        self._history = history
        self._name = name
        self._wait_end = history.wait_ends.get(name)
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
        """Returns the outcomes, or None if the parent must wait. Runs in the background thread."""
        if self._creation is None:
            value = self._history.outcomes.pop(self._name).result
        else:
            value = await store(self._name, *self._creation)
        match value:
            case {"key": str(key), "count": int(count)}:
                must_wait = self._creation is not None and count > 0 and not self._wait_end
                return None if must_wait else await self._copy(store, key, count)
            case _:
                problem = "is that of a stored step that created no children: choose another"
                raise InvalidArgument("name", problem)

    async def _copy(self, store: Store, key: str, count: int) -> list[ChildOutcome] | None:
        """Stores the children's outcomes as steps, and returns them.

        A replay uses the stored outcomes, so retrying a child later cannot change them. Returns
        None if the parent must wait.
        """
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
            if not unstored:
                effects.tasks.signal(self._run.row.id, self._name, or_skip=True)
            stored += await store(name, page, effects._seal())
        return [load(ChildOutcome, entry) for entry in stored]

    async def _read(self, ids: list[str]) -> deque[Entry] | None:
        """Returns the children's final outcomes, or None if the parent must wait."""
        scope, parent = self._run.scope, self._run.row.id
        if self._wait_end is not None:
            await child_rows.end_children(scope, parent, ids)
        entries = {id: _entry_of(id, "cancelled") for id in ids}
        parents, stopped, size, is_complete = [], [], 0, True
        async for child in child_rows.children_of(scope, parent, True, ids):
            if (status := child_rows.status_of(child, self._wait_end)) is None:
                is_complete = False
                stopped += [child.id] if child.ended_at else []
                continue
            parents += [child.id] if child_rows.may_have_descendants(child) else []
            entries[child.id] = _entry_of(child.id, status, child)
            if (size := size + _size_of(entries[child.id])) > TASK_BYTES:
                remedy = "let the children store large data elsewhere, and return a reference to it"
                raise InvalidArgument("results", f"exceed a task's 32 MiB: {remedy}")
        # Outcomes must be final, so make sure that no descendant can still commit.
        if is_complete:
            await child_rows.end_descendants(scope, parents)
            return deque(entries.values())
        if self._wait_end is not None:
            return await self._read(ids)  # A child was retried meanwhile, so end it again.
        await child_rows.for_each(self._retry, stopped)
        return None

    async def _retry(self, id: str) -> None:
        operation = write("POST", f"tasks/{id}/retry")
        await call_unless_absent(self._run.scope, operation, {"deadline_ms": math.inf})
