"""The capability that turns an agent's model calls and tool calls into steps."""

from collections.abc import AsyncIterable, Awaitable, Callable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Any
from weakref import WeakKeyDictionary

import pydantic_ai as ai
from pydantic_ai import durable_exec as engine

from .. import _checks as check
from .._background.draft import DraftWriter
from .._background.endings import Fail, RunEnded, StepFailed
from .._background.retries import OPTIONS
from .._background.run import Run
from .._background.step import Step, enclosing_step
from .._background.steps import steps_of
from .._client import AsyncTask
from .._errors import InvalidArgument
from ._errors import as_failure, restored
from ._journal import Journal

Policy = Mapping[str, Any]


@dataclass
class _Scope:
    task: AsyncTask
    name: str | None
    draft: DraftWriter | None

    def journal(self, agent: str) -> Journal:
        name = agent if self.name is None else f"{self.name}/{agent}"
        return _journals.setdefault(self.task._run, {}).setdefault(name, Journal(name))

    def write(self, text: str | None) -> None:
        if text and (self.draft or self.task.session_id):
            self.draft = self.draft or self.task.draft()
            self.draft.add(text)


_journals: WeakKeyDictionary[Run, dict[str, Journal]] = WeakKeyDictionary()
_scope: ContextVar[_Scope] = ContextVar("holdfast_durable")


@contextmanager
def durable(
    task: AsyncTask, *, name: str | None = None, draft: DraftWriter | None = None
) -> Iterator[None]:
    """Within it, the model calls and tool calls of agents with `HoldfastDurability` are steps."""
    if not isinstance(task, AsyncTask):
        raise InvalidArgument("task", "must be the AsyncTask of an `async def` handler")
    token = _scope.set(_Scope(task, name, draft))
    try:
        yield
    except Exception as error:
        if engine.is_non_retryable(error) and not isinstance(error, Fail):
            raise as_failure(error) from error  # Another attempt would replay the same responses.
        raise
    finally:
        _scope.reset(token)


def current_step() -> Step | None:
    """The step of the tool that calls this, for its `key` and `effects`. None outside a step."""
    return enclosing_step(scope.task._run) if (scope := _scope.get(None)) else None


async def write_draft(_: ai.RunContext[Any], events: AsyncIterable[ai.AgentStreamEvent]) -> None:
    """An `event_stream_handler` that adds the model's text to the draft of `durable()`."""
    async for event in events:
        if (scope := _scope.get(None)) is None:
            continue
        if isinstance(event, ai.PartStartEvent) and isinstance(event.part, ai.TextPart):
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
            return await body()  # It ignores these events, so they need no record.
        scope, kind, label = _scope.get(), "other", name.removeprefix(f"{self._owner.name}__")
        if isinstance(operation_id, engine.ModelRequestId):
            kind, label = "model", ""
        elif isinstance(operation_id, engine.ToolsetCallToolId):
            kind, label = "tool", ""
        # Parallel calls start in any order, so their steps are named by the id of the call.
        calls = [each.tool_call_id for each in cache_key if isinstance(each, ai.RunContext)]
        journal, steps = scope.journal(self._owner.name), steps_of(scope.task._run)
        name = journal.name_of(kind, "/".join(filter(None, [label, *calls])))

        async def work(_: Step) -> object:
            journal.check(steps, kind, name, is_executing=True)
            try:
                return await body()
            except Exception as error:
                if engine.is_non_retryable(error) or isinstance(error, ai.ModelAPIError):
                    raise as_failure(error) from error
                raise

        try:
            value = await scope.task.step(name, work, **config)
        except StepFailed as error:
            raise restored(error) from error.__cause__
        journal.check(steps, kind, name, is_executing=False)
        return value


class HoldfastDurability(engine.BaseDurabilityCapability[Any]):
    """`model_step` and `tool_step` are retry options of `task.step()`."""

    engine_spec = engine.DurabilityEngineSpec(
        engine_name="Holdfast",
        durable_unit_noun="step",
        durable_container_noun="task",
        codec=engine.JSON_CODEC,
        serialization_failure=lambda error: Fail(f"the value is not JSON: {error}", retry=False),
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

    @property
    def in_durable_context(self) -> bool:
        return _scope.get(None) is not None and current_step() is None

    def get_durable_operation_backend(self) -> _Backend:
        return _Backend(self)

    async def wrap_run(self, ctx: ai.RunContext[Any], *, handler: Any) -> ai.AgentRunResult[Any]:
        if not self.in_durable_context:
            return await super().wrap_run(ctx, handler=handler)
        scope = _scope.get()
        with scope.journal(self.name).running(steps_of(scope.task._run)):
            return await super().wrap_run(ctx, handler=handler)

    async def after_model_request(
        self, ctx: ai.RunContext[Any], *, request_context: Any, response: ai.ModelResponse
    ) -> ai.ModelResponse:
        if self.writes_draft and self.in_durable_context:
            scope = _scope.get()
            if not scope.journal(self.name).has_called_model:
                scope.write(response.text)  # A replayed call streams nothing.
        return response
