"""The session interface of the OpenAI Agents SDK."""

import math
from collections.abc import Awaitable, Callable
from typing import Any, Self, cast

from agents import RunConfig, RunHooks, RunState, SessionSettings, TResponseInputItem

from .. import AsyncHoldfast, AsyncTask, Holdfast, InvalidArgument, SessionFields, Task, safe_id
from .. import _checks as check
from .._builders import SESSION
from ._deferred import Deferred
from ._log import Log
from ._rounds import Rounds
from ._run import AgentRun

LIMIT: check.Shape = {"limit": check.integer(-(2**63))}


def _fields_of(user_id: str | None, ttl_ms: float | None) -> SessionFields:
    fields: SessionFields = {"user_id": user_id, "ttl_ms": ttl_ms}
    check.keywords(fields, SESSION)
    return fields


def _settings_of(given: SessionSettings | dict[str, Any] | None) -> SessionSettings:
    if isinstance(given, SessionSettings):
        return given
    if given is not None:
        check.fields(LIMIT)(given, "session_settings")
    return SessionSettings(**given or {})


class HoldfastSession:
    """Keeps a conversation as a session with one event for each item.

    Use it as `Runner.run(agent, text, session=HoldfastSession(hf, "chat-7"))`, with either kind of
    client. `id` may be any string. `user_id` and `ttl_ms` apply when the session is created.
    A session that belongs to another user than `user_id` raises Conflict.
    """

    session_id: str
    """The session's id in Holdfast. Use it to create tasks and to follow the session."""
    session_settings: SessionSettings | None

    def __init__(
        self,
        hf: Holdfast | AsyncHoldfast,
        id: str,
        *,
        user_id: str | None = None,
        ttl_ms: float | None = None,
        session_settings: SessionSettings | dict[str, Any] | None = None,
    ) -> None:
        if not isinstance(hf, Holdfast | AsyncHoldfast):
            raise InvalidArgument("hf", "must be a Holdfast or an AsyncHoldfast")
        self.session_id = safe_id(id)
        self.session_settings = _settings_of(session_settings)
        self._history: Log | Deferred = Log(
            hf.as_async(), self.session_id, _fields_of(user_id, ttl_ms)
        )

    @classmethod
    def of(
        cls,
        task: Task | AsyncTask,
        *,
        user_id: str | None = None,
        ttl_ms: float | None = None,
        session_settings: SessionSettings | dict[str, Any] | None = None,
    ) -> Self:
        """Returns the task's session. Its changes commit exactly once, when the task completes."""
        if not isinstance(task, Task | AsyncTask):
            raise InvalidArgument("task", "must be the task that a worker's handler got")
        if task.session_id is None:
            raise InvalidArgument("task.session_id", "is None: create the task with a session_id")
        fields = _fields_of(task.user_id if user_id is None else user_id, ttl_ms)
        session = cls(task.client, task.session_id, session_settings=session_settings)
        # Use the id as it is: safe_id() could escape it twice.
        session.session_id = task.session_id
        session._history = Deferred(task, Log(task.client.as_async(), task.session_id, fields))
        return session

    @classmethod
    async def run[T](
        cls,
        task: Task | AsyncTask,
        input: str | list[TResponseInputItem] | RunState[Any, Any],
        run_agent: Callable[..., Awaitable[T]],
        *,
        run_config: RunConfig | None = None,
        hooks: RunHooks[Any] | None = None,
        model_timeout_ms: float = 300_000,
        user_id: str | None = None,
        ttl_ms: float | None = None,
        session_settings: SessionSettings | dict[str, Any] | None = None,
    ) -> T:
        """Calls `run_agent` with keyword arguments for `Runner.run`, which uses the task's session.

        Each finished round of tools is stored, and a retry continues after it. The task waits
        through an outage of the model, which includes a call that exceeds `model_timeout_ms`.
        """
        if not isinstance(input, str | list | RunState):
            raise InvalidArgument("input", "must be a string, a list of items, or a RunState")
        if not callable(run_agent):
            raise InvalidArgument("run_agent", "must be a function")
        if not isinstance(run_config, RunConfig | None):
            raise InvalidArgument("run_config", "must be a RunConfig")
        check.milliseconds(model_timeout_ms, "model_timeout_ms")
        session = cls.of(task, user_id=user_id, ttl_ms=ttl_ms, session_settings=session_settings)
        rounds = Rounds(task, task.user_id if user_id is None else user_id)
        config = run_config or RunConfig()
        run = AgentRun(task, rounds, config, hooks or RunHooks(), model_timeout_ms)
        given = [{"role": "user", "content": input}] if isinstance(input, str) else input
        return await run.execute(given, session, cast(Deferred, session._history), run_agent)

    async def get_items(self, limit: int | None = None) -> list[TResponseInputItem]:
        """Returns the last `limit` items, oldest first.

        `limit` defaults to that of `session_settings`. If neither is set, all items are returned.
        """
        if limit is None and self.session_settings is not None:
            limit = self.session_settings.limit
        check.keywords({"limit": limit}, LIMIT)
        return await self._history.read(math.inf if limit is None else max(0, limit))

    async def add_items(self, items: list[TResponseInputItem]) -> None:
        """Adds all items or none."""
        check.list_of(check.json_object, least=0)(items, "items")
        await self._history.add(items)

    async def pop_item(self) -> TResponseInputItem | None:
        """Removes the newest item, and returns it."""
        return cast("TResponseInputItem | None", await self._history.pop())

    async def clear_session(self) -> None:
        await self._history.clear()
