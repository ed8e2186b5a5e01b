"""A bounded cache that threads can share."""

import threading
from collections import OrderedDict
from collections.abc import Callable


class Recent[T]:
    """A bounded map that evicts the least recently set entries."""

    def __init__(self, most: int, size_of: Callable[[T], int] = lambda _: 1) -> None:
        self._most = most
        self._size_of = size_of
        self._size = 0
        self._entries: OrderedDict[str, T] = OrderedDict()
        self.lock = threading.RLock()

    def get(self, key: str) -> T | None:
        with self.lock:
            return self._entries.get(key)

    def set(self, key: str, value: T | None) -> None:
        """Sets the entry. None removes it, as does a value that exceeds the map's capacity."""
        with self.lock:
            if key in self._entries:
                self._size -= self._size_of(self._entries.pop(key))
            if value is not None and (size := self._size_of(value)) <= self._most:
                self._entries[key] = value
                self._size += size
            while self._size > self._most:
                self._size -= self._size_of(self._entries.popitem(last=False)[1])
