"""Answers a chat of the AI SDK with a durable agent."""

import asyncio
import inspect
from collections.abc import AsyncIterator, Iterable, Iterator
from itertools import takewhile
from typing import Any, NoReturn

import pydantic_ai as ai
from pydantic_ai.agent import AbstractAgent
from pydantic_ai.capabilities import AbstractCapability, ProcessEventStream
from pydantic_ai.messages import CapabilityLoadDeltaEvent, CapabilityLoadDeltaPart
from pydantic_ai.models import ModelRequestContext
from pydantic_ai.ui import NativeEvent

from .. import _checks as check
from .._background.endings import Fail
from .._client import AsyncTask
from .._errors import InvalidArgument
from .._ids import new_id
from ..ai._answer.assembler import assemble
from ..ai._answer.attempt import Ending, Turn, answer, check_task
from ..ai._answer.history import read_log
from ..ai._answer.unfinished import up_to_last_call, without_last_text
from ..ai._calls import is_finished
from ..ai._log import Log
from ..ai._values import Message
from ._chat_chunks import MODEL_EVENTS, Accepted, Converter, closing
from ._chat_history import Adapter, is_whole, marked_whole
from ._durability import HoldfastDurability, durable, listen

# The events of one response have the same step and attempt.
Origin = tuple[int, int]


class _Events:
    """The events of one run, with those of its model calls as soon as they occur.

    The run itself yields a model's events only when their step is stored. If `write_draft` has
    passed them on, the run's copies are dropped. A replayed call has only the copies.
    """

    def __init__(self, run_id: str) -> None:
        self._run_id = run_id
        self._live: set[Origin] = set()
        self._queue: asyncio.Queue[NativeEvent | Accepted | None] = asyncio.Queue()
        self.takes_live = False
        self.accepted: Accepted | None = None
        """It is queued with the next event, because the response's own may still be under way."""

    def add_live(self, event: ai.AgentStreamEvent) -> None:
        origin = event.origin if isinstance(event, MODEL_EVENTS) else None
        # A tool may run another agent.
        if self.takes_live and origin is not None and origin.run_id == self._run_id:
            self._live.add((origin.run_step, origin.attempt))
            self._put(event)

    def add(self, event: NativeEvent) -> None:
        if not isinstance(event, MODEL_EVENTS):
            self._put(event)
        elif (origin := event.origin) is None or (
            origin.run_step,
            origin.attempt,
        ) not in self._live:
            self._queue.put_nowait(event)

    def end(self) -> None:
        self._put(None)

    def _put(self, event: NativeEvent | None) -> None:
        if self.accepted is not None:
            self._queue.put_nowait(self.accepted)
            self.accepted = None
        self._queue.put_nowait(event)

    async def taken(self) -> AsyncIterator[NativeEvent | Accepted]:
        while (event := await self._queue.get()) is not None:
            yield event


def _stream_hooks_of(context: ai.RunContext[Any]) -> list[AbstractCapability[Any]]:
    """The application's capabilities through which the run's events pass."""
    leaves: list[AbstractCapability[Any]] = []
    if context.root_capability is not None:
        context.root_capability.apply(leaves.append)
    others = (each for each in leaves if not isinstance(each, HoldfastDurability))
    return [each for each in others if each.has_wrap_run_event_stream]


def _only_observes(hook: AbstractCapability[Any]) -> bool:
    return type(hook) is ProcessEventStream and inspect.iscoroutinefunction(hook.handler)


def _refuse(problem: str, remedy: str) -> NoReturn:
    raise Fail(f"{problem}, which the model would forget in a chat: {remedy}", retry=False)


def _check_visibility(tool: str, visibility: str | None) -> None:
    if visibility in ("private", "redacted"):
        problem = f"the tool {tool!r} has ui_visibility={visibility!r}, so it has hidden results"
        _refuse(problem, "give the tool to an inner agent, which a public tool calls")


def _loads_in(messages: Iterable[ai.ModelMessage]) -> Iterator[CapabilityLoadDeltaPart]:
    parts = (part for message in messages for part in message.parts)
    return (part for part in parts if isinstance(part, CapabilityLoadDeltaPart))


def _check_reloadable(part: CapabilityLoadDeltaPart) -> None:
    if part.reloadable is False:
        problem = f"the capability {', '.join(part.unloaded)!r} was unloaded with reloadable=False"
        _refuse(problem, "store that fact yourself, and filter its tools with PrepareTools")


class _Watcher(AbstractCapability[Any]):
    """Reports each accepted response, and refuses the features that a chat cannot store."""

    def __init__(self, events: _Events, converter: Converter) -> None:
        self._events, self._converter = events, converter

    def _note_stream_hooks(self, context: ai.RunContext[Any]) -> None:
        """A run can get further capabilities at each step."""
        hooks = _stream_hooks_of(context)
        self._events.takes_live = not hooks
        self._converter.may_add_text &= all(map(_only_observes, hooks))

    async def before_model_request(
        self, ctx: ai.RunContext[Any], request_context: ModelRequestContext
    ) -> ModelRequestContext:
        self._note_stream_hooks(ctx)
        parameters = request_context.model_request_parameters
        for tool in *parameters.function_tools, *parameters.output_tools:
            _check_visibility(tool.name, tool.ui_visibility)
        for part in _loads_in(ctx.messages):
            _check_reloadable(part)
        return request_context

    async def after_run(
        self, ctx: ai.RunContext[Any], *, result: ai.AgentRunResult[Any]
    ) -> ai.AgentRunResult[Any]:
        """No event reports a capability that was loaded or unloaded after the last response."""
        ending = takewhile(lambda each: each.kind == "request", reversed(result.new_messages()))
        for part in _loads_in(reversed([*ending])):
            _check_reloadable(part)
            self._events.add(CapabilityLoadDeltaEvent(part=part))
        return result

    async def before_node_run(self, ctx: ai.RunContext[Any], *, node: Any) -> Any:
        self._note_stream_hooks(ctx)
        if isinstance(node, ai.CallToolsNode):
            self._events.accepted = Accepted(ctx.run_step, node.model_response)
        return node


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
        base = turn.base
        message = assemble(base, turn.stream.chunks())
        if ending == "complete" and (not base["parts"] or is_whole(base)):
            return marked_whole(message)
        if ending == "partial":  # The hooks may not have checked a later response yet.
            return up_to_last_call(message, len(base["parts"]), is_finished)
        return up_to_last_call(message, len(base["parts"])) if ending == "failed" else message

    async def run(self, turn: Turn) -> None:
        adapter = Adapter(self._agent, self._task.session_id or "", turn, self._last)
        events, converter = _Events(self._options["run_id"]), Converter(adapter, turn.stream)
        capabilities = [*(self._options.get("capabilities") or ()), _Watcher(events, converter)]
        options = {**self._options, "capabilities": capabilities}
        converting = asyncio.create_task(converter.convert(events.taken()))
        try:
            # A retry needs new steps, because the old ones are in the stored message.
            with durable(self._task, name=turn.retry_id):
                listen(events.add_live)
                async with closing(adapter.run_stream_native(**options)) as run:
                    async for event in run:
                        events.add(event)
        finally:
            events.end()
            await converting
        self.finish_reason = converter.finish_reason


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
