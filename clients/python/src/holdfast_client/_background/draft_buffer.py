"""The encoded parts of one draft, and how many of them the nodes have."""

import threading
from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any

from .._cluster import Scope
from .._errors import logger
from .._operation import Operation, encode, write
from .._time import Backoff


class DraftBuffer:
    """A draft's send state. Any thread may add parts or stop it; the background thread sends it."""

    def __init__(self, scope: Scope, session_path: str, id: str, session_epoch: int | None) -> None:
        self.scope = scope
        self.mutex = threading.RLock()
        """Guards appends to `parts`. Also guards `is_scheduled` until the draft is stopped."""
        self.parts: list[bytes] = []
        self.is_scheduled = False
        """True while the sender has the draft queued or in flight, and so will see new parts."""
        self.is_stopped = False
        self.needs_end = False
        self.was_sent = False
        self.goes_alone = False
        # Drafts share a request only if their auth tokens are equal. While a token function has not
        # yet returned the token, `self` stands in for it, so the draft shares no request.
        self.token: object = self if scope.cluster.has_token_function else None
        self.confirmed = 0
        """How many parts the nodes have acknowledged."""
        self.backoff: Backoff | None = None
        self.is_kept_alive = False
        """Whether the sender keeps the nodes from dropping the draft while it gets no parts."""

        conditions = {} if session_epoch is None else {"session_epoch": session_epoch}
        self.request = write("POST", f"{session_path}/drafts/{id}", options=conditions)
        names = {"session_id": session_path.removeprefix("sessions/"), "id": id, **conditions}
        if scope.fence is not None:
            task_id, _, epoch = scope.fence.rpartition("=")
            names |= {"task_id": task_id, "task_epoch": int(epoch)}
        self.names = encode(names)[1:-1]
        """The JSON members that identify and fence the draft in a batch."""

    def fail(self, reason: object) -> None:
        logger.warning("a draft is no longer sent: %s", reason)
        self.is_stopped = True

    def next_update(self) -> "Update | None":
        if self.is_stopped:
            return Update(self, b'"from":0,"parts":[]', 0) if self.needs_end else None
        count = len(self.parts)
        parts = b",".join(self.parts[self.confirmed : count])
        return Update(self, b'"from":%d,"parts":[%s]' % (self.confirmed, parts), count)


@dataclass(slots=True)
class Update:
    """One draft's entry in a request: either its new parts, or the instruction to end it."""

    draft: DraftBuffer
    members: bytes
    count: int
    """The draft's number of parts after this update. 0 ends the draft."""

    @property
    def is_wanted(self) -> bool:
        return self.count == 0 or not self.draft.is_stopped

    def as_request(self) -> Operation:
        return replace(self.draft.request, kind="repeatable", body=b"{%s}" % self.members)

    def as_entry(self) -> bytes:
        return b"{%s,%s}" % (self.draft.names, self.members)

    def note_success(self) -> None:
        self.draft.confirmed = self.count
        self.draft.backoff = None

    def note_refusal(self, problem: Mapping[str, Any], reason: object) -> None:
        draft = self.draft
        if self.count == 0:
            # "fenced" needs no warning: the draft ended when its epoch became stale.
            if problem.get("type") != "fenced":
                logger.warning("a draft was not ended: %s", reason)
        elif problem.get("type") == "draft-conflict":
            draft.confirmed = problem["parts"] if problem["parts"] <= len(draft.parts) else 0
        elif not draft.is_stopped:
            draft.fail(reason)
