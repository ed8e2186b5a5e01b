"""The measurements of Holdfast. Each starts its nodes with an empty page cache."""

import contextlib
import copy
import json
import random
import shutil
import signal
import time
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from . import steady
from .api import NAMESPACE, Api
from .cgroups import Group, evict
from .history import ACTIVE_SESSIONS, FEW_ACTIVE_SESSIONS, History, age, fill, fill_sessions
from .model import (
    CACHED_CLIENTS,
    CACHED_READS_PER_S,
    COLD_CLIENTS,
    STEADY_TURNS_PER_S,
    TURN_CLIENTS,
    Job,
    Load,
    Model,
    Turn,
    measured,
)
from .programs import PATIENCE_S, Command, Failed, printing, run, serving
from .pull import Pull
from .table import say
from .turns import Round, steady_rounds

# The rate at which prepare_and_continue() writes the chat turns that a restore later replays.
REPLAYED_TURNS_PER_S = 2000


class Node:
    def __init__(self, model: Model, build: Path, title: str, number: int) -> None:
        self._model = model
        self._build = build
        self.name = f"n{number}"
        self.directory = model.machines[number - 1].volume.path / title
        self.api = Api(self.directory)
        self.address = f"127.0.0.1:{model.ports[2 * number - 2]}"
        self.peer_address = f"127.0.0.1:{model.ports[2 * number - 1]}"
        self.identity = [
            f"--name={self.name}",
            f"--data-dir={self.directory}",
            f"--api-address={self.address}",
            f"--peer-address={self.peer_address}",
        ]

    def running(
        self, group: Group | None, *flags: str, stop: signal.Signals = signal.SIGINT
    ) -> contextlib.AbstractContextManager[None]:
        """Runs the node during the block. Without a cgroup, it has no memory limit."""
        rate = self._model.transfer_rate if group else "2G"
        settings = [*self.identity, "--archive-local-space=0", f"--transfer-rate={rate}", *flags]
        command: Command = [self._build / "holdfastd", *settings]
        return serving(command, group, self.directory.with_suffix(".log"), self.api.is_ready, stop)

    def administer(self, *arguments: str) -> None:
        run([self._build / "holdfast", "-e", self.directory, f"-t{PATIENCE_S}s", *arguments])


class Holdfast:
    def __init__(
        self,
        model: Model,
        size_bytes: int,
        *,
        is_aged: bool = False,
        earlier: Path | None = None,
        n_sessions: int = 0,
    ) -> None:
        """Fill a node with chats and make its first full backup, without disk or memory limits.

        With `n_sessions`, the size does not count. It lags behind by what a build has not flushed.
        """
        self.title = "earlier" if earlier else "Holdfast"
        self._model = model
        self._build = earlier or model.build
        self._nodes = [Node(model, self._build, self.title, number) for number in (1, 2, 3)]
        self._node, self._other = self._nodes[:2]
        self._first, self._second = (machine.group for machine in model.machines[:2])
        self._prepared = self._other.directory.with_name("prepared")
        self._url = f"file://{self._node.directory}/archive"
        self.history = History(model.build, FEW_ACTIVE_SESSIONS if is_aged else ACTIVE_SESSIONS)
        with model.unlimited():
            self._fill(size_bytes, n_sessions, is_aged)

    def _fill(self, size_bytes: int, n_sessions: int, is_aged: bool) -> None:
        node = self._node
        with node.running(None, "--archive=none", f"--initial-cluster=n1={node.peer_address}"):
            if n_sessions:
                fill_sessions(node.api, self.history, n_sessions)
            else:
                fill(node.api, self.history, size_bytes)
            # Aging replaces sessions, so the same number is left afterwards.
            self.n_sessions_before_aging = len(self.history.ids)
            if is_aged:
                say("aging")
                age(node.api, self.history)
            self._bench("--workload=get", "--keys=1", "--fill", "--duration=0")
        say("making the first full backup")
        with node.running(None):
            while not (archive := node.api.get("/v1/archives")["repositories"][0])["fulls"]:
                if archive["error"]:
                    raise Failed(f"the first full backup failed: {archive['error']}")
                time.sleep(0.2)
            self.state_bytes = node.api.state_bytes()
            self._n_events = node.api.get(f"{NAMESPACE}/stats")["events"]

    def run_by(self, title: str, build: Path) -> "Holdfast":
        """Returns a copy that runs another build on the same data directory."""
        other = copy.copy(self)
        other.title, other._build = title, build
        other._nodes = [Node(self._model, build, self.title, number) for number in (1, 2, 3)]
        other._node, other._other = other._nodes[:2]
        return other

    def close(self) -> None:
        shutil.rmtree(self._node.directory)
        if self._prepared.exists():
            shutil.rmtree(self._prepared)

    @contextlib.contextmanager
    def cold_server(self) -> Iterator[None]:
        """Runs the node with an empty page cache. Yields once it has checked its archive."""
        evict(self._node.directory)
        with self._node.running(self._first):
            while not (archives := self._node.api.get("/v1/archives"))["items"]:
                if error := archives["repositories"][0]["error"]:
                    raise Failed(f"the node cannot read its archive: {error}")
                time.sleep(0.2)
            time.sleep(0.2)
            yield

    def _bench(self, *flags: str) -> str:
        common = [f"--endpoint={self._node.address}", "--warmup=0", "--output=json"]
        return run([self._model.build / "holdfast-bench", *common, *flags])

    def _load(self, seconds: int, *flags: str) -> Load:
        report = json.loads(self._bench(f"--duration={seconds}", *flags))
        latency = report["latency_ms"]
        return Load(latency["count"], report["rate_per_s"], latency["p50"], latency["p99"])

    def _check_copy(self) -> None:
        n_events = self._other.api.get(f"{NAMESPACE}/stats")["events"]
        if n_events < self._n_events:
            raise Failed(f"the copy has only {n_events} of {self._n_events} events")

    def backup(self) -> Job:
        with self.cold_server():
            # Change the state first, because an unchanged state would need no new backup.
            self._node.api.request("PUT", f"{NAMESPACE}/items/changed", str(time.time()))
            with measured(self._first) as job:
                self._node.administer("archive", "now")
        return job

    def backup_beside_turns(self) -> dict[str, float]:
        with self.cold_server(), steady.observed(self._model, self) as load:
            start_s = time.time()
            self._node.administer("archive", "now")
            end_s = time.time()
        return {"full backup: s": end_s - start_s, **load.figures("full backup", start_s, end_s)}

    def restore(self, build: Path | None = None) -> Job:
        build = build or self._build
        group, other = self._second, Node(self._model, build, self.title, 2)
        volume = self._model.machines[1].volume
        evict(self._node.directory)
        before = volume.requests()
        with contextlib.ExitStack() as stack:
            with measured(group) as job:
                run([build / "holdfast", "restore", self._url, *other.identity], group)
                restored = time.monotonic()
                stack.enter_context(other.running(group, "--archive=none"))
                job.start_seconds = time.monotonic() - restored
            after = volume.requests()
            job.reads, job.writes = after.reads - before.reads, after.writes - before.writes
            job.written_bytes = after.written_bytes - before.written_bytes
            self._check_copy()
        shutil.rmtree(other.directory)
        return job

    def prepare_and_continue(self, n_turns: int) -> int:
        """Prepare a restore, then write and archive about `n_turns` turns. Return their count."""
        node, program = self._node, self._build / "holdfast"
        run([program, "restore", self._url, f"--data-dir={self._prepared}", "--prepare"])
        fulls = set(node.directory.glob("archive/*/*/full/*"))
        with node.running(None, "--archive-interval=1"):
            report = self._bench(
                "--workload=turns",
                f"--connections={TURN_CLIENTS}",
                f"--rate={REPLAYED_TURNS_PER_S}",
                f"--duration={max(1000 * n_turns // REPLAYED_TURNS_PER_S, 1)}ms",
            )
            self._n_events = node.api.get(f"{NAMESPACE}/stats")["events"]
            revision = node.api.get("/v1/cluster")["revision"]
            while node.api.get("/v1/archives")["repositories"][0]["revision"] < revision:
                time.sleep(0.2)
        # Delete any newer full backup, which the node may have made to shorten a restore.
        for directory in set(node.directory.glob("archive/*/*/full/*")) - fulls:
            shutil.rmtree(directory)
        return int(json.loads(report)["latency_ms"]["count"])

    def finish_prepared(self, build: Path | None = None) -> Job:
        with self._model.unlimited():
            shutil.copytree(self._prepared, self._other.directory)
        evict(self._other.directory)
        return self.restore(build)

    def join(self) -> Job:
        flags = [f"--join=http://{self._node.address}", "--role=standby", "--archive=none"]
        with self.cold_server(), contextlib.ExitStack() as stack:
            with measured(self._second) as job:
                stack.enter_context(self._other.running(self._second, *flags))
            self._check_copy()
            self._node.administer("member", "remove", self._other.name)
        shutil.rmtree(self._other.directory)
        return job

    def _read_histories(self, deadline: float) -> list[float]:
        latencies_ms = []
        while (start := time.monotonic()) < deadline:
            session = random.choice(self.history.ids)
            target = f"{NAMESPACE}/sessions/{session}/events?order=desc&limit=20"
            self._node.api.request("GET", target)
            latencies_ms.append(1000 * (time.monotonic() - start))
        return latencies_ms

    def reads(self) -> tuple[Load, Load]:
        """Measures reads of random sessions' events, and concurrent reads of one cached item."""
        pace = [f"--connections={CACHED_CLIENTS}", f"--rate={CACHED_READS_PER_S}"]
        with self.cold_server(), ThreadPoolExecutor(COLD_CLIENTS) as pool:
            self._node.api.request("GET", f"{NAMESPACE}/items?values=true")
            start = time.monotonic()
            clients = pool.map(self._read_histories, [start + self._model.seconds] * COLD_CLIENTS)
            cached = self._load(self._model.seconds, "--workload=get", "--keys=1", *pace)
            cold_ms = [latency for client in clients for latency in client]
            return Load.of(cold_ms, len(cold_ms) / (time.monotonic() - start)), cached

    @contextlib.contextmanager
    def _discarding_changes(self) -> Iterator[None]:
        """After the block, restores the first node's data, and deletes the other nodes' data."""
        kept = self._node.directory.with_suffix(".kept")
        with self._model.unlimited():
            run(["cp", "-a", self._node.directory, kept])
        evict(kept)
        yield
        with self._model.unlimited():
            for node in self._nodes:
                if node.directory.exists():
                    shutil.rmtree(node.directory)
            kept.rename(self._node.directory)

    def _add_voters(self) -> None:
        with self._model.unlimited(), contextlib.ExitStack() as stack:
            stack.enter_context(self._node.running(None, "--archive=none"))
            for node in self._nodes[1:]:
                join = f"--join=http://{self._node.address}"
                stack.enter_context(node.running(None, "--archive=none", join))
            while any(m["role"] != "voter" for m in self._node.api.get("/v1/cluster")["members"]):
                time.sleep(0.2)

    @contextlib.contextmanager
    def _cold_nodes(self, model: Model, n_nodes: int, archive: str) -> Iterator[None]:
        """Runs one node or a cluster with empty page caches, and then discards their changes."""
        with self._discarding_changes(), contextlib.ExitStack() as stack:
            if n_nodes > 1:
                self._add_voters()
            # Start the nodes in parallel, because none is ready without a majority. The pool must
            # outlive them, because --pdeathsig kills a node when the starting thread exits.
            pool = stack.enter_context(ThreadPoolExecutor(n_nodes))
            servers = []
            for node, machine in zip(self._nodes[:n_nodes], model.machines, strict=False):
                evict(node.directory)
                servers.append(node.running(machine.group, f"--archive={archive}"))
            list(pool.map(stack.enter_context, servers))
            yield

    def turns(
        self, model: Model, *load_flags: str, archive: str = "none", is_cluster: bool = False
    ) -> Iterator[Round]:
        nodes = self._nodes if is_cluster else [self._node]
        machines = model.machines[: len(nodes)]
        flags = ["--workload=turns", f"--connections={TURN_CLIENTS}", *load_flags]
        flags += [f"--endpoint={node.address}" for node in nodes[1:]]
        with self._cold_nodes(model, len(nodes), archive):
            yield from steady_rounds(model, machines, lambda seconds: self._load(seconds, *flags))

    def steady_cluster(self) -> Iterator[dict[str, float]]:
        """The light load on three nodes, each with its own disk. The clients use the first."""
        with self._cold_nodes(self._model, len(self._nodes), "none"):
            title = f"three nodes, {STEADY_TURNS_PER_S}/s"
            yield from steady.rounds(self._model, self, title, STEADY_TURNS_PER_S)

    def log_files(self) -> Iterable[Path]:
        return self._node.directory.glob("raft/open-*")

    @contextlib.contextmanager
    def steady_turns(self, per_s: int) -> Iterator[list[Turn]]:
        # Keep the load generator's output off the throttled volumes.
        output = self._model.machines[0].volume.path.with_name("turns.log")
        command: Command = [
            self._model.build / "holdfast-bench",
            f"--endpoint={self._node.address}",
            "--workload=turns",
            "--print-turns",
            f"--connections={TURN_CLIENTS}",
            f"--rate={per_s}",
            f"--duration={PATIENCE_S}",
        ]
        turns: list[Turn] = []
        with printing(command, output, signal.SIGTERM) as check:
            yield turns
            end_s = time.time()
            # Wait until the turns scheduled before end_s have finished. Each client has at most one
            # turn in flight, so assume that they have once 2 * TURN_CLIENTS later turns are done.
            while sum(turn.due_s > end_s for turn in turns) < 2 * TURN_CLIENTS:
                time.sleep(0.5)
                check()
                lines = output.read_text().split("\n")[:-1]
                turns[:] = (Turn(int(end) / 1000, float(ms)) for end, ms in map(str.split, lines))

    def pulls(self, directory: Path) -> dict[str, Pull]:
        file = directory / "backup.image"
        save: Command = [self._build / "holdfast", "-e", self._node.address, "snapshot", "save"]
        backup = Pull([*save, "--max-age=36h", file])
        return {"snapshot": Pull([*save, file], is_written_first=True), "backup": backup}

    def starts_after_kill(self, model: Model) -> Iterator[float]:
        """Kills the node after each load, and yields the seconds from restart to the first read."""
        node, group = self._node, model.machines[0].group
        with self._discarding_changes():
            for number in range(model.rounds + 1):
                evict(node.directory)
                start = time.monotonic()
                with node.running(group, "--archive=none", stop=signal.SIGKILL):
                    node.api.get(f"{NAMESPACE}/stats")
                    if number > 0:
                        yield time.monotonic() - start
                    if number < model.rounds:
                        flags = ["--workload=turns", f"--connections={TURN_CLIENTS}"]
                        self._load(model.seconds, *flags)
