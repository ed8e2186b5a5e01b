"""Reads pages of session events, and batches concurrent reads.

Each request has a high fixed cost in the client, and many tasks that start together all read their
sessions at once. So if an event loop has more than MOST_UNSHARED reads in flight, further reads are
combined into transactions of GETs.
"""

import asyncio
import copy
import math
from functools import partial
from typing import Any
from weakref import WeakKeyDictionary

from . import _checks as check
from ._async.call import call as acall
from ._background.thread import spawn
from ._cluster import Cluster, Scope
from ._errors import HoldfastError, Unavailable
from ._operation import Operation, Options, given, transaction_of
from ._sync.call import call
from ._time import BATCHING_PAUSE_MS, now

MOST_UNSHARED = 4
BATCH_READS = 32
_SHARED_OPTION = "consistency", "linearizable"  # It satisfies the batch's other reads too.


class Batch(dict[asyncio.Future[Any], Operation]):
    """Maps each read's future to its operation. A future yields None if it must be sent alone."""

    consistency: str | None = None  # Linearizable if any read asks for that, or else the default.


class Histories:
    """The blocking version never batches reads, because each thread waits for its own request."""

    @staticmethod
    def read(scope: Scope, operation: Operation, options: Options) -> Any:
        return call(scope, operation, options).body


class AsyncHistories:
    """Batches reads of events. There is one instance for each client and event loop."""

    def __init__(self) -> None:
        self._open: Batch | None = None
        self._in_flight = 0
        self._batches_from = -math.inf

    @classmethod
    async def read(cls, scope: Scope, operation: Operation, options: Options) -> Any:
        """Reads one page, and returns the response body."""
        self = _readers.setdefault(await scope.cluster.async_pools.get(), cls())
        self._in_flight += 1
        try:
            if self._in_flight > MOST_UNSHARED and self._may_share(scope.cluster, options):
                match await self._join(scope.cluster, operation, options):
                    case {"status": 200, "body": body}:
                        return body
            # A read that failed in a batch is also resent here, to get its own error.
            return (await acall(scope, operation, options)).body
        finally:
            self._in_flight -= 1

    def _may_share(self, cluster: Cluster, options: Options) -> bool:
        """Whether a read may be batched with those of other callers.

        A token function or an `around_request` hook rules that out, as it must run for each caller.
        """
        if cluster.has_token_function or cluster.around_request is not None:
            return False
        has_options = any(
            given(options, name) is not None and (name, options[name]) != _SHARED_OPTION
            for name in check.READ
        )
        return not has_options and now() >= self._batches_from

    def _join(
        self, cluster: Cluster, operation: Operation, options: Options
    ) -> asyncio.Future[Any]:
        if self._open is None or len(self._open) == BATCH_READS:
            self._open = Batch()
            sending = spawn(self._send(cluster, self._open))
            sending.add_done_callback(partial(self._end, self._open))
        result = asyncio.get_running_loop().create_future()
        self._open[result] = operation
        self._open.consistency = given(options, "consistency", self._open.consistency)
        return result

    async def _send(self, cluster: Cluster, batch: Batch) -> None:
        """Sends the batch.

        This runs after the asyncio tasks that were already runnable, so their reads can join it.
        """
        if self._open is batch:
            self._open = None
        if len(batch) == 1:
            return
        options = {"consistency": batch.consistency}
        try:
            body = (await acall(Scope(cluster), transaction_of([*batch.values()]), options)).body
        except Unavailable:
            raise
        except HoldfastError:  # Each read is then resent by itself, and gets its own result.
            body = None
        match body:
            case {"results": list(results)} if len(results) == len(batch):
                # Resolve the futures now: _end() runs one loop iteration later, and in a busy loop
                # that would delay the start of each handler's answer.
                for future, result in zip(batch, results, strict=True):
                    if not future.done():
                        future.set_result(result)
            # Stop batching for a while: the pages are too large together, a read was rejected, or a
            # proxy blocks transactions.
            case _:
                self._batches_from = now() + BATCHING_PAUSE_MS

    def _end(self, batch: Batch, sending: asyncio.Task[None]) -> None:
        if self._open is batch:  # _send() was cancelled before it began.
            self._open = None
        error = None if sending.cancelled() else sending.exception()
        for future in (each for each in batch if not each.done()):
            if error is None:
                future.set_result(None)
            else:
                future.set_exception(copy.copy(error))


_readers: WeakKeyDictionary[object, AsyncHistories] = WeakKeyDictionary()
