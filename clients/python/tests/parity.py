"""Compares an agent in a chat with the same agent run by its framework alone.

A table has one `Row` for each feature of a framework, and a subclass of `Subject` that builds and
runs the framework's agent. `compare` asks two questions in both ways, and asserts that:

1. the model gets the same prompts;
2. each answer of the reloaded chat ends with the framework's final text, and the same tools run;
3. the page receives nothing that has the row's secret.

A table's test takes `VARIANTS` from a fixture, so that a short run gives each row only one of them.
"""

import asyncio
import difflib
import json
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import wraps
from pathlib import Path
from urllib.parse import urlencode

from starlette.requests import Request

from chat_lib import Call, text
from cluster import PATIENCE_S
from holdfast_client import Release, new_id
from holdfast_client.ai import chat_response
from holdfast_client.ai._answer.long_draft import LongDraft

# "approval" puts a call of `pay` before the last response of the first answer. "replay" also ends
# the worker's run at that response once, so that the next attempt replays the earlier calls.
VARIANTS = ["plain", "approval", "replay"]
MANUAL = Path(__file__).parents[3] / "docs/differences.md"
RAN = []


@dataclass(frozen=True)
class Difference:
    """The lines that match `pattern` differ. The manual's list of differences has the `subject`."""

    subject: str
    pattern: str


@dataclass(frozen=True)
class Row:
    name: str
    build: Callable
    """Gets the `Subject`, and returns an agent."""
    responses: Sequence = ("One.",)
    """The model's responses to the first question. Each is a part, or a list of parts."""
    later: Sequence = ("Two.",)
    """The responses to the second question."""
    files: Sequence = ()
    """The AI SDK's file parts, which the first question has."""
    denial: str | None = None
    """If set, the user denies the calls of `refund` for this reason."""
    secret: str | None = None
    previewed: str | None = None
    """A text of the model that the page may preview, but that the chat must not store."""
    stored: str | None = None
    """A text that the chat must store."""
    differs: Difference | None = None
    refusal: str | None = None
    """If set, the task must fail with a message that matches."""
    variants: Sequence = tuple(VARIANTS)
    release_at: int | None = None
    """If set, the worker's run ends once at the response with this index, in every variant."""


def tool(function):
    """Notes each execution of a tool, which must be a plain function."""

    @wraps(function)
    def noted(*context, **arguments):
        RAN.append(f"{function.__name__} {arguments}")
        return function(*context, **arguments)

    return noted


@tool
def pay() -> str:
    """A tool."""
    return "paid"


@tool
def refund(cents: int = 1) -> str:
    """A tool."""
    return f"refunded {cents}"


@tool
def look(place: str = "here") -> str:
    """A tool."""
    return f"seen {place}"


class Subject:
    """One conversation with a row's agent. The user gives a page's tool the output "Oslo"."""

    def __init__(self, row, variant, hf=None):
        """`hf` is None for the framework alone."""
        self.row, self.hf, self.prompts = row, hf, []
        *first, last = row.responses
        first += [] if variant == "plain" else [Call("pay", id="paying")]
        self._responses = [*first, last, *row.later]
        release_at = row.release_at or (len(first) if variant == "replay" else None)
        self._release_at = release_at if hf else None

    def respond(self, prompt):
        """The mock model passes its prompt as a list of lines, and gets a list of parts."""
        if (number := len(self.prompts)) == self._release_at:
            self._release_at = None
            raise Release
        self.prompts.append(prompt)
        response = self._responses[number]
        return response if isinstance(response, list) else [response]

    def denial_of(self, tool_name):
        return self.row.denial if tool_name == "refund" else None

    async def ask_alone(self, agent, question, files):
        """Decides all approvals, and returns the final text, or None if the run has failed."""
        raise NotImplementedError

    async def answer(self, task, agent):
        """The worker's handler."""
        raise NotImplementedError


@dataclass
class Page:
    """Sends the requests of `HoldfastChatTransport` to the route."""

    hf: object
    subject: Subject
    received: list = field(default_factory=list)

    async def _request(self, method, body=None, **query):
        scope = {
            "type": "http",
            "method": method,
            "query_string": urlencode({"chat": "chat", "from_seq": 0, **query}).encode(),
            "headers": [(b"content-type", b"application/json")],
        }

        async def receive():
            return {"type": "http.request", "body": json.dumps(body).encode()}

        response = await chat_response(
            Request(scope, receive), self.hf, agent_id="a", user_id="ann", task={"max_attempts": 1}
        )
        assert response.status_code == 200, response.body
        self.received.append(reply := json.loads(response.body))
        return reply

    async def load(self):
        return [entry["message"] for entry in (await self._request("GET"))["entries"]]

    async def _send(self, message):
        state = await self._request("POST", {"trigger": "submit-message", "messages": [message]})
        task_id = state["task_id"] or (await self.hf.tasks.list(limit=1).page()).items[0].id
        return await self.hf.tasks.wait(task_id, wait_ms=PATIENCE_S * 1000)

    def _with_reply(self, part):
        # The page has no tool for a call that only routes.
        if part.get("state") == "input-available" and part["type"] != "tool-billing":
            return part | {"state": "output-available", "output": "Oslo"}
        if part.get("state") != "approval-requested":
            return part
        reason = self.subject.denial_of(part["type"].removeprefix("tool-"))
        decision = {"approved": False, "reason": reason} if reason else {"approved": True}
        return part | {"state": "approval-responded", "approval": part["approval"] | decision}

    async def ask(self, question, files):
        """Replies to all calls, and returns the last task and the chat's last message."""
        message = {"id": new_id(), "role": "user", "parts": [text(question), *files]}
        while True:
            task, last = await self._send(message), (await self.load())[-1]
            message = last | {"parts": [*map(self._with_reply, last["parts"])]}
            if task.status != "succeeded" or message == last:
                return task, last


def _final_text_of(message):
    final = ""
    for part in message["parts"] if message["role"] == "assistant" else []:
        is_boundary = part["type"] == "step-start" or "toolCallId" in part
        final = "" if is_boundary else final + (part["text"] if part["type"] == "text" else "")
    return final


def _check_chunks(chunks):
    """The AI SDK's chat fails on a chunk for a text that is not open."""
    open_ids = set()
    for chunk in chunks:
        family, _, phase = chunk["type"].partition("-")
        if family in ("text", "reasoning"):
            assert phase == "start" or chunk["id"] in open_ids, chunk
            (open_ids.discard if phase == "end" else open_ids.add)(chunk["id"])
        elif chunk["type"] == "finish-step":
            open_ids.clear()


def _questions_of(row):
    return ("First?", row.files), ("Second?", ())


def _lines_of(subject, finals):
    """Everything that must be equal. Parallel tools run in any order."""
    prompts = [f"prompt {i}: {line}" for i, each in enumerate(subject.prompts) for line in each]
    lines = [*prompts, *(f"final: {each}" for each in finals), *sorted(f"ran: {x}" for x in RAN)]
    RAN.clear()
    return lines


async def _run_alone(subject):
    agent = subject.row.build(subject)
    finals = [await subject.ask_alone(agent, *each) for each in _questions_of(subject.row)]
    return _lines_of(subject, finals)


async def _run_chat(subject, page):
    """Returns the lines, and the errors of the tasks."""
    agent = subject.row.build(subject)

    async def answer(task):
        return await subject.answer(task, agent)

    worker = page.hf.worker("a", answer)
    serving = asyncio.create_task(worker.serve())
    try:
        answers = [await page.ask(*each) for each in _questions_of(subject.row)]
    finally:
        worker.close(at_once=True)
        await serving
    finals = [None if task.status != "succeeded" else _final_text_of(x) for task, x in answers]
    return _lines_of(subject, finals), [task.error for task, _ in answers if task.error]


def _without_difference(difference, ours, theirs):
    assert f"| {difference.subject} |" in MANUAL.read_text(), "the manual must list the difference"
    assert ours != theirs, "the accepted difference has gone: delete it, also from the manual"
    return ([x for x in each if not re.search(difference.pattern, x)] for each in (ours, theirs))


async def compare(kind, row, variant, hf, monkeypatch):
    """`kind` is the table's subclass of `Subject`."""
    RAN.clear()
    variant = variant if variant in row.variants else row.variants[0]
    # Drafts end with their task, so a stream would miss the last chunks.
    chunks, add = [], LongDraft.add
    monkeypatch.setattr(LongDraft, "add", lambda draft, x: (chunks.append(x), add(draft, x)))
    theirs = await _run_alone(kind(row, variant))
    page = Page(hf.as_async(), subject := kind(row, variant, hf))
    ours, errors = await _run_chat(subject, page)

    _check_chunks(chunks)
    stored = json.dumps(await page.load())
    tokens = "".join(chunk.get("delta", "") for chunk in chunks)
    assert not row.secret or row.secret not in json.dumps([page.received, chunks, tokens])
    assert not row.previewed or row.previewed not in stored, stored
    assert not row.stored or row.stored in stored, (stored, errors)
    if row.refusal:
        assert errors and re.search(row.refusal, errors[0].message), errors
        return
    if row.differs:
        ours, theirs = _without_difference(row.differs, ours, theirs)
    changes = [*difflib.unified_diff(theirs, ours, "alone", "chat", lineterm="", n=1)]
    assert not changes, "\n".join([*changes, *map(str, errors)])
