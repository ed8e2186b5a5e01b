"""What a saver remembers between calls. LangGraph calls it from several threads."""

from ._pieces import ChainEnd, Hashed
from ._recent import Recent

MOST_HASHED_BYTES = 16 << 20


class Cache:
    def __init__(self, size: int) -> None:
        # By the prefix of a channel's values.
        self.ends = Recent[ChainEnd](size)
        # By digest: the last values of the most active channels.
        self.hashed = Recent[Hashed](MOST_HASHED_BYTES, lambda hashed: len(hashed.middle))
        # By a thread's entry. The empty string means that the thread has no user.
        self.users = Recent[str](size)

    def note_read(self, values: str, end: ChainEnd) -> None:
        """A run may be ahead of a read, and only the end of a chain can be continued."""
        with self.ends.lock:
            known = self.ends.get(values)
            is_ahead = known is not None and known.chain == end.chain and known.length > end.length
            self.ends.set(values, known if is_ahead else end)
