"""The further parts of a large partial message, which only the TypeScript worker writes.

Each later version of such a message is an item that holds an edit of the version before it.
"""

from dataclasses import dataclass, field

from .._client import AsyncHoldfast
from .._collector import Operations
from ._values import Json, Message, Part

# A transaction has 256 operations, and the application's effects need some. The other items expire.
MOST_DELETED = 100
DELETION_BYTES = 512


@dataclass
class FurtherParts:
    """The items of one partial message."""

    keys: list[str] = field(default_factory=list)
    edits: list[Json] = field(default_factory=list)
    """Fewer than the keys if an item has expired, because the later edits are then useless."""


def _prefix_of(session_id: str) -> str:
    return f"ai-answers/{session_id}/"


def with_edit(message: Message, edit: Json) -> Message:
    """Among an edit's parts, `[start, count]` stands for parts of the previous version."""
    parts: list[Part] = []
    for each in edit["parts"]:
        parts += message["parts"][each[0] : each[0] + each[1]] if isinstance(each, list) else [each]
    return {**message, **edit, "parts": parts}


async def read_further_parts(hf: AsyncHoldfast, session_id: str) -> dict[str, FurtherParts]:
    """Returns them by the id of the partial message's event."""
    prefix = _prefix_of(session_id)
    found: dict[str, FurtherParts] = {}
    items = hf.items.list(prefix=prefix, values=True, limit=500, consistency="linearizable")
    async for item in items:
        event_id, _, index = item.key.removeprefix(prefix).rpartition("/")
        further = found.setdefault(event_id, FurtherParts())
        further.keys.append(item.key)
        if index == f"{len(further.edits):06}":
            further.edits.append(item.value)
    return found


def delete_edits(tx: Operations, keys: list[str]) -> None:
    """For the transaction that stores the whole message."""
    for key in keys[:MOST_DELETED]:
        tx.items.delete(key, or_skip=True)


def size_of_deletion(keys: list[str]) -> int:
    """An upper bound of what `delete_edits` adds to a transaction."""
    return min(len(keys), MOST_DELETED) * DELETION_BYTES


async def delete_further_parts(hf: AsyncHoldfast, session_id: str) -> None:
    """For a chat that was cleared or deleted."""
    await hf.items.delete_prefix(_prefix_of(session_id))
