"""A real cluster with clients, for pytest."""

import os
import shutil
import signal
import tempfile
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from urllib.parse import quote

from holdfast_client import AsyncHoldfast, Holdfast
from launcher import DAEMON, PATIENCE_S, Launcher, take_port
from launcher import rounds as rounds

__all__ = [
    "DAEMON",
    "PATIENCE_S",
    "Cluster",
    "empty_client",
    "erase",
    "frozen",
    "rounds",
    "take_port",
    "until",
]

# A node ends with the thread that has started it, so one thread that lasts starts them all.
_starter = ThreadPoolExecutor(1)


def bare_environment(**variables):
    """For a process of the tests that must not see the user's variables."""
    kept = {name: os.environ[name] for name in ["PYTHONPYCACHEPREFIX"] if name in os.environ}
    return kept | variables


def until(condition):
    """Waits until the condition returns something true, and returns that."""
    end = time.monotonic() + PATIENCE_S
    while not (value := condition()):
        assert time.monotonic() < end, "the condition did not come true"
        time.sleep(0.02)
    return value


@contextmanager
def frozen(node):
    node.process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        node.process.send_signal(signal.SIGCONT)


def erase(hf, user_id):
    erasure = hf.request("DELETE", f"users/{quote(user_id, safe='')}").body["id"]
    until(lambda: hf.request("GET", f"erasures/{erasure}").body["purged_at"])


def empty_client(cluster):
    """A client for a new namespace."""
    namespace = uuid.uuid4().hex
    cluster.client().request("PUT", f"/v1/namespaces/{namespace}")
    return cluster.client(namespace=namespace)


class Cluster(Launcher):
    """A context manager. With `secure`, `ca` is its certificate and `token` may do everything."""

    def __init__(self, size=3, secure=False, flags=()):
        super().__init__(Path(tempfile.mkdtemp(prefix="holdfast-python.")), secure)
        self._flags = [self.prepare(size), "--archive=none", *flags]
        self.endpoints = [node.url for node in self.nodes]
        self.kills = 0

    def __enter__(self):
        for node in self.nodes:
            self._spawn(node)
        for node in self.nodes:
            self._await_ready(node)
        if self.ca:
            self.create_admin("tests")
        return self

    def __exit__(self, kind, error, traceback):
        for node in self.nodes:
            self.stop_node(node)
        if error is None:
            shutil.rmtree(self.directory)
        else:
            error.add_note(f"the logs and the data are in {self.directory}")

    def restore(self, snapshot):
        """Fills the only node's directory, before the cluster is entered."""
        [node] = self.nodes
        self.cli("restore", snapshot, *node.identity())
        del self._flags[0]  # --initial-cluster

    def client(self, **options):
        return Holdfast(
            **{"endpoints": self.endpoints, "ca": self.ca, "token": self.token} | options
        )

    def async_client(self, **options) -> AsyncHoldfast:
        return self.client(**options).as_async()

    def _spawn(self, node):
        _starter.submit(self.launch, node, [], self._flags).result()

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
