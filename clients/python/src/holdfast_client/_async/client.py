from collections.abc import AsyncGenerator
from contextlib import AbstractAsyncContextManager
from typing import Unpack

from .. import _builders as build
from .. import _checks as check
from .. import _options as opt
from .._cluster import Scope
from .._collector import Lock
from .._frames import CHANGE_FRAMES
from .._operation import with_query
from .._rows import ChangeFrame, Reply
from .agents import AsyncAgents
from .call import call
from .items import AsyncItems
from .lock import hold
from .schedules import AsyncSchedules
from .sessions import AsyncSessions
from .streams import follow
from .tasks import AsyncTasks
from .transaction import AsyncTransaction

FILTERS = {
    "prefix": check.text,
    "agent_id": check.label,
    "user_id": check.label,
    "after": check.integer(),
}


class AsyncClient:
    """The client methods that do network I/O."""

    _scope: Scope

    @property
    def sessions(self) -> AsyncSessions:
        return AsyncSessions(self._scope)

    @property
    def items(self) -> AsyncItems:
        return AsyncItems(self._scope)

    @property
    def tasks(self) -> AsyncTasks:
        return AsyncTasks(self._scope)

    @property
    def agents(self) -> AsyncAgents:
        return AsyncAgents(self._scope)

    @property
    def schedules(self) -> AsyncSchedules:
        return AsyncSchedules(self._scope)

    def transaction(self, **options: Unpack[opt.TransactionOptions]) -> AsyncTransaction:
        """Collects operations in a `with` block, and executes them atomically at its end."""
        return AsyncTransaction(self._scope, options)

    def lock(
        self, key: str, *, ttl_ms: float, wait_ms: float = 30_000
    ) -> AbstractAsyncContextManager[Lock]:
        """Returns a context manager that holds the lock on item `key`.

        Entering it raises PreconditionFailed if the lock is not free within `wait_ms`.
        """
        return hold(self._scope, key, ttl_ms, wait_ms)

    def changes(self, **filters: Unpack[opt.ChangeFilters]) -> AsyncGenerator[ChangeFrame]:
        """Yields the namespace's change feed, until the caller stops iterating."""
        check.filters(filters, FILTERS)
        return follow(self._scope.cluster, with_query("changes", filters), CHANGE_FRAMES)

    async def request(self, method: str, path: str, **options: Unpack[opt.RequestOptions]) -> Reply:
        """Sends an arbitrary request. A path without a leading / is relative to the namespace."""
        cluster = self._scope.cluster
        operation = build.request(method, path, options, cluster.base, self._scope.fence)
        return await call(Scope(cluster), operation, options)
