"""An attempt or a stream, as seen by the witness of its endpoint (_background/witness.py)."""

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING

from ._time import now

if TYPE_CHECKING:
    from ._background.witness import Witness

LATE_MS = 200  # After this wait at an endpoint, the client asks another node about it.


class Abandoned(OSError):
    """Not a TimeoutError, because the transports continue some waits after a timeout."""


class Waiter(ABC):
    """Each I/O operation runs in a `with` block, which raises if the waiter is abandoned.

    The block also raises after an operation has succeeded, because a read that was woken looks
    like the end of a body without a length.
    """

    def __init__(self, witness: "Witness | None") -> None:
        self.late_at = now() + LATE_MS
        self.is_abandoned = False
        self._witness = witness
        if witness is not None:
            witness.add(self)

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        if error is None or isinstance(error, OSError):  # A cancellation takes precedence.
            self.check()

    def check(self) -> None:
        if self.is_abandoned:
            raise Abandoned("another node reports that this one is silent") from None

    __enter__ = check

    @abstractmethod
    def abandon(self) -> None:
        """Fails the current operation, and all later ones. Called in the background thread."""

    def close(self) -> None:
        if self._witness is not None:
            self._witness.remove(self)
