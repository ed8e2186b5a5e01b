"""The types of keyword arguments. They have the names and units of docs/api.md."""

import enum
from collections.abc import Callable, Mapping, Sequence
from datetime import datetime
from typing import Any, Final, Literal, NotRequired, Required, TypedDict


class Unset(enum.Enum):
    UNSET = "UNSET"


UNSET: Final = Unset.UNSET
"""Pass UNSET to omit a field from the request. Passing None would send null."""

Consistency = Literal["linearizable", "own-writes", "stale"]
SessionStatus = Literal["active", "paused", "closed"]
StepKind = Literal["step", "wait"]
TaskStatus = Literal["queued", "running", "succeeded", "failed", "cancelled"]
TokenSource = Callable[[], str | None] | Callable[[bool], str | None]
"""Called before each attempt, from any thread. Its argument, if any, is True after a 401."""


class CallOptions(TypedDict, total=False):
    deadline_ms: float | None


class ReadOptions(CallOptions, total=False):
    consistency: Consistency | None
    min_revision: int | None


class WriteOptions(CallOptions, total=False):
    idempotency_key: str | None


class TransactionOptions(ReadOptions, WriteOptions): ...


class Skippable(TypedDict, total=False):
    or_skip: bool


class Conditions(TypedDict, total=False):
    if_match: int | str | Sequence[int] | None
    if_none_match: Literal["*"] | None


class SessionConditions(Conditions, total=False):
    session_epoch: int | None


class Expiry(Conditions, total=False):
    ttl_ms: float | None


class ItemFields(Expiry, total=False):
    user_id: str | None


class SessionFields(TypedDict, total=False):
    agent_id: str | Unset | None
    user_id: str | Unset | None
    status: SessionStatus | Unset | None
    metadata: Mapping[str, str | None] | Unset | None
    state: Mapping[str, Any] | Unset | None
    ttl_ms: float | Unset | None
    sliding: bool | Unset | None
    write_policy: Literal["any", "owner"] | Unset | None


class NewEvent(TypedDict):
    id: NotRequired[str | None]
    type: str
    data: Any


class CutFields(SessionConditions, total=False):
    expected_seq: int | None


class AppendFields(CutFields, total=False):
    create: SessionFields | None
    truncate_after: int | None
    state_patch: Mapping[str, Any] | None


class _WorkSettings(TypedDict, total=False):
    type: str | None
    payload: Any
    session_id: str | None
    priority: int | None
    max_attempts: int | None
    backoff_ms: float | None
    max_backoff_ms: float | None
    timeout_ms: float | None
    retention_ms: float | None


class _TaskSettings(_WorkSettings, total=False):
    user_id: str | None
    lane: str | Unset | None
    parallel: int | None
    when_busy: Literal["queue", "replace", "interrupt", "reject"] | None


class _ChildFields(_WorkSettings, total=False):
    delay_ms: float | None
    run_at: datetime | str | None


class NewChild(_ChildFields):
    """The fields of a child task: those of a new task, except the ones derived from its parent."""

    agent_id: str


class TaskFields(_TaskSettings, total=False):
    id: str | None
    blocks: str | None
    parent: str | None
    delay_ms: float | None
    run_at: datetime | str | None


class NewTask(TaskFields):
    agent_id: str


class ScheduledTask(_TaskSettings):
    agent_id: str


class _ScheduleSettings(Conditions, WriteOptions, total=False):
    time_zone: str | Unset | None
    paused: bool | Unset | None


class SchedulePut(_ScheduleSettings, total=False):
    cron: Required[str]
    task: Required[ScheduledTask]


class SchedulePatch(_ScheduleSettings, total=False):
    cron: str | Unset
    task: ScheduledTask | Unset


class AgentFields(TypedDict, total=False):
    metadata: Mapping[str, str | None] | Unset | None
    max_running: int | Unset | None
    max_starts_per_minute: int | Unset | None
    manual: bool | Unset | None
    pause_ms: float | Unset | None


class AgentWrite(AgentFields, Conditions, WriteOptions): ...


class _BulkOptions(CallOptions, total=False):
    max_revision: int | None


class BulkByError(_BulkOptions, total=False):
    error_type: str | Unset | None


class BulkByType(_BulkOptions, total=False):
    type: str | Unset | None


class ListOptions(ReadOptions, total=False):
    order: Literal["asc", "desc"] | None
    limit: int | None


class ItemFilters(ListOptions, total=False):
    prefix: str | None
    after: str | None
    before: str | None
    values: bool | None


class ItemSearch(ReadOptions, total=False):
    filter: Mapping[str, Any] | None
    limit: int | None
    values: bool | None
    skip_invalid: bool | None


class SessionFilters(ListOptions, total=False):
    agent_id: str | None
    user_id: str | None
    status: SessionStatus | None
    sort: Literal["created", "updated"] | None


class EventFilters(ListOptions, total=False):
    after_seq: int | None
    before_seq: int | None


class TaskFilters(ListOptions, total=False):
    agent_id: str | None
    session_id: str | None
    user_id: str | None
    blocks: str | None
    parent: str | None
    status: TaskStatus | None
    values: bool | None


class StepFilters(ReadOptions, total=False):
    kind: StepKind | None
    name: str | None
    values: bool | None
    limit: int | None


class ChangeFilters(TypedDict, total=False):
    prefix: str | None
    agent_id: str | None
    user_id: str | None
    after: int | None


class RequestOptions(SessionConditions, TransactionOptions, total=False):
    query: Mapping[str, str | float | bool | None] | None
    headers: Mapping[str, str] | None
    body: Any


# Each type below combines an operation's fields with the options of a direct call or, if its name
# ends in Step, with those of an operation in a transaction.
class ConditionsWrite(Conditions, WriteOptions): ...


class ConditionsStep(Conditions, Skippable): ...


class ExpiryCall(Expiry, CallOptions): ...


class ExpiryStep(Expiry, Skippable): ...


class ItemWrite(ItemFields, WriteOptions): ...


class ItemStep(ItemFields, Skippable): ...


class SessionCreate(SessionFields, WriteOptions): ...


class SessionWrite(SessionFields, SessionConditions, WriteOptions): ...


class SessionStep(SessionFields, SessionConditions, Skippable): ...


class SessionTouch(Expiry, SessionConditions, CallOptions): ...


class SessionDelete(SessionConditions, WriteOptions): ...


class SessionDeleteStep(SessionConditions, Skippable): ...


class AppendWrite(AppendFields, WriteOptions): ...


class AppendStep(AppendFields, Skippable): ...


class CutWrite(CutFields, WriteOptions): ...


class CutStep(CutFields, Skippable): ...


class TaskWrite(TaskFields, WriteOptions): ...


class TaskStep(TaskFields, Skippable): ...
