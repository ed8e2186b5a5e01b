"""Converts between LangChain's messages and the AI SDK's parts."""

import json
from collections.abc import Iterator
from dataclasses import asdict, is_dataclass
from typing import Any

from langchain_core.messages import (
    AIMessage,
    BaseMessage,
    HumanMessage,
    SystemMessage,
    ToolMessage,
    convert_to_messages,
)

from ..ai._answer.assembler import Chunk
from ..ai._answer.prompt import earlier_for_model, is_own_call
from ..ai._calls import INTERRUPTED, approval_of, id_of
from ..ai._values import Json, Message, Part, only

DENIED = "The user has not approved this call."
INTERRUPT_TOOL = "interrupt"  # The name of a call that stands for an interrupt.


def _plain(value: Any) -> Any:
    if hasattr(value, "model_dump"):
        return value.model_dump(mode="json")
    return asdict(value) if is_dataclass(value) and not isinstance(value, type) else str(value)


def as_json(value: object) -> Any:
    """Returns a copy for a page. A state may hold any object, which must not fail the answer."""
    return json.loads(json.dumps(value, default=_plain), parse_constant=lambda _: None)


def messages_in(state: Json) -> dict[str, BaseMessage]:
    """By id. A reducer other than `add_messages` gives no ids, so the position then counts."""
    messages = convert_to_messages(state.get("messages") or [])
    return {each.id or f"#{i}": each for i, each in enumerate(messages)}


def open_calls_in(messages: list[BaseMessage]) -> list[Json]:
    """The calls of the last response that have no result, if nothing else follows them."""
    answered = set()
    for message in reversed(messages):
        if not isinstance(message, ToolMessage):
            calls = message.tool_calls if isinstance(message, AIMessage) else []
            return [dict(call) for call in calls if call["id"] not in answered]
        answered.add(message.tool_call_id)
    return []


# --- From the chat to the graph ---


def stands_for_interrupt(call: Part) -> bool:
    return call["type"] == f"tool-{INTERRUPT_TOOL}" and approval_of(call).get("id") == id_of(call)


def result_of(call_id: str, call: Part) -> ToolMessage:
    """`call` is empty if the chat does not have it."""
    if call.get("state") == "output-available":
        output = call.get("output")
        text = output if isinstance(output, str) else json.dumps(output, ensure_ascii=False)
        return ToolMessage(text, tool_call_id=call_id)
    text = call.get("errorText") or INTERRUPTED
    if call.get("state") == "output-denied":
        text = approval_of(call).get("reason") or DENIED
    return ToolMessage(text, tool_call_id=call_id, status="error")


def _block_of(part: Part) -> Json:
    if part["type"] == "text":
        return part
    family, url = part["mediaType"].partition("/")[0], part["url"]
    source = {"base64": url.partition(",")[2]} if url.startswith("data:") else {"url": url}
    block = {"mime_type": part["mediaType"], **source}
    if family in ("image", "audio", "video"):
        return {"type": family, **block}
    return {"type": "file", "extras": {"filename": part.get("filename") or "file"}, **block}


def _step_as_messages(parts: list[Part]) -> Iterator[BaseMessage]:
    text = "".join(part.get("text") or "" for part in parts if part["type"] == "text")
    calls = [part for part in parts if is_own_call(part) and not stands_for_interrupt(part)]
    asked = [
        {
            "id": id_of(call),
            "name": call.get("toolName") or call["type"].removeprefix("tool-"),
            "args": call["input"] if isinstance(call.get("input"), dict) else {},
        }
        for call in calls
    ]
    if text or calls:
        yield AIMessage(text, tool_calls=asked)
        yield from (result_of(id_of(call), call) for call in calls)


def as_messages(stored: Message) -> Iterator[BaseMessage]:
    """Omits an answer's reasoning, which a provider accepts only with its own signature."""
    parts: list[Part] = earlier_for_model(stored)["parts"]
    if stored["role"] != "assistant":
        kind = HumanMessage if stored["role"] == "user" else SystemMessage
        is_text = len(parts) == 1 and parts[0]["type"] == "text"
        yield kind(parts[0]["text"] if is_text else [*map(_block_of, parts)])
        return
    starts = [0, *(i for i, part in enumerate(parts) if part["type"] == "step-start")]
    for start, end in zip(starts, [*starts[1:], len(parts)], strict=True):
        yield from _step_as_messages(parts[start:end])


# --- From the graph to the chat ---


def texts_of(message: AIMessage) -> list[tuple[str, str]]:
    """Returns the kind and the text of the message's reasoning, and then of its text."""
    if isinstance(message.content, str) and not message.additional_kwargs:  # Most tokens.
        return [("text", message.content)] if message.content else []
    blocks: list[Any] = message.content_blocks
    texts = {
        kind: "".join(block.get(kind) or "" for block in blocks if block["type"] == kind)
        for kind in ("reasoning", "text")
    }
    return [(kind, text) for kind, text in texts.items() if text]


def files_of(message: AIMessage) -> Iterator[Chunk]:
    blocks: list[Any] = [] if isinstance(message.content, str) else message.content_blocks
    for block in blocks:
        if block["type"] in ("image", "audio", "video", "file"):
            media_type = block.get("mime_type") or "application/octet-stream"
            inline = block.get("base64") and f"data:{media_type};base64,{block['base64']}"
            if url := inline or block.get("url"):
                yield {"type": "file", "mediaType": media_type, "url": url}


def call_chunk(call_id: str, name: str, input: object) -> Chunk:
    call = {"toolCallId": call_id, "toolName": name, "input": as_json(input)}
    return {"type": "tool-input-available", **call}


def result_chunk(result: ToolMessage, is_denied: bool) -> Chunk:
    call = {"toolCallId": result.tool_call_id}
    if is_denied:
        return {"type": "tool-output-denied", **call}
    if result.status == "error":
        return {"type": "tool-output-error", **call, "errorText": str(result.text)}
    return {"type": "tool-output-available", **call, "output": as_json(result.content)}


def data_chunk(event: object) -> Chunk | None:
    """A replay does not repeat a custom event, so it cannot be a part of the stored message."""
    if not (isinstance(event, dict) and str(event.get("type")).startswith("data-")):
        return None
    return {"data": None, **as_json(only(event, "type", "id", "data")), "transient": True}
