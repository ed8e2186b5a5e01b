"""Collects the operations of a transaction, and sends nothing."""

import functools
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from threading import Event
from threading import Lock as Mutex
from typing import Any, Unpack, cast
from weakref import WeakSet

from . import _builders as build
from . import _checks as check
from . import _options as opt
from ._errors import InvalidArgument
from ._operation import Operation, read

STEP: check.Shape = {"or_skip": check.boolean}
Add = Callable[[Operation], int]


@dataclass(frozen=True)
class Lock:
    key: str
    token: int
    """The fencing token: each later holder has a higher one."""
    lost: Event = field(default_factory=Event)
    """An event that is set if the lock may be lost.

    The event can be set late, so only `tx.check(lock)` proves that the lock is still held.
    """


class _Group:
    def __init__(self, add: Add, rejections: WeakSet[InvalidArgument]) -> None:
        self._add = add
        self._rejections = rejections


def _operation[Method: Callable[..., int]](method: Method) -> Method:
    """Decorates a method so that each InvalidArgument that it raises is recorded.

    A worker uses the record to recognize that a handler failed because of an invalid effect.
    """

    @functools.wraps(method)
    def recording(self: _Group, *values: Any, **named: Any) -> int:
        try:
            return method(self, *values, **named)
        except InvalidArgument as error:
            self._rejections.add(error)
            raise

    return cast(Method, recording)


class SessionOperations(_Group):
    @_operation
    def get(self, id: str | None) -> int:
        return self._add(read(build.path_of("sessions", id)))

    @_operation
    def put(self, id: str | None, **fields: Unpack[opt.SessionStep]) -> int:
        path = build.path_of("sessions", id)
        return self._add(build.write_session("PUT", path, fields, check.SESSION_CONDITIONS, STEP))

    @_operation
    def patch(self, id: str | None, **fields: Unpack[opt.SessionStep]) -> int:
        path = build.path_of("sessions", id)
        return self._add(build.write_session("PATCH", path, fields, check.SESSION_CONDITIONS, STEP))

    @_operation
    def delete(self, id: str | None, **options: Unpack[opt.SessionDeleteStep]) -> int:
        path = build.path_of("sessions", id)
        return self._add(build.plain("DELETE", path, options, check.SESSION_CONDITIONS, STEP))

    @_operation
    def append(
        self, id: str | None, events: Sequence[opt.NewEvent], **options: Unpack[opt.AppendStep]
    ) -> int:
        return self._add(build.append(id, events, options, STEP))

    @_operation
    def rewind(self, id: str | None, after_seq: int, **options: Unpack[opt.CutStep]) -> int:
        return self._add(build.cut(id, "after_seq", after_seq, options, STEP))

    @_operation
    def trim(self, id: str | None, before_seq: int, **options: Unpack[opt.CutStep]) -> int:
        return self._add(build.cut(id, "before_seq", before_seq, options, STEP))

    @_operation
    def check(self, id: str | None, **conditions: Unpack[opt.SessionConditions]) -> int:
        path = build.path_of("sessions", id)
        return self._add(build.plain("CHECK", path, conditions, check.SESSION_CONDITIONS))


class ItemOperations(_Group):
    @_operation
    def get(self, key: str) -> int:
        return self._add(read(build.item_path(key)))

    @_operation
    def put(self, key: str, value: Any, **options: Unpack[opt.ItemStep]) -> int:
        return self._add(build.write_item("PUT", key, value, options, STEP))

    @_operation
    def patch(self, key: str, patch: Any, **options: Unpack[opt.ItemStep]) -> int:
        return self._add(build.write_item("PATCH", key, patch, options, STEP))

    @_operation
    def delete(self, key: str, **options: Unpack[opt.ConditionsStep]) -> int:
        return self._add(
            build.plain("DELETE", build.item_path(key), options, check.CONDITIONS, STEP)
        )

    @_operation
    def touch(self, key: str, **options: Unpack[opt.ExpiryStep]) -> int:
        return self._add(build.touch_item(key, options, STEP))

    @_operation
    def add(self, key: str, amount: int, **options: Unpack[opt.ItemStep]) -> int:
        return self._add(build.add_to_item(key, amount, options, STEP))

    @_operation
    def check(self, key: str, **conditions: Unpack[opt.Conditions]) -> int:
        return self._add(build.plain("CHECK", build.item_path(key), conditions, check.CONDITIONS))


class TaskOperations(_Group):
    @_operation
    def create(self, agent_id: str, **fields: Unpack[opt.TaskStep]) -> int:
        return self._add(build.create_task(agent_id, fields, STEP))

    @_operation
    def create_many(self, tasks: Sequence[opt.NewTask], **options: Unpack[opt.Skippable]) -> int:
        return self._add(build.create_tasks(tasks, options, STEP))

    @_operation
    def cancel(self, id: str, **options: Unpack[opt.ConditionsStep]) -> int:
        path = f"{build.path_of('tasks', id)}/cancel"
        return self._add(build.plain("POST", path, options, check.CONDITIONS, STEP))

    @_operation
    def signal(
        self, id: str, name: str, value: Any = None, **options: Unpack[opt.Skippable]
    ) -> int:
        return self._add(build.signal(id, name, value, options, STEP))


class Operations:
    """Collects a transaction's operations. Each method returns its operation's result index.

    With `or_skip=True`, an operation whose conditions do not hold is skipped.
    """

    def __init__(self) -> None:
        self._steps: list[Operation | None] = []
        self._mutex = Mutex()  # A handler may add its effects from several threads.
        self._is_sealed = False
        self._before_change: Callable[[], None] | None = None
        self._rejections: WeakSet[InvalidArgument] = WeakSet()
        self.sessions = SessionOperations(self._add, self._rejections)
        self.items = ItemOperations(self._add, self._rejections)
        self.tasks = TaskOperations(self._add, self._rejections)

    def check(self, lock: Lock) -> int:
        """Fails the transaction with PreconditionFailed unless the lock is still held."""
        check.rule(lambda value: isinstance(value, Lock), "what hf.lock() gives")(lock, "lock")
        return self.items.check(lock.key, if_match=lock.token)

    def _has_raised(self, error: BaseException) -> bool:
        """True if `error` is, or contains, an InvalidArgument raised by this object's methods."""
        if isinstance(error, BaseExceptionGroup):
            return any(map(self._has_raised, error.exceptions))
        return isinstance(error, InvalidArgument) and error in self._rejections

    def _require_open(self) -> None:
        if self._is_sealed:
            raise InvalidArgument("the transaction", "was already sent")

    def _add(self, operation: Operation) -> int:
        if self._before_change is not None:
            self._before_change()
        with self._mutex:
            self._require_open()
            self._steps.append(operation)
            return len(self._steps) - 1

    def _discard(self, index: int) -> None:
        if self._before_change is not None:
            self._before_change()
        with self._mutex:
            self._require_open()
            check.integer(0, len(self._steps) - 1)(index, "index")
            self._steps[index] = None

    def _discard_all(self) -> bool:
        """Discards all operations. Returns True if there were any."""
        with self._mutex:
            had_some = any(self._steps)
            self._steps = [None] * len(self._steps)
            return had_some

    def _seal(self) -> list[Operation]:
        with self._mutex:
            self._is_sealed = True
            return [step for step in self._steps if step is not None]
