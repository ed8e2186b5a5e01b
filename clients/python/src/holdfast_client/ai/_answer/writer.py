"""Stores the message of one attempt in the log."""

from ..._background.endings import Fail
from ..._client import AsyncTask
from ..._collector import Operations
from ..._errors import HoldfastError
from ..._options import NewEvent
from .._calls import calls_of, interrupted, with_decisions_closed
from .._errors import FULL, is_full
from .._further_parts import delete_edits, size_of_deletion
from .._log import Log, event_of, incomplete_event_of
from .._values import Message, is_same, size_of, why_unstorable
from .partial import Partial, count_results
from .unfinished import fitted, shortened, up_to_last_call

MAX_LOG_BYTES = 64 * 1024 * 1024


def _unstorable(reason: str) -> Fail:
    return Fail(f"could not store the answer: {reason}", retry=False)


def final_if_full(refusal: Exception) -> Exception:
    return _unstorable(FULL) if is_full(refusal) else refusal


class Writer:
    """`base` is the stored message that the attempt continues, or an empty one."""

    def __init__(self, task: AsyncTask, log: Log, base: Message) -> None:
        self._task, self._log, self._base = task, log, base
        self._further_keys = log.further_keys_of(base)
        self.partial = Partial(task, log, base, self._shortened)
        self.removed = 0
        """How many outputs the last stored message has lost."""

    async def complete(self, message: Message, finish_reason: str | None, draft_id: str) -> None:
        """Stores the message with the end of the task."""
        event = event_of(with_decisions_closed(message), finish_reason)
        data, self.removed = fitted(event["data"], size_of_deletion(self._further_keys))
        if reason := why_unstorable(data):
            raise _unstorable(f"it {reason}")
        await self._read_partial()
        if calls_of(data):
            await self._check_session(data)
        self._replace_last(self._task.effects, {**event, "data": data, "id": draft_id})

    async def keep(self, message: Message) -> None:
        """Stores an incomplete message, unless it adds nothing."""
        await self._read_partial()
        message = self._shortened(interrupted(message))
        if count_results(message) < count_results(self.partial.message):
            message = interrupted(self.partial.message)  # The replay has not come that far.
        try:
            await self._keep_if_new(message)
        except HoldfastError as error:
            if not is_full(error):
                raise
            await self._keep_if_new(up_to_last_call(message, len(self._base["parts"])))

    async def _keep_if_new(self, message: Message) -> None:
        if not is_same(message["parts"], self._base["parts"]):
            await self.replace(message)

    async def replace(self, message: Message) -> None:
        """Does not use the task's effects, because a task that has kept them cannot be retried."""
        async with self._task.client.transaction() as tx:
            self._replace_last(tx, incomplete_event_of(self._task.id, message))

    def _shortened(self, message: Message) -> Message:
        message, self.removed = shortened(message, self._base, size_of_deletion(self._further_keys))
        return message

    async def _read_partial(self) -> None:
        """Makes the log end with what this attempt has written, so that it can be replaced."""
        await self.partial.settle()
        if self.partial.may_have_written:
            log = self._log
            self._log = await Log.read(self._task.client, log.session_id, log.last_seq)

    def _replace_last(self, tx: Operations, event: NewEvent) -> None:
        self._log.replace_last(tx, event)
        delete_edits(tx, self._further_keys)

    async def _check_session(self, message: Message) -> None:
        """If the end of the task were refused, the chat would lack the calls that have run."""
        session = await self._task.client.sessions.get(self._log.session_id)
        if session is None or session.status == "closed":
            raise _unstorable("the chat was closed or deleted")
        if session.event_bytes + size_of(message) - size_of(self.partial.message) > MAX_LOG_BYTES:
            raise _unstorable(FULL)
