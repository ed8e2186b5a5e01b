"""Matches JSON values against the filter of a search. The TypeScript client has the same rules."""

import json
import operator
import re
from collections.abc import Callable, Mapping
from typing import Any

from .. import InvalidArgument
from .. import _checks as check
from .._operation import encode

Predicate = Callable[[Any], bool]
Operator = Callable[[Any, Any], bool]


def _is_equal(a: Any, b: Any) -> bool:
    """Compares JSON values. Unlike `==`, it distinguishes True from 1."""
    if isinstance(a, dict) and isinstance(b, dict):
        return a.keys() == b.keys() and all(_is_equal(a[name], b[name]) for name in a)
    if isinstance(a, list) and isinstance(b, list):
        return len(a) == len(b) and all(map(_is_equal, a, b, strict=True))
    return isinstance(a, bool) == isinstance(b, bool) and bool(a == b)


def _is_among(value: Any, choices: list[Any]) -> bool:
    return any(_is_equal(value, each) for each in choices)


def _range(compare: Operator) -> Operator:
    def matches(value: Any, bound: Any) -> bool:
        types = {type(value), type(bound)}
        return (types == {str} or types <= {int, float}) and compare(value, bound)

    return matches


OPERATORS: dict[str, Operator] = {
    "$eq": _is_equal,
    "$ne": lambda value, operand: not _is_equal(value, operand),
    "$gt": _range(operator.gt),
    "$gte": _range(operator.ge),
    "$lt": _range(operator.lt),
    "$lte": _range(operator.le),
    "$in": _is_among,
    "$nin": lambda value, operand: not _is_among(value, operand),
}


def member_at(value: Mapping[str, Any], path: str) -> Any:
    """The member with this name, or else the one at a path such as `place.city` or `tags[0]`."""
    if path in value:
        return value[path]
    found: Any = value
    for name in re.split(r"\.|(?<=[^.])(?=\[[0-9]+\])", path):
        if isinstance(found, list) and re.fullmatch(r"\[[0-9]+\]", name):
            found = next(iter(found[int(name[1:-1]) :]), None)
        else:
            found = found.get(name) if isinstance(found, Mapping) else None
    return found


def _compile_member(member: str, operand: Any, name: str) -> Predicate:
    if not member.startswith("$"):
        if member.rpartition(".")[2] in OPERATORS:
            raise InvalidArgument(name, "ends with an operator, which needs an object of its own")
        matches = _compile(operand, name)
        return lambda value: isinstance(value, dict) and matches(member_at(value, member))
    if member not in OPERATORS:
        known = ", ".join(OPERATORS)
        raise InvalidArgument(name, f"is an unknown operator; expected one of: {known}")
    if member in ("$in", "$nin") and not isinstance(operand, list):
        raise InvalidArgument(name, "must be a list")
    return lambda value: OPERATORS[member](value, operand)


def _compile(pattern: Any, name: str) -> Predicate:
    if not isinstance(pattern, dict):
        return lambda value: _is_equal(value, pattern)
    if not pattern:
        return lambda value: isinstance(value, dict)
    parts = [_compile_member(each, inner, f"{name}.{each}") for each, inner in pattern.items()]
    return lambda value: all(matches(value) for matches in parts)


def compile_filter(pattern: Mapping[str, Any] | None) -> Predicate:
    """Validates the whole filter up front, so that errors are reported even for an empty store."""
    if pattern is not None:
        check.json_object(pattern, "filter")
    if not pattern:
        return lambda value: True
    # Encode and decode the filter, so that its tuples and enums compare equal to stored JSON.
    return _compile(json.loads(encode(pattern)), "filter")
