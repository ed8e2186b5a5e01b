"""Turns the items of one thread into checkpoints."""

from collections.abc import Container, Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from langgraph.checkpoint.base import CheckpointTuple, PendingWrite
from langgraph.checkpoint.serde.base import SerializerProtocol

from ._config import Place
from ._layout import Bytes, CheckpointRecord, ThreadKeys, Value, WritesRecord, last_segment_of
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


@dataclass(frozen=True)
class Reader:
    serde: SerializerProtocol
    keys: ThreadKeys

    def load(self, rows: Sequence[CheckpointRow]) -> Plan[list[Loaded]]:
        """Loads the checkpoints, and omits those that are deleted concurrently."""
        all_parts = yield from self._read_parts(rows)
        wanted = [stored for parts in all_parts for stored in parts.all_bytes()]
        pieces = yield from read_pieces(self.keys, wanted)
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

    def _read_parts(self, rows: Sequence[CheckpointRow]) -> Plan[list[Parts]]:
        writes, value_keys = [], []
        for row in rows:
            ns, channels = row.value["checkpoint_ns"], row.value["channels"]
            writes.append(Range(self.keys.writes(ns, last_segment_of(row.key))))
            value_keys.append({name: self.keys.value(ns, name, at) for name, at in channels})
        distinct = sorted({key for keys in value_keys for key in keys.values()})
        # Deleting a thread removes its values before its writes. So read the writes first: they are
        # complete if the values still exist afterwards.
        found = yield from read_ranges([*writes, *map(only, distinct)])
        values = {row.key: row.value for one in found[len(rows) :] for row in one}
        return [
            Parts(row, found[i], {c: values[k] for c, k in value_keys[i].items() if k in values})
            for i, row in enumerate(rows)
        ]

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
        return Loaded(saved, parts.writes, chained)

    def _decode(self, value: Value, pieces: Pieces) -> Any:
        return self.serde.loads_typed((value["type"], pieces.join(value)[0]))

    def _is_deleted(self, row: CheckpointRow) -> Plan[bool]:
        return not (yield from read_range(only(row.key)))
