"""What the route does with a chat in the cluster."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial

from .._collector import Operations
from .._ids import new_id
from .._operation import Operation
from .._rows import Session, TaskRow, load
from ._delta import ChatState, with_ended_calls_closed
from ._errors import failure_of
from ._further_parts import delete_edits, delete_further_parts
from ._log import (
    ANSWER,
    END,
    Entry,
    Log,
    event_of,
    first_query_of,
    has_parts,
    incomplete_event_of,
    is_left_by,
    is_overtaken,
    not_a_message,
)
from ._on_send import Additions, Admit
from ._owned_chat import ChatBusy, OwnedChat, has_ended, is_due, until_undisturbed
from ._plan import Position, Sending, Situation, StalePage, plan
from ._threads import delete_thread
from ._titles import lacks_title, title_of
from ._validation import refusal_of
from ._values import MAX_APPENDED, Json, Message, is_same


@dataclass(frozen=True)
class Snapshot:
    state: ChatState
    log: Log
    unfinished: list[TaskRow]
    """The answers and the lane's other tasks, also those that are not due."""
    session: Session | None = None
    newest: TaskRow | None = None
    """The most recently created answer that is still stored."""

    @property
    def last(self) -> Entry | None:
        return self.state.entries[-1] if self.state.entries else None

    @property
    def due(self) -> list[TaskRow]:
        """The tasks that keep the chat busy."""
        return [*filter(is_due, self.unfinished)]

    def situation_at(self, position: Position) -> Situation:
        newest, last, task_id = self.newest, self.last, self.state.task_id
        ends_with_followed = (
            newest is not None
            and newest.id == position.following
            and last is not None
            and last.message.get("role") == "assistant"
            and _has_written(newest, last)
        )
        is_busy_elsewhere = task_id not in (None, position.following)
        return Situation(self.state.entries, ends_with_followed, is_busy_elsewhere)

    def changed_among(self, messages: list[Message]) -> list[Message]:
        stored = {id(entry.message) for entry in self.state.entries}
        return [message for message in messages if id(message) not in stored]

    def count_kept(self, messages: list[Message]) -> int:
        """How many of the stored messages stay if `messages` replace the entries."""
        kept = 0
        for entry, message in zip(self.state.entries, messages, strict=False):
            if entry.seq == 0 or entry.message is not message:
                return kept
            kept += 1
        # A worker continues the stored form of a message, so that form must have the closed calls
        # which the page shows.
        if kept == len(messages) and not is_same(
            messages[-1], self.log.entries()[kept - 1].message
        ):
            return kept - 1
        return kept

    def rewinding_seq(self, kept: int, added: list[Message]) -> int:
        """Where to rewind so that `kept` entries stay.

        A new version of the last answer spares the application's events.
        """
        replaced = self.state.entries[kept:]
        if not replaced or replaced[0].seq == 0:
            return self.state.last_seq
        if len(replaced) == 1 and added and added[0].get("role") == "assistant":
            return self.log.seq_before_last(replaced[0].message)
        return self.log.seq_before(replaced[0].message)


def _has_written(newest: TaskRow, last: Entry) -> bool:
    """Whether the newest answer that is still stored has written the chat's last message."""
    if is_left_by(newest.id, last.event_id):
        return True
    # A failed task is kept longer than later ones, so it may only seem to be the newest.
    if newest.status == "failed":
        return False
    # The application's own messages have no event id. A page names a cancelled task long enough for
    # others to write.
    is_own = last.message.get("id") == newest.id
    return is_own or (last.event_id is not None and newest.status != "cancelled")


def _answers_among(tasks: list[TaskRow]) -> list[TaskRow]:
    return [task for task in tasks if task.type == ANSWER and is_due(task)]


def _oldest_unfinished(answers: list[TaskRow]) -> str | None:
    return next((task.id for task in reversed(answers) if not has_ended(task)), None)


def _missed_response(state: ChatState, last: Message, position: Position) -> ChatState | None:
    """If the page has already sent this message, but missed the response: that response."""
    if position.seen_seq is None or position.target_seq is not None or last["role"] != "user":
        return None
    entries = state.entries
    end = max((i for i, e in enumerate(entries, 1) if e.message.get("role") == "user"), default=0)
    task_id = entries[end].message.get("id", state.task_id) if entries[end:] else state.task_id
    if task_id is None or end == 0 or not is_same(entries[end - 1].message, last):
        return None
    return replace(state, entries=entries[:end], last_seq=entries[end - 1].seq, task_id=task_id)


class Chat(OwnedChat):
    """One user's access to one chat."""

    async def load(self, from_seq: int) -> ChatState:
        snapshot = await self._checked_snapshot(from_seq)
        state, newest = snapshot.state, snapshot.newest
        if state.task_id is not None or newest is None or newest.status != "failed":
            return state
        task = await self.hf.tasks.get(newest.id, consistency="linearizable")  # With its payload.
        if task is None or is_overtaken(task, snapshot.last):
            return state
        return replace(state, failure=failure_of(newest))

    async def task(self, task_id: str) -> TaskRow | None:
        """None if the chat has no such answer, or no longer."""
        moment = await self._moment()
        tasks = moment.tasks if moment.session else []
        return next((task for task in tasks if task.id == task_id and task.type == ANSWER), None)

    async def unfinished_answer(self) -> str | None:
        """The id of the oldest answer that has not ended."""
        return _oldest_unfinished(_answers_among((await self._moment()).tasks))

    async def stop(self, task_id: str | None = None) -> None:
        """Cancels the tasks that keep the chat busy, and returns when the half answer is stored.

        A stop that names a task can arrive late, so it spares other answers, and does nothing once
        that task has ended.
        """

        async def repair() -> bool:
            return await self._repair(await self._snapshot(END))

        tasks = [*filter(is_due, self._unfinished_in(await self._moment()))]
        if any(task_id in (None, task.id) for task in tasks):
            await self._cancel([t.id for t in tasks if task_id in (None, t.id) or t.type != ANSWER])
            await until_undisturbed(repair)

    async def send(self, sending: Sending, position: Position, admit: Admit | None) -> ChatState:
        last = sending.messages[-1]
        is_reference = position.target_seq is not None and not last["parts"]
        if last["role"] == "user" and not is_reference and (refusal := refusal_of(last)):
            raise refusal
        return await until_undisturbed(partial(self._try_to_send, sending, position, admit))

    async def _try_to_send(
        self, sending: Sending, position: Position, admit: Admit | None
    ) -> ChatState | None:
        snapshot = await self._checked_snapshot(position.from_seq)
        state, last = snapshot.state, sending.messages[-1]
        if response := _missed_response(state, last, position):
            return response
        # An answer is stopped only for an acceptable request. One that continues that answer can be
        # checked only then.
        is_continuing = last["id"] == state.task_id
        messages = [] if is_continuing else plan(snapshot.situation_at(position), sending, position)
        if any(task.type != ANSWER for task in snapshot.due):
            raise ChatBusy
        additions = Additions()
        if admit is not None:
            additions = await admit(snapshot.changed_among(messages), sending.fields.get("body"))
        if state.task_id is not None:
            await self._cancel([state.task_id])
            return None
        # Once a new message follows, the last answer is not rewritten any more.
        if len(messages) > len(state.entries) and await self._repair(snapshot):
            return None
        payload = {**sending.fields, **additions.payload, "message_id": last["id"]}
        return await self._commit(snapshot, messages, payload, additions.effects)

    async def append(self, messages: Sequence[Message]) -> None:
        """Stores the messages whose id the chat lacks, and starts no answer."""
        for message in messages:
            # A worker can store an answer without parts.
            is_empty_answer = message["role"] == "assistant" and not message["parts"]
            if not is_empty_answer and (refusal := refusal_of(message)):
                raise refusal
        await until_undisturbed(partial(self._try_to_append, messages))

    async def _try_to_append(self, messages: Sequence[Message]) -> bool | None:
        snapshot = await self._checked_snapshot(0)
        stored = [entry.message for entry in snapshot.state.entries]
        ids = {message["id"] for message in stored if isinstance(message.get("id"), str)}
        added = [message for message in messages if message["id"] not in ids]
        if not added and snapshot.session is not None:
            return False
        if snapshot.due:
            raise ChatBusy
        if await self._repair(snapshot):
            return None
        async with self.hf.transaction() as tx:
            self._replace(tx, snapshot, stored + added, len(stored))
        return True

    async def clear(self, position: Position) -> None:
        """Stops the tasks that keep the chat busy, and removes all messages and the title."""
        stopped = [position.following] if position.following else []
        await until_undisturbed(partial(self._try_to_clear, position, stopped))

    async def _try_to_clear(self, position: Position, stopped: list[str]) -> bool | None:
        """Adds the ids of the tasks that it cancels to `stopped`."""
        seen_seq = position.seen_seq or 0
        snapshot = await self._snapshot(seen_seq)
        if (session := snapshot.session) is None:
            return False
        task_ids = [task.id for task in snapshot.due]
        stopped += task_ids
        if not snapshot.situation_at(position).may_clear(seen_seq, stopped):
            raise StalePage
        if task_ids:
            await self._cancel(task_ids)
            return None
        await delete_thread(self.hf, self.id)
        async with self.hf.transaction() as tx:
            tx.sessions.rewind(self.id, 0, expected_seq=session.last_seq, if_match=session.revision)
            tx.sessions.patch(self.id, metadata={"title": None})
        await delete_further_parts(self.hf, self.id)
        return True

    async def delete(self) -> None:
        """Also cancels the tasks that are not due."""
        await until_undisturbed(self._try_to_delete)

    async def _try_to_delete(self) -> bool | None:
        moment = await self._moment()
        if moment.session is None:
            return False
        if tasks := self._unfinished_in(moment):
            await self._cancel([task.id for task in tasks])
            return None
        # The thread goes first, because a repeated request needs the session to know its owner.
        await delete_thread(self.hf, self.id)
        await self.hf.sessions.delete(self.id, if_match=moment.session.revision)
        await delete_further_parts(self.hf, self.id)
        return True

    async def _checked_snapshot(self, from_seq: int) -> Snapshot:
        """For loading and sending. A chat that no page can show can still be deleted."""
        snapshot = await self._snapshot(from_seq)
        for entry in snapshot.state.entries:
            if not has_parts(entry.message):
                raise not_a_message(self.id, entry.seq)
        return snapshot

    async def _snapshot(self, from_seq: int) -> Snapshot:
        return await until_undisturbed(partial(self._try_to_read, from_seq))

    async def _try_to_read(self, from_seq: int) -> Snapshot | None:
        """None if the log changes between two requests: the tasks and log could lack an answer."""
        initial = [Entry(0, None, None, message) for message in self._settings.initial_messages]
        moment = await self._moment(first_query_of(from_seq))
        unfinished = self._unfinished_in(moment)
        if (session := moment.session) is None:
            return Snapshot(ChatState(initial), Log(self.id), unfinished)
        log = await Log.read(self.hf, self.id, from_seq, moment.page)
        answers = _answers_among(moment.tasks)
        task_id = _oldest_unfinished(answers)
        await log.add_further_parts(self.hf, task_id)
        if moment.has_further_reads or log.has_further_reads:
            later = await self.session()
            if later is None or later.last_seq != session.last_seq:
                return None

        entries = with_ended_calls_closed(log.entries(task_id), task_id) or initial
        is_whole = bool(log.events) and log.events[0].seq == session.first_seq
        state = ChatState(
            entries, session.last_seq, task_id, None if is_whole else session.first_seq
        )
        return Snapshot(state, log, unfinished, session, answers[0] if answers else None)

    async def _repair(self, snapshot: Snapshot) -> bool:
        """Stores the last message in its final form, if its task ended while no worker had it.

        Returns False if it has that form.
        """
        state, log, newest, last = snapshot.state, snapshot.log, snapshot.newest, snapshot.last
        if state.task_id is not None or last is None or last.seq == 0:
            return False
        if not log.is_partial(last) and is_same(last.message, log.entries()[-1].message):
            return False
        event = incomplete_event_of(newest.id, last.message) if newest else event_of(last.message)
        async with self.hf.transaction() as tx:
            tx.sessions.rewind(
                self.id, state.last_seq, expected_seq=state.last_seq
            )  # Only a check.
            log.replace_last(tx, event)
            delete_edits(tx, log.further_keys_of(last.message))
        return True

    def _replace(
        self, tx: Operations, snapshot: Snapshot, messages: list[Message], kept: int
    ) -> int:
        """Replaces the entries after the first `kept`.

        Returns the index of the result that has the new `last_seq`.
        """
        session, state, added = snapshot.session, snapshot.state, messages[kept:]
        is_first = not state.entries or state.entries[0].seq == 0
        title = title_of(messages) if is_first else None
        index = 0
        if session is None:
            self._create_session(tx, title)
        else:
            after_seq = snapshot.rewinding_seq(kept, added)
            index = tx.sessions.rewind(
                self.id, after_seq, expected_seq=state.last_seq, if_match=session.revision
            )
        for i in range(0, len(added), MAX_APPENDED):
            index = tx.sessions.append(self.id, [*map(event_of, added[i : i + MAX_APPENDED])])
        if session is not None and title is not None and lacks_title(session):
            tx.sessions.patch(self.id, metadata={"title": title})
        return index

    async def _commit(
        self,
        snapshot: Snapshot,
        messages: list[Message],
        payload: Json,
        effects: Sequence[Operation],
    ) -> ChatState:
        """Replaces the entries with `messages`, and creates the task that answers the last one."""
        state, entries = snapshot.state, snapshot.state.entries
        kept = snapshot.count_kept(messages)
        added = messages[kept:]
        task_id = new_id()
        async with self.hf.transaction() as tx:
            replacement = self._replace(tx, snapshot, messages, kept)
            creation = self._create_answer(tx, task_id, payload, snapshot.unfinished)
            for effect in effects:
                tx._add(effect)

        last_seq = tx.results[replacement].body["last_seq"]
        created_at = load(TaskRow, tx.results[creation].body["items"][0]).created_at
        numbered = enumerate(added, last_seq - len(added) + 1)
        appended = [Entry(seq, None, created_at, message) for seq, message in numbered]
        return replace(state, entries=entries[:kept] + appended, last_seq=last_seq, task_id=task_id)
