"""Names an agent's steps, and detects a replay whose calls differ from the stored ones."""

import asyncio
import hashlib
import re
from collections import Counter
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from typing import Any

from pydantic_ai import ModelMessage, TextContent, UserPromptPart

from .._background.history import History
from .._background.steps import Steps

QUESTION = "$question"
"""The key in a model call's record that holds the fingerprint of its prompt."""
# Releases up to 0.9.0 stored 16 digits, of the text with its dates and times.
DIGITS = 18

_MONTH = (
    "(Jan(uary)?|Feb(ruary)?|Mar(ch)?|Apr(il)?|May|June?|July?|Aug(ust)?|Sep(t|tember)?|Oct(ober)?"
    "|(Nov|Dec)(ember)?)"
)
_NUMERIC = (
    r"\d{4}[-/]\d\d?[-/]\d\d?|\d\d?[./]\d\d?[./]\d{4}"
    r"|\d\d?:\d\d(:\d\d(\.\d+)?)?([ \u202f]?[AP]M)?"
)
_WORDED = rf"(\d\d? )?{_MONTH} \d{{4}}|{_MONTH}  ?\d\d?(,? \d{{4}})?"
_WEEKDAY = "Mon|Tue|Wed|Thu|Fri|Sat|Sun|(Mon|Tues|Wednes|Thurs|Fri|Satur|Sun)day"
# Dates and times of day, which a prompt may take from the clock.
TIMES = re.compile(rf"(?<!\d)({_NUMERIC})(?!\d)|\b({_WORDED}|{_WEEKDAY})\b", re.ASCII)

OTHER_PROMPT = (
    "was stored for another prompt: read its data in a step. If it was only reworded, pass "
    "compare_prompt=False to durable(), and retry the task. Do not add a name: that renames the "
    "steps, so unfinished tasks would repeat their calls"
)


def fingerprint_of(messages: Sequence[ModelMessage]) -> str:
    """Hashes the text of the last user message, without its dates and times."""
    parts = (part for message in reversed(messages) for part in reversed(message.parts))
    content = next((part.content for part in parts if isinstance(part, UserPromptPart)), "")
    texts = [
        each if isinstance(each, str) else each.content
        for each in ([content] if isinstance(content, str) else content)
        if isinstance(each, str | TextContent)
    ]
    text = TIMES.sub("", "\n".join(texts))
    return hashlib.sha256(text.encode(errors="replace")).hexdigest()[:DIGITS]


def _short(text: str, most: int) -> str:
    """Returns `text`, or its hash if it is longer than `most` or not printable ASCII."""
    # Step names are limited to 128 bytes, and a model can generate arbitrary call ids.
    is_plain = re.fullmatch(rf"[ -~]{{1,{most}}}", text)
    return text if is_plain else hashlib.sha256(text.encode(errors="replace")).hexdigest()[:32]


class Journal:
    def __init__(self, name: str) -> None:
        self._prefix = _short(name, 48)
        self.has_called_model = False
        """Whether the latest model call was executed, and not replayed."""
        # True if the stored steps are from release 0.5.0. It did not record all calls, so a call
        # without a record may already have executed.
        self.is_old = False
        self._is_running = False
        self._turn = 0  # The number of model calls so far. Step names include it.
        self._counts = Counter[str]()
        self._used: set[str] = set()
        self._history = History()
        # The names of stored steps, by kind ("model" or "tool") and model call number.
        self._stored: dict[tuple[str, int], set[str]] | None = None
        # Pairs of a stored and a current fingerprint that stand for the same prompt.
        self._accepted: set[tuple[str, str]] = set()

    @asynccontextmanager
    async def running(self, steps: Steps) -> AsyncIterator[None]:
        """Wraps one agent run. Rejects parallel runs, which would get each other's responses."""
        if self._is_running:
            remedy = "put each run into its own durable(task, name=...)"
            steps.misuse(f"agent {self._prefix!r}", f"runs twice at the same time: {remedy}")
        self._is_running = True
        try:
            await self.load(steps)
            yield
        finally:
            self._is_running = False

    async def load(self, steps: Steps) -> None:
        if steps.history is None and (loading := steps.load()) is not None:
            await asyncio.wait([asyncio.wrap_future(loading)])
        if self._stored is not None:
            return
        # If loading failed, use an empty history. The next step then raises RunEnded.
        self._history, self._stored = steps.history or History(), {}
        for name in self._history.positions:
            if found := re.match(rf"{re.escape(self._prefix)}/(model|tool|call)/(\d+)", name):
                kind = "model" if found[1] == "model" else "tool"
                self._stored.setdefault((kind, int(found[2])), set()).add(name)
                value = self.peek(name) if kind == "model" else None
                self.is_old |= isinstance(value, dict) and QUESTION not in value

    def has(self, name: str) -> bool:
        """Whether an earlier run has stored the outcome of this step."""
        return name in self._history.positions

    def peek(self, name: str) -> Any:
        """Returns the stored value of a step that has not been replayed yet, or None."""
        return (outcome := self._history.outcomes.get(name)) and outcome.result

    def is_recorded(self, kind: str, label: str) -> bool:
        """Whether to run the call as a step. If `is_old`, only calls with a record are steps."""
        return not self.is_old or self.has(self._first_name_of(kind, label))

    def _first_name_of(self, kind: str, label: str) -> str:
        return f"{self._prefix}/{kind}/{self._turn}" + (label and f"/{_short(label, 60)}")

    def name_of(self, kind: str, label: str) -> str:
        """Returns the next step's name. It omits model and tool names, so that they may change."""
        if kind == "model":
            self._turn, self.has_called_model = self._turn + 1, False
        name = self._first_name_of(kind, label)
        self._counts[name] += 1
        name += f"#{self._counts[name]}" if self._counts[name] > 1 else ""
        self._used.add(name)
        return name

    def check_question(self, steps: Steps, name: str, asked: str, is_identified: bool) -> None:
        """Fails the task if the step's stored answer belongs to another prompt.

        With `is_identified`, a name or a chat's question identifies the first answer. The name of
        a wait also vouches for the answers before it, so a deployment fails no waiting task.
        """
        stored = (self.peek(name) or {}).get(QUESTION, "")
        if len(stored) != DIGITS or stored == asked or (stored, asked) in self._accepted:
            return
        if not (is_identified and self._turn == 1):
            steps.expect_wait_after(name, OTHER_PROMPT)
        self._accepted.add((stored, asked))

    def check_tools(self, steps: Steps, kind: str, name: str) -> None:
        """Fails the task if a replay's tool calls differ from those of the earlier run.

        The replay must neither skip a stored tool call, nor run one that the earlier run rejected.
        """
        stored = self._stored or {}
        remedy = "its tool or approval has changed. Deploy the earlier code, and retry the task"
        if kind == "model":
            for skipped in stored.get(("tool", self._turn - 1), set()) - self._used:
                steps.misuse(f"step {skipped!r}", f"was executed, but not replayed: {remedy}")
        elif kind != "other" and not self.has(name) and ("model", self._turn + 1) in stored:
            steps.misuse(f"step {name!r}", f"was not executed in an earlier run: {remedy}")
