"""Records what output functions and output validators have returned.

They run outside a step, because they may use steps and durable agents themselves.
"""

import json
import sys
from collections.abc import Awaitable, Callable
from typing import Any

from pydantic import TypeAdapter, ValidationError
from pydantic_ai import ModelRetry, RunContext
from pydantic_ai.exceptions import ToolRetryError

from .. import _checks as check
from .._background.steps import watching
from .._client import AsyncTask
from .._errors import logger
from .._operation import encode
from . import _usage
from ._journal import Journal

# The limits of a request, minus what the transaction around a record needs.
MOST_BYTES = (4 << 20) - 4096
DEEPEST = 58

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
            kind: Any = sys.modules[module]  # A record must not make this process import anything.
            for member in path.split("."):
                kind = vars(kind)[member]
            return TypeAdapter(kind).validate_json(encode(record["value"]))
    return record["value"]


def _record_of(value: Any) -> Record:
    """Raises an exception unless a replay would get an equal value."""
    record = _pack(value)
    check.json(record, "value")
    if check.is_deeper(record, DEEPEST) or len(text := encode(record)) > MOST_BYTES:
        raise ValueError("it exceeds the limits of a step")
    if _unpack(json.loads(text)) != value:
        raise ValueError("it decodes to another value")
    return record


def _warn(task: AsyncTask, name: str, problem: str, error: Exception) -> None:
    logger.warning(
        "the output %r of task %r %s, so its functions run again (%r): return a Pydantic model, "
        "a dataclass of a module, or plain data",
        name,
        task.id,
        problem,
        error,
    )


async def _execute(
    task: AsyncTask, name: str, ctx: RunContext[Any], process: Callable[[], Awaitable[Any]]
) -> Any:
    value, refusal, record = None, None, None
    with watching() as watch, _usage.measuring_output(ctx) as usage:
        try:
            value = await process()
        except (ModelRetry, ToolRetryError, ValidationError) as error:
            refusal = error
    # Null means "run again": code with steps is durable by itself, and its effects must come again.
    if not watch.has_used_task:
        try:
            record = ({"retry": str(refusal)} if refusal else _record_of(value)) | usage
        except Exception as error:  # Any class can have code that refuses, also in `==`.
            _warn(task, name, "cannot be stored", error)
    await task.step(name, lambda _: record)
    if refusal:
        raise refusal
    return value


async def process_once(
    task: AsyncTask, journal: Journal, ctx: RunContext[Any], process: Callable[[], Awaitable[Any]]
) -> Any:
    name = journal.name_of("output", ctx.tool_call_id or "")
    if not journal.has(name):
        return await (process() if journal.is_old else _execute(task, name, ctx, process))
    if (record := journal.peek(name)) is not None and "retry" not in record:
        try:
            value = _unpack(record)
        except Exception as error:  # Its class was renamed or changed.
            _warn(task, name, "cannot be decoded", error)
            record = None
    if record is None:
        return await _execute(task, name, ctx, process)  # Its step is replayed.
    await task.step(name, lambda _: record)
    _usage.replay(ctx, record.get(_usage.USAGE))
    if "retry" in record:
        raise ModelRetry(record["retry"])
    return value
