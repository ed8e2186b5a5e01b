"""Parses text/event-stream, and builds a session's snapshot from its frames."""

import json
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from ._rows import Changes, Draft, Event, Mark, Open, Reset, Rewind, SessionFrame, TaskChange, load
from ._silence import SHORTEST_HEARTBEAT_MS

SESSION_FRAMES = {"message": Event, "rewind": Rewind, "draft": Draft, "task": TaskChange}
CHANGE_FRAMES = {"message": Changes, "mark": Mark, "reset": Reset}


class FrameParser:
    """Parses one response from arbitrary chunks. A frame is complete at its blank line."""

    def __init__(self, kinds: Mapping[str, type], last_id: str | None) -> None:
        self.last_id = last_id
        self.heartbeat_ms: int | None = None  # The interval that the node has announced.
        self._kinds = kinds
        self._line: list[bytes] = []
        self._ended_with_return = False
        self._fields: dict[bytes, list[bytes]] = {}

    def push(self, piece: bytes) -> list[Any]:
        """Returns the completed frames. If one is malformed, raises ValueError."""
        start = 1 if self._ended_with_return and piece.startswith(b"\n") else 0
        self._ended_with_return = piece.endswith(b"\r")
        *lines, rest = re.split(rb"\r\n|\r|\n", piece[start:])
        if lines:
            lines[0] = b"".join([*self._line, lines[0]])
            self._line = []
        self._line.append(rest)

        frames: list[Any] = []
        # `self.last_id` advances only if all these frames are valid.
        last_id = self.last_id
        for line in lines:
            if line:
                name, _, value = line.partition(b":")
                if name in (b"id", b"event", b"data"):
                    self._fields.setdefault(name, []).append(value.removeprefix(b" "))
                elif not name:
                    self._take_comment(line)
                continue
            fields, self._fields = self._fields, {}
            if b"data" in fields:
                kind = self._kinds.get(fields.get(b"event", [b"message"])[-1].decode())
                if kind is not None:
                    frames.append(load(kind, json.loads(b"\n".join(fields[b"data"]))))
                last_id = fields[b"id"][-1].decode() if b"id" in fields else last_id
        self.last_id = last_id
        return frames

    def _take_comment(self, line: bytes) -> None:
        match = re.fullmatch(rb":heartbeat (\d{1,5})", line)
        if match and int(match[1]) >= SHORTEST_HEARTBEAT_MS:
            self.heartbeat_ms = int(match[1])


@dataclass(frozen=True)
class Snapshot:
    events: tuple[Event, ...] = ()
    drafts: Mapping[str, tuple[Any, ...]] = field(default_factory=dict)
    """The parts of unfinished events, by draft id. Such an event may never be appended."""
    tasks: Mapping[str, TaskChange] = field(default_factory=dict)
    """Tasks by id: the newest, all unfinished ones, and any that changed while connected."""
    connected: bool = False

    def after(self, frames: Iterable[SessionFrame]) -> "Snapshot":
        events: list[Event] | None = None  # The events are copied only if they change.
        drafts, tasks = dict(self.drafts), dict(self.tasks)
        for frame in frames:
            if isinstance(frame, Open):
                drafts, tasks = {}, {}
            elif isinstance(frame, TaskChange):
                tasks[frame.id] = frame
            elif isinstance(frame, Draft):
                drafts[frame.id] = (*drafts.get(frame.id, ())[: frame.from_], *frame.parts)
                if not drafts[frame.id]:
                    del drafts[frame.id]
            elif isinstance(frame, Event):
                events = list(self.events) if events is None else events
                events.append(frame)
                drafts.pop(frame.id or "", None)
            else:
                earlier = self.events if events is None else events
                events = [event for event in earlier if event.seq <= frame.after_seq]
        log = self.events if events is None else tuple(events)
        return replace(self, events=log, drafts=drafts, tasks=tasks, connected=True)
