"""Stores the finished rounds of tools of one agent run, so that a retry continues after them.

Each round is an item. It is not a step, because a step resets the task's attempts, so `max_turns`
would never end a task.
"""

import itertools
from collections.abc import Callable, Iterator, Sequence
from typing import Any
from weakref import WeakKeyDictionary

from .. import AsyncTask, Task
from .._background.run import Run

TTL_MS = 15 * 86_400_000  # A day longer than a failed task is kept.
# Deletions fill the task's effects up to this number. The rest of the transaction is left to the
# application.
MOST_EFFECTS = 100

_run_numbers: WeakKeyDictionary[Run, Iterator[int]] = WeakKeyDictionary()


def _identity_of(item: Any) -> tuple[str, str | None]:
    """Unlike the item's contents, this is the same in the model's input and in the session."""
    role = item.get("role")
    name = role if role == "user" else item.get("call_id") or item.get("id") or role
    return item.get("type", "message"), name


def _is_result(item: Any) -> bool:
    return str(item.get("type")).endswith("_output")


def last_index(items: Sequence[Any], is_wanted: Callable[[Any], bool]) -> int:
    return next((i for i in reversed(range(len(items))) if is_wanted(items[i])), -1)


class Rounds:
    def __init__(self, task: Task | AsyncTask, user_id: str | None) -> None:
        self.is_intact = True
        """False once the model's input lacks the last stored item, as after a handoff's filter."""
        self._task, self._user_id = task, user_id
        self._items = task.client.as_async().items
        number = next(_run_numbers.setdefault(task._run, itertools.count()))
        self._prefix = f"agent-rounds/{task.id}/{task.created_at.timestamp() * 1000:.0f}/{number}/"
        self._keys: list[str] = []
        # Finds the last item that needs no storing. None until the model's first input is known.
        self._is_last_known: Callable[[Any], bool] | None = None
        self._known_index: int | None = None  # That item's index in the model's previous input.

    async def load(self) -> list[Any]:
        """Returns the items that earlier attempts have stored."""
        rows = await self._items.list(
            prefix=self._prefix, values=True, limit=500, consistency="linearizable"
        ).to_list()
        self._keys = [row.key for row in rows]
        return [item for row in rows for item in row.value]

    def resume_after(self, last: Sequence[Any]) -> None:
        """Prepares for a resumed run, whose first model call already follows tools.

        `last` has the session's last item, if there is one.
        """
        known = [_identity_of(item) for item in last]
        self._is_last_known = lambda item: _identity_of(item) in known or item.get("role") == "user"

    async def store_input(self, items: Sequence[Any]) -> None:
        """Stores what the model's input has gained since its previous call."""
        if self._is_last_known is not None and self.is_intact:
            index = self._index_of_known(items, self._is_last_known)
            self.is_intact = index >= 0
            if self.is_intact:
                await self._put(items[index + 1 :])
        if items:
            identity = _identity_of(items[-1])
            self._is_last_known = lambda item: _identity_of(item) == identity
            self._known_index = len(items) - 1

    async def store_end(self, items: Sequence[Any]) -> None:
        """Stores a round that no model call has followed, without its answer and its open calls."""
        if self._is_last_known is None or not self.is_intact:
            return
        if (index := last_index(items, self._is_last_known)) < 0:
            return
        added = items[index + 1 : last_index(items, _is_result) + 1]
        answered = {item.get("call_id") for item in added if _is_result(item)}
        await self._put(
            [i for i in added if i.get("type") != "function_call" or i["call_id"] in answered]
        )

    def delete_at_end(self) -> None:
        """Deletes the rounds when the task completes. Those beyond MOST_EFFECTS expire."""
        for key in self._keys:
            if self._task.effects.items.delete(key, or_skip=True) + 1 >= MOST_EFFECTS:
                break

    def _index_of_known(self, items: Sequence[Any], is_known: Callable[[Any], bool]) -> int:
        """Messages that arrive during a run follow its tools, and look like its question."""
        index = self._known_index
        if index is not None and index < len(items) and is_known(items[index]):
            return index
        if index is None:  # A resumed run.
            items = items[: last_index(items, lambda item: "role" not in item) + 1]
        return last_index(items, is_known)

    async def _put(self, items: Sequence[Any]) -> None:
        if items:
            number = int(self._keys[-1].removeprefix(self._prefix)) + 1 if self._keys else 1
            key = f"{self._prefix}{number:06}"
            await self._items.put(key, [*items], ttl_ms=TTL_MS, user_id=self._user_id)
            self._keys.append(key)
