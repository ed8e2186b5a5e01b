"""A stream in an event loop that is blocked. conformance.json has the limits on silence."""

import asyncio
from contextlib import aclosing

import pytest

import fake as fake_module
from holdfast_client import Event, Open

HEAD = b"HTTP/1.1 200 OK\r\ncontent-type: text/event-stream\r\n\r\n:heartbeat 1000\n"
EVENT = b'id: 1\ndata: {"seq":1}\n\n'


@pytest.mark.parametrize("has_arrived", [True, False])
async def test_rule_16_a_blocked_loop_first_reads_what_has_arrived(fake, monkeypatch, has_arrived):
    received = asyncio.Queue()  # Like a socket, it keeps its data when a read is cancelled.
    monkeypatch.setattr(fake_module.Socket, "receive", lambda self, max_bytes: received.get())
    received.put_nowait(HEAD)

    def block():
        fake.loop.seconds += 10
        if has_arrived:
            fake.loop.call_soon(received.put_nowait, EVENT)
        fake.loop.call_later(1, received.put_nowait, HEAD)

    hf = fake.client().as_async()
    async with aclosing(hf.sessions.follow("s", heartbeat_ms=1000)) as frames:
        assert await anext(frames) == Open()
        fake.loop.call_later(1, block)
        frame = await anext(frames)
    assert (type(frame), len(fake.requests)) == ((Event, 1) if has_arrived else (Open, 2))
