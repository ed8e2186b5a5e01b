"""The manual's handlers during an outage, with a paid tool, and real SDKs in place of the fakes."""

import ast
import re
from pathlib import Path

import agents
import openai
import pytest
from langchain_openai import ChatOpenAI
from langgraph.graph import START, MessagesState, StateGraph
from pydantic_ai.models.openai import OpenAIChatModel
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
        self.code = blocks[0] if name == "fastapi" else "\n".join(blocks)
        self.code, count = re.subn(r"\b300(_000)?\b", rf"({limit_s} * 1\1)", self.code)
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


def langgraph_handler(page, model, graph):
    """The page's node `reply` follows a node that pays."""

    def pay(state):
        page.charge()

    chat = ChatOpenAI(base_url=page.url, model="mock", api_key="none", max_retries=0)
    names = page.load(**{model: chat})
    builder = StateGraph(MessagesState).add_sequence([pay, names["reply"]]).add_edge(START, "pay")
    names[graph] = builder.compile(checkpointer=names["saver"])
    return names["answer"]


def openai_agents_handler(page):
    model = agents.OpenAIChatCompletionsModel("mock", page.client)
    agent = agents.Agent("a", model=model, tools=[agents.function_tool(page.charge)])
    return page.load(agent=agent)["answer"]


HANDLERS = {
    "pydantic-ai handle": lambda page: pydantic_ai_handler(page, "handle", "agent"),
    "pydantic-ai answer": lambda page: pydantic_ai_handler(page, "answer", "writer"),
    "pydantic-ai lead": lambda page: pydantic_ai_handler(page, "lead", "agent"),
    "langgraph answer": lambda page: langgraph_handler(page, "chat_model", "assistant"),
    "fastapi answer": lambda page: langgraph_handler(page, "model", "graph"),
    "openai-agents answer": openai_agents_handler,
}


@pytest.fixture
def run(request, cluster, hf, monkeypatch):
    """Gives a function that runs one task of the example, and returns it with its payments."""

    def run(fault, *, limit_s=300, **options):
        with providing() as provider:
            provider.fault = fault
            page = Page(request.param.split()[0], provider.url, limit_s)
            handler = HANDLERS[request.param](page)
            chat = hf.sessions.create().id
            # The graphs pay before they call the model, which then has to call no tool.
            payload = "hello" if request.param.startswith(("langgraph", "fastapi")) else "pay"
            task = hf.tasks.create("a", id=new_id(), session_id=chat, payload=payload, backoff_ms=1)
            with working(hf, handler, **options):
                return ended(hf, task.id), page.payments

    shorten_delays(monkeypatch)
    monkeypatch.setenv("HOLDFAST_ENDPOINTS", cluster.endpoints[0])
    monkeypatch.setenv("HOLDFAST_NAMESPACE", hf.namespace)
    for name in "LANGSMITH_TRACING", "LANGCHAIN_TRACING_V2":  # They would send traces elsewhere.
        monkeypatch.delenv(name, raising=False)
    return run


def types_of(task):
    return [each.error.type for each in task.attempts]


@pytest.mark.parametrize("run", HANDLERS, indirect=True)
def test_a_question_outlasts_an_outage_and_pays_once(run):
    task, payments = run(failing(6))
    assert (task.status, types_of(task), payments) == ("succeeded", ["outage"], 1)


@pytest.mark.parametrize("run", [n for n in HANDLERS if n.startswith(("pydantic", "openai"))], indirect=True)
def test_a_stored_tool_is_not_repeated_during_an_outage(run):
    task, payments = run(failing(6, after_tool=True))
    assert (task.status, types_of(task), payments) == ("succeeded", ["outage"], 1)


@pytest.mark.parametrize("run", HANDLERS, indirect=True)
def test_a_silent_provider_is_an_outage(run):
    task, _ = run(lambda *_: "comments", limit_s=0.1, outage_ms=1)
    assert (task.status, types_of(task)[0]) == ("failed", "outage")
    assert "Timeout" in task.error.type
