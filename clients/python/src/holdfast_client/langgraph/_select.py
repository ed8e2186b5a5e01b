"""Finds the checkpoints that `list` asks for."""

import math
from typing import Any

from langchain_core.runnables import RunnableConfig
from langgraph.checkpoint.base import CheckpointTuple
from langgraph.checkpoint.serde.base import SerializerProtocol

from .. import InvalidArgument
from ._config import member_of, user_of
from ._filter import member_at
from ._layout import THREADS, ThreadKeys, last_segment_of
from ._owners import is_foreign, read_own
from ._plans import Found, Listing, Plan
from ._reader import CheckpointRow, Reader
from ._requests import Range

PAGE_ROWS = 100
LOADED_TOGETHER = 6  # The values of this many checkpoints are read at a time.


class Selection:
    def __init__(
        self,
        serde: SerializerProtocol,
        config: RunnableConfig | None,
        metadata: dict[str, Any] | None,
        before: RunnableConfig | None,
        limit: int | None,
    ) -> None:
        if limit is not None and not isinstance(limit, int):
            raise InvalidArgument("limit", "must be an integer")
        self._serde = serde
        self._thread_id = member_of(config, "thread_id")
        self._user_id = user_of(config)
        self._ns = member_of(config, "checkpoint_ns")
        self._id = member_of(config, "checkpoint_id")
        self._before_id = member_of(before, "checkpoint_id")
        self._metadata = metadata
        self._left = math.inf if limit is None else limit

    def listing(self) -> Listing[CheckpointTuple]:
        """Yields checkpoints, grouped by thread and then by namespace, newest first."""
        if self._thread_id is not None:
            keys = ThreadKeys(self._thread_id)
            if self._user_id is not None:
                yield from read_own(keys, self._user_id, [])
            yield from self._of_thread(keys)
            return
        entries = Range(THREADS)
        while self._left > 0 and not entries.is_read:
            for entry in (yield from entries.next_page()):
                if not is_foreign(entry.user_id, self._user_id):
                    yield from self._of_thread(ThreadKeys(entry.value["thread_id"]))

    def _at_most(self, count: int) -> int:
        return int(min(self._left, count))

    def _of_thread(self, keys: ThreadKeys) -> Listing[CheckpointTuple]:
        if self._left <= 0:
            return
        reader, rows = Reader(self._serde, keys), self._range_in(keys)
        while self._left > 0 and not rows.is_read:
            page = yield from rows.next_page()
            batch = []
            for row in page:
                if (yield from self._matches(reader, row)):
                    batch.append(row)
                if row is page[-1] or len(batch) == self._at_most(LOADED_TOGETHER):
                    for loaded in (yield from reader.load(batch)):
                        self._left -= 1
                        yield Found(loaded.saved)
                    if self._left <= 0:
                        return
                    batch = []

    def _range_in(self, keys: ThreadKeys) -> Range:
        ns = self._ns
        if ns is None:
            return Range(keys.checkpoints(), order="desc", page_rows=PAGE_ROWS)
        return Range(
            keys.checkpoint(ns, self._id) if self._id else keys.checkpoints(ns),
            before=keys.checkpoint(ns, self._before_id) if self._before_id else None,
            order="desc",
            page_rows=PAGE_ROWS if self._metadata else self._at_most(PAGE_ROWS),
        )

    def _matches(self, reader: Reader, row: CheckpointRow) -> Plan[bool]:
        row_id = last_segment_of(row.key)
        if (self._id and row_id != self._id) or (self._before_id and row_id >= self._before_id):
            return False
        if not self._metadata:
            return True
        metadata = yield from reader.metadata_of(row)
        return all(member_at(metadata, name) == value for name, value in self._metadata.items())
