"""A saver's caches. LangGraph uses them from several threads."""

from ._pieces import Chained, ChainEnd, Hashed
from ._recent import Recent

MOST_HASHED_BYTES = 16 << 20


class Cache:
    def __init__(self, size: int) -> None:
        # Both map a channel's key prefix to a part of its last value. They change together.
        self._ends = Recent[ChainEnd](size)
        self._hashed = Recent[Hashed](MOST_HASHED_BYTES, lambda hashed: len(hashed.middle))
        # Maps the key prefix of a namespace's checkpoints to the parts of the last one seen.
        self.parts = Recent[list[str]](size)
        # Maps the key of a LangGraph thread's entry to its user id, or to "" if it has no user.
        self.users = Recent[str](size)

    def last_value(self, values: str) -> Chained | None:
        with self._ends.lock:
            end = self._ends.get(values)
            return None if end is None else Chained(end, self._hashed.get(values))

    def note_written(self, values: str, value: Chained | None) -> None:
        with self._ends.lock:
            self._ends.set(values, value.end if value else None)
            self._hashed.set(values, value.hashed if value else None)

    def note_read(self, values: str, value: Chained) -> None:
        """Caches `value`, unless one with a later end of the same chain is already cached.

        A new value can extend a chain of pieces only at its last end.
        """
        with self._ends.lock:
            known, end = self.last_value(values), value.end
            is_ahead = known and known.end.chain == end.chain and known.end.length > end.length
            self.note_written(values, known if is_ahead else value)
