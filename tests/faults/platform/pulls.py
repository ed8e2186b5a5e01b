"""What the tests of backup jobs share: data, backups, downloads and the command `snapshot save`."""

import asyncio
import base64
import contextlib
import dataclasses
import json
import socket
from pathlib import Path

from client import Client
from cluster import Cluster
from connection import encode_request
from harness import PATIENCE_S, eventually, require

MIB = 1 << 20
SNAPSHOT = "/v1/snapshot"
EXPORT = "/v1/namespaces/default/export"


@dataclasses.dataclass
class Saved:
    status: int
    messages: str
    path: Path
    revision: int | None


class Pulls:
    """A cluster, and a client that may do everything."""

    def __init__(self, cluster):
        self.run, self.cluster, self.nodes = cluster.run, cluster, cluster.nodes
        self.node = cluster.nodes[0]
        self.client = Client(cluster, "job", token=cluster.token, attempt_s=PATIENCE_S)
        self.file = self.run.directory / "saved.image"

    @classmethod
    async def start(cls, run, build, *flags, size=1, has_tls=False, directory=None):
        cluster = Cluster(run, build, has_tls=has_tls, directory=directory)
        await cluster.start(flags=flags, size=size)
        return cls(cluster)

    async def restart(self, node, *flags, build=None):
        await node.stop()
        node.command = [(build or self.cluster.build) / "holdfastd", *node.command[1:], *flags]
        node.start()
        await node.wait_ready()

    async def fill(self, mib):
        """Stores items whose snapshot has about this size."""
        random = self.run.random("values")
        for number in range(mib):
            value = base64.b64encode(random.randbytes(MIB)).decode()
            await self.client.put(f"items/data{number:04}", value)

    async def write(self, key="later"):
        """Returns the revision of the write."""
        return (await self.client.put(f"items/{key}", key)).revision

    def keep_writing(self):
        async def write():
            while True:
                await self.write("counter")
                await asyncio.sleep(0.2)

        return self.run.spawn(write())

    async def archives(self, node=None):
        return (await self.client.get("/v1/archives", node=node or self.node)).json

    async def fulls(self, node=None):
        return (await self.archives(node))["items"]

    async def back_up(self, node=None):
        """Makes a full backup, and returns its entry in the list."""
        directory = (node or self.node).directory
        await self.cluster.command_line("-e", directory, f"-t{PATIENCE_S}s", "archive", "now")
        return max(await self.fulls(node), key=lambda full: full["index"])

    async def wait_until_archived(self, revision):
        async def is_archived():
            return (await self.archives())["repositories"][0]["revision"] >= revision

        await eventually(is_archived, f"revision {revision} is archived")

    async def get(self, path, node=None, method="GET", **fields):
        """None if the response is incomplete."""
        fields = {name.replace("_", "-"): value for name, value in fields.items()}
        request = encode_request(method, path, {**self.cluster.headers(), **fields})
        return await (node or self.node).exchange(request, is_probe=True)

    async def begin(self, path, node=None):
        """Sends a request on a plain connection with a small buffer, and reads nothing."""
        client = socket.socket()
        self.run.cleanups.append(client.close)
        client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        client.connect(("127.0.0.1", (node or self.node).api))
        client.sendall(encode_request("GET", path, {"Connection": "close"}))
        client.settimeout(PATIENCE_S)
        return client

    async def begin_save(self, *flags, endpoints=None, build=None, target=None):
        endpoints = endpoints or ",".join(node.url for node in self.nodes)
        process = await asyncio.create_subprocess_exec(
            (build or self.cluster.build) / "holdfast",
            *("-e", endpoints, *self.cluster.credential_flags()),
            *("snapshot", "save", *flags, target or self.file),
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.PIPE,
        )
        self.run.cleanups.append(lambda: end_process(process))
        return process

    async def finish_save(self, process):
        """What was sent to standard output is put into the file."""
        output, errors = await asyncio.wait_for(process.communicate(), PATIENCE_S)
        if process.returncode != 0:
            return Saved(process.returncode, errors.decode(), self.file, None)
        if b"saved and verified" in errors:
            self.file.write_bytes(output)
        return Saved(0, errors.decode(), self.file, await self.revision_of(self.file))

    async def save(self, *flags, **options):
        """Runs the command, which must succeed."""
        saved = await self.finish_save(await self.begin_save(*flags, **options))
        require(saved.status == 0, f"snapshot save {flags} failed: {saved.messages}")
        return saved

    async def revision_of(self, file):
        """Also verifies the file."""
        found = await self.cluster.command_line("snapshot", "inspect", file, "-o", "json")
        return json.loads(found)["revision"]

    async def restore(self, file, name):
        """Starts a new cluster of one node from the file."""
        (self.run.directory / name).mkdir()
        cluster = Cluster(self.run, self.cluster.build, None, False, self.run.directory / name)
        node = cluster.new_node("n1")
        cluster.nodes.append(node)
        await cluster.command_line("restore", file, *node.identity())
        await cluster.restart()
        cluster.token = self.cluster.token
        return Pulls(cluster)

    async def keys(self):
        return {row["key"] for row in await self.client.list("items")}


def end_process(process):
    with contextlib.suppress(ProcessLookupError):  # It has exited.
        process.kill()


def content_of(full):
    return f"/v1/archives/{full['id']}/content"


def size_of(directory):
    size = 0
    for path in directory.rglob("*"):
        with contextlib.suppress(FileNotFoundError):  # It was removed meanwhile.
            size += path.stat().st_size if path.is_file() else 0
    return size


async def wait_for_bytes(directory, least=1):
    async def has_them():
        return size_of(directory) >= least

    await eventually(has_them, f"{directory} has {least} bytes", 0.01)
