from typing import Unpack

from .. import _builders as build
from .. import _checks as check
from .. import _options as opt
from .._cluster import Scope
from .._rows import Schedule, load
from .call import call, call_unless_absent
from .rows import AsyncRows


class AsyncSchedules:
    """Each schedule creates a task whenever its time has come."""

    def __init__(self, scope: Scope) -> None:
        self._scope = scope

    async def put(self, id: str, **fields: Unpack[opt.SchedulePut]) -> Schedule:
        """Can be called at each start of a program: the next time and an operator's pause stay."""
        reply = await call(self._scope, build.write_schedule("PUT", id, fields), fields)
        return load(Schedule, reply.body)

    async def get(self, id: str, **options: Unpack[opt.ReadOptions]) -> Schedule | None:
        operation = build.get(build.schedule_path(id), options)
        reply = await call_unless_absent(self._scope, operation, options)
        return None if reply is None else load(Schedule, reply.body)

    async def patch(self, id: str, **fields: Unpack[opt.SchedulePatch]) -> Schedule:
        reply = await call(self._scope, build.write_schedule("PATCH", id, fields), fields)
        return load(Schedule, reply.body)

    async def delete(self, id: str, **options: Unpack[opt.ConditionsWrite]) -> bool:
        """False if there was no such schedule. Its tasks stay."""
        path = build.schedule_path(id)
        operation = build.plain("DELETE", path, options, check.CONDITIONS, check.WRITE)
        return await call_unless_absent(self._scope, operation, options) is not None

    def list(self, **options: Unpack[opt.ListOptions]) -> AsyncRows[Schedule]:
        return AsyncRows(self._scope, "schedules", Schedule, options, {})
