# Generated from ../_async by scripts/make_sync.py. Do not edit.
from typing import Unpack

from .. import _builders as build
from .. import _checks as check
from .. import _options as opt
from .._cluster import Scope
from .._rows import Schedule, load
from .call import call, call_unless_absent
from .rows import Rows


class Schedules:
    """A schedule creates a task at each time that matches its cron expression."""

    def __init__(self, scope: Scope) -> None:
        self._scope = scope

    def put(self, id: str, **fields: Unpack[opt.SchedulePut]) -> Schedule:
        """Creates or replaces the schedule.

        Safe at each startup: the next run time and an operator's pause are kept.
        """
        reply = call(self._scope, build.write_schedule("PUT", id, fields), fields)
        return load(Schedule, reply.body)

    def get(self, id: str, **options: Unpack[opt.ReadOptions]) -> Schedule | None:
        operation = build.get(build.schedule_path(id), options)
        reply = call_unless_absent(self._scope, operation, options)
        return None if reply is None else load(Schedule, reply.body)

    def patch(self, id: str, **fields: Unpack[opt.SchedulePatch]) -> Schedule:
        reply = call(self._scope, build.write_schedule("PATCH", id, fields), fields)
        return load(Schedule, reply.body)

    def delete(self, id: str, **options: Unpack[opt.ConditionsWrite]) -> bool:
        """Deletes the schedule, but not its tasks. Returns False if it did not exist."""
        path = build.schedule_path(id)
        operation = build.plain("DELETE", path, options, check.CONDITIONS, check.WRITE)
        return call_unless_absent(self._scope, operation, options) is not None

    def list(self, **options: Unpack[opt.ListOptions]) -> Rows[Schedule]:
        return Rows(self._scope, "schedules", Schedule, options, {})
