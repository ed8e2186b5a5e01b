"""Quickly fills a node with sessions and events like those of holdfast-bench's chat turns."""

import collections
import random
import time
import uuid
from collections.abc import Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path

from .api import NAMESPACE, Api, Busy
from .programs import Failed, run

# These four values match those in tools/bench/bench_chat.c.
USERS = 1_000_000
QUESTION_BYTES = 200
ANSWER_BYTES = 2048
ACTIVE_SESSIONS = 20000

# A faster alternative to ACTIVE_SESSIONS: filling writes a third less to disk. The drawback is
# that the state's pages are less scattered.
FEW_ACTIVE_SESSIONS = 2000

# A batch appends two turns to each of its sessions, so a session gets ten turns on average.
BATCH_SESSIONS = 100
BATCH_NEW_SESSIONS = 20
CONNECTIONS = 4


def _splitmix64(n: int) -> int:
    x = (n + 1) * 0x9E3779B97F4A7C15 % 2**64
    for shift, factor in (30, 0xBF58476D1CE4E5B9), (27, 0x94D049BB133111EB), (31, 1):
        x = (x ^ x >> shift) * factor % 2**64
    return x


def _session_id(number: int) -> str:
    """Returns holdfast-bench's id for this session, so that its load continues these sessions."""
    seed = 2 * (USERS + number)
    time_ms = 1_700_000_000_000 + 10 * number
    high = time_ms << 16 | 0x7000 | _splitmix64(seed) >> 48 & 0xFFF
    return str(uuid.UUID(int=high << 64 | 1 << 63 | _splitmix64(seed + 1) % 2**62))


def _user_id(number: int) -> str:
    """Returns holdfast-bench's user of this session. The nodes refuse appends of another user."""
    seed = 2 * (_splitmix64(number) % USERS)
    return str(uuid.UUID(int=_splitmix64(seed) << 64 | _splitmix64(seed + 1), version=4))


class History:
    """Deterministically generates batches of events for new sessions and recent (active) ones."""

    def __init__(self, build: Path, n_active: int = ACTIVE_SESSIONS) -> None:
        self.text = run([build / "holdfast-bench", "--print-text"]).strip()
        self.ids: list[str] = []  # The ids of the sessions created so far, by number.
        self._n_active = n_active
        self._random = random.Random(0)

    def message(self, size: int) -> str:
        start = int(self._random.random() * (len(self.text) - size))
        return self.text[start : start + size]

    def n_finished(self) -> int:
        """The number of finished sessions. Sessions numbered below it get no more turns."""
        return max(len(self.ids) - self._n_active, len(self.ids) // 2)

    def batch(self) -> Iterator[tuple[int, list[tuple[str, str]]]]:
        """Yield session numbers, each with the types and the JSON data of its new events."""
        active = range(self.n_finished(), len(self.ids))
        new = range(active.stop, active.stop + BATCH_NEW_SESSIONS)
        self.ids += map(_session_id, new)
        continued = self._random.sample(active, min(len(active), BATCH_SESSIONS - len(new)))
        turns = [("question", QUESTION_BYTES), ("answer", ANSWER_BYTES)] * 2
        for number in (*continued, *new):
            yield number, [(kind, f'{{"text":"{self.message(size)}"}}') for kind, size in turns]


def _appends(history: History) -> list[str]:
    """The next batch as JSON operations. f-strings are several times faster than json.dumps()."""
    operations = []
    for number, events in history.batch():
        session = history.ids[number]
        rows = ",".join(f'{{"type":"{kind}","data":{data}}}' for kind, data in events)
        operations.append(
            f'{{"method":"POST","path":"sessions/{session}/events","body":{{"events":[{rows}],'
            f'"create":{{"agent_id":"bench-chat","user_id":"{_user_id(number)}"}}}}}}'
        )
    return operations


def _transact(api: Api, operations: list[str]) -> None:
    deadline = time.monotonic() + 120
    while True:
        try:
            api.request("POST", f"{NAMESPACE}/transactions", f'{{"ops":[{",".join(operations)}]}}')
            return
        except Busy:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.2)


def _send(api: Api, transactions: Iterable[list[str]]) -> None:
    pending: collections.deque[Future[None]] = collections.deque()
    with ThreadPoolExecutor(CONNECTIONS) as pool:
        for operations in transactions:
            pending.append(pool.submit(_transact, api, operations))
            if len(pending) > CONNECTIONS:
                pending.popleft().result()
    for future in pending:
        future.result()


def fill(api: Api, history: History, size_bytes: int) -> None:
    """Append batches until the node's state has at least this size."""

    def transactions() -> Iterator[list[str]]:
        while api.state_bytes() < size_bytes:
            yield from (_appends(history) for _ in range(10))

    _send(api, transactions())


def fill_sessions(api: Api, history: History, n_sessions: int) -> None:
    """Append batches until the node has this many sessions."""
    _send(api, (_appends(history) for _ in range(n_sessions // BATCH_NEW_SESSIONS)))


def _wait_until_purged(api: Api) -> None:
    """Waits until the expired sessions are purged, which is when the Raft log stops growing.

    No client is writing, so only maintenance adds log entries.
    """
    previous = None
    while (index := api.get("/v1/cluster")["applied_index"]) != previous:
        previous = index
        time.sleep(2)


def age(api: Api, history: History) -> None:
    """Fragment the state: three times, expire a tenth of the sessions and add as many new ones."""
    n_sessions = len(history.ids)
    n_batches = n_sessions // 10 // BATCH_NEW_SESSIONS
    finished = history.ids[: history.n_finished()]
    random.Random(0).shuffle(finished)

    def expiries() -> list[str]:
        return [
            f'{{"method":"PATCH","path":"sessions/{finished.pop()}","body":{{"ttl_ms":1}}}}'
            for _ in range(BATCH_NEW_SESSIONS)
        ]

    for _ in range(3):
        _send(api, (expiries() for _ in range(n_batches)))
        _wait_until_purged(api)
        _send(api, (_appends(history) for _ in range(n_batches)))
    n_left = api.get(f"{NAMESPACE}/stats")["sessions"]["active"]
    if n_left != n_sessions:
        raise Failed(f"aging left {n_left} sessions instead of {n_sessions}")
