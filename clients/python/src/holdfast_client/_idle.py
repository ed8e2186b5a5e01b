"""Keeps idle connections for reuse. Adding or taking one costs constant time."""

import math
import select
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import suppress

from ._http import MOST_CALLS
from ._settings import Endpoint
from ._time import now

# Idle connections expire after this time, before nodes and most load balancers would close them.
LONGEST_IDLE_MS = 25_000
# The maximum number of idle connections per endpoint. Locks and leases have a separate pool of the
# same size. The limit exceeds MOST_CALLS because long polls need connections too.
MOST_IDLE = 2 * MOST_CALLS


def is_stale(descriptor: int) -> bool:
    """True if an idle socket is unusable. If it is readable, the server is closing it."""
    if descriptor < 0:
        return True
    if not hasattr(select, "poll"):  # On Windows.
        return bool(select.select([descriptor], [], [], 0)[0])
    poll = select.poll()
    poll.register(descriptor, select.POLLIN)
    return bool(poll.poll(0))


class Idle[Connection]:
    """The idle connections to each endpoint. Those of locks and leases are kept separately.

    Threads share this without a lock, because a forked child or a signal handler could deadlock.
    """

    def __init__(self) -> None:
        self._queues: dict[tuple[Endpoint, bool], deque[tuple[float, Connection]]] = {}

    def add(self, endpoint: Endpoint, is_reserved: bool, connection: Connection) -> bool:
        """Keeps the connection for reuse. Returns False if the endpoint's pool is full."""
        queue = self._queues.setdefault((endpoint, is_reserved), deque())
        if has_room := len(queue) < MOST_IDLE:
            queue.append((now(), connection))
        return has_room

    def take(self, endpoint: Endpoint, is_reserved: bool) -> Connection | None:
        """Takes the most recently used connection, so that surplus connections expire."""
        try:
            return self._queues[endpoint, is_reserved].pop()[1]
        except LookupError:
            return None

    def expire(
        self, endpoint: Endpoint, is_reserved: bool, matches: Callable[[Connection], bool]
    ) -> None:
        """Makes the matching connections of one pool the next results of `take_expired()`."""
        queue = self._queues.get((endpoint, is_reserved), deque())
        for entry in queue.copy():
            if matches(entry[1]):
                with suppress(ValueError, IndexError):  # Another thread has taken it.
                    queue.remove(entry)
                    queue.appendleft((-math.inf, entry[1]))

    def take_expired(self) -> Iterator[Connection]:
        limit = now() - LONGEST_IDLE_MS
        for queue in list(self._queues.values()):
            try:
                while queue and queue[0][0] <= limit:
                    yield queue.popleft()[1]
            except IndexError:  # Another thread has emptied the queue.
                continue
