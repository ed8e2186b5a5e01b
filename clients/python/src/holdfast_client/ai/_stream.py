"""Passes on a session's frames to a page, as server-sent events."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, aclosing, suppress

from starlette.requests import ClientDisconnect
from starlette.responses import StreamingResponse
from starlette.types import Receive, Scope, Send

from .._errors import logger
from .._io_async import sleep_until
from .._operation import encode
from .._rows import Draft, Event, Open, Rewind, TaskChange
from .._silence import SHORTEST_HEARTBEAT_MS
from .._time import has_passed, now
from ._chat import Chat
from ._errors import public_error_of
from ._owned_chat import has_ended
from ._values import Json

MOST_WAITING = 16  # Frames that a slow page has not taken. Further ones wait in the node.
HEADERS = {"cache-control": "no-store, no-transform", "x-accel-buffering": "no"}


def _json_of(frame: Open | Rewind | Draft | TaskChange) -> Json:
    match frame:
        case Draft():
            return {"type": "draft", "id": frame.id, "from": frame.from_, "parts": frame.parts}
        case TaskChange():
            return {"type": "task", "task": {**vars(frame), "error": public_error_of(frame)}}
        case Rewind():
            return {"type": "rewind", "after_seq": frame.after_seq}
        case Open():
            return {"type": "open"}


class AnswerStream(StreamingResponse):
    """Ends with the current answer, because a gateway may pass on nothing before a response ends.

    A task of its own reads the node's stream, so that a heartbeat need not interrupt a read.
    """

    def __init__(self, chat: Chat, after_seq: int) -> None:
        super().__init__(self._pieces(), headers=HEADERS, media_type="text/event-stream")
        self._chat = chat
        self._after_seq = after_seq
        self._waiting = asyncio.Queue[bytes](MOST_WAITING)  # An empty piece is the end.
        self._sent_at = now()

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        # FastAPI keeps a route's dependencies until the response ends. A few open answers would
        # hold all connections of the database pool that the application's sign-in uses.
        if isinstance(dependencies := scope.get("fastapi_inner_astack"), AsyncExitStack):
            await dependencies.aclose()
        reading, beating = asyncio.create_task(self._read()), asyncio.create_task(self._beat())
        try:
            with suppress(ClientDisconnect):  # The page has left.
                await super().__call__(scope, receive, send)
        finally:
            # Without waiting: inside a middleware's cancelled scope, each `await` raises again.
            reading.cancel()
            beating.cancel()

    async def _read(self) -> None:
        try:
            await self._follow()
        except Exception:  # The page connects again, and then learns the reason.
            logger.warning("could not follow the chat %s", self._chat.id, exc_info=True)
        await self._waiting.put(b"")

    async def _follow(self) -> None:
        chat, task_id = self._chat, None
        frames = chat.hf.sessions.follow(
            chat.id,
            after_seq=self._after_seq,
            tasks="unfinished",
            heartbeat_ms=SHORTEST_HEARTBEAT_MS,
        )
        async with aclosing(frames):
            async for frame in frames:
                if isinstance(frame, Event):  # A page loads the messages.
                    continue
                await self._waiting.put(b"data: %s\n\n" % encode(_json_of(frame)))
                if isinstance(frame, Open):
                    # No frame may report an answer that has already ended. The page asks for its
                    # task after `open`.
                    if (task_id := await chat.unfinished_answer()) is None:
                        return
                elif isinstance(frame, TaskChange) and frame.id == task_id and has_ended(frame):
                    return

    async def _pieces(self) -> AsyncIterator[bytes]:
        piece = b":heartbeat %d\n\n" % SHORTEST_HEARTBEAT_MS
        while piece:
            yield piece
            self._sent_at = now()
            piece = await self._waiting.get()

    async def _beat(self) -> None:
        """Sends a heartbeat after each silence. A timeout around each frame would cost more."""
        while True:
            await sleep_until(self._sent_at + SHORTEST_HEARTBEAT_MS)
            if has_passed(self._sent_at + SHORTEST_HEARTBEAT_MS):
                if self._waiting.empty():
                    self._waiting.put_nowait(b":\n\n")
                self._sent_at = now()
