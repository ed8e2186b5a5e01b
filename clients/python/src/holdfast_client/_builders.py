"""Validates arguments and builds operations. The parameter `more` lists extra allowed options."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any
from urllib.parse import quote

from . import _checks as check
from ._checks import Shape
from ._errors import InvalidArgument
from ._ids import LONGEST_SCHEDULE_ID, hashed_id
from ._operation import Operation, Options, given, read, with_query, write
from ._options import UNSET

SESSION: Shape = {
    "agent_id": check.label,
    "user_id": check.label,
    "status": check.session_status,
    "metadata": check.metadata,
    "state": check.json_object,
    "ttl_ms": check.milliseconds,
    "sliding": check.boolean,
    "write_policy": check.one_of("any", "owner"),
}
SCHEDULED_TASK: Shape = {
    "agent_id": check.id,
    "type": check.label,
    "payload": check.json,
    "session_id": check.id,
    "user_id": check.label,
    "lane": check.label,
    "parallel": check.integer(1),
    "when_busy": check.one_of("queue", "replace", "interrupt", "reject"),
    "priority": check.integer(0, 9),
    "max_attempts": check.integer(1),
    "backoff_ms": check.milliseconds,
    "max_backoff_ms": check.milliseconds,
    "timeout_ms": check.milliseconds,
    "retention_ms": check.milliseconds,
}
TASK: Shape = {
    **SCHEDULED_TASK,
    "id": check.id,
    "blocks": check.id,
    "parent": check.id,
    "delay_ms": check.milliseconds,
    "run_at": check.time,
}
SCHEDULE: Shape = {
    "cron": check.text,
    "time_zone": check.text,
    "paused": check.boolean,
    "task": check.fields(SCHEDULED_TASK, ["agent_id"]),
}
AGENT: Shape = {
    "metadata": check.metadata,
    "max_running": check.integer(1),
    "max_starts_per_minute": check.integer(1),
    "manual": check.boolean,
    "pause_ms": check.milliseconds,
}
EVENT: Shape = {"id": check.id, "type": check.label, "data": check.json}
APPEND: Shape = {
    "create": check.fields(SESSION),
    "expected_seq": check.integer(),
    "truncate_after": check.integer(),
    "state_patch": check.json_object,
}
EXPIRY: Shape = {"ttl_ms": check.milliseconds}
ITEM: Shape = {**EXPIRY, "user_id": check.label}


def pick(options: Options, shape: Shape) -> dict[str, Any]:
    """Returns the options that belong to `shape` and are not UNSET. None is kept, as JSON null."""
    return {name: value for name, value in options.items() if name in shape and value is not UNSET}


def path_of(collection: str, id: str | None) -> str:
    check.id(id, "id")
    return f"{collection}/{id}"  # A valid id needs no percent-encoding.


def schedule_path(id: str) -> str:
    """Returns the schedule's path. An id that exceeds the limit for schedules is hashed."""
    check.id(id, "id")
    return f"schedules/{id if len(id) <= LONGEST_SCHEDULE_ID else hashed_id(id.encode())}"


def item_path(key: str) -> str:
    check.key(key, "key")
    # Escape repeated slashes: proxies would merge them, and so change the key.
    path = f"items/{quote(key)}"
    return re.sub("(?<=/)/", "%2F", path) if "//" in path else path


def get(path: str, options: Options) -> Operation:
    check.keywords(options, check.READ)
    return read(path)


def get_item(key: str, options: Options) -> Operation:
    path = item_path(key)
    check.keywords(options, check.READ)
    return Operation("GET", path, "read", item_key=key)


def plain(method: str, path: str, options: Options, *shapes: Shape) -> Operation:
    """Builds a write without a body, after checking `options` against `shapes`."""
    check.keywords(options, *shapes)
    return write(method, path, UNSET, options)


def write_session(method: str, path: str, options: Options, *more: Shape) -> Operation:
    check.keywords(options, SESSION, *more)
    return write(method, path, pick(options, SESSION), options)


def touch_session(id: str | None, options: Options) -> Operation:
    check.keywords(options, EXPIRY, check.SESSION_CONDITIONS, check.CALL)
    body = pick(options, EXPIRY) if given(options, "ttl_ms") is not None else {}
    operation = write("POST", f"{path_of('sessions', id)}/touch", body, options)
    return replace(operation, kind="repeatable")


def append(id: str | None, events: Sequence[Options], options: Options, more: Shape) -> Operation:
    path = f"{path_of('sessions', id)}/events"
    check.list_of(check.fields(EVENT, ["type", "data"]), 256)(events, "events")
    check.keywords(options, APPEND, check.SESSION_CONDITIONS, more)
    body = {name: options[name] for name in APPEND if given(options, name) is not None}
    if "create" in body:
        body["create"] = pick(body["create"], SESSION)
    return write("POST", path, {"events": [pick(each, EVENT) for each in events], **body}, options)


def cut(id: str | None, bound: str, seq: int, options: Options, more: Shape) -> Operation:
    check.integer()(seq, bound)
    check.keywords(options, {"expected_seq": check.integer()}, check.SESSION_CONDITIONS, more)
    query = {bound: seq, "expected_seq": options.get("expected_seq")}
    return write("DELETE", with_query(f"{path_of('sessions', id)}/events", query), UNSET, options)


def write_item(method: str, key: str, value: Any, options: Options, more: Shape) -> Operation:
    path = item_path(key)
    if method == "PUT":
        check.json_or_bytes(value, "value")
    else:
        check.json(value, "patch")
    check.keywords(options, ITEM, check.CONDITIONS, more)
    return write(method, with_query(path, pick(options, ITEM)), value, options)


def add_to_item(key: str, amount: int, options: Options, more: Shape) -> Operation:
    check.integer(-(2**63) + 1)(amount, "amount")
    check.keywords(options, ITEM, check.CONDITIONS, more)
    path = with_query(item_path(key), {"add": amount, **pick(options, ITEM)})
    return write("POST", path, UNSET, options)


def touch_item(key: str, options: Options, more: Shape) -> Operation:
    check.keywords(options, EXPIRY, check.CONDITIONS, more)
    path = with_query(item_path(key), {"touch": True, **pick(options, EXPIRY)})
    return replace(write("POST", path, UNSET, options), kind="repeatable")


def create_task(agent_id: str, options: Options, more: Shape) -> Operation:
    task = {**options, "agent_id": agent_id}
    check.keywords(task, TASK, more, required=["agent_id"])
    return write("POST", "tasks", {"tasks": [pick(task, TASK)]}, options)


def create_tasks(tasks: Sequence[Options], options: Options, more: Shape) -> Operation:
    check.list_of(check.fields(TASK, ["agent_id"]), 256)(tasks, "tasks")
    check.keywords(options, more)
    return write("POST", "tasks", {"tasks": [pick(task, TASK) for task in tasks]}, options)


def signal(id: str, name: str, value: Any, options: Options, more: Shape) -> Operation:
    path = f"{path_of('tasks', id)}/signal"
    check.label(name, "name")
    check.json(value, "value")
    check.keywords(options, more)
    return write("POST", path, {"name": name, "value": value}, options)


def write_schedule(method: str, id: str, options: Options) -> Operation:
    required = ["cron", "task"] if method == "PUT" else []
    check.keywords(options, SCHEDULE, check.CONDITIONS, check.WRITE, required=required)
    body = pick(options, SCHEDULE)
    if body.get("task") is not None:
        body["task"] = pick(body["task"], SCHEDULED_TASK)
    return write(method, schedule_path(id), body, options)


def _is_map(value: Any, name_pattern: str, is_valid: Any) -> bool:
    return isinstance(value, Mapping) and all(
        isinstance(name, str) and re.fullmatch(name_pattern, name, re.ASCII) and is_valid(each)
        for name, each in value.items()
    )


REQUEST: Shape = {
    "query": check.rule(
        lambda value: _is_map(
            value, r"\w+", lambda each: isinstance(each, str | int | float | None)
        ),
        "a dict of strings, numbers or booleans",
    ),
    "headers": check.rule(
        lambda value: _is_map(
            value, r"[\w-]+", lambda each: isinstance(each, str) and re.fullmatch("[ -~]*", each)
        ),
        "a dict of ASCII strings",
    ),
    "body": check.json_or_bytes,
}
REPEATABLE = (
    r"agents/[^/]+/instances/[^/]+/poll|sessions/[^/]+/(touch|drafts/)|drafts\b|items/.*[?&]touch\b"
)


def request(method: str, path: str, options: Options, base: str, fence: str | None) -> Operation:
    """Builds an arbitrary request.

    A write is fenced with the task epoch `fence` only if it is under `base`, the namespace's path.
    """
    check.one_of("GET", "HEAD", "PUT", "POST", "PATCH", "DELETE")(method, "method")
    check.matching(
        r'(?![^?]*?(^|/)(\.|%2[eE]){1,2}([/?]|\Z))[!"$-\[\]-~]+',
        'a percent-encoded path without the segments "." and ".."',
    )(path, "path")
    check.keywords(options, REQUEST, check.SESSION_CONDITIONS, check.READ, check.WRITE)
    body = options.get("body", UNSET)
    if method in ("GET", "HEAD") and body is not UNSET:
        raise InvalidArgument("body", f"cannot be sent with {method}")
    target = with_query(path if path.startswith("/") else base + path, given(options, "query", {}))
    relative = re.sub(r"^/v1/namespaces/[^/?]+/", "", target)
    members = body if isinstance(body, Mapping) else {}
    fence = fence if target.startswith(base) else None
    is_read = method in ("GET", "HEAD") or (method == "POST" and relative.split("?")[0] == "items")

    ops = members.get("ops")
    is_transaction = relative.startswith("transactions") and isinstance(ops, list | tuple)
    if is_transaction and ops and all(isinstance(op, Mapping) for op in ops):
        is_read = all(op.get("method") == "GET" for op in ops)
        writes = [i for i, op in enumerate(ops) if op.get("method") not in ("GET", "CHECK")]
        ops = list(ops)
        for i in writes[: 1 if fence else 0]:
            ops[i] = {**ops[i], "headers": {"Task-Epoch": fence, **ops[i].get("headers", {})}}
        body, fence = {**members, "ops": ops}, None

    operation = write(method, target, body, options)
    headers = {"Task-Epoch": fence} if fence and not is_read else {}
    waiting = re.search(r"[?&]wait_ms=(\d+)", relative)
    wait_ms = int(waiting[1]) if waiting else members.get("wait_ms")
    is_repeatable = method == "POST" and re.match(REPEATABLE, relative)
    return replace(
        operation,
        kind="read" if is_read else "repeatable" if is_repeatable else "write",
        headers={**headers, **operation.headers, **given(options, "headers", {})},
        wait_ms=wait_ms if isinstance(wait_ms, int | float) and (waiting or is_repeatable) else 0,
    )
