"""Answers a chat of the AI SDK with a durable agent."""

import asyncio
import json
from collections.abc import AsyncGenerator, AsyncIterator
from contextlib import aclosing
from typing import Any, Final, cast

import pydantic_ai as ai
from pydantic import ValidationError
from pydantic_ai.agent import AbstractAgent
from pydantic_ai.ui import NativeEvent
from pydantic_ai.ui.vercel_ai import VercelAIAdapter
from pydantic_ai.ui.vercel_ai.request_types import SubmitMessage, UIMessage
from pydantic_ai.ui.vercel_ai.response_types import BaseChunk, TextDeltaChunk

from .. import _checks as check
from .._background.endings import Fail
from .._client import AsyncTask
from .._errors import InvalidArgument
from .._ids import new_id
from ..ai._answer.assembler import Chunk, assemble
from ..ai._answer.attempt import Ending, Turn, answer, check_task
from ..ai._answer.history import read_log
from ..ai._answer.prompt import answer_for_model, earlier_for_model
from ..ai._answer.unfinished import up_to_last_call, without_last_text
from ..ai._calls import is_call
from ..ai._log import Log
from ..ai._values import Message, Part
from ._durability import HoldfastDurability, durable, listen

SDK_VERSION: Final = 6
MODEL_EVENTS = (ai.PartStartEvent, ai.PartDeltaEvent, ai.PartEndEvent, ai.FinalResultEvent)
# The events of one response have the same step and attempt.
Origin = tuple[int, int]


def _is_loadable(part: Part) -> bool:
    """Pydantic AI rejects the parts of later SDKs, and an answer's file that is not inline."""
    if part["type"] == "file":
        return str(part.get("url")).startswith("data:")
    kind: str = part["type"]
    return is_call(part) or kind in ("text", "reasoning", "step-start") or kind.startswith("data-")


def _loaded(message: Message) -> UIMessage:
    parts = message["parts"]
    if message["role"] == "assistant":
        # JSON omits what is undefined in TypeScript, but Pydantic AI requires these members.
        absent = dict.fromkeys(["input", "output", "data"])
        parts = [absent | part for part in parts if _is_loadable(part)]
    known = {**message, "id": str(message.get("id")), "parts": parts}
    try:
        return UIMessage.model_validate(known, extra="ignore")
    except ValidationError as error:
        problem = f"the message {known['id']!r} has a part that Pydantic AI does not accept"
        raise Fail(problem, retry=False) from error


def _as_json(chunk: BaseChunk) -> Chunk:
    if type(chunk) is TextDeltaChunk and chunk.provider_metadata is None:  # Nearly all chunks.
        return {"type": "text-delta", "id": chunk.id, "delta": chunk.delta}
    sent: Chunk = json.loads(chunk.encode(SDK_VERSION))
    for name in "output", "data":  # Pydantic AI omits None, but the SDK requires these members.
        if hasattr(chunk, name):
            sent.setdefault(name, None)
    return sent


class _Events:
    """The events of one run, with those of its model calls as soon as they occur.

    The run itself yields a model's events only when their step is stored. If `write_draft` has
    passed them on, the run's copies are dropped. A replayed call has only the copies.
    """

    def __init__(self, run_id: str) -> None:
        self._run_id = run_id
        self._live: set[Origin] = set()
        self.queue: asyncio.Queue[NativeEvent | None] = asyncio.Queue()

    def add_live(self, event: ai.AgentStreamEvent) -> None:
        origin = event.origin if isinstance(event, MODEL_EVENTS) else None
        if origin is not None and origin.run_id == self._run_id:  # A tool may run another agent.
            self._live.add((origin.run_step, origin.attempt))
            self.queue.put_nowait(event)

    def add(self, event: NativeEvent) -> None:
        origin = event.origin if isinstance(event, MODEL_EVENTS) else None
        if origin is None or (origin.run_step, origin.attempt) not in self._live:
            self.queue.put_nowait(event)


class _Chat:
    def __init__(
        self,
        task: AsyncTask,
        agent: AbstractAgent[Any, Any],
        last: int | None,
        options: dict[str, Any],
    ) -> None:
        self._task, self._agent, self._last = task, agent, last
        self._options = {**options, "run_id": options.get("run_id") or new_id()}
        self.finish_reason: str | None = None

    async def read_log(self) -> Log:
        if (last := self._last) is None:
            return await read_log(self._task)
        has_question = False

        def is_first(message: Message, count: int) -> bool:
            nonlocal has_question
            has_question = has_question or message.get("role") == "user"
            return has_question and count >= last

        return await read_log(self._task, is_first, last)

    def resumable(self, message: Message) -> Message:
        return without_last_text(message, message.get("id") == self._task.id)

    def message(self, turn: Turn, ending: Ending) -> Message:
        message = assemble(turn.base, turn.stream.chunks())
        return up_to_last_call(message, len(turn.base["parts"])) if ending == "failed" else message

    def _adapter_for(self, turn: Turn) -> VercelAIAdapter[Any, Any]:
        messages = [earlier_for_model(entry.message) for entry in turn.earlier]
        if turn.base["parts"]:
            messages.append(answer_for_model(turn.base))
        if self._last is not None and len(messages) >= self._last:
            roles = [message["role"] for message in messages]
            del messages[: roles.index("user") if "user" in roles else 0]
        request = SubmitMessage(id=self._task.session_id or "", messages=[*map(_loaded, messages)])
        return VercelAIAdapter(self._agent, request, sdk_version=SDK_VERSION)

    async def run(self, turn: Turn) -> None:
        adapter, events = self._adapter_for(turn), _Events(self._options["run_id"])
        copying = asyncio.create_task(self._copy(adapter, events, turn))
        try:
            # A retry needs new steps, because the old ones are in the stored message.
            with durable(self._task, name=turn.retry_id):
                listen(events.add_live)
                async with _closing(adapter.run_stream_native(**self._options)) as run:
                    async for event in run:
                        events.add(event)
        finally:
            events.queue.put_nowait(None)
            await copying

    async def _copy(self, adapter: VercelAIAdapter[Any, Any], events: _Events, turn: Turn) -> None:
        """Converts the events to chunks. It sees no exception, whose text would become a chunk."""
        is_over = has_result = False

        async def taken() -> AsyncIterator[NativeEvent]:
            nonlocal is_over, has_result
            shown: ai.ModelResponseOrigin | None = None
            while (event := await events.queue.get()) is not None:
                if isinstance(event, ai.PartStartEvent) and (origin := event.origin):
                    if (
                        shown
                        and shown.run_step == origin.run_step
                        and shown.attempt < origin.attempt
                    ):
                        # A fallback replaces the response. The page reloads the answer at its end.
                        turn.stream.chunks().append({"type": "reset-step"})
                    shown = origin
                has_result = isinstance(event, ai.AgentRunResultEvent)
                yield event
            is_over = True

        async with _closing(adapter.transform_stream(taken())) as chunks:
            async for each in chunks:
                if is_over and not has_result:
                    return
                if (kind := getattr(each, "type", None)) in ("start", "done"):
                    continue
                chunk = _as_json(each)
                if kind == "error":  # The conversion itself has failed.
                    raise RuntimeError(chunk["errorText"])
                if kind == "finish":
                    self.finish_reason = chunk.get("finishReason")
                turn.stream.add(chunk)


def _closing[T](iterator: AsyncIterator[T]) -> aclosing[AsyncGenerator[T]]:
    return aclosing(cast(AsyncGenerator[T], iterator))


async def answer_chat(
    task: AsyncTask, agent: AbstractAgent[Any, Any], *, last: int | None = None, **options: Any
) -> object:
    """Answers the task's chat inside `durable()`. Return the result from the handler.

    The model gets at most the `last` messages. `options`, such as `deps`, go to the agent's run.
    """
    check_task(task)
    check.keywords({"last": last}, {"last": check.integer(1)})
    durability = HoldfastDurability.from_agent(agent)
    if durability is None or not durability.writes_draft:
        needed = "capabilities=[HoldfastDurability(event_stream_handler=write_draft)]"
        raise InvalidArgument("agent", f"must be created with {needed}")
    return await answer(task, _Chat(task, agent, last, options))
