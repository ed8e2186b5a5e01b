"""Reads and checks what a page sends to the route."""

import json
import math
import re
from typing import Any

from starlette.datastructures import QueryParams
from starlette.requests import ClientDisconnect, Request

from .. import _checks as check
from ._errors import ChatRefused
from ._plan import Position, Sending
from ._titles import MAX_METADATA_BYTES, one_line
from ._validation import check_messages
from ._values import only

_check_sending = check.fields(
    {
        "messages": check_messages,
        "trigger": check.one_of("submit-message", "regenerate-message"),
        "body": check.json,
    },
    ["messages", "trigger"],
)
_check_renaming = check.fields(
    {"title": check.rule(lambda value: isinstance(value, str), "a string")}, ["title"]
)


def _finite(text: str) -> float:
    """Python's parser accepts NaN and Infinity, and makes the latter of 1e999."""
    if not math.isfinite(number := float(text)):
        raise ValueError(f"{text} is not a finite number")
    return number


async def read_json(request: Request, limit_bytes: int) -> Any:
    """Stops reading as soon as the body exceeds the limit."""
    # Another site's page cannot send this type without asking first.
    if not request.headers.get("content-type", "").lower().startswith("application/json"):
        raise ChatRefused(415, "the body must be application/json")
    data = bytearray()
    try:
        async for piece in request.stream():
            data += piece
            if len(data) > limit_bytes:
                raise ChatRefused(413, f"the request exceeds the limit of {limit_bytes} bytes")
    except ClientDisconnect:
        raise ChatRefused(400, "the body is incomplete") from None
    try:
        return json.loads(data, parse_float=_finite, parse_constant=_finite)
    except ValueError, RecursionError:  # An integer of over 4300 digits is a ValueError too.
        raise ChatRefused(400, "the body is not JSON") from None


def sending_in(body: Any) -> Sending:
    _check_sending(body, "request")
    if not body["messages"]:
        raise ChatRefused(400, "the request has no message")
    return Sending(body["messages"], body["trigger"] == "regenerate-message", only(body, "body"))


def title_in(body: Any) -> str:
    _check_renaming(body, "request")
    title = one_line(body["title"])
    if not 1 <= len(title.encode()) <= MAX_METADATA_BYTES:
        raise ChatRefused(400, f"the title must have 1 to {MAX_METADATA_BYTES} bytes")
    return title


def integer_in(query: QueryParams, name: str) -> int | None:
    if name not in query:
        return None
    if not re.fullmatch("[0-9]{1,16}", query[name]):
        raise ChatRefused(400, f"{name} must be a whole number")
    return int(query[name])


def task_in(query: QueryParams) -> str:
    check.id(query.get("task"), "task")
    return query["task"]


def from_seq_in(query: QueryParams) -> int:
    """Refuses a page whose transport is too old to send `from_seq`."""
    if (from_seq := integer_in(query, "from_seq")) is None:
        raise ChatRefused(400, "this page is out of date: reload it")
    return from_seq


def position_in(query: QueryParams) -> Position:
    return Position(
        from_seq=from_seq_in(query),
        seen_seq=integer_in(query, "seen_seq"),
        seen_id=query.get("seen_id"),
        target_seq=integer_in(query, "target_seq"),
        following=query.get("following"),
    )
