from collections.abc import AsyncGenerator, Sequence
from typing import Literal, Unpack

from .. import _builders as build
from .. import _checks as check
from .. import _options as opt
from .._background.draft import DraftWriter
from .._cluster import Scope
from .._frames import SESSION_FRAMES, Snapshot
from .._operation import Options, with_query
from .._rows import Append, Event, Session, SessionFrame, SessionRow, Trim, load
from .._silence import LONGEST_HEARTBEAT_MS, SHORTEST_HEARTBEAT_MS
from . import streams
from .call import call, call_unless_absent
from .rows import AsyncRows

FILTERS = {
    "agent_id": check.label,
    "user_id": check.label,
    "status": check.session_status,
    "sort": check.one_of("created", "updated"),
}
EVENT_FILTERS = {"after_seq": check.integer(), "before_seq": check.integer()}
HEARTBEAT = {"heartbeat_ms": check.integer(SHORTEST_HEARTBEAT_MS, LONGEST_HEARTBEAT_MS)}


def _path_of(id: str | None, rest: str = "") -> str:
    return build.path_of("sessions", id) + rest


class AsyncSessions:
    """A session is a conversation: a document and a log of events.

    An id of None is rejected. The types allow it only so that `task.session_id` can be passed.
    """

    def __init__(self, scope: Scope) -> None:
        self._scope = scope

    async def _write(
        self, method: str, path: str, fields: Options, *more: check.Shape
    ) -> SessionRow:
        operation = build.write_session(method, path, fields, check.WRITE, *more)
        return load(SessionRow, (await call(self._scope, operation, fields)).body)

    async def create(self, **fields: Unpack[opt.SessionCreate]) -> SessionRow:
        """Creates a session with an id that the server chooses."""
        return await self._write("POST", "sessions", fields)

    async def put(self, id: str | None, **fields: Unpack[opt.SessionWrite]) -> SessionRow:
        """Creates the session, or replaces its document. Its events are kept.

        Without the argument `user_id`, the owner is kept too. None removes the owner.
        """
        return await self._write("PUT", _path_of(id), fields, check.SESSION_CONDITIONS)

    async def get(self, id: str | None, **options: Unpack[opt.ReadOptions]) -> Session | None:
        """Returns the session, or None if it does not exist or was deleted."""
        reply = await call_unless_absent(self._scope, build.get(_path_of(id), options), options)
        return None if reply is None else load(Session, reply.body)

    async def patch(self, id: str | None, **fields: Unpack[opt.SessionWrite]) -> SessionRow:
        """Applies a merge patch. None resets a field, or removes a `state` or `metadata` key."""
        return await self._write("PATCH", _path_of(id), fields, check.SESSION_CONDITIONS)

    async def delete(self, id: str | None, **options: Unpack[opt.SessionDelete]) -> bool:
        """Deletes the session, and blocks its id for a day. Returns False if it did not exist."""
        operation = build.plain(
            "DELETE", _path_of(id), options, check.SESSION_CONDITIONS, check.WRITE
        )
        return await call_unless_absent(self._scope, operation, options) is not None

    async def touch(self, id: str | None, **options: Unpack[opt.SessionTouch]) -> None:
        """Restarts the session's TTL."""
        await call(self._scope, build.touch_session(id, options), options)

    async def append(
        self, id: str | None, events: Sequence[opt.NewEvent], **options: Unpack[opt.AppendWrite]
    ) -> Append:
        """Appends all events or none. With `create`, the session need not exist."""
        operation = build.append(id, events, options, check.WRITE)
        return load(Append, (await call(self._scope, operation, options)).body)

    async def rewind(self, id: str | None, after_seq: int, **options: Unpack[opt.CutWrite]) -> Trim:
        """Removes the events whose sequence number is above `after_seq`."""
        operation = build.cut(id, "after_seq", after_seq, options, check.WRITE)
        return load(Trim, (await call(self._scope, operation, options)).body)

    async def trim(self, id: str | None, before_seq: int, **options: Unpack[opt.CutWrite]) -> Trim:
        """Removes the events whose sequence number is below `before_seq`."""
        operation = build.cut(id, "before_seq", before_seq, options, check.WRITE)
        return load(Trim, (await call(self._scope, operation, options)).body)

    def events(self, id: str | None, **filters: Unpack[opt.EventFilters]) -> AsyncRows[Event]:
        """Lists the events, by default oldest first. A missing session raises NotFound on read."""
        return AsyncRows(self._scope, _path_of(id, "/events"), Event, filters, EVENT_FILTERS)

    def list(self, **filters: Unpack[opt.SessionFilters]) -> AsyncRows[SessionRow]:
        """Lists the sessions, newest first, without their `state`."""
        return AsyncRows(self._scope, "sessions", SessionRow, filters, FILTERS)

    def follow(
        self,
        id: str | None,
        *,
        after_seq: int | None = None,
        tasks: Literal["unfinished"] | None = None,
        heartbeat_ms: int | None = None,
    ) -> AsyncGenerator[SessionFrame]:
        """Yields the session's frames, across failovers, until the caller stops iterating.

        With `heartbeat_ms`, it reconnects when three heartbeats of that interval are missing.
        """
        query = {"after_seq": after_seq, "tasks": tasks}
        check.keywords(query, EVENT_FILTERS, {"tasks": check.one_of("unfinished")})
        check.keywords({"heartbeat_ms": heartbeat_ms}, HEARTBEAT)
        path = with_query(_path_of(id, "/events"), query)
        return streams.follow(self._scope.cluster, path, SESSION_FRAMES, heartbeat_ms)

    def view(
        self, id: str | None, *, last: int | None = None, heartbeat_ms: int | None = None
    ) -> AsyncGenerator[Snapshot]:
        """Yields a snapshot of the session's events, drafts and tasks after each change.

        The session need not exist yet. With `last`, the view starts with only the newest `last`
        events. `heartbeat_ms` is as in `follow()`.
        """
        check.keywords({"last": last}, {"last": check.integer()})
        check.keywords({"heartbeat_ms": heartbeat_ms}, HEARTBEAT)
        return streams.view(self._scope.cluster, _path_of(id, "/events"), last, heartbeat_ms)

    def draft(self, id: str | None, *, session_epoch: int | None = None) -> DraftWriter:
        """Creates a draft, which streams an unfinished event. Handlers use `task.draft()`."""
        return DraftWriter(self._scope, _path_of(id), session_epoch)
