"""Validates arguments. A failed check raises InvalidArgument with the argument's name."""

import math
import re
from collections.abc import Callable, Collection, Mapping
from datetime import datetime
from typing import Any

from ._errors import InvalidArgument
from ._ids import is_id
from ._options import UNSET

Rule = Callable[[Any, str], None]
Shape = Mapping[str, Rule]

DEEPEST_JSON = 64
MOST_ROWS = 500
BYTES = (bytes, bytearray, memoryview)
_ALWAYS_JSON = frozenset([str, int, bool, type(None)])


def rule(is_valid: Callable[[Any], object], expected: str) -> Rule:
    def check(value: Any, name: str) -> None:
        if not is_valid(value):
            raise InvalidArgument(name, f"must be {expected}")

    return check


def _is_text(value: Any, most_bytes: float = math.inf) -> bool:
    is_whole = isinstance(value, str) and (
        value.isascii() or not re.search(r"[\ud800-\udfff]", value)
    )
    return is_whole and len(value.encode()) <= most_bytes


def _is_number(value: Any) -> bool:
    return isinstance(value, int | float) and not isinstance(value, bool)


def _is_tag(value: Any) -> bool:
    return _is_number(value) and isinstance(value, int) and value > 0


def matching(pattern: str, expected: str) -> Rule:
    return rule(lambda value: isinstance(value, str) and re.fullmatch(pattern, value), expected)


def integer(least: int = 0, most: int = 2**63 - 1) -> Rule:
    return rule(
        lambda value: _is_number(value) and isinstance(value, int) and least <= value <= most,
        f"a whole number from {least} to {most}",
    )


def one_of(*words: str) -> Rule:
    return rule(lambda value: value in words, " or ".join(map(repr, words)))


def list_of(inner: Rule, most: float = math.inf, least: int = 1) -> Rule:
    def check(value: Any, name: str) -> None:
        if not isinstance(value, list | tuple) or not least <= len(value) <= most:
            size = "" if most == math.inf else f" of {least} to {most} elements"
            raise InvalidArgument(name, f"must be a list{size}")
        for i, element in enumerate(value):
            inner(element, f"{name}[{i}]")

    return check


def fields(shape: Shape, required: Collection[str] = ()) -> Rule:
    """Returns a rule that checks a dict against `shape`, and rejects unknown keys.

    To check keyword arguments, call the rule with "" as the name.
    """

    def check(value: Any, name: str) -> None:
        if not isinstance(value, Mapping):
            raise InvalidArgument(name, "must be a dict")
        lead = f"{name}." if name else ""
        for member, inner in value.items():
            if member not in shape:
                known = ", ".join(shape)
                raise InvalidArgument(f"{lead}{member}", f"is unknown; expected one of: {known}")
            if member in required or not (inner is None or inner is UNSET):
                shape[member](inner, lead + member)
        for member in required:
            if member not in value:
                raise InvalidArgument(lead + member, "is missing")

    return check


def _find_loss(value: Any, depth: int) -> tuple[str, str] | None:
    """Finds the first part of `value` that is not valid JSON. Returns (path, problem), or None."""
    # This runs for each part of each value that is written, so the usual exact types come first.
    is_object = type(value) is dict
    if not is_object and not isinstance(value, (list, tuple)):
        if value is None or isinstance(value, (str, int)):
            return None
        if isinstance(value, float):
            return None if math.isfinite(value) else ("", f"is {value}")
        if not (is_object := isinstance(value, Mapping)):
            return "", f"is of the type {type(value).__name__}"
    if depth > DEEPEST_JSON:
        return "", "is circular or nested too deeply"
    for member, inner in value.items() if is_object else enumerate(value):
        if is_object and not isinstance(member, str):
            return "", f"has a key of the type {type(member).__name__}"
        kind = type(inner)
        if kind in _ALWAYS_JSON or (kind is float and math.isfinite(inner)):
            continue
        if loss := _find_loss(inner, depth + 1):
            step = f".{member}" if is_object else f"[{member}]"
            return "" if depth > 8 else step + loss[0], loss[1]
    return None


def is_deeper(value: Any, levels: int) -> bool:
    """Whether dicts and lists are nested in more than `levels` levels."""
    if not isinstance(value, Mapping | list | tuple):
        return False
    members = value.values() if isinstance(value, Mapping) else value
    return levels == 0 or any(is_deeper(each, levels - 1) for each in members)


def json(value: Any, name: str) -> None:
    if loss := _find_loss(value, 1):
        raise InvalidArgument(name + loss[0], f"{loss[1]}, which JSON cannot hold")


def json_or_bytes(value: Any, name: str) -> None:
    if not isinstance(value, BYTES):
        json(value, name)


def json_object(value: Any, name: str) -> None:
    if not isinstance(value, Mapping):
        raise InvalidArgument(name, "must be a dict")
    json(value, name)


text = rule(_is_text, "a string without surrogates")
boolean = rule(lambda value: isinstance(value, bool), "True or False")
function = rule(callable, "a function")
milliseconds = rule(
    lambda value: _is_number(value) and -math.inf < value < math.inf, "a number of milliseconds"
)
limit_ms = rule(
    lambda value: _is_number(value) and value >= 0, "a number of milliseconds, or math.inf"
)
id = rule(
    is_id,
    '1 to 128 letters, digits or . _ : @ -, and not "." or ".."; safe_id() converts other strings',
)
label = rule(
    lambda value: _is_text(value, 128) and re.fullmatch(r"[^\0-\x1f\x7f-\x9f]+", value),
    "a string of 1 to 128 bytes without control characters",
)
_find_unsafe = re.compile(r"\0|(^|/)\.\.?(/|\Z)").search
key = rule(
    lambda value: _is_text(value, 384) and value and not _find_unsafe(value),
    'a string of 1 to 384 bytes without NUL, and without the segments "." and ".."',
)
time = rule(
    lambda value: (
        isinstance(value, str) or (isinstance(value, datetime) and value.utcoffset() is not None)
    ),
    "a datetime with a time zone, or a string in RFC 3339",
)
metadata = rule(
    lambda value: (
        isinstance(value, Mapping)
        and all(
            isinstance(name, str) and isinstance(each, str | None) for name, each in value.items()
        )
    ),
    "a dict of strings",
)
consistency = one_of("linearizable", "own-writes", "stale")
session_status = one_of("active", "paused", "closed")

CALL: Shape = {"deadline_ms": limit_ms}
READ: Shape = {**CALL, "consistency": consistency, "min_revision": integer()}
WRITE: Shape = {
    **CALL,
    "idempotency_key": matching(r"[!-~]{1,128}", "1 to 128 visible ASCII characters"),
}
LIST: Shape = {**READ, "order": one_of("asc", "desc"), "limit": integer(1, MOST_ROWS)}
CONDITIONS: Shape = {
    "if_match": rule(
        lambda value: (
            _is_tag(value)
            or (isinstance(value, str) and re.fullmatch(r'\*|(W/)?"[!#-~]*"', value))
            or (isinstance(value, list | tuple) and value and all(map(_is_tag, value)))
        ),
        'a revision, a list of revisions, an ETag with its quotes, or "*"',
    ),
    "if_none_match": one_of("*"),
}
SESSION_CONDITIONS: Shape = {**CONDITIONS, "session_epoch": integer()}


def keywords(given: Mapping[str, Any], *shapes: Shape, required: Collection[str] = ()) -> None:
    if given or required:
        shape = {name: each for shape in shapes for name, each in shape.items()}
        fields(shape, required)(given, "")


def filters(given: Mapping[str, Any], *shapes: Shape) -> None:
    """Like `keywords`, but refuses a `user_id` or `session_id` of None, which would match all."""
    keywords(given, *shapes)
    for name in ("user_id", "session_id"):
        if name in given and given[name] is None:
            raise InvalidArgument(name, "is None; to get every user's data, leave the argument out")
