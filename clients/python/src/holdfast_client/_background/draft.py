"""The application's interface to a draft."""

import json
from typing import Any

from .. import _checks as check
from .._cluster import Scope
from .._errors import InvalidArgument
from .._ids import new_id
from .._operation import Operation, encode
from . import thread
from .draft_buffer import DraftBuffer
from .draft_sender import sender_of


class DraftWriter:
    """Streams an unfinished event to a session's followers. Sending never blocks or raises."""

    def __init__(self, scope: Scope, session_path: str, session_epoch: int | None) -> None:
        check.keywords({"session_epoch": session_epoch}, check.SESSION_CONDITIONS)
        self.id = new_id()
        """Append the finished event with this id, so that the event replaces the draft."""
        self.parts: list[Any] = []
        """All parts that were added, whether or not they were sent."""
        self._events_path = f"{session_path}/events"
        self._buffer = DraftBuffer(scope, session_path, self.id, session_epoch)

    def add(self, part: Any) -> None:
        buffer = self._buffer
        with buffer.mutex:
            self.parts.append(part)
            if buffer.is_stopped:
                return
            try:
                if not isinstance(part, str):
                    check.json(part, "part")
            except InvalidArgument as error:
                buffer.fail(error)
                return
            if not buffer.parts:
                buffer.scope = buffer.scope.for_background()
            buffer.parts.append(encode(part))
            if not buffer.is_scheduled:
                buffer.is_scheduled = True
                sender = sender_of(buffer.scope.cluster)
                (sender.schedule if buffer.was_sent else sender.begin)(buffer)

    def stop(self) -> None:
        """Stops sending parts. A worker calls this before it commits the task's effects."""
        self._buffer.is_stopped = True

    @property
    def _is_sending(self) -> bool:
        return self._buffer.is_scheduled and not self._buffer.is_stopped

    def _is_replaced_by(self, effect: Operation) -> bool:
        if effect.path != self._events_path or effect.body is None or effect.or_skip:
            return False
        return any(event.get("id") == self.id for event in json.loads(effect.body)["events"])

    def _withdraw(self) -> None:
        """Ends a stopped draft on the nodes, so that the session's followers discard it."""
        thread.soon(sender_of(self._buffer.scope.cluster).withdraw, self._buffer)
