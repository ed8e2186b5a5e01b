"""Fails a streamed Chat Completions response that has ended early.

The SDK checks the finish reason only for OpenAI's own address, and shows it to no hook. So this
module wraps the undocumented `ChatCmplStreamHandler.handle_stream`, which gets the raw chunks.
"""

from collections.abc import AsyncIterator
from contextvars import ContextVar
from typing import Any

from agents import ModelBehaviorError
from agents.models.chatcmpl_stream_handler import ChatCmplStreamHandler

checks_streams = ContextVar("holdfast_checks_streams", default=False)
"""True inside `HoldfastSession.run`. Elsewhere, the SDK is unchanged."""

_original = vars(ChatCmplStreamHandler)["handle_stream"].__func__


def _is_final(chunk: Any) -> bool:
    """Some servers send no finish reason, and end with a chunk that has only the usage."""
    if chunk.choices:
        return any(choice.finish_reason for choice in chunk.choices)
    return getattr(chunk, "usage", None) is not None


async def _checked(stream: AsyncIterator[Any]) -> AsyncIterator[Any]:
    is_whole = False
    async for chunk in stream:
        is_whole = is_whole or _is_final(chunk)
        yield chunk
    if not is_whole:
        raise ModelBehaviorError(
            "the model's stream ended early: it had neither a finish reason nor a final usage"
        )


def _handle_stream(cls: type, response: Any, stream: Any, *args: Any, **kwargs: Any) -> Any:
    watched = _checked(stream) if checks_streams.get() else stream
    return _original(cls, response, watched, *args, **kwargs)


ChatCmplStreamHandler.handle_stream = classmethod(_handle_stream)  # type: ignore[assignment]
