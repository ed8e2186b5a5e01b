"""Fake nodes behind fake sockets, on a fake clock. A test looks at each request, and answers it."""

import asyncio
import json
import re
import selectors
import socket
from contextlib import contextmanager
from dataclasses import dataclass
from types import SimpleNamespace

from holdfast_client import Holdfast, _io_sync, _time
from holdfast_client._background import thread


def problem(status, type, **fields):
    return {"status": status, "json": {"type": f"/problems/{type}", "detail": "d", **fields}}


def ok(body=None, status=200):
    return {"status": status} if status == 204 else {"status": status, "json": body or {}}


class Loop(asyncio.SelectorEventLoop):
    """Jumps to its next timer instead of waiting for it."""

    def __init__(self):
        loop = self
        self.seconds = 0.0

        class Selector(selectors.DefaultSelector):
            def select(self, timeout=None):
                assert timeout is not None and loop.seconds < 1000, "the test hangs"
                loop.seconds += timeout
                return super().select(0)

        super().__init__(Selector())

    def time(self):
        return self.seconds

    async def getaddrinfo(self, *values, **named):
        """Without a thread, during which the clock would jump."""
        return socket.getaddrinfo(*values, **named)


@dataclass
class Request:
    at_ms: int
    node: int
    line: str | None = None
    headers: dict | None = None
    text: bytes = b""
    answered: asyncio.Future | None = None
    is_closed: bool = False

    @property
    def body(self):
        return json.loads(self.text)

    def answer(self, answer):
        """As in conformance.json."""
        self.answered.set_result(answer)


async def respond(request):
    answer = await asyncio.shield(request.answered)
    if answer not in ("cut", "stall"):
        await asyncio.sleep(answer.get("wait_ms", 0) / 1000)
        is_json = "json" in answer
        headers = {"content-type": "application/json" if is_json else "text/plain"}
        headers |= {} if answer.get("bare") else {"holdfast-revision": "0"}
        headers |= answer.get("headers", {}) | {
            "connection": "close",
            "transfer-encoding": "chunked",
        }
        lines = [f"HTTP/1.1 {answer['status']} X", *(f"{k}: {v}" for k, v in headers.items())]
        yield "\r\n".join([*lines, "", ""]).encode()
        for piece in answer.get(
            "pieces", [json.dumps(answer["json"]) if is_json else answer.get("text", "")]
        ):
            if isinstance(piece, dict):
                await asyncio.sleep(piece["wait_ms"] / 1000)
            elif data := piece.encode():
                for part in [bytes([byte]) for byte in data] if answer.get("bytewise") else [data]:
                    yield b"%x\r\n%s\r\n" % (len(part), part)
        answer = answer.get("finally", "end")
    if answer == "stall":
        await asyncio.Future()
    yield b"" if answer == "cut" else b"0\r\n\r\n"


class Socket:
    def __init__(self, fake, request):
        self._fake = fake
        self._request = request
        self._received = b""
        self._pieces = respond(request)
        self._next = None

    async def send(self, buffer):
        if self._fake.ms_per_kib:
            await asyncio.sleep(len(buffer) // 1024 * self._fake.ms_per_kib / 1000)
        self._received += buffer
        head, _, body = self._received.partition(b"\r\n\r\n")
        line, *fields = head.decode().split("\r\n")
        headers = dict(field.split(": ", 1) for field in fields)
        if len(body) == int(headers.get("content-length", 0)) and self._request.line is None:
            self._request.line = line.removesuffix(" HTTP/1.1").replace(
                "/v1/namespaces/default/", ""
            )
            self._request.headers, self._request.text = headers, body
            self._fake.on_request(self._request)

    async def receive(self, max_bytes):
        """As with a real socket, a read that is cancelled loses nothing."""
        self._next = self._next or asyncio.ensure_future(anext(self._pieces))
        piece = await asyncio.shield(self._next)
        self._next = None
        return piece

    def close(self):
        self._request.is_closed = True
        if self._next:
            self._next.cancel()


class Transport:
    """Connects a fake socket to a protocol of asyncio."""

    def __init__(self, socket, protocol):
        self._socket, self._protocol = socket, protocol
        self._tasks = [asyncio.create_task(self._read())]
        protocol.connection_made(self)

    async def _read(self):
        while piece := await self._socket.receive(0):
            self._protocol.data_received(piece)
        self._protocol.eof_received()

    async def _write(self, data):
        await self._socket.send(data)
        self._protocol.resume_writing()

    def write(self, data):
        self._protocol.pause_writing()
        self._tasks.append(asyncio.create_task(self._write(data)))

    def get_extra_info(self, name):
        return SimpleNamespace(fileno=lambda: -1)

    def is_closing(self):
        return not self._tasks

    def abort(self):
        while self._tasks:
            self._tasks.pop().cancel()
        self._socket.close()
        self._protocol.connection_lost(None)

    def ignore(self, *values):
        pass

    set_write_buffer_limits = pause_reading = resume_reading = write_eof = ignore


class BlockingSocket:
    def __init__(self, fake):
        self._fake = fake
        self._inner = self._sending = None
        self._is_shut = fake.loop.create_future()

    def _block(self, work):
        """Returns the work's result, or b"" once the socket is shut down."""

        async def wait():
            done, _ = await asyncio.wait(
                [work, self._is_shut], timeout=self._timeout, return_when=asyncio.FIRST_COMPLETED
            )
            if not done:
                raise TimeoutError
            return work.result() if work.done() else b""

        return self._fake.block(wait())

    def connect(self, address):
        self._inner = self._fake.block(self._fake.connect(*address))

    def setsockopt(self, *option):
        pass

    def settimeout(self, seconds):
        self._timeout = seconds

    def send(self, buffer):
        """As with a real socket, a call that has timed out can be repeated."""
        self._sending = self._sending or self._fake.loop.create_task(self._inner.send(buffer))
        self._block(self._sending)
        self._sending = None
        return len(buffer)

    def recv(self, max_bytes):
        receiving = self._fake.loop.create_task(self._inner.receive(max_bytes))
        try:
            return self._block(receiving)
        finally:
            receiving.cancel()

    def shut_down(self):
        self._is_shut.set_result(None)

    def close(self):
        if self._sending:
            self._sending.cancel()
        if self._inner:
            self._inner.close()


class Fake:
    """Node i has the port 7000 + i. The background thread's work runs in the one fake loop."""

    def __init__(self, monkeypatch):
        self.loop = Loop()
        self.random = 0.2
        self.ms_per_kib = 0  # How slowly the nodes receive.
        self.requests = []  # Those that the test has not taken yet.
        self.on_request = self.requests.append
        self.refuses = lambda request: False
        self._blocked = None

        async def create_connection(factory, host, port):
            protocol = factory()
            return Transport(await self.connect(host, port), protocol), protocol

        self.loop.create_connection = create_connection
        monkeypatch.setattr(_io_sync, "_new_socket", lambda address: BlockingSocket(self))
        monkeypatch.setattr(_io_sync, "_shut_down", BlockingSocket.shut_down)
        monkeypatch.setattr(_time, "monotonic", self.loop.time)
        monkeypatch.setattr(_time, "random", lambda: self.random)
        monkeypatch.setattr(_io_sync, "sleep", lambda seconds: self.block(asyncio.sleep(seconds)))
        monkeypatch.setattr(thread, "get_loop", lambda: self.loop)

    async def connect(self, host, port):
        request = Request(self.now, port - 7000, answered=self.loop.create_future())
        if self.refuses(request):
            raise ConnectionRefusedError("refused")
        return Socket(self, request)

    def close(self):
        async def end_all():
            while tasks := asyncio.all_tasks() - {asyncio.current_task()}:
                for task in tasks:
                    task.cancel()
                await asyncio.sleep(10)
            await self.loop.shutdown_asyncgens()

        self.loop.run_until_complete(end_all())
        self.loop.close()

    @property
    def now(self):
        return round(self.loop.time() * 1000)

    def client(self, endpoints=3, random=0.2, **options):
        self.random = random
        return Holdfast([f"127.0.0.1:{7000 + i}" for i in range(endpoints)], **options)

    def block(self, work):
        self._blocked = self.loop.create_task(work)
        try:
            return self.loop.run_until_complete(self._blocked)
        except asyncio.CancelledError:
            raise KeyboardInterrupt from None

    @contextmanager
    def cancelling_at(self, time_ms):
        """Cancels the running task, or interrupts the blocking call."""
        task = asyncio.current_task(self.loop)
        timer = self.loop.call_at((time_ms or 1e9) / 1000, lambda: (task or self._blocked).cancel())
        try:
            yield
        finally:
            timer.cancel()

    async def tick(self, ms=0):
        """Also lets all run that is due by then."""
        await asyncio.sleep(ms / 1000 + 1e-6)

    async def take(self, pattern):
        """The oldest request whose method and path match."""
        await self.tick()
        found = [request for request in self.requests if re.search(pattern, request.line)]
        assert found, f"no request matches {pattern}: {[each.line for each in self.requests]}"
        self.requests.remove(found[0])
        return found[0]

    async def answer(self, pattern, answer=None):
        """Takes a request, answers it, and lets the client react."""
        request = await self.take(pattern)
        request.answer(answer or ok())
        await self.tick()
        return request

    async def expect_no(self, pattern="."):
        await self.tick()
        lines = [request.line for request in self.requests if not request.is_closed]
        assert [line for line in lines if re.search(pattern, line)] == []
