"""The capability that turns an agent's model calls and tool calls into steps."""

from collections.abc import AsyncIterable, Awaitable, Callable, Iterator, Mapping
from contextlib import contextmanager, nullcontext
from contextvars import ContextVar
from dataclasses import dataclass
from functools import partial
from typing import Any, cast
from weakref import WeakKeyDictionary

import anyio
import pydantic_ai as ai
from pydantic_ai import durable_exec as engine

from .. import _checks as check
from .._background.draft import DraftWriter
from .._background.endings import Fail, RunEnded, StepFailed
from .._background.retries import OPTIONS, Retries
from .._background.run import Run
from .._background.step import Step, enclosing_step
from .._background.steps import STOPPED_TOOLS_S, steps_of
from .._client import AsyncTask
from .._errors import InvalidArgument, logger
from .._outages import flag_broken_stream, flag_outage
from .._step_calls import arun_step
from . import _usage
from ._deps import CHANGED_DEPS, Snapshot, refuse_replay
from ._errors import NotJson, as_failure, restored
from ._journal import QUESTION, Journal, fingerprint_of
from ._outputs import Output

Policy = Mapping[str, Any]
Listener = Callable[[ai.AgentStreamEvent], None]

MODEL_OPERATIONS = (engine.ModelRequestId, engine.ModelCompactMessagesId, engine.ModelCountTokensId)
LATE_TOOLSET = "$late"
# Tool outcomes that discard the step's effects. `call_deferred` is not among them, because its
# effects start the deferred work.
REFUSALS = {"approval_required", "model_retry", "validation_error", "tool_failed", "run_cancelled"}
# The members that Holdfast adds to the records of models and tools.
NOTES = QUESTION, _usage.USAGE, CHANGED_DEPS


@dataclass
class _Scope:
    task: AsyncTask
    name: str | None
    draft: DraftWriter | None
    compares_prompt: bool
    on_event: Listener | None = None
    """If set, it gets the events of `write_draft` in place of the draft."""

    def journal(self, agent: str) -> Journal:
        name = agent if self.name is None else f"{self.name}/{agent}"
        journals = _journals.setdefault(self.task._run, {})
        return journals.get(name) or journals.setdefault(name, Journal(name))

    def write(self, text: str | None) -> None:
        if text and self.on_event is None and (self.draft or self.task.session_id):
            self.draft = self.draft or self.task.draft()
            self.draft.add(text)


_journals: WeakKeyDictionary[Run, dict[str, Journal]] = WeakKeyDictionary()
_scope: ContextVar[_Scope] = ContextVar("holdfast_durable")
_steps_of_tool: ContextVar[list[str]] = ContextVar("holdfast_steps_of_tool")


@contextmanager
def durable(
    task: AsyncTask,
    *,
    name: str | None = None,
    draft: DraftWriter | None = None,
    compare_prompt: bool = True,
) -> Iterator[None]:
    """Within this block, agents with `HoldfastDurability` run model and tool calls as steps.

    With `compare_prompt=False`, a replay gets each stored answer, whatever its prompt is now.
    """
    check.boolean(compare_prompt, "compare_prompt")
    if not isinstance(task, AsyncTask):
        raise InvalidArgument("task", "must be the AsyncTask of an `async def` handler")
    token = _scope.set(_Scope(task, name, draft, compare_prompt))
    try:
        yield
    except Exception as error:
        if engine.is_non_retryable(error) and not isinstance(error, Fail):
            # Fail without a retry: another attempt would replay the same responses.
            raise as_failure(error) from error
        raise
    finally:
        _scope.reset(token)


def task_outside_steps() -> AsyncTask | None:
    """Returns the task of the enclosing `durable()`, unless the caller is inside a step."""
    scope = _scope.get(None)
    return scope.task if scope is not None and current_step() is None else None


def listen(on_event: Listener) -> None:
    """Makes `write_draft` pass its events to this function, until the end of `durable()`."""
    _scope.get().on_event = on_event


def current_step() -> Step | None:
    """In a tool, returns its step, which has `key` and `effects`. Returns None outside a step."""
    return enclosing_step(scope.task._run) if (scope := _scope.get(None)) else None


async def write_draft(_: ai.RunContext[Any], events: AsyncIterable[ai.AgentStreamEvent]) -> None:
    """An `event_stream_handler` that adds the model's text to the draft of `durable()`."""
    async for event in events:
        if (scope := _scope.get(None)) is None:
            continue
        if scope.on_event is not None:
            scope.on_event(event)
        elif isinstance(event, ai.PartStartEvent) and isinstance(event.part, ai.TextPart):
            scope.write(event.part.content)
        elif isinstance(event, ai.PartDeltaEvent) and isinstance(event.delta, ai.TextPartDelta):
            scope.write(event.delta.content_delta)


class _Backend(engine.JournalCallableOperationBackend[Policy]):
    def __init__(self, owner: "HoldfastDurability") -> None:
        super().__init__(agent_name=owner.name, config=owner.policies)
        self._owner = owner

    async def execute(
        self,
        *,
        operation_id: engine.DurableOperationId,
        name: str,
        body: Callable[[], Awaitable[object]],
        cache_key: tuple[object, ...],
        config: Policy,
    ) -> object:
        if isinstance(operation_id, engine.EventStreamHandlerId) and self._owner.writes_draft:
            # This operation delivers an event from outside a model request, such as a tool call.
            # write_draft() uses only the model's text, so do not journal the operation.
            return await body()
        scope, kind, label = _scope.get(), "other", name.removeprefix(f"{self._owner.name}__")
        if isinstance(operation_id, engine.ModelRequestId):
            kind, label = "model", ""
        elif isinstance(operation_id, engine.ToolsetCallToolId):
            # Calls from _InSteps use the kind `call` instead of `tool`. The kind is part of the
            # names of stored steps, so it cannot change.
            kind, label = "call" if operation_id.toolset_id == LATE_TOOLSET else "tool", ""
        contexts = [each for each in cache_key if isinstance(each, ai.RunContext)]
        journal, steps = scope.journal(self._owner.name), steps_of(scope.task._run)
        await journal.load(steps)
        # Parallel calls start in any order, so their steps are named by the id of the call.
        calls = [each.tool_call_id for each in contexts]
        name = journal.name_of(kind, "/".join(filter(None, [label, *calls])))
        journal.check_tools(steps, kind, name)
        _steps_of_tool.get([]).append(name)
        is_replayed = journal.has(name)
        notes = {}
        if kind == "model":
            notes[QUESTION] = fingerprint_of(cast(list[ai.ModelMessage], cache_key[1]))
            if scope.compares_prompt:
                is_identified = scope.name is not None or scope.on_event is not None
                journal.check_question(steps, name, notes[QUESTION], is_identified)
            journal.has_called_model = not is_replayed
        if isinstance(operation_id, engine.ModelRequestId):
            settings = cast(ai.ModelSettings | None, cache_key[2])
            body = partial(_call_in_time, body, operation_id.model_name, settings or {})
        tool = contexts[0] if kind in ("tool", "call") else None
        work = partial(_execute, operation_id, body, tool, notes)
        # A stop lets a tool finish, or a retry would run it again. A chat stops at once, because
        # the user's next message waits for that. It tells the model that the tool may have run.
        stop_delay_s = STOPPED_TOOLS_S if tool and scope.on_event is None else 0

        try:
            value = await arun_step(steps, name, work, Retries(**config), stop_delay_s)
        except StepFailed as error:
            raise restored(error) from error.__cause__
        if not isinstance(value, dict):
            return value
        if tool is not None and is_replayed:
            if value.get(CHANGED_DEPS):
                refuse_replay(steps, f"the tool {tool.tool_name!r}")
            _usage.replay(tool, value.get(_usage.USAGE))
        is_noted = tool is not None or kind == "model"
        return {k: v for k, v in value.items() if not (is_noted and k in NOTES)}


async def _call_in_time(
    body: Callable[[], Awaitable[object]], model_name: str, settings: ai.ModelSettings
) -> object:
    """Applies `request_timeout` inside the step, because a step cannot be cancelled from outside.

    AnyIO's current deadline is not used: it may be the application's, or belong to a cancelled
    scope.
    """
    limit_s = settings.get("request_timeout")
    # Skip the limit for a FallbackModel, which applies it to each of its models itself.
    if limit_s is None or model_name.startswith("fallback:"):
        return await body()
    with anyio.move_on_after(limit_s):
        return await body()
    raise ai.ModelRequestTimeout(model_name, limit_s)


def _has_ended_early(response: Mapping[str, Any], is_streamed: bool) -> bool:
    """Whether a model's serialized response lacks the end of its stream.

    The state says so for most providers. For Chat Completions, Pydantic AI makes up the finish
    reason "stop". Some servers really omit the reason, but they end with a usage.
    """
    if response.get("state") != "complete":
        return response.get("state") == "incomplete"
    return bool(
        is_streamed
        and response.get("provider_url")  # Mock models have none.
        and response.get("finish_reason") in (None, "stop")
        and "finish_reason" not in (response.get("provider_details") or {})
        and not response["usage"].get("output_tokens")
    )


async def _execute(
    operation: engine.DurableOperationId,
    body: Callable[[], Awaitable[object]],
    tool: ai.RunContext[Any] | None,
    notes: dict[str, str],
    step: Step,
) -> object:
    deps = Snapshot(tool.deps) if tool else None
    try:
        with _usage.measuring(tool) if tool else nullcontext(dict[str, Any]()) as usage:
            value = await body()
    except Exception as error:
        is_of_model = isinstance(error, ai.ModelAPIError | ai.FallbackExceptionGroup)
        # Never flag a tool's error as an outage, even if it called a model: each retry would repeat
        # the tool. In a streamed call, flag only API errors: others may be from the event handler.
        is_model_call = isinstance(operation, MODEL_OPERATIONS)
        if is_of_model or engine.is_non_retryable(error):
            failure = as_failure(error)
            flag = flag_broken_stream if getattr(error, "phase", None) == "read" else flag_outage
            raise (flag(failure) if is_model_call else failure) from error
        if is_model_call and not getattr(operation, "streaming", False):
            flag_outage(error)
        raise
    if not isinstance(value, dict):
        return value
    if isinstance(operation, engine.ModelRequestId) and _has_ended_early(
        value.get("response", value), operation.streaming
    ):
        # This is no outage: the provider would charge for each try of a long wait.
        problem = "the model's stream ended before its response was complete"
        raise as_failure(ai.ModelAPIError(operation.model_name, problem))
    if tool and value.get("kind") in REFUSALS and step.effects._discard_all():
        remedy = ": write a request for approval in a step of the handler, before the wait"
        logger.warning(
            "the tool %r has raised an exception (%s), so the effects of step %r are discarded%s",
            tool.tool_name,
            value["kind"],
            step.name,
            remedy if value["kind"] == "approval_required" else "",
        )
    return value | notes | usage | ({CHANGED_DEPS: True} if deps and deps.has_changed() else {})


class _LateLeaf(ai.WrapperToolset[Any]):
    @property
    def id(self) -> str:
        return LATE_TOOLSET


@dataclass
class _InSteps(ai.WrapperToolset[Any]):
    """Runs as steps the tools that Pydantic AI does not make durable itself.

    These are the tools of custom toolsets, and of toolsets that are added during a run.
    """

    owner: "HoldfastDurability"

    async def call_tool(
        self,
        name: str,
        tool_args: dict[str, Any],
        ctx: ai.RunContext[Any],
        tool: ai.ToolsetTool[Any],
    ) -> Any:
        owner, toolset = self.owner, self.wrapped
        if owner.records(tool.tool_def, ctx.tool_call_id):
            # Wrap the toolset again for each call, because an agent run can replace its toolsets.
            toolset = owner._build_function_toolset(cast(Any, _LateLeaf(toolset)))
        return await toolset.call_tool(name, tool_args, ctx, tool)


class HoldfastDurability(engine.BaseDurabilityCapability[Any]):
    """Runs model and tool calls as steps. `model_step` and `tool_step` set their retry options."""

    engine_spec = engine.DurabilityEngineSpec(
        engine_name="Holdfast",
        durable_unit_noun="step",
        durable_container_noun="task",
        codec=engine.JSON_CODEC,
        serialization_failure=lambda error: NotJson(f"the value is not JSON: {error}", retry=False),
        control_flow_error_types=(RunEnded,),
    )

    def __init__(
        self, *, model_step: Policy | None = None, tool_step: Policy | None = None, **options: Any
    ) -> None:
        super().__init__(**options)
        for name, policy in ("model_step", model_step), ("tool_step", tool_step):
            check.fields(OPTIONS)(policy or {}, name)
        self.policies = engine.RoleBasedOperationConfig[Policy](
            model=model_step or {}, tool=tool_step or {}, event={}, capability={}
        )
        self.writes_draft = options.get("event_stream_handler") is write_draft
        self._reported_tools: set[str] = set()
        self._reported_problems: set[tuple[str, str]] = set()

    @property
    def in_durable_context(self) -> bool:
        return task_outside_steps() is not None

    def get_durable_operation_backend(self) -> _Backend:
        return _Backend(self)

    async def wrap_run(self, ctx: ai.RunContext[Any], *, handler: Any) -> ai.AgentRunResult[Any]:
        if not self.in_durable_context:
            return await super().wrap_run(ctx, handler=handler)
        scope = _scope.get()
        async with scope.journal(self.name).running(steps_of(scope.task._run)):
            return await super().wrap_run(ctx, handler=handler)

    def records(self, tool: ai.ToolDefinition, call_id: str | None) -> bool:
        """Whether this tool call should run as a step."""
        return (
            self.in_durable_context
            and tool.durable is not False
            and _scope.get().journal(self.name).is_recorded("call", call_id or "")
        )

    def get_wrapper_toolset(self, toolset: ai.AbstractToolset[Any]) -> ai.AbstractToolset[Any]:
        toolset = super().get_wrapper_toolset(toolset) or toolset
        # If Pydantic AI removes this private method, skip wrapping; wrap_tool_execute() then warns.
        if not (self.in_durable_context and hasattr(self, "_build_function_toolset")):
            return toolset
        # visit_and_replace() skips toolsets that Pydantic AI has already made durable.
        return toolset.visit_and_replace(lambda leaf: _InSteps(leaf, self))

    async def wrap_tool_execute(
        self,
        ctx: ai.RunContext[Any],
        *,
        call: ai.ToolCallPart,
        tool_def: ai.ToolDefinition,
        args: Any,
        handler: Any,
    ) -> Any:
        steps: list[str] = []
        token = _steps_of_tool.set(steps)
        try:
            result = await super().wrap_tool_execute(
                ctx, call=call, tool_def=tool_def, args=args, handler=handler
            )
        finally:
            _steps_of_tool.reset(token)
        _steps_of_tool.get([]).extend(steps)
        if self.in_durable_context:
            _usage.note_tool_call(ctx)
        # Do not warn about Pydantic AI's own tools, such as the one that loads a capability. They
        # have no step, because a replay must rerun them.
        is_own = tool_def.tool_kind is not None
        is_expected = is_own or steps or not self.records(tool_def, call.tool_call_id)
        if not is_expected and tool_def.name not in self._reported_tools:
            self._reported_tools.add(tool_def.name)
            logger.warning(
                "the tool %r of agent %r has run without a step, so each replay runs it again: "
                "move it to one of the agent's toolsets, or give it durable=False",
                tool_def.name,
                self.name,
            )
        return result

    async def wrap_output_process(
        self, ctx: ai.RunContext[Any], *, output_context: Any, output: Any, handler: Any
    ) -> Any:
        has_code = output_context.has_function or getattr(ctx.agent, "_output_validators", True)
        if not (has_code and self.in_durable_context) or ctx.partial_output:
            return await handler(output)
        scope = _scope.get()
        journal = scope.journal(self.name)
        return await Output(
            scope.task, journal, ctx, output_context, output, handler, self._warn_once
        ).process_once()

    def _warn_once(self, problem: str) -> None:
        if (self.name, problem) not in self._reported_problems:
            self._reported_problems.add((self.name, problem))
            logger.warning("agent %r: %s", self.name, problem)

    async def after_model_request(
        self, ctx: ai.RunContext[Any], *, request_context: Any, response: ai.ModelResponse
    ) -> ai.ModelResponse:
        if self.writes_draft and self.in_durable_context:
            scope = _scope.get()
            if not scope.journal(self.name).has_called_model:
                scope.write(response.text)  # A replayed call streams nothing, so add its text here.
        return response
