"""The measurements of one Holdfast node. Each starts the node with an empty page cache."""

import contextlib
import json
import random
import shutil
import time
from concurrent.futures import ThreadPoolExecutor

from .api import NAMESPACE, Api
from .cgroups import Group, evict
from .history import ACTIVE_SESSIONS, FEW_ACTIVE_SESSIONS, History, age, fill
from .model import (
    CACHED_CLIENTS,
    CACHED_READS_PER_S,
    COLD_CLIENTS,
    TURN_CLIENTS,
    Job,
    Load,
    Model,
    measured,
)
from .programs import PATIENCE_S, Command, Failed, run, serving
from .table import say

REPLAYED_TURNS_PER_S = 2000  # While they are written.


class Node:
    def __init__(self, model: Model, number: int) -> None:
        self._model = model
        self.name = f"n{number}"
        self.directory = model.work / self.name
        self.api = Api(self.directory)
        self.address = f"127.0.0.1:{model.ports[2 * number - 2]}"
        self.peer_address = f"127.0.0.1:{model.ports[2 * number - 1]}"
        self.identity = [
            f"--name={self.name}",
            f"--data-dir={self.directory}",
            f"--api-address={self.address}",
            f"--peer-address={self.peer_address}",
        ]

    def running(self, group: Group | None, *flags: str) -> contextlib.AbstractContextManager[None]:
        """Without a group, the node runs as fast as it can."""
        rate = self._model.transfer_rate if group else "2G"
        settings = [*self.identity, "--archive-local-space=0", f"--transfer-rate={rate}", *flags]
        command: Command = [self._model.build / "holdfastd", *settings]
        return serving(command, group, self.directory.with_suffix(".log"), self.api.is_ready)

    def administer(self, *arguments: str) -> None:
        run([self._model.build / "holdfast", "-e", self.directory, f"-t{PATIENCE_S}s", *arguments])


class Holdfast:
    title = "Holdfast"

    def __init__(self, model: Model, size_bytes: int, *, is_aged: bool = False) -> None:
        """Store the history and make the first full backup, without limits."""
        self._model = model
        self._node, self._other = Node(model, 1), Node(model, 2)
        self._prepared = model.work / "prepared"
        self._url = f"file://{self._node.directory}/archive"
        self.history = History(model.build, FEW_ACTIVE_SESSIONS if is_aged else ACTIVE_SESSIONS)
        node = self._node
        with node.running(None, "--archive=none", f"--initial-cluster=n1={node.peer_address}"):
            fill(node.api, self.history, size_bytes)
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

    def close(self) -> None:
        shutil.rmtree(self._node.directory)
        if self._prepared.exists():
            shutil.rmtree(self._prepared)

    def _cold_node(self) -> contextlib.AbstractContextManager[None]:
        evict(self._node.directory)
        return self._node.running(self._model.first)

    def _bench(self, *flags: str) -> str:
        common = [f"--endpoint={self._node.address}", "--warmup=0", "--output=json"]
        return run([self._model.build / "holdfast-bench", *common, *flags])

    def _load(self, *flags: str) -> Load:
        report = json.loads(self._bench(f"--duration={self._model.seconds}", *flags))
        return Load(report["rate_per_s"], report["latency_ms"]["p50"], report["latency_ms"]["p99"])

    def _check_copy(self) -> None:
        n_events = self._other.api.get(f"{NAMESPACE}/stats")["events"]
        if n_events < self._n_events:
            raise Failed(f"the copy has only {n_events} of {self._n_events} events")

    def backup(self) -> Job:
        with self._cold_node():
            # An unchanged state would need no new backup.
            self._node.api.request("PUT", f"{NAMESPACE}/items/changed", str(time.time()))
            with measured(self._model.first) as job:
                self._node.administer("archive", "now")
        return job

    def restore(self) -> Job:
        group, url = self._model.second, self._url
        evict(self._node.directory)
        with contextlib.ExitStack() as stack:
            with measured(group) as job:
                run([self._model.build / "holdfast", "restore", url, *self._other.identity], group)
                stack.enter_context(self._other.running(group, "--archive=none"))
            self._check_copy()
        shutil.rmtree(self._other.directory)
        return job

    def prepare_and_continue(self, n_turns: int) -> int:
        """Prepare a restore, and then archive about so many turns. Returns their number."""
        node, program = self._node, self._model.build / "holdfast"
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
        # The node may have made another, because a restore would take long.
        for directory in set(node.directory.glob("archive/*/*/full/*")) - fulls:
            shutil.rmtree(directory)
        return int(json.loads(report)["latency_ms"]["count"])

    def finish_prepared(self) -> Job:
        shutil.copytree(self._prepared, self._other.directory)
        evict(self._other.directory)
        return self.restore()

    def join(self) -> Job:
        flags = [f"--join=http://{self._node.address}", "--role=standby", "--archive=none"]
        with self._cold_node(), contextlib.ExitStack() as stack:
            with measured(self._model.second) as job:
                stack.enter_context(self._other.running(self._model.second, *flags))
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
        """Reads of random histories, and meanwhile of one cached row."""
        pace = [f"--connections={CACHED_CLIENTS}", f"--rate={CACHED_READS_PER_S}"]
        with self._cold_node(), ThreadPoolExecutor(COLD_CLIENTS) as pool:
            self._node.api.request("GET", f"{NAMESPACE}/items?values=true")
            start = time.monotonic()
            clients = pool.map(self._read_histories, [start + self._model.seconds] * COLD_CLIENTS)
            cached = self._load("--workload=get", "--keys=1", *pace)
            cold_ms = [latency for client in clients for latency in client]
            return Load.of(cold_ms, len(cold_ms) / (time.monotonic() - start)), cached

    def turns(self) -> Load:
        with self._cold_node():
            return self._load("--workload=turns", f"--connections={TURN_CLIENTS}")
