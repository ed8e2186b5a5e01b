"""The application's `on_send`, which can refuse or extend each request that starts an answer."""

import inspect
from collections.abc import Awaitable, Callable, Sequence
from copy import deepcopy
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from .. import _checks as check
from .._collector import Operations
from .._operation import Operation
from ._errors import ChatRefused
from ._values import Json, Message

if TYPE_CHECKING:
    from starlette.requests import Request


@dataclass(frozen=True)
class ChatSend:
    """A request that is about to start an answer."""

    request: "Request"
    user_id: str
    chat_id: str
    changed: list[dict[str, Any]]
    """Copies of the messages that the page adds or changes, as they will be stored.

    A plain regeneration has none.
    """
    body: Any
    """The `body` of the page's request, or None. It is the user's input."""
    effects: Operations
    """These commit with the messages and the task. If a condition fails, `on_send` runs again."""


OnSend = Callable[[ChatSend], Awaitable[dict[str, Any] | None] | dict[str, Any] | None]


@dataclass(frozen=True)
class Additions:
    """What `on_send` adds to a request that it accepts."""

    payload: Json = field(default_factory=dict)
    effects: Sequence[Operation] = ()


Admit = Callable[[list[Message], Any], Awaitable[Additions]]
"""Runs `on_send` for the changed messages and the body of one request."""


def _is_refusing_status(status: object) -> bool:
    """A page takes 409 for an outdated chat, and a status outside of 4xx for a failure."""
    return isinstance(status, int) and 400 <= status <= 499 and status != 409


async def run_on_send(
    on_send: OnSend,
    request: "Request",
    user_id: str,
    chat_id: str,
    changed: list[Message],
    body: Any,
) -> Additions:
    """A mistake of the application raises an error that the route does not turn into a response."""
    effects = Operations()
    try:
        result = on_send(ChatSend(request, user_id, chat_id, deepcopy(changed), body, effects))
        context: object = await result if inspect.isawaitable(result) else result
    except ChatRefused as error:
        if _is_refusing_status(error.status):
            raise
        rule = "on_send must refuse with a status from 400 to 499, other than 409"
        raise ValueError(f"{rule}, but used {error.status!r}") from error
    finally:
        steps = effects._seal()
    if context is None:
        return Additions(effects=steps)
    if not isinstance(context, dict):
        raise TypeError("on_send must return a dict or None; to refuse, raise ChatRefused")
    check.json(context, "the result of on_send")
    return Additions({"context": context}, steps)
