"""The store's operations that scan a prefix: searching, and listing namespaces."""

from collections.abc import Callable
from itertools import takewhile

from langgraph.store.base import Item, ListNamespacesOp, MatchCondition, SearchItem, SearchOp

from .. import ItemRow
from .. import _checks as check
from ._filter import compile_filter
from ._plans import Get, Plan, Scan
from ._requests import MOST_ROWS, Range, read_range
from ._store_layout import Namespace, check_labels, labels_of, memory_of, prefix_of, siblings_of


def _window_of(op: SearchOp | ListNamespacesOp) -> slice:
    check.integer()(op.offset, "offset")
    check.integer()(op.limit, "limit")
    return slice(op.offset, op.offset + op.limit)


def _scan(prefix: str, visit: Callable[[ItemRow], object], *, values: bool) -> Plan[None]:
    cursor = None
    while True:
        page = yield Scan(prefix, values, MOST_ROWS, cursor)
        for row in page.items:
            visit(row)
        if (cursor := page.next_cursor) is None:
            return


def _newest_first(memory: Item) -> tuple[float, str]:
    return -memory.updated_at.timestamp(), memory.key


def search(op: SearchOp) -> Plan[list[SearchItem]]:
    matches, window = compile_filter(op.filter), _window_of(op)
    found: list[SearchItem] = []

    def visit(row: ItemRow) -> None:
        memory = memory_of(SearchItem, row)
        if matches(memory.value):
            found.append(memory)
        if len(found) > 2 * window.stop:  # Limit memory: drop matches beyond the requested page.
            found.sort(key=_newest_first)
            del found[window.stop :]

    yield from _scan(prefix_of(op.namespace_prefix), visit, values=True)
    return sorted(found, key=_newest_first)[window]


def _read_namespaces(keys: list[str]) -> Plan[list[Namespace]]:
    rows = yield Get(keys)
    found = [memory_of(Item, row).namespace for row in rows.values()]
    for key in keys:
        # The item was deleted since the scan, so look for another one in its namespace.
        if key not in rows:
            siblings = yield from read_range(Range(siblings_of(key), page_rows=1, is_one_page=True))
            found += [tuple(row.value["namespace"]) for row in siblings]
    return found


def _namespaces_below(prefix: str) -> Plan[list[Namespace]]:
    first_keys: dict[str, str] = {}
    yield from _scan(
        prefix, lambda row: first_keys.setdefault(siblings_of(row.key), row.key), values=False
    )
    decoded = {key: labels_of(key) for key in first_keys.values()}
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
