"""Follows a graph's run, shows it to the page, and builds the message to store.

Tokens are only a preview. The stored answer has what has reached the state, so it lacks the text
of a router, for example. If that differs from what the page has shown, the page loads it.
"""

from collections.abc import Iterable, Iterator
from itertools import pairwise, takewhile

from langchain_core.messages import AIMessage, AIMessageChunk, BaseMessage, ToolMessage

from ..ai._answer.assembler import Chunk, assemble
from ..ai._answer.attempt import Ending, Turn
from ..ai._calls import approval_of, calls_by_id
from ..ai._values import Json, Message
from ._chat_approvals import answered_chunks, held_call_chunks, without_held_calls
from ._chat_messages import call_chunk, files_of, messages_in, result_chunk, texts_of
from ._chat_start import Mark, Start

STEP: Chunk = {"type": "start-step"}


def _text_chunks(kind: str, id: str, text: str) -> list[Chunk]:
    start, end = ({"type": f"{kind}-{phase}", "id": id} for phase in ("start", "end"))
    return [start, {"type": f"{kind}-delta", "id": id, "delta": text}, end]


def _version_of(message: BaseMessage) -> object:
    """Middleware can replace a message, or assign to its fields."""
    return message.content, [*message.tool_calls] if isinstance(message, AIMessage) else None


class _Preview:
    """The tokens of one model call so far."""

    def __init__(self, id: str) -> None:
        self.id = id
        self.tokens: dict[str, list[str]] = {}  # By kind.

    def texts(self) -> dict[str, str]:
        return {kind: "".join(tokens) for kind, tokens in self.tokens.items()}


class Transcript:
    def __init__(self, turn: Turn, start: Start) -> None:
        self._turn, self._stream = turn, turn.stream
        self._known, self._last_id = {*start.known}, start.last_id
        self._checkpoint_id: str | None = None
        # The version and the chunks of each new message of the state, by its id.
        self._settled: dict[str, tuple[object, list[Chunk]]] = {}
        self._before: dict[str, str] = {}  # The id of the state's previous message.
        # The last settled message, now and when a tool began. A tool can begin in another thread.
        self._newest_id: str | None = None
        self._accepted_id: str | None = None
        # What has happened since the last checkpoint.
        self._previews: dict[str | None, _Preview] = {}
        self._results: dict[str, Chunk] = {}
        self._n_previews = 0
        calls = calls_by_id(turn.base).items()
        self._is_denied = {id: approval_of(call).get("approved") is False for id, call in calls}
        self._open = {id for id, call in calls if not call.get("state", "").startswith("output-")}
        held = [*held_call_chunks(turn.base, start.open_calls)]
        self._note_calls(held)
        self._opening = [*answered_chunks(turn.base), *held]
        self._requests: list[Chunk] = []
        self._show(self._opening)

    def _show(self, chunks: Iterable[Chunk]) -> None:
        for chunk in chunks:
            self._stream.add({**chunk})

    def preview_tokens(self, message: AIMessageChunk) -> None:
        for kind, text in texts_of(message):
            if (preview := self._previews.get(message.id)) is None:
                self._n_previews += 1
                preview = self._previews[message.id] = _Preview(str(self._n_previews))
                self._stream.add(STEP)
            id = f"{kind}-{preview.id}"
            if kind not in preview.tokens:
                self._stream.add({"type": f"{kind}-start", "id": id})
            preview.tokens.setdefault(kind, []).append(text)
            self._stream.add({"type": f"{kind}-delta", "id": id, "delta": text})

    def preview_result(self, result: ToolMessage) -> None:
        """For a tool that has finished, while others of its step may still run."""
        if (id := result.tool_call_id) in self._open:
            self._open.remove(id)
            self._results[id] = result_chunk(result, self._is_denied[id])
            self._show([self._results[id]])

    def settle(self, state: Json, checkpoint_id: str) -> None:
        """For each checkpoint of the root graph."""
        messages = messages_in(state)
        self._skip_history(messages)
        self._drop_retracted(messages)
        for id, message in messages.items():
            if id not in self._known:
                self._settle_message(id, message)
        self._before = {id: before for before, id in pairwise(messages) if id in self._settled}
        self._checkpoint_id, self._newest_id = checkpoint_id, next(reversed(self._settled), None)
        self._previews.clear()
        self._results.clear()

    def _skip_history(self, messages: dict[str, BaseMessage]) -> None:
        """A message that is inserted before older ones, such as a summary, is not the answer."""
        is_history = False
        for id, message in reversed(messages.items()):
            is_old = id in self._known or id in self._settled
            if is_history and not is_old:
                self._known.add(id)
            # Middleware may move an instruction to the end.
            is_fixed = id == self._last_id or isinstance(message, AIMessage | ToolMessage)
            is_history = is_history or (is_old and is_fixed)

    def _drop_retracted(self, messages: dict[str, BaseMessage]) -> None:
        """Forgets a text that a node has removed, unless it has trimmed the history up to there."""
        for id, before in self._before.items():
            is_removed = id not in messages and before in messages
            if is_removed and self._is_only_text(id):
                del self._settled[id]

    def _is_only_text(self, id: str) -> bool:
        """Whether the settled message has neither a tool call nor a result."""
        return not any("toolCallId" in chunk for chunk in self._settled[id][1])

    def _settle_message(self, id: str, message: BaseMessage) -> None:
        version, old = _version_of(message), self._settled.get(id)
        if old is not None and old[0] == version:
            return
        if isinstance(message, AIMessage):
            self._settled[id] = version, self._settle_response(id, message, is_new=old is None)
        elif isinstance(message, ToolMessage) and message.tool_call_id in self._is_denied:
            self.preview_result(message)
            result = result_chunk(message, self._is_denied[message.tool_call_id])
            self._settled[id] = version, [result]
            self._stream.save_results()  # Its call may have counted as refused until now.

    def _settle_response(self, id: str, message: AIMessage, is_new: bool) -> list[Chunk]:
        # A message need not have the id of its tokens, so the text identifies its preview.
        texts = dict(texts_of(message))
        key = next((key for key, each in self._previews.items() if each.texts() == texts), "")
        preview = self._previews.pop(key, None)
        content = [
            chunk
            for kind, text in texts.items()
            for chunk in _text_chunks(kind, f"{kind}-{preview.id if preview else id}", text)
        ]
        files = [*files_of(message)]
        calls = [
            call_chunk(call["id"] or f"{id}/{i}", call["name"], call["args"])
            for i, call in enumerate(message.tool_calls)
        ]
        chunks = [STEP, *content, *files, *calls] if content or files or calls else []
        if not is_new:
            calls = [call for call in calls if call["toolCallId"] not in self._is_denied]
            self._show(calls)
        elif preview:
            self._show(
                [*(each for each in content if each["type"].endswith("-end")), *files, *calls]
            )
        else:
            self._show(chunks)
        self._note_calls(calls)
        return chunks

    def _note_calls(self, calls: list[Chunk]) -> None:
        for call in calls:
            self._is_denied[call["toolCallId"]] = False
            self._open.add(call["toolCallId"])

    def accept_responses(self) -> None:
        """For the start of a tool: the response that calls it has passed the graph's checks."""
        self._accepted_id = self._newest_id

    def _may_be_refused(self, id: str) -> bool:
        """Whether the settled message is a response of which no call has begun."""
        is_response = STEP in self._settled[id][1]
        return self._is_only_text(id) or (is_response and id != self._accepted_id)

    def ask(self, requests: Iterable[Chunk]) -> None:
        """For the interrupts at which the graph has stopped. Their nodes will run again."""
        self._requests = [*requests]
        self._show(self._requests)

    def has_call(self, call_id: str) -> bool:
        return call_id in self._is_denied

    def _settled_chunks(self, omitted: set[str]) -> Iterator[Chunk]:
        calls = {*calls_by_id(self._turn.base)}
        kept = (chunks for id, (_, chunks) in self._settled.items() if id not in omitted)
        settled = (chunk for chunks in kept for chunk in chunks)
        for chunk in *self._opening, *settled, *self._results.values(), *self._requests:
            if "toolName" in chunk:
                calls.add(chunk["toolCallId"])
            if "toolCallId" not in chunk or chunk["toolCallId"] in calls:  # A node can remove one.
                yield chunk

    def message(self, ending: Ending) -> Message:
        # The node that has failed may have refused the responses after the last tool.
        last = takewhile(self._may_be_refused, reversed(self._settled))
        omitted = [*last] if ending in ("failed", "partial") else []
        message = assemble(self._turn.base, self._settled_chunks({*omitted}))
        if self._requests:
            message = without_held_calls(message)
        chunks: list[Chunk] = []
        if self._checkpoint_id is not None:
            mark = Mark(self._checkpoint_id, len(message["parts"]), omitted)
            chunks.append({"type": "message-metadata", "messageMetadata": mark.as_metadata()})
        for preview in self._previews.values() if ending == "stopped" else ():
            chunks.append(STEP)
            for kind, text in preview.texts().items():
                chunks += _text_chunks(kind, f"{kind}-{preview.id}", text)
        return assemble(message, chunks)
