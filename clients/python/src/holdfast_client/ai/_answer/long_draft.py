"""When the draft of an answer is full, further drafts continue it.

Applications often send a growing value again and again, so these drafts hold each chunk as an edit
of a similar one. The page reads them with `chat/long-draft.ts`, which describes the format.
"""

import asyncio
from bisect import bisect_left
from collections.abc import Callable

from ..._client import AsyncTask
from ..._errors import logger
from ..._fitting import is_large_output
from ..._operation import encode
from ..._time import now
from .._values import size_of
from .assembler import Chunk

DRAFT_BYTES = 256 * 1024
MOST_DRAFTS = 4
HEAD_BYTES = 80  # An upper bound.
PIECE_CHARACTERS = 4096  # The pieces of a long edit are short, so that they fill a draft well.
SENDING_CHECK_S = 0.01
LONGEST_SENDING_MS = 2000
DELIVERY_S = 0.1  # From a node's acknowledgment to the followers on other nodes.


def _longest(most: int, is_common: Callable[[int], bool]) -> int:
    return bisect_left(range(1, most + 1), True, key=lambda length: not is_common(length))


def _utf16_length(text: str) -> int:
    return len(text.encode("utf-16-le")) // 2


class _Editor:
    """Turns chunks into edits. Chunks with the same type and ids share a slot."""

    def __init__(self) -> None:
        self._slots: dict[bytes, tuple[int, str]] = {}

    def parts_for(self, chunk: Chunk) -> tuple[list[object], Callable[[], None]]:
        """Returns the chunk's parts, and a function that makes it the base of the next edit."""
        key = encode([chunk.get(name) for name in ("type", "id", "toolCallId")])
        slot, old = self._slots.get(key, (len(self._slots), ""))
        new = encode(chunk).decode()
        most = min(len(old), len(new))
        start = _longest(most, lambda length: new.startswith(old[:length]))
        end = len(new) - _longest(most - start, lambda length: new.endswith(old[-length:]))
        text = new[start:end]
        starts = range(0, len(text) or 1, PIECE_CHARACTERS)
        *pieces, last = (text[each : each + PIECE_CHARACTERS] for each in starts)
        edit = [slot, _utf16_length(new[:start]), _utf16_length(new[end:]), last]
        return [*pieces, edit], lambda: self._slots.update({key: (slot, new)})


def _is_dispensable(chunk: Chunk) -> bool:
    """The page gets what the draft lacks from the stored message."""
    is_output = chunk["type"] == "tool-output-available" and not chunk.get("preliminary")
    return is_output and is_large_output(chunk.get("output"))


class LongDraft:
    """The drafts of one attempt. Chunks that fit into the first one are sent unchanged."""

    def __init__(self, task: AsyncTask) -> None:
        self._task = task
        self._drafts = [task.draft()]
        self.id = self._drafts[0].id
        self._editor = _Editor()
        self._is_full = False
        self._free_bytes = DRAFT_BYTES
        self._sent_parts = 0

    def add(self, chunk: Chunk) -> None:
        if self._is_full or (len(self._drafts) == 1 and self._put(chunk)):
            return
        parts, accept = self._editor.parts_for(chunk)
        drafts = self._drafts_after(parts)
        # The last draft is kept free of large outputs, so that later calls and text still stream.
        if drafts >= MOST_DRAFTS and _is_dispensable(chunk):
            return
        if drafts > MOST_DRAFTS:
            self._give_up()
            return
        accept()
        for part in parts:
            if not (len(self._drafts) > 1 and self._put(part)):
                self._begin_draft()
                self._put(part)

    async def deliver(self) -> None:
        """Gives the last chunks time to reach the followers, because drafts end with their task."""
        end = now() + LONGEST_SENDING_MS
        while any(draft._is_sending for draft in self._drafts) and now() < end:
            await asyncio.sleep(SENDING_CHECK_S)
        await asyncio.sleep(DELIVERY_S)

    def _drafts_after(self, parts: list[object]) -> int:
        """The number of drafts once these parts of an edit are sent, up to one too many."""
        drafts = len(self._drafts)
        free_bytes = self._free_bytes if drafts > 1 else 0
        for part in parts:
            if (size_bytes := size_of(part) + 1) > free_bytes:
                drafts, free_bytes = drafts + 1, DRAFT_BYTES - HEAD_BYTES
            if drafts > MOST_DRAFTS:
                break
            free_bytes -= size_bytes
        return drafts

    def _put(self, part: object) -> bool:
        """Returns False if the part does not fit. A node counts its JSON and one more byte."""
        size_bytes = size_of(part) + 1
        if size_bytes > self._free_bytes:
            return False
        self._free_bytes -= size_bytes
        self._sent_parts += 1
        self._drafts[-1].add(part)
        return True

    def _begin_draft(self) -> None:
        head = {"continues": self.id, "at": self._sent_parts}
        self._drafts.append(self._task.draft())
        self._drafts[-1].add(head)
        self._free_bytes = DRAFT_BYTES - HEAD_BYTES

    def _give_up(self) -> None:
        self._is_full = True
        problem = "the answer of task %r does not fit into its drafts: the rest appears at its end"
        logger.warning(problem, self._task.id)
