"""The machines, limits, loads and result types that the Holdfast and PostgreSQL runs share."""

import contextlib
import dataclasses
import threading
import time
from collections.abc import Iterator
from pathlib import Path

from .cgroups import Group
from .programs import run
from .volume import STRICT, Behavior, Volume

COLD_CLIENTS = 16
CACHED_CLIENTS = 4
CACHED_READS_PER_S = 40
TURN_CLIENTS = 64
STEADY_TURNS_PER_S = 60  # The light load, also beside a backup.


@dataclasses.dataclass(frozen=True)
class Machine:
    volume: Volume
    group: Group


@dataclasses.dataclass(frozen=True)
class Model:
    build: Path
    ports: list[int]  # Two for each machine: the API port and the peer port.
    rounds: int
    seconds: int  # The duration of each load.
    warmup_s: int  # The duration of the warm-up before the rounds of chat turns.
    transfer_rate: str
    memory_bytes: int
    iops: int
    bytes_per_s: int
    # The server runs on the first machine. A restored server or a new member runs on the second.
    machines: list[Machine]

    def limit_volumes(self, behavior: Behavior = STRICT) -> None:
        for machine in self.machines:
            machine.volume.limit(self.iops, self.bytes_per_s, behavior)

    @contextlib.contextmanager
    def behaving(self, behavior: Behavior) -> Iterator[None]:
        self.limit_volumes(behavior)
        yield
        self.limit_volumes()

    @contextlib.contextmanager
    def unlimited(self) -> Iterator[None]:
        """Lifts the disk limits during the block. Then syncs the volumes and limits them again."""
        for machine in self.machines:
            machine.volume.limit(0, 0)
        yield
        run(["sync", "--file-system", *(machine.volume.path for machine in self.machines)])
        self.limit_volumes()

    @contextlib.contextmanager
    def with_memory(self, memory_bytes: int) -> Iterator["Model"]:
        """Yields a model with the same volumes, but with this memory limit on each machine."""
        with contextlib.ExitStack() as stack:
            machines = []
            for machine in self.machines:
                group = Group(f"{machine.volume.path.name}-again", memory_bytes)
                stack.callback(group.close)
                machines.append(Machine(machine.volume, group))
            yield dataclasses.replace(self, memory_bytes=memory_bytes, machines=machines)


@dataclasses.dataclass
class Job:
    """The cost of making a backup, restoring one, or adding a member."""

    seconds: float = 0
    peak_anonymous_bytes: int = 0
    # The remaining fields are set only for a restore of Holdfast.
    start_seconds: float = 0
    reads: int = 0
    writes: int = 0
    written_bytes: int = 0


@dataclasses.dataclass(frozen=True)
class Turn:
    end_s: float  # Unix time.
    latency_ms: float

    @property
    def due_s(self) -> float:
        return self.end_s - self.latency_ms / 1000


@dataclasses.dataclass(frozen=True)
class Load:
    count: int
    per_s: float
    p50_ms: float
    p99_ms: float

    @classmethod
    def of(cls, latencies_ms: list[float], per_s: float) -> "Load":
        ordered, n = sorted(latencies_ms), len(latencies_ms)
        return cls(n, per_s, ordered[n // 2], ordered[n * 99 // 100])


@contextlib.contextmanager
def measured(group: Group) -> Iterator[Job]:
    """Measures the block's duration and peak memory. The Job is filled in when the block exits."""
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
