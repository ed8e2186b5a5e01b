"""Commits the effects and outcomes of a worker's tasks, batching several tasks per transaction.

If a shared transaction fails, its tasks are sent again. That is safe even if it was executed: each
task's effects are sent with its outcome, which the cluster accepts only once.
"""

import asyncio
import math
from collections import deque
from dataclasses import dataclass, field, replace

from .._async.call import call
from .._cluster import Scope
from .._errors import HoldfastError
from .._operation import Operation, transaction_of
from . import thread

FOREVER = {"deadline_ms": math.inf}
SHARED_OPERATIONS = 256
SHARED_BYTES = 256 << 10  # Small enough that a transaction's new tasks fit in one log entry.
# The maximum number of shared transactions in flight. Further commits wait in a queue.
MOST_GROUPS = 4
MOST_ALONE = 32


def resolve(is_stored: asyncio.Future[bool], value: bool) -> None:
    if not is_stored.done():  # Closing the worker may have cancelled the future.
        is_stored.set_result(value)


def _resource_of(operation: Operation) -> str:
    path = operation.path.partition("?")[0]
    return path if path.startswith("items/") else "/".join(path.split("/")[:2])


def _is_exclusive(operation: Operation) -> bool:
    """True if the operation must not share its resource with another task in one transaction.

    All writes of a transaction get the same revision. That is harmless only for unconditional
    appends, additions, touches and new tasks.
    """
    is_plain_post = operation.method == "POST" and not operation.headers
    return not is_plain_post or operation.path.startswith("tasks/")


@dataclass(slots=True)
class _Commit:
    operations: list[Operation]
    size: int
    is_stored: asyncio.Future[bool] = field(default_factory=asyncio.Future)
    """Resolves to False if the commit must be resent in its own request."""
    was_regrouped: bool = False


class _Group:
    def __init__(self) -> None:
        self.commits: list[_Commit] = []
        self.operations: list[Operation] = []
        self._size = 0
        self._touched: set[str] = set()
        self._exclusive: set[str] = set()

    def has_room(self, commit: _Commit) -> bool:
        count = len(self.operations) + len(commit.operations)
        return count <= SHARED_OPERATIONS and self._size + commit.size <= SHARED_BYTES

    def add(self, commit: _Commit) -> bool:
        """Adds the commit. Returns False if its resources conflict: see _is_exclusive()."""
        touched = set(map(_resource_of, commit.operations))
        exclusive = set(map(_resource_of, filter(_is_exclusive, commit.operations)))
        if touched & self._exclusive or exclusive & self._touched:
            return False
        self._touched |= touched
        self._exclusive |= exclusive
        self._size += commit.size
        self.commits.append(commit)
        self.operations += commit.operations
        return True

    def culprit_of(self, error: HoldfastError) -> _Commit | None:
        index: int = error.problem.get("op", -1)
        if error.may_be_executed or index not in range(len(self.operations)):
            return None
        return [commit for commit in self.commits for _ in commit.operations][index]


class Commits:
    """Batches a worker's commits. All methods must be called in the background thread."""

    def __init__(self, scope: Scope) -> None:
        self._scope = scope
        self._queue: deque[_Commit] = deque()
        self._senders: set[asyncio.Task[None]] = set()
        self._turns = asyncio.Semaphore(MOST_ALONE)

    async def send(self, operations: list[Operation]) -> None:
        """Commits one task's operations, if possible in a transaction shared with other tasks.

        Raises only the error of a request that contained no other task's operations.
        """
        size = sum(len(each.path) + len(each.body or b"") for each in operations)
        if len(operations) <= SHARED_OPERATIONS and size <= SHARED_BYTES:
            self._queue.append(commit := _Commit(operations, size))
            self._senders = {each for each in self._senders if not each.done()}
            if len(self._senders) < MOST_GROUPS:
                self._senders.add(thread.spawn(self._send_queued()))
            if await commit.is_stored:
                return
        await self.send_alone(operations)

    async def send_alone(self, operations: list[Operation]) -> None:
        async with self._turns:
            await self._call(operations)

    def close(self) -> None:
        for sender in self._senders:
            sender.cancel()

    async def _call(self, operations: list[Operation]) -> None:
        request = operations[0] if len(operations) == 1 else transaction_of(operations)
        await call(self._scope, replace(request, is_urgent=True), FOREVER)

    async def _send_queued(self) -> None:
        while self._queue:
            group = _Group()
            while self._queue and group.has_room(self._queue[0]):
                if not group.add(commit := self._queue.popleft()):
                    resolve(commit.is_stored, False)
            try:
                await self._call(group.operations)
            except Exception as error:
                self._note_failure(group, error)
            else:
                for commit in group.commits:
                    resolve(commit.is_stored, True)

    def _note_failure(self, group: _Group, error: Exception) -> None:
        """Handles the failure of a shared transaction.

        If the group has only one commit, that commit fails with `error`. Otherwise, each commit is
        resent, either in a new group or in its own request.
        """
        if len(group.commits) == 1:
            group.commits[0].is_stored.set_exception(error)
            return
        culprit = group.culprit_of(error) if isinstance(error, HoldfastError) else None
        for commit in group.commits:
            # Regroup a commit only once, or many rejected commits would take quadratic time.
            if culprit is None or commit is culprit or commit.was_regrouped:
                resolve(commit.is_stored, False)
            else:
                commit.was_regrouped = True
                self._queue.append(commit)
