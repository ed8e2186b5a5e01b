"""What a list of chats shows of each session."""

import re
from urllib.parse import unquote

from .._ids import safe_id
from .._rows import SessionRow
from ._delta import stamp_of
from ._values import Json, Message, Part

AUTOMATIC_TITLE_CHARACTERS = 80
MAX_METADATA_BYTES = 512
MAX_METADATA_PAIRS = 16


def one_line(text: str) -> str:
    return re.sub(r"[\s\ufeff\0-\x1f\x7f-\x9f\ud800-\udfff]+", " ", text).strip()


def texts_in(parts: list[Part], kind: str, member: str) -> list[str]:
    found = (part.get(member) for part in parts if part["type"] == kind)
    return [text for text in found if isinstance(text, str)]


def title_of(messages: list[Message]) -> str | None:
    """The start of the user's first text, or else the name of a file."""
    parts: list[Part] = next((m["parts"] for m in messages if m.get("role") == "user"), [])
    text = one_line(" ".join(texts_in(parts, "text", "text")))
    text = text or one_line(" ".join(texts_in(parts, "file", "filename")))
    return text[:AUTOMATIC_TITLE_CHARACTERS].strip() or None


def lacks_title(session: SessionRow) -> bool:
    """Whether the session has no title, and room for one."""
    return "title" not in session.metadata and len(session.metadata) < MAX_METADATA_PAIRS


def id_to_keep(chat_id: str) -> str | None:
    """`safe_id()` hashes a long id, so the session's metadata has to keep it."""
    is_hashed = safe_id(chat_id).startswith("@@")
    return chat_id if is_hashed and len(chat_id.encode()) <= MAX_METADATA_BYTES else None


def summary_of(session: SessionRow) -> Json | None:
    """None for a session that no known chat id leads to."""
    unescaped = unquote(session.id[1:].replace(":", "%"))
    for id in session.id, unescaped, session.metadata.get("chat_id"):
        if id and safe_id(id) == session.id:
            return {
                "id": id,
                "title": session.metadata.get("title"),
                "created_at": stamp_of(session.created_at),
                "updated_at": stamp_of(session.updated_at),
            }
    return None
