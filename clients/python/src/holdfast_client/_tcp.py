"""A TCP connection that stays registered with its event loop, and has one timer for all its waits.

AnyIO's own stream registers its socket before each read, removes it afterwards, and yields before
each write. With a timer for each wait, that is a quarter of a small request's CPU time.
"""

import asyncio
import math
import os
from contextlib import suppress
from typing import Self, cast
from weakref import WeakSet

import anyio
from anyio.abc import ByteStream

from ._http import PIECE_BYTES
from ._idle import is_stale
from ._time import has_passed, seconds_until


class Expired(Exception):
    """A wait has reached its end. After an OSError, AnyIO's TLS would give up the connection."""


class TcpStream(asyncio.Protocol, ByteStream):
    """One task at a time may send or receive. A `receive` that has expired can be repeated."""

    def __init__(self) -> None:
        self.end = math.inf
        """The time at which a wait raises Expired. Set it before an operation."""
        self._loop = asyncio.get_running_loop()
        self._timer: asyncio.TimerHandle | None = None
        self._timer_end = math.inf
        self._waiting: asyncio.Future[None] | None = None
        self._unread = b""
        self._is_paused = False
        self._is_writable = True
        self._is_lost = False
        self._error: Exception | None = None

    @classmethod
    async def connect(cls, host: str, port: int) -> Self:
        _, stream = await asyncio.get_running_loop().create_connection(cls, host, port)
        _streams.add(stream)
        return stream

    @property
    def is_stale(self) -> bool:
        """Whether the server has sent something to this idle connection, or has closed it."""
        return bool(self._unread) or self._transport.is_closing() or is_stale(self._descriptor)

    async def send(self, item: bytes) -> None:
        if not self._transport.is_closing():
            self._transport.write(item)
        while not (self._is_writable or self._is_lost):
            await self._wait()
        if self._transport.is_closing():
            raise anyio.BrokenResourceError from self._error

    async def receive(self, max_bytes: int = PIECE_BYTES) -> bytes:
        while not self._unread:
            if self._is_lost:
                ending = anyio.BrokenResourceError if self._error else anyio.EndOfStream
                raise ending from self._error
            await self._wait()
        data, self._unread = self._unread[:max_bytes], self._unread[max_bytes:]
        return data

    def expire(self) -> None:
        """Ends the current operation's waits."""
        self.end = -math.inf
        self._wake()

    async def send_eof(self) -> None:
        if not self._transport.is_closing():
            with suppress(OSError):  # The server has reset the connection.
                self._transport.write_eof()

    async def aclose(self) -> None:
        await self.send_eof()  # Closing is not enough while a forked child has the socket too.
        self._transport.abort()
        await asyncio.sleep(0)  # The loop closes the socket in its next turn.

    async def _wait(self) -> None:
        """Waits for any event of the connection, including its timer."""
        if has_passed(self.end):
            raise Expired
        if self.end < self._timer_end:
            self._stop_timer()
            self._timer = self._loop.call_later(seconds_until(self.end), self._on_timer)
            self._timer_end = self.end
        if self._is_paused and not (self._unread or self._transport.is_closing()):
            self._is_paused = False
            self._transport.resume_reading()
        self._waiting = self._loop.create_future()
        try:
            await self._waiting
        finally:
            self._waiting = None

    def _pause(self) -> None:
        self._is_paused = True
        self._transport.pause_reading()

    def _wake(self) -> None:
        if self._waiting is not None and not self._waiting.done():
            self._waiting.set_result(None)

    def _stop_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._timer, self._timer_end = None, math.inf

    def _on_timer(self) -> None:
        self._stop_timer()
        self._wake()

    def before_fork(self) -> None:
        """Unregisters an idle socket, or a child that runs this loop would read from it too."""
        can_run = not (self._loop.is_running() or self._loop.is_closed())
        if can_run and self._waiting is None and not self._transport.is_closing():
            self._pause()

    # The event loop calls the following methods.

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self._descriptor: int = transport.get_extra_info("socket").fileno()
        self._transport.set_write_buffer_limits(0)  # Only a write to the socket is progress.

    def data_received(self, data: bytes) -> None:
        self._unread += data
        if len(self._unread) > PIECE_BYTES:
            self._pause()
        self._wake()

    def eof_received(self) -> None:
        self._transport.abort()  # By default, the transport would wait until it has sent all.

    def connection_lost(self, exc: Exception | None) -> None:
        self._is_lost, self._error = True, exc
        self._stop_timer()
        self._wake()

    def pause_writing(self) -> None:
        self._is_writable = False

    def resume_writing(self) -> None:
        self._is_writable = True
        self._wake()


_streams = WeakSet[TcpStream]()


def _before_fork() -> None:
    for stream in _streams.copy():
        stream.before_fork()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_before_fork)
