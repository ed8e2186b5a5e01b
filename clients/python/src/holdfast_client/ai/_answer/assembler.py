"""Builds the message that the AI SDK's chat builds from the same chunks.

It follows the SDK's `processUIMessageStream`, for the chunks that the Python workers produce.
"""

from collections.abc import Iterable
from typing import Any

from .._calls import approval_of, calls_by_id, can_come_from_tool, id_of, is_call
from .._values import Json, Message, Part, only, without

Chunk = Json

CALL_STATES = {
    "tool-input-start": "input-streaming",
    "tool-input-available": "input-available",
    "tool-input-error": "output-error",
    "tool-output-available": "output-available",
    "tool-output-error": "output-error",
}


def _merged(old: Any, new: Any) -> Any:
    if not (isinstance(old, dict) and isinstance(new, dict)):
        return new
    return old | {name: _merged(old.get(name), value) for name, value in new.items()}


def last_step_start(parts: list[Part]) -> int:
    """The index of the first part after the last `step-start`, or 0."""
    return next((i for i in range(len(parts), 0, -1) if parts[i - 1]["type"] == "step-start"), 0)


class _Assembler:
    def __init__(self, base: Message) -> None:
        self._parts: list[Part] = [dict(part) for part in base["parts"]]
        self.message = {**base, "parts": self._parts}
        self._texts: dict[tuple[str, str], Part] = {}
        self._deltas: dict[int, tuple[Part, list[str]]] = {}  # By the identity of the part.
        self._index_parts()

    def _index_parts(self) -> None:
        step = self._parts[last_step_start(self._parts) :]
        self._calls = calls_by_id(self.message)
        self._calls_of_step = {id_of(part): part for part in step if is_call(part)}
        self._data = {
            (part["type"], str(part["id"])): part for part in self._parts if part.get("id")
        }

    def add(self, chunk: Chunk) -> None:
        kind = chunk["type"]
        family, _, phase = kind.partition("-")
        if family in ("text", "reasoning"):
            self._add_to_text(family, phase, chunk)
        elif kind in CALL_STATES:
            self._add_to_call(kind, chunk)
        elif kind == "tool-approval-request":
            request = {"state": "approval-requested", "approval": {"id": chunk["approvalId"]}}
            self._calls[chunk["toolCallId"]].update(request)
        elif kind == "tool-approval-response":
            self._decide(chunk)
        elif kind == "tool-output-denied":
            self._calls[chunk["toolCallId"]]["state"] = "output-denied"
        elif kind == "start-step":
            self._parts.append({"type": "step-start"})
            self._calls_of_step = {}
        elif kind == "reset-step":
            del self._parts[last_step_start(self._parts) :]
            self._index_parts()
        elif can_come_from_tool(chunk):
            self._add_part(chunk)
        elif (metadata := chunk.get("messageMetadata")) is not None:
            self.message["metadata"] = _merged(self.message.get("metadata"), metadata)

    def finish(self) -> Message:
        for part, deltas in self._deltas.values():
            part["text"] = "".join(deltas)
        return self.message

    def _add_to_text(self, family: str, phase: str, chunk: Chunk) -> None:
        if phase == "start":
            named = only(chunk, "id") if family == "reasoning" else {}
            self._parts.append(part := {"type": family, **named, "text": ""})
            self._texts[family, chunk["id"]] = part
            self._deltas[id(part)] = part, []
        part = self._texts[family, chunk["id"]]
        self._deltas[id(part)][1].append(chunk.get("delta", ""))
        part.update(
            only(chunk, "providerMetadata"), state="done" if phase == "end" else "streaming"
        )

    def _call_of(self, chunk: Chunk) -> Part:
        """An input continues only a call of this step, because some providers reuse their ids."""
        id = chunk["toolCallId"]
        if "toolName" in chunk and id not in self._calls_of_step:
            call = {"type": f"tool-{chunk['toolName']}", "toolCallId": id}
            self._parts.append(call)
            self._calls[id] = self._calls_of_step[id] = call
        return self._calls[id]

    def _add_to_call(self, kind: str, chunk: Chunk) -> None:
        call = self._call_of(chunk)
        for name in "output", "errorText", "preliminary", "rawInput":
            call.pop(name, None)
        names = "input", "output", "errorText", "preliminary", "providerExecuted"
        call.update(only(chunk, *names), state=CALL_STATES[kind])
        if "providerMetadata" in chunk:
            side = "result" if call["state"].startswith("output-") else "call"
            call[f"{side}ProviderMetadata"] = chunk["providerMetadata"]

    def _decide(self, chunk: Chunk) -> None:
        for call in self._calls.values():
            if approval_of(call).get("id") == chunk["approvalId"]:
                approval = call["approval"] | only(chunk, "approved", "reason")
                call.update(state="approval-responded", approval=approval)

    def _add_part(self, chunk: Chunk) -> None:
        part = without(chunk, "transient")
        old = self._data.setdefault((part["type"], part["id"]), part) if "id" in part else part
        if old is part:
            self._parts.append(part)
        else:
            old["data"] = part["data"]


def assemble(base: Message, chunks: Iterable[Chunk]) -> Message:
    """The chunks continue the last step of `base`. A call's input is absent until it is whole."""
    assembler = _Assembler(base)
    for chunk in chunks:
        assembler.add(chunk)
    return assembler.finish()
