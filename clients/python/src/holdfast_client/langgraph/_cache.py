"""A saver's caches. LangGraph uses them from several threads."""

from ._pieces import ChainEnd, Hashed
from ._recent import Recent

MOST_HASHED_BYTES = 16 << 20


class Cache:
    def __init__(self, size: int) -> None:
        # Maps a channel's key prefix to where its last value ends in its chain of pieces.
        self.ends = Recent[ChainEnd](size)
        # Maps a digest to a recent value and its SHA-256 state. If bytes are later appended to that
        # value, only the new bytes need to be hashed.
        self.hashed = Recent[Hashed](MOST_HASHED_BYTES, lambda hashed: len(hashed.middle))
        # Maps the key of a LangGraph thread's entry to its user id, or to "" if it has no user.
        self.users = Recent[str](size)

    def note_read(self, values: str, end: ChainEnd) -> None:
        """Caches `end`, unless a later end of the same chain is already cached.

        A new value can extend a chain of pieces only at its last end.
        """
        with self.ends.lock:
            known = self.ends.get(values)
            is_ahead = known is not None and known.chain == end.chain and known.length > end.length
            self.ends.set(values, known if is_ahead else end)
