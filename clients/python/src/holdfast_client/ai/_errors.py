"""The route's refusals, and what a page may learn of a task's error."""

from .._errors import HoldfastError
from .._rows import TaskChange
from ._values import Json

PUBLIC_TYPE = "Fail"  # The type of the errors whose messages are written for end users.
FULL = "the chat is full"  # The chat's user cannot follow the node's advice to delete events.


class ChatRefused(Exception):
    """Ends a request with this HTTP status. The page sees the message, and programs the `code`."""

    def __init__(self, status: int, message: str, code: str | None = None) -> None:
        super().__init__(message)
        self.status = status
        self.code = code


def is_full(error: BaseException) -> bool:
    return isinstance(error, HoldfastError) and error.type == "session-full"


def public_error_of(task: TaskChange) -> Json | None:
    """The task's error for a page. The task's row keeps the whole text for operators."""
    if (error := task.error) is None:
        return None
    return {"type": error.type, "message": error.message if error.type == PUBLIC_TYPE else None}


def failure_of(task: TaskChange) -> str:
    return (public_error_of(task) or {}).get("message") or "the answer failed"
