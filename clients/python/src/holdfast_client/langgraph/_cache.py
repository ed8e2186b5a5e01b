"""A saver's caches. LangGraph uses them from several threads."""

from ._pieces import ChainEnd, Hashed
from ._recent import Recent

MOST_HASHED_BYTES = 16 << 20


class Cache:
    def __init__(self, size: int) -> None:
        # Where each channel's last value ends in its chain, by the key prefix of its values.
        self.ends = Recent[ChainEnd](size)
        # By digest: the last values of the most active channels.
        self.hashed = Recent[Hashed](MOST_HASHED_BYTES, lambda hashed: len(hashed.middle))
        # User ids, by the key of the thread's entry. An empty string means that it has no user.
        self.users = Recent[str](size)

    def note_read(self, values: str, end: ChainEnd) -> None:
        """Caches `end`, unless the chain has grown past it: only its end can be extended."""
        with self.ends.lock:
            known = self.ends.get(values)
            is_ahead = known is not None and known.chain == end.chain and known.length > end.length
            self.ends.set(values, known if is_ahead else end)
