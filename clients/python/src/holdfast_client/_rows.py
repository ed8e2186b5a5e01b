"""The types of API responses. docs/api.md describes the fields. Times are aware datetimes."""

import base64
import dataclasses
import functools
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Literal

from ._options import SessionStatus, StepKind, TaskStatus


@dataclass(frozen=True)
class Reply:
    status: int
    headers: Mapping[str, str]
    """Header names are in lower case."""
    body: Any
    """Parsed JSON, text, bytes, or None."""


@dataclass(frozen=True)
class Page[Row]:
    items: list[Row]
    next_cursor: str | None
    """None on the last page. Any other page may be short, or empty."""
    last_seq: int | None = None
    """For a page of events, the sequence number of the session's last event."""


@dataclass(frozen=True)
class Item:
    key: str
    value: Any
    """JSON, or bytes."""
    revision: int
    expires_at: datetime | None


@dataclass(frozen=True)
class ItemRow(Item):
    """An item with its metadata. `value` is None unless it was requested."""

    content_type: str
    size_bytes: int
    user_id: str | None
    ttl_ms: int | None
    created_at: datetime
    updated_at: datetime


@dataclass(frozen=True)
class FoundItem(ItemRow):
    score: float
    """The cosine similarity, from -1 to 1. Without a vector, `updated_at` in milliseconds."""


@dataclass(frozen=True)
class FoundItems:
    items: list[FoundItem]
    """Sorted by similarity, nearest first."""
    scanned: int
    """The number of items under the prefix."""
    skipped: int
    """The number of items that match the filter, but have no usable vector."""


@dataclass(frozen=True)
class SessionOwner:
    holder: str
    address: str | None


@dataclass(frozen=True)
class SessionRow:
    id: str
    agent_id: str | None
    user_id: str | None
    status: SessionStatus
    metadata: dict[str, str]
    ttl_ms: int | None
    sliding: bool
    write_policy: Literal["any", "owner"]
    revision: int
    first_seq: int | None
    last_seq: int
    event_count: int
    event_bytes: int
    epoch: int
    owner: SessionOwner | None
    created_at: datetime
    updated_at: datetime
    expires_at: datetime | None


@dataclass(frozen=True)
class Session(SessionRow):
    state: dict[str, Any]


@dataclass(frozen=True)
class Event:
    seq: int
    id: str | None
    type: str
    data: Any
    created_at: datetime


@dataclass(frozen=True)
class Append:
    first_seq: int
    last_seq: int
    duplicate: bool
    session_created: bool


@dataclass(frozen=True)
class Trim:
    deleted: int
    first_seq: int | None
    last_seq: int


@dataclass(frozen=True)
class TaskError:
    type: str | None
    message: str | None


@dataclass(frozen=True)
class TaskAttempt:
    """An attempt that did not succeed."""

    attempt: int
    holder: str | None
    started_at: datetime | None
    ended_at: datetime
    error: TaskError | None


@dataclass(frozen=True)
class Waiting:
    """Why a queued task is not running."""

    reason: str
    task_id: str | None
    until: datetime | None


@dataclass(frozen=True)
class TaskChange:
    """A task's status, as a session's stream reports it."""

    id: str
    agent_id: str
    type: str | None
    status: TaskStatus
    attempt: int
    cancelling: bool
    error: TaskError | None
    suspended: bool = dataclasses.field(default=False, kw_only=True)


@dataclass(frozen=True)
class TaskRow(TaskChange):
    """A task.

    Reads return `payload`, `progress`, `result` and `attempts`, but lists do so only with
    `values=True`. A handler's task has `payload` and `progress`. Writes return none of the four.
    """

    session_id: str | None
    user_id: str | None
    lane: str | None
    parallel: int
    blocks: str | None
    blocked_by: int
    priority: int
    max_attempts: int
    epoch: int
    holder: str | None
    run_at: datetime
    created_at: datetime
    started_at: datetime | None
    ended_at: datetime | None
    revision: int
    duplicate: bool | None
    payload: Any
    progress: Any
    result: Any
    attempts: list[TaskAttempt] | None = dataclasses.field(default=None, kw_only=True)
    waiting: Waiting | None = dataclasses.field(default=None, kw_only=True)
    backoff_ms: int = dataclasses.field(default=1000, kw_only=True)
    max_backoff_ms: int | None = dataclasses.field(default=None, kw_only=True)
    timeout_ms: int | None = dataclasses.field(default=None, kw_only=True)
    retention_ms: int = dataclasses.field(default=86_400_000, kw_only=True)
    steps: int = dataclasses.field(default=0, kw_only=True)
    """The number of stored steps and waits."""
    step_bytes: int = dataclasses.field(default=0, kw_only=True)
    suspended_on: str | None = dataclasses.field(default=None, kw_only=True)
    parent: str | None = dataclasses.field(default=None, kw_only=True)
    children: int = dataclasses.field(default=0, kw_only=True)
    """The number of unfinished children."""
    waits_for_children: bool = dataclasses.field(default=False, kw_only=True)


@dataclass(frozen=True)
class ChildOutcome:
    """A child's outcome. `result` is set only if it succeeded, and `error` only if it failed."""

    id: str
    status: Literal["succeeded", "failed", "cancelled", "timed_out"]
    result: Any
    error: TaskError | None


OWN_RECORDS = "$holdfast/"
"""The name prefix of the library's internal step records. docs/api/steps.md describes them."""


@dataclass(frozen=True)
class StepRecord:
    """A stored step or wait. `value` is None unless it was asked for."""

    kind: StepKind
    name: str
    seq: int
    status: Literal["done", "failed", "waiting", "timed_out"]
    value: Any
    error: TaskError | None
    until: datetime | None
    created_at: datetime
    ended_at: datetime | None


@dataclass(frozen=True)
class Signal:
    """The value that was sent to a task's wait."""

    value: Any


@dataclass(frozen=True)
class Schedule:
    id: str
    cron: str
    time_zone: str
    task: dict[str, Any]
    paused: bool
    next_at: datetime | None
    last_at: datetime | None
    warnings: list[str]
    revision: int
    created_at: datetime


@dataclass(frozen=True)
class AgentRow:
    id: str
    metadata: dict[str, str]
    max_running: int | None
    max_starts_per_minute: int | None
    manual: bool
    paused_until: datetime | None
    revision: int
    created_at: datetime


@dataclass(frozen=True)
class Agent(AgentRow):
    """An agent with its number of workers, and its task counts by status."""

    instances: int
    queued: int
    running: int
    succeeded: int
    failed: int
    cancelled: int
    oldest_wait_ms: int | None
    last_failed_at: datetime | None


@dataclass(frozen=True)
class Instance:
    """A live worker."""

    id: str
    agent_id: str
    epoch: int
    ttl_ms: int
    address: str | None
    metadata: dict[str, str]
    running: int
    created_at: datetime


@dataclass(frozen=True)
class WaitingTask:
    id: str
    since: datetime


@dataclass(frozen=True)
class WaitingGroup:
    reason: str
    count: int
    until: datetime | None
    oldest: WaitingTask


@dataclass(frozen=True)
class FailedTask:
    id: str
    message: str | None
    ended_at: datetime


@dataclass(frozen=True)
class FailureGroup:
    type: str | None
    count: int
    newest: FailedTask
    per_minute: list[int]


@dataclass(frozen=True)
class Groups[Row]:
    items: list[Row]
    complete: bool
    """False if the agent has too many tasks to count them all."""


@dataclass(frozen=True)
class AgentSummary:
    """An agent's queued and failed tasks, grouped by cause."""

    revision: int
    now: datetime
    waiting: Groups[WaitingGroup]
    failures: Groups[FailureGroup]


@dataclass(frozen=True)
class OperationResult:
    status: int
    body: Any
    """Parsed JSON, or bytes."""
    etag: str | None
    skipped: bool | None
    revision: int | None
    last_seq: int | None


@dataclass(frozen=True)
class Open:
    """The stream has (re)connected. Discard all drafts and tasks: they are sent again."""


@dataclass(frozen=True)
class Rewind:
    """The session was rewound. Discard all events after `after_seq`."""

    after_seq: int


@dataclass(frozen=True)
class Draft:
    """An update of a draft.

    Keep the draft's first `from_` parts, and append `parts`. If no parts remain, it has ended.
    """

    id: str
    from_: int
    parts: list[Any]


@dataclass(frozen=True)
class Change:
    resource: str
    action: Literal["put", "delete", "touch", "append", "trim"]


@dataclass(frozen=True)
class Changes:
    revision: int
    time: datetime
    changes: list[Change]


@dataclass(frozen=True)
class Mark:
    """The feed has delivered all changes that match the filters, up to this revision."""

    revision: int


@dataclass(frozen=True)
class Reset:
    """Changes were missed, so list the resources again. The feed continues after this revision."""

    revision: int


SessionFrame = Open | Event | Rewind | Draft | TaskChange
ChangeFrame = Open | Changes | Mark | Reset


_NESTED: dict[str, type[Any]] = {
    "attempts": TaskAttempt,
    "changes": Change,
    "error": TaskError,
    "newest": FailedTask,
    "oldest": WaitingTask,
    "owner": SessionOwner,
    "waiting": Waiting,
}


def _load_nested(kind: type[Any], value: Any) -> Any:
    return [load(kind, each) for each in value] if isinstance(value, list) else load(kind, value)


def _converter_of(name: str) -> Callable[[Any], Any] | None:
    if name.endswith(("_at", "until")) or name in ("time", "since"):
        return datetime.fromisoformat
    return functools.partial(_load_nested, _NESTED[name]) if name in _NESTED else None


@functools.cache
def _members_of(kind: Any) -> list[tuple[str, str, str, Callable[[Any], Any] | None]]:
    """Describes how to load each field of `kind`.

    Each tuple has the field's name, its JSON key, its JSON key for base64 data, and its converter.
    """
    names = [field.name for field in dataclasses.fields(kind)]
    return [(name, name.removesuffix("_"), f"{name}_base64", _converter_of(name)) for name in names]


def load[Row](kind: type[Row], data: Mapping[str, Any]) -> Row:
    """Builds a `kind` from a JSON object, and ignores unknown fields."""
    key: Any = kind
    values: dict[str, Any] = {}
    for name, member, bytes_member, convert in _members_of(key):
        if bytes_member in data:
            values[name] = base64.b64decode(data[bytes_member])
        elif (value := data.get(member)) is not None:
            values[name] = value if convert is None else convert(value)
        else:  # Only stream frames have `suspended`. For a TaskRow, derive it from `suspended_on`.
            values[name] = data.get("suspended_on") is not None if name == "suspended" else None
    return build_row(kind, values)


def build_row[Row](kind: type[Row], values: dict[str, Any]) -> Row:
    """Builds a row that uses `values` as its `__dict__`. `values` must have all fields.

    The constructor of a frozen dataclass is slow, because it makes a call for each field.
    """
    row = object.__new__(kind)
    object.__setattr__(row, "__dict__", values)
    return row


def load_summary(data: Mapping[str, Any]) -> AgentSummary:
    def groups[Row](kind: type[Row], name: str) -> Groups[Row]:
        return Groups([load(kind, each) for each in data[name]["items"]], data[name]["complete"])

    return AgentSummary(
        data["revision"],
        datetime.fromisoformat(data["now"]),
        groups(WaitingGroup, "waiting"),
        groups(FailureGroup, "failures"),
    )
