"""Limits the concurrent requests of one LangGraph thread, or of one store.

A graph step with thousands of nodes would otherwise start thousands of requests, which would miss
their deadlines while they wait for a connection.
"""

import asyncio
import threading
from weakref import WeakValueDictionary

MOST_REQUESTS = 16


class Limiter:
    """Provides one semaphore per id. Unused semaphores are freed, except for `_last`."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._blocking = WeakValueDictionary[str, threading.Semaphore]()
        self._awaited = WeakValueDictionary[tuple[object, str], asyncio.Semaphore]()

    def slot(self, thread_id: str) -> threading.Semaphore:
        with self._lock:
            if (slot := self._blocking.get(thread_id)) is None:
                slot = self._blocking[thread_id] = threading.Semaphore(MOST_REQUESTS)
            self._last = slot  # A strong reference, so the next call can reuse the semaphore.
            return slot

    def aslot(self, thread_id: str) -> asyncio.Semaphore:
        key = asyncio.get_running_loop(), thread_id
        with self._lock:
            return self._awaited.setdefault(key, asyncio.Semaphore(MOST_REQUESTS))
