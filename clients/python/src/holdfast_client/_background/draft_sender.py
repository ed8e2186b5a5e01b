"""Sends the new parts of all drafts of one client, in few requests.

A draft with new parts waits for the next tick, then for a free request, then for the response. It
is in only one of these places, so its updates stay in order.
"""

import asyncio
import math
import os
from collections import deque
from collections.abc import Mapping
from typing import Any

from .._async.call import call
from .._attempts import RETRIED
from .._cluster import Cluster, Scope
from .._errors import HoldfastError, OutcomeUnknown, Unavailable, logger
from .._operation import Operation
from .._time import UPGRADE_CHECK_MS, Backoff, now, seconds_until
from . import thread
from .draft_buffer import DraftBuffer, Update

INTERVAL_MS = 50
MOST_REQUESTS = 16
BATCH_DRAFTS = 256
BATCH_BYTES = 256 << 10  # Without the ids. Many proxies accept only 1 MiB.


def sender_of(cluster: Cluster) -> "DraftSender":
    senders, pid = cluster.draft_senders, os.getpid()
    return senders.get(pid) or senders.setdefault(pid, DraftSender())


class DraftSender:
    """Any thread may call schedule(). The other methods are for the background thread."""

    def __init__(self) -> None:
        self._scheduled: deque[DraftBuffer] = deque()  # Waiting for the next tick.
        self._due: deque[DraftBuffer] = deque()  # Waiting for a free request.
        self._is_awake = False
        self._timer: asyncio.TimerHandle | None = None
        self._requests = 0
        self._batches_from = -math.inf

    def schedule(self, draft: DraftBuffer) -> None:
        """Wakes the background thread only if no tick is coming."""
        self._scheduled.append(draft)
        if not self._is_awake:
            self._is_awake = True
            thread.soon(self._wake)

    def withdraw(self, draft: DraftBuffer) -> None:
        """Ends a stopped draft, after the response to its parts in flight."""
        with draft.mutex:
            draft.needs_end = draft.was_sent
            if not draft.is_scheduled:
                draft.is_scheduled = True
                self.schedule(draft)

    def _wake(self) -> None:
        if self._timer is None:
            self._tick(now())

    def _tick(self, due_at: float) -> None:
        self._timer = None
        self._is_awake = False  # Before the queue is read, so that no schedule() is missed.
        if not self._scheduled:
            return
        self._is_awake = True
        next_at = (due_at if now() < due_at + INTERVAL_MS else now()) + INTERVAL_MS
        self._timer = thread.get_loop().call_later(seconds_until(next_at), self._tick, next_at)
        self._due.extend(self._scheduled.popleft() for _ in range(len(self._scheduled)))
        self._start_requests()

    def _start_requests(self) -> None:
        while self._requests < MOST_REQUESTS and (updates := self._take_updates()):
            self._requests += 1
            thread.spawn(self._send(updates)).add_done_callback(self._on_request_end)

    def _on_request_end(self, _: object) -> None:
        self._requests -= 1
        self._start_requests()

    def _take_updates(self) -> list[Update]:
        updates: list[Update] = []
        size = 0
        most = BATCH_DRAFTS if now() >= self._batches_from else 1
        while self._due and len(updates) < most:
            draft = self._due.popleft()
            if (update := draft.next_update()) is None:
                draft.is_scheduled = False
                continue
            size += len(update.members)
            if updates and (draft.goes_alone or size > BATCH_BYTES):
                self._due.appendleft(draft)
                break
            updates.append(update)
            draft.was_sent = True
            if draft.goes_alone:
                draft.goes_alone = False
                break
        return updates

    async def _send(self, updates: list[Update]) -> None:
        try:
            await (self._send_alone(updates) if len(updates) == 1 else self._send_batch(updates))
        except (Unavailable, OutcomeUnknown) as error:
            logger.warning("a draft was not sent: %s", error)
            for update in updates:
                self._finish(update, update.count)

    def _drop_stopped(self, updates: list[Update]) -> list[Update]:
        """Runs before each attempt, and cancels a request that has become empty."""
        wanted = []
        for update in updates:
            if update.is_wanted:
                wanted.append(update)
            else:
                self._finish(update, update.count)
        if not wanted:
            raise asyncio.CancelledError
        updates[:] = wanted
        return updates

    async def _send_alone(self, updates: list[Update]) -> None:
        def request(_: float = 0) -> Operation:
            return self._drop_stopped(updates)[0].as_request()

        [update] = updates
        try:
            await call(update.draft.scope, request(), {}, request)
            update.note_success()
        except (Unavailable, OutcomeUnknown):
            raise
        except HoldfastError as error:
            update.note_refusal(error.problem, error)
        self._finish(update, update.draft.confirmed)

    async def _send_batch(self, updates: list[Update]) -> None:
        def request(_: float = 0) -> Operation:
            entries = b",".join(update.as_entry() for update in self._drop_stopped(updates))
            return Operation("POST", "drafts", "repeatable", body=b'{"drafts":[%s]}' % entries)

        try:
            reply = await call(Scope(updates[0].draft.scope.cluster), request(), {}, request)
        except (Unavailable, OutcomeUnknown):
            raise
        except HoldfastError as error:
            self._send_separately(updates, is_route_served=error.status in (400, 401, 413))
            return
        results = reply.body.get("results") if isinstance(reply.body, dict) else None
        if not isinstance(results, list) or len(results) != len(updates):
            self._send_separately(updates, is_route_served=False)
            return
        for update, result in zip(updates, results, strict=True):
            self._note_result(update, result)

    def _send_separately(self, updates: list[Update], *, is_route_served: bool) -> None:
        """The batch has failed as a whole. If a draft fails alone too, it reports the cause."""
        if not is_route_served:  # An earlier release or a proxy does not serve the route.
            self._batches_from = now() + UPGRADE_CHECK_MS
        for update in reversed(updates):
            update.draft.goes_alone = True
            self._due.appendleft(update.draft)

    def _note_result(self, update: Update, result: Mapping[str, Any]) -> None:
        draft, status = update.draft, result["status"]
        if status == 200:
            update.note_success()
        elif status in RETRIED:
            draft.backoff = draft.backoff or Backoff()
            pause_ms = result.get("retry_after_ms") or draft.backoff.next()
            thread.get_loop().call_later(pause_ms / 1000, self.schedule, draft)
            return
        else:
            name = result["type"].rpartition("/")[2]
            reason = f"POST {draft.request.path}: {status} {name}: {result.get('detail')}"
            update.note_refusal({**result, "type": name}, reason)
        self._finish(update, draft.confirmed)

    def _finish(self, update: Update, covered: int) -> None:
        """Schedules the draft again if it must be ended, or has more parts than `covered`."""
        draft = update.draft
        with draft.mutex:
            if update.count == 0:
                draft.needs_end = False
            draft.is_scheduled = draft.needs_end if draft.is_stopped else len(draft.parts) > covered
            if draft.is_scheduled:
                self.schedule(draft)
