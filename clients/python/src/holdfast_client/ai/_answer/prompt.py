"""What a framework gets of the stored messages. The log and the page keep all parts."""

import re
from typing import Any

from ..._fitting import REMOVED
from .._calls import (
    UNDECIDED,
    approval_of,
    closed_call,
    is_call,
    is_decided,
    is_finished,
    map_calls,
)
from .._values import Message, Part

FILE_URL = re.compile(r"https?://.+|data:[^,]*;base64,(?P<data>[A-Za-z0-9+/]+={0,2})")
SURROGATE = re.compile("[\ud800-\udfff]")  # JSON can hold one, but a provider's SDK cannot send it.
EMPTY_QUESTION = "(empty)"  # Providers reject a message without content.


def is_own_call(part: Part) -> bool:
    """Whether the part is a call that the application executes, and not the provider."""
    return is_call(part) and not part.get("providerExecuted")


def has_lost_result(part: Part) -> bool:
    """Whether the part is a provider's call whose output did not fit into the message."""
    return bool(part.get("providerExecuted")) and part.get("errorText") == REMOVED


def well_formed(value: Any) -> Any:
    """Replaces lone surrogates. JavaScript leaves one where it cuts a text inside an emoji."""
    if isinstance(value, str):
        return value if value.isascii() else SURROGATE.sub("\ufffd", value)
    if isinstance(value, dict):
        return {well_formed(name): well_formed(each) for name, each in value.items()}
    return [*map(well_formed, value)] if isinstance(value, list) else value


def _strings_of(part: Part, *names: str) -> Part:
    return {name: well_formed(part[name]) for name in names if isinstance(part.get(name), str)}


def _plain_part(part: Part) -> Part | None:
    if part["type"] == "text":
        text = _strings_of(part, "type", "text")
        return text if text.get("text", "").strip() else None
    if part["type"] != "file":
        return None
    file = _strings_of(part, "type", "url", "mediaType", "filename")
    url = FILE_URL.fullmatch(file.get("url", ""))
    return file if url and len(url["data"] or "") % 4 == 0 and file.get("mediaType") else None


def _question_for_model(message: Message) -> Message:
    """A page wrote this message. Frameworks read commands from other parts, and from metadata."""
    parts = [*filter(None, map(_plain_part, message["parts"]))]
    parts = parts or [{"type": "text", "text": EMPTY_QUESTION}]
    return {"id": message.get("id"), "role": message["role"], "parts": parts}


def _is_result(part: Part) -> bool:
    return (
        is_own_call(part)
        or part["type"] == "file"
        or bool(part["type"] == "text" and part.get("text"))
    )


def _is_usable(part: Part) -> bool:
    if not is_call(part):
        return True
    return part.get("state") != "input-streaming" if is_own_call(part) else is_finished(part)


def answer_for_model(message: Message) -> Message:
    """Providers reject calls that they have not finished, and reasoning that nothing follows."""
    parts = [*filter(_is_usable, message["parts"])]
    end = max((i for i, part in enumerate(parts, 1) if _is_result(part)), default=0)
    ending = [part for part in parts[end:] if part["type"] != "reasoning"]
    usable: Message = well_formed({**message, "parts": parts[:end] + ending})
    return usable


def earlier_for_model(message: Message) -> Message:
    """For a message that the answer does not continue."""
    if message["role"] != "assistant":
        return _question_for_model(message)
    return map_calls(answer_for_model(message), closed_call)


def with_all_calls_decided(message: Message) -> Message:
    """For the message that an answer continues. Each call needs a result or a decision."""

    def decide(call: Part) -> Part:
        if call.get("state") == "approval-requested":
            denial = {**approval_of(call), "approved": False, "reason": UNDECIDED}
            return {**call, "state": "approval-responded", "approval": denial}
        return closed_call(call) if _is_usable(call) and not is_decided(call) else call

    return map_calls(message, decide)
