"""The history that a handler sees: the stored items, plus its uncommitted effects."""

import asyncio
import json
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple
from weakref import WeakKeyDictionary

from .. import AsyncTask, Event, Operations, Task
from .._fitting import REMOVED, is_large_output, warn_of_removed, without_oldest_outputs
from .._operation import encode
from ._log import Log

MOST_ADDITIONS = 200  # The rest of a transaction's 256 operations is left to the application.
# The rest of a request is for the deletion of the rounds, and the end of the task.
MOST_BYTES = 4 * 1024 * 1024 - 34 * 1024
# Upper bounds of what an event adds to its item, and an append to its events.
EVENT_BYTES = 32
APPEND_BYTES = 512


def _without_output(item: Any) -> Any:
    is_large = item.get("type") == "function_call_output" and is_large_output(item.get("output"))
    return {**item, "output": REMOVED} if is_large else None


class Addition(NamedTuple):
    items: list[bytes]
    """The added items, encoded as JSON so that no caller can modify them."""
    effects: list[int]


class Cut(NamedTuple):
    """The effect that removes the stored items from `seq` on."""

    seq: int
    last_seq: int
    effect: int


@dataclass
class Changes:
    additions: list[Addition] = field(default_factory=list)
    cut: Cut | None = None
    # One lock per event loop, because a `def` handler may run several loops in sequence.
    locks: defaultdict[asyncio.AbstractEventLoop, asyncio.Lock] = field(
        default_factory=lambda: defaultdict(asyncio.Lock)
    )


# Uncommitted changes, keyed by `task.effects`, so all sessions of one attempt share them. A value
# must not refer to the task, or its weak key would never be collected.
_changes: WeakKeyDictionary[Operations, Changes] = WeakKeyDictionary()


class Deferred:
    def __init__(self, task: Task | AsyncTask, log: Log) -> None:
        self._task = task
        self._log = log
        self._changes = _changes.setdefault(task.effects, Changes())

    def added(self, start: int = 0) -> list[Any]:
        """Returns the uncommitted items, from this index on."""
        added = [item for addition in self._changes.additions for item in addition.items]
        return [json.loads(item) for item in added[start:]]

    async def read(self, limit: float) -> list[Any]:
        async with self._turn():
            added = [item for addition in self._changes.additions for item in addition.items]
            added = added[int(max(0, len(added) - limit)) :]
            events, _ = await self._read_stored(limit - len(added))
            return [*(event.data for event in events), *map(json.loads, added)]

    async def add(self, items: Sequence[Any]) -> None:
        encoded = [encode(item) for item in items]
        async with self._turn():
            self._add(encoded)

    async def pop(self) -> Any:
        async with self._turn():
            if self._changes.additions:
                *kept, newest = self._take_back()
                self._add(kept)
                return json.loads(newest)
            events, last_seq = await self._read_stored(1)
            if not events:
                return None
            if (earlier := self._changes.cut) is not None:
                last_seq = earlier.last_seq
            seq = events[0].seq
            self._set_cut(Cut(seq, last_seq, self._log.cut_in(self._task.effects, seq, last_seq)))
            return events[0].data

    async def clear(self) -> None:
        async with self._turn():
            await self._log.check_owner()
            while self._changes.additions:
                self._take_back()
            self._set_cut(Cut(0, 0, self._log.clear_in(self._task.effects)))

    async def fit(self) -> None:
        """If the additions exceed one transaction, merges them, and removes outputs as needed."""
        async with self._turn():
            additions = self._changes.additions
            sizes = [len(item) + EVENT_BYTES for addition in additions for item in addition.items]
            # A handler usually returns the run's answer, so the transaction has it twice.
            size_bytes = sum(sizes) + sum(sizes[-1:])
            has_room = size_bytes + len(additions) * APPEND_BYTES <= MOST_BYTES
            if has_room and len(additions) <= MOST_ADDITIONS:
                return
            items, removed = self.added(), 0
            if size_bytes > MOST_BYTES:
                items, removed = without_oldest_outputs(items, size_bytes, _without_output)
            while additions:
                self._take_back()
            self._add([*map(encode, items)])
            warn_of_removed(self._task.id, removed)

    def _turn(self) -> asyncio.Lock:
        """Returns the lock that makes overlapping calls take effect in call order."""
        return self._changes.locks[asyncio.get_running_loop()]

    def _add(self, items: list[bytes]) -> None:
        if items:
            effects = self._log.add_in(self._task.effects, [json.loads(item) for item in items])
            self._changes.additions.append(Addition(items, effects))

    def _take_back(self) -> list[bytes]:
        """Undoes the latest uncommitted add: discards its effects, and returns its items."""
        for effect in self._changes.additions[-1].effects:
            self._task.discard_effect(effect)
        return self._changes.additions.pop().items

    def _set_cut(self, cut: Cut) -> None:
        if self._changes.cut is not None:
            self._task.discard_effect(self._changes.cut.effect)
        self._changes.cut = cut

    async def _read_stored(self, limit: float) -> tuple[list[Event], int]:
        if (cut := self._changes.cut) is None:
            return await self._log.read_events(limit)
        return await self._log.read_events(limit if cut.seq > 0 else 0, cut.seq)
