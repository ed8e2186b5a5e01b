"""Three nodes: new ones, by default with TLS and tokens, or those that tools/run-nodes started."""

import asyncio
import random
import socket
import ssl
import struct
import subprocess
from pathlib import Path

from connection import encode_request
from harness import eventually, require
from node import Node

NAMES = ("n1", "n2", "n3")
_claims = []


def take_port():
    """A free port below the ephemeral ones, claimed as in tests/lib/base/ports.c."""
    for port in random.sample(range(10240, 32768), 1000):
        claim = socket.socket(socket.AF_UNIX)
        try:
            claim.bind(f"\0holdfast-port-{port}")
            socket.create_server(("127.0.0.1", port)).close()
        except OSError:
            claim.close()
        else:
            _claims.append(claim)
            return port
    raise OSError("found no free port")


def _pid_behind(path):
    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect(str(path))
        credentials = connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12)
    return struct.unpack("3i", credentials)[0]


class Cluster:
    def __init__(self, run, build, sites=None, has_tls=True):
        """With `sites`, each new node gets the next site. Otherwise all are on loopback."""
        self.run = run
        self.nodes = []
        self.admin_token = None
        self.build = build
        self.sites = sites
        self._authority = run.directory / "authority.pem" if has_tls else None
        self._ca = run.directory / "ca.pem"
        self._token_file = run.directory / "admin.token"
        self._tls = None
        self._peers = {}  # The peer address of each name.

    async def command_line(self, *arguments, wrapper=()):
        """Run `holdfast`, and return what it prints."""
        command = [*wrapper, self.build / "holdfast", *arguments]
        done = await asyncio.to_thread(subprocess.run, command, capture_output=True, text=True)
        require(done.returncode == 0, f"holdfast {arguments} failed: {done.stderr}")
        return done.stdout.strip()

    def new_node(self, name):
        """A node with its ports, for launch()."""
        site = len(self._peers) + 1 if self.sites else None
        node = Node(self.run, name, take_port(), None, self._tls, site)
        self._peers[name] = f"{node.host}:{take_port()}"
        return node

    def wrapper(self, node):
        """Put this before a command line to run it at the node's site."""
        return self.sites.wrapper(node.site) if self.sites else []

    def credential_flags(self):
        return [f"--ca={self._ca}", f"--token-file={self._token_file}"] if self._authority else []

    def identity(self, node):
        return [
            f"--name={node.name}",
            f"--data-dir={self.run.directory / node.name}",
            f"--api-address={node.address}",
            f"--peer-address={self._peers[node.name]}",
        ]

    def launch(self, node, wrapper, flags):
        security = f"--authority={self._authority}" if self._authority else "--allow-insecure-peers"
        common = [*self.identity(node), security, "--api-threads=2"]
        node.command = [*wrapper, *self.wrapper(node), self.build / "holdfastd", *common, *flags]
        node.start()

    async def start(self, wrapper=lambda name: [], flags=()):
        """Start new nodes. `wrapper(name)` is put before the command line of each."""
        if self._authority:
            await self.command_line("tls", "new", self._authority)
            self._ca.write_text(await self.command_line("tls", "ca", self._authority))
            self._tls = ssl.create_default_context(cafile=self._ca)
        self.nodes += map(self.new_node, NAMES)
        members = ",".join(f"{name}={address}" for name, address in self._peers.items())
        await self.restart(wrapper, [f"--initial-cluster={members}", *flags])
        if self._authority:
            self.admin_token = await self.administer("token", "create", "admin", "admin")
            self._token_file.touch(0o600)
            self._token_file.write_text(self.admin_token)

    async def restart(self, wrapper=lambda name: [], flags=()):
        """Start the stopped nodes with new command lines."""
        for node in self.nodes:
            self.launch(node, wrapper(node.name), flags)
        await self.wait_ready()

    async def attach(self, data):
        """Use the running nodes whose data tools/run-nodes keeps in the directory `data`."""
        tls = None
        if (data / "authority.pem").exists():
            tls = ssl.create_default_context(cafile=data / "ca.pem")
            self.admin_token = (data / "admin.token").read_text().strip()
        for name in NAMES:
            pid = _pid_behind(data / name / "api.sock")
            command = Path(f"/proc/{pid}/cmdline").read_text().split("\0")[:-1]
            port = int(command[command.index("--api-address") + 1].rpartition(":")[2])
            self.nodes.append(Node(self.run, name, port, command, tls))
            self.nodes[-1].attach(pid)
        await self.wait_ready()

    async def administer(self, *arguments):
        """Run `holdfast` through the local socket of the first node."""
        directory = self.run.directory / self.nodes[0].name
        return await self.command_line("-e", directory, "-t", "60s", *arguments)

    async def wait_ready(self):
        for node in self.nodes:
            await node.wait_ready()

    async def probe(self):
        await asyncio.gather(*(node.probe() for node in self.nodes))

    async def _views(self):
        headers = {"Authorization": f"Bearer {self.admin_token}"} if self.admin_token else {}
        request = encode_request("GET", "/v1/cluster", headers)
        responses = await asyncio.gather(*(node.exchange(request) for node in self.nodes))
        return [r.json if r is not None and r.status == 200 else None for r in responses]

    async def leader(self):
        async def find():
            views = zip(self.nodes, await self._views(), strict=True)
            return next((n for n, view in views if view and view["leader"] == n.name), None)

        return await eventually(find, "a node leads")

    async def require_equal_states(self):
        async def views_at_one_index():
            views = await self._views()
            return all(views) and len({view["applied_index"] for view in views}) == 1 and views

        views = await eventually(views_at_one_index, "all nodes have executed the same entries")
        hashes = {view["name"]: view["state_hash"] for view in views}
        require(len(set(hashes.values())) == 1, f"the states differ: {hashes}")
        self.run.count("comparisons of state hashes")
