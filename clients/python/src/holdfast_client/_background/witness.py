"""Asks another node whether the member at an endpoint has gone silent.

Silence alone cannot tell a dead node from a slow cluster, so the client leaves a node early only on
the word of another. docs/internals/clients.md has the rules.
"""

import asyncio
import json
import math
import os
import re
import weakref
from collections.abc import Mapping
from contextlib import aclosing, suppress
from typing import TYPE_CHECKING

from .._errors import logger
from .._http import ProtocolError, Request, TimeLimits, describe
from .._io_async import AsyncExchange, sleep_until
from .._settings import Endpoint
from .._silence import SILENCE_MS
from .._time import has_passed, now
from .._waiter import LATE_MS, Waiter
from . import thread

if TYPE_CHECKING:
    from .._cluster import Cluster

HEAD_MS = 2000
LONGEST_PAUSE_MS = 60_000
# Two members that cannot reach each other blame each other. So after the client has left one
# endpoint, it abandons nothing at the others for this long.
SAFE_MS = 10_000

_is_member = re.compile("[0-9a-f]{8}").fullmatch


class Witness:
    """Watches one endpoint for one process.

    Any thread may call the public methods, which take no lock. The rest runs in the background
    thread, which only `watch()` starts, so a process whose calls are all fast needs no thread.
    """

    def __init__(self, cluster: "Cluster", index: int) -> None:
        self._pid = os.getpid()
        self._task: asyncio.Task[None] | None = None
        # The references are weak, so that a question ends when the application drops its client,
        # or the event loop of a waiter.
        self._cluster: Cluster = weakref.proxy(cluster, self._stop)
        self._waiters = weakref.WeakKeyDictionary[Waiter, None]()
        self._others = cluster.endpoints[index + 1 :] + cluster.endpoints[:index]
        self._member = ""
        """The start of the id of the member that last responded at the endpoint."""
        self._authorization: str | None = None
        """That of the last successful request at the endpoint. Empty if it had no token."""
        self._awaits_response = False
        """The watch has ended early, because no question was possible."""
        self._left_at = -math.inf
        self._pause_ms = LATE_MS

    @property
    def can_ask(self) -> bool:
        if not self._member or self._authorization is None:
            return False
        return self._authorization not in self._cluster.refused_tokens

    def add(self, waiter: Waiter) -> None:
        self._waiters[waiter] = None

    def remove(self, waiter: Waiter) -> None:
        self._waiters.pop(waiter, None)

    def note_head(self, status: int, headers: Mapping[str, str], authorization: str | None) -> None:
        if _is_member(member := headers.get("holdfast-request-id", "")[:8]):
            self._member = member
        if status < 300:
            self._authorization = authorization or ""
        if self._awaits_response and self.can_ask:
            self._awaits_response = False
            self.watch()

    def watch(self) -> None:
        """Watches the endpoint until nothing waits there. A waiter calls this once it is late."""
        if self._pid != os.getpid():
            return  # The waiters' sockets belong to the parent process.
        try:
            thread.soon(self._start)
        except (OSError, RuntimeError) as error:  # The waiter still has its own time limit.
            logger.info("could not start the background thread: %s", describe(error))

    def _start(self) -> None:
        if self._task is None:
            self._task = thread.spawn(self._run())

    def _stop(self, _: object) -> None:
        if (task := self._task) is not None and self._pid == os.getpid():
            thread.cancel(task)

    async def _run(self) -> None:
        with suppress(
            ReferenceError
        ):  # The client was dropped, and the cancellation is on its way.
            while (late_at := self._first_late_at()) is not None:
                # Set the flag first, or a response in another thread could go unnoticed.
                self._awaits_response = True
                if not self.can_ask:
                    break
                self._awaits_response = False
                await sleep_until(await self._ask_and_act() if has_passed(late_at) else late_at)
        self._task = None

    def _first_late_at(self) -> float | None:
        return min((waiter.late_at for waiter in self._waiters), default=None)

    async def _ask_and_act(self) -> float:
        """Asks one question. Returns the earliest time for the next."""
        member = self._member
        try:
            silent_ms = await self._ask(self._others[0], member, self._authorization or "")
        except Exception as error:
            logger.debug("%s gave no report on another node: %s", self._others[0], describe(error))
            self._others.append(self._others.pop(0))
            pause_ms, self._pause_ms = self._pause_ms, min(2 * self._pause_ms, LONGEST_PAUSE_MS)
            return now() + pause_ms
        self._pause_ms = LATE_MS
        if silent_ms <= 0 or member != self._member:
            return now() + LATE_MS
        return self._leave(silent_ms)

    async def _ask(self, other: Endpoint, member: str, authorization: str) -> float:
        """Returns for how long `other` has not heard the member, or 0 if that is not silent."""
        request = Request("GET", f"{self._cluster.base}silence/{member}", {})
        async with aclosing(AsyncExchange(self._cluster)) as exchange:
            limits = TimeLimits(HEAD_MS, deadline=now() + HEAD_MS)
            status, _ = await exchange.send(request, other, authorization or None, limits)
            if status in (401, 403):
                self._cluster.note_refused(authorization)
            body, limits = b"", TimeLimits(SILENCE_MS, deadline=now() + SILENCE_MS)
            while (piece := await exchange.read(limits)) is not None:
                body += piece
        if status != 200:
            raise ProtocolError(f"the response has the status {status}")
        silent_ms: float = json.loads(body)["silent_ms"]
        if type(silent_ms) not in (int, float):
            raise ProtocolError("silent_ms is not a number")
        return silent_ms

    def _leave(self, silent_ms: float) -> float:
        """Abandons all waiters if the rules allow it. Returns the earliest time to ask again."""
        others = (each for each in self._cluster.witnesses() if each is not self)
        allowed_at = max(
            now() + self._cluster.response_times.patience_ms() - silent_ms,
            *(each._left_at + SAFE_MS for each in others),
        )
        if has_passed(allowed_at):
            for waiter in list(self._waiters):
                self._left_at = now()
                self.remove(waiter)
                waiter.abandon()
        return allowed_at
