"""Splits large values into pieces, one item each. A value's sequence of pieces is its chain.

If a channel's new value only appends to the previous one, it reuses that chain and adds pieces.
"""

import hashlib
from base64 import b64decode, b64encode
from collections.abc import Iterable
from dataclasses import dataclass

from .. import HoldfastError, new_id
from ._layout import Bytes, ThreadKeys, last_segment_of
from ._plans import Plan, Write
from ._recent import Recent
from ._requests import MOST_ROWS, Range, Row, read_ranges

PIECE_BYTES = 512 * 1024
# The first and last bytes are stored apart from the chain, because they change when a list grows:
# its length in MessagePack, and its closing bracket in JSON.
HEAD_BYTES = 5
TAIL_BYTES = 1

# The largest sizes that are stored inline: for a channel's value, and for data that never grows.
SMALL_VALUE = 1024
SMALL_RECORD = 64 * 1024


@dataclass(frozen=True)
class ChainEnd:
    """The position in a chain of pieces at which a value ends, with the value's digest."""

    chain: str
    length: int
    sha256: str
    last_offset: int  # The offset of the value's last piece.


@dataclass(frozen=True)
class Hashed:
    """A value without its head and tail bytes, and the SHA-256 state after hashing it."""

    middle: memoryview
    state: "hashlib._Hash"


class MissingPieces(HoldfastError):
    """The pieces of a value do not match its digest."""


def _base64(data: bytes) -> str:
    return b64encode(data).decode()


def _digest_of(data: bytes | memoryview) -> str:
    return hashlib.sha256(data).hexdigest()


def _hash_start(data: bytes, before: ChainEnd, hashed: Recent[Hashed] | None) -> "hashlib._Hash":
    """Returns the SHA-256 state of the `before.length` bytes after the head, cached if possible."""
    if hashed is not None and (last := hashed.get(before.sha256)):
        hashed.set(before.sha256, None)
        if data.startswith(last.middle, HEAD_BYTES, -TAIL_BYTES):
            return last.state.copy()
    return hashlib.sha256(memoryview(data)[HEAD_BYTES:-TAIL_BYTES][: before.length])


def cut(
    keys: ThreadKeys,
    data: bytes,
    small: int,
    writes: list[Write],
    before: ChainEnd | None = None,
    hashed: Recent[Hashed] | None = None,
) -> tuple[Bytes, ChainEnd | None]:
    """Splits `data` into pieces, and appends the writes that store them to `writes`.

    Returns the stored reference and its ChainEnd. Up to `small` bytes are stored inline instead,
    with no ChainEnd. `before` is the end of an existing chain of pieces. If `data` extends that
    chain's value, only the new bytes are written, and the writes fail if the chain has changed.
    """
    if len(data) <= small:
        return {"base64": _base64(data)}, None
    middle = memoryview(data)[HEAD_BYTES:-TAIL_BYTES]
    known = 0 if before is None else before.length
    digest = hashlib.sha256() if before is None else _hash_start(data, before, hashed)
    if before is not None and before.sha256 == digest.hexdigest():
        chain, start, last_offset = before.chain, before.length, before.last_offset
        writes.append(Write(keys.piece(chain, last_offset)))
    else:
        chain, start, last_offset = new_id(), 0, 0
    for offset in range(start, len(middle), PIECE_BYTES):
        piece = bytes(middle[offset : offset + PIECE_BYTES])
        writes.append(Write(keys.piece(chain, offset), piece, must_be_new=True))
        last_offset = offset
    digest.update(middle[known:])
    end = ChainEnd(chain, len(middle), digest.hexdigest(), last_offset)
    if hashed is not None:
        hashed.set(end.sha256, Hashed(middle, digest))
    head, tail = _base64(data[:HEAD_BYTES]), _base64(data[-TAIL_BYTES:])
    return Bytes(head=head, tail=tail, chain=chain, length=end.length, sha256=end.sha256), end


@dataclass(frozen=True)
class Pieces:
    """The pieces that were read from one LangGraph thread, by chain id."""

    keys: ThreadKeys
    chains: dict[str, list[Row[bytes]]]

    def join(self, stored: Bytes) -> tuple[bytes, ChainEnd | None]:
        """Reassembles a value. Raises `MissingPieces` if its digest does not match."""
        if "chain" not in stored:
            return b64decode(stored["base64"]), None
        chain, length, digest = stored["chain"], stored["length"], stored["sha256"]
        limit = self.keys.piece(chain, length)
        rows = [row for row in self.chains[chain] if row.key < limit]
        middle = [row.value for row in rows]
        data = b"".join([b64decode(stored["head"]), *middle, b64decode(stored["tail"])])
        if _digest_of(memoryview(data)[HEAD_BYTES:-TAIL_BYTES]) != digest:
            prefix = self.keys.pieces(chain)
            raise MissingPieces(
                f"the items below {prefix} were changed or deleted; delete the thread"
            )
        return data, ChainEnd(chain, length, digest, int(last_segment_of(rows[-1].key)))


def read_pieces(keys: ThreadKeys, wanted: Iterable[Bytes]) -> Plan[Pieces]:
    """Reads each chain once, as far as the longest of its values needs."""
    lengths: dict[str, int] = {}
    for stored in wanted:
        if "chain" in stored:
            lengths[stored["chain"]] = max(stored["length"], lengths.get(stored["chain"], 0))
    overhead = MOST_ROWS * 1024  # Allow 1 KiB of metadata for each row of a page.
    ranges = [
        Range(
            keys.pieces(chain), before=keys.piece(chain, length), most_bytes=2 * length + overhead
        )
        for chain, length in lengths.items()
    ]
    return Pieces(keys, dict(zip(lengths, (yield from read_ranges(ranges)), strict=True)))
