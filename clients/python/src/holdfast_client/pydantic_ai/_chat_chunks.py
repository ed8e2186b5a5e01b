"""Turns the events of a run into the chunks of an answer.

A model's tokens are only a preview, because hooks, validators and output functions run after them.
If those change a response, its step is emptied and written again. Only the stored message gets such
corrections: version 6 of the AI SDK cannot empty a step, and a page loads the message at its end.
"""

import json
from collections.abc import AsyncGenerator, AsyncIterator, Iterable, Iterator
from contextlib import aclosing
from copy import copy
from dataclasses import dataclass, replace
from typing import cast

import pydantic_ai as ai
from pydantic_ai.ui import NativeEvent
from pydantic_ai.ui.vercel_ai.response_types import BaseChunk, TextDeltaChunk

from ..ai._answer.assembler import Chunk
from ..ai._answer.stream import Stream
from ..ai._values import Part, only
from ._chat_history import SDK_VERSION, Adapter

MODEL_EVENTS = (ai.PartStartEvent, ai.PartDeltaEvent, ai.PartEndEvent, ai.FinalResultEvent)
# Pydantic AI's steps are replaced, because it begins none between two responses without a call.
UNUSED_CHUNKS = "start", "start-step", "finish-step", "done"


@dataclass(frozen=True)
class Accepted:
    """A response that has passed all hooks. It follows the events of that response."""

    run_step: int
    """0 for the stored response that the run continues."""
    response: ai.ModelResponse


ENDS_OF_PART = (Accepted, ai.PartStartEvent, ai.ModelResponseRejectedEvent, ai.AgentRunResultEvent)


def closing[T](iterator: AsyncIterator[T]) -> aclosing[AsyncGenerator[T]]:
    return aclosing(cast(AsyncGenerator[T], iterator))


def _type_of(chunk: BaseChunk) -> str | None:
    return getattr(chunk, "type", None)


def _part_for(*messages: ai.ModelMessage) -> Part:
    """Converts the first part of a response. Pydantic AI's chunks lack some of what this has."""
    part = Adapter.dump_messages(messages, sdk_version=SDK_VERSION)[0].parts[0]
    return part.model_dump(mode="json", by_alias=True, exclude_none=True)


def _as_json(chunk: BaseChunk, event: NativeEvent | None) -> Chunk:
    """`event` is the one that the chunk was made from."""
    if type(chunk) is TextDeltaChunk and chunk.provider_metadata is None:  # Nearly all chunks.
        return {"type": "text-delta", "id": chunk.id, "delta": chunk.delta}
    sent: Chunk = json.loads(chunk.encode(SDK_VERSION))
    if sent["type"] == "error":  # The conversion itself has failed.
        raise RuntimeError(sent["errorText"])
    for name in "output", "data":  # Pydantic AI omits None, but the SDK requires these members.
        if hasattr(chunk, name):
            sent.setdefault(name, None)
    if sent["type"] == "file" and isinstance(event, ai.PartStartEvent):
        sent |= only(_part_for(ai.ModelResponse([event.part])), "providerMetadata")
    return sent


def _outline_of(parts: Iterable[ai.ModelResponsePart]) -> list[object]:
    """Omits the arguments of calls, which a later event brings in their final form."""
    return [
        (part.tool_name, part.tool_call_id) if isinstance(part, ai.ToolCallPart) else part
        for part in parts
    ]


def _with_output(response: ai.ModelResponse, output: str) -> ai.ModelResponse | None:
    """Makes `output` the response's only text. Returns None if it is the response's own output."""
    runs = [""]  # A call that the provider executes ends a run of text.
    for part in response.parts:
        if isinstance(part, ai.TextPart):
            runs[-1] += part.content
        elif isinstance(part, ai.NativeToolCallPart):
            runs.append("")
    if output == next(filter(None, reversed(runs)), ""):
        return None
    texts = [part for part in response.parts if isinstance(part, ai.TextPart)]
    text = replace(texts[-1], content=output, citations=None) if texts else ai.TextPart(output)
    others = [part for part in response.parts if not isinstance(part, ai.TextPart)]
    return replace(response, parts=[*others, text])


def _as_new_part(event: ai.PartDeltaEvent) -> NativeEvent:
    """The AI SDK fails if a text continues after its end, as a model's can after a tool call."""
    delta = event.delta
    if not (isinstance(delta, ai.TextPartDelta | ai.ThinkingPartDelta) and delta.content_delta):
        return event
    kind = ai.TextPart if isinstance(delta, ai.TextPartDelta) else ai.ThinkingPart
    return ai.PartStartEvent(index=event.index, part=kind(delta.content_delta))


def _has_response(result: ai.AgentRunResult[object]) -> bool:
    """A hook can make up a result without a response, which Pydantic AI cannot convert."""
    return any(isinstance(each, ai.ModelResponse) for each in result.all_messages())


async def _chunks_of(response: ai.ModelResponse, adapter: Adapter) -> list[Chunk]:
    event: NativeEvent | None = None

    async def events() -> AsyncIterator[NativeEvent]:
        nonlocal event
        for index, part in enumerate(response.parts):
            for kind in ai.PartStartEvent, ai.PartEndEvent:
                event = kind(index=index, part=part, canonical_system=response.canonical_system)
                yield event

    async with closing(adapter.transform_stream(events())) as chunks:
        unused = *UNUSED_CHUNKS, "finish"
        return [_as_json(each, event) async for each in chunks if _type_of(each) not in unused]


class Converter:
    """Writes one step for each response."""

    def __init__(self, adapter: Adapter, stream: Stream) -> None:
        self._adapter, self._stream = adapter, stream
        self.finish_reason: str | None = None
        self.may_add_text = True
        """False if a correction would bypass a hook that changes the run's events."""
        self._event: NativeEvent | None = None  # The event that is being converted.
        self._has_no_result = False  # The run has ended early, so the answer gets no `finish`.
        self._has_step = False
        self._calls: dict[str, ai.ToolCallPart] = {}
        # These describe the last step.
        self._run_step: int | None = None
        self._attempt = 0
        self._is_open = False  # The step still lacks an accepted response.
        self._accepted: Accepted | None = None
        self._previewed: list[ai.ModelResponsePart] = []
        self._open_index: int | None = None  # Of the last previewed part, until it ends.
        self._other_chunks: list[Chunk] = []  # Those that are not from the model.

    async def convert(self, events: AsyncIterator[NativeEvent | Accepted]) -> None:
        """`events` must raise no exception, because its text would become a chunk."""
        async with closing(self._adapter.transform_stream(self._prepared(events))) as chunks:
            async for each in chunks:
                if self._has_no_result:
                    return
                if _type_of(each) in UNUSED_CHUNKS:
                    continue
                chunk = _as_json(each, self._event)
                if chunk["type"] == "finish":
                    self.finish_reason = chunk.get("finishReason")
                    self._stream.add({"type": "finish-step"})
                elif not isinstance(self._event, (*MODEL_EVENTS, ai.ModelResponseRejectedEvent)):
                    self._other_chunks.append(chunk)
                self._stream.add(chunk)

    async def _prepared(
        self, events: AsyncIterator[NativeEvent | Accepted]
    ) -> AsyncIterator[NativeEvent]:
        """Each `yield` returns when the event's chunks are in the stream."""
        event = None
        async for event in events:
            for preview in self._previews_of(event):
                self._event = preview
                yield preview
            if isinstance(event, Accepted):
                await self._accept(event)
            elif isinstance(event, ai.AgentRunResultEvent):
                await self._write_output(event.result.output)
            elif isinstance(event, ai.ModelResponseRejectedEvent):
                self._reject(event)
        self._has_no_result = not isinstance(event, ai.AgentRunResultEvent)

    def _previews_of(self, event: NativeEvent | Accepted) -> Iterator[NativeEvent]:
        """Yields the events that Pydantic AI converts in place of this one."""
        if isinstance(event, ai.PartDeltaEvent) and event.index != self._open_index:
            event = _as_new_part(event)
        if isinstance(event, ENDS_OF_PART) and (index := self._open_index) is not None:
            self._open_index = None
            yield ai.PartEndEvent(index=index, part=self._previewed[-1])
        match event:
            case Accepted():
                return
            case ai.AgentRunResultEvent() if not _has_response(event.result):
                return
            case ai.PartStartEvent():
                self._begin_part(event)
            case ai.PartEndEvent() if event.index != self._open_index:
                return  # The part was ended above.
            case ai.PartEndEvent():
                self._previewed[-1], self._open_index = copy(event.part), None
            case ai.ToolCallEvent():
                self._calls[event.part.tool_call_id] = event.part
            case ai.ToolResultEvent() if event.part.outcome != "success":
                self._explain_failure(event.part)
        yield event

    def _begin_part(self, event: ai.PartStartEvent) -> None:
        origin = event.origin
        if not self._is_open:
            self._begin_step()
        elif origin and origin.run_step == self._run_step and origin.attempt > self._attempt:
            self._empty_step()  # A fallback replaces the half response of a failed model.
        if origin:
            self._run_step, self._attempt = origin.run_step, origin.attempt
        self._previewed.append(copy(event.part))  # A hook may change the original in place.
        self._open_index = event.index

    def _begin_step(self) -> None:
        if self._has_step:
            self._stream.add({"type": "finish-step"})
        self._stream.add({"type": "start-step"})
        self._has_step = self._is_open = True
        self._previewed, self._other_chunks = [], []

    def _empty_step(self) -> None:
        self._stream.chunks().extend([{"type": "reset-step"}, *self._other_chunks])
        self._previewed, self._is_open = [], True

    def _reject(self, event: ai.ModelResponseRejectedEvent) -> None:
        if self._is_open or event.run_step == self._run_step:  # An empty response has no step.
            self._empty_step()

    async def _accept(self, event: Accepted) -> None:
        self._accepted, parts = event, event.response.parts
        if event.run_step == 0:
            return
        if parts and not self._is_open:
            self._begin_step()  # A hook has supplied the response.
        if self._is_open:
            self._run_step, self._is_open = event.run_step, False
            if _outline_of(parts) != _outline_of(self._previewed):
                await self._rewrite_step(event.response)

    async def _write_output(self, output: object) -> None:
        """Writes only a string. Any other value may hold data that the user must not see."""
        last = self._accepted
        if self._is_open:  # A hook has recovered the run from the error of this response.
            self._empty_step()
            last = None
        if not isinstance(output, str):
            return
        if last is not None and last.response.parts and not last.response.tool_calls:
            if last.run_step > 0 and (new := _with_output(last.response, output)) is not None:
                await self._rewrite_step(new)
        elif output:
            # The text follows the results of the calls. Otherwise a page would send them again.
            if not self._is_open:
                self._begin_step()
            await self._rewrite_step(ai.ModelResponse([ai.TextPart(output)]))

    async def _rewrite_step(self, response: ai.ModelResponse) -> None:
        if self.may_add_text:
            new = await _chunks_of(response, self._adapter)
            self._stream.chunks().extend([{"type": "reset-step"}, *new, *self._other_chunks])

    def _explain_failure(self, result: ai.ToolReturnPart) -> None:
        """Adds what the model needs to get the same result in a later run."""
        call = self._calls.get(result.tool_call_id)
        # A denial before the first step is the user's, and the stored message has its reason.
        if call is None or (result.outcome == "denied" and not self._has_step):
            return
        part = _part_for(ai.ModelResponse([call]), ai.ModelRequest([result]))
        named: Chunk = {"toolCallId": call.tool_call_id}
        chunks = self._stream.chunks()
        if result.outcome == "denied":
            request = {"approvalId": call.tool_call_id}
            decision = only(part["approval"], "approved", "reason")
            chunks.append({"type": "tool-approval-request", **named, **request})
            chunks.append({"type": "tool-approval-response", **request, **decision})
        elif "callProviderMetadata" in part:
            named |= {"toolName": call.tool_name, "input": part.get("input")}
            metadata = {"providerMetadata": part["callProviderMetadata"]}
            chunks.append({"type": "tool-input-available", **named, **metadata})
