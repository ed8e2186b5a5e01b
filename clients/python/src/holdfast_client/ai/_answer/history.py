"""Reads the end of a chat for a worker."""

from collections.abc import Callable
from contextlib import aclosing

from ..._background.endings import Fail
from ..._client import AsyncTask
from .._calls import lacks_state
from .._errors import ChatRefused
from .._log import (
    Entry,
    Log,
    events_backwards,
    has_parts,
    is_message,
    is_replayed_by,
    not_a_message,
    unless_absent,
)
from .._values import Message
from .prompt import is_own_call

IsFirst = Callable[[Message, int], bool]
"""Gets a message and its number from the end, from 1. Returns whether no earlier one is needed."""


async def _read_back(task: AsyncTask, session_id: str, is_first: IsFirst, likely: int) -> Log:
    log, count, newer = Log(session_id), 0, None
    with unless_absent():
        async with aclosing(events_backwards(task.client, session_id, limit=likely)) as events:
            async for event in events:
                log.events.append(event)
                is_replayed = is_replayed_by(task.id, event.id)
                if is_replayed or not (is_message(event) and isinstance(event.data, dict)):
                    continue
                if newer is None or newer != event.data.get("id"):  # Otherwise, an old version.
                    count, newer = count + 1, event.data.get("id")
                    if is_first(event.data, count):
                        break
    log.events.reverse()
    return log


async def read_log(task: AsyncTask, is_first: IsFirst | None = None, likely: int = 1) -> Log:
    """Reads the whole log, or back to `is_first`, which is `likely` so many events from the end."""
    session_id = task.session_id or ""
    if is_first is None:
        log = await Log.read(task.client, session_id)
    else:
        log = await _read_back(task, session_id, is_first, likely)
    await log.add_further_parts(task.client)
    return log


def _check(session_id: str, entry: Entry) -> None:
    message, event = entry.message, f'event {entry.seq} of the session "{session_id}"'
    if not has_parts(message):
        raise Fail(str(not_a_message(session_id, entry.seq)), retry=False)
    if message.get("role") not in ("user", "assistant", "system"):
        raise Fail(f'{event} needs the "role" user, assistant or system', retry=False)
    if message["role"] == "assistant" and any(
        is_own_call(part) and lacks_state(part) for part in message["parts"]
    ):
        remedy = "convert it to the form of AI SDK 5 or later"
        raise Fail(f'{event} has a tool part without a "state": {remedy}', retry=False)


def entries_of(task: AsyncTask, log: Log) -> list[Entry]:
    """The messages, without the partial ones that the task replays.

    Fails the task if an import or the application has stored something else as a message.
    """
    others = [event for event in log.events if not is_replayed_by(task.id, event.id)]
    try:
        entries = Log(log.session_id, others).entries()
    except ChatRefused as error:
        raise Fail(str(error), retry=False) from None
    for entry in entries:
        _check(log.session_id, entry)
    return entries
