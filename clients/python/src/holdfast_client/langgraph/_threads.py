"""Lists and deletes LangGraph threads."""

from dataclasses import dataclass
from datetime import datetime
from typing import Any

from .. import _checks as check
from .._errors import HoldfastError
from .._ids import new_id
from .._operation import Operation
from ._cache import Cache
from ._layout import CLOCKS, THREADS, ThreadKeys, thread_prefixes_of
from ._plans import Commit, Delete, Found, Get, Listing, Plan
from ._requests import Range, Row, only, read_range


@dataclass(frozen=True)
class Thread:
    thread_id: str
    user_id: str | None
    updated_at: datetime
    """When the thread's last checkpoint was written."""


def _thread_of(entry: Row[Any]) -> Thread:
    return Thread(entry.value["thread_id"], entry.user_id, datetime.fromisoformat(entry.updated_at))


def list_threads(prefix: str) -> Listing[Thread]:
    check.text(prefix, "prefix")
    for entries in map(Range, thread_prefixes_of(prefix)):
        while not entries.is_read:
            for thread in map(_thread_of, (yield from entries.next_page())):
                if thread.thread_id.startswith(prefix):
                    yield Found(thread)


def delete_thread(cache: Cache, keys: ThreadKeys) -> Plan[None]:
    yield Delete(keys.checkpoints())
    yield Delete(keys.all)
    yield Delete(keys.entry)
    cache.users.set(keys.entry, None)


def _cluster_time() -> Plan[datetime | None]:
    """Returns the cluster's time, or a lower bound for it. The local clock may be wrong."""
    key = CLOCKS + new_id()
    try:
        yield Commit([Operation("PUT", f"items/{key}?ttl_ms=600000", "write", {}, b"0", True)])
    except HoldfastError as error:
        if error.type not in ("quota-exceeded", "storage-full"):
            raise
    else:
        rows = yield Get([key])
        yield Delete(key)
        if key in rows:
            written: datetime = rows[key].updated_at
            return written
    # Fall back to the newest thread's time, so that deleting works even when storage is full.
    times, entries = [], Range(THREADS)
    while not entries.is_read:
        times += [_thread_of(entry).updated_at for entry in (yield from entries.next_page())]
    return max(times, default=None)


def delete_idle(cache: Cache, idle_ms: float) -> Plan[int]:
    check.limit_ms(idle_ms, "idle_ms")
    if (now := (yield from _cluster_time())) is None:
        return 0
    deleted = 0
    entries = Range(THREADS)
    while not entries.is_read:
        for entry in (yield from entries.next_page()):
            thread = _thread_of(entry)
            if (now - thread.updated_at).total_seconds() * 1000 < idle_ms:
                continue
            # Reread the entry, and skip a thread that has run since the page was read.
            if (yield from read_range(only(entry.key))) == [entry]:
                yield from delete_thread(cache, ThreadKeys(thread.thread_id))
                deleted += 1
    return deleted
