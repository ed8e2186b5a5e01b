"""Preserves details of an output that JSON loses and `==` ignores: unset fields and time zones."""

import json
from collections import deque
from collections.abc import Iterator
from dataclasses import fields, is_dataclass
from datetime import datetime, time
from typing import Any
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from pydantic import BaseModel

Notes = dict[str, Any]
"""Maps a path in an output to a Pydantic model's unset fields, or to a datetime's zone name."""


def _members(value: Any, path: str) -> dict[str, tuple[Any, Any]]:
    """Maps each member's path to (key, member). The paths are the same in every process."""
    members: dict[Any, Any] = {}
    if isinstance(value, BaseModel):
        members = {name: vars(value).get(name) for name in type(value).model_fields}
        members |= value.model_extra or {}
    elif is_dataclass(value):
        members = {field.name: getattr(value, field.name, None) for field in fields(value)}
    elif isinstance(value, list | tuple | deque):
        members = dict(enumerate(value))
    elif isinstance(value, dict):
        members = value
    return {
        path + (f"/{json.dumps(key)}" if isinstance(key, str | int) else f"/#{i}"): (key, member)
        for i, (key, member) in enumerate(members.items())
    }


def notes_of(value: Any, path: str = "") -> Notes:
    notes: Notes = {}
    if isinstance(value, BaseModel):
        if unset := type(value).model_fields.keys() - value.model_fields_set:
            notes[path] = sorted(unset)
    elif isinstance(value, datetime) and isinstance(value.tzinfo, ZoneInfo) and value.tzinfo.key:
        notes[path] = value.tzinfo.key
    for inner, (_, member) in _members(value, path).items():
        notes |= notes_of(member, inner)
    return notes


def _with_member(value: Any, key: Any, member: Any) -> Any:
    if isinstance(value, tuple):
        return getattr(value, "_make", tuple)((*value[:key], member, *value[key + 1 :]))
    if isinstance(value, list | deque | dict):
        value[key] = member
    elif isinstance(value, BaseModel) and value.model_extra and key in value.model_extra:
        value.model_extra[key] = member
    else:
        object.__setattr__(value, key, member)  # Bypasses the check of a frozen class.
    return value


def _in_zone(value: datetime, key: str) -> datetime | None:
    """Converts `value` to the time zone `key`.

    Returns None if the zone is unknown, or if its UTC offset differs from that of `value`.
    """
    try:
        local = value.astimezone(ZoneInfo(key))
    except ZoneInfoNotFoundError, ValueError, OverflowError, OSError:
        return None
    return local if local.utcoffset() == value.utcoffset() else None


def restore(value: Any, notes: Notes, losses: list[str], path: str = "") -> Any:
    """Returns `value` with its unset fields and zones restored, in place where possible."""
    # A note is ignored if the value at its path now has another type.
    note = notes.get(path)
    if isinstance(value, datetime) and isinstance(note, str):
        if (local := _in_zone(value, note)) is not None:
            return local
        losses.append(f"the time zone {note} at {path or '/'}")
    if isinstance(value, BaseModel) and isinstance(note, list):
        value.model_fields_set.difference_update(note)
    for inner, (key, member) in _members(value, path).items():
        if (restored := restore(member, notes, losses, inner)) is not member:
            value = _with_member(value, key, restored)
    return value


def losses_of(original: Any, copy: Any, path: str = "") -> Iterator[str]:
    """Yields the details that `copy` has lost, although it compares equal to `original`."""
    where = f"at {path or '/'}"
    if type(original) is not type(copy) and isinstance(original, type(copy)):
        yield f"the class {type(original).__name__} {where}"
    elif isinstance(original, datetime | time) and (zone := original.tzinfo) is not None:
        has_rules = zone.utcoffset(None) is None
        if has_rules and str(zone) != str(copy.tzinfo):
            yield f"the time zone {where}"
    elif isinstance(original, BaseModel) and original.model_fields_set != copy.model_fields_set:
        yield f"which fields are set {where}"
    if isinstance(original, set | frozenset | dict):
        keys = {key: key for key in copy}
        for key in original:
            yield from losses_of(key, keys.get(key, key), path)
    copies = _members(copy, path)
    for inner, (_, member) in _members(original, path).items():
        if inner in copies and member == copies[inner][1]:
            yield from losses_of(member, copies[inner][1], inner)
        else:
            yield f"the value at {inner}"  # It differs, but the parent's `==` ignores it.
