"""Measures one system's latency, throughput, failover and standby lag at one round-trip time."""

import dataclasses
import statistics
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from large.programs import Failed
from large.table import say

from .sites import CUT, ZONES, Line
from .system import PATIENCE_S, STANDBY, VOTERS, Load, Result, System, wait_until

MBIT_PER_S = 100
BULK_CLIENTS = 128
BULK_BYTES = 32 << 10
MANY_CLIENTS = 1000
LAG_CLIENTS = 8
ATTEMPT_INTERVAL_S = 0.02

Rows = Iterator[tuple[str, float]]


def measure(system: System, node: int, load: Load) -> Result:
    """Runs the load. If a slow disk lets no request finish, repeats it for twice as long."""
    while True:
        result = system.load(node, load)
        if result.per_s > 0 and result.p50_ms > 0:
            return result
        problem = f"{load.clients} clients completed no request in {load.seconds:g} s"
        if load.seconds >= PATIENCE_S:
            raise Failed(problem)
        say(f"{system.title}: {problem}; measuring twice as long")
        load = dataclasses.replace(load, seconds=2 * load.seconds)


def _ms_until_write(system: System, node: int) -> float:
    """The time until a write succeeds. Attempts overlap, so client timeouts do not matter."""
    began_s = time.monotonic()
    acknowledged = threading.Event()
    errors = []

    def attempt() -> None:
        try:
            system.write_mark(node, 1)
        except Failed as error:
            errors.append(str(error))
        else:
            acknowledged.set()

    while not acknowledged.wait(ATTEMPT_INTERVAL_S):
        if time.monotonic() - began_s > PATIENCE_S:
            raise Failed(f"no write was acknowledged for {PATIENCE_S} s: {errors[-1:]}")
        threading.Thread(target=attempt, daemon=True).start()
    return 1000 * (time.monotonic() - began_s)


def _lag_ms(system: System, leader: int) -> float:
    """The time from a write's acknowledgment until the standby shows it."""
    mark = time.monotonic_ns() // 1000
    system.write_mark(leader, mark)
    began_s = time.monotonic()
    wait_until("the standby has a write", lambda: system.read_mark(STANDBY) == mark, 0.003)
    return 1000 * (time.monotonic() - began_s)


class Measurements:
    def __init__(self, system: System, round_trip_ms: int, seconds: float) -> None:
        self._system = system
        self._line = Line(round_trip_ms)
        self._round_trip_s = round_trip_ms / 1000
        self._seconds = seconds

    def _latency(self, node: int, operation: str, clients: int) -> float:
        warmup_s = 2 * self._round_trip_s if clients > 1 else 0
        seconds = self._seconds * max(0.25, 5 * self._round_trip_s)
        result = measure(self._system, node, Load(operation, clients, warmup_s, seconds))
        return result.p50_ms / self._line.round_trip_ms

    def _throughput(self, leader: int) -> Rows:
        warmup_s = 0.3 + 10 * self._round_trip_s  # Wait for TCP's slow start to end.
        seconds = self._seconds * max(1, 10 * self._round_trip_s)
        small = measure(self._system, leader, Load("put", MANY_CLIENTS, warmup_s, seconds))
        yield f"writes/s, {MANY_CLIENTS} clients", small.per_s

        self._system.sites.connect(Line(self._line.round_trip_ms, mbit_per_s=MBIT_PER_S))
        # Warm up for longer, because TCP overshoots the bandwidth limit once, and recovers slowly.
        warmup_s += 20 * self._round_trip_s
        bulk = measure(
            self._system, leader, Load("put", BULK_CLIENTS, warmup_s, seconds, BULK_BYTES)
        )
        self._system.sites.connect(self._line)
        share = bulk.per_s * BULK_BYTES * 8 / (MBIT_PER_S * 1e6)
        yield f"large writes, % of {MBIT_PER_S} Mbit/s", 100 * share

    def _settled_roles(self) -> tuple[int, int]:
        with ThreadPoolExecutor() as pool:
            list(pool.map(self._system.wait_for_write, VOTERS))
        return self._system.roles()

    def _cut_off_leader(self) -> float:
        leader, follower = self._system.roles()
        self._system.sites.connect(CUT, [leader])
        pause_ms = _ms_until_write(self._system, follower)
        self._system.sites.connect(self._line)
        self._system.roles()  # Wait until the former leader has stepped down.
        return pause_ms

    def _kill_leader(self) -> float:
        leader, follower = self._settled_roles()
        self._system.kill(leader)
        return _ms_until_write(self._system, follower)

    def far_voters(self) -> Rows:
        self._system.sites.connect(self._line)
        self._system.start_voters()
        leader, follower = self._system.roles()
        yield "write at the leader, round trips", self._latency(leader, "put", 1)
        yield "the same with 64 clients", self._latency(leader, "put", 64)
        yield "write at a follower, round trips", self._latency(follower, "put", 1)
        # Cut off the leader before measuring throughput, so that all nodes have reconnected by the
        # time that _kill_leader() runs.
        cut_off_ms = self._cut_off_leader()
        yield from self._throughput(self._settled_roles()[0])
        yield "failover, leader cut off, ms", cut_off_ms
        yield "failover, leader killed, ms", self._kill_leader()

    def far_standby(self) -> Rows:
        system = self._system
        system.sites.connect(ZONES)
        system.sites.connect(self._line, [STANDBY])
        system.start_voters()
        system.start_standby()
        leader, _ = system.roles()
        _lag_ms(system, leader)  # Wait until the standby has joined.
        if system.has_standby_reads:
            yield "read at a standby, round trips", self._latency(STANDBY, "get", 1)
        with ThreadPoolExecutor() as pool:
            load = pool.submit(measure, system, leader, Load("put", LAG_CLIENTS, 0, self._seconds))
            lags_ms = [_lag_ms(system, leader)]
            while not load.done():
                lags_ms.append(_lag_ms(system, leader))
        yield "lag of a standby, ms", statistics.median(lags_ms)
        yield "writes/s meanwhile", load.result().per_s
