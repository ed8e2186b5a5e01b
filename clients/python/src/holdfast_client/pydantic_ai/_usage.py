"""Records what a tool or an output function adds to `ctx.usage`, so that a replay adds it too."""

import copy
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from decimal import Decimal
from typing import Any

from pydantic import TypeAdapter
from pydantic_ai import RunContext, RunUsage

USAGE = "$usage"

_CODEC = TypeAdapter(RunUsage)


class _Details(dict[str, int]):
    def __init__(self, shared: RunUsage, added: RunUsage) -> None:
        super().__init__(shared.details)
        self._shared, self._added = shared, added

    def __setitem__(self, name: str, value: int) -> None:
        change = RunUsage(details={name: value - self._shared.details.get(name, 0)})
        self._added.incr(change)
        _explain(self._shared, change)
        self._shared.details[name] = value
        super().__setitem__(name, value)


class _View(RunUsage):
    """A proxy that forwards changes to the run's shared usage, so that limits cover the whole run.

    It also sums the changes in `added`, so that each parallel tool records only its own usage.
    """

    __slots__ = ("_added", "_shared")
    _added: RunUsage
    _shared: RunUsage

    def __init__(self, shared: RunUsage, added: RunUsage) -> None:
        for name, value in ("__dict__", vars(shared)), ("_shared", shared), ("_added", added):
            object.__setattr__(self, name, value)

    def __getattribute__(self, name: str) -> Any:
        if name == "details":
            return _Details(self._shared, self._added)
        return super().__getattribute__(name)

    def __setattr__(self, name: str, value: Any) -> None:
        is_count = isinstance(value, int | float | Decimal)
        if is_count and (change := value - (getattr(self._shared, name, 0) or 0)):
            outputs = _outputs.get(id(vars(self._shared)))
            for usage in [self._added, outputs.explained] if outputs else [self._added]:
                setattr(usage, name, (getattr(usage, name, 0) or 0) + change)
        setattr(self._shared, name, value)

    def __eq__(self, other: object) -> bool:
        return self._shared == other

    __hash__ = RunUsage.__hash__

    def __copy__(self) -> RunUsage:
        return copy.copy(self._shared)

    def __reduce_ex__(self, _: object) -> tuple[Any, ...]:
        return copy.copy, (self._shared,)


@dataclass
class _Outputs:
    """Tracks the output functions that are currently running with the same RunUsage."""

    explained: RunUsage
    """The usage that is already attributed. The next output function to finish gets the rest."""
    count: int = 0


# Keyed by id(vars(usage)), which is the same for a RunUsage and all its _View proxies.
_outputs: dict[int, _Outputs] = {}


def _explain(shared: RunUsage, change: RunUsage) -> None:
    if outputs := _outputs.get(id(vars(shared))):
        outputs.explained.incr(change)


def _members_for(added: RunUsage) -> dict[str, Any]:
    if not (added.has_values() or added.unmeasured_requests):
        return {}
    return {USAGE: _CODEC.dump_python(added, mode="json", exclude_defaults=True)}


@contextmanager
def measuring(ctx: RunContext[Any]) -> Iterator[dict[str, Any]]:
    """Measures one tool call's usage. After the block, the yielded dict has the fields to store."""
    shared, added, members = ctx.usage, RunUsage(), dict[str, Any]()
    ctx.usage = _View(shared, added)
    try:
        yield members
    finally:
        ctx.usage = shared
    members |= _members_for(added)


@contextmanager
def measuring_output(ctx: RunContext[Any]) -> Iterator[dict[str, Any]]:
    """Measures an output function's usage.

    The function gets a different `ctx`, so a _View cannot intercept its changes. Instead, it is
    charged all usage added meanwhile, except that of parallel tools.
    """
    shared, members = ctx.usage, dict[str, Any]()
    outputs = _outputs.setdefault(id(vars(shared)), _Outputs(copy.deepcopy(shared)))
    outputs.count += 1
    try:
        yield members
        added = shared - outputs.explained
        outputs.explained.incr(added)
        members |= _members_for(added)
    finally:
        outputs.count -= 1
        if outputs.count == 0:
            del _outputs[id(vars(shared))]


def note_tool_call(ctx: RunContext[Any]) -> None:
    """Attributes one successful tool call, so that no output function is charged for it."""
    # Pydantic AI counts the call itself, even in a replay, so no record may include it.
    _explain(ctx.usage, RunUsage(tool_calls=1))


def replay(ctx: RunContext[Any], stored: object) -> None:
    if stored is not None:
        ctx.usage.incr(change := _CODEC.validate_python(stored))
        _explain(ctx.usage, change)
