"""Finds words in a user's chats. Only the route knows which events a page shows."""

import asyncio
import re
import unicodedata
from collections.abc import AsyncIterator, Iterator

from .._client import AsyncHoldfast
from .._errors import InvalidArgument
from .._rows import Event, SessionRow
from ._log import Log, first_query_of, has_parts
from ._reads import events_path, page_of, read_together
from ._titles import summary_of, texts_in
from ._values import Json, Message

LONGEST_QUERY = 256
MOST_TERMS = 8
CHATS_PER_REQUEST = 50
BYTES_AT_ONCE = 4 * 1024 * 1024
CONTEXT_CHARACTERS = 60
BLOCK_CHARACTERS = 1024

# Accents, the optional marks of Hebrew and Arabic, and invisible characters. Indic and Japanese
# marks distinguish words.
IGNORED = re.compile(
    r"[\u0300-\u036f\u0591-\u05bd\u05bf\u05c1\u05c2\u05c4\u05c5\u05c7\u064b-\u065f\u0670\u0640"
    r"\u00ad\u061c\u200b-\u200f\u202a-\u202e\u2060-\u2069\ufe00-\ufe0f]"
)
# What people type for characters that Unicode does not decompose.
TYPED = {
    "'": "\u2018\u2019\u201a\u201b\u02bc\u05f3",
    '"': "“”„‟«»\u05f4",
    "-": "\u2010\u2012\u2013\u2014\u2015\u2212\u05be",
    "ae": "æ",
    "d": "đð",
    "h": "ħ",
    "l": "ł",
    "o": "ø",
    "oe": "œ",
    "ss": "ß",
    "\N{GREEK SMALL LETTER SIGMA}": "ς",
}
PLAIN = {other: plain for plain, others in TYPED.items() for other in others}
REPLACED = re.compile(f"[{''.join(PLAIN)}]")


def _fold(text: str) -> str:
    """Removes the differences of case, accents and typography.

    Each character's length is independent of the others.
    """
    if text.isascii():
        return text.lower()
    bare = IGNORED.sub("", unicodedata.normalize("NFKD", text))
    return REPLACED.sub(lambda found: PLAIN[found[0]], bare.upper().lower())


def terms_of(query: object) -> list[str]:
    terms = _fold(query).split() if isinstance(query, str) and len(query) <= LONGEST_QUERY else []
    if 1 <= len(terms) <= MOST_TERMS:
        return terms
    reason = f"must have 1 to {MOST_TERMS} words, and at most {LONGEST_QUERY} characters"
    raise InvalidArgument("query", reason)


def _longest_prefix(text: str, folded_length: int) -> int:
    """The length of the longest prefix that has at most `folded_length` when it is folded."""
    end = 0
    for step in BLOCK_CHARACTERS, 1:
        while end < len(text) and (size := len(_fold(text[end : end + step]))) <= folded_length:
            end, folded_length = min(end + step, len(text)), folded_length - size
    return end


def _snippet_of(text: str, term: str) -> Json:
    at = _fold(text).index(term)
    start = _longest_prefix(text, at)
    end = _longest_prefix(text, at + len(term) - 1) + 1
    end += _longest_prefix(text[end:], 0)  # An accent belongs to the letter before it.
    return {
        "before": text[max(start - CONTEXT_CHARACTERS, 0) : start],
        "match": text[start:end],
        "after": text[end : end + CONTEXT_CHARACTERS],
    }


def _shown_texts(chat: Json, messages: list[Message]) -> Iterator[tuple[str | None, str]]:
    """Yields the id and the text of each message, the newest first, and then the title."""
    for message in reversed(messages):
        if message.get("role") in ("user", "assistant") and has_parts(message):
            yield message.get("id"), "\n".join(texts_in(message["parts"], "text", "text"))
    yield None, chat["title"] or ""


async def _hit_in(
    hf: AsyncHoldfast, session: SessionRow, page: Json | None, terms: list[str]
) -> Json | None:
    if page is None or (chat := summary_of(session)) is None:
        return None
    entries = (await Log.read(hf, session.id, first=page_of(Event, page))).entries()
    for message_id, text in _shown_texts(chat, [entry.message for entry in entries]):
        folded = _fold(text)
        if all(term in folded for term in terms):
            return {**chat, "message_id": message_id, "snippet": _snippet_of(text, terms[0])}
    return None


def _groups_of(sessions: list[SessionRow]) -> list[list[SessionRow]]:
    """Makes groups of at most BYTES_AT_ONCE. A larger session is alone in its group."""
    groups: list[list[SessionRow]] = []
    size_bytes = 0
    for session in sessions:
        if not groups or size_bytes + session.event_bytes > BYTES_AT_ONCE:
            groups.append([])
            size_bytes = 0
        groups[-1].append(session)
        size_bytes += session.event_bytes
    return groups


async def search(
    hf: AsyncHoldfast, sessions: list[SessionRow], terms: list[str]
) -> AsyncIterator[list[Json]]:
    """Yields the hits in each group of chats whose first pages it reads in one request."""
    for group in _groups_of(sessions):
        pages = await read_together(hf, [events_path(each.id, first_query_of(0)) for each in group])
        pairs = zip(group, pages, strict=True)
        hits = await asyncio.gather(*(_hit_in(hf, session, page, terms) for session, page in pairs))
        yield [hit for hit in hits if hit is not None]
