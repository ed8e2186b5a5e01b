"""Sends the new parts of all drafts of one client, in few requests.

A draft with new parts waits for the next timer tick, then until a request may start, then for the
response. It is in one of these states at a time, so its updates stay in order. A user is waiting
for a draft's first parts, so they skip the tick and go to the front of the queue.

Only drafts with the same auth token share a request. MOST_REQUESTS limits the requests of each
token, and also their total. The total excludes requests that have had to wait for their token or
for a retry, so that these do not delay other tokens.
"""

import asyncio
import math
import os
from collections import Counter, deque
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any
from weakref import WeakKeyDictionary

from .._async.call import call
from .._attempts import RETRIED
from .._cluster import Cluster
from .._errors import HoldfastError, OutcomeUnknown, Unavailable, logger
from .._operation import Operation, Options
from .._time import BATCHING_PAUSE_MS, Backoff, now, seconds_until
from . import thread
from .draft_buffer import DraftBuffer, Update

INTERVAL_MS = 50
# If timer ticks fire late, the process lacks CPU time. The interval then grows, which leaves more
# CPU time for starting tasks. The increase is the average lateness above USUAL_LATENESS_MS, once
# for every COSTLY_DRAFTS drafts in the tick.
COSTLY_DRAFTS = 40
USUAL_LATENESS_MS = 2
LONGEST_INTERVAL_MS = 500
MOST_REQUESTS = 16
BATCH_DRAFTS = 256
# The size limit of a batch, without the drafts' ids. Well below the 1 MiB limit of many proxies.
BATCH_BYTES = 256 << 10
# Nodes drop a draft five minutes after its last part, so a task's idle draft is sent again.
RENEWAL_MS = 4 * 60_000
RENEWAL_CHECK_S = 20


def sender_of(cluster: Cluster) -> "DraftSender":
    senders, pid = cluster.draft_senders, os.getpid()
    return senders.get(pid) or senders.setdefault(pid, DraftSender())


class DraftSender:
    """Any thread may call begin() and schedule(). Other methods run in the background thread."""

    def __init__(self) -> None:
        self._scheduled: deque[DraftBuffer] = deque()  # Waiting for the next tick.
        self._beginning: deque[DraftBuffer] = deque()
        self._is_beginning = False
        self._due: dict[object, deque[DraftBuffer]] = {}  # Drafts ready to send, by auth token.
        self._is_awake = False
        self._timer: asyncio.TimerHandle | None = None
        self._lateness_ms = 0.0  # The moving average of how late the timer fires.
        self._requests: Counter[object] = Counter()  # Requests in flight, by token.
        # The requests that count toward the total limit: those without a slow token or a retry.
        self._active: set[object] = set()
        self._batches_from = -math.inf
        # For the drafts that are kept alive. They share one timer, so a stop need not cancel it.
        self._sent_at = WeakKeyDictionary[DraftBuffer, float]()
        self._is_renewing = False

    def begin(self, draft: DraftBuffer) -> None:
        self._beginning.append(draft)
        if not self._is_beginning:
            self._is_beginning = True
            thread.soon(self._send_beginnings)

    def schedule(self, draft: DraftBuffer) -> None:
        """Queues the draft for the next tick. Wakes the background thread if no tick is pending."""
        self._scheduled.append(draft)
        if not self._is_awake:
            self._is_awake = True
            thread.soon(self._wake)

    def withdraw(self, draft: DraftBuffer) -> None:
        """Schedules the request that ends a stopped draft. It follows any request in flight."""
        with draft.mutex:
            draft.needs_end = draft.was_sent
            if not draft.is_scheduled:
                draft.is_scheduled = True
                self.schedule(draft)

    def _send_beginnings(self) -> None:
        self._is_beginning = False  # Cleared before the queue is read, so no begin() is missed.
        drafts = [self._beginning.popleft() for _ in range(len(self._beginning))]
        if self._timer is None:
            self._scheduled.extend(drafts)
            self._tick(now())
            return
        for draft in reversed(drafts):
            self._make_due(draft, deque.appendleft)
        self._start_requests()

    def _wake(self) -> None:
        if self._timer is None:
            self._tick(now())

    def _tick(self, due_at: float) -> None:
        self._timer = None
        self._is_awake = False  # Cleared before the queue is read, so no schedule() is missed.
        if not self._scheduled:
            return
        self._is_awake = True
        interval_ms = self._next_interval_ms(now() - due_at)
        next_at = (due_at if now() < due_at + interval_ms else now()) + interval_ms
        self._timer = thread.get_loop().call_later(seconds_until(next_at), self._tick, next_at)
        for _ in range(len(self._scheduled)):
            self._make_due(self._scheduled.popleft(), deque.append)
        self._start_requests()

    def _next_interval_ms(self, late_ms: float) -> float:
        self._lateness_ms += (min(late_ms, INTERVAL_MS) - self._lateness_ms) / 2
        unusual_ms = max(self._lateness_ms - USUAL_LATENESS_MS, 0)
        added_ms = len(self._scheduled) // COSTLY_DRAFTS * unusual_ms
        return min(INTERVAL_MS + added_ms, LONGEST_INTERVAL_MS)

    def _make_due(
        self, draft: DraftBuffer, add: Callable[[deque[DraftBuffer], DraftBuffer], None]
    ) -> None:
        if draft.token is draft and draft.scope.caller is not None and not draft.was_sent:
            asked = draft.scope.caller.call(partial(draft.scope.cluster.authorize, False))
            asked.add_done_callback(partial(self._on_token, draft))
        else:
            add(self._queue_of(draft), draft)

    def _queue_of(self, draft: DraftBuffer) -> deque[DraftBuffer]:
        return self._due.setdefault(draft.token, deque())

    def _on_token(self, draft: DraftBuffer, asked: asyncio.Future[str | None]) -> None:
        if asked.exception() is None:  # After an error, the draft's own requests will report it.
            draft.token = asked.result()
        self._queue_of(draft).append(draft)
        self._start_requests()

    def _start_requests(self) -> None:
        """Starts as many requests as the limits allow, round-robin across the tokens."""
        while len(self._active) < MOST_REQUESTS:
            free = (each for each in self._due if self._requests[each] < MOST_REQUESTS)
            if (token := next(free, self)) is self:
                return
            updates = self._take_updates(due := self._due.pop(token))
            if due:
                self._due[token] = due
            if updates:
                self._requests[token] += 1
                self._active.add(place := object())
                sending = thread.spawn(self._send(updates, partial(self._leave, place)))
                sending.add_done_callback(partial(self._on_request_end, token, place))

    def _leave(self, place: object) -> None:
        self._active.discard(place)
        self._start_requests()

    def _on_request_end(self, token: object, place: object, _: object) -> None:
        self._requests[token] -= 1
        if self._requests[token] == 0:
            del self._requests[token]
        self._leave(place)

    def _take_updates(self, due: deque[DraftBuffer]) -> list[Update]:
        updates: list[Update] = []
        size = 0
        most = BATCH_DRAFTS if now() >= self._batches_from else 1
        while due and len(updates) < most:
            draft = due.popleft()
            if (update := draft.next_update()) is None:
                draft.is_scheduled = False
                continue
            size += len(update.members)
            if updates and (draft.goes_alone or size > BATCH_BYTES):
                due.appendleft(draft)
                break
            updates.append(update)
            draft.was_sent = True
            if draft.goes_alone:
                draft.goes_alone = False
                break
        return updates

    async def _send(self, updates: list[Update], on_wait: Callable[[], None]) -> None:
        send = self._send_alone if len(updates) == 1 else self._send_batch
        try:
            await send(updates, {"on_wait": on_wait})
        except (Unavailable, OutcomeUnknown) as error:
            logger.warning("a draft was not sent: %s", error)
            for update in updates:
                self._finish(update, update.count)

    def _drop_stopped(self, updates: list[Update]) -> list[Update]:
        """Removes the updates that would send parts of a stopped draft. Runs before each attempt.

        Raises CancelledError if no update is left, which abandons the request.
        """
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

    async def _send_alone(self, updates: list[Update], options: Options) -> None:
        def request(_: float = 0) -> Operation:
            return self._drop_stopped(updates)[0].as_request()

        [update] = updates
        try:
            await call(update.draft.scope, request(), options, request)
            update.note_success()
        except Unavailable, OutcomeUnknown:
            raise
        except HoldfastError as error:
            update.note_refusal(error.problem, error)
        self._finish(update, update.draft.confirmed)

    async def _send_batch(self, updates: list[Update], options: Options) -> None:
        def request(_: float = 0) -> Operation:
            entries = b",".join(update.as_entry() for update in self._drop_stopped(updates))
            return Operation("POST", "drafts", "repeatable", body=b'{"drafts":[%s]}' % entries)

        try:
            reply = await call(updates[0].draft.scope.unfenced(), request(), options, request)
        except Unavailable, OutcomeUnknown:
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
        """Resends each draft of a failed batch in its own request, to get its own result."""
        if not is_route_served:  # A proxy rejects batches, so pause batching.
            self._batches_from = now() + BATCHING_PAUSE_MS
        for update in reversed(updates):
            update.draft.goes_alone = True
            self._queue_of(update.draft).appendleft(update.draft)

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
        """Finishes an update, and schedules its draft again if there is more to send.

        `covered` is the number of leading parts that need no further update. Once the draft is
        stopped, only its end request can remain to be sent.
        """
        draft = update.draft
        if draft.is_kept_alive:
            self._sent_at[draft] = now()
            self._renew_later()
        with draft.mutex:
            if update.count == 0:
                draft.needs_end = False
            draft.is_scheduled = draft.needs_end if draft.is_stopped else len(draft.parts) > covered
            if draft.is_scheduled:
                self.schedule(draft)

    def _renew_later(self) -> None:
        if self._sent_at and not self._is_renewing:
            self._is_renewing = True
            thread.get_loop().call_later(RENEWAL_CHECK_S, self._renew_idle_drafts)

    def _renew_idle_drafts(self) -> None:
        for draft, sent_at in self._sent_at.copy().items():
            with draft.mutex:
                if draft.is_stopped:
                    del self._sent_at[draft]
                elif now() - sent_at >= RENEWAL_MS and not draft.is_scheduled:
                    draft.confirmed, draft.is_scheduled = 0, True
                    self.schedule(draft)
        self._is_renewing = False
        self._renew_later()
