"""Stores an answer's tool results while it runs, in case its task ends while no worker has it.

The task's own attempts ignore this partial message, because they replay their steps or checkpoints.
So a failure to store it fails nothing.
"""

import asyncio
from collections.abc import Callable

from ..._client import AsyncTask
from ..._errors import HoldfastError, logger
from .._calls import INTERRUPTED, calls_of, interrupted, is_finished
from .._log import Log, is_message, is_replayed_by, replayed_event_of
from .._values import Message, size_of
from .assembler import Chunk

# Each result is written at once until the writes of an attempt total this. After that, the message
# must have grown by half, so that all writes total at most three times its size.
WHOLE_BYTES = 64 * 1024


def count_results(message: Message) -> int:
    calls = calls_of(message)
    return sum(is_finished(call) and call.get("errorText") != INTERRUPTED for call in calls)


class Partial:
    def __init__(
        self, task: AsyncTask, log: Log, base: Message, shorten: Callable[[Message], Message]
    ) -> None:
        self._task, self._session_id, self._shorten = task, log.session_id, shorten
        last = next(filter(is_message, reversed(log.events)), None)
        last = last if last and is_replayed_by(task.id, last.id) else None
        self.message: Message = last.data if last else base
        """The newest stored version."""
        self.may_have_written = False
        self._seq = last.seq if last else None
        self._stored_results = count_results(self.message)
        self._results = count_results(base)
        self._size_bytes = self._written_bytes = self._grown_bytes = 0
        self._build: Callable[[], Message] | None = None  # Set while a write is due.
        self._saving: asyncio.Task[None] | None = None

    def note(self, chunk: Chunk, is_result: bool) -> None:
        """For each chunk of a call. Building the message to measure it would take too long."""
        self._grown_bytes += size_of(chunk)
        self._results += is_result

    def save_soon(self, build: Callable[[], Message]) -> None:
        """For a result. If that is worth a write, it builds and stores the message meanwhile."""
        self._build = build
        if self._saving is None or self._saving.done():
            self._saving = asyncio.create_task(self._save_while_due())

    async def _save_while_due(self) -> None:
        while (build := self._build) is not None:
            self._build = None
            next_bytes = self._size_bytes + self._grown_bytes
            is_cheap = self._written_bytes + next_bytes <= WHOLE_BYTES
            is_affordable = is_cheap or 2 * self._grown_bytes >= self._size_bytes
            if is_affordable and self._results > self._stored_results:
                await self._save(build())

    async def save(self, message: Message) -> None:
        """For the end of an attempt after which the task runs again."""
        await self.settle()
        await self._save(message)

    async def settle(self) -> None:
        """Waits for the write that is under way, and begins no other."""
        self._build = None
        if self._saving is not None:
            await asyncio.shield(self._saving)

    def abandon(self) -> None:
        if self._saving is not None:
            self._saving.cancel()

    async def _save(self, message: Message) -> None:
        if count_results(message) <= self._stored_results:
            return
        message = self._shorten(interrupted(message))
        self._size_bytes, self._grown_bytes = size_of(message), 0
        self._written_bytes += self._size_bytes
        if (results := count_results(message)) <= self._stored_results:
            return
        self.may_have_written = True
        session_id, seq = self._session_id, self._seq
        try:
            async with self._task.client.transaction() as tx:
                if seq is not None:
                    tx.sessions.rewind(session_id, seq - 1, expected_seq=seq, or_skip=True)
                tx.sessions.append(session_id, [replayed_event_of(self._task.id, message)])
        except HoldfastError as error:
            logger.warning("cannot store the partial message of task %r: %s", self._task.id, error)
            return
        self.message, self._stored_results = message, results
        self._seq = tx.results[-1].body["last_seq"]
