"""Reads pages of events.

A request costs the client far more than a short page does, and a burst of tasks begins with a
burst of such reads. So when an event loop has several in flight, further ones share a transaction
of GETs.
"""

import asyncio
import copy
import math
from dataclasses import dataclass
from typing import Any
from weakref import WeakKeyDictionary

from . import _checks as check
from ._async.call import call as acall
from ._background.thread import spawn
from ._cluster import Cluster, Scope
from ._errors import HoldfastError, Unavailable
from ._operation import Operation, Options, given, transaction_of
from ._sync.call import call
from ._time import UPGRADE_CHECK_MS, now

MOST_UNSHARED = 4
BATCH_READS = 32

Results = list[Any] | Unavailable  # Empty if the reads must be sent alone.


@dataclass(frozen=True)
class _Batch:
    reads: list[Operation]
    results: asyncio.Task[Results]


class Histories:
    """A thread waits for its own request, so blocking calls share none."""

    @staticmethod
    def read(scope: Scope, operation: Operation, options: Options) -> Any:
        return call(scope, operation, options).body


class AsyncHistories:
    """One for each client and event loop."""

    def __init__(self) -> None:
        self._open: _Batch | None = None
        self._in_flight = 0
        self._batches_from = -math.inf

    @classmethod
    async def read(cls, scope: Scope, operation: Operation, options: Options) -> Any:
        """The body of the response."""
        self = _readers.setdefault(await scope.cluster.async_pools.get(), cls())
        self._in_flight += 1
        try:
            if self._in_flight > MOST_UNSHARED and self._may_share(scope.cluster, options):
                match await self._join(scope.cluster, operation):
                    case {"status": 200, "body": body}:
                        return body
            # This also finds the error of a read that has failed in a transaction.
            return (await acall(scope, operation, options)).body
        finally:
            self._in_flight -= 1

    def _may_share(self, cluster: Cluster, options: Options) -> bool:
        """A token function or a hook may depend on the caller."""
        if cluster.has_token_function or cluster.around_request is not None:
            return False
        has_options = any(given(options, name) is not None for name in check.READ)
        return not has_options and now() >= self._batches_from

    async def _join(self, cluster: Cluster, operation: Operation) -> Any:
        if self._open is None or len(self._open.reads) == BATCH_READS:
            reads: list[Operation] = []
            self._open = _Batch(reads, spawn(self._send(cluster, reads)))
        batch, index = self._open, len(self._open.reads)
        batch.reads.append(operation)
        try:
            results = await asyncio.shield(batch.results)
        finally:
            if self._open is batch and batch.results.done():  # It was cancelled before it began.
                self._open = None
        if isinstance(results, Unavailable):
            raise copy.copy(results)
        return results[index] if results else None

    async def _send(self, cluster: Cluster, reads: list[Operation]) -> Results:
        """The loop starts this after the tasks that are ready now."""
        if self._open is not None and self._open.reads is reads:
            self._open = None
        if len(reads) == 1:
            return []
        try:
            body = (await acall(Scope(cluster), transaction_of(reads), {})).body
        except Unavailable as error:
            return error
        except HoldfastError:  # Each read gets its own error, or succeeds alone.
            body = None
        match body:
            case {"results": list(results)} if len(results) == len(reads):
                return results
        # The pages are too large together, one is refused, or a proxy does not allow the request.
        self._batches_from = now() + UPGRADE_CHECK_MS
        return []


_readers: WeakKeyDictionary[object, AsyncHistories] = WeakKeyDictionary()
