"""Runs one attempt of an answer, and decides what is stored when it ends."""

import asyncio
from collections.abc import Awaitable
from dataclasses import dataclass
from typing import Literal, Protocol

from ..._background.endings import RunEnded
from ..._checks import MOST_ROWS
from ..._client import AsyncTask
from ..._errors import HoldfastError, InvalidArgument, logger
from ..._fitting import warn_of_removed
from .._log import Entry, Log, is_left_by, is_overtaken
from .._values import Message, is_same
from .history import entries_of
from .prompt import with_all_calls_decided
from .stream import Stream
from .writer import Writer, final_if_full

Ending = Literal["complete", "stopped", "failed", "partial"]
"""A partial answer is still running, or will run again."""


@dataclass(frozen=True)
class Turn:
    earlier: list[Entry]
    """The messages that were read, without the one that the answer continues."""
    base: Message
    """The message that the answer continues, or an empty one. Its calls are finished or decided."""
    retry_id: str | None
    """Set if the task was retried by hand, and continues what it has stored in `base`."""
    stream: Stream


class Framework(Protocol):
    """One attempt's use of an agent."""

    finish_reason: str | None

    async def read_log(self) -> Log:
        """Reads as much of the chat as the agent needs."""

    def resumable(self, message: Message) -> Message:
        """Returns the part of the task's own incomplete message that a retry continues."""

    async def run(self, turn: Turn) -> None:
        """Runs the agent, adds its chunks to the turn's stream, and raises its own exception."""

    def message(self, turn: Turn, ending: Ending) -> Message:
        """Returns the message to store, when the answer has ended in this way."""


def check_task(task: AsyncTask) -> None:
    if not isinstance(task, AsyncTask):
        raise InvalidArgument("task", "must be the AsyncTask of an `async def` handler")
    if task.session_id is None:
        raise InvalidArgument("task.session_id", "is None, but a chat is a session")


async def _has_older_steps(task: AsyncTask, last: Entry) -> bool:
    """A task that names no message answers the newest question, unless its steps are older."""
    names_message = isinstance(task.payload, dict) and "message_id" in task.payload
    if not task.steps or names_message or last.message["role"] != "user" or not last.created_at:
        return False
    records = task.client.tasks.steps(task.id, limit=MOST_ROWS, consistency="linearizable")
    steps = (record for record in await records.to_list() if record.kind == "step")
    return any(step.created_at < last.created_at for step in steps)


async def _read_chat(task: AsyncTask, framework: Framework) -> tuple[Log, list[Entry]]:
    """If the task has left an incomplete message, first removes what a retry cannot continue."""
    entries = entries_of(task, log := await framework.read_log())
    if entries and is_left_by(task.id, (last := entries[-1]).event_id):
        kept = framework.resumable(last.message)
        if log.is_partial(last) or not is_same(kept, last.message):
            await Writer(task, log, last.message).replace(kept)
            entries = entries_of(task, log := await framework.read_log())
    return log, entries


async def _keep(task: AsyncTask, keeping: Awaitable[None]) -> None:
    """Awaits the last write of an attempt. A stop can still arrive, and must not abandon it."""

    async def keep() -> None:
        try:
            await keeping
        except HoldfastError as error:
            logger.warning("cannot store the incomplete answer of task %r: %s", task.id, error)

    writing = asyncio.create_task(keep())
    try:
        await asyncio.shield(writing)
    finally:
        await writing


async def answer(task: AsyncTask, framework: Framework) -> object:
    """Answers the task's chat, and returns the task's result."""
    run = task._run
    run.convert_refusal = final_if_full
    log, entries = await _read_chat(task, framework)
    last = entries[-1] if entries else None
    if is_overtaken(task, last) or (last and await _has_older_steps(task, last)):
        return {"skipped": "the chat has changed since this task was created"}
    base: Message = {"id": task.id, "role": "assistant", "parts": []}
    if last and last.message["role"] == "assistant":
        base |= entries.pop().message
    left_id = last.event_id if last and is_left_by(task.id, last.event_id) else None
    writer = Writer(task, log, base)
    stream = Stream(task, writer.partial, lambda: framework.message(turn, "partial"))
    turn: Turn = Turn(entries, with_all_calls_decided(base), left_id and left_id[-8:], stream)

    turn.stream.add({"type": "start", "messageId": base["id"]})
    try:
        await framework.run(turn)
        if run.is_interrupted or (run.steps and run.steps.has_ended):
            raise RunEnded("the run has ended")  # The agent has caught that exception.
        message = framework.message(turn, "complete")
        await turn.stream.deliver()
        await writer.complete(message, framework.finish_reason, turn.stream.id)
    except (Exception, RunEnded, BaseExceptionGroup, asyncio.CancelledError) as error:
        if task.stop_reason == "cancelled":
            await _keep(task, writer.keep(framework.message(turn, "stopped")))
        elif not (isinstance(error, asyncio.CancelledError) or run.will_run_again(error)):
            await _keep(task, writer.keep(framework.message(turn, "failed")))
        elif not run.is_abandoned:
            await _keep(task, writer.partial.save(framework.message(turn, "partial")))
        raise
    finally:
        writer.partial.abandon()
        warn_of_removed(task.id, writer.removed)
    return None
