"""Starts real nodes for all Python tests. HOLDFASTD is the program.

tests/faults/platform links to this file, so it may import only the standard library.
"""

import os
import random
import socket
import subprocess
from pathlib import Path

# The one limit for waiting, as in tests/lib/base/patience.h. It only detects a hang.
PATIENCE_S = 120
DAEMON = Path(os.environ.get("HOLDFASTD", "holdfastd")).resolve()

# Each claim is a descriptor, so a test that takes thousands of ports keeps only the latest.
MOST_CLAIMS = 256
_claims = []


def rounds(few, many):
    """`few` by default, and `many` times $HOLDFAST_TEST_ROUNDS in a full run."""
    return int(os.environ.get("HOLDFAST_TEST_ROUNDS") or 0) * many or few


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


class Node:
    def __init__(self, name, parent, secure, host="127.0.0.1", api=None):
        self.name = name
        self.host = host
        self.api = api or take_port()
        self.peer = take_port()
        self.address = f"{host}:{self.api}"
        self.url = f"{'https' if secure else 'http'}://{self.address}"
        self.directory = parent / name
        self.log = parent / f"{name}.log"
        self.wrapper = self.command = ()
        self.process = None

    def identity(self):
        return [
            f"--name={self.name}",
            f"--data-dir={self.directory}",
            f"--api-address={self.address}",
            f"--peer-address={self.host}:{self.peer}",
        ]

    def start(self):
        """Runs the last command line. The process ends with the calling thread."""
        command = [*self.wrapper, "setpriv", "--pdeathsig=KILL", *self.command]
        with self.log.open("a") as log:
            self.process = subprocess.Popen(command, stderr=log, start_new_session=True)


class Launcher:
    """The nodes of one cluster, with their files in `directory` and the programs in `build`."""

    def __init__(self, directory, secure=False, build=DAEMON.parent):
        self.directory = directory
        self.build = build
        self.nodes = []
        self.authority = directory / "authority.pem" if secure else None
        self.ca = self.token = None

    def cli(self, *words, wrapper=()):
        """Runs `holdfast`, and returns its output."""
        command = [*wrapper, self.build / "holdfast", *words]
        try:
            return subprocess.run(command, capture_output=True, text=True, check=True).stdout
        except subprocess.CalledProcessError as error:
            error.add_note(error.stderr)
            raise

    def new_node(self, name):
        return Node(name, self.directory, bool(self.authority))

    def prepare(self, size):
        """Creates the authority and the nodes. Returns the flag with which they form a cluster."""
        if self.authority:
            self.cli("tls", "new", self.authority)
            self.ca = self.cli("tls", "ca", self.authority)
        self.nodes += (self.new_node(f"n{i + 1}") for i in range(size))
        return "--initial-cluster=" + ",".join(f"{n.name}={n.host}:{n.peer}" for n in self.nodes)

    def launch(self, node, wrapper, flags):
        """Starts a node with a new command line, which `wrapper` executes."""
        security = [f"--authority={self.authority}"] if self.authority else []
        node.wrapper = wrapper
        node.command = [self.build / DAEMON.name, *node.identity(), *security, *flags]
        node.start()

    def create_admin(self, name):
        """Sets `token` to a new token that may do everything."""
        local = ["-e", self.nodes[0].directory, "-t", f"{PATIENCE_S}s"]
        self.token = self.cli(*local, "token", "create", name, "admin").strip()
