"""The interface of a cluster under measurement. Node N runs at site N."""

import abc
import contextlib
import dataclasses
import http.client
import json
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from large.programs import Command, Failed, command_line

from .sites import Sites, address

VOTERS = (1, 2, 3)
STANDBY = 4
API_PORT = 7080  # Fixed ports are safe, because each site is a new network namespace.
PEER_PORT = 7081
PATIENCE_S = 30


@dataclasses.dataclass
class Load:
    operation: str  # "put", or a linearizable "get".
    clients: int
    warmup_s: float
    seconds: float
    value_bytes: int = 256


@dataclasses.dataclass
class Result:
    per_s: float
    p50_ms: float


def request(node: int, method: str, target: str, body: object = None) -> Any:
    connection = http.client.HTTPConnection(address(node), API_PORT, timeout=5)
    with contextlib.closing(connection):
        try:
            text = None if body is None else json.dumps(body)
            connection.request(method, target, text, {"Content-Type": "application/json"})
            response = connection.getresponse()
            content = response.read()
        except (OSError, http.client.HTTPException) as error:
            raise Failed(f"n{node}: {method} {target}: {error}") from error
    if response.status >= 300:
        raise Failed(f"n{node}: {method} {target}: {response.status} {content[:300]!r}")
    return json.loads(content) if content else None


def wait_until(what: str, condition: Callable[[], object], interval_s: float = 0.02) -> None:
    """Polls `condition` until it is true. If it raises Failed, that counts as false."""
    deadline = time.monotonic() + PATIENCE_S
    cause = ""
    while time.monotonic() < deadline:
        try:
            if condition():
                return
        except Failed as error:
            cause = f": {error}"
        time.sleep(interval_s)
    raise Failed(f"waited {PATIENCE_S} s until {what}{cause}")


class Servers:
    """At most one process at each site, and a directory for their data and logs."""

    def __init__(self, sites: Sites, work: Path) -> None:
        self.sites = sites
        self.directory = Path(tempfile.mkdtemp(dir=work))
        self._processes: dict[int, subprocess.Popen[bytes]] = {}
        self._commands: dict[int, Command] = {}

    def launch(self, node: int, command: Command) -> None:
        self._commands[node] = command
        with (self.directory / f"n{node}.log").open("a") as log:
            self._processes[node] = subprocess.Popen(
                command_line([*self.sites.wrapper(node), *command]),
                stdout=log,
                stderr=log,
                start_new_session=True,
            )

    def kill(self, node: int, number: signal.Signals = signal.SIGKILL) -> None:
        self._processes[node].send_signal(number)

    def restart(self, node: int) -> None:
        self.kill(node)
        self._processes[node].wait()
        self.launch(node, self._commands[node])

    def close(self) -> None:
        for node in self._processes:
            self.kill(node)
        for process in self._processes.values():
            process.wait()
        shutil.rmtree(self.directory)


class System(Servers, abc.ABC):
    title: str
    has_standby_reads: bool  # Whether a standby serves linearizable reads.

    def __init__(self, sites: Sites, build: Path, work: Path) -> None:
        super().__init__(sites, work)
        self._build = build

    @abc.abstractmethod
    def start_voters(self) -> None:
        """Start the voters, and return when they serve requests."""

    @abc.abstractmethod
    def start_standby(self) -> None:
        """Start the standby. It may still be joining when this returns."""

    @abc.abstractmethod
    def leads(self, node: int) -> bool: ...

    @abc.abstractmethod
    def write_mark(self, node: int, mark: int) -> None:
        """Store a number under a fixed key."""

    @abc.abstractmethod
    def read_mark(self, node: int) -> int:
        """Read the number that write_mark() stored, from the node's local state (a stale read)."""

    @abc.abstractmethod
    def load(self, node: int, load: Load) -> Result:
        """Run the load generator at the node's site."""

    def roles(self) -> tuple[int, int]:
        """Wait until exactly one node leads, and return the leader and a follower."""
        leaders: list[int] = []

        def has_one_leader() -> bool:
            leaders[:] = filter(self.leads, VOTERS)
            return len(leaders) == 1

        wait_until("one node leads", has_one_leader)
        return leaders[0], leaders[0] % len(VOTERS) + 1

    def wait_for_write(self, node: int) -> None:
        def write() -> bool:
            self.write_mark(node, 1)
            return True

        wait_until(f"n{node} accepts a write", write)
