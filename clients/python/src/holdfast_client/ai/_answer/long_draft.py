"""When the draft of an answer is full, further drafts continue it.

Applications often send a growing value again and again, so these drafts hold each chunk as an edit
of a similar one. The page reads them with `chat/long-draft.ts`, which describes the format.
"""

import asyncio
from bisect import bisect_left
from collections.abc import Callable

from ..._client import AsyncTask
from ..._errors import logger
from ..._operation import encode
from ..._time import now
from .._values import size_of
from .assembler import Chunk

DRAFT_BYTES = 256 * 1024
MOST_DRAFTS = 4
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

    def edit_for(self, chunk: Chunk) -> tuple[list[int], str]:
        """Returns the slot and the lengths of the unchanged ends, and the text between them."""
        key = encode([chunk.get(name) for name in ("type", "id", "toolCallId")])
        slot, old = self._slots.get(key, (len(self._slots), ""))
        new = encode(chunk).decode()
        self._slots[key] = slot, new
        most = min(len(old), len(new))
        start = _longest(most, lambda length: new.startswith(old[:length]))
        end = len(new) - _longest(most - start, lambda length: new.endswith(old[-length:]))
        return [slot, _utf16_length(new[:start]), _utf16_length(new[end:])], new[start:end]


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
        place, text = self._editor.edit_for(chunk)
        if len(text) > (MOST_DRAFTS - 1) * DRAFT_BYTES:
            self._give_up()
            return
        starts = range(0, len(text) or 1, PIECE_CHARACTERS)
        *pieces, last = (text[start : start + PIECE_CHARACTERS] for start in starts)
        for part in *pieces, [*place, last]:
            if len(self._drafts) > 1 and self._put(part):
                continue
            if len(self._drafts) == MOST_DRAFTS:
                self._give_up()
                return
            self._begin_draft()
            self._put(part)

    async def deliver(self) -> None:
        """Gives the last chunks time to reach the followers, because drafts end with their task."""
        end = now() + LONGEST_SENDING_MS
        while any(draft._is_sending for draft in self._drafts) and now() < end:
            await asyncio.sleep(SENDING_CHECK_S)
        await asyncio.sleep(DELIVERY_S)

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
        self._free_bytes = DRAFT_BYTES - size_of(head) - 1

    def _give_up(self) -> None:
        self._is_full = True
        problem = "the answer of task %r does not fit into its drafts: the rest appears at its end"
        logger.warning(problem, self._task.id)
