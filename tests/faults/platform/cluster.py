"""Three nodes on loopback: new ones with TLS and tokens, or those that tools/run-nodes started."""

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
    def __init__(self, run, build):
        self.run = run
        self.nodes = []
        self.admin_token = None
        self._build = build

    async def command_line(self, *arguments):
        """Run `holdfast`, and return what it prints."""
        command = [self._build / "holdfast", *arguments]
        done = await asyncio.to_thread(subprocess.run, command, capture_output=True, text=True)
        require(done.returncode == 0, f"holdfast {arguments} failed: {done.stderr}")
        return done.stdout.strip()

    async def start(self, wrapper=lambda name: []):
        """Start new nodes. `wrapper(name)` is put before the command line of each."""
        directory = self.run.directory
        authority = directory / "authority.pem"
        await self.command_line("tls", "new", authority)
        tls = ssl.create_default_context(cadata=await self.command_line("tls", "ca", authority))
        peers = {name: f"127.0.0.1:{take_port()}" for name in NAMES}
        for name in NAMES:
            port = take_port()
            settings = {
                "name": name,
                "data-dir": directory / name,
                "api-address": f"127.0.0.1:{port}",
                "peer-address": peers[name],
                "initial-cluster": ",".join(f"{n}={address}" for n, address in peers.items()),
                "authority": authority,
                "api-threads": 2,
            }
            flags = [f"--{flag}={value}" for flag, value in settings.items()]
            command = [*wrapper(name), self._build / "holdfastd", *flags]
            self.nodes.append(Node(self.run, name, port, command, tls))
            self.nodes[-1].start()
        await self.wait_ready()
        self.admin_token = await self.administer("token", "create", "admin", "admin")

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
        return await self.command_line("-e", self.run.directory / "n1", "-t", "60s", *arguments)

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
