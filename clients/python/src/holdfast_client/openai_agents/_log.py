"""Stores the items of a conversation as the events of a session."""

import math
from collections.abc import Sequence
from typing import Any

from .. import AsyncHoldfast, Conflict, Event, HoldfastError, NewEvent, Operations, SessionFields
from .._errors import OWNER_DIFFERS, is_absence

EVENT_TYPE = "agent_item"
MOST_EVENTS = 256
MOST_ROWS = 500


class Log:
    def __init__(self, hf: AsyncHoldfast, id: str, fields: SessionFields) -> None:
        self._hf = hf
        self._id = id
        self._fields = fields
        self._is_owner_checked = False

    async def read(self, limit: float) -> list[Any]:
        events, _ = await self.read_events(limit)
        return [event.data for event in events]

    async def add(self, items: Sequence[Any]) -> None:
        async with self._hf.transaction() as tx:
            self.add_in(tx, items)

    async def pop(self) -> Any:
        while True:
            events, last_seq = await self.read_events(1)
            if not events:
                return None
            try:
                await self._hf.sessions.rewind(self._id, events[0].seq - 1, expected_seq=last_seq)
                return events[0].data
            except HoldfastError as error:
                has_changed = isinstance(error, Conflict) and error.type == "sequence-conflict"
                if not has_changed and not is_absence(error):
                    raise

    async def clear(self) -> None:
        await self.check_owner()
        async with self._hf.transaction() as tx:
            self.clear_in(tx)

    async def check_owner(self) -> bool:
        """Raises Conflict if the session belongs to another user.

        Reads and rewinds name no user for the nodes to compare. Returns False if there is no
        session to check yet: another user may still create it.
        """
        user_id = self._fields.get("user_id")
        if self._is_owner_checked or user_id is None:
            return True
        session = await self._hf.sessions.get(self._id, consistency="linearizable")
        if session is None:
            return False
        if session.user_id not in (None, user_id):
            detail = "the session belongs to another user"
            path = f"/v1/namespaces/{self._hf.namespace}/sessions/{self._id}"
            problem = {"status": 409, "type": OWNER_DIFFERS, "detail": detail}
            raise Conflict(f"GET {path}: {detail}", method="GET", path=path, problem=problem)
        self._is_owner_checked = True
        return True

    async def read_events(
        self, limit: float, before_seq: int | None = None
    ) -> tuple[list[Event], int]:
        """Returns the events of the newest `limit` items, and the session's last seq.

        With `before_seq`, only events with a lower seq are read.
        """
        if limit > 0 and not await self.check_owner():
            return [], 0
        events: list[Event] = []
        last_seq = None
        rows = int(min(limit, MOST_ROWS))
        while len(events) < limit:
            try:
                page = await self._hf.sessions.events(
                    self._id,
                    order="desc",
                    before_seq=before_seq,
                    limit=rows,
                    consistency="linearizable",
                ).page()
            except HoldfastError as error:
                if is_absence(error):
                    return [], 0
                raise
            last_seq = last_seq or page.last_seq
            events += [event for event in page.items if event.type == EVENT_TYPE]
            if page.next_cursor is None:
                break
            before_seq = page.items[-1].seq
            rows = min(2 * rows, MOST_ROWS)  # Read more: other event types may be mixed in.
        # The pages were read newest first. Return the items oldest first.
        return events[: None if limit == math.inf else int(limit)][::-1], last_seq or 0

    def add_in(self, tx: Operations, items: Sequence[Any]) -> list[int]:
        """Adds operations to `tx` that append `items` as events. Returns their indexes in `tx`."""
        events: list[NewEvent] = [{"type": EVENT_TYPE, "data": item} for item in items]
        return [
            tx.sessions.append(self._id, events[i : i + MOST_EVENTS], create=self._fields)
            for i in range(0, len(events), MOST_EVENTS)
        ]

    def clear_in(self, tx: Operations) -> int:
        """Removes all events, but keeps the session: a deleted id cannot be reused for a day."""
        return tx.sessions.rewind(self._id, 0, or_skip=True)

    def cut_in(self, tx: Operations, seq: int, last_seq: int) -> int:
        """Removes the events from `seq` on, provided that the log still ends at `last_seq`."""
        return tx.sessions.rewind(self._id, seq - 1, expected_seq=last_seq)
