"""Measures chat turns in a steady state: a warm-up, and then all rounds without a restart."""

import dataclasses
import statistics
import time
from collections.abc import Callable, Iterator, Sequence

from .model import TURN_CLIENTS, Load, Machine, Model, measured


@dataclasses.dataclass(frozen=True)
class Round:
    """The figures of one round. Disk figures are per turn, averaged over the machines."""

    per_s: float
    p99_ms: float
    reads: float
    writes: float
    written_kib: float
    peak_anonymous_bytes: int

    def figures(self) -> dict[str, float]:
        return {
            f"turns/s, {TURN_CLIENTS} clients": self.per_s,
            "turn, p99, ms": self.p99_ms,
            "disk requests per turn": self.reads + self.writes,
            "reads per turn": self.reads,
            "written per turn, KiB": self.written_kib,
            "peak anonymous memory, MiB": self.peak_anonymous_bytes / 2**20,
        }


def steady_rounds(
    model: Model, machines: Sequence[Machine], load: Callable[[int], Load]
) -> Iterator[Round]:
    """Yields the figures of each round. `load(seconds)` runs chat turns for that long.

    Each round begins where the last one ended, so the time and the requests between two loads are
    counted too.
    """
    if model.warmup_s:
        load(model.warmup_s)
    start, before = time.monotonic(), [machine.volume.requests() for machine in machines]
    for _ in range(model.rounds):
        with measured(machines[0].group) as job:
            turns = load(model.seconds)
        end, after = time.monotonic(), [machine.volume.requests() for machine in machines]
        changes = list(zip(before, after, strict=True))
        yield Round(
            per_s=turns.count / (end - start),
            p99_ms=turns.p99_ms,
            reads=statistics.mean(b.reads - a.reads for a, b in changes) / turns.count,
            writes=statistics.mean(b.writes - a.writes for a, b in changes) / turns.count,
            written_kib=statistics.mean(b.written_bytes - a.written_bytes for a, b in changes)
            / (1024 * turns.count),
            peak_anonymous_bytes=job.peak_anonymous_bytes,
        )
        start, before = end, after
