"""Stores the results of Pydantic AI's output functions and output validators, for replays.

These functions run outside a step, because they may use steps and durable agents themselves.
"""

import json
import sys
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

from pydantic import TypeAdapter, ValidationError
from pydantic_ai import ModelRetry, RunContext
from pydantic_ai.exceptions import ToolRetryError
from pydantic_ai.output import OutputContext

from .. import _checks as check
from .._background.steps import steps_of, watching
from .._client import AsyncTask
from .._errors import logger
from .._operation import encode
from . import _usage
from ._deps import CHANGED_DEPS, Snapshot, refuse_replay
from ._journal import Journal
from ._notes import losses_of, notes_of, restore

# A record's size and nesting limits. They are a little below the limits of a request, to leave room
# for the transaction that contains the record.
MOST_BYTES = (4 << 20) - 4096
DEEPEST = 58

VALIDATOR_CHANGED_DEPS = (
    "deps changed while its output validators ran, so each replay runs them again: "
    "put a step around any outside effect in them"
)

Record = dict[str, Any]


def _pack(value: Any) -> Record:
    kind = type(value)
    if value is None:
        return {"value": None}
    if kind in (list, tuple):
        return {kind.__name__: [_pack(each) for each in value]}
    if kind is dict:
        return {"dict": [[_pack(key), _pack(each)] for key, each in value.items()]}
    if kind in (str, int, float, bool):
        return {"value": value}
    name = f"{kind.__module__}:{kind.__qualname__}"
    return {
        "class": name,
        "value": TypeAdapter(kind).dump_python(value, mode="json", by_alias=True),
    }


def _unpack(record: Record) -> Any:
    match record:
        case {"list": items}:
            return [_unpack(each) for each in items]
        case {"tuple": items}:
            return tuple(map(_unpack, items))
        case {"dict": pairs}:
            return {_unpack(key): _unpack(each) for key, each in pairs}
        case {"class": name}:
            module, _, path = name.partition(":")
            # Look only in loaded modules: stored data must not cause an import.
            kind: Any = sys.modules[module]
            for member in path.split("."):
                kind = vars(kind)[member]
            return TypeAdapter(kind).validate_json(encode(record["value"]))
    return record["value"]


def _fits(record: Record) -> bool:
    return not check.is_deeper(record, DEEPEST) and len(encode(record)) <= MOST_BYTES


def _may_call_function(context: OutputContext) -> bool:
    """Whether the output type can run a function.

    `context.has_function` is not enough, because it is False for the actions of `Choices`.
    """
    is_choice = getattr(context.output_type, "__module__", "") == "pydantic_ai.output"
    # StructuredDict() classes come from that module too. Exclude them by their `keys` method.
    return context.has_function or (is_choice and not hasattr(context.output_type, "keys"))


@dataclass
class Output:
    """Runs or replays the output function and the validators for one output of the model."""

    task: AsyncTask
    journal: Journal
    ctx: RunContext[Any]
    context: OutputContext
    parsed: Any
    process: Callable[[Any], Awaitable[Any]]
    warn_once: Callable[[str], None]
    """Logs a message once for each agent."""

    def __post_init__(self) -> None:
        self._name = self.journal.name_of("output", self.ctx.tool_call_id or "")
        self._has_function = _may_call_function(self.context)

    async def process_once(self) -> Any:
        if not self.journal.has(self._name):
            return await (self.process(self.parsed) if self.journal.is_old else self._execute())
        value = None
        if (record := self.journal.peek(self._name)) is not None and "retry" not in record:
            try:
                value = _unpack(record)
            except Exception as error:  # The value's class was renamed or changed.
                self._warn_of_repetition("cannot be decoded", error)
                record = None
            else:
                value = self._restored(value, record)
        if record is None:
            return await self._execute()  # Rerun the functions. The step keeps its stored record.
        if record.get(CHANGED_DEPS):
            refuse_replay(steps_of(self.task._run), f"the output function of step {self._name!r}")
        if runs_again := record.get("again") and not self._has_function:
            await self._validate_again("retry" in record, value)
        await self.task.step(self._name, lambda _: record)
        if not runs_again:
            _usage.replay(self.ctx, record.get(_usage.USAGE))
        if "retry" in record:
            raise ModelRetry(record["retry"])
        return value

    async def _verdict(self) -> tuple[Any, Exception | None]:
        try:
            return await self.process(self.parsed), None
        except (ModelRetry, ToolRetryError, ValidationError) as refusal:
            return None, refusal

    async def _execute(self) -> Any:
        record, deps = None, Snapshot(self.ctx.deps)
        with watching() as watch, _usage.measuring_output(self.ctx) as usage:
            value, refusal = await self._verdict()
        # If the functions used steps or task.effects, store None, which makes a replay run them
        # again. Their steps are then replayed, and their effects are added again.
        if not watch.has_used_task:
            try:
                record = ({"retry": str(refusal)} if refusal else self._record_of(value)) | usage
            except Exception as error:  # Any class can raise in its serializer, or even in `==`.
                self._warn_of_repetition("cannot be stored", error)
        if record is not None and deps.has_changed():
            if self._has_function:
                record[CHANGED_DEPS] = True
            else:
                self.warn_once(VALIDATOR_CHANGED_DEPS)
                record["again"] = True
        await self.task.step(self._name, lambda _: record)
        if refusal:
            raise refusal
        return value

    async def _validate_again(self, was_refused: bool, stored: Any) -> None:
        """Reruns the validators, only to repeat their changes to `deps`.

        The replay still returns the stored output, because a user may have approved it.
        """
        # Measure and discard the usage, so that it is not charged to a parallel output function.
        with _usage.measuring_output(self.ctx):
            value, refusal = await self._verdict()
        if (refusal is not None) != was_refused or value != stored:
            self._warn(
                "is replayed as stored, but its validators now give another result, so deps may "
                "not match it: read changing data in a step"
            )

    def _record_of(self, value: Any) -> Record:
        """Encodes `value` as a record. Raises unless a replay would decode it to an equal value."""
        record = _pack(value)
        check.json(record, "value")
        if not _fits(record):
            raise ValueError("it exceeds the limits of a step")
        if (copy := _unpack(json.loads(encode(record)))) != value:
            raise ValueError("it decodes to another value")
        with self._reporting_losses() as losses:
            if (notes := notes_of(value)) and not _fits(record | {"notes": notes}):
                losses.append("its unset fields and time zones, which exceed the limits of a step")
            else:
                record["notes"] = notes
                losses.extend(losses_of(value, restore(copy, notes, [])))
        return record

    def _restored(self, value: Any, record: Record) -> Any:
        with self._reporting_losses() as losses:
            notes = record.get("notes")
            # Release 0.6.0 stored no notes. If the validators returned the model's output
            # unchanged, take its unset fields and time zones from that output.
            if notes is None and not self._has_function and self.parsed == value:
                notes = notes_of(self.parsed)
            if notes:
                value = restore(value, notes, losses)
        return value

    @contextmanager
    def _reporting_losses(self) -> Iterator[list[str]]:
        """Logs the details that a replay loses. An exception in the block is only logged too."""
        # Raising would make the functions run again, which might repeat a payment.
        losses: list[str] = []
        try:
            yield losses
        except Exception as error:
            losses.append(f"any unset fields and time zones ({error!r})")
        if losses:
            more = f", and {len(losses) - 1} more" if len(losses) > 1 else ""
            self._warn(f"loses in a replay {losses[0]}{more}: return what you need as plain data")

    def _warn_of_repetition(self, problem: str, error: Exception) -> None:
        remedy = "return a Pydantic model, a dataclass of a module, or plain data"
        self._warn(f"{problem}, so its functions run again ({error!r}): {remedy}")

    def _warn(self, problem: str) -> None:
        logger.warning("the output %r of task %r %s", self._name, self.task.id, problem)
