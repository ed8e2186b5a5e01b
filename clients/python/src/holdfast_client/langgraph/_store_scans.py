"""The store's operations that scan a prefix: searching, and listing namespaces."""

from itertools import takewhile
from typing import Any

from langgraph.store.base import Item, ListNamespacesOp, MatchCondition, SearchItem, SearchOp

from .. import FoundItems, HoldfastError
from .. import _checks as check
from ._filter import compile_filter
from ._plans import Call, Get, Plan, Scan
from ._requests import MOST_ROWS, Range, read_range
from ._store_layout import (
    Namespace,
    behind_siblings_of,
    check_labels,
    labels_of,
    memory_of,
    prefix_of,
    siblings_of,
)


def _window_of(op: SearchOp | ListNamespacesOp) -> slice:
    check.integer()(op.offset, "offset")
    check.integer()(op.limit, "limit")
    return slice(op.offset, op.offset + op.limit)


def search_on_node(op: SearchOp, **nearest: Any) -> Plan[FoundItems]:
    """Finds the memories up to the end of the window: the newest, or the nearest to a vector."""
    asked: dict[str, Any] = {
        "prefix": prefix_of(op.namespace_prefix),
        "filter": {"value": op.filter} if op.filter else None,
        "limit": op.offset + op.limit,
        "consistency": "linearizable",
        **nearest,
    }
    found: FoundItems = yield Call(
        lambda hf: hf.items.search(**asked), lambda hf: hf.items.search(**asked)
    )
    return found


def search(op: SearchOp) -> Plan[list[SearchItem]]:
    matches, window = compile_filter(op.filter), _window_of(op)
    if 0 < window.stop <= MOST_ROWS:
        try:
            newest = yield from search_on_node(op)
            return [memory_of(SearchItem, row) for row in newest.items[window]]
        except HoldfastError as error:
            # A scan has none of the limits of the node's search.
            if error.status not in (400, 413):
                raise

    found: list[SearchItem] = []
    cursor = None
    while True:
        page = yield Scan(prefix_of(op.namespace_prefix), True, MOST_ROWS, cursor)
        memories = (memory_of(SearchItem, row) for row in page.items)
        found += [memory for memory in memories if matches(memory.value)]
        cursor = page.next_cursor
        if cursor is None or len(found) > 2 * window.stop:
            # The sort is stable, so equal times stay in the order of their items, as on the node.
            found.sort(key=lambda memory: memory.updated_at, reverse=True)
            del found[window.stop :]
        if cursor is None:
            return found[window]


def _read_namespaces(keys: list[str]) -> Plan[list[Namespace]]:
    rows = yield Get(keys)
    found = [memory_of(Item, row).namespace for row in rows.values()]
    for key in keys:
        # The item was deleted since the scan, so look for another one in its namespace.
        if key not in rows:
            siblings = yield from read_range(Range(siblings_of(key), page_rows=1, is_one_page=True))
            found += [tuple(row.value["namespace"]) for row in siblings]
    return found


def _first_keys(prefix: str) -> Plan[list[str]]:
    """Returns one key of each namespace. A page starts behind the last one's namespace."""
    first_keys: dict[str, str] = {}
    after = cursor = None
    while True:
        page = yield Scan(prefix, False, MOST_ROWS, cursor, after)
        for row in page.items:
            first_keys.setdefault(siblings_of(row.key), row.key)
        if (cursor := page.next_cursor) is None:
            return [*first_keys.values()]
        if page.items:  # A page can be empty.
            after, cursor = behind_siblings_of(page.items[-1].key), None


def _namespaces_below(prefix: str) -> Plan[list[Namespace]]:
    decoded = {key: labels_of(key) for key in (yield from _first_keys(prefix))}
    found = [labels for labels in decoded.values() if labels is not None]
    hashed = [key for key, labels in decoded.items() if labels is None]
    for start in range(0, len(hashed), MOST_ROWS):
        found += yield from _read_namespaces(hashed[start : start + MOST_ROWS])
    return found


def _satisfies(namespace: Namespace, condition: MatchCondition) -> bool:
    path = condition.path
    start = 0 if condition.match_type == "prefix" else len(namespace) - len(path)
    return len(path) <= len(namespace) and all(
        label in ("*", namespace[i]) for i, label in enumerate(path, start)
    )


def list_namespaces(op: ListNamespacesOp) -> Plan[list[Namespace]]:
    conditions, window = op.match_conditions or (), _window_of(op)
    for condition in conditions:
        check.one_of("prefix", "suffix")(condition.match_type, "match_type")
        check_labels(condition.path, condition.match_type)
    if op.max_depth is not None:
        check.integer()(op.max_depth, "max_depth")

    path = next((each.path for each in conditions if each.match_type == "prefix"), ())
    fixed = tuple(takewhile(lambda label: label != "*", path))
    namespaces = yield from _namespaces_below(prefix_of(fixed))
    found = {
        namespace[: op.max_depth]
        for namespace in namespaces
        if all(_satisfies(namespace, condition) for condition in conditions)
    }
    return sorted(found)[window]
