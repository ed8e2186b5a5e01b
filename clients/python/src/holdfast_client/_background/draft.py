import json
import math
import threading
from concurrent.futures import Future
from dataclasses import replace
from typing import Any

from .. import _checks as check
from .._async.call import call
from .._cluster import Scope
from .._errors import Fenced, HoldfastError, InvalidArgument, OutcomeUnknown, Unavailable, logger
from .._ids import new_id
from .._io_async import sleep_until
from .._operation import Operation, encode, write
from .._time import now
from . import thread

INTERVAL_MS = 50


class DraftWriter:
    """Shows the parts of an event to followers. It never makes its caller wait or fail."""

    def __init__(self, scope: Scope, session_path: str, session_epoch: int | None) -> None:
        options = {"session_epoch": session_epoch}
        check.keywords(options, check.SESSION_CONDITIONS)
        self.id = new_id()
        """Give the event this id, so that it replaces the draft."""
        self.parts: list[Any] = []
        """All that were added, whether or not they were sent."""
        self._scope = scope
        self._events_path = f"{session_path}/events"
        self._request = write("POST", f"{session_path}/drafts/{self.id}", options=options)
        self._mutex = threading.RLock()
        self._encoded: list[bytes] = []
        self._sending: Future[None] | None = None
        self._is_stopped = False
        self._from = 0  # How many parts the nodes have.
        self._sent_at = -math.inf

    def add(self, part: Any) -> None:
        with self._mutex:
            self.parts.append(part)
            if self._is_stopped:
                return
            try:
                check.json(part, "part")
            except InvalidArgument as error:
                self._fail(error)
                return
            self._encoded.append(encode(part))
            self._sending = self._sending or thread.start(self._send_all)

    def stop(self) -> None:
        """Sends nothing more. A worker does that before it appends the effects of its task."""
        with self._mutex:
            self._is_stopped = True
            if self._sending is not None:
                self._sending.cancel()

    def _is_replaced_by(self, effect: Operation) -> bool:
        if effect.path != self._events_path or effect.body is None or effect.or_skip:
            return False
        return any(event.get("id") == self.id for event in json.loads(effect.body)["events"])

    async def _withdraw(self) -> None:
        """Removes a stopped draft from its followers' views."""
        if self._sent_at == -math.inf:
            return
        request = replace(self._request, kind="repeatable", body=b'{"from":0,"parts":[]}')
        try:
            await call(self._scope, request, {})
        except Fenced:
            return  # The draft has ended with its epoch.
        except HoldfastError as error:
            logger.warning("a draft was not ended: %s", error)

    def _fail(self, error: Exception) -> None:
        logger.warning("a draft is no longer sent: %s", error)
        self.stop()

    async def _send_all(self) -> None:
        while True:
            await sleep_until(self._sent_at + INTERVAL_MS)
            if self._is_stopped:
                return
            covered = await self._send(len(self._encoded))
            with self._mutex:
                if covered == len(self._encoded):
                    self._sending = None
                    return

    async def _send(self, count: int) -> int:
        """Returns up to where nothing has to be sent before another part comes."""
        parts = b",".join(self._encoded[self._from : count])
        body = b'{"from":%d,"parts":[%s]}' % (self._from, parts)
        self._sent_at = now()
        try:
            await call(self._scope, replace(self._request, kind="repeatable", body=body), {})
            self._from = count
        except (Unavailable, OutcomeUnknown) as error:
            logger.warning("a draft was not sent: %s", error)
            return count
        except HoldfastError as error:
            if error.type == "draft-conflict":
                self._from = error.parts if error.parts <= len(self._encoded) else 0
            else:
                self._fail(error)
        return self._from
