"""Orders the addresses of a host name by their last failure.

A frozen node still accepts connections, so a successful connection does not show that an address
works.
"""

from collections.abc import Iterable
from typing import Any

Address = tuple[Any, ...]
"""A socket address: the IP address and the port, and for IPv6 also the flow and the scope."""

# A name's addresses can change, so only this many failures are remembered.
MOST_FAILED = 256


class FailedAddresses:
    """Threads share this without a lock; at worst, a failure is forgotten."""

    def __init__(self) -> None:
        self._failed: list[Address] = []  # The latest failure is last.

    def add(self, address: Address) -> None:
        others = (each for each in self._failed if each != address)
        self._failed = [*others, address][-MOST_FAILED:]

    def order(self, rows: Iterable[tuple[Any, ...]]) -> list[Address]:
        """Returns the addresses in the result of getaddrinfo(), in the order in which to try them.

        Those that never failed come first, in the resolver's order.
        """
        ranks = {address: rank for rank, address in enumerate(self._failed)}
        addresses = dict.fromkeys(row[-1] for row in rows)
        return sorted(addresses, key=lambda address: ranks.get(address, -1))
