"""Keeps users out of each other's threads, and transfers a thread.

A LangGraph thread belongs to the user of its entry.
"""

from collections.abc import Iterable, Sequence
from itertools import zip_longest
from typing import Any

from .. import _checks as check
from .._errors import OWNER_DIFFERS, Conflict
from ._cache import Cache
from ._layout import ThreadKeys
from ._plans import Call, Plan, Write
from ._requests import Range, Row, only, read_range, read_ranges, write_all


def is_foreign(owner: str | None, user_id: str | None) -> bool:
    return bool(owner and user_id and owner != user_id)


def read_own(
    keys: ThreadKeys, user_id: str | None, ranges: Sequence[Range], cache: Cache | None = None
) -> Plan[tuple[str | None, list[list[Row[Any]]]]]:
    """Reads the thread's owner and the ranges in one request.

    Raises Conflict if the thread belongs to another user, because the nodes compare no users
    when they read an item or create one. The error does not name the owner.
    """
    entries, *found = yield from read_ranges([only(keys.entry), *ranges])
    owner = entries[0].user_id if entries else None
    if cache is not None:
        cache.users.set(keys.entry, owner or "")
    if is_foreign(owner, user_id):
        detail = "the thread belongs to another user"
        raise Conflict(detail, problem={"status": 409, "type": OWNER_DIFFERS, "detail": detail})
    return owner, found


def _group_of(keys: ThreadKeys, key: str) -> str:
    """A task's pending writes form one group, because their revisions decide which ones count."""
    return key.rpartition("/")[0] if key.startswith(f"{keys.all}w/") else key


def _rewrite(groups: Iterable[list[Row[Any]]], user_id: str) -> Plan[None]:
    """Writes the items of each group in separate transactions, in the order of their revisions.

    With If-Match, the nodes let a write change an item's user. An item that was deleted meanwhile
    stays deleted.
    """
    for rows in zip_longest(*(sorted(group, key=lambda row: row.revision) for group in groups)):
        writes = [Write(row.key, row.value, must_exist=True, or_skip=True) for row in rows if row]
        yield from write_all(user_id, writes, [])


def transfer_thread(cache: Cache, keys: ThreadKeys, user_id: str) -> Plan[None]:
    """Writes every item again, so that an erasure finds it.

    The entry comes last, so the user is refused until the transfer is complete.
    """
    check.label(user_id, "user_id")
    items = Range(keys.all)
    groups: dict[str, list[Row[Any]]] = {}
    while not items.is_read:
        for row in (yield from items.next_page()):
            if row.user_id != user_id:
                groups.setdefault(_group_of(keys, row.key), []).append(row)
        # The next page may continue the last group.
        complete = [*groups] if items.is_read else [*groups][:-1]
        yield from _rewrite(map(groups.pop, complete), user_id)
    yield from _rewrite([(yield from read_range(only(keys.entry)))], user_id)
    cache.users.set(keys.entry, None)


def follow_session(cache: Cache, keys: ThreadKeys, session_id: str | None) -> Plan[str | None]:
    """If the thread is named after the session, gives it to that session's user, and returns it."""
    if keys.thread_id != session_id:
        return None
    session = yield Call(
        lambda hf: hf.sessions.get(keys.thread_id, consistency="linearizable"),
        lambda hf: hf.sessions.get(keys.thread_id, consistency="linearizable"),
    )
    user_id: str | None = None if session is None else session.user_id
    if user_id is not None:
        entries = yield from read_range(only(keys.entry))
        if entries and entries[0].user_id != user_id:
            yield from transfer_thread(cache, keys, user_id)
    return user_id
