"""Finds the checkpoint at which an answer starts, and the graph's input.

Each stored answer has a mark. It names the answer's last checkpoint, and how many of its parts that
covers. A turn starts at the last mark, and its input is what the chat has after that mark.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import takewhile
from typing import Any

from langchain_core.messages import AIMessage, BaseMessage
from langchain_core.runnables import RunnableConfig
from langgraph.constants import END
from langgraph.pregel import Pregel
from langgraph.types import Command, StateSnapshot

from .._background.endings import Fail
from .._causes import member_of
from .._client import AsyncTask
from .._errors import OWNER_DIFFERS, Conflict
from ..ai._answer.attempt import Turn
from ..ai._answer.history import entries_of, read_log
from ..ai._answer.prompt import well_formed
from ..ai._calls import approval_of, calls_by_id, calls_of, closed_call, is_decided
from ..ai._threads import chat_thread_id
from ..ai._values import Json, Message
from ._chat_approvals import answers_in, is_from_graph
from ._chat_messages import as_messages, messages_in, open_calls_in, result_of
from ._config import user_of
from ._saver import HoldfastSaver

EXPIRED = "the approval request has expired"


@dataclass(frozen=True)
class Mark:
    checkpoint_id: str
    parts: int
    omitted: Sequence[str]
    """The ids of the checkpoint's messages that a failed answer lacks, and that a retry shows."""

    def as_metadata(self) -> Json:
        return {"langgraph": vars(self)}


def mark_of(message: Message) -> Mark | None:
    """A page can write the metadata of a question, but not that of an answer."""
    mark = member_of(message, "metadata", "langgraph") if message.get("role") == "assistant" else {}
    id, parts = member_of(mark, "checkpoint_id"), member_of(mark, "parts")
    if not (id and isinstance(id, str) and isinstance(parts, int)):
        return None
    return Mark(id, parts, member_of(mark, "omitted") or [])


@dataclass(frozen=True)
class Start:
    input: Json | Command[Any]
    config: RunnableConfig
    known: set[str]
    """The ids of the state's messages that precede this task's part of the answer."""
    last_id: str | None = None
    """The last of those messages."""
    open_calls: Sequence[Json] = ()
    """The calls of the state that the resumed graph will finish."""


def _id_of(config: RunnableConfig | None) -> str | None:
    id: str | None = member_of(config, "configurable", "checkpoint_id")
    return id


def _count_responses(state: StateSnapshot) -> int:
    return sum(isinstance(each, AIMessage) for each in messages_in(state.values).values())


class ChatThread:
    """The thread of the task's chat."""

    def __init__(
        self, task: AsyncTask, graph: Pregel[Any], saver: HoldfastSaver, config: RunnableConfig
    ) -> None:
        self._task, self._graph, self._saver, self._config = task, graph, saver, config
        self._id = chat_thread_id(task.session_id or "")

    def config_at(self, checkpoint_id: str | None = None) -> RunnableConfig:
        place = {"checkpoint_id": checkpoint_id} if checkpoint_id else {}
        own = {"thread_id": self._id, "checkpoint_ns": "", **place}
        return {**self._config, "configurable": {**self._config.get("configurable", {}), **own}}

    async def state_at(self, checkpoint_id: str | None = None) -> StateSnapshot:
        """Without an id, the values include the updates of an unfinished step's finished nodes."""
        return await self._graph.aget_state(self._for_any_user(checkpoint_id))

    def _for_any_user(self, checkpoint_id: str | None) -> RunnableConfig:
        """The session decides who may use the chat. Its thread can still have an earlier user."""
        config = self.config_at(checkpoint_id)
        config["configurable"].pop("user_id", None)
        return config

    async def prepare(self, start: Start) -> tuple[Any, RunnableConfig]:
        """Returns the graph's arguments. If the chat has a new user, its thread follows."""
        try:
            return await self._saver.aprepare(self._task, start.input, start.config)
        except Conflict as error:
            user_id = user_of(start.config, self._task.user_id)
            if error.type != OWNER_DIFFERS or user_id is None:
                raise
        await self._saver._fenced_by(self._task).atransfer_thread(self._id, user_id)
        return await self._saver.aprepare(self._task, start.input, start.config)

    async def start_of(self, turn: Turn, input: Json) -> Start:
        messages = [*(entry.message for entry in turn.earlier), turn.base]
        marks = [(i, mark) for i, each in enumerate(messages) if (mark := mark_of(each))]
        decided = [approval_of(call) for call in calls_of(turn.base) if is_decided(call)]
        newest = await self.state_at()
        state = await self._state_of(marks[-1][1], newest) if marks else None
        if decided and not (state and mark_of(turn.base) and all(map(is_from_graph, decided))):
            raise Fail(EXPIRED, retry=False)
        if state is None:
            return await self._from_log(messages, newest, input, is_whole=not marks)
        index, mark = marks[-1]
        if decided or (turn.retry_id and (self._has_begun(newest) or answers_in(turn.base))):
            old = messages_in(state.values)
            known = [*takewhile(lambda each: each not in mark.omitted, old)]
            return Start(
                Command(resume=answers_in(turn.base)),
                self._config_for(state, newest),
                {*known},
                known[-1] if known else None,
                open_calls_in([old[id] for id in known]),
            )
        return await self._after_mark(messages[index:], mark, state, newest, input)

    async def states_since(self, start: Start, checkpoint_id: str) -> list[Json]:
        """The states before the checkpoint, from the last one that has the start's last message."""
        states: list[Json] = []
        state = await self.state_at(checkpoint_id)
        while state.parent_config and self._has_begun(state):
            state = await self.state_at(_id_of(state.parent_config))
            states.append(state.values)
            if start.last_id in messages_in(state.values):
                return states[::-1]
        return []

    async def _state_of(self, mark: Mark, newest: StateSnapshot) -> StateSnapshot | None:
        if _id_of(newest.config) == mark.checkpoint_id and not newest.tasks:
            return newest
        state = await self.state_at(mark.checkpoint_id)
        return None if state.metadata is None else state

    def _has_begun(self, newest: StateSnapshot) -> bool:
        return bool(member_of(newest.metadata, "holdfast_task_id") == self._task.id)

    def _config_for(self, state: StateSnapshot, newest: StateSnapshot) -> RunnableConfig:
        """The id makes the thread fork. LangGraph then runs that step's finished nodes again."""
        id = _id_of(state.config)
        return self.config_at(None if id == _id_of(newest.config) else id)

    def _with_input(
        self, added: list[BaseMessage], input: Json, config: RunnableConfig, known: set[str]
    ) -> Start:
        for i, message in enumerate(added):
            message.id = f"{self._task.id}/{i}"  # Each attempt must recognize it in the state.
        ids = [str(message.id) for message in added]
        return Start({**input, "messages": added}, config, {*known, *ids}, ids[-1] if ids else None)

    async def _from_log(
        self, messages: list[Message], newest: StateSnapshot, input: Json, is_whole: bool
    ) -> Start:
        """The chat is new, cleared or imported, or its thread was deleted."""
        if newest.metadata is not None and not self._has_begun(newest):
            await self._saver._fenced_by(self._task).adelete_thread(self._id)
        if not is_whole:
            entries = entries_of(self._task, await read_log(self._task))
            messages = [entry.message for entry in entries]
        added = [each for message in messages for each in as_messages(message)]
        return self._with_input(added, input, self.config_at(), set())

    async def _after_mark(
        self,
        messages: list[Message],
        mark: Mark,
        state: StateSnapshot,
        newest: StateSnapshot,
        input: Json,
    ) -> Start:
        marked, responses = messages[0], _count_responses(state)
        if not self._has_begun(newest):
            state = newest if await self._is_update_of(state, newest) else state
            if state.tasks:
                state = newest = await self._end_step(state)
        old, calls = messages_in(state.values), calls_by_id(marked)
        added: list[BaseMessage] = [
            result_of(id, well_formed(closed_call(calls[id])) if id in calls else {})
            for id in (call["id"] for call in open_calls_in([*old.values()]))
        ]
        if _count_responses(state) == responses:  # Otherwise, those parts have reached the state.
            added += as_messages({**marked, "parts": marked["parts"][mark.parts :]})
        added += (each for message in messages[1:] for each in as_messages(message))
        return self._with_input(added, input, self._config_for(state, newest), {*old})

    async def _is_update_of(self, state: StateSnapshot, newest: StateSnapshot) -> bool:
        """Whether only calls of `update_state` lead from the state to the newest one."""
        while member_of(newest.metadata, "source") == "update" and newest.parent_config:
            if _id_of(newest.parent_config) == _id_of(state.config):
                return True
            newest = await self.state_at(_id_of(newest.parent_config))
        return False

    async def _end_step(self, state: StateSnapshot) -> StateSnapshot:
        """Keeps the updates of the finished nodes, if the last answer has ended inside a step."""
        graph = self._graph.copy({"checkpointer": self._saver._fenced_by(self._task)})
        config = self._for_any_user(_id_of(state.config))
        ended = await graph.aupdate_state(config, None, as_node=END)
        return await self.state_at(_id_of(ended))
