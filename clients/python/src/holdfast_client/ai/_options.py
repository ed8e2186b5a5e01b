"""The application's options for the route."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, TypedDict

from .. import _builders as build
from .. import _checks as check
from .._client import AsyncHoldfast
from ._on_send import OnSend
from ._validation import check_messages
from ._values import Message

MAX_BODY_BYTES = 16 * 1024 * 1024


class ChatSessionFields(TypedDict, total=False):
    """Fields of a new chat's session."""

    metadata: Mapping[str, str] | None
    state: Mapping[str, Any] | None
    ttl_ms: float | None
    sliding: bool | None


class ChatTaskFields(TypedDict, total=False):
    """Fields of each answer's task. The route sets the others itself."""

    priority: int | None
    max_attempts: int | None
    backoff_ms: float | None
    max_backoff_ms: float | None
    timeout_ms: float | None
    retention_ms: float | None


check_client = check.rule(lambda value: isinstance(value, AsyncHoldfast), "an AsyncHoldfast")
_check_session = check.fields({n: build.SESSION[n] for n in ChatSessionFields.__annotations__})
_check_task = check.fields({n: build.TASK[n] for n in ChatTaskFields.__annotations__})


@dataclass(frozen=True)
class Settings:
    """The application's choices for one request. A wrong one raises InvalidArgument."""

    agent_id: str
    session: ChatSessionFields = field(default_factory=ChatSessionFields)
    task: ChatTaskFields = field(default_factory=ChatTaskFields)
    initial_messages: Sequence[Message] = ()
    max_body_bytes: int = MAX_BODY_BYTES
    on_send: OnSend | None = None

    def __post_init__(self) -> None:
        check.id(self.agent_id, "agent_id")
        _check_session(self.session, "session")
        _check_task(self.task, "task")
        check_messages(self.initial_messages, "initial_messages")
        check.json(self.initial_messages, "initial_messages")
        check.integer(1)(self.max_body_bytes, "max_body_bytes")
        if self.on_send is not None:
            check.function(self.on_send, "on_send")
