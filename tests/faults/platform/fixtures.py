"""Opens the fixtures in tests/golden/releases, whose README describes them."""

import functools
import json
import os
import struct
import subprocess
import sys
import time

from client import Client
from cluster import NAMES, Cluster
from harness import EXIT_SKIPPED, SOURCE, require, require_equal
from launcher import Launcher
from node import Node

FOLDER = SOURCE / "tests/golden/releases"
FIRST_PORT = 23000
_IS_ISOLATED = "TEST_HAS_PRIVATE_NETWORK"
# Fields that hold a client's document, to which no version may add anything.
_DOCUMENTS = {"value", "state", "data", "payload", "result", "progress", "metadata"}
# Fields that depend on the time of the read, or on live workers.
_COMPUTED = {"oldest_wait_ms", "waiting", "archives_until", "next_runs"}
# A restore ends all epochs, and with them every worker's hold on a task.
ENDED_BY_RESTORE = {"epoch", "holder", "owner"}


def enter_private_network():
    """Restart this program in a new network namespace, where the fixtures' ports are free."""
    if _IS_ISOLATED in os.environ:
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        return
    unshare = ["unshare", "--net", *([] if os.geteuid() == 0 else ["--map-root-user"])]
    if subprocess.run([*unshare, "true"], capture_output=True).returncode != 0:
        print("*** NOT RUN: this user cannot create a network namespace ***")
        sys.exit(EXIT_SKIPPED)
    environment = {**os.environ, _IS_ISOLATED: "1", "PATH": os.environ["PATH"] + ":/usr/sbin:/sbin"}
    os.execvpe("unshare", [*unshare, sys.executable, *sys.orig_argv[1:]], environment)


def require_kept(recorded, found, place, ignored=()):
    """`found` has everything that `recorded` has. A later version may add fields."""
    if isinstance(recorded, dict) and isinstance(found, dict):
        for name, value in recorded.items():
            if name in _COMPUTED or name in ignored:
                continue
            require(name in found, f"{place}/{name} is missing")
            if name in _DOCUMENTS:
                require_equal(found[name], value, f"{place}/{name}")
            else:
                require_kept(value, found[name], f"{place}/{name}", ignored)
    elif isinstance(recorded, list) and isinstance(found, list) and len(recorded) == len(found):
        for number, pair in enumerate(zip(recorded, found, strict=True)):
            require_kept(*pair, f"{place}/{number}", ignored)
    else:
        require_equal(found, recorded, place)


async def create_once(client, node=None):
    """Returns the id of the session that the first of these requests has created."""
    body = b'{"agent_id": "once"}'  # The stored record has a hash of exactly these bytes.
    headers = {"Idempotency-Key": "kept"}
    response = await client.request("POST", "sessions", body, headers, expect=(201,), node=node)
    return response.json["id"]


def for_each(test, names):
    """One test for each fixture, which calls `test(fixture)`."""

    async def open_and_test(name, run, options):
        await test(Fixture(run, options.build, name))

    for name in names:
        case = functools.partial(open_and_test, name)
        case.__name__ = f"{test.__name__}/{name}"
        yield case


class FixedCluster(Cluster):
    """Nodes n1, n2 and so on, on fixed ports and with one adjustable clock.

    `preloads` is the build directory that has clock_shift.so.
    """

    def __init__(self, run, build, preloads, has_tls=False):
        super().__init__(run, build, has_tls=has_tls)
        self._library = preloads / "tests/lib/faults/clock_shift.so"
        require(self._library.exists(), f'{self._library} is missing: run "make preloads"')
        self._clock = self.directory / "clock"
        self._clock.touch()
        self.set_clock(time.time())

    def set_clock(self, now_s):
        self._shift_s = round(now_s - time.time())
        with self._clock.open("r+b") as file:  # Running nodes have mapped it.
            file.write(struct.pack("qq", self._shift_s, 0))

    def now(self):
        return time.time() + self._shift_s

    def wrapper(self, node=None):
        return ["env", f"LD_PRELOAD={self._library}", f"TEST_CLOCK={self._clock}"]

    def cli(self, *words, wrapper=()):
        return super().cli(*words, wrapper=[*self.wrapper(), *wrapper])

    def new_node(self, name):
        node = Node(self.run, name, self.ca, api=FIRST_PORT + 2 * (int(name[1:]) - 1))
        node.peer = node.api + 1
        return node

    def launch(self, node, wrapper, flags):
        """Adds only flags that every release has."""
        Launcher.launch(self, node, [*self.wrapper(), *wrapper], ["--api-threads=2", *flags])

    def client(self, namespace="default"):
        return Client(self, f"client of {namespace}", namespace, self.token)


class Fixture(FixedCluster):
    """An unpacked fixture. `nodes` has the nodes that the test has started."""

    def __init__(self, run, build, name):
        file = FOLDER / f"{name}.tar.xz"
        subprocess.run(["tar", "--no-same-owner", "-xf", file, "-C", run.directory], check=True)
        super().__init__(run, build, build)
        self.facts = json.loads((self.directory / "facts.json").read_text())
        self.archive = f"file://{self.directory}/n1/archive"
        self.snapshot = self.directory / "snapshot"
        self.export = self.directory / "export.jsonl"
        self.rewind_clock()

    def rewind_clock(self):
        """Go back to just after the fixture was written, when nothing in it had expired."""
        self.set_clock(self.facts["time"] + 5)

    def add(self, name, *flags):
        """Start a node on the data directory of that name."""
        node = self.new_node(name)
        self.nodes.append(node)
        self.launch(node, [], flags)
        return node

    async def open(self, *flags, names=NAMES):
        for name in names:
            self.add(name, *flags)
        await self.wait_ready()

    async def restore(self, source, name, *flags):
        """Restore into the data directory of that name. Returns the command's result."""
        words = ["restore", source, *self.new_node(name).identity(), *flags, "-o", "json"]
        return json.loads(await self.command_line(*words))

    async def require_responses(self, node, ignored=()):
        """`node` responds as the release did, and has kept the idempotency record."""
        client = self.client()
        for path, recorded in self.facts["reads"].items():
            found = (await client.get(path, node=node)).json
            require_kept(recorded, found, f"{node.name}: {path}", ignored)
        again = await create_once(client, node)
        require_equal(again, self.facts["kept"], "the session of a repeated request")
        self.run.count("responses compared", len(self.facts["reads"]) + 1)
