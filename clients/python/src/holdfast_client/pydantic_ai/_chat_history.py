"""Turns a chat's stored messages into the history of a run."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import chain, groupby, pairwise
from typing import Any, Final

import pydantic_ai as ai
from pydantic import ValidationError
from pydantic_ai.agent import AbstractAgent
from pydantic_ai.messages import CapabilityLoadDeltaPart
from pydantic_ai.ui.vercel_ai import VercelAIAdapter
from pydantic_ai.ui.vercel_ai.request_types import SubmitMessage, UIMessage

from .._background.endings import Fail
from .._causes import member_of
from ..ai._answer.attempt import Turn
from ..ai._answer.prompt import answer_for_model, earlier_for_model, has_lost_result
from ..ai._calls import is_call
from ..ai._values import Message, Part

SDK_VERSION: Final = 6


def is_whole(message: Message) -> bool:
    """Whether all responses of the answer have ended.

    A provider rejects a reference to a response that never ended, so each later question would
    fail. The mark is the number of parts, so that it expires when a part is added or removed.
    A provider also rejects its own call without the result, which a large answer can lose.
    """
    mark: object = member_of(message.get("metadata"), "holdfast", "whole_parts")
    return mark == len(message["parts"]) and not any(map(has_lost_result, message["parts"]))


def marked_whole(message: Message) -> Message:
    metadata = message.get("metadata")
    mark = {"holdfast": {"whole_parts": len(message["parts"])}}
    return {**message, "metadata": metadata | mark if isinstance(metadata, dict) else mark}


def _is_loadable(part: Part) -> bool:
    """Pydantic AI rejects the parts of later SDKs, and an answer's file that is not inline."""
    if part["type"] == "file":
        return str(part.get("url")).startswith("data:")
    kind: str = part["type"]
    return is_call(part) or kind in ("text", "reasoning", "step-start") or kind.startswith("data-")


def _loaded(message: Message) -> UIMessage:
    parts = message["parts"]
    if message["role"] == "assistant":
        # JSON omits what is undefined in TypeScript, but Pydantic AI requires these members.
        absent = dict.fromkeys(["input", "output", "data"])
        parts = [absent | part for part in parts if _is_loadable(part)]
    known = {**message, "id": str(message.get("id")), "parts": parts}
    try:
        return UIMessage.model_validate(known, extra="ignore")
    except ValidationError as error:
        problem = f"the message {known['id']!r} has a part that Pydantic AI does not accept"
        raise Fail(problem, retry=False) from error


def _steps_of(message: Message) -> Iterator[Message]:
    """Splits an answer, because some providers reuse the ids of their calls in each step.

    Pydantic AI drops a decision if a call with that id has an output in the same message.
    """
    parts = message["parts"]
    starts = (i for i, part in enumerate(parts) if part["type"] == "step-start" and i > 0)
    return ({**message, "parts": parts[a:b]} for a, b in pairwise([0, *starts, len(parts)]))


class Adapter(VercelAIAdapter[Any, Any]):
    """Pydantic AI's own adapter assumes that a browser has written the whole history.

    It therefore removes the provider's state, such as reasoning items and searches. But a page can
    write only questions and the outputs of its own tools.
    """

    def __init__(
        self, agent: AbstractAgent[Any, Any], chat_id: str, turn: Turn, last: int | None
    ) -> None:
        messages = [earlier_for_model(entry.message) for entry in turn.earlier]
        if turn.base["parts"]:
            messages.append(answer_for_model(turn.base))
        if last is not None and len(messages) >= last:
            roles = [message["role"] for message in messages]
            del messages[: roles.index("user") if "user" in roles else 0]
        self._pairs = [
            (_loaded(piece), is_whole(message))
            for message in messages
            for piece in (_steps_of(message) if message is messages[-1] else [message])
        ]
        request = SubmitMessage(id=chat_id, messages=[message for message, _ in self._pairs])
        super().__init__(agent, request, sdk_version=SDK_VERSION)

    @cached_property
    def messages(self) -> list[ai.ModelMessage]:
        history: list[ai.ModelMessage] = []
        for whole, pairs in groupby(self._pairs, lambda pair: pair[1]):
            loaded = self.load_messages([message for message, _ in pairs])
            if whole:
                history += chain.from_iterable(map(self._with_state, loaded))
            else:
                results = self.deferred_tool_results
                history += super().sanitize_messages(loaded, deferred_tool_results=results)
        return history

    def sanitize_messages(
        self, messages: Sequence[ai.ModelMessage], **_: object
    ) -> list[ai.ModelMessage]:
        """Changes nothing, because `messages` has checked all that needs it."""
        return [*messages]

    def _with_state(self, message: ai.ModelMessage) -> list[ai.ModelMessage]:
        """Checks only a request, which can have a page's outputs."""
        if isinstance(message, ai.ModelResponse):
            return [message]
        # The check drops these parts, which would make an unloaded capability active again.
        unloads = [
            replace(part, loaded=[])
            for part in message.parts
            if isinstance(part, CapabilityLoadDeltaPart) and part.unloaded
        ]
        checked = super().sanitize_messages([message])
        return [*checked, ai.ModelRequest(unloads)] if unloads else checked
