"""Defines Operation: an unsent request, which can be sent by itself or in a transaction."""

import base64
import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any, Literal
from urllib.parse import quote

from ._checks import BYTES
from ._options import UNSET
from ._patience import Affinity

Options = Mapping[str, Any]
QueueName = Literal["calls", "locks"]


@dataclass(frozen=True, slots=True)
class Operation:
    method: str
    path: str
    """Relative to the namespace, unless it begins with a slash. Percent-encoded, with the query."""
    kind: Literal["read", "write", "repeatable"]
    """"repeatable" is a write that is safe to execute twice, and so gets no idempotency key."""
    headers: Mapping[str, str] = field(default_factory=dict)
    body: bytes | None = None
    is_json: bool = True
    wait_ms: float = 0
    """How long the node may hold the request before it responds (long polling)."""
    or_skip: bool = False
    is_urgent: bool = False
    """If True, the request bypasses the call queue, so its sender must limit concurrency."""
    item_key: str | None = None
    """The key, if this is a GET of an item.

    If a gateway strips the response's headers, the call rereads the item with `read_items`.
    """
    queue: QueueName = "calls"
    """The queue in which a non-urgent request waits while too many requests are in flight."""
    affinity: Affinity | None = None
    """Keeps the requests of one lock or worker instance at the same endpoint."""
    extension_ms: float = 0
    """If not 0, the call's deadline is extended by this time instead of by `wait_ms`."""
    first_patience_ms: float = 0
    """The first attempt waits this long for a response, even if the cluster has been fast."""


def given(options: Options, name: str, default: Any = None) -> Any:
    value = options.get(name)
    return default if value is None or value is UNSET else value


def _convert(value: Any) -> Any:
    return value.astimezone(UTC).isoformat() if isinstance(value, datetime) else dict(value)


_ENCODER = json.JSONEncoder(
    ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=_convert
)


def encode(value: Any) -> bytes:
    """Encodes JSON as UTF-8. A lone surrogate is written as an escape sequence."""
    return _ENCODER.encode(value).encode("utf-8", "backslashreplace")


_is_plain = re.compile(r"[\w.~/-]*", re.ASCII).fullmatch


def _quoted(value: Any) -> str:
    if type(value) is int:
        return str(value)
    text = value if isinstance(value, str) else json.dumps(value)
    # Most texts need no more than this, and quote() handles one byte at a time.
    return text.replace("/", "%2F") if _is_plain(text) else quote(text.encode(), safe="")


def with_query(path: str, query: Options) -> str:
    pairs = [
        f"{_quoted(name)}={_quoted(value)}"
        for name, value in query.items()
        if value is not None and value is not UNSET
    ]
    return path + ("&" if "?" in path else "?") + "&".join(pairs) if pairs else path


def read(path: str, **query: Any) -> Operation:
    return Operation("GET", with_query(path, query), "read")


def write(method: str, path: str, body: Any = UNSET, options: Options | None = None) -> Operation:
    """Builds a write. The body is encoded now, so the caller may change its objects afterwards."""
    options = options or {}
    headers = {}
    if isinstance(tags := given(options, "if_match"), str):
        headers["If-Match"] = tags
    elif tags is not None:
        listed = [tags] if isinstance(tags, int) else tags
        headers["If-Match"] = ", ".join(f'"{tag}"' for tag in listed)
    if given(options, "if_none_match"):
        headers["If-None-Match"] = "*"
    if given(options, "session_epoch") is not None:
        headers["Session-Epoch"] = str(options["session_epoch"])
    is_json = not isinstance(body, BYTES)
    data = None if body is UNSET else encode(body) if is_json else bytes(body)
    or_skip = given(options, "or_skip", False)
    return Operation(method, path, "write", headers, data, is_json, or_skip=or_skip)


def _encode_step(step: Operation, fence: str | None) -> bytes:
    head: dict[str, Any] = {"method": step.method, "path": step.path}
    if step.headers or fence:
        head["headers"] = {**step.headers, **({"Task-Epoch": fence} if fence else {})}
    if step.or_skip:
        head["else"] = "skip"
    if step.body is None:
        return encode(head)
    if step.is_json:
        return b'%s,"body":%s}' % (encode(head)[:-1], step.body)
    return b'%s,"body_base64":"%s"}' % (encode(head)[:-1], base64.b64encode(step.body))


def transaction_of(steps: Sequence[Operation], fence: str | None = None) -> Operation:
    """Combines operations into one transaction. Its first write gets `fence` as Task-Epoch."""
    first = next((i for i, step in enumerate(steps) if step.method not in ("GET", "CHECK")), None)
    ops = b",".join(
        _encode_step(step, fence if i == first else None) for i, step in enumerate(steps)
    )
    is_read = all(step.method == "GET" for step in steps)
    return Operation(
        "POST", "transactions", "read" if is_read else "write", body=b'{"ops":[%s]}' % ops
    )


def read_items(keys: Sequence[str]) -> Operation:
    return Operation("POST", "items", "read", body=encode({"keys": keys}))
