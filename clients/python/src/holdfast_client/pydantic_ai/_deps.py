"""Detects changes to a run's `deps`. They are never stored: they may be shared or hold secrets."""

from collections import deque
from collections.abc import Collection
from dataclasses import is_dataclass
from datetime import date, time, timedelta
from functools import cached_property
from itertools import chain, islice
from numbers import Number
from typing import Any, NoReturn
from uuid import UUID

from pydantic import BaseModel
from pydantic_ai.agent import AbstractAgent
from pydantic_ai.models import Model

from .._background.steps import Steps
from .._errors import logger

MOST_VALUES = 10_000
# The member of a record that says that `deps` changed while its code ran.
CHANGED_DEPS = "$changed_deps"

_PLAIN = str, bytes, Number, date, time, timedelta, UUID


def refuse_replay(steps: Steps, subject: str) -> NoReturn:
    """Fails the task without a retry. It would continue with `deps` that lack a change."""
    remedy = "return the data instead, and keep shared state in an object of your own class"
    steps.misuse(subject, f"ran while deps changed, which a replay cannot repeat: {remedy}")


def _attributes(value: Any) -> dict[str, Any]:
    state: Any = object.__getstate__(value)  # This returns a pair of dicts if the class has slots.
    return {
        name: member
        for part in (state if isinstance(state, tuple) else [state])
        for name, member in (part or {}).items()
        if not isinstance(getattr(type(value), name, None), cached_property)
    }


def _members(value: Any, is_root: bool) -> Collection[Any] | None:
    """Returns the members of a container, dataclass, BaseModel or the root of `deps`.

    None for scalars, and for opaque objects such as connection pools, which other tasks may mutate.
    """
    if isinstance(value, dict | list | tuple | deque | set | frozenset):
        return value
    # Exclude agents and models explicitly, because they are dataclasses too.
    if isinstance(value, (*_PLAIN, type, AbstractAgent, Model)):
        return None
    is_data = is_root or is_dataclass(value) or isinstance(value, BaseModel)
    return _attributes(value) if is_data else None


def _flatten(deps: Any) -> list[Any]:
    """Flattens `deps` breadth first, replacing containers by their lengths. Keys are included."""
    values = [deps]
    for i, value in enumerate(values):
        if (members := _members(value, i == 0)) is not None:
            values[i] = len(members)
            flat = chain.from_iterable(members.items()) if isinstance(members, dict) else members
            values.extend(islice(flat, MOST_VALUES + 1 - len(values)))
    return values


def _is_same(old: Any, new: Any) -> bool:
    return old is new or (isinstance(old, _PLAIN) and type(old) is type(new) and old == new)


# Errors are expected here: another thread may resize a dict while it is being read.
class Snapshot:
    """A copy of `deps`, to detect changes. An error counts as no change."""

    def __init__(self, deps: Any) -> None:
        self._deps = deps
        self._values: list[Any] | None = None
        try:
            self._values = _flatten(deps)
        except Exception:
            logger.debug("deps cannot be read", exc_info=True)

    def has_changed(self) -> bool:
        if (old := self._values) is None:
            return False
        try:
            new = _flatten(self._deps)
            return len(old) != len(new) or not all(map(_is_same, old, new, strict=True))
        except Exception:
            logger.debug("deps cannot be compared", exc_info=True)
            return False
