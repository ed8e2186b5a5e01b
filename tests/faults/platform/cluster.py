"""Three nodes: new ones, by default with TLS and tokens, or those that tools/run-nodes started."""

import asyncio
import fnmatch
import itertools
import re
import socket
import struct
from pathlib import Path

from connection import encode_request
from harness import SOURCE, eventually, require
from launcher import Launcher
from node import Node

NAMES = ("n1", "n2", "n3")


def _pid_behind(path):
    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect(str(path))
        credentials = connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12)
    return struct.unpack("3i", credentials)[0]


def require_listed_entries(directory):
    """Repairs, wipes and restores treat an entry as raft/model/data_directory.c says."""
    patterns = re.findall(r'\{"/(.+?)"', (SOURCE / "raft/model/data_directory.c").read_text())
    for path in directory.iterdir():
        is_listed = any(fnmatch.fnmatchcase(path.name, pattern) for pattern in patterns)
        require(is_listed, f"{path} is not in the table of a data directory's entries")


class Cluster(Launcher):
    def __init__(self, run, build, sites=None, has_tls=True, directory=None):
        """With `sites`, each new node gets the next site. Otherwise all are on loopback."""
        super().__init__(directory or run.directory, has_tls, build)
        self.run = run
        self.sites = sites
        self._next_site = itertools.count(1)
        self._ca = self.directory / "ca.pem"
        self._token_file = self.directory / "admin.token"

    async def command_line(self, *arguments, wrapper=()):
        return (await asyncio.to_thread(self.cli, *arguments, wrapper=wrapper)).strip()

    def new_node(self, name):
        site = next(self._next_site) if self.sites else None
        return Node(self.run, name, self.ca, site, parent=self.directory)

    def wrapper(self, node):
        """Put this before a command line to run it at the node's site."""
        return self.sites.wrapper(node.site) if self.sites else []

    def credential_flags(self):
        return [f"--ca={self._ca}", f"--token-file={self._token_file}"] if self.authority else []

    def launch(self, node, wrapper, flags):
        common = ["--api-threads=2", *([] if self.authority else ["--allow-insecure-peers"])]
        super().launch(node, [*wrapper, *self.wrapper(node)], [*common, *flags])

    async def start(self, wrapper=lambda name: [], flags=(), size=3):
        """Start new nodes. `wrapper(name)` is put before the command line of each."""
        await self.restart(wrapper, [self.prepare(size), *flags])
        if self.authority:
            await asyncio.to_thread(self.create_admin, "admin")
            self._ca.write_text(self.ca)
            self._token_file.touch(0o600)
            self._token_file.write_text(self.token)

    async def restart(self, wrapper=lambda name: [], flags=()):
        """Start the stopped nodes with new command lines."""
        for node in self.nodes:
            self.launch(node, wrapper(node.name), flags)
        await self.wait_ready()

    async def attach(self, data):
        """Use the running nodes whose data tools/run-nodes keeps in the directory `data`."""
        if (data / "authority.pem").exists():
            self.ca = (data / "ca.pem").read_text()
            self.token = (data / "admin.token").read_text().strip()
        for name in NAMES:
            pid = _pid_behind(data / name / "api.sock")
            command = Path(f"/proc/{pid}/cmdline").read_text().split("\0")[:-1]
            port = int(command[command.index("--api-address") + 1].rpartition(":")[2])
            self.nodes.append(Node(self.run, name, self.ca, api=port))
            self.nodes[-1].command = command
            self.nodes[-1].attach(pid)
        await self.wait_ready()

    async def administer(self, *arguments):
        """Run `holdfast` through the local socket of the first node."""
        return await self.command_line("-e", self.nodes[0].directory, "-t", "60s", *arguments)

    async def wait_ready(self):
        for node in self.nodes:
            await node.wait_ready()

    async def probe(self):
        await asyncio.gather(*(node.probe() for node in self.nodes))

    def headers(self):
        return {"Authorization": f"Bearer {self.token}"} if self.token else {}

    async def view(self, node):
        """The cluster as `node` sees it, or None."""
        response = await node.exchange(encode_request("GET", "/v1/cluster", self.headers()))
        return response.json if response is not None and response.status == 200 else None

    async def _views(self):
        return await asyncio.gather(*(self.view(node) for node in self.nodes))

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
        for node in self.nodes:
            if node.directory.exists():  # Not that of an attached node.
                require_listed_entries(node.directory)
