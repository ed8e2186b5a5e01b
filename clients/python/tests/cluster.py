"""Real nodes for tests. HOLDFASTD is the program."""

import os
import random
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from holdfast_client import AsyncHoldfast, Holdfast

# The one limit for waiting, as in tests/lib/base/patience.h. It only detects a hang.
PATIENCE_S = 120
DAEMON = Path(os.environ.get("HOLDFASTD", "holdfastd")).resolve()

# Each claim is a descriptor, so a test that takes thousands of ports keeps only the latest.
MOST_CLAIMS = 256
_claims = []
# A node ends with the thread that has started it, so one thread that lasts starts them all.
_starter = ThreadPoolExecutor(1)


def rounds(few, many):
    """How many rounds a test makes: few, or many in the full run."""
    return int(os.environ.get("HOLDFAST_TEST_ROUNDS") or 0) * many or few


def until(condition):
    """Waits until the condition returns something true, and returns that."""
    end = time.monotonic() + PATIENCE_S
    while not (value := condition()):
        assert time.monotonic() < end, "the condition did not come true"
        time.sleep(0.02)
    return value


def take_port():
    """A free port that no other test gets while it is claimed, as tools/free-ports.sh does."""
    while True:
        port = random.SystemRandom().randrange(10240, 32240)
        claim = socket.socket(socket.AF_UNIX)
        try:
            claim.bind(f"\0holdfast-port-{port}")
            socket.create_server(("127.0.0.1", port)).close()
        except OSError:
            claim.close()
        else:
            _claims.append(claim)
            if len(_claims) > MOST_CLAIMS:
                _claims.pop(0).close()
            return port


@dataclass
class Node:
    name: str
    api: int
    peer: int
    url: str
    directory: Path
    process: subprocess.Popen | None = None


class Cluster:
    """A context manager. With `secure`, `ca` is its certificate and `token` may do everything."""

    def __init__(self, size=3, secure=False, flags=()):
        self.directory = Path(tempfile.mkdtemp(prefix="holdfast-python."))
        self.ca = self.token = None
        self.kills = 0
        self.nodes = []
        for name in (f"n{i + 1}" for i in range(size)):
            api = take_port()
            url = f"{'https' if secure else 'http'}://127.0.0.1:{api}"
            self.nodes.append(Node(name, api, take_port(), url, self.directory / name))
        self.endpoints = [node.url for node in self.nodes]
        members = ",".join(f"{node.name}=127.0.0.1:{node.peer}" for node in self.nodes)
        self._flags = [f"--initial-cluster={members}", "--archive=none", *flags]
        if secure:
            authority = self.directory / "authority.pem"
            self.cli("tls", "new", authority)
            self.ca = self.cli("tls", "ca", authority)
            self._flags.append(f"--authority={authority}")

    def __enter__(self):
        for node in self.nodes:
            self._spawn(node)
        for node in self.nodes:
            self._await_ready(node)
        if self.ca:
            self.token = self.cli(
                "-e", self.nodes[0].directory, "token", "create", "tests", "admin"
            ).strip()
        return self

    def __exit__(self, kind, error, traceback):
        for node in self.nodes:
            self.stop_node(node)
        if error is None:
            shutil.rmtree(self.directory)
        else:
            error.add_note(f"the logs and the data are in {self.directory}")

    def client(self, **options):
        return Holdfast(
            **{"endpoints": self.endpoints, "ca": self.ca, "token": self.token} | options
        )

    def async_client(self, **options) -> AsyncHoldfast:
        return self.client(**options).as_async()

    def cli(self, *words):
        command = [DAEMON.with_name("holdfast"), *words]
        return subprocess.run(command, capture_output=True, text=True, check=True).stdout

    def _spawn(self, node):
        command = ["setpriv", "--pdeathsig=KILL", DAEMON, f"--name={node.name}", *self._flags]
        command += [f"--data-dir={node.directory}", f"--api-address=127.0.0.1:{node.api}"]
        command += [f"--peer-address=127.0.0.1:{node.peer}"]
        with node.directory.with_suffix(".log").open("a") as log:
            node.process = _starter.submit(subprocess.Popen, command, stderr=log).result()

    def _await_ready(self, node):
        self.client(endpoints=node.url).request("GET", "/readyz", deadline_ms=PATIENCE_S * 1000)

    def start_node(self, node):
        self._spawn(node)
        self._await_ready(node)

    def stop_node(self, node, number=signal.SIGKILL):
        node.process.send_signal(number)
        node.process.wait()

    def leader(self):
        hf = self.client()
        name = until(lambda: hf.request("GET", "/v1/cluster").body["leader"])
        return next(node for node in self.nodes if node.name == name)

    def kill_leader(self):
        """Kills the leader, and starts it again."""
        leader = self.leader()
        self.stop_node(leader)
        self.start_node(leader)
        self.kills += 1

    @contextmanager
    def killing_leaders(self, interval_s):
        """Kills the leader after each interval while the block runs. `kills` counts from 0."""
        self.kills = 0
        is_over = threading.Event()

        def kill():
            while not is_over.wait(interval_s):
                self.kill_leader()

        with ThreadPoolExecutor(1) as executor:
            killing = executor.submit(kill)
            try:
                yield
            finally:
                is_over.set()
            killing.result()
