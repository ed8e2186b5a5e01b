"""A chat's state on its way from the route to a page, without the messages that the page has."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import datetime

from ._calls import with_decisions_closed
from ._log import Entry, has_parts
from ._values import Json, Message, only


@dataclass(frozen=True)
class ChatState:
    """A chat, or its end, at one moment."""

    entries: list[Entry]
    last_seq: int = 0
    task_id: str | None = None
    """Of the unfinished answer."""
    first_seq: int | None = None
    """If earlier messages precede the entries: the number of the log's first event."""
    failure: str | None = None
    """The error message, if the last answer failed."""


def stamp_of(time: datetime) -> str:
    """Formats a time as a node does, because a page compares these texts."""
    return time.isoformat(timespec="milliseconds").replace("+00:00", "Z")


def _unless_none(**members: object) -> Json:
    return {name: value for name, value in members.items() if value is not None}


def to_delta(state: ChatState, seen_seq: int, sent: Sequence[Message] = ()) -> Json:
    """Leaves only the id of a message that the page has `seen` earlier, or has just `sent`."""
    sent_objects = set(map(id, sent))

    def json_of(entry: Entry) -> Json:
        source = "seen" if 0 < entry.seq <= seen_seq else None
        source = "sent" if id(entry.message) in sent_objects else source
        return {
            "seq": entry.seq,
            "event_id": entry.event_id,
            "created_at": stamp_of(entry.created_at) if entry.created_at else "",
            "message": only(entry.message, "id") if source else entry.message,
            **_unless_none(finish_reason=entry.finish_reason, source=source),
        }

    return {
        "entries": [json_of(entry) for entry in state.entries],
        "last_seq": state.last_seq,
        "task_id": state.task_id,
        **_unless_none(first_seq=state.first_seq, failure=state.failure),
    }


def with_ended_calls_closed(entries: list[Entry], task_id: str | None) -> list[Entry]:
    """Closes the decided calls that no task will execute: their answer ended without a worker."""

    def closed(entry: Entry) -> Entry:
        is_answered = task_id is not None and entry is entries[-1]
        if is_answered or entry.message.get("role") != "assistant" or not has_parts(entry.message):
            return entry
        message = with_decisions_closed(entry.message)
        return entry if message is entry.message else replace(entry, message=message)

    return [closed(entry) for entry in entries]
