"""Checks messages as the AI SDK's `validateUIMessages` does.

A stored message that the SDK rejects would break each page and TypeScript worker that loads it.
"""

from collections.abc import Callable, Mapping
from typing import Any

from .. import _checks as check
from ._calls import calls_of, is_call
from ._errors import ChatRefused
from ._log import has_parts
from ._values import Message, Part, why_unstorable

Test = Callable[[Any], bool]
Shape = Mapping[str, Test]
"""A test for each member. It gets ABSENT for a missing one. Other members are allowed."""

ABSENT = object()


def _matches(value: object, shape: Shape) -> bool:
    if not isinstance(value, dict):
        return False
    return all(test(value.get(name, ABSENT)) for name, test in shape.items())


def _is_text(value: object) -> bool:
    return isinstance(value, str)


def _is_absent(value: object) -> bool:
    return value is ABSENT


def _optional(test: Test) -> Test:
    return lambda value: value is ABSENT or test(value)


def _map_of(kind: type) -> Test:
    return lambda value: (
        isinstance(value, dict) and all(isinstance(v, kind) for v in value.values())
    )


def _approval(*decisions: object) -> Test:
    shape: Shape = {
        "id": _is_text,
        "approved": lambda value: any(value is each for each in decisions),
        "reason": _optional(_is_text),
    }
    return lambda value: _matches(value, shape)


_MAY_BE_TEXT = _optional(_is_text)
_METADATA = _optional(_map_of(dict))
_STREAMED: Shape = {
    "text": _is_text,
    "state": _optional(lambda value: value in ("streaming", "done")),
    "providerMetadata": _METADATA,
}
_FILE: Shape = {"mediaType": _is_text, "filename": _MAY_BE_TEXT, "providerMetadata": _METADATA}
_PARTS: Mapping[str, Shape] = {
    "text": _STREAMED,
    "reasoning": {**_STREAMED, "id": _MAY_BE_TEXT},
    "file": {**_FILE, "url": _is_text, "providerReference": _optional(_map_of(str))},
    "source-document": {**_FILE, "sourceId": _is_text, "title": _is_text},
    "source-url": {
        "sourceId": _is_text,
        "url": _is_text,
        "title": _MAY_BE_TEXT,
        "providerMetadata": _METADATA,
    },
    "step-start": {},
}
_DATA: Shape = {"id": _MAY_BE_TEXT}
_CALL: Shape = {
    "toolCallId": _is_text,
    "providerExecuted": _optional(lambda value: isinstance(value, bool)),
    "callProviderMetadata": _METADATA,
    "output": _is_absent,
    "errorText": _is_absent,
    "approval": _is_absent,
}
_CALL_STATES: Mapping[str, Shape] = {
    "input-streaming": _CALL,
    "input-available": _CALL,
    "approval-requested": {**_CALL, "approval": _approval(ABSENT)},
    "approval-responded": {**_CALL, "approval": _approval(True, False)},
    "output-available": {**_CALL, "output": lambda _: True, "approval": _optional(_approval(True))},
    "output-error": {**_CALL, "errorText": _is_text, "approval": _optional(_approval(True))},
    "output-denied": {**_CALL, "approval": _approval(False)},
}


def _is_valid(part: Part) -> bool:
    if part["type"] == "dynamic-tool" and not _is_text(part.get("toolName")):
        return False
    if is_call(part):
        shape = _CALL_STATES.get(part["state"]) if _is_text(part.get("state")) else None
    else:
        shape = _DATA if part["type"].startswith("data-") else _PARTS.get(part["type"])
    return shape is not None and _matches(part, shape)


def refusal_of(message: Message) -> ChatRefused | None:
    """Why the message cannot be stored, or None if it can."""
    if reason := why_unstorable(message):
        return ChatRefused(413, f"the message {reason}")
    # A page changes only the calls of an answer, whose other parts may be those of a newer SDK.
    parts = message["parts"] if message.get("role") == "user" else calls_of(message)
    if message["parts"] and all(map(_is_valid, parts)):
        return None
    return ChatRefused(400, "a message has no parts, or one that the AI SDK does not accept")


_MESSAGE: Shape = {"id": _is_text, "role": lambda value: value in ("user", "assistant")}
_check_message = check.rule(
    lambda value: _matches(value, _MESSAGE) and has_parts(value),
    'a message with an id, parts, and the role "user" or "assistant"',
)
_check_ids = check.rule(
    lambda messages: len({message["id"] for message in messages}) == len(messages),
    "messages with different ids",
)


def check_messages(value: Any, name: str) -> None:
    """Checks only what the route needs to handle a list of messages."""
    check.list_of(_check_message, least=0)(value, name)
    _check_ids(value, name)
