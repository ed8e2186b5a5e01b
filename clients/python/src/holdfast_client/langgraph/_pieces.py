"""Splits large values into pieces, one item each, which form a chain that grows only at its end.

A value consists of spans of its chain. A channel's new value reuses the spans that it shares with
the previous one, and appends its other bytes.
"""

import hashlib
from base64 import b64decode, b64encode
from collections.abc import Iterable
from dataclasses import dataclass

from .. import HoldfastError, new_id
from ._layout import Bytes, ThreadKeys, last_segment_of
from ._plans import Plan, Write
from ._requests import MOST_ROWS, Range, read_ranges
from ._spans import Match, Span, find_matches, joined, pieces_in, spans_of

PIECE_BYTES = 512 * 1024
# The first and last bytes are stored apart from the chain, because they change when a list grows:
# its length in MessagePack, and its closing bracket in JSON.
HEAD_BYTES = 5
TAIL_BYTES = 1
# A list's header in MessagePack grows by this much at 16 elements, and again at 65 536.
HEADER_GROWTH = 2
# After a value with more spans, a new chain starts, so that reading takes few ranges.
MOST_SPANS = 16

# The largest sizes that are stored inline: for a channel's value, and for data that never grows.
SMALL_VALUE = 1024
SMALL_RECORD = 64 * 1024


@dataclass(frozen=True)
class ChainEnd:
    """Where a chain ended when a value was stored, with the value's spans and digest."""

    chain: str
    length: int
    last_offset: int  # The offset of the chain's last piece.
    spans: list[Span]
    sha256: str

    @property
    def is_whole(self) -> bool:
        return self.spans == [Span(0, 0, self.length)]


@dataclass(frozen=True)
class Hashed:
    """A value without its head and tail bytes, and the SHA-256 state after hashing it."""

    middle: memoryview
    state: "hashlib._Hash"
    offsets: list[int]  # The sorted offsets of its pieces, as far as they are known.


@dataclass(frozen=True)
class Chained:
    """A value in pieces. Without `hashed`, the next value can share only all of it."""

    end: ChainEnd
    hashed: Hashed | None


class MissingPieces(HoldfastError):
    """The pieces of a value do not match its digest."""


def _base64(data: bytes) -> str:
    return b64encode(data).decode()


def _compare(data: bytes, before: Chained | None) -> tuple[list[Match], "hashlib._Hash"]:
    """Returns what `data` shares with `before`, and the SHA-256 state after its middle."""
    middle = memoryview(data)[HEAD_BYTES:-TAIL_BYTES]
    if before is None:
        return [], hashlib.sha256(middle)
    size = sum(end - start for _, start, end in before.end.spans)
    if before.hashed is None:
        state = hashlib.sha256(middle[:size])
        matches = [Match(0, 0, size)] if state.hexdigest() == before.end.sha256 else []
    else:
        matches = find_matches(before.hashed.middle, data, HEAD_BYTES, len(data) - TAIL_BYTES)
        if matches == [Match(HEADER_GROWTH, 0, size)] and before.end.is_whole:
            matches = []  # A list that only grows is always a whole chain.
        if matches != [Match(0, 0, size)]:
            return matches, hashlib.sha256(middle)
        state = before.hashed.state.copy()
    state.update(middle[size:])
    return matches, state


def cut(
    keys: ThreadKeys, data: bytes, small: int, writes: list[Write], before: Chained | None = None
) -> tuple[Bytes, Chained | None]:
    """Splits `data` into pieces, and appends the writes that store them to `writes`.

    Up to `small` bytes are stored inline instead. If `data` shares bytes with the value `before`,
    only the others are written, and the writes fail if that value's chain has changed.
    """
    if len(data) <= small:
        return {"base64": _base64(data)}, None
    middle = memoryview(data)[HEAD_BYTES:-TAIL_BYTES]
    matches, state = _compare(data, before)
    if before is not None and matches and len(before.end.spans) <= MOST_SPANS:
        old, offsets = before.end, [*before.hashed.offsets] if before.hashed else []
        writes.append(Write(keys.piece(old.chain, old.last_offset)))
    else:
        old, offsets, matches = ChainEnd(new_id(), 0, 0, [], ""), [], []

    spans: list[Span] = []
    length, last_offset, done = old.length, old.last_offset, 0
    for match in [*matches, Match(len(middle), 0, 0)]:
        for at in range(done, match.new_at, PIECE_BYTES):
            piece = bytes(middle[at : min(at + PIECE_BYTES, match.new_at)])
            writes.append(Write(keys.piece(old.chain, length), piece, must_be_new=True))
            spans.append(Span(length, length, length + len(piece)))
            offsets.append(length)
            last_offset, length = length, length + len(piece)
        spans += spans_of(match, old.spans, offsets)
        done = match.new_at + match.size

    end = ChainEnd(old.chain, length, last_offset, joined(spans), state.hexdigest())
    head, tail = _base64(data[:HEAD_BYTES]), _base64(data[-TAIL_BYTES:])
    stored = Bytes(head=head, tail=tail, length=length, sha256=end.sha256)
    if end.is_whole:
        stored["chain"] = end.chain
    else:
        stored |= Bytes(shared=end.chain, spans=[[*span] for span in end.spans], last=last_offset)
        offsets = sorted({at for span in end.spans for at in offsets[pieces_in(span, offsets)]})
    return stored, Chained(end, Hashed(middle, state, offsets))


def _place_of(stored: Bytes) -> tuple[str, list[Span]]:
    if "chain" in stored:
        return stored["chain"], [Span(0, 0, stored["length"])]
    return stored["shared"], [Span(*span) for span in stored["spans"]]


def _name_of(stored: Bytes) -> tuple[str, int, str]:
    return _place_of(stored)[0], stored["length"], stored["sha256"]


@dataclass(frozen=True)
class Pieces:
    """The pieces that were read from one LangGraph thread."""

    keys: ThreadKeys
    chains: dict[str, tuple[list[int], list[bytes]]]  # The sorted offsets, and their pieces.
    cached: dict[tuple[str, int, str], Chained]  # The values that were not read, by `_name_of`.

    def join(self, stored: Bytes) -> tuple[bytes, Chained | None]:
        """Reassembles a value. Raises `MissingPieces` if its digest does not match."""
        if "base64" in stored:
            return b64decode(stored["base64"]), None
        head, tail = b64decode(stored["head"]), b64decode(stored["tail"])
        if (known := self.cached.get(_name_of(stored))) and known.hashed:
            return b"".join([head, known.hashed.middle, tail]), known
        chain, spans = _place_of(stored)
        offsets, pieces = self.chains[chain]
        parts, used = [head], set[int]()
        for span in spans:
            held = pieces_in(span, offsets)
            used.update(offsets[held])
            for at, piece in zip(offsets[held], pieces[held], strict=True):
                parts.append(piece[max(span.start - at, 0) : span.end - at])
        data = b"".join([*parts, tail])
        middle = memoryview(data)[HEAD_BYTES:-TAIL_BYTES]
        state = hashlib.sha256(middle)
        if state.hexdigest() != stored["sha256"]:
            prefix = self.keys.pieces(chain)
            raise MissingPieces(
                f"the items below {prefix} were changed or deleted; delete the thread"
            )
        last_offset = stored.get("last", max(used))
        end = ChainEnd(chain, stored["length"], last_offset, spans, stored["sha256"])
        return data, Chained(end, Hashed(middle, state, sorted(used)))


def read_pieces(
    keys: ThreadKeys, wanted: Iterable[Bytes], known: Iterable[Chained] = ()
) -> Plan[Pieces]:
    """Reads the pieces of the values' spans, each of them once, except for the `known` values."""
    cached = {(one.end.chain, one.end.length, one.end.sha256): one for one in known if one.hashed}
    needed = []
    lengths: dict[str, int] = {}
    for stored in wanted:
        if "base64" not in stored and _name_of(stored) not in cached:
            chain, spans = _place_of(stored)
            needed += [(chain, span.piece, span.end) for span in spans]
            lengths[chain] = max(stored["length"], lengths.get(chain, 0))
    merged: list[tuple[str, int, int]] = []
    for chain, start, end in sorted(needed):
        if merged and merged[-1][0] == chain and start <= merged[-1][2]:
            merged[-1] = chain, merged[-1][1], max(end, merged[-1][2])
        else:
            merged.append((chain, start, end))

    def range_of(chain: str, start: int, end: int) -> Range:
        after = keys.piece(chain, start - 1) if start > 0 else None
        size = min(end + PIECE_BYTES, lengths[chain]) - start  # The last piece may go on.
        most_bytes = 2 * size + MOST_ROWS * 1024  # Allow 1 KiB of metadata for each row of a page.
        return Range(keys.pieces(chain), after, keys.piece(chain, end), most_bytes=most_bytes)

    found = yield from read_ranges([range_of(*each) for each in merged])
    pieces = Pieces(keys, {chain: ([], []) for chain in lengths}, cached)
    for (chain, _, _), rows in zip(merged, found, strict=True):
        offsets, values = pieces.chains[chain]
        offsets += [int(last_segment_of(row.key)) for row in rows]
        values += [row.value for row in rows]
    return pieces
