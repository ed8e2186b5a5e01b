"""The keys and values of the checkpointer's items. docs/langgraph.md describes them."""

import hashlib
from collections.abc import Iterable
from functools import lru_cache
from typing import NotRequired, TypedDict

from .. import safe_id

THREADS = "lg-py/threads/"
CLOCKS = "lg-py/clocks/"

# Longer names are hashed, so that three names and a thread id fit into a key of 384 bytes.
LONGEST_NAME = 66


class Bytes(TypedDict, total=False):
    """Stored bytes: either inline in `base64`, or as a head, a chain of pieces and a tail."""

    base64: str
    head: str
    tail: str
    chain: str  # If the bytes between head and tail are the whole chain.
    shared: str  # Otherwise the chain, of which they are these spans.
    spans: list[list[int]]
    last: int  # With `shared`: the offset of the chain's last piece.
    length: int  # Of the chain.
    sha256: str  # Of the bytes between head and tail.


class Value(Bytes):
    """A serialized value: its bytes, and the type tag that LangGraph's serializer returned."""

    type: str


class CheckpointRecord(TypedDict):
    checkpoint_ns: str
    parent_id: str | None
    channels: list[tuple[str, str]]  # Each channel that has a value, with its version.
    checkpoint: Value
    metadata: Value
    writer: NotRequired[str]


class RunRecord(TypedDict):
    """The state of the thread when the task's first attempt began."""

    # The id of the newest checkpoint. "" if the thread had none, or if this graph run wrote it.
    base: str
    open: list[str]  # The ids of that checkpoint's open interrupts.
    answered: list[str]  # The ids of the open interrupts that the task answers.


class Answer(TypedDict):
    id: str  # The id of the answered interrupt.
    index: int  # The position of this answer among its node's answers.


class WritesRecord(TypedDict):
    task_id: str
    task_path: str
    # Each tuple has a write's index, channel, type, and length in `data`.
    writes: list[tuple[int, str, str, int]]
    data: Bytes  # The serialized values, one after the other.
    writer: NotRequired[str]
    answer: NotRequired[Answer]


@lru_cache(maxsize=256, typed=True)
def segment_of(name: str) -> str:
    """Maps any string to one short segment of a key."""
    safe = safe_id(name)
    return safe if len(safe) <= LONGEST_NAME else "~" + hashlib.sha256(safe.encode()).hexdigest()


def last_segment_of(key: str) -> str:
    return key.rpartition("/")[2]


def just_after(key: str) -> str:
    """Returns an exclusive upper bound for a range whose last key is `key`.

    No key of this layout lies between the two, because none has a character below "!".
    """
    return key + "!"


def thread_prefixes_of(prefix: str) -> list[str]:
    """Key prefixes that cover all threads whose id starts with `prefix`, and possibly others."""
    if not prefix:
        return [THREADS]
    may_be_plain = safe_id(prefix) == prefix or not safe_id(prefix + "x").startswith("@")
    starts = [prefix] if may_be_plain else []
    # Prepend @ to make safe_id() escape the prefix, then remove that @ (":40") again. Long ids are
    # hashed and begin with "@@". If the prefix itself is hashed, scan all escaped ids.
    escaped = safe_id("@" + prefix)
    starts += ["@" + escaped[4:], "@@"] if escaped.startswith("@:40") else ["@"]
    return [THREADS + start for start in starts]


class ThreadKeys:
    """The keys of one thread. Those that end in a slash are prefixes."""

    def __init__(self, thread_id: str) -> None:
        self.thread_id = thread_id
        segment = safe_id(thread_id)
        self.entry = THREADS + segment
        self.all = f"lg-py/t/{segment}/"
        self.last_run = f"{self.all}last-run"

    def run(self, writer: str) -> str:
        return f"{self.all}r/{segment_of(writer)}"

    def breakpoint(self, writer: str) -> str:
        return f"{self.all}b/{segment_of(writer)}"

    def interrupt(self, interrupt_id: str) -> str:
        return f"{self.all}i/{interrupt_id}"

    def checkpoints(self, ns: str | None = None) -> str:
        return f"{self.all}c/" if ns is None else f"{self.all}c/{segment_of(ns)}/"

    def checkpoint(self, ns: str, checkpoint_id: str) -> str:
        return self.checkpoints(ns) + segment_of(checkpoint_id)

    def values(self, ns: str, channel: str) -> str:
        return f"{self.all}v/{segment_of(ns)}/{segment_of(channel)}/"

    def value(self, ns: str, channel: str, version: str) -> str:
        return self.values(ns, channel) + segment_of(version)

    def writes(self, ns: str, checkpoint_id: str | None = None) -> str:
        prefix = f"{self.all}w/{segment_of(ns)}/"
        return prefix if checkpoint_id is None else f"{prefix}{segment_of(checkpoint_id)}/"

    def write(self, ns: str, checkpoint_id: str, task_id: str, first: int, last: int) -> str:
        return f"{self.writes(ns, checkpoint_id)}{segment_of(task_id)}/{first}_{last}"

    def parts(self, ns: str, checkpoint_id: str, channels: Iterable[tuple[str, str]]) -> list[str]:
        """The prefix of a checkpoint's writes, and the keys of its channels' values."""
        return [self.writes(ns, checkpoint_id), *(self.value(ns, *each) for each in channels)]

    def pieces(self, chain: str) -> str:
        return f"{self.all}p/{chain}/"

    def piece(self, chain: str, offset: int) -> str:
        return f"{self.pieces(chain)}{offset:012}"
