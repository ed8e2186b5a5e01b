"""The chunks that a page receives. Deltas are held back for a moment and merged."""

import asyncio
import math
from collections.abc import Callable

from ..._client import AsyncTask
from ..._time import now
from .._values import Message
from .assembler import Chunk
from .long_draft import LongDraft
from .partial import Partial

FIRST_WINDOW_S = 0.05
# A draft has at most 256 KiB, and a chunk costs up to 100 bytes besides its text. So the window
# grows with the draft.
WINDOW_S_PER_CHUNK = 0.0005
LONGEST_WINDOW_S = 2
RECENT_MS = 2000  # Older transient data has reached the page.

# By the type of a delta: the members that have its id and its text.
DELTAS = {
    "text-delta": ("id", "delta"),
    "reasoning-delta": ("id", "delta"),
    "tool-input-delta": ("toolCallId", "inputTextDelta"),
}
RESULTS = "tool-output-available", "tool-output-error", "tool-output-denied", "tool-input-error"


class Stream:
    def __init__(self, task: AsyncTask, partial: Partial, message: Callable[[], Message]) -> None:
        """`message` builds the partial message."""
        self._partial, self._message = partial, message
        self._draft = LongDraft(task)
        self.id = self._draft.id
        self._chunks: list[Chunk] = []
        self._held: dict[tuple[str, str], tuple[Chunk, list[str]]] = {}
        self._timer: asyncio.TimerHandle | None = None
        self._has_deltas = False
        self._transient_at = -math.inf

    def add(self, chunk: Chunk) -> None:
        """Takes the chunk, which must be JSON."""
        if (members := DELTAS.get(chunk["type"])) is None:
            self._flush()
            self._send(chunk)
            if "toolCallId" in chunk:
                self._partial.note(chunk, chunk["type"] in RESULTS)
            if chunk["type"] in RESULTS:
                self.save_results()
            return
        held, texts = self._held.setdefault((chunk["type"], chunk[members[0]]), (chunk, []))
        texts.append(chunk[members[1]])
        if "providerMetadata" in chunk:
            held["providerMetadata"] = chunk["providerMetadata"]
        if not self._has_deltas:  # The user is waiting for the first token.
            self._has_deltas = True
            self._flush()
        elif self._timer is None:
            window_s = FIRST_WINDOW_S + WINDOW_S_PER_CHUNK * len(self._chunks)
            loop = asyncio.get_running_loop()
            self._timer = loop.call_later(min(window_s, LONGEST_WINDOW_S), self._flush)

    def save_results(self) -> None:
        """Stores the partial message in the background, if it has gained enough."""
        self._partial.save_soon(self._message)

    def chunks(self) -> list[Chunk]:
        """The stream's own list of all chunks so far, without transient data."""
        self._flush()
        return self._chunks

    async def deliver(self) -> None:
        """Waits for recent transient data to reach the page, because the message lacks it."""
        if now() - self._transient_at < RECENT_MS:
            await self._draft.deliver()

    def _flush(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        for (kind, _), (chunk, texts) in self._held.items():
            chunk[DELTAS[kind][1]] = "".join(texts)
            self._send(chunk)
        self._held.clear()

    def _send(self, chunk: Chunk) -> None:
        self._draft.add(chunk)
        if chunk.get("transient"):
            self._transient_at = now()
        else:
            self._chunks.append(chunk)
