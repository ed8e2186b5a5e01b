"""The logger, and the exceptions of API calls. _background/endings.py has those for handlers."""

import logging
import re
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

logger = logging.getLogger("holdfast_client")
NULL_HANDLER = logging.NullHandler()
logger.addHandler(NULL_HANDLER)  # Without a handler, Python would print warnings to stderr.


class InvalidArgument(ValueError):
    """An argument was refused before anything was sent. `argument` is its name."""

    def __init__(self, argument: str, reason: str) -> None:
        super().__init__(argument, reason)
        self.argument = argument

    def __str__(self) -> str:
        return " ".join(self.args)


# The class name is stored as the error type, and must match that of the TypeScript client.
class StepMisuse(InvalidArgument):
    """A step or wait was used wrongly, so the task fails without a retry."""


class HoldfastError(Exception):
    """A call has failed. `problem` has the error response's fields, such as `epoch`."""

    def __init__(
        self,
        message: str,
        *,
        method: str = "",
        path: str = "",
        problem: Mapping[str, Any] | None = None,
        may_be_executed: bool = False,
        idempotency_key: str | None = None,
    ) -> None:
        super().__init__(message)
        self.method = method
        self.path = path
        self.problem = dict(problem or {})
        self.status: int | None = self.problem.get("status")
        self.type: str | None = self.problem.get("type")
        """The error type, such as `sequence-conflict`. None if no node has sent one."""
        self.may_be_executed = may_be_executed
        """True if an attempt of this write may have been executed, or may still be."""
        self.idempotency_key = idempotency_key

    if not TYPE_CHECKING:  # With this method, a type checker would accept any misspelled name.

        def __getattr__(self, name: str) -> Any:
            try:
                return self.__dict__["problem"][name]
            except KeyError:
                raise AttributeError(name) from None


class NotFound(HoldfastError):
    """HTTP status 404 or 410."""


class Conflict(HoldfastError):
    """HTTP status 409."""


class Fenced(Conflict):
    """409 `fenced`: the task has ended, or another process has taken over the task or session."""


class PreconditionFailed(HoldfastError):
    """HTTP status 412."""


class Unavailable(HoldfastError):
    """No node has served the call. If it was a write, it was not executed."""


class OutcomeUnknown(HoldfastError):
    """No node has confirmed the write before the deadline. It may have been executed."""


def class_of(problem: Mapping[str, Any]) -> type[HoldfastError]:
    status = problem.get("status")
    if status in (404, 410):
        return NotFound
    if status == 409:
        return Fenced if problem.get("type") == "fenced" else Conflict
    return PreconditionFailed if status == 412 else HoldfastError


# Matches the `detail` of a 404 for an unknown route. The error's `type` does not help, because a
# missing resource has the same one.
NO_ROUTE = re.compile(r"unknown API path|this port serves only|this node\b")


def is_unrouted(problem: Mapping[str, Any]) -> bool:
    """True for a 404 that matched no API route: the endpoint has a wrong path or port."""
    return problem.get("status") == 404 and NO_ROUTE.match(str(problem.get("detail"))) is not None


def is_absence(error: BaseException) -> bool:
    """True if a node reported that the namespace exists, but the resource does not."""
    if not isinstance(error, NotFound) or is_unrouted(error.problem):
        return False
    return error.type not in (None, "namespace-not-found")


OWNER_DIFFERS = "owner-differs"


def is_never_stored(error: HoldfastError) -> bool:
    """True if a handler's write is invalid, or names the id of another user or agent."""
    return error.status in (400, 413, 414) or error.type == OWNER_DIFFERS


def is_refusal(error: HoldfastError) -> bool:
    """True for a 4xx error that a retry cannot fix."""
    return 400 <= (error.status or 0) < 500 and error.status not in (408, 429)
