"""Renews a lock while it is held."""

from dataclasses import replace

from .. import _builders as build
from .._async.call import call
from .._cluster import Scope
from .._collector import Lock
from .._errors import HoldfastError, logger
from .._io_async import sleep_until, until
from .._operation import Operation
from .._patience import Affinity
from .._time import Backoff, now

# What a renewal's first attempt leaves for two more: the second waits 4 s for a frozen node, and
# the third gets 1 s.
RETRIES_MS = 5000


def renewal_of(lock: Lock, ttl_ms: float, affinity: Affinity) -> Operation:
    touch = build.touch_item(lock.key, {"ttl_ms": ttl_ms, "if_match": lock.token}, {})
    # If the cluster has just become slow, an early retry would queue again from the end, and could
    # cost the lock.
    patience_ms = min(ttl_ms / 3, 2 * ttl_ms / 3 - RETRIES_MS)
    return replace(touch, queue="locks", affinity=affinity, first_patience_ms=patience_ms)


async def _renew(scope: Scope, operation: Operation) -> float | None:
    """Renews the lock. Returns the successful call's start time, or None if the lock is gone."""
    backoff = Backoff()
    while True:
        began = now()
        try:
            await call(scope, operation, {})
            return began
        except HoldfastError as error:
            if error.status in (404, 412):
                return None
            logger.warning("a lock was not renewed: %s", error)
        await sleep_until(now() + backoff.next())


async def keep(
    scope: Scope, lock: Lock, ttl_ms: float, affinity: Affinity, since: float | None
) -> None:
    """Renews the lock until cancelled. Sets `lock.lost` if it is gone or may have expired."""
    while since is not None:
        try:
            async with until(since + ttl_ms):
                await sleep_until(since + ttl_ms / 3)
                since = await _renew(scope, renewal_of(lock, ttl_ms, affinity))
        except TimeoutError:
            since = None
    logger.warning("the lock %r is lost", lock.key)
    lock.lost.set()
