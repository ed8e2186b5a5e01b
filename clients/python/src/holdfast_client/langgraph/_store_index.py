"""Embeds the store's memories and searches them. The TypeScript client has the same rules."""

import json
import warnings
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from langgraph.store.base import IndexConfig, Item, SearchItem, SearchOp
from langgraph.store.base.embed import ensure_embeddings, get_text_at_path

from .. import HoldfastError, InvalidArgument, ItemRow, NotFound, PreconditionFailed, encode_vector
from .. import _checks as check
from .._causes import chains_of, status_of
from .._operation import encode
from .._vectors import MOST_DIMENSIONS
from ._filter import compile_filter
from ._plans import Call, Embed, Plan, Scan
from ._requests import MOST_ROWS
from ._store_layout import Namespace, memory_of, prefix_of
from ._store_scans import search_on_node

REINDEXED_ROWS = 100
MOST_SKIPPED = 1000  # A search embeds at most this many memories that lack vectors.
REJECTIONS = 400, 413, 422  # The statuses with which a model rejects a text.

Stored = dict[str, Any]  # The value of a memory's item.

check_paths = check.list_of(check.text, least=0)
_check_config = check.fields(
    {
        "dims": check.integer(1, MOST_DIMENSIONS),
        "embed": check.rule(
            lambda embed: (
                callable(embed) or isinstance(embed, str) or hasattr(embed, "embed_query")
            ),
            "embeddings, a function, or the name of a provider's model",
        ),
        "fields": check_paths,
        "model": check.label,
    },
    ("dims", "embed", "model"),
)


class HoldfastIndexConfig(IndexConfig):
    model: str
    """The model's name. A search uses only the vectors that were stored under this name."""


def _raise_with_name(error: Exception, memory: Stored) -> None:
    name = f"{memory['key']!r} in {tuple(memory['namespace'])!r}"
    error.add_note(f"reindex() could not embed the memory {name}")
    raise error


def _raise_unless_rejected(error: Exception, _: Stored) -> None:
    if next(filter(None, map(status_of, next(chains_of(error)))), None) not in REJECTIONS:
        raise error


class StoreIndex:
    def __init__(self, config: HoldfastIndexConfig) -> None:
        _check_config(config, "index")
        self._dims = config["dims"]
        self._embeddings = ensure_embeddings(config["embed"])
        self._paths = config.get("fields") or ["$"]
        self._field = f"vector:{config['model']}"
        self._has_warned = False

    def _texts_of(self, memory: Stored) -> list[str]:
        paths = self._paths if memory.get("index") is None else memory["index"] or []
        # Encode and decode the value, so that it yields the same texts as in `reindex`.
        value = json.loads(encode(memory["value"]))
        texts = (text for path in paths for text in get_text_at_path(value, path))
        return [text for text in dict.fromkeys(texts) if text.strip()]

    def _lacks_vectors(self, memory: Stored) -> bool:
        vectors = memory.get(self._field)
        return vectors is None or (not vectors and bool(self._texts_of(memory)))

    def _checked(self, vector: Any) -> Any:
        if len(vector) != self._dims:
            problem = f"is {self._dims}, but an embedding has {len(vector)} dimensions"
            raise InvalidArgument("index.dims", problem)
        return vector

    def embed(self, memories: list[Stored]) -> Plan[None]:
        """Adds the vectors to each memory, with one call of the model."""
        texts, model = [self._texts_of(memory) for memory in memories], self._embeddings
        encoded: dict[str, str] = {}
        if distinct := [*dict.fromkeys(text for each in texts for text in each)]:
            vectors = yield Embed(
                lambda _: model.embed_documents([*distinct]),
                lambda _: model.aembed_documents([*distinct]),
            )
            if len(vectors) != len(distinct):
                raise InvalidArgument("index.embed", "must return one vector for each text")
            for text, vector in zip(distinct, vectors, strict=True):
                encoded[text] = encode_vector(self._checked(vector))
        for memory, each in zip(memories, texts, strict=True):
            memory[self._field] = [encoded[text] for text in each]

    def search(self, query: str, op: SearchOp) -> Plan[list[SearchItem]]:
        model = self._embeddings
        # Validate the search before the model is called, with the same errors as without a query.
        prefix_of(op.namespace_prefix)
        compile_filter(op.filter)
        check.integer()(op.offset, "offset")
        check.integer()(op.limit, "limit")
        check.integer(0, MOST_ROWS)(op.offset + op.limit, "offset + limit")
        if op.limit == 0:
            return []
        vector = yield Embed(
            lambda _: model.embed_query(query), lambda _: model.aembed_query(query)
        )
        found = yield from search_on_node(op, field=self._field, vector=self._checked(vector))
        if found.skipped > 0:
            yield from self._embed_skipped(op, found.skipped)
            found = yield from search_on_node(op, field=self._field, vector=vector)
        if found.skipped > 0 and not self._has_warned:
            self._has_warned = True
            omitted = f"{found.skipped} memories that lack {self._field}"
            warnings.warn(f"a search has omitted {omitted}; call reindex()", stacklevel=1)
        rows = found.items[op.offset :]
        memories = [memory_of(SearchItem, row) for row in rows]
        for memory, row in zip(memories, rows, strict=True):
            memory.score = row.score
        return memories

    def _patch(self, row: ItemRow) -> Plan[bool]:
        patch = {self._field: row.value[self._field]}
        # Skip an item that has changed since the scan.
        with suppress(PreconditionFailed, NotFound):
            yield Call(
                lambda hf: hf.items.patch(row.key, patch, if_match=row.revision),
                lambda hf: hf.items.patch(row.key, patch, if_match=row.revision),
            )
            return True
        return False

    def reindex(self, namespace: Namespace) -> Plan[list[str]]:
        """Returns the keys of the items that it has changed."""
        return self._embed_stored(namespace, self._lacks_vectors, _raise_with_name)

    def _embed_skipped(self, op: SearchOp, count: int) -> Plan[None]:
        """Embeds the memories that a search has skipped, unless the model rejects their text."""
        problem = f"a search would omit {count} memories that lack {self._field}"
        if count > MOST_SKIPPED:
            raise RuntimeError(f"{problem}: call reindex()")
        matches = compile_filter(op.filter)

        def is_skipped(memory: Stored) -> bool:
            return memory.get(self._field) is None and matches(memory["value"])

        try:
            yield from self._embed_stored(op.namespace_prefix, is_skipped, _raise_unless_rejected)
        except HoldfastError as error:
            if error.method != "PATCH":
                raise
            remedy = "this store cannot write them: call reindex() with one that can"
            raise RuntimeError(f"{problem}, and {remedy}") from error

    def _embed_stored(
        self,
        namespace: Namespace,
        is_wanted: Callable[[Stored], bool],
        on_failure: Callable[[Exception, Stored], None],
    ) -> Plan[list[str]]:
        """`on_failure` gets the model's error for one memory. If it returns, that memory stays."""
        changed, cursor = [], None
        while True:
            page = yield Scan(prefix_of(namespace), True, REINDEXED_ROWS, cursor)
            for row in page.items:
                memory_of(Item, row)
            rows = [row for row in page.items if is_wanted(row.value)]
            # Ignore a failure of the batch: the model may reject just one text, or the batch size.
            # The loop below then embeds each memory separately, and gets any error that persists.
            with suppress(Exception):
                yield from self.embed([row.value for row in rows])
            for row in rows:
                try:
                    if self._lacks_vectors(row.value):
                        yield from self.embed([row.value])
                except Exception as error:
                    on_failure(error, row.value)
                    continue
                if (yield from self._patch(row)):
                    changed.append(row.key)
            if (cursor := page.next_cursor) is None:
                return changed
