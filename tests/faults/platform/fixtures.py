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
REMOVED, RESTORED = "n4", "n5"
_IS_ISOLATED = "TEST_HAS_PRIVATE_NETWORK"
# Fields that hold a client's document, to which no version may add anything.
_DOCUMENTS = {"value", "state", "data", "payload", "result", "progress", "metadata"}
# Fields that depend on the time of the read, or on live workers.
_COMPUTED = {"oldest_wait_ms", "waiting", "archives_until", "next_runs"}
_APPROXIMATE = {"score"}  # The API promises two decimal places.
_NO_CHECK_TIME = 0x200000  # OpenSSL's X509_V_FLAG_NO_CHECK_TIME.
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
            elif name in _APPROXIMATE:
                require(abs(found[name] - value) < 0.005, f"{place}/{name} is {found[name]}")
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


async def exchange(client, request, node=None):
    """Send a stored request, whose body is Latin-1 text. Returns the response in stored form."""
    body = None if request["body"] is None else request["body"].encode("latin-1")
    method, path, headers = request["method"], request["path"], request["headers"]
    response = await client.request(
        method, path, body, headers, expect=(request["status"],), node=node
    )
    if not 200 <= response.status < 300:
        return {"type": response.json["type"]}
    # A write is answered from its idempotency record, but a read has the current revision.
    names = ["etag", "location", *(["holdfast-revision"] if headers["Idempotency-Key"] else [])]
    kept = {name: response.headers[name] for name in names if name in response.headers}
    return {**kept, "body": response.json if response.body else None}


def names(folder=""):
    """The names of the fixtures in a subfolder, or in FOLDER itself."""
    files = sorted(
        (FOLDER / folder).glob("*.tar.xz"), key=lambda file: (int(file.name.split("-")[0]), file)
    )
    require(files, f"{FOLDER / folder} has no fixtures")
    return [str(file.relative_to(FOLDER)).removesuffix(".tar.xz") for file in files]


def has_entry(name, entry):
    listing = subprocess.check_output(["tar", "-tf", FOLDER / f"{name}.tar.xz"], text=True)
    return entry in listing.splitlines()


def for_each(test, names):
    """One test for each fixture, which calls `test(fixture)`."""

    async def open_and_test(name, run, options):
        await test(Fixture(run, options.build, name))

    for name in names:
        case = functools.partial(open_and_test, name)
        case.__name__ = f"{test.__name__}/{name}"
        yield case


class FixedCluster(Cluster):
    """Nodes n1, n2 and so on, on fixed ports and with one adjustable clock."""

    def __init__(self, run, build, has_tls=False):
        super().__init__(run, build, has_tls=has_tls)
        self._library = build / "tests/lib/faults/clock_shift.so"
        require(self._library.exists(), f'{self._library} is missing: run "make preloads"')
        self._clock = self.directory / "clock"
        self._clock.touch()
        self.archive_keys = self.directory / "archive.keys"
        self.archive = f"file://{self.directory}/n1/archive"
        self.snapshot = self.directory / "snapshot"
        self.export = self.directory / "export.jsonl"
        self.prepared = self.directory / "prepared"
        self.set_clock(time.time())

    def set_clock(self, now_s):
        self.shift_s = round(now_s - time.time())
        with self._clock.open("r+b") as file:  # Running nodes have mapped it.
            file.write(struct.pack("qq", self.shift_s, 0))

    def now(self):
        return time.time() + self.shift_s

    def wrapper(self, node=None):
        return ["env", f"LD_PRELOAD={self._library}", f"TEST_CLOCK={self._clock}"]

    def cli(self, *words, wrapper=()):
        return super().cli(*words, wrapper=[*self.wrapper(), *wrapper])

    def new_node(self, name):
        node = Node(self.run, name, self.ca, api=FIRST_PORT + 2 * (int(name[1:]) - 1))
        node.peer = node.api + 1
        if node.tls:  # The node's certificate is valid by its own clock, not by this machine's.
            node.tls.verify_flags |= _NO_CHECK_TIME
        return node

    def launch(self, node, wrapper, flags):
        """Unlike Cluster.launch(), this adds no flag that an old release lacks."""
        flags = ["--api-threads=2", *self.key_flags(), *flags]
        Launcher.launch(self, node, [*self.wrapper(), *wrapper], flags)

    def key_flags(self):
        """The flags with which a program uses an encrypted archive."""
        return [f"--archive-key-file={self.archive_keys}"] if self.authority else []

    def client(self, namespace="default"):
        return Client(self, f"client of {namespace}", namespace, self.token)


class Fixture(FixedCluster):
    """An unpacked fixture. `nodes` has the nodes that the test has started."""

    def __init__(self, run, build, name):
        file = FOLDER / f"{name}.tar.xz"
        subprocess.run(["tar", "--no-same-owner", "-xf", file, "-C", run.directory], check=True)
        self.facts = json.loads((run.directory / "facts.json").read_text())
        super().__init__(run, build, has_tls="token" in self.facts)
        self.token = self.facts.get("token")
        self.ca = self.cli("tls", "ca", self.authority) if self.authority else None
        self.set_clock(self.facts["time"] + 5)  # Nothing in the fixture has expired by then.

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

    async def restore(self, source, *flags):
        """Restore into the data directory of a new node, and start it with `flags`."""
        keys = self.key_flags() if source == self.archive else []
        await self.command_line("restore", source, *self.new_node(RESTORED).identity(), *keys)
        await self.open(*flags, names=[RESTORED])
        return self.nodes[-1]

    async def require_responses(self, node, ignored=()):
        """`node` responds as the release did, and has kept the idempotency records."""
        client = self.client()
        for path, recorded in self.facts["reads"].items():
            found = (await client.get(path, node=node)).json
            require_kept(recorded, found, f"{node.name}: {path}", ignored)
        again = await create_once(client, node)
        require_equal(again, self.facts["kept"], "the session of a repeated request")
        exchanges = self.facts.get("exchanges", [])
        for each in exchanges:
            place = "{0}: {method} {path}".format(node.name, **each["request"])
            found = await exchange(client, each["request"], node)
            require_kept(each["response"], found, place, ignored)
        self.run.count("responses compared", len(self.facts["reads"]) + 1 + len(exchanges))
