# Generated from ../_async by scripts/make_sync.py. Do not edit.
import builtins
import math
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any, Unpack

from .. import _builders as build
from .. import _checks as check
from .. import _options as opt
from .._cluster import Scope
from .._collector import Operations
from .._errors import Fenced
from .._operation import Options, read, write
from .._rows import OWN_RECORDS, StepRecord, TaskRow, load
from .._time import has_passed, now
from .call import call, call_unless_absent
from .rows import Rows
from .transaction import Transaction

SHORTEST_WAIT_MS = 2000
LONGEST_WAIT_MS = 30_000
FILTERS = {
    "agent_id": check.id,
    "session_id": check.id,
    "user_id": check.label,
    "blocks": check.id,
    "parent": check.id,
    "status": check.one_of("queued", "running", "succeeded", "failed", "cancelled"),
    "values": check.boolean,
}
STEP_FILTERS = {"kind": check.one_of("step", "wait"), "name": check.label, "values": check.boolean}


def _is_of_handler(record: StepRecord) -> bool:
    return not record.name.startswith(OWN_RECORDS)


class Tasks:
    """A task is a unit of work in an agent's queue."""

    def __init__(self, scope: Scope) -> None:
        self._scope = scope

    def create(self, agent_id: str, **fields: Unpack[opt.TaskWrite]) -> TaskRow:
        reply = call(self._scope, build.create_task(agent_id, fields, check.WRITE), fields)
        return load(TaskRow, reply.body["items"][0])

    def create_many(
        self, tasks: Sequence[opt.NewTask], **options: Unpack[opt.WriteOptions]
    ) -> builtins.list[TaskRow]:
        """Creates up to 256 tasks atomically."""
        reply = call(self._scope, build.create_tasks(tasks, options, check.WRITE), options)
        return [load(TaskRow, row) for row in reply.body["items"]]

    def get(self, id: str, **options: Unpack[opt.ReadOptions]) -> TaskRow | None:
        operation = build.get(build.path_of("tasks", id), options)
        reply = call_unless_absent(self._scope, operation, options)
        return None if reply is None else load(TaskRow, reply.body)

    def list(self, **filters: Unpack[opt.TaskFilters]) -> Rows[TaskRow]:
        """Lists the tasks, newest first unless `order` is "asc"."""
        return Rows(self._scope, "tasks", TaskRow, filters, FILTERS)

    def wait(
        self, id: str, *, wait_ms: float = math.inf, **options: Unpack[opt.CallOptions]
    ) -> TaskRow:
        """Waits until the task has ended, with any status, and returns it.

        If `wait_ms` passes first, returns the unfinished task.
        """
        path = build.path_of("tasks", id)
        check.limit_ms(wait_ms, "wait_ms")
        check.keywords(options, check.CALL)
        began = now()
        end = began + wait_ms
        while True:
            # `part_ms` is the length of one long poll. It starts small, because a frozen node is
            # noticed only when the poll is overdue, and it grows so that long waits stay cheap.
            most_ms = min(max(end - now(), 0), LONGEST_WAIT_MS)
            part_ms = math.ceil(min(max((now() - began) / 2, SHORTEST_WAIT_MS), most_ms))
            operation = replace(read(path, wait_ms=part_ms), wait_ms=part_ms, extension_ms=most_ms)
            task = load(TaskRow, (call(self._scope, operation, options)).body)
            if task.status not in ("queued", "running") or has_passed(end):
                return task

    def _change(self, id: str, step: str, options: Options) -> TaskRow:
        path = f"{build.path_of('tasks', id)}/{step}"
        operation = build.plain("POST", path, options, check.CONDITIONS, check.WRITE)
        return load(TaskRow, (call(self._scope, operation, options)).body)

    def cancel(self, id: str, **options: Unpack[opt.ConditionsWrite]) -> TaskRow:
        """Cancels the task: at once if it is queued, or else by asking its handler to stop."""
        return self._change(id, "cancel", options)

    def retry(
        self, id: str, *, now: bool = False, **options: Unpack[opt.ConditionsWrite]
    ) -> TaskRow:
        """Requeues a failed or cancelled task. With `now`, a queued task skips its back-off."""
        check.boolean(now, "now")
        if not now:
            return self._change(id, "retry", options)
        check.keywords(options, check.CONDITIONS, check.WRITE)
        operation = write("POST", f"{build.path_of('tasks', id)}/retry", {"now": True}, options)
        return load(TaskRow, (call(self._scope, operation, options)).body)

    def signal(
        self, id: str, name: str, value: Any = None, **options: Unpack[opt.WriteOptions]
    ) -> StepRecord:
        """Signals the task's wait `name`, even before the wait begins. The first signal wins."""
        operation = build.signal(id, name, value, options, check.WRITE)
        return load(StepRecord, (call(self._scope, operation, options)).body)

    def steps(self, id: str, **filters: Unpack[opt.StepFilters]) -> Rows[StepRecord]:
        """Lists the task's stored steps and waits, sorted by kind and name.

        Omits the records that the client library stores for its own use.
        """
        path = f"{build.path_of('tasks', id)}/steps"
        return Rows(self._scope, path, StepRecord, filters, STEP_FILTERS, _is_of_handler)

    def decide(
        self,
        id: str,
        result: Any,
        *,
        effects: Callable[[Operations], object] | None = None,
        **options: Unpack[opt.CallOptions],
    ) -> TaskRow:
        """Completes a queued task with a person's decision. A second decision raises Fenced.

        `effects` collects operations that commit atomically with the decision.
        """
        path = build.path_of("tasks", id)
        check.json(result, "result")
        check.keywords({**options, "effects": effects}, check.CALL, {"effects": check.function})
        reply = call(self._scope, read(path), {**options, "consistency": "linearizable"})
        task = load(TaskRow, reply.body)
        if task.status != "queued":
            detail = f"the task is {task.status}, so it cannot be decided"
            problem = {"status": 409, "type": "fenced", "detail": detail, "epoch": task.epoch}
            target = f"{self._scope.cluster.base}{path}/complete"
            raise Fenced(f"POST {target}: {detail}", method="POST", path=target, problem=problem)
        with Transaction(self._scope, options) as tx:
            if effects is not None:
                effects(tx)
            tx._add(write("POST", f"{path}/complete", {"epoch": task.epoch, "result": result}))
        return load(TaskRow, tx.results[-1].body)
