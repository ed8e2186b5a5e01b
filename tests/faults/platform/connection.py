"""HTTP/1.1 and server-sent events on one asyncio connection."""

import asyncio
import dataclasses
import functools
import json

# What a connection raises when the other side is gone. TLS errors are OSErrors, too.
LOST = (OSError, asyncio.IncompleteReadError)


@dataclasses.dataclass
class Response:
    status: int
    headers: dict
    body: bytes = b""

    @functools.cached_property
    def json(self):
        return json.loads(self.body)

    @property
    def problem(self):
        return self.headers.get("holdfast-problem")

    @property
    def revision(self):
        return int(self.headers["holdfast-revision"])

    def __str__(self):
        return f"{self.status} {self.body[:400].decode(errors='replace').strip()}"


@dataclasses.dataclass
class Frame:
    event: str
    id: str | None
    data: object


def encode_body(body):
    """A body that is not bytes is encoded as JSON."""
    return body if isinstance(body, bytes) else json.dumps(body, separators=(",", ":")).encode()


def encode_request(method, target, headers, body=None):
    """The bytes of a request."""
    if body is not None:
        body = encode_body(body)
        headers = {"Content-Type": "application/json", "Content-Length": len(body), **headers}
    fields = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
    return f"{method} {target} HTTP/1.1\r\nHost: 127.0.0.1\r\n{fields}\r\n".encode() + (body or b"")


class Connection:
    def __init__(self, reader, writer):
        self._reader = reader
        self._writer = writer

    @classmethod
    async def open(cls, port, tls, host="127.0.0.1"):
        return cls(*await asyncio.open_connection(host, port, ssl=tls))

    def close(self):
        self._writer.transport.abort()

    async def send(self, request):
        """Send a request, and return the response without its body."""
        self._writer.write(request)
        head = await self._reader.readuntil(b"\r\n\r\n")
        status_line, *lines = head.decode().strip().split("\r\n")
        fields = (line.split(":", 1) for line in lines)
        headers = {name.lower(): value.strip() for name, value in fields}
        return Response(int(status_line.split()[1]), headers)

    async def _pieces(self, response):
        if response.headers.get("transfer-encoding") != "chunked":
            yield await self._reader.readexactly(int(response.headers.get("content-length", 0)))
            return
        while size := int(await self._reader.readuntil(b"\r\n"), 16):
            yield (await self._reader.readexactly(size + 2))[:-2]
        await self._reader.readexactly(2)

    async def read_body(self, response):
        response.body = b"".join([piece async for piece in self._pieces(response)])
        return response

    async def read_frames(self, response):
        """Yield the frames of an event stream that have data."""
        rest = b""
        async for piece in self._pieces(response):
            *blocks, rest = (rest + piece).split(b"\n\n")
            for block in blocks:
                fields = dict(line.partition(": ")[::2] for line in block.decode().split("\n"))
                if "data" in fields:
                    data = json.loads(fields["data"])
                    yield Frame(fields.get("event", "message"), fields.get("id"), data)
