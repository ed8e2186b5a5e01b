"""Takes and releases a lock. The background thread renews it."""

import socket
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace

from .. import _builders as build
from .. import _checks as check
from .._background import thread
from .._background.renewal import keep, renewal_of
from .._cluster import Scope
from .._collector import Lock
from .._errors import (
    HoldfastError,
    OutcomeUnknown,
    PreconditionFailed,
    Unavailable,
    is_absence,
    logger,
)
from .._io_async import cleaning_up, sleep_until
from .._patience import Affinity
from .._time import Backoff, has_passed, now
from .call import call

RELEASE_MS = 5000


async def _take(
    scope: Scope, key: str, ttl_ms: float, affinity: Affinity, end: float
) -> tuple[Lock, float]:
    """Acquires the lock. Returns it, and the time from which its TTL must be counted."""
    options = {"ttl_ms": ttl_ms, "if_none_match": "*"}
    operation = build.write_item("PUT", key, socket.gethostname(), options, {})
    # With `affinity`, this request uses a connection that the lock's release can reuse. The request
    # does not use the "locks" queue, where it would delay renewals and releases.
    operation = replace(operation, affinity=affinity)
    backoff = Backoff()
    while True:
        try:
            since = now()
            # Count the TTL from the start of the call. The first attempt may have taken the lock,
            # even if only a retry gets the response.
            lock = Lock(key, (await call(scope, operation, {})).body["revision"])
            if now() - since > ttl_ms / 3:
                since = now()
                await call(scope, renewal_of(lock, ttl_ms, affinity), {})
            return lock, since
        except HoldfastError as error:
            may_pass = isinstance(error, PreconditionFailed | Unavailable | OutcomeUnknown)
            # A PUT gets 404 if the key belongs to a missing session.
            has_expired = is_absence(error) and error.method != "PUT"
            if has_passed(end) or not (may_pass or has_expired):
                raise
        await sleep_until(min(now() + backoff.next(), end))


async def _release(scope: Scope, lock: Lock, affinity: Affinity) -> None:
    path = build.item_path(lock.key)
    operation = build.plain("DELETE", path, {"if_match": lock.token}, check.CONDITIONS)
    operation = replace(operation, queue="locks", affinity=affinity)
    options = {"deadline_ms": min(RELEASE_MS, scope.cluster.deadline_ms)}
    try:
        # Omit the task's fence, so that a handler that has lost its task still releases the lock.
        await call(Scope(scope.cluster), operation, options)
    except HoldfastError as error:
        if error.status not in (404, 412):
            logger.warning("a lock stays until it expires: %s", error)


@asynccontextmanager
async def hold(scope: Scope, key: str, ttl_ms: float, wait_ms: float) -> AsyncIterator[Lock]:
    check.milliseconds(ttl_ms, "ttl_ms")
    check.rule(lambda value: value >= 1, "at least 1")(ttl_ms, "ttl_ms")
    check.limit_ms(wait_ms, "wait_ms")
    affinity = Affinity(ttl_ms / 2)
    lock, since = await _take(scope, key, ttl_ms, affinity, now() + wait_ms)
    renewals = thread.start(keep, scope.for_background(), lock, ttl_ms, affinity, since)
    try:
        yield lock
    finally:
        renewals.cancel()
        with cleaning_up():
            await _release(scope, lock, affinity)
