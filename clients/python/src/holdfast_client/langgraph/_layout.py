"""The keys and values of the checkpointer's items. docs/langgraph.md describes them."""

import hashlib
from functools import lru_cache
from typing import NotRequired, TypedDict

from .. import safe_id

THREADS = "lg-py/threads/"
CLOCKS = "lg-py/clocks/"

# Three names and a thread's id must fit into a key of 384 bytes.
LONGEST_NAME = 66


class Bytes(TypedDict, total=False):
    """Has either `base64`, or the members of a value in pieces."""

    base64: str
    head: str
    tail: str
    chain: str
    length: int  # Of the bytes between head and tail, as is the digest.
    sha256: str


class Value(Bytes):
    """The output of the serializer."""

    type: str


class CheckpointRecord(TypedDict):
    checkpoint_ns: str
    parent_id: str | None
    channels: list[tuple[str, str]]  # Each channel that has a value, with its version.
    checkpoint: Value
    metadata: Value
    writer: NotRequired[str]


class RunRecord(TypedDict):
    """The thread as a task's first attempt found it."""

    base: str  # The newest checkpoint, or empty.
    open: list[str]  # The ids of its interrupts.
    answered: list[str]  # Those of them that the task answers.


class Answer(TypedDict):
    id: str  # Of its interrupt.
    index: int  # Among the answers of its node.


class WritesRecord(TypedDict):
    task_id: str
    task_path: str
    writes: list[tuple[int, str, str, int]]  # Index, channel, type and length.
    data: Bytes  # The serialized values, one after the other.
    writer: NotRequired[str]
    answer: NotRequired[Answer]


@lru_cache(maxsize=256, typed=True)
def segment_of(name: str) -> str:
    """Any string as one short segment of a key."""
    safe = safe_id(name)
    return safe if len(safe) <= LONGEST_NAME else "~" + hashlib.sha256(safe.encode()).hexdigest()


def last_segment_of(key: str) -> str:
    return key.rpartition("/")[2]


def just_after(key: str) -> str:
    """For `before`, to include the key itself: no segment has a lower character."""
    return key + "!"


def thread_prefixes_of(prefix: str) -> list[str]:
    """The prefixes of the entries of all ids with this prefix, and of some others."""
    if not prefix:
        return [THREADS]
    may_be_plain = safe_id(prefix) == prefix or not safe_id(prefix + "x").startswith("@")
    starts = [prefix] if may_be_plain else []
    # An id that begins with @ is always escaped, and its key begins with "@:40" unless it is long.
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

    def pieces(self, chain: str) -> str:
        return f"{self.all}p/{chain}/"

    def piece(self, chain: str, offset: int) -> str:
        return f"{self.pieces(chain)}{offset:012}"
