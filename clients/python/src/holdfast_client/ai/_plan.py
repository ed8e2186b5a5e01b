"""Decides what a page's request changes in a chat.

A page cannot write the assistant's messages, and cannot remove or continue a message that it has
not seen.
"""

from dataclasses import dataclass
from itertools import takewhile
from typing import Any

from ._calls import calls_by_id, calls_of, is_decided, with_decisions_closed, with_tool_results
from ._errors import ChatRefused
from ._log import Entry, is_left_by
from ._validation import refusal_of
from ._values import MAX_APPENDED, MAX_MESSAGE_BYTES, Message, is_same, size_of


class StalePage(ChatRefused):
    def __init__(self) -> None:
        super().__init__(409, "the chat has changed since this page loaded it")


@dataclass(frozen=True)
class Sending:
    messages: list[Message]
    """At least one."""
    is_regenerating: bool
    fields: dict[str, Any]
    """The request's `body`, if it has one."""


@dataclass(frozen=True)
class Position:
    """What a page has seen."""

    from_seq: int
    """The number of the first stored message that the request concerns."""
    seen_seq: int | None
    """The number of its last stored message. None for a page that does not track numbers."""
    seen_id: str | None
    """For a page that does not track numbers: the id of its last message, if that is known."""
    target_seq: int | None
    """The number of the request's last message, if the page has it from the log."""
    following: str | None
    """The task whose answer the page has been receiving."""


@dataclass(frozen=True)
class Situation:
    entries: list[Entry]
    ends_with_followed: bool
    """The last message is the answer that the page has been receiving."""
    is_busy_elsewhere: bool
    """An answer is being written, and the page does not receive it."""

    def is_seen(self, seen_seq: int) -> bool:
        last_seq = self.entries[-1].seq if self.entries else 0
        return not self.is_busy_elsewhere and (self.ends_with_followed or last_seq == seen_seq)

    def may_clear(self, seen_seq: int, task_ids: list[str]) -> bool:
        """Like `is_seen`, but ignores the answers of these tasks, which the request stops."""

        def is_stopped(entry: Entry) -> bool:
            message_id = entry.message.get("id")
            return any(id == message_id or is_left_by(id, entry.event_id) for id in task_ids)

        unseen = [entry for entry in self.entries if entry.seq > seen_seq]
        has_only_stopped = bool(unseen) and all(map(is_stopped, unseen))
        return self.is_seen(seen_seq) or (has_only_stopped and not self.is_busy_elsewhere)


def _may_change(situation: Situation, index: int, last: Message, position: Position) -> bool:
    """Whether the request may replace or continue the entry at `index`, and remove later ones."""
    message, *later = (entry.message for entry in situation.entries[index:])
    is_question = last["role"] == "user"
    if is_question and not later and not situation.is_busy_elsewhere and is_same(last, message):
        return True
    if position.seen_seq is not None:
        return situation.is_seen(position.seen_seq)
    if later:
        is_seen = position.seen_id is not None and later[-1].get("id") == position.seen_id
        return is_seen or all(each.get("role") != "user" for each in later)
    if is_question:
        return True
    # Without numbers, only the content shows whether another tab has decided a call or continued
    # the message.
    merged, sent = with_tool_results(message, last), calls_by_id(last)
    return (
        not situation.is_busy_elsewhere
        and len(merged["parts"]) <= len(last["parts"])
        and all(
            call.get("state") == sent.get(id, {}).get("state")
            for id, call in calls_by_id(merged).items()
        )
    )


def _new_messages(stored: list[Message], sent: list[Message]) -> list[Message]:
    """The page's new messages. Before the last one there may be others, whose requests failed.

    Those that were refused are left out, or they would block the chat.
    """
    ids = {message["id"] for message in stored if isinstance(message.get("id"), str)}
    accepted = sent[-1:]
    room_bytes = MAX_MESSAGE_BYTES - size_of(accepted)
    unsent = takewhile(lambda m: m["role"] == "user" and m["id"] not in ids, reversed(sent[:-1]))
    for message in unsent:
        if refusal_of(message) is None and (size_bytes := size_of(message)) <= room_bytes:
            room_bytes -= size_bytes
            accepted.append(message)
    return accepted[::-1]


def _with_earlier_results(
    stored: list[Message], kept: int, tail: list[Message], sent: list[Message]
) -> list[Message]:
    """The first `kept` stored messages, and then `tail`.

    The former get the page's tool results, as far as one transaction can rewrite them.
    """
    sent_by_id = {message["id"]: message for message in sent}
    messages = [*stored[:kept], *tail]
    for i in reversed(range(max(len(messages) - MAX_APPENDED, 0), kept)):
        if not isinstance(id := stored[i].get("id"), str) or id not in sent_by_id:
            continue
        merged = with_tool_results(stored[i], sent_by_id[id], is_followed=i < len(stored) - 1)
        if merged is stored[i] or refusal_of(merged):
            continue
        if size_of([merged, *messages[i + 1 :]]) <= MAX_MESSAGE_BYTES:
            messages[i] = with_decisions_closed(merged)
    return messages


def _continued(target: Message, sending: Sending) -> Message:
    """The stored answer `target`, with the results that the request's last message has."""
    *others, last = sending.messages
    continued = with_tool_results(target, last)
    if continued is not target:
        if refusal := refusal_of(continued):
            raise refusal
    elif not sending.is_regenerating and any(is_decided(c) for m in others for c in calls_of(m)):
        raise ChatRefused(409, "the approval request has expired, because later messages follow it")
    return continued


def plan(situation: Situation, sending: Sending, position: Position) -> list[Message]:
    """The messages that replace the situation's entries. An unchanged one is the same object."""
    stored = [entry.message for entry in situation.entries]
    sent, last = sending.messages, sending.messages[-1]
    index = next((i for i, message in enumerate(stored) if message.get("id") == last["id"]), None)

    if index is None and last["role"] == "user" and position.target_seq is None:
        return _with_earlier_results(stored, len(stored), _new_messages(stored, sent), sent)
    if index is None or stored[index].get("role") != last["role"]:
        raise ChatRefused(409, "the chat has changed: its last message is different")
    if not _may_change(situation, index, last, position):
        raise StalePage
    target = stored[index]
    if last["role"] == "user":
        # A page omits the parts of a message that it has not changed.
        replacement = target if not last["parts"] or is_same(last, target) else last
    elif index < len(stored) - 1 and not sending.is_regenerating:
        raise StalePage
    else:
        replacement = _continued(target, sending)
    return _with_earlier_results(stored, index, [replacement], sent)
