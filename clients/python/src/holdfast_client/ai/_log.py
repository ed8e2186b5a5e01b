"""How a chat is kept in a session: a message is an event, and an answer is a task in its lane.

If consecutive messages have the same id, they are versions of one message, and the last one counts.
"""

from collections.abc import AsyncGenerator, Iterator
from contextlib import aclosing, contextmanager
from dataclasses import dataclass, field, replace
from datetime import datetime
from functools import reduce
from itertools import takewhile
from typing import Self

from .._checks import MOST_ROWS
from .._client import AsyncHoldfast
from .._collector import Operations
from .._errors import NotFound, is_absence
from .._ids import new_id
from .._options import NewEvent
from .._rows import Event, Page, TaskRow
from ._errors import ChatRefused
from ._further_parts import FurtherParts, read_further_parts, with_edit
from ._reads import with_further_pages
from ._values import Json, Message, without

MESSAGE = "message"
PARTIAL_MESSAGE = "partial_message"  # An unfinished answer, up to its last finished tool call.
ANSWER = "answer"  # The type of a task. Its payload has the request's `body`, and `message_id`.
END = 2**63  # As `from_seq`, it reads only the last message.


@dataclass(frozen=True)
class Entry:
    """A message, and the event that holds it."""

    seq: int
    """0 for an initial message that is not stored yet."""
    event_id: str | None
    """For a complete answer, the id of its draft."""
    created_at: datetime | None
    """None for an initial message that is not stored yet."""
    message: Message
    finish_reason: str | None = None


@contextmanager
def unless_absent() -> Iterator[None]:
    """Ends the block if its session or task does not exist."""
    try:
        yield
    except NotFound as error:
        if not is_absence(error):
            raise


def event_of(message: Message, finish_reason: str | None = None) -> NewEvent:
    reason = {} if finish_reason is None else {"finish_reason": finish_reason}
    return {"type": MESSAGE, "data": {**without(message, "finish_reason"), **reason}}


def _prefix_of(task_id: str) -> str:
    return f"{task_id[-90:]}:"


def incomplete_event_of(task_id: str, message: Message) -> NewEvent:
    """The event's id names the task, which continues the answer if it runs again."""
    return {"id": _prefix_of(task_id) + new_id(), "type": MESSAGE, "data": message}


def replayed_event_of(task_id: str, message: Message) -> NewEvent:
    """A partial message that the task's own attempts ignore, because they replay its parts."""
    return {"id": f"{_prefix_of(task_id)}r{new_id()}", "type": PARTIAL_MESSAGE, "data": message}


def is_replayed_by(task_id: str, event_id: str | None) -> bool:
    return (event_id or "").startswith(f"{_prefix_of(task_id)}r")


def is_left_by(task_id: str | None, event_id: str | None) -> bool:
    return task_id is not None and (event_id or "").startswith(_prefix_of(task_id))


def is_overtaken(task: TaskRow, last: Entry | None) -> bool:
    """Whether others have changed the chat, which ends with `last`, since the task was created."""
    message_id = task.payload.get("message_id") if isinstance(task.payload, dict) else None
    if last is None:
        return message_id is not None
    if is_left_by(task.id, last.event_id):
        return False
    if message_id is not None and message_id != last.message.get("id"):
        return True
    # An application's own task may have replaced an older one, whose creation time it then has.
    if message_id is None and last.message.get("role") == "user":
        return False
    return last.created_at is not None and last.created_at > task.created_at


def has_parts(message: Message) -> bool:
    """An import or an application can store any JSON as a message."""
    parts = message.get("parts")
    return isinstance(parts, list) and all(
        isinstance(part, dict) and isinstance(part.get("type"), str) for part in parts
    )


def not_a_message(session_id: str, seq: int) -> ChatRefused:
    return ChatRefused(
        422,
        f'event {seq} of the session "{session_id}" is not a message of the AI SDK: '
        'its data must have "parts", a list of objects with a "type"',
    )


def is_message(event: Event) -> bool:
    return event.type in (MESSAGE, PARTIAL_MESSAGE)


def _is_version(event: Event, message: Message) -> bool:
    is_object = isinstance(event.data, dict)
    return is_message(event) and is_object and event.data.get("id") == message.get("id")


async def events_backwards(
    hf: AsyncHoldfast, session_id: str, before_seq: int | None = None, limit: int = 1
) -> AsyncGenerator[Event]:
    """Yields the events, the newest first. A missing session raises NotFound.

    The pages begin with `limit` events and grow, because the wanted event is usually near, and
    those before it may be large.
    """
    while before_seq is None or before_seq > 1:
        limit = min(limit, MOST_ROWS)
        rows = hf.sessions.events(
            session_id, before_seq=before_seq, order="desc", limit=limit, consistency="linearizable"
        )
        events = (await rows.page()).items
        for event in events:
            yield event
        before_seq, limit = events[-1].seq if events else 0, 2 * limit


def first_query_of(from_seq: int) -> Json:
    """For the first page of a log that starts at `from_seq`."""
    if from_seq == END:
        return {"order": "desc", "limit": 1}
    return {"after_seq": max(from_seq - 1, 0), "limit": MOST_ROWS}


@dataclass
class Log:
    """The events of a chat, or the last ones. An application may add events of its own types."""

    session_id: str
    events: list[Event] = field(default_factory=list)
    further: dict[str, FurtherParts] = field(default_factory=dict)
    """By the id of a partial message's event. `add_further_parts()` sets it."""
    has_further_reads: bool = False
    """Requests have followed that for the first page, so the log may mix several revisions."""

    @classmethod
    async def read(
        cls, hf: AsyncHoldfast, session_id: str, from_seq: int = 0, first: Page[Event] | None = None
    ) -> Self:
        """Starts at the last message whose number is at most `from_seq`.

        `first` is the page for `first_query_of(from_seq)`, if the caller has read it. A session
        that does not exist has an empty log.
        """
        log = cls(session_id)
        with unless_absent():
            query = first_query_of(from_seq)
            rows = hf.sessions.events(session_id, **query, consistency="linearizable")
            first = first or await rows.page()
            if from_seq == END:
                later, start_seq = first.items, first.items[0].seq if first.items else 0
            else:
                log.has_further_reads = first.next_cursor is not None
                later, start_seq = await with_further_pages(first, rows), from_seq
            earlier: list[Event] = []
            has_start = later and later[0].seq == start_seq and later[0].type == MESSAGE
            if start_seq > 1 and not has_start:
                log.has_further_reads = True
                async with aclosing(events_backwards(hf, session_id, start_seq)) as events:
                    async for event in events:
                        earlier.append(event)
                        if event.type == MESSAGE:
                            break
            log.events = [*reversed(earlier), *later]
        return log

    async def add_further_parts(self, hf: AsyncHoldfast, answering: str | None = None) -> None:
        """Completes the partial messages, unless they are all those of the task `answering`."""
        partials = {i: each for i, each in enumerate(self.events) if each.type == PARTIAL_MESSAGE}
        if all(is_left_by(answering, event.id) for event in partials.values()):
            return
        self.has_further_reads = True
        self.further = await read_further_parts(hf, self.session_id)
        for i, event in partials.items():
            data = reduce(with_edit, self._further_of(event).edits, event.data)
            self.events[i] = replace(event, data=data)

    def further_keys_of(self, message: Message) -> list[str]:
        """The keys of the further parts of this message's versions."""
        versions = (event for event in self.events if _is_version(event, message))
        return [key for event in versions for key in self._further_of(event).keys]

    def _further_of(self, event: Event) -> FurtherParts:
        return self.further.get(event.id or "") or FurtherParts()

    @property
    def last_seq(self) -> int:
        return self.events[-1].seq if self.events else 0

    def entries(self, answering: str | None = None) -> list[Entry]:
        """Omits the partial messages of the task `answering`, because its draft repeats them."""
        entries: list[Entry] = []
        for event in filter(is_message, self.events):
            if event.type == PARTIAL_MESSAGE and is_left_by(answering, event.id):
                continue
            if event.data is None:
                raise not_a_message(self.session_id, event.seq)
            message = dict(event.data) if isinstance(event.data, dict) else {}
            finish_reason = message.pop("finish_reason", None)
            if entries and "id" in message and entries[-1].message.get("id") == message["id"]:
                entries.pop()
            entries.append(Entry(event.seq, event.id, event.created_at, message, finish_reason))
        return entries

    def is_partial(self, entry: Entry) -> bool:
        found = (event.type for event in reversed(self.events) if event.seq == entry.seq)
        return next(found, None) == PARTIAL_MESSAGE

    def seq_before(self, message: Message) -> int:
        """Where to rewind to remove all versions of this message."""
        versions = (event.seq for event in self.events if _is_version(event, message))
        return next(versions, self.last_seq + 1) - 1

    def seq_before_last(self, message: Message) -> int:
        """Where to rewind to remove the last message's versions that no other event follows."""
        old = [*takewhile(lambda each: _is_version(each, message), reversed(self.events))]
        return old[-1].seq - 1 if old else self.last_seq

    def replace_last(self, tx: Operations, event: NewEvent) -> None:
        """Appends a version of the last message.

        Removes its earlier versions, unless other events would go with them.
        """
        if (after_seq := self.seq_before_last(event["data"])) < self.last_seq:
            tx.sessions.rewind(self.session_id, after_seq, expected_seq=self.last_seq, or_skip=True)
        tx.sessions.append(self.session_id, [event])
