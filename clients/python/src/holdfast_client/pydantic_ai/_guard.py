"""Refuses an agent without `HoldfastDurability` inside `durable()`: a replay would pay again.

No hook sees such an agent, so this module wraps `Agent.iter`, with which every run begins.
"""

from collections.abc import AsyncIterator, Callable
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from contextvars import ContextVar
from functools import wraps
from typing import Any

import pydantic_ai as ai
from pydantic_ai.capabilities import AbstractCapability, WrapperCapability

from .._background.steps import steps_of
from ._durability import HoldfastDurability, task_outside_steps

type Running = AbstractAsyncContextManager[ai.AgentRun[Any, Any]]

# A durable agent's output functions, hooks and history processors may run any agent.
_is_in_durable_run = ContextVar("holdfast_is_in_durable_run", default=False)


@asynccontextmanager
async def _as_durable_run(running: Running) -> AsyncIterator[ai.AgentRun[Any, Any]]:
    token = _is_in_durable_run.set(True)
    try:
        async with running as run:
            yield run
    finally:
        _is_in_durable_run.reset(token)


def _is_durability(capability: AbstractCapability[Any]) -> bool:
    while isinstance(capability, WrapperCapability):
        capability = capability.wrapped
    return isinstance(capability, HoldfastDurability)


def _is_durable(agent: ai.Agent[Any, Any], options: dict[str, Any]) -> bool:
    leaves: list[AbstractCapability[Any]] = []
    for each in agent.effective_root_capability, *(options.get("capabilities") or ()):
        if isinstance(each, AbstractCapability):  # The option also takes functions.
            each.apply(leaves.append)
    return any(map(_is_durability, leaves))


def _guarded(original: Callable[..., Running]) -> Callable[..., Running]:
    @wraps(original)
    def guarded(agent: ai.Agent[Any, Any], *values: Any, **options: Any) -> Running:
        if (task := task_outside_steps()) is None or _is_in_durable_run.get():
            return original(agent, *values, **options)
        if not _is_durable(agent, options):
            remedy = "give it capabilities=[HoldfastDurability()], or run it inside a step"
            steps_of(task._run).misuse(f"agent {agent.name!r}", f"would store nothing: {remedy}")
        return _as_durable_run(original(agent, *values, **options))

    return guarded


def install() -> None:
    ai.Agent.iter = _guarded(ai.Agent.iter)  # type: ignore[method-assign]
