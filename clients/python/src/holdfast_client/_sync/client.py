# Generated from ../_async by scripts/make_sync.py. Do not edit.
from collections.abc import Generator
from contextlib import AbstractContextManager
from typing import Unpack

from .. import _builders as build
from .. import _checks as check
from .. import _options as opt
from .._cluster import Scope
from .._collector import Lock
from .._frames import CHANGE_FRAMES
from .._operation import with_query
from .._rows import ChangeFrame, Reply
from .agents import Agents
from .call import call
from .items import Items
from .lock import hold
from .schedules import Schedules
from .sessions import Sessions
from .streams import follow
from .tasks import Tasks
from .transaction import Transaction

FILTERS = {
    "prefix": check.text,
    "agent_id": check.label,
    "user_id": check.label,
    "after": check.integer(),
}


class Client:
    """The client methods that do network I/O."""

    _scope: Scope

    @property
    def sessions(self) -> Sessions:
        return Sessions(self._scope)

    @property
    def items(self) -> Items:
        return Items(self._scope)

    @property
    def tasks(self) -> Tasks:
        return Tasks(self._scope)

    @property
    def agents(self) -> Agents:
        return Agents(self._scope)

    @property
    def schedules(self) -> Schedules:
        return Schedules(self._scope)

    def transaction(self, **options: Unpack[opt.TransactionOptions]) -> Transaction:
        """Collects operations in a `with` block, and executes them atomically at its end."""
        return Transaction(self._scope, options)

    def lock(
        self, key: str, *, ttl_ms: float, wait_ms: float = 30_000
    ) -> AbstractContextManager[Lock]:
        """Returns a context manager that holds the lock on item `key`.

        Entering it raises PreconditionFailed if the lock is not free within `wait_ms`.
        """
        return hold(self._scope, key, ttl_ms, wait_ms)

    def changes(self, **filters: Unpack[opt.ChangeFilters]) -> Generator[ChangeFrame]:
        """Yields the namespace's change feed, until the caller stops iterating."""
        check.filters(filters, FILTERS)
        return follow(self._scope.cluster, with_query("changes", filters), CHANGE_FRAMES)

    def request(self, method: str, path: str, **options: Unpack[opt.RequestOptions]) -> Reply:
        """Sends an arbitrary request. A path without a leading / is relative to the namespace."""
        cluster = self._scope.cluster
        operation = build.request(method, path, options, cluster.base, self._scope.fence)
        return call(Scope(cluster), operation, options)
