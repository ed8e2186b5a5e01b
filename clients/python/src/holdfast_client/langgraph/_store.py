"""HoldfastStore, which implements LangGraph's store interface for long-term memory."""

import asyncio
import copy
import warnings
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import Self

from langchain_core.runnables import ensure_config
from langgraph.store.base import (
    BaseStore,
    GetOp,
    Item,
    ListNamespacesOp,
    Op,
    PutOp,
    Result,
    SearchOp,
)

from .. import UNSET, AsyncHoldfast, Holdfast, InvalidArgument, NotFound
from .. import _checks as check
from .._options import Unset
from ._config import user_of
from ._limiter import Limiter
from ._plans import Call, Embed, Get, Plan, Request, Scan, Write, arun, run
from ._requests import MOST_ROWS, write_all
from ._store_index import HoldfastIndexConfig, Stored, StoreIndex, check_paths
from ._store_layout import key_of, memory_of, prefix_of
from ._store_scans import list_namespaces, search


def _assignment(key: str, user_id: str) -> Call:
    return Call(
        lambda hf: hf.items.patch(key, {}, user_id=user_id),
        lambda hf: hf.items.patch(key, {}, user_id=user_id),
    )


class HoldfastStore(BaseStore):
    """Keeps LangGraph's memories as items below `lg-store/`.

    `graph.compile(store=HoldfastStore(hf))` serves `invoke` and `ainvoke`, with either kind of
    client. `user` returns the `user_id` for the memories of a namespace. Erasing a user deletes
    only the memories with that `user_id`, so a graph that runs for a user needs this option. None
    declares that no memory belongs to a user. `index` turns on semantic search.
    """

    def __init__(
        self,
        hf: Holdfast | AsyncHoldfast,
        *,
        user: Callable[[tuple[str, ...]], str | None] | Unset | None = UNSET,
        index: HoldfastIndexConfig | None = None,
    ) -> None:
        if not isinstance(hf, Holdfast | AsyncHoldfast):
            raise InvalidArgument("hf", "must be a Holdfast or an AsyncHoldfast")
        self._lacks_user = user is UNSET
        self._user = None if user is UNSET else user
        if self._user is not None:
            check.function(user, "user")
        self._hf, self._async_hf = hf.as_sync(), hf.as_async()
        self._index = None if index is None else StoreIndex(index)
        self._limiter = Limiter()
        self._has_warned = False

    def __deepcopy__(self, memo: object) -> Self:
        """Returns a shallow copy, so that a copied graph shares the connections."""
        return copy.copy(self)

    def batch(self, ops: Iterable[Op]) -> list[Result]:
        """Executes all reads first, then the writes. Of several puts of one key, the last wins."""
        return run(self._hf, self._plan(list(ops)))

    async def abatch(self, ops: Iterable[Op]) -> list[Result]:
        return await arun(self._async_hf, self._plan(list(ops)), self._slot)

    def _slot(self, request: Request) -> asyncio.Semaphore:
        """Returns the semaphore that limits this kind of request.

        Embedding calls have their own, so that a slow model does not block requests to the cluster.
        """
        return self._limiter.aslot("model" if isinstance(request, Embed) else "cluster")

    def reindex(self, namespace: tuple[str, ...]) -> int:
        """Gives the memories in and below `namespace` the user and the vectors that they lack.

        Returns the number of memories that were updated.
        """
        return run(self._hf, self._reindex(namespace))

    async def areindex(self, namespace: tuple[str, ...]) -> int:
        return await arun(self._async_hf, self._reindex(namespace), self._slot)

    def _reindex(self, namespace: tuple[str, ...]) -> Plan[int]:
        if self._index is None and self._user is None:
            raise InvalidArgument("index", "or user is required for reindex()")
        assigned = [] if self._user is None else (yield from self._assign_users(namespace))
        embedded = [] if self._index is None else (yield from self._index.reindex(namespace))
        return len({*assigned, *embedded})

    def _assign_users(self, namespace: tuple[str, ...]) -> Plan[list[str]]:
        """Returns the keys of the items that it has changed."""
        changed, cursor = [], None
        while True:
            page = yield Scan(prefix_of(namespace), True, MOST_ROWS, cursor)
            for row in page.items:
                if not row.user_id and (user_id := self._user_of(memory_of(Item, row).namespace)):
                    with suppress(NotFound):  # The memory was deleted after the scan.
                        yield _assignment(row.key, user_id)
                        changed.append(row.key)
            if (cursor := page.next_cursor) is None:
                return changed

    def _plan(self, ops: list[Op]) -> Plan[list[Result]]:
        gets: dict[int, str] = {}
        scans: dict[int, Plan[Result]] = {}
        writes: dict[str, Write] = {}
        for i, op in enumerate(ops):
            if isinstance(op, PutOp):
                write = self._write_of(op)
                writes[write.key] = write
            elif isinstance(op, GetOp):
                gets[i] = key_of(op.namespace, op.key)
            elif isinstance(op, SearchOp) and op.query and self._index:
                scans[i] = self._index.search(op.query, op)
            elif isinstance(op, SearchOp):
                if op.query:
                    self._warn_of_query()
                scans[i] = search(op)
            elif isinstance(op, ListNamespacesOp):
                scans[i] = list_namespaces(op)
            else:
                raise InvalidArgument(f"ops[{i}]", "must be an operation of a store")

        results: list[Result] = [None] * len(ops)
        rows = yield Get(list(gets.values()))
        for i, key in gets.items():
            if key in rows:
                results[i] = memory_of(Item, rows[key])
        for i, scan in scans.items():
            results[i] = yield from scan
        if self._index:
            values = [write.value for write in writes.values()]
            yield from self._index.embed([value for value in values if isinstance(value, dict)])
        yield from write_all(None, list(writes.values()), [])
        return results

    def _write_of(self, op: PutOp) -> Write:
        key = key_of(op.namespace, op.key)
        if op.value is None:
            return Write(key, deletes=True, or_skip=True)
        if op.ttl is not None:
            raise InvalidArgument("ttl", "is not supported by HoldfastStore")
        check.json(op.value, "value")
        user_id = self._user_of(op.namespace)
        record: Stored = {"namespace": op.namespace, "key": op.key, "value": op.value}
        if op.index and self._index:
            check_paths(op.index, "index")
        if op.index is False or isinstance(op.index, list | tuple):
            record["index"] = op.index
        return Write(key, record, user_id=user_id)

    def _user_of(self, namespace: tuple[str, ...]) -> str | None:
        if self._lacks_user and user_of(ensure_config()) is not None:
            raise InvalidArgument(
                "user",
                "is missing, so erasing a user would miss this memory: pass a function that "
                "returns the user of a namespace, or None if no memory belongs to a user",
            )
        user_id = None if self._user is None else self._user(tuple(namespace))
        if user_id is not None:
            check.label(user_id, "user(namespace)")
        return user_id

    def _warn_of_query(self) -> None:
        if not self._has_warned:
            self._has_warned = True
            effect = 'it ignores "query" and returns the newest first'
            warnings.warn(
                f"without index, HoldfastStore has no semantic search: {effect}", stacklevel=1
            )
