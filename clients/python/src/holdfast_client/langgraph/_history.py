"""Reads the history of delta channels: a checkpoint's ancestors and their writes, page by page."""

from collections.abc import Sequence

from langgraph.checkpoint.base import DeltaChannelHistory, PendingWrite

from ._config import Place
from ._layout import just_after, last_segment_of
from ._owners import read_own
from ._pieces import read_pieces
from ._plans import Plan
from ._reader import CheckpointRow, Reader, WritesRow, range_of
from ._requests import MOST_ROWS, Range, only, read_range

# The first page is small, because a channel's full value is often in one of the nearest ancestors.
FIRST_PAGE_ROWS = 50


def read_history(
    reader: Reader, place: Place, user_id: str | None, channels: Sequence[str]
) -> Plan[dict[str, DeltaChannelHistory]]:
    keys, ns = place.keys, place.ns
    histories = {channel: DeltaChannelHistory(writes=[]) for channel in channels}
    unseeded = set(channels)
    missing: set[str] = set()
    seen: set[str] = set()
    if not channels:
        return histories
    _, [targets] = yield from read_own(keys, user_id, [range_of(place)])
    next_id = targets[0].value["parent_id"] if targets else None

    while unseeded and next_id is not None:
        page_rows = MOST_ROWS if seen else FIRST_PAGE_ROWS
        page = yield from _page_from(Place(keys, ns, next_id), page_rows)
        # Maps each ancestor's checkpoint id to the channels whose writes must be read from it.
        steps: dict[str, set[str]] = {}
        while unseeded and next_id in page and next_id not in seen:
            record = page[next_id].value
            seen.add(next_id)
            steps[next_id] = set(unseeded)
            for channel, version in record["channels"]:
                if channel not in unseeded or (key := keys.value(ns, channel, version)) in missing:
                    continue
                if seeds := (yield from read_range(only(key))):
                    histories[channel]["seed"] = yield from reader.read_value(seeds[0].value)
                    unseeded.remove(channel)
                else:
                    missing.add(key)
            next_id = record["parent_id"]
        if not steps:
            break
        for write in (yield from _writes_backwards(reader, ns, steps)):
            histories[write[1]]["writes"].append(write)

    for history in histories.values():
        history["writes"].reverse()
    return histories


def _page_from(place: Place, page_rows: int) -> Plan[dict[str, CheckpointRow]]:
    """Returns the checkpoint at `place` and a page of earlier ones, by id."""
    before = just_after(place.keys.checkpoint(place.ns, place.checkpoint_id))
    prefix = place.keys.checkpoints(place.ns)
    page = Range(prefix, before=before, order="desc", page_rows=page_rows, is_one_page=True)
    return {last_segment_of(row.key): row for row in (yield from read_range(page))}


def _writes_backwards(
    reader: Reader, ns: str, steps: dict[str, set[str]]
) -> Plan[list[PendingWrite]]:
    prefix = reader.keys.writes(ns)
    starts = [reader.keys.writes(ns, checkpoint_id) for checkpoint_id in steps]
    # Replace "/" with the next character, "0", so that the range includes the last prefix's keys.
    before = max(starts).removesuffix("/") + "0"
    rows: dict[str, list[WritesRow]] = {checkpoint_id: [] for checkpoint_id in steps}
    wanted = []
    for row in (yield from read_range(Range(prefix, after=min(starts), before=before))):
        checkpoint_id = row.key.removeprefix(prefix).partition("/")[0]
        if checkpoint_id in steps:
            rows[checkpoint_id].append(row)
            if any(write[1] in steps[checkpoint_id] for write in row.value["writes"]):
                wanted.append(row.value["data"])
    pieces = yield from read_pieces(reader.keys, wanted)
    return [
        write
        for checkpoint_id, channels in steps.items()
        for write in reversed(reader.decode_writes(rows[checkpoint_id], pieces, channels))
    ]
