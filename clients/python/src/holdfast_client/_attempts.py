"""The retry policy of calls and streams: each attempt's endpoint, timeout and backoff."""

import json
import math
import re
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from email.utils import mktime_tz, parsedate_tz
from typing import Any

from ._background import thread
from ._background.witness import Witness
from ._cluster import Cluster, Scope
from ._errors import (
    HoldfastError,
    InvalidArgument,
    OutcomeUnknown,
    Unavailable,
    class_of,
    is_unrouted,
    logger,
)
from ._http import Request, TimeLimits, describe, is_untrusted
from ._ids import new_id
from ._operation import Operation, Options, given, with_query
from ._replies import change_in, is_from_node, may_be_value
from ._rows import Reply
from ._settings import Endpoint
from ._time import Backoff, has_passed, now
from ._waiter import Abandoned

FIRST_LIMIT_MS = 2000
LONGEST_LIMIT_MS = 16_000
# Extra timeout per KiB of request body, because buffers and proxies hide an upload's progress.
FIRST_MS_PER_KIB = 8
MOST_MS_PER_KIB = 1024
# Larger bodies are rejected locally. A node discards at most this much of an oversized body and
# then disconnects, so its 413 response could be lost.
LONGEST_BODY = 16 << 20
# The HTTP statuses that are retried. Cloudflare sends those from 520 instead of 502 and 504.
RETRIED = (408, 429, 502, 503, 504, *range(520, 528), 530)
# A queued call that gets its request slot with little time left fails without being sent. This
# applies only if the last call in the queue has a deadline that is more than BATCH_MS later. See
# note_turn().
BATCH_MS = 1000
# A call without a deadline retries forever, so it logs a warning after failing for this long.
FIRST_WARNING_MS = 5000
NEXT_WARNING_MS = 60_000


@dataclass(frozen=True)
class Failure:
    reason: str
    """A human-readable description of the failure and its endpoint."""
    problem: Mapping[str, Any] = field(default_factory=dict)
    """The error response's status and fields. Empty if there was no response."""
    retry_after_ms: float | None = None
    cause: BaseException | None = None
    is_timeout: bool = False
    may_be_value: bool = False


def _parse_problem(status: int, headers: Mapping[str, str], body: bytes) -> dict[str, Any]:
    """Parses an error response. The body may be anything, such as a load balancer's page."""
    try:
        problem = json.loads(body)
        return {**problem, "status": status, "type": problem["type"].rpartition("/")[2]}
    except ValueError, LookupError, TypeError, AttributeError:
        text = re.sub(r"[\s\0-\x1f\x7f-\x9f]+", " ", body[:200].decode(errors="replace")).strip()
        return {"status": status, "type": headers.get("holdfast-problem"), "detail": text}


def _is_uncertain(status: int, headers: Mapping[str, str], body: bytes) -> bool:
    """Whether a write may have been executed in spite of this error response."""
    # A node sends these statuses only if it has not executed the write. A proxy may send them after
    # it has forwarded the write.
    if status in (408, 503, 507):
        return not ("holdfast-problem" in headers or re.search(rb'"type":\s*"/problems/', body))
    return status >= 499


def parse_retry_after(text: str) -> float | None:
    """Converts seconds or an HTTP date to milliseconds from now. None if the text is invalid."""
    try:
        if text.isdecimal():
            return 1000 * int(text)
        date = parsedate_tz(text)
        return None if date is None else 1000 * (mktime_tz(date) - time.time())
    except ValueError, OverflowError:  # For example, a year above 9999.
        return None


class Attempts:
    def __init__(self, cluster: Cluster, operation: Operation, key: str | None = None) -> None:
        cluster.check_use()
        self.cluster = cluster
        self.method = operation.method
        self.path = target_of(cluster, operation.path).partition("?")[0]
        self.is_write = operation.kind != "read"
        self.key = key
        self.may_be_executed = False
        self._affinity = affinity = operation.affinity
        self._first_patience_ms = operation.first_patience_ms
        self._most_patience_ms = math.inf if affinity is None else affinity.most_patience_ms
        self._index = self._first_index()
        self._is_timed = True
        # The response time is measured from here: the start of the attempt, plus its long-poll wait
        # and the time allowed for its upload.
        self._expected_at = 0.0
        self._response_ms = 0.0
        self._limit_ms = FIRST_LIMIT_MS
        self._ms_per_kib = FIRST_MS_PER_KIB
        self._backoff = Backoff()
        self._failures = 0
        self._untrusted: set[int] = set()
        self._token = "usual"
        self.prepared: list[str | Failure | None] = []
        """Holds the next result of `authorize()`, if `prepare_token()` has fetched it early."""
        self.avoid_address: Callable[[], None] = lambda: None
        """Marks the address of the latest attempt as failed."""

    def _first_index(self) -> int:
        index = None if self._affinity is None else self._affinity.index
        return self.cluster.current if index is None else index

    def _patience_ms(self) -> int:
        least_ms = self._first_patience_ms if self._failures == 0 else 0
        patience_ms = max(self.cluster.response_times.patience_ms(), least_ms)
        return int(min(patience_ms, self._most_patience_ms))

    @property
    def endpoint(self) -> Endpoint:
        return self.cluster.endpoints[self._index]

    @property
    def witness(self) -> Witness | None:
        witnesses = self.cluster.witnesses()
        return witnesses[self._index] if witnesses else None

    def begin(self, request: Request, wait_ms: float = 0, deadline: float = math.inf) -> TimeLimits:
        """Starts timing an attempt, and returns its time limits."""
        upload_ms: float = len(request.body or b"") // 1024 * self._ms_per_kib
        if len(self.cluster.endpoints) > 1 and self._ms_per_kib == FIRST_MS_PER_KIB:
            upload_ms = min(upload_ms, (deadline - now()) / 2)  # Leaves time for another node.
        self._is_timed, self._expected_at = wait_ms == 0, now() + wait_ms + upload_ms
        return TimeLimits(self._limit_ms, wait_ms + upload_ms, deadline, self._patience_ms)

    def note_head(self) -> None:
        self._response_ms = now() - self._expected_at

    def _choose_next_start(self, status: int) -> None:
        cluster, affinity, response_ms = self.cluster, self._affinity, self._response_ms
        is_good = 200 <= status < 300
        if is_good and self._failures > 0:
            cluster.current = self._index
        if affinity is not None:
            is_timely = response_ms <= affinity.most_patience_ms
            affinity.index = self._index if is_good and is_timely else None
        if not self._is_timed or status >= 500:
            return
        cluster.response_times.note(response_ms)
        if cluster.current == self._index and cluster.response_times.should_move_after(response_ms):
            cluster.current = (self._index + 1) % len(cluster.endpoints)

    def authorize(self) -> str | Failure | None:
        if self.prepared:
            return self.prepared.pop()
        try:
            authorization = self.cluster.authorize(self._token == "refresh")
        except Exception as error:
            return Failure(f"the token function failed: {describe(error)}", cause=error)
        if self._token == "refresh":
            self._token = "refreshed"
        return authorization

    def note_response(self, status: int, headers: Mapping[str, str], body: bytes) -> Failure | None:
        cluster = self.cluster
        if (revision := headers.get("holdfast-revision", "")).isdecimal():
            cluster.revision = max(cluster.revision, int(revision))
        self._choose_next_start(status)
        if 200 <= status < 300:
            self._token = "usual"
            return None
        self.may_be_executed |= self.is_write and _is_uncertain(status, headers, body)
        problem = _parse_problem(status, headers, body)
        reason = f"{status} {problem['type'] or ''}".strip()
        if problem["type"] is None or status >= 500 or is_unrouted(problem):
            reason += f" from {self.endpoint}"
        reason += f": {problem['detail']}" if problem.get("detail") else ""
        reason += f" ({problem['field']})" if problem.get("field") else ""
        reason += f" (needs {problem['needs']})" if problem.get("needs") else ""
        pause_ms = problem.get("retry_after_ms")
        if not isinstance(pause_ms, int | float):
            pause_ms = parse_retry_after(headers.get("retry-after", ""))
        return Failure(reason, problem, pause_ms)

    def note_error(self, error: BaseException, may_be_sent: bool) -> Failure:
        self.may_be_executed |= self.is_write and may_be_sent
        # After a failure (but not a cancellation), a lock or worker stops preferring this endpoint.
        if self._affinity is not None and isinstance(error, Exception):
            self._affinity.index = None
        if is_untrusted(error):
            self._untrusted.add(self._index)
        if isinstance(error, Abandoned):
            return Failure(f"{self.endpoint}: {error}", is_timeout=True)
        if not isinstance(error, TimeoutError):
            return Failure(f"{self.endpoint}: {describe(error)}", cause=error)
        self._limit_ms = min(2 * self._limit_ms, LONGEST_LIMIT_MS)
        self._ms_per_kib = min(2 * self._ms_per_kib, MOST_MS_PER_KIB)
        return Failure(f"{self.endpoint}: no response in time", is_timeout=True)

    def should_refresh_token(self, failure: Failure) -> bool:
        """True if the call should be retried with a fresh token after a 401, at most once."""
        is_expired = failure.problem.get("status") == 401 and self.cluster.has_token_function
        if is_expired and self._token == "usual":
            self._token = "refresh"
            return True
        return False

    def move_on(self, failure: Failure | None) -> float:
        """Moves to the next endpoint, and returns the time at which to try it.

        There is a pause only after every endpoint has failed, or after a 429.
        """
        count = len(self.cluster.endpoints)
        if self.cluster.current == self._index:
            self.cluster.current = (self._index + 1) % count
        self._index = (self._index + 1) % count
        if failure is None:
            return now()
        self._failures += 1
        if failure.problem.get("status") != 429:
            self.avoid_address()
            if self._failures % count != 0:
                return now()
        pause_ms = failure.retry_after_ms
        return now() + (self._backoff.next() if pause_ms is None else pause_ms)

    @property
    def outcome(self) -> str:
        key = f" (idempotency key {self.key})" if self.key else ""
        return f"; the write may have been executed{key}" if self.may_be_executed else ""

    def error_of(
        self, failure: Failure, kind: type[HoldfastError] | None = None, lead: str = ""
    ) -> HoldfastError:
        reason = f"{lead} ({failure.reason})" if lead else failure.reason
        sure = "; the write was not executed" if kind is Unavailable and self.is_write else ""
        error = (kind or class_of(failure.problem))(
            f"{self.method} {self.path}: {reason}{self.outcome}{sure}",
            method=self.method,
            path=self.path,
            problem=failure.problem,
            may_be_executed=self.may_be_executed,
            idempotency_key=self.key,
        )
        error.__cause__ = failure.cause
        return error


def target_of(cluster: Cluster, path: str) -> str:
    return path if path.startswith("/") else cluster.base + path


def _decode(content_type: str, body: bytes) -> Any:
    if content_type.startswith("application/octet-stream"):
        return body
    if not body:
        return None
    is_json = content_type == "application/json" or re.match(
        r"application/([\w.-]+\+)?json", content_type
    )
    return json.loads(body) if is_json else body.decode()


class Call(Attempts):
    """The state of one API call: its attempts and its deadline."""

    def __init__(self, scope: Scope, operation: Operation, options: Options) -> None:
        key = (given(options, "idempotency_key") or new_id()) if operation.kind == "write" else None
        super().__init__(scope.cluster, operation, key)
        self.added_headers: Mapping[str, str] = {}
        self.caller = scope.caller if thread.is_current.get() else None
        self.on_wait: Callable[[], None] = given(options, "on_wait", lambda: None)
        """Callback that runs before a retry, and when a background call's token is slow."""
        self._fence = scope.fence
        self._options = options
        self._deadline_ms: float = given(options, "deadline_ms", scope.cluster.deadline_ms)
        self.end = now() + self._deadline_ms + (operation.extension_ms or operation.wait_ms)
        # Wait at most half of the deadline for a slow node, to leave time for trying another.
        self._most_patience_ms = min(self._most_patience_ms, self._deadline_ms / 2)
        self._last_failure: Failure | None = None
        self._warn_at: float | None = None
        self._earlier = ""
        if len(operation.body or b"") > LONGEST_BODY:
            detail = "the body is larger than 4 MiB"
            problem = {"status": 413, "type": "too-large", "detail": detail}
            raise self.error_of(Failure(f"413 too-large: {detail}", problem))

    def _with_consistency(self, target: str) -> str:
        consistency = given(self._options, "consistency", self.cluster.consistency)
        min_revision = given(self._options, "min_revision")
        if consistency == "linearizable" and min_revision is None:
            return target
        if not re.match(
            r"/v1/(namespaces|tokens|issuers|snapshot)(?!.*[?&](consistency|min_revision)=)", target
        ):
            return target
        if min_revision is None and consistency == "own-writes":
            min_revision = self.cluster.revision
        if min_revision is None and consistency == "stale":
            return with_query(target, {"consistency": "stale"})
        return with_query(target, {"min_revision": min_revision})

    def request_of(self, operation: Operation) -> Request:
        target = target_of(self.cluster, operation.path)
        headers = {name.lower(): value.strip() for name, value in self.added_headers.items()}
        if operation.body is not None:
            headers["content-type"] = (
                f"application/{'json' if operation.is_json else 'octet-stream'}"
            )
        if self.key is not None:
            headers["idempotency-key"] = self.key
        if self._fence is not None and self.is_write:
            headers["task-epoch"] = self._fence
        headers |= {name.lower(): value.strip() for name, value in operation.headers.items()}
        target = target if self.is_write else self._with_consistency(target)
        is_reserved = self._affinity is not None
        return Request(operation.method, target, headers, operation.body, is_reserved)

    def reply_of(
        self, request: Request, status: int, headers: Mapping[str, str], body: bytes
    ) -> Reply | Failure:
        cause, value = None, None
        try:
            value = _decode(headers.get("content-type", ""), body)
        except ValueError as error:
            cause = error
        path = request.target.partition("?")[0]
        if cause or not is_from_node(request.method, path, status, headers, value):
            self.may_be_executed = self.is_write
            reason = f"the response {status} from {self.endpoint} did not come from a Holdfast node"
            return Failure(reason, cause=cause, may_be_value=may_be_value(headers, body))
        is_create_only = request.headers.get("if-none-match") == "*"
        if change := change_in(self.method, self.path, is_create_only, status, value):
            self.may_be_executed = True
            raise self.error_of(Failure(change, {"status": status}))
        return Reply(status, headers, value)

    def note_missing_headers(self, failure: Failure) -> Failure:
        reason = f"{failure.reason}, or lacks the headers ETag and Holdfast-Revision"
        if not self.cluster.has_warned_of_headers:
            self.cluster.has_warned_of_headers = True
            advice = "a gateway must expose these headers, and a mock must send one"
            logger.warning("%s %s: %s; %s", self.method, self.path, reason, advice)
        return replace(failure, reason=reason)

    def _give_up(self, failure: Failure, lead: str) -> HoldfastError:
        return self.error_of(failure, OutcomeUnknown if self.may_be_executed else Unavailable, lead)

    def give_up_queued(self) -> HoldfastError:
        """Returns the error for a deadline that passed in the client's queue, not at a node."""
        queued = Failure("it was still queued behind this client's other requests")
        lead = f"no success within {self._deadline_ms:.0f} ms"
        return self._give_up(self._last_failure or queued, lead)

    def note_turn(self, last_end: float) -> None:
        """Called after waiting for a request slot. Raises if too little time is left to send.

        `last_end` is the deadline of the last call in the queue.
        """
        if has_passed(self.end):
            raise self.give_up_queued()
        if self.end - now() < self._patience_ms() and last_end > self.end + BATCH_MS:
            last = self._last_failure
            reason = (
                f"the call was not sent{' again' if last else ''}, because the cluster is too slow "
                f"to respond in the time that the call had left{self._earlier}"
            )
            raise self._give_up(replace(last, reason=reason) if last else Failure(reason), "")
        if self._failures == 0:
            self._index = self._first_index()  # The preferred endpoint may have changed meanwhile.

    def plan_retry(self, failure: Failure) -> float:
        """Returns the start time of the next attempt, or raises the call's final error."""
        if self.should_refresh_token(failure):
            return now()
        if failure.problem and failure.problem["status"] not in RETRIED:
            raise self.error_of(failure)
        if isinstance(failure.cause, InvalidArgument):
            raise self._give_up(failure, "there is no token")
        if len(self._untrusted) == len(self.cluster.endpoints):
            raise self._give_up(failure, "no certificate can be verified, so check the option ca")
        if not has_passed(self.end):
            self._log_retry(failure)
        return min(self.move_on(failure), self.end)

    def _log_retry(self, failure: Failure) -> None:
        if self._warn_at is None:
            self._warn_at = now() + FIRST_WARNING_MS
        if self.end == math.inf and has_passed(self._warn_at):
            self._warn_at = now() + NEXT_WARNING_MS
            logger.warning("%s %s: %s; still trying", self.method, self.path, failure.reason)
        else:
            logger.info("%s %s: %s; trying again", self.method, self.path, failure.reason)

    def check_deadline(self, failure: Failure) -> None:
        # The deadline may have cut the last attempt short, so after a timeout, also report the
        # failure of an earlier attempt.
        if failure.is_timeout:
            failure = replace(failure, reason=failure.reason + self._earlier)
        else:
            self._earlier = f"; earlier: {failure.reason}"
        self._last_failure = failure
        if self.end != math.inf and has_passed(self.end):
            raise self._give_up(failure, f"no success within {self._deadline_ms:.0f} ms")
