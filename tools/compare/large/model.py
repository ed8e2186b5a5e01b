"""The conditions under which both systems are measured."""

import contextlib
import dataclasses
import threading
import time
from collections.abc import Iterator
from pathlib import Path

from .cgroups import Group

COLD_CLIENTS = 16
CACHED_CLIENTS = 4
CACHED_READS_PER_S = 40
TURN_CLIENTS = 64


@dataclasses.dataclass(frozen=True)
class Model:
    build: Path
    work: Path
    ports: list[int]  # Two for each machine.
    seconds: int  # The duration of each load.
    transfer_rate: str
    memory_bytes: int
    first: Group  # The machine of the server.
    second: Group  # The machine of a restored server or a new member.


@dataclasses.dataclass
class Job:
    """The cost of a backup, a restore or a new member."""

    seconds: float = 0
    peak_anonymous_bytes: int = 0


@dataclasses.dataclass(frozen=True)
class Load:
    per_s: float
    p50_ms: float
    p99_ms: float

    @classmethod
    def of(cls, latencies_ms: list[float], per_s: float) -> "Load":
        ordered = sorted(latencies_ms)
        return cls(per_s, ordered[len(ordered) // 2], ordered[len(ordered) * 99 // 100])


@contextlib.contextmanager
def measured(group: Group) -> Iterator[Job]:
    """The job is complete after the block."""
    job, ended = Job(), threading.Event()

    def watch() -> None:
        while not ended.wait(0.02):
            job.peak_anonymous_bytes = max(job.peak_anonymous_bytes, group.anonymous_bytes())

    watcher = threading.Thread(target=watch)
    watcher.start()
    start = time.monotonic()
    try:
        yield job
    finally:
        job.seconds = time.monotonic() - start
        ended.set()
        watcher.join()
