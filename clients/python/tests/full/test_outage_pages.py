"""The manual's handlers during an outage, with a paid tool, and real SDKs in place of the fakes."""

import ast
import json
import re
from pathlib import Path

import agents
import httpx
import openai
import pytest
from langchain.agents import create_agent
from langchain_core.tools import tool
from langchain_openai import ChatOpenAI
from langgraph.graph import START, MessagesState, StateGraph
from pydantic_ai.models.openai import OpenAIChatModel, OpenAIResponsesModel
from pydantic_ai.providers.openai import OpenAIProvider

from holdfast_client import new_id
from provider import failing, providing, shorten_delays
from steps_lib import ended, working

DOCS = Path(__file__).parents[2] / "docs"
ASYNC_OPENAI = openai.AsyncOpenAI(api_key="none", max_retries=0)
agents.set_tracing_disabled(True)


class Page:
    """The definitions of a page, without the statements that run them."""

    def __init__(self, name, url, limit_s):
        self.url, self.payments = url, 0
        blocks = re.findall(r"(?s)```python\n(.*?)```", (DOCS / f"{name}.md").read_text())
        self.code, count = re.subn(r"\b300(_000)?\b", rf"({limit_s} * 1\1)", "\n".join(blocks))
        assert count > 0
        self.client = ASYNC_OPENAI.copy(base_url=url)

    def load(self, **given):
        """The given names replace what the page assigns to or imports as them."""
        names = {"__name__": "page"}
        for statement in ast.parse(self.code).body:
            invokes_graph = ast.unparse(statement).startswith("state =")
            if not (invokes_graph or isinstance(statement, ast.Expr | ast.For)):
                exec(compile(ast.Module([statement], []), "page", "exec"), names)
                names |= given
        return names

    def charge(self) -> str:
        self.payments += 1
        return "paid"


def pydantic_ai_handler(page, handler, agent):
    model = OpenAIChatModel("mock", provider=OpenAIProvider(openai_client=page.client))
    names = page.load(TestModel=lambda: model)
    names[agent].tool_plain(page.charge)
    return names[handler]


def langgraph_handler(page):
    """The page's node `reply` follows a node that pays."""

    def pay(state):
        page.charge()

    chat = ChatOpenAI(
        base_url=page.url, model="mock", api_key="none", max_retries=0, streaming=True
    )
    names = page.load(chat_model=chat)
    builder = StateGraph(MessagesState).add_sequence([pay, names["reply"]]).add_edge(START, "pay")
    names["assistant"] = builder.compile(checkpointer=names["saver"])
    return names["answer"]


def create_agent_handler(page):
    chat = ChatOpenAI(base_url=page.url, model="mock", api_key="none", max_retries=0)
    names = page.load(chat_model=chat)
    tools, middleware = [tool(description="Pays.")(page.charge)], [names["wait_for_provider"]]
    names["assistant"] = create_agent(
        chat, tools, middleware=middleware, checkpointer=names["saver"]
    )
    return names["answer"]


def openai_agents_handler(page):
    model = agents.OpenAIChatCompletionsModel("mock", page.client)
    agent = agents.Agent("a", model=model, tools=[agents.function_tool(page.charge)])
    return page.load(agent=agent)["answer"]


HANDLERS = {
    "pydantic-ai handle": lambda page: pydantic_ai_handler(page, "handle", "agent"),
    "pydantic-ai answer": lambda page: pydantic_ai_handler(page, "answer", "writer"),
    "pydantic-ai lead": lambda page: pydantic_ai_handler(page, "lead", "agent"),
    "langgraph answer": langgraph_handler,
    "langgraph create_agent": create_agent_handler,
    "openai-agents answer": openai_agents_handler,
}
GRAPH = "langgraph answer"


@pytest.fixture(autouse=True)
def environment(cluster, hf, monkeypatch):
    shorten_delays(monkeypatch)
    monkeypatch.setenv("HOLDFAST_ENDPOINTS", cluster.endpoints[0])
    monkeypatch.setenv("HOLDFAST_NAMESPACE", hf.namespace)
    for name in "LANGSMITH_TRACING", "LANGCHAIN_TRACING_V2":  # They would send traces elsewhere.
        monkeypatch.delenv(name, raising=False)


@pytest.fixture
def run(request, hf):
    """Gives a function that runs one task of the example, and returns it with its payments."""

    def run(fault, *, limit_s=300, **options):
        with providing() as provider:
            provider.fault = fault
            page = Page(request.param.split()[0], provider.url, limit_s)
            handler = HANDLERS[request.param](page)
            chat = hf.sessions.create().id
            # The graph pays before it calls the model, which then has to call no tool.
            payload = "hello" if request.param == GRAPH else "pay"
            task = hf.tasks.create("a", id=new_id(), session_id=chat, payload=payload, backoff_ms=1)
            with working(hf, handler, **options):
                return ended(hf, task.id), page.payments

    return run


def types_of(task):
    return [each.error.type for each in task.attempts]


@pytest.mark.parametrize("run", HANDLERS, indirect=True)
def test_a_question_outlasts_an_outage_and_pays_once(run):
    task, payments = run(failing(6))
    assert (task.status, types_of(task), payments) == ("succeeded", ["outage"], 1)


@pytest.mark.parametrize("run", [name for name in HANDLERS if name != GRAPH], indirect=True)
def test_a_stored_tool_is_not_repeated_during_an_outage(run):
    task, payments = run(failing(6, after_tool=True))
    assert (task.status, types_of(task), payments) == ("succeeded", ["outage"], 1)


@pytest.mark.parametrize("run", HANDLERS, indirect=True)
def test_a_silent_provider_is_an_outage(run):
    task, _ = run(lambda *_: "comments", limit_s=0.1, outage_ms=1)
    assert (task.status, types_of(task)[0]) == ("failed", "outage")
    assert "Timeout" in task.error.type


def answers_of(hf, task):
    return [str(event.data) for event in hf.sessions.events(task.session_id)]


@pytest.mark.parametrize("run", ["pydantic-ai answer", GRAPH], indirect=True)
def test_a_stream_that_ends_early_is_neither_the_answer_nor_an_outage(run, hf):
    task, payments = run(failing(1, "half"))
    assert (task.status, len(task.attempts), payments) == ("succeeded", 1, 1)
    task, _ = run(lambda *_: "half")
    assert (task.status, "outage" in types_of(task), answers_of(hf, task)) == ("failed", False, [])
    assert "stream ended before" in task.error.message


@pytest.mark.parametrize("run", ["pydantic-ai answer"], indirect=True)
def test_a_usage_ends_a_stream_that_has_no_finish_reason(run, hf):
    task, _ = run(lambda *_: "usage")
    assert (task.attempt, answers_of(hf, task)) == (1, ["re:"])


def test_a_stream_of_the_responses_api_needs_its_final_event(hf):
    response = {"id": "r", "created_at": 1, "model": "m", "output": [], "status": "in_progress"}
    delta = {"type": "response.output_text.delta", "item_id": "i", "content_index": 0}
    events = [
        {"type": "response.created", "response": response},
        delta | {"delta": "It is not"},
        delta | {"delta": " due."},
        {"type": "response.completed", "response": response | {"status": "completed"}},
    ]
    streams = [events, events[:2]]

    def respond(_):
        text = "".join(f"data: {json.dumps(event)}\n\n" for event in streams.pop())
        return httpx.Response(200, text=text, headers={"Content-Type": "text/event-stream"})

    client = ASYNC_OPENAI.copy(
        http_client=httpx.AsyncClient(transport=httpx.MockTransport(respond))
    )
    model = OpenAIResponsesModel("m", provider=OpenAIProvider(openai_client=client))
    handler = Page("pydantic-ai", "http://127.0.0.1", 300).load(TestModel=lambda: model)["answer"]
    task = hf.tasks.create("a", session_id=hf.sessions.create().id, payload="Due?", backoff_ms=1)
    with working(hf, handler):
        assert types_of(ended(hf, task.id)) == ["ModelAPIError"]
    assert answers_of(hf, task) == ["It is not due."]
