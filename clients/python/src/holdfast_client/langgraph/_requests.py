"""Puts any number of reads or writes into as few transactions as their limits allow."""

from base64 import b64decode
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from .._operation import Operation, with_query
from ._layout import just_after
from ._plans import Commit, Plan, Read, Write

MIB = 1 << 20
MOST_OPERATIONS = 256
MOST_ROWS = 500
MOST_BYTES_SENT = 4 * MIB
MOST_BYTES_READ = 12 * MIB  # Well below the limit of 16 MiB, because the sizes are estimates.
PAGE_BYTES = 3 * MIB // 2
# An upper bound for an operation's size without its body, given the longest key, user and epoch.
OPERATION_BYTES = 2048


def _batches_of[T](
    elements: Iterable[T], most_bytes: int, size_of: Callable[[T], tuple[int, int]]
) -> Iterator[list[T]]:
    """Splits `elements` into transactions. `size_of` returns an element's operations and bytes."""
    batch: list[T] = []
    count = size = 0
    for element in elements:
        operations, length = size_of(element)
        if batch and (count + operations > MOST_OPERATIONS or size + length > most_bytes):
            yield batch
            batch, count, size = [], 0, 0
        batch.append(element)
        count += operations
        size += length
    if batch:
        yield batch


@dataclass(frozen=True)
class Row[T]:
    key: str
    value: T
    revision: int
    user_id: str | None
    created_at: str
    updated_at: str


@dataclass
class Range:
    """A range of item keys, and the progress of reading it."""

    prefix: str
    after: str | None = None
    before: str | None = None
    order: str | None = None
    page_rows: int = MOST_ROWS
    is_one_page: bool = False
    most_bytes: int = PAGE_BYTES  # An upper bound for the range's size, if one is known.
    cursor: str | None = None
    is_read: bool = False

    def next_page(self) -> Plan[list[Row[Any]]]:
        [page] = yield Read([self.path()])
        return self.accept(page)

    def path(self) -> str:
        query = {
            "prefix": self.prefix,
            "after": self.after,
            "before": self.before,
            "order": self.order,
            "limit": self.page_rows,
            "cursor": self.cursor,
            "values": "true",
        }
        return with_query("items", query)

    def accept(self, page: Any) -> list[Row[Any]]:
        rows = [
            Row(
                item["key"],
                b64decode(item["value_base64"]) if "value_base64" in item else item["value"],
                item["revision"],
                item["user_id"],
                item["created_at"],
                item["updated_at"],
            )
            for item in page["items"]
        ]
        self.cursor = page["next_cursor"]
        self.is_read = self.cursor is None or (self.is_one_page and bool(rows))
        return rows


def only(key: str, most_bytes: int = 4096) -> Range:
    """Returns a range with only `key`. Used instead of a GET, which omits the item's user id."""
    return Range(key, before=just_after(key), page_rows=1, is_one_page=True, most_bytes=most_bytes)


def read_ranges(ranges: Sequence[Range]) -> Plan[list[list[Row[Any]]]]:
    """Reads the ranges in shared transactions. Returns each range's rows, with their values."""
    found: list[list[Row[Any]]] = [[] for _ in ranges]

    def size_of(i: int) -> tuple[int, int]:
        return 1, min(ranges[i].most_bytes, PAGE_BYTES)

    while unread := [i for i, one in enumerate(ranges) if not one.is_read]:
        for batch in _batches_of(unread, MOST_BYTES_READ, size_of):
            pages = yield Read([ranges[i].path() for i in batch])
            for i, page in zip(batch, pages, strict=True):
                found[i] += ranges[i].accept(page)
    return found


def read_range(one: Range) -> Plan[list[Row[Any]]]:
    return (yield from read_ranges([one]))[0]


def _size_of(group: Sequence[Operation]) -> tuple[int, int]:
    bodies = sum(len(op.body) if op.is_json else len(op.body) * 4 // 3 for op in group if op.body)
    return len(group), len(group) * OPERATION_BYTES + bodies


def write_all(user_id: str | None, first: Sequence[Write], last: Sequence[Write]) -> Plan[None]:
    """Commits `first` and then `last`, in order. `last` is never split across transactions."""
    groups = [*([write] for write in first), last]
    encoded = ([write.operation(user_id) for write in group] for group in groups if group)
    for batch in _batches_of(encoded, MOST_BYTES_SENT, _size_of):
        yield Commit([operation for group in batch for operation in group])
