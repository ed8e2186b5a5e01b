"""Turns the items of one thread into checkpoints."""

from collections.abc import Container, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from langgraph.checkpoint.base import CheckpointTuple, PendingWrite
from langgraph.checkpoint.serde.base import SerializerProtocol

from ._cache import Cache
from ._config import Place
from ._layout import Bytes, CheckpointRecord, ThreadKeys, Value, WritesRecord, last_segment_of
from ._owners import read_own
from ._pieces import Chained, MissingPieces, Pieces, read_pieces
from ._plans import Plan
from ._requests import PAGE_BYTES, Range, Row, only, read_range, read_ranges

CheckpointRow = Row[CheckpointRecord]
WritesRow = Row[WritesRecord]


def range_of(place: Place) -> Range:
    """The key range of the checkpoint at `place`, or of the newest one if `place` names none."""
    if place.checkpoint_id:
        return only(place.keys.checkpoint(place.ns, place.checkpoint_id), PAGE_BYTES)
    return Range(place.keys.checkpoints(place.ns), order="desc", page_rows=1, is_one_page=True)


def _ranges_of(parts: Sequence[str]) -> list[Range]:
    return [Range(part) if part.endswith("/") else only(part) for part in parts]


@dataclass(frozen=True)
class Parts:
    """The items that were read for one checkpoint, except the pieces of its large values."""

    row: CheckpointRow
    writes: list[WritesRow]
    values: dict[str, Value]

    def all_bytes(self) -> Iterator[Bytes]:
        yield self.row.value["checkpoint"]
        yield self.row.value["metadata"]
        yield from self.values.values()
        yield from (row.value["data"] for row in self.writes)


@dataclass(frozen=True)
class Loaded:
    saved: CheckpointTuple
    writes: list[WritesRow]
    chained: dict[str, Chained]  # The values that are stored in pieces, by channel.
    row: CheckpointRow


@dataclass(frozen=True)
class Reader:
    serde: SerializerProtocol
    keys: ThreadKeys

    def load_at(self, place: Place, user_id: str | None, cache: Cache) -> Plan[Loaded | None]:
        """Loads one checkpoint, in one request if it is the last one that the cache has seen."""
        keys, ns = self.keys, place.ns
        guess = (not place.checkpoint_id and cache.parts.get(keys.checkpoints(ns))) or []
        ranges = [range_of(place), *_ranges_of(guess)]
        _, (rows, *found) = yield from read_own(keys, user_id, ranges, cache)
        if not rows:
            return None
        parts = self._part_keys(rows[0])
        if parts == guess:
            all_parts = [self._parts_of(rows[0], dict(zip(guess, found, strict=True)))]
        else:
            all_parts = yield from self._read_parts(rows)
        if not place.checkpoint_id:
            cache.parts.set(keys.checkpoints(ns), parts)
        known = (cache.last_value(keys.values(ns, channel)) for channel in all_parts[0].values)
        for loaded in (yield from self._load_parts(all_parts, filter(None, known))):
            for channel, value in loaded.chained.items():
                cache.note_read(keys.values(ns, channel), value)
            return loaded
        return None

    def load(self, rows: Sequence[CheckpointRow]) -> Plan[list[Loaded]]:
        """Loads the checkpoints, and omits those that are deleted concurrently."""
        return (yield from self._load_parts((yield from self._read_parts(rows)), ()))

    def _load_parts(self, all_parts: list[Parts], known: Iterable[Chained]) -> Plan[list[Loaded]]:
        wanted = [stored for parts in all_parts for stored in parts.all_bytes()]
        pieces = yield from read_pieces(self.keys, wanted, known)
        loaded = []
        for parts in all_parts:
            # If values are missing, check whether the checkpoint was deleted. They can also be
            # missing legitimately, for example if a DeltaChannel became a list.
            lacks_values = len(parts.values) < len(parts.row.value["channels"])
            if lacks_values and (yield from self._is_deleted(parts.row)):
                continue
            try:
                loaded.append(self._assemble(parts, pieces))
            except MissingPieces:
                if not (yield from self._is_deleted(parts.row)):
                    raise
        return loaded

    def metadata_of(self, row: CheckpointRow) -> Plan[Any]:
        """Returns the checkpoint's metadata, or {} if it is deleted concurrently."""
        try:
            return (yield from self.read_value(row.value["metadata"]))
        except MissingPieces:
            if (yield from self._is_deleted(row)):
                return {}
            raise

    def read_value(self, value: Value) -> Plan[Any]:
        return self._decode(value, (yield from read_pieces(self.keys, [value])))

    def decode_writes(
        self, rows: list[WritesRow], pieces: Pieces, channels: Container[str] | None = None
    ) -> list[PendingWrite]:
        """Returns the writes in the order in which LangGraph applies them.

        If two writes have the same task and index, the first one wins.
        """
        seen = set()
        found: dict[tuple[str, str, int], PendingWrite] = {}
        for row in sorted(rows, key=lambda row: row.revision):
            record, data, end = row.value, None, 0
            task_id = record["task_id"]
            for index, channel, kind, length in record["writes"]:
                end += length
                if (task_id, index) in seen:
                    continue
                seen.add((task_id, index))
                if channels is not None and channel not in channels:
                    continue
                if data is None:
                    data, _ = pieces.join(record["data"])
                value = self.serde.loads_typed((kind, data[end - length : end]))
                found[record["task_path"], task_id, index] = task_id, channel, value
        return [found[order] for order in sorted(found)]

    def _part_keys(self, row: CheckpointRow) -> list[str]:
        record = row.value
        return self.keys.parts(
            record["checkpoint_ns"], last_segment_of(row.key), record["channels"]
        )

    def _parts_of(self, row: CheckpointRow, found: dict[str, list[Row[Any]]]) -> Parts:
        writes, *values = (found[part] for part in self._part_keys(row))
        channels = zip(row.value["channels"], values, strict=True)
        return Parts(row, writes, {name: one[0].value for (name, _), one in channels if one})

    def _read_parts(self, rows: Sequence[CheckpointRow]) -> Plan[list[Parts]]:
        each = [self._part_keys(row) for row in rows]
        # Deleting a thread removes its values before its writes. So read the writes first: they are
        # complete if the values still exist afterwards.
        parts = [one[0] for one in each] + sorted({key for one in each for key in one[1:]})
        found = dict(zip(parts, (yield from read_ranges(_ranges_of(parts))), strict=True))
        return [self._parts_of(row, found) for row in rows]

    def _assemble(self, parts: Parts, pieces: Pieces) -> Loaded:
        record = parts.row.value
        ns, parent_id = record["checkpoint_ns"], record["parent_id"]
        values, chained = {}, {}
        for channel, value in parts.values.items():
            data, large = pieces.join(value)
            values[channel] = self.serde.loads_typed((value["type"], data))
            if large is not None:
                chained[channel] = large
        checkpoint = self._decode(record["checkpoint"], pieces)
        checkpoint["channel_values"] = values
        saved = CheckpointTuple(
            Place(self.keys, ns, checkpoint["id"]).config(),
            checkpoint,
            self._decode(record["metadata"], pieces),
            None if parent_id is None else Place(self.keys, ns, parent_id).config(),
            self.decode_writes(parts.writes, pieces),
        )
        return Loaded(saved, parts.writes, chained, parts.row)

    def _decode(self, value: Value, pieces: Pieces) -> Any:
        return self.serde.loads_typed((value["type"], pieces.join(value)[0]))

    def _is_deleted(self, row: CheckpointRow) -> Plan[bool]:
        return not (yield from read_range(only(row.key)))
