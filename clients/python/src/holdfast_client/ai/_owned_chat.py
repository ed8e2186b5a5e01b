"""A chat is a session that belongs to one user, and each answer is a task in its lane."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from typing import Any

from .._builders import path_of
from .._checks import MOST_ROWS
from .._client import AsyncHoldfast
from .._collector import Operations
from .._errors import Conflict, HoldfastError, PreconditionFailed, logger
from .._ids import safe_id
from .._operation import given, with_query
from .._rows import Event, Page, Session, SessionRow, TaskChange, TaskRow, load
from ._errors import ChatRefused
from ._log import ANSWER, unless_absent
from ._options import Settings
from ._reads import events_path, page_of, read_together, with_further_pages
from ._titles import id_to_keep
from ._values import Json

RETENTION_MS = 60_000
MOST_ATTEMPTS = 10  # For a request that conflicts with another one of the same chat.
OLD_NODES = "chats need Holdfast 0.10.0 or later on every node; upgrade the nodes first"


@dataclass(frozen=True)
class Moment:
    """A chat at one revision."""

    session: Session | None
    tasks: list[TaskRow]
    """All that name the session, also if it does not exist. The newest is first."""
    has_further_reads: bool
    """The tasks have needed further requests, so the older ones are those of a later revision."""
    page: Page[Event] | None


def has_ended(task: TaskChange) -> bool:
    return task.status not in ("queued", "running")


def is_due(task: TaskRow) -> bool:
    """False for a task that has never started, and waits for its time, such as a reminder."""
    return task.waiting is None or task.waiting.reason != "scheduled"


class ChatBusy(ChatRefused):
    def __init__(self) -> None:
        message = "the chat is busy with another task; wait for it, or stop the chat"
        super().__init__(409, message, "BUSY")


async def until_undisturbed[T](work: Callable[[], Awaitable[T | None]]) -> T:
    """Repeats the work while it returns None, or another request changes or occupies the chat."""
    is_busy = False
    for _ in range(MOST_ATTEMPTS):
        is_busy = False
        try:
            if (result := await work()) is not None:
                return result
        except ChatBusy:
            is_busy = True
        except (Conflict, PreconditionFailed) as error:
            is_busy = error.type == "busy"
            if isinstance(error, Conflict) and not is_busy and error.type != "sequence-conflict":
                raise
    # The work deals with the answers that it finds, so a lane that stays busy has another task,
    # such as a reminder.
    raise ChatBusy() if is_busy else ChatRefused(503, "the chat is changing too often; try again")


class OwnedChat:
    """One user's access to a chat's session and tasks."""

    def __init__(
        self,
        hf: AsyncHoldfast,
        chat_id: str,
        user_id: str,
        settings: Settings,
        session_id: str | None = None,
    ) -> None:
        """`chat_id` is empty if only `session_id` is known."""
        self.hf = hf
        self.id = session_id or safe_id(chat_id)
        """Of the session."""
        self._chat_id = chat_id
        self._user_id = user_id
        self._settings = settings

    async def session(self) -> Session | None:
        session = await self.hf.sessions.get(self.id, consistency="linearizable")
        self._check_owner(session)
        return session

    def _check_owner(self, session: Session | None) -> None:
        if session is not None and session.user_id != self._user_id:
            raise ChatRefused(403, "the chat belongs to another user")

    async def existing_session(self) -> Session:
        if (session := await self.session()) is None:
            raise ChatRefused(404, "there is no such chat")
        return session

    async def rename(self, title: str) -> None:
        async def attempt() -> SessionRow:
            tag = (await self.existing_session()).revision
            return await self.hf.sessions.patch(self.id, metadata={"title": title}, if_match=tag)

        await until_undisturbed(attempt)

    async def _moment(self, query: Json | None = None) -> Moment:
        """Reads the session, its tasks, and the page of events for a `query`, in one request."""
        filters: Json = {"session_id": self.id, "order": "desc", "limit": MOST_ROWS}
        paths = [path_of("sessions", self.id), with_query("tasks", filters)]
        if query is not None:
            paths.append(events_path(self.id, query))
        try:
            found, listed, *events = await read_together(self.hf, paths)
        except HoldfastError as error:
            if (error.status, error.problem.get("field")) != (400, "/ops/1/method"):
                raise
            logger.error(OLD_NODES)
            raise ChatRefused(503, OLD_NODES) from error
        session = found and load(Session, found)
        self._check_owner(session)
        first = page_of(TaskRow, listed)
        rows = self.hf.tasks.list(**filters, consistency="linearizable")
        tasks = await with_further_pages(first, rows)
        page = page_of(Event, events[0]) if session and events else None
        return Moment(session, tasks, first.next_cursor is not None, page)

    def _unfinished_in(self, moment: Moment) -> list[TaskRow]:
        """The answers, and the agent's other tasks in the chat's lane, also if they are not due."""
        # Until its session exists, a chat has no owner, so only a task's own user may stop it.
        is_owned = moment.session is not None
        lane = self._settings.agent_id, self.id
        return [
            task
            for task in moment.tasks
            if (is_owned or task.user_id == self._user_id)
            and not has_ended(task)
            and (task.type == ANSWER or (task.agent_id, task.lane) == lane)
        ]

    async def _cancel(self, task_ids: Sequence[str]) -> None:
        """Returns when the tasks have ended.

        With the newest first, none of them starts in place of a cancelled one.
        """
        for id in task_ids:
            with unless_absent():
                await self.hf.tasks.cancel(id)
        for id in task_ids:
            with unless_absent():
                await self.hf.tasks.wait(id)

    def _create_session(self, tx: Operations, title: str | None) -> None:
        document = self._settings.session
        own = {"title": title, "chat_id": id_to_keep(self._chat_id)}
        metadata = {name: text for name, text in own.items() if text is not None}
        fields: dict[str, Any] = {
            **document,
            "metadata": {**metadata, **given(document, "metadata", {})},
            "agent_id": self._settings.agent_id,
            "user_id": self._user_id,
        }
        tx.sessions.put(self.id, **fields, if_none_match="*")

    def _create_answer(
        self, tx: Operations, task_id: str, payload: Json, unfinished: list[TaskRow]
    ) -> int:
        """The transaction fails while the lane has a task, unless no `unfinished` one is due."""
        chosen = {name: value for name, value in self._settings.task.items() if value is not None}
        fields: dict[str, Any] = {"retention_ms": RETENTION_MS, **chosen}
        return tx.tasks.create(
            self._settings.agent_id,
            id=task_id,
            type=ANSWER,
            payload=payload,
            session_id=self.id,
            user_id=self._user_id,
            when_busy="reject" if not unfinished or any(map(is_due, unfinished)) else "queue",
            **fields,
        )
