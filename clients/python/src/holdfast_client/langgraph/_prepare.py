"""Chooses a graph's input, so that it takes effect only once even if the task is retried."""

from dataclasses import replace
from datetime import datetime
from typing import Any

from langchain_core.callbacks import BaseCallbackHandler
from langchain_core.runnables import RunnableConfig
from langchain_core.runnables.config import merge_configs
from langgraph.checkpoint.serde.base import SerializerProtocol
from langgraph.checkpoint.serde.types import INTERRUPT
from langgraph.types import Command

from .. import AsyncTask, Fail, Task
from .._background.step import enclosing_step
from ._attempts import NO_TASK, Attempt, interrupt_ids, is_interrupt_id
from ._cache import Cache
from ._config import ATTEMPT, Place, configurable_of, place_of, user_of
from ._endings import EndingCheck
from ._layout import RunRecord, ThreadKeys, last_segment_of
from ._owners import follow_session, read_own
from ._pieces import read_pieces
from ._plans import Plan
from ._reader import Reader, WritesRow, range_of
from ._requests import PAGE_BYTES, Range, only, read_range, read_ranges

# A dummy interrupt id. Answering it makes LangGraph resume the run without answering any interrupt.
NO_INTERRUPT = "0" * 32


def _is_output(row: WritesRow) -> bool:
    return row.value["writes"][0][0] >= 0


def _is_by_id(resume: object) -> bool:
    return isinstance(resume, dict) and all(map(is_interrupt_id, resume))


def _writer_of(task: Task | AsyncTask) -> str:
    """Returns an id for the graph run: the task's id and creation time, and any enclosing step."""
    step = enclosing_step(task._run)
    return f"{task.id} {task.created_at.isoformat()}" + (f" {step.name}" if step else "")


def _is_same_task(writer: str, other: str) -> bool:
    return writer.split(" ")[:2] == other.split(" ")[:2]


def _open_interrupts(reader: Reader, rows: list[WritesRow], writer: str) -> Plan[dict[str, bool]]:
    """Maps the id of each open interrupt to whether another step of this task raised it.

    Omits the interrupts that this graph run (`writer`) raised. Those can exist if an earlier
    attempt used a client that stores no RunRecord.
    """
    finished = {row.value["task_id"] for row in rows if _is_output(row)}
    asking = [
        row
        for row in rows
        if row.value["writes"][0][1] == INTERRUPT
        and row.value["task_id"] not in finished
        and row.value.get("writer") != writer
    ]
    pieces = yield from read_pieces(reader.keys, [row.value["data"] for row in asking])
    return {
        id: _is_same_task(writer, row.value.get("writer", ""))
        for row in asking
        for _, _, value in reader.decode_writes([row], pieces)
        for id in interrupt_ids(value)
    }


def _bind(
    keys: ThreadKeys, resume: Any, is_own: dict[str, bool], given: datetime
) -> Plan[list[str]]:
    """Returns the ids of the open interrupts that `resume` answers.

    An answer without ids skips interrupts raised after `given`, the task's creation time, unless
    another step of the same task raised them (`is_own`).
    """
    open_ids = sorted(is_own)
    if resume is None:
        return []
    if _is_by_id(resume):
        return [id for id in open_ids if id in resume]
    found = yield from read_ranges([only(keys.interrupt(id)) for id in open_ids])
    # A transfer of the thread changes `updated_at`.
    return [
        id
        for id, rows in zip(open_ids, found, strict=True)
        if is_own[id] or not rows or datetime.fromisoformat(rows[0].created_at) <= given
    ]


def _with_bound_answers(command: Command[Any], run: RunRecord) -> Command[Any]:
    resume: Any = command.resume
    if _is_by_id(resume):
        answers = {id: resume[id] for id in run["answered"] if id in resume}
    elif len(run["answered"]) > 1:
        return command  # The answer is ambiguous, so let LangGraph reject it and ask for ids.
    else:
        answers = dict.fromkeys(run["answered"], resume)
    if run["open"] and not answers:
        command = Command()  # The command answers no open interrupt, so drop its update too.
    return replace(command, resume=answers or {NO_INTERRUPT: None})


def _without_stored_update(command: Command[Any], rows: list[WritesRow], writer: str) -> Any:
    """Drops `update` and `goto` if an earlier attempt stored them, so they do not apply twice."""
    own = [row for row in rows if row.value.get("writer") == writer]
    if any(row.value["task_id"] == NO_TASK and _is_output(row) for row in own):
        return None if command.resume is None else Command(resume=command.resume)
    return command


def _config_of(task: Task | AsyncTask, attempt: Attempt, given: RunnableConfig) -> RunnableConfig:
    # Unlike in TypeScript, `durability` keeps its default. Subgraphs would inherit "sync", with
    # which LangGraph fails in those that have `checkpointer=False`.
    configurable = {**configurable_of(given), ATTEMPT: attempt}
    if configurable.get("user_id") is None and task.user_id is not None:
        configurable["user_id"] = task.user_id
    own: list[BaseCallbackHandler] = [attempt.nodes, attempt.breakpoints, EndingCheck()]
    merged = merge_configs({"callbacks": given.get("callbacks")}, {"callbacks": own})
    return {**given, "callbacks": merged["callbacks"], "configurable": configurable}


def prepare(
    serde: SerializerProtocol,
    cache: Cache,
    task: Task | AsyncTask,
    given: Any,
    config: RunnableConfig,
) -> Plan[tuple[Any, RunnableConfig]]:
    place = place_of(config)
    keys, writer = place.keys, _writer_of(task)
    ranges = [
        range_of(Place(keys, "", "")),
        only(keys.run(writer), PAGE_BYTES),
        only(keys.last_run),
        only(keys.breakpoint(writer)),
    ]
    user_id = user_of(config, task.user_id)
    if user_id is None:
        user_id = yield from follow_session(cache, keys, task.session_id)
    _, (newest, runs, last, stops) = yield from read_own(keys, user_id, ranges)
    if runs and last and not _is_same_task(writer, last[0].value["writer"]):
        problem = "a later task has continued the thread; to repeat this input, create a new task"
        raise Fail(problem, retry=False)

    newest_id = last_segment_of(newest[0].key) if newest else ""
    rows = (yield from read_range(Range(keys.writes("", newest_id)))) if newest else []
    # On a fork from an older checkpoint, set `resume` to None, so that the answer is not bound to
    # interrupt ids. LangGraph runs that step again, so the ids are not known yet.
    is_fork = place.checkpoint_id not in ("", newest_id)
    resume = given.resume if isinstance(given, Command) and not is_fork else None
    if runs:
        run: RunRecord = runs[0].value
    else:
        interrupts = yield from _open_interrupts(Reader(serde, keys), rows, writer)
        answered = yield from _bind(keys, resume, interrupts, task.created_at)
        is_own = bool(newest) and newest[0].value.get("writer") == writer
        run = RunRecord(
            base="" if is_own else newest_id, open=sorted(interrupts), answered=answered
        )

    attempt = Attempt(task, user_id, writer, keys, run)
    attempt.breakpoints.refuse_to_pass(stops[0].value if stops else None, newest_id)
    config = _config_of(task, attempt, config)
    has_advanced = newest_id != run["base"]
    if has_advanced:
        given = None
    elif isinstance(given, Command):
        given = given if resume is None else _with_bound_answers(given, run)
        given = _without_stored_update(given, rows, writer)
    if has_advanced or (runs and not is_fork and given is None):
        config["configurable"].pop("checkpoint_id", None)
    return given, config
