"""JSON values on their way into a session's log."""

from typing import Any

from .._checks import DEEPEST_JSON, is_deeper
from .._operation import encode

Json = dict[str, Any]
Message = Json
"""The AI SDK's `UIMessage`. A member that is undefined in TypeScript is absent, and not None."""
Part = Json

MAX_APPENDED = 256  # Events in one append.
# The limits of a request, minus what the transaction around a message needs.
MAX_MESSAGE_BYTES = 4 * 1024 * 1024 - 2048
MAX_MESSAGE_DEPTH = DEEPEST_JSON - 6


def size_of(value: object) -> int:
    return len(encode(value))


def why_too_deep(value: object) -> str | None:
    is_too_deep = is_deeper(value, MAX_MESSAGE_DEPTH)
    return f"has more than {MAX_MESSAGE_DEPTH} levels of nesting" if is_too_deep else None


def why_unstorable(value: object) -> str | None:
    """Why an event cannot hold this JSON value, or None if it can."""
    if reason := why_too_deep(value):
        return reason
    return "exceeds the limit of 4 MiB" if size_of(value) > MAX_MESSAGE_BYTES else None


def is_same(a: object, b: object) -> bool:
    """Compares JSON values. Unlike `==`, it tells True from 1."""
    if a is b:
        return True
    if isinstance(a, dict) and isinstance(b, dict):
        return a.keys() == b.keys() and all(is_same(each, b[name]) for name, each in a.items())
    if isinstance(a, list) and isinstance(b, list):
        return len(a) == len(b) and all(map(is_same, a, b, strict=True))
    return isinstance(a, bool) == isinstance(b, bool) and a == b


def without(value: Json, *names: str) -> Json:
    return {name: each for name, each in value.items() if name not in names}


def only(value: Json, *names: str) -> Json:
    return {name: value[name] for name in names if name in value}
