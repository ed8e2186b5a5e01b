"""Runs an etcd cluster with default timeouts and without TLS. A learner acts as the standby."""

import base64
from collections.abc import Sequence

from large.programs import run

from .sites import address
from .system import API_PORT, PEER_PORT, STANDBY, VOTERS, Load, Result, System, request


def _peer_url(node: int) -> str:
    return f"http://{address(node)}:{PEER_PORT}"


def _encode(value: object) -> str:
    return base64.b64encode(str(value).encode()).decode()


class Etcd(System):
    title = "etcd"
    has_standby_reads = False
    extra_flags: Sequence[str] = ()

    def _start(self, node: int, members: Sequence[int], state: str) -> None:
        client_url = f"http://{address(node)}:{API_PORT}"
        flags = [
            f"--name=n{node}",
            f"--data-dir={self.directory}/n{node}",
            f"--listen-client-urls={client_url},http://127.0.0.1:{API_PORT}",
            f"--advertise-client-urls={client_url}",
            f"--listen-peer-urls={_peer_url(node)}",
            f"--initial-advertise-peer-urls={_peer_url(node)}",
            "--initial-cluster=" + ",".join(f"n{other}={_peer_url(other)}" for other in members),
            f"--initial-cluster-state={state}",
            "--strict-reconfig-check=false",  # Otherwise etcd refuses new members in its first 5 s.
        ]
        self.launch(node, ["etcd", *flags, *self.extra_flags])

    def start_voters(self) -> None:
        for node in VOTERS:
            self._start(node, VOTERS, "new")
        for node in VOTERS:
            self.wait_for_write(node)

    def start_standby(self) -> None:
        learner = {"peerURLs": [_peer_url(STANDBY)], "isLearner": True}
        request(VOTERS[0], "POST", "/v3/cluster/member/add", learner)
        # Write through each voter, so that all have applied the new membership. The learner exits
        # if it contacts a voter that does not know it yet.
        for node in VOTERS:
            self.wait_for_write(node)
        self._start(STANDBY, [*VOTERS, STANDBY], "existing")

    def leads(self, node: int) -> bool:
        status = request(node, "POST", "/v3/maintenance/status", {})
        return bool(status.get("leader") == status["header"]["member_id"])

    def write_mark(self, node: int, mark: int) -> None:
        request(node, "POST", "/v3/kv/put", {"key": _encode("mark"), "value": _encode(mark)})

    def read_mark(self, node: int) -> int:
        found = request(
            node, "POST", "/v3/kv/range", {"key": _encode("mark"), "serializable": True}
        )
        return int(base64.b64decode(found["kvs"][0]["value"])) if "kvs" in found else 0

    def load(self, node: int, load: Load) -> Result:
        program = self._build / "tools/compare/bench-etcd"
        arguments = load.operation, load.clients, load.seconds, load.warmup_s, load.value_bytes
        output = run([*self.sites.wrapper(node), program, API_PORT, *map(str, arguments)])
        per_s, p50_ms, _ = map(float, output.split())
        return Result(per_s, p50_ms)
