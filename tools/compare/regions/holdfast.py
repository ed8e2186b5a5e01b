"""Runs a Holdfast cluster with default settings. Clients always use plain HTTP, as etcd's do."""

import json
from functools import partial

from large.api import NAMESPACE, Api
from large.programs import run

from .sites import address
from .system import API_PORT, PEER_PORT, STANDBY, VOTERS, Load, Result, System, request, wait_until

MARK = f"{NAMESPACE}/items/mark"


class Holdfast(System):
    title = "Holdfast"
    has_standby_reads = True

    def _security_flag(self) -> str:
        return "--allow-insecure-peers"

    def _start(self, node: int, *flags: str) -> None:
        identity = [
            f"--name=n{node}",
            f"--data-dir={self.directory}/n{node}",
            f"--api-address={address(node)}:{API_PORT}",
            f"--peer-address={address(node)}:{PEER_PORT}",
        ]
        self.launch(node, [self._build / "holdfastd", *identity, self._security_flag(), *flags])

    def start_voters(self) -> None:
        members = ",".join(f"n{node}={address(node)}:{PEER_PORT}" for node in VOTERS)
        for node in VOTERS:
            self._start(node, f"--initial-cluster={members}")
        for node in VOTERS:
            wait_until(f"n{node} is ready", Api(self.directory / f"n{node}").is_ready)

    def start_standby(self) -> None:
        self._start(STANDBY, f"--join={address(VOTERS[0])}:{API_PORT}", "--role=standby")

    def leads(self, node: int) -> bool:
        return bool(request(node, "GET", "/v1/cluster")["leader"] == f"n{node}")

    def write_mark(self, node: int, mark: int) -> None:
        request(node, "PUT", MARK, mark)

    def read_mark(self, node: int) -> int:
        return int(request(node, "GET", f"{MARK}?consistency=stale"))

    def load(self, node: int, load: Load) -> Result:
        flags = [
            f"--endpoint=http://{address(node)}:{API_PORT}",
            f"--workload={load.operation}",
            f"--connections={load.clients}",
            f"--warmup={load.warmup_s:.3f}",
            f"--duration={load.seconds:.3f}",
            f"--value-size={load.value_bytes}",
            "--output=json",
        ]
        report = json.loads(
            run([*self.sites.wrapper(node), self._build / "holdfast-bench", *flags])
        )
        return Result(report["rate_per_s"], report["latency_ms"]["p50"])


class EncryptedHoldfast(Holdfast):
    title = "Holdfast, TLS"

    def _security_flag(self) -> str:
        return f"--authority={self.directory}/authority.pem"

    def start_voters(self) -> None:
        holdfast = self._build / "holdfast"
        run([holdfast, "tls", "new", self.directory / "authority.pem"])
        super().start_voters()
        run([holdfast, "-e", self.directory / "n1", "token", "set", "anonymous", "admin"])
        for node in VOTERS:
            wait_until(f"n{node} needs no token", partial(request, node, "GET", "/v1/cluster"))
