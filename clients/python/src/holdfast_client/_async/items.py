import re
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, Unpack

from .. import _builders as build
from .. import _checks as check
from .. import _options as opt
from .._cluster import Scope
from .._operation import given, read_items, with_query, write
from .._replies import ItemsReply
from .._rows import FoundItem, FoundItems, Item, ItemRow, load
from .._vectors import Vector, numbers_of
from .call import call, call_unless_absent
from .rows import AsyncRows

MOST_KEYS = 500
FILTERS = {"prefix": check.text, "after": check.text, "before": check.text, "values": check.boolean}
SEARCH_MS = 5000
SEARCH = {
    "filter": check.json_object,
    "limit": check.integer(1, 500),
    "values": check.boolean,
    "skip_invalid": check.boolean,
}

_find_number = re.compile(r"\d+").search


class AsyncItems:
    """The key-value store. A value is JSON or bytes."""

    def __init__(self, scope: Scope) -> None:
        self._scope = scope

    async def get(self, key: str, **options: Unpack[opt.ReadOptions]) -> Item | None:
        operation = build.get_item(key, options)
        if (reply := await call_unless_absent(self._scope, operation, options)) is None:
            return None
        if isinstance(reply, ItemsReply):
            return next((load(Item, row) for row in reply.body["items"]), None)
        # Extract only the digits: a proxy may change the ETag "8" to W/"8" or "8-gzip".
        tag = _find_number(reply.headers.get("etag", ""))
        # An empty value is sent without a Content-Type.
        value = reply.body if "content-type" in reply.headers else b""
        expires_at = reply.headers.get("holdfast-expires-at")
        revision = int(tag[0]) if tag else 0
        row = {"key": key, "value": value, "revision": revision, "expires_at": expires_at}
        return load(Item, row)

    async def get_many(
        self, keys: Sequence[str], **options: Unpack[opt.ReadOptions]
    ) -> dict[str, ItemRow]:
        """Returns the items that exist. Up to 500 keys and 16 MiB are read at one revision."""
        check.list_of(check.key, least=0)(keys, "keys")
        check.keywords(options, check.READ)
        distinct = [*dict.fromkeys(keys)]
        found: dict[str, ItemRow] = {}
        for start in range(0, len(distinct), MOST_KEYS):
            wanted = distinct[start : start + MOST_KEYS]
            while wanted:
                reply = await call(self._scope, read_items(wanted), options)
                found |= {row["key"]: load(ItemRow, row) for row in reply.body["items"]}
                wanted = reply.body["remaining"]
        return found

    async def put(self, key: str, value: Any, **options: Unpack[opt.ItemWrite]) -> ItemRow:
        """Creates or replaces the item. Without `ttl_ms`, it does not expire."""
        operation = build.write_item("PUT", key, value, options, check.WRITE)
        return load(ItemRow, (await call(self._scope, operation, options)).body)

    async def patch(self, key: str, patch: Any, **options: Unpack[opt.ItemWrite]) -> ItemRow:
        """Applies a JSON merge patch to an item that exists."""
        operation = build.write_item("PATCH", key, patch, options, check.WRITE)
        return load(ItemRow, (await call(self._scope, operation, options)).body)

    async def delete(self, key: str, **options: Unpack[opt.ConditionsWrite]) -> bool:
        """Deletes the item. Returns False if it did not exist."""
        operation = build.plain(
            "DELETE", build.item_path(key), options, check.CONDITIONS, check.WRITE
        )
        return await call_unless_absent(self._scope, operation, options) is not None

    async def delete_prefix(self, prefix: str, **options: Unpack[opt.CallOptions]) -> int:
        """Deletes all items with this prefix, a thousand at a time, and returns their number."""
        check.text(prefix, "prefix")
        check.rule(bool, "at least one character")(prefix, "prefix")
        operation = build.plain(
            "DELETE", with_query("items", {"prefix": prefix}), options, check.CALL
        )
        total = 0
        while True:
            reply = await call(self._scope, operation, options)
            total += int(reply.body["deleted"])
            if not reply.body["more"]:
                return total

    async def touch(self, key: str, **options: Unpack[opt.ExpiryCall]) -> None:
        """Restarts the item's TTL."""
        await call(self._scope, build.touch_item(key, options, check.CALL), options)

    async def add(self, key: str, amount: int, **options: Unpack[opt.ItemWrite]) -> int:
        """Adds to a counter, which begins at 0, and returns its new value."""
        operation = build.add_to_item(key, amount, options, check.WRITE)
        return int((await call(self._scope, operation, options)).body["value"])

    async def search(
        self,
        *,
        prefix: str,
        field: str | None = None,
        vector: Vector | None = None,
        **options: Unpack[opt.ItemSearch],
    ) -> FoundItems:
        """Returns the items under `prefix` whose JSON member `field` is nearest to `vector`.

        Without both, it returns the newest items.
        """
        check.text(prefix, "prefix")
        check.keywords(options, SEARCH, check.READ)
        body = {name: value for name in SEARCH if (value := given(options, name)) is not None}
        body["prefix"] = prefix
        if field is not None or vector is not None:
            check.text(field, "field")
            body |= {"field": field, "vector": numbers_of(vector, "vector")}
        operation = replace(write("POST", "search/items", body), kind="read", wait_ms=SEARCH_MS)
        found = (await call(self._scope, operation, options)).body
        items = [load(FoundItem, row) for row in found["items"]]
        return FoundItems(items, found["scanned"], found["skipped"])

    def list(self, **filters: Unpack[opt.ItemFilters]) -> AsyncRows[ItemRow]:
        """Lists the items in the byte order of their keys."""
        return AsyncRows(self._scope, "items", ItemRow, filters, FILTERS)
