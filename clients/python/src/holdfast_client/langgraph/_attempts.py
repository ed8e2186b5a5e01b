"""Lets a further attempt of a task continue the run of the one before."""

from typing import Any

from langchain_core.runnables import RunnableConfig
from langgraph.checkpoint.base import CheckpointTuple
from langgraph.checkpoint.serde.base import SerializerProtocol
from langgraph.checkpoint.serde.types import INTERRUPT, RESUME
from langgraph.types import Command

from .. import AsyncTask, InvalidArgument, Task
from ._config import ATTEMPT, Attempt, Place, configurable_of, place_of, user_of
from ._layout import last_segment_of
from ._plans import Plan
from ._reader import CheckpointRow, Loaded, Reader, WritesRow, range_of
from ._requests import Range, read_range

# The task of the writes that come from a `Command`.
NO_TASK = "00000000-0000-0000-0000-000000000000"


def _written_by(attempt: Attempt, rows: list[WritesRow]) -> list[tuple[str, str]]:
    """The task and channel of each write of the earlier attempts."""
    return [
        (row.value["task_id"], channel)
        for row in rows
        if row.value.get("writer") == attempt.writer
        for _, channel, _, _ in row.value["writes"]
    ]


def _has_interrupted(written: list[tuple[str, str]]) -> bool:
    return any(channel == INTERRUPT for _, channel in written)


def _unused_answers(
    reader: Reader, row: CheckpointRow, given: Any, written: list[tuple[str, str]]
) -> Plan[Any]:
    """Answers by id whose nodes may have failed while another node interrupted, or None."""
    if not isinstance(given, Command) or not isinstance(given.resume, dict):
        return None
    open_ids = {
        one.id
        for loaded in (yield from reader.load([row]))
        for task_id, channel, value in loaded.saved.pending_writes or []
        if channel == INTERRUPT and (task_id, INTERRUPT) not in written
        for one in (value if isinstance(value, list | tuple) else [value])
    }
    answers = {id: answer for id, answer in given.resume.items() if id in open_ids}
    return Command(resume=answers) if answers else None


def prepare(
    namespace: str,
    serde: SerializerProtocol,
    task: Task | AsyncTask,
    given: Any,
    config: RunnableConfig,
) -> Plan[tuple[Any, RunnableConfig]]:
    if not isinstance(task, Task | AsyncTask):
        raise InvalidArgument("task", "must be the task that a worker's handler got")
    if task.client.namespace != namespace:
        raise InvalidArgument("task", f"must be in the saver's namespace, {namespace}")
    keys = place_of(config).keys
    attempt = Attempt(task.id, f"{task.id} {task.created_at.isoformat()}", task.client)
    configurable = {**configurable_of(config), ATTEMPT: attempt}
    if user_of(config) is None and task.user_id is not None:
        configurable["user_id"] = task.user_id

    for newest in (yield from read_range(range_of(Place(keys, "", "")))):
        has_begun = newest.value.get("writer") == attempt.writer
        written = []
        if not has_begun:
            rows = yield from read_range(Range(keys.writes("", last_segment_of(newest.key))))
            written = _written_by(attempt, rows)
        if has_begun or _has_interrupted(written):
            reader = Reader(serde, keys)
            given = (
                None if has_begun else (yield from _unused_answers(reader, newest, given, written))
            )
            configurable.pop("checkpoint_id", None)
        elif isinstance(given, Command) and any(t == NO_TASK and c != RESUME for t, c in written):
            # Its `update` and `goto` are stored, and LangGraph would add them to the stored ones.
            given = None if given.resume is None else Command(resume=given.resume)
    return given, {**config, "configurable": configurable}


def without_used_answer(attempt: Attempt, loaded: Loaded) -> CheckpointTuple:
    """LangGraph would use the stored answer again, for the interrupt that followed it."""
    if not _has_interrupted(_written_by(attempt, loaded.writes)):
        return loaded.saved
    writes = [
        write for write in loaded.saved.pending_writes or [] if write[:2] != (NO_TASK, RESUME)
    ]
    return loaded.saved._replace(pending_writes=writes)
