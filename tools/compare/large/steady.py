"""Measures the latency of chat turns that arrive at a fixed rate, well below the capacity."""

import contextlib
import dataclasses
import time
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Protocol

from .log_writes import log_writes
from .model import STEADY_TURNS_PER_S, Load, Model, Turn
from .volume import LENIENT, STRICT, Request

WARMUP_S = 5
BUSY_TURNS_PER_S = 250


class Server(Protocol):
    title: str

    def cold_server(self) -> contextlib.AbstractContextManager[None]: ...

    def steady_turns(self, per_s: int) -> contextlib.AbstractContextManager[list[Turn]]:
        """Runs chat turns at this rate. On exit, the list has all turns due during the block."""

    def log_files(self) -> Iterable[Path]:
        """The files that a commit may write to."""


@dataclasses.dataclass(frozen=True)
class Observed:
    turns: list[Turn]
    log_writes: list[Request]

    def figures(self, title: str, start_s: float, end_s: float) -> dict[str, float]:
        """The figures of the turns that were due in this period, whenever they ended."""
        latencies_ms = [turn.latency_ms for turn in self.turns if start_s <= turn.due_s <= end_s]
        waits_ms = [row.wait_ms for row in self.log_writes if start_s <= row.arrival_s <= end_s]
        figures = {}
        if latencies_ms:
            load = Load.of(latencies_ms, len(latencies_ms) / (end_s - start_s))
            figures[f"{title}: turn, p50, ms"] = load.p50_ms
            figures[f"{title}: turn, p99, ms"] = load.p99_ms
        if waits_ms:
            figures[f"{title}: log wait, p99, ms"] = Load.of(waits_ms, 0).p99_ms
        return figures


@contextlib.contextmanager
def observed(model: Model, server: Server, per_s: int = STEADY_TURNS_PER_S) -> Iterator[Observed]:
    """Runs turns on a running server. Yields after a warm-up; the result is complete on exit."""
    volume = model.machines[0].volume
    with log_writes(volume, server.log_files) as writes, server.steady_turns(per_s) as turns:
        time.sleep(min(WARMUP_S, model.warmup_s))
        yield Observed(turns, writes)


def rounds(
    model: Model, server: Server, title: str, per_s: int, long_s: int = 0
) -> Iterator[dict[str, float]]:
    """Yields the figures of consecutive rounds, and then those of the first `long_s` seconds."""
    with observed(model, server, per_s) as load:
        start_s = time.time()
        time.sleep(max(model.rounds * model.seconds, long_s))
    for number in range(model.rounds):
        round_s = start_s + number * model.seconds
        yield load.figures(title, round_s, round_s + model.seconds)
    if long_s:
        yield load.figures(f"{title}, for {long_s} s", start_s, start_s + long_s)


def measure(model: Model, server: Server, long_s: int) -> Iterator[dict[str, float]]:
    """Runs both rates on both kinds of disk. The first load continues for `long_s` seconds."""
    for behavior in STRICT, LENIENT:
        for per_s in STEADY_TURNS_PER_S, BUSY_TURNS_PER_S:
            with server.cold_server(), model.behaving(behavior):
                yield from rounds(model, server, f"{behavior.name}, {per_s}/s", per_s, long_s)
            long_s = 0
