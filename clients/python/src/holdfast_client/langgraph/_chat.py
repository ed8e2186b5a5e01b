"""Answers a chat of the AI SDK with a graph that has a `messages` channel and a HoldfastSaver."""

import inspect
from collections.abc import Iterable, Mapping
from contextlib import aclosing
from typing import Any

from langchain_core.messages import AIMessageChunk, ToolMessage
from langchain_core.runnables import RunnableConfig
from langchain_core.runnables.config import merge_configs
from langgraph.channels import LastValue
from langgraph.pregel import Pregel

from .._background.endings import Fail
from .._client import AsyncTask
from .._errors import InvalidArgument
from ..ai._answer.attempt import Ending, Turn, answer, check_task
from ..ai._answer.history import read_log
from ..ai._answer.unfinished import without_last_text
from ..ai._log import Log
from ..ai._values import Json, Message
from ._chat_approvals import request_chunks
from ._chat_messages import data_chunk, messages_in, open_calls_in
from ._chat_start import ChatThread, Start, mark_of
from ._chat_tools import ToolModels
from ._chat_transcript import Transcript
from ._config import ATTEMPT, configurable_of
from ._saver import HoldfastSaver

STREAMING: Json = {
    "stream_mode": ["messages", "checkpoints", "custom"],
    "subgraphs": True,
    "durability": "sync",
    "version": "v1",
}
OPTIONS = inspect.signature(Pregel.astream).parameters  # It ignores any other option.
OWN_KEYS = "thread_id", "checkpoint_id", "checkpoint_ns"
WITHOUT_CHECKPOINTS = (
    "LangGraph cannot run a graph with checkpointer=False inside a chat, whose durability is"
    ' "sync": remove that option, or invoke that graph with durability="async"'
)


class _Chat:
    finish_reason: str | None = None

    def __init__(
        self,
        task: AsyncTask,
        graph: Pregel[Any],
        saver: HoldfastSaver,
        input: Json,
        config: RunnableConfig,
        options: Json,
    ) -> None:
        self._task, self._graph = task, graph
        self._input, self._options = input, options
        self._thread = ChatThread(task, graph, saver, config)
        self._transcript: Transcript | None = None

    async def read_log(self) -> Log:
        return await read_log(self._task, lambda message, _: mark_of(message) is not None, 2)

    def resumable(self, message: Message) -> Message:
        if (mark := mark_of(message)) is None:
            return without_last_text(message, message.get("id") == self._task.id)
        return {**message, "parts": message["parts"][: mark.parts]}

    def message(self, turn: Turn, ending: Ending) -> Message:
        if self._transcript is None:
            return turn.base
        return self._transcript.message(ending)

    async def run(self, turn: Turn) -> None:
        start = await self._thread.start_of(turn, self._input)
        given, config = await self._thread.prepare(start)
        # A stop waits for no tool, because the user's next question waits for the stop.
        config["configurable"][ATTEMPT].nodes.stop_delay_s = 0
        self._transcript = transcript = Transcript(turn, start)
        tools = ToolModels(transcript.accept_responses)
        merged = merge_configs({"callbacks": config["callbacks"]}, {"callbacks": [tools]})
        config["callbacks"] = merged["callbacks"]
        events = self._graph.astream(given, config, **self._options, **STREAMING)
        try:
            is_finished = await self._follow(events, start, transcript, tools, turn)
        except AttributeError as error:
            if error.name != "_put_checkpoint_fut":
                raise
            raise Fail(WITHOUT_CHECKPOINTS, retry=False) from error
        if not is_finished:
            await self._ask(transcript)
        self.finish_reason = "stop" if is_finished else "tool-calls"

    async def _follow(
        self, events: Any, start: Start, transcript: Transcript, tools: ToolModels, turn: Turn
    ) -> bool:
        """Returns whether the graph has finished."""
        is_finished, is_first = False, True
        async with aclosing(events):
            async for namespace, mode, data in events:
                if mode == "messages":
                    if isinstance(data[0], AIMessageChunk) and data[0].id not in tools.message_ids:
                        transcript.preview_tokens(data[0])
                    elif isinstance(data[0], ToolMessage) and not namespace:
                        transcript.preview_result(data[0])
                elif mode == "custom":
                    if chunk := data_chunk(data):
                        turn.stream.add(chunk)
                # The checkpoint of the input does not have that input in its state yet.
                elif not namespace and data["metadata"].get("source") != "input":
                    checkpoint_id = data["config"]["configurable"]["checkpoint_id"]
                    if is_first and start.last_id not in (None, *messages_in(data["values"])):
                        # An earlier attempt has trimmed the history, perhaps also of this answer.
                        for state in await self._thread.states_since(start, checkpoint_id):
                            transcript.settle(state, checkpoint_id)
                    transcript.settle(data["values"], checkpoint_id)
                    is_finished, is_first = not data["next"], False
        return is_finished

    async def _ask(self, transcript: Transcript) -> None:
        state = await self._thread.state_at()
        if not state.interrupts:
            problem = "the graph has stopped at a breakpoint, which a chat cannot pass"
            raise Fail(f"{problem}: ask for approvals with interrupt()", retry=False)
        messages = [*messages_in(state.values).values()]
        open_calls = [call for call in open_calls_in(messages) if transcript.has_call(call["id"])]
        for message in reversed(messages):  # An earlier attempt may have finished these tools.
            if not isinstance(message, ToolMessage):
                break
            transcript.preview_result(message)
        transcript.ask(request_chunks(state.interrupts, open_calls, self._task.id))


def _takes_messages(graph: Pregel[Any, Any, Any, Any]) -> bool:
    """A StateGraph silently drops the keys that its input's schema lacks."""
    builder = getattr(graph, "builder", None)
    return builder is None or "messages" in builder.schemas[builder.input_schema]


def _refuse(given: Mapping[str, Any], names: Iterable[str], prefix: str = "") -> None:
    for name in names:
        if name in given:
            raise InvalidArgument(prefix + name, "is set by answer_chat")


async def answer_chat(
    task: AsyncTask,
    graph: Pregel[Any, Any, Any, Any],
    *,
    input: Mapping[str, Any] | None = None,
    config: RunnableConfig | None = None,
    **options: Any,
) -> object:
    """Answers the task's chat in the chat's thread. Return the result from the handler.

    `input` has further keys of the state. `options`, such as `context`, go to `astream`.
    """
    check_task(task)
    saver = getattr(graph, "checkpointer", None)
    if not isinstance(saver, HoldfastSaver):
        raise InvalidArgument("graph", "must be compiled with checkpointer=HoldfastSaver(hf)")
    channel = graph.channels.get("messages")
    if channel is None or isinstance(channel, LastValue) or not _takes_messages(graph):
        problem = 'must have "messages" with a reducer in its state and input, as in MessagesState'
        raise InvalidArgument("graph", problem)
    _refuse(input or {}, ["messages"], "input.")
    _refuse(configurable_of(config), OWN_KEYS, "config.configurable.")
    _refuse(options, STREAMING)
    if unknown := sorted(options.keys() - OPTIONS):
        raise InvalidArgument(unknown[0], "is not an option of astream")
    return await answer(task, _Chat(task, graph, saver, {**(input or {})}, config or {}, options))
