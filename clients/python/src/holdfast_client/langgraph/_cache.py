"""What a saver remembers between calls. LangGraph calls it from several threads."""

import threading
from collections import OrderedDict
from typing import Generic, TypeVar

from ._pieces import ChainEnd

T = TypeVar("T")


class Recent(Generic[T]):
    """A map that forgets the entries that were not set for the longest time."""

    def __init__(self, most: int) -> None:
        self._most = most
        self._entries: OrderedDict[str, T] = OrderedDict()
        self.lock = threading.RLock()

    def get(self, key: str) -> T | None:
        with self.lock:
            return self._entries.get(key)

    def set(self, key: str, value: T | None) -> None:
        """None removes the entry."""
        with self.lock:
            self._entries.pop(key, None)
            if value is not None:
                self._entries[key] = value
            if len(self._entries) > self._most:
                self._entries.popitem(last=False)


class Cache:
    def __init__(self, size: int) -> None:
        # By the prefix of a channel's values.
        self.ends = Recent[ChainEnd](size)
        # By a thread's entry. The empty string means that the thread has no user.
        self.users = Recent[str](size)

    def note_read(self, values: str, end: ChainEnd) -> None:
        """A run may be ahead of a read, and only the end of a chain can be continued."""
        with self.ends.lock:
            known = self.ends.get(values)
            is_ahead = known is not None and known.chain == end.chain and known.length > end.length
            self.ends.set(values, known if is_ahead else end)
