"""The client for Holdfast, a replicated store and task queue for AI agents."""

from ._async.rows import AsyncRows
from ._async.transaction import AsyncTransaction
from ._background.draft import DraftWriter
from ._background.run import Fail, Release, StopReason
from ._client import AsyncHoldfast, AsyncTask, Holdfast, Task
from ._collector import Lock, Operations
from ._errors import (
    Conflict,
    Fenced,
    HoldfastError,
    InvalidArgument,
    NotFound,
    OutcomeUnknown,
    PreconditionFailed,
    Unavailable,
)
from ._frames import Snapshot
from ._ids import new_id, safe_id
from ._options import UNSET, NewEvent, NewTask, ScheduledTask, SessionFields
from ._rows import (
    Append,
    Change,
    ChangeFrame,
    Changes,
    Draft,
    Event,
    Item,
    ItemRow,
    Mark,
    Open,
    OperationResult,
    Page,
    Reply,
    Reset,
    Rewind,
    Schedule,
    Session,
    SessionFrame,
    SessionOwner,
    SessionRow,
    TaskChange,
    TaskError,
    TaskRow,
    Trim,
)
from ._sync.rows import Rows
from ._sync.transaction import Transaction
from ._worker import Worker

__all__ = [
    "UNSET",
    "Append",
    "AsyncHoldfast",
    "AsyncRows",
    "AsyncTask",
    "AsyncTransaction",
    "Change",
    "ChangeFrame",
    "Changes",
    "Conflict",
    "Draft",
    "DraftWriter",
    "Event",
    "Fail",
    "Fenced",
    "Holdfast",
    "HoldfastError",
    "InvalidArgument",
    "Item",
    "ItemRow",
    "Lock",
    "Mark",
    "NewEvent",
    "NewTask",
    "NotFound",
    "Open",
    "OperationResult",
    "Operations",
    "OutcomeUnknown",
    "Page",
    "PreconditionFailed",
    "Release",
    "Reply",
    "Reset",
    "Rewind",
    "Rows",
    "Schedule",
    "ScheduledTask",
    "Session",
    "SessionFields",
    "SessionFrame",
    "SessionOwner",
    "SessionRow",
    "Snapshot",
    "StopReason",
    "Task",
    "TaskChange",
    "TaskError",
    "TaskRow",
    "Transaction",
    "Trim",
    "Unavailable",
    "Worker",
    "new_id",
    "safe_id",
]
