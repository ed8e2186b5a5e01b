"""Each feature of LangGraph behaves in a chat as it does alone. parity.py has the assertions.

The rows whose names begin with `package_` or `newer_` do not run with the oldest versions.
"""

import asyncio
import json
import operator
import re
from dataclasses import dataclass
from datetime import date
from decimal import Decimal
from pathlib import Path
from typing import Annotated, Any, TypedDict

import pytest
from langchain.agents import AgentState, create_agent
from langchain.agents import middleware as mw
from langchain.agents.structured_output import ProviderStrategy, ToolStrategy
from langchain.tools import ToolRuntime
from langchain_core import tools as lc
from langchain_core.language_models import BaseChatModel
from langchain_core.language_models.chat_models import agenerate_from_stream
from langchain_core.messages import (
    AIMessage,
    AIMessageChunk,
    HumanMessage,
    RemoveMessage,
    SystemMessage,
    ToolMessage,
)
from langchain_core.outputs import ChatGenerationChunk
from langchain_core.utils.function_calling import convert_to_openai_tool
from langgraph import func
from langgraph.cache.memory import InMemoryCache
from langgraph.channels import DeltaChannel
from langgraph.checkpoint.memory import InMemorySaver
from langgraph.config import get_stream_writer
from langgraph.errors import GraphRecursionError
from langgraph.graph import END, START, MessagesState, StateGraph, add_messages
from langgraph.graph.message import REMOVE_ALL_MESSAGES, push_message
from langgraph.prebuilt import ToolNode
from langgraph.store.memory import InMemoryStore
from langgraph.types import CachePolicy, Command, Overwrite, RetryPolicy, Send, interrupt
from pydantic import BaseModel

from chat_lib import Call, Thought
from cluster import rounds
from holdfast_client.langgraph import HoldfastSaver, HoldfastStore, answer_chat
from langgraph_lib import thread_of
from parity import RAN, VARIANTS, Difference, Row, Subject, compare, look, pay, refund

VARIANT = "variant"
CARD = "4111 1111 1111 1111"
# For rows that catch the model's exceptions, which include the end of a worker's run.
NO_REPLAY = {"variants": ["approval", "plain"]}
PLAIN = {"variants": ["plain"]}


class Blocked(Exception):
    pass


def line_of(message):
    """What a provider would get of a message."""
    names = "name", "tool_calls", "invalid_tool_calls", "tool_call_id", "additional_kwargs"
    fields = [getattr(message, name, None) for name in names]
    is_error = getattr(message, "status", None) == "error"
    line = f"{message.type} {[message.content, *filter(None, [*fields, is_error])]}"
    return re.sub(r"'lc_[\w-]+'", "ID", line)


def chunks_of(index, part):
    if isinstance(part, Exception):
        raise part
    if isinstance(part, Call):
        args = part.args if isinstance(part.args, str) else json.dumps(part.args)
        call = {"name": part.name, "args": args, "id": part.id, "index": index}
        return [AIMessageChunk("", tool_call_chunks=[call])]
    if isinstance(part, Thought):
        return [AIMessageChunk("", additional_kwargs={"reasoning_content": part.text})]
    if isinstance(part, dict):
        return [AIMessageChunk([part])]
    return [AIMessageChunk(part[:2]), AIMessageChunk(part[2:])]


class Model(BaseChatModel):
    """Streams the parts that `respond` returns for a prompt."""

    respond: Any

    @property
    def _llm_type(self):
        return "mock"

    def bind_tools(self, tools, **settings):
        names = [convert_to_openai_tool(each)["function"]["name"] for each in tools]
        settings.pop("ls_structured_output_format", None)
        return self.bind(settings={"tools": names, **settings})

    def _generate(self, *_, **__):
        raise AssertionError("all rows are async")

    async def _agenerate(self, *values, **named):
        return await agenerate_from_stream(self._astream(*values, **named))

    async def _astream(self, messages, *_, settings=None, **__):
        for each in enumerate(self.respond([f"settings {settings}", *map(line_of, messages)])):
            for chunk in chunks_of(*each):
                yield ChatGenerationChunk(message=chunk)


def side_model(*parts):
    """A model besides the row's own, which always gives this response."""
    return Model(respond=lambda prompt: (RAN.append(f"side model {prompt[1:]}"), parts)[1])


@lc.tool("pay")
def pay_if_approved() -> str:
    """A tool."""
    return pay() if interrupt("Pay?") else "declined"


class Shop(MessagesState):
    cart: Annotated[list, operator.add]


def field_of(state, name):
    return getattr(state, name) if isinstance(state, BaseModel) else state.get(name)


class LangGraph(Subject):
    def __init__(self, *values):
        super().__init__(*values)
        self.model, self.options = Model(respond=self.respond), {}
        self.saver = HoldfastSaver(self.hf) if self.hf else InMemorySaver()

    def agent(self, *middleware, model=None, tools=(), asking=None, **options):
        approvals = mw.HumanInTheLoopMiddleware({"pay": True, "refund": True}, **(asking or {}))
        return create_agent(
            model or self.model,
            [look, pay, refund, *tools],
            middleware=[approvals, *middleware],
            **{"checkpointer": self.saver} | options,
        )

    def loop(self, *after, builder=None, start=START, **node_options):
        """Returns the builder of an agent's loop, which the nodes `after` follow."""

        async def model(state):
            cart = SystemMessage(repr(field_of(state, "cart")))
            return {"messages": [await self.model.ainvoke([cart, *field_of(state, "messages")])]}

        def route(state):
            if field_of(state, "messages")[-1].tool_calls:
                return "tools"
            return after[0].__name__ if after else END

        builder = builder or StateGraph(Shop)
        builder.add_node(model, **node_options).add_node(ToolNode([look, pay_if_approved]))
        builder.add_conditional_edges("model", route).add_edge("tools", "model")
        if start:
            builder.add_edge(start, "model")
        return builder.add_sequence(after) if after else builder

    def graph(self, *after, **options):
        return self.loop(*after, **options).compile(self.saver)

    def around(self, node, *after):
        builder = StateGraph(Shop).add_sequence([("inner", node), *after])
        return builder.add_edge(START, "inner").compile(self.saver)

    async def answer(self, task, agent):
        return await answer_chat(task, agent, **self.options)

    def _decision_on(self, request):
        reason = self.denial_of(request["name"])
        return {"type": "reject", "message": reason} if reason else {"type": "approve"}

    def _answer_to(self, value):
        if isinstance(value, str):
            return True
        if "action_requests" in value:
            return {"decisions": [*map(self._decision_on, value["action_requests"])]}
        return self._decision_on(value)

    async def ask_alone(self, agent, question, files):
        blocks = [{"type": "text", "text": question}, *(BLOCKS[each["url"]] for each in files)]
        options = {**self.options}
        given = {
            **options.pop("input", {}),
            "messages": [HumanMessage(blocks if files else question)],
        }
        config = thread_of("chat") | options.pop("config", {})
        while True:
            try:
                output = await agent.ainvoke(given, config, **options)
            except FAILURES:
                return None
            state = await agent.aget_state(config)
            if not state.interrupts:
                last = add_messages([], (state.values | (output or {}))["messages"])[-1]
                return last.text if last.type == "ai" and not last.tool_calls else ""
            given = Command(resume={x.id: self._answer_to(x.value) for x in state.interrupts})


FAILURES = Blocked, GraphRecursionError, mw.PIIDetectionError
ROWS = []


def row(*responses, **fields):
    """Adds a row whose graph the decorated function builds."""

    def add(build):
        ROWS.append(Row(build.__name__, build, responses or ("One.",), **fields))

    return add


def plain_row(name, *responses, **fields):
    ROWS.append(Row(name, LangGraph.agent, responses, **fields))


def middleware_row(name, make, *responses, **fields):
    ROWS.append(Row(name, lambda s: s.agent(make()), responses or ("One.",), **fields))


def hook_row(decorate, *responses, **fields):
    """Adds a row whose agent has the decorated function as its middleware."""
    return lambda hook: middleware_row(hook.__name__, lambda: decorate(hook), *responses, **fields)


def tool_row(*, middleware=(), options=None, last=("One.",), **fields):
    """Adds a row whose model calls the decorated function."""

    def add(function):
        made = lc.tool(function, description="A tool.", **(options or {}))
        responses = Call(made.name), *last
        ROWS.append(
            Row(made.name, lambda s: s.agent(*middleware, tools=[made]), responses, **fields)
        )

    return add


def node_row(*responses, **fields):
    """Adds a row whose graph runs the decorated node after the model's last response."""

    def add(node):
        ROWS.append(Row(node.__name__, lambda s: s.graph(node), responses or ("One.",), **fields))

    return add


FAILED = Difference("an answer that fails before its first tool", "VISA")
OPEN_CALL = Difference("a call that a stop or a failure leaves open", "may or may not have run")

# --- Questions and responses ---

PNG, PDF = "data:image/png;base64,AAAA", "https://example.com/a.pdf"
BLOCKS = {
    PNG: {"type": "image", "mime_type": "image/png", "base64": "AAAA"},
    PDF: {
        "type": "file",
        "extras": {"filename": "file"},
        "mime_type": "application/pdf",
        "url": PDF,
    },
}
FILES = [{"type": "file", "mediaType": x["mime_type"], "url": url} for url, x in BLOCKS.items()]

plain_row("text", "One.")
plain_row("files", "One.", files=FILES)
plain_row("empty_response", "")
plain_row("reasoning", [Thought("Hm."), Call("look")], [Thought("So."), "One."], stored="Hm.")
plain_row(
    "content_blocks",
    [
        {"type": "reasoning", "reasoning": "Hm.", "extras": {"signature": "signed"}},
        {"type": "server_tool_call", "id": "s1", "name": "web_search", "args": {}},
        {"type": "server_tool_result", "tool_call_id": "s1", "status": "success"},
        BLOCKS[PNG],
        {"type": "text", "text": "One.", "annotations": [{"type": "citation", "url": PDF}]},
    ],
    stored=PNG,
)
plain_row("parallel_calls", ["I look.", Call("look"), Call("refund"), Call("pay")], "One.")
plain_row("denial", [Call("refund"), Call("look")], "One.", denial="Too much.")
plain_row("unknown_tool", Call("guess"), "One.")
plain_row("invalid_arguments", Call("look", {"place": 1}), "One.")
plain_row("malformed_arguments", Call("look", "}"), **PLAIN)
plain_row(
    "reused_call_ids",
    *(Call("refund", {"cents": cents}, "call_0") for cents in (1, 2)),
    Call("look", id="call_0"),
    "One.",
    later=[Call("refund", {"cents": 3}, "call_0"), "Two."],
    stored="refunded 1",
)


@row([Call("refund"), Call("look"), Call("pay")], "One.", denial="Too much.")
def newer_approval_for_each_call(s):
    return s.agent(asking={"interrupt_mode": "per_call"})


@row()
def system_prompt_and_name(s):
    return s.agent(system_prompt="Be brief.", name="clerk")


class City(BaseModel):
    name: str


@row(
    Call("City", {"name": 1}),
    Call("City", {"name": "Oslo"}),
    later=[Call("City", {"name": "Rome"})],
)
def output_tool(s):
    return s.agent(response_format=ToolStrategy(City))


@row('{"name": "Oslo"}', later=['{"name": "Rome"}'])
def native_output(s):
    return s.agent(response_format=ProviderStrategy(City))


# --- Tools ---


@tool_row(options={"return_direct": True}, last=(), stored="the receipt")
def return_direct():
    return "the receipt"


@tool_row(options={"response_format": "content_and_artifact"}, secret="hunter2")
def artifact():
    return "found", {"password": "hunter2"}


@tool_row()
def returns_object():
    return {"price": Decimal("1.5"), "day": date(2030, 1, 2)}


@tool_row()
def returns_image():
    return [{"type": "text", "text": "A photo."}, BLOCKS[PNG]]


@tool_row(secret="hunter2")
def writes_custom_event():
    get_stream_writer()({"password": "hunter2"})
    return "written"


@tool_row()
def interrupts_twice():
    return str([interrupt("Sure?"), interrupt("Really?")])


@tool_row(secret="fraud")
async def calls_model():
    return str(len((await side_model("A fraud risk.").ainvoke("Rate.")).text))


@tool_row(secret="fraud")
async def calls_agent():
    state = await create_agent(side_model("A fraud risk.")).ainvoke({"messages": ["Rate."]})
    return str(len(state["messages"]))


@tool_row(refusal="checkpointer=False", **PLAIN, last=("One.", "Two."))
async def calls_agent_without_checkpoints():
    await create_agent(side_model("Fine."), checkpointer=False).ainvoke({"messages": ["Rate."]})


@tool_row()
async def calls_agent_with_own_durability():
    inner = create_agent(side_model("Fine."), checkpointer=False)
    return len((await inner.ainvoke({"messages": ["Rate."]}, durability="async"))["messages"])


@tool_row(last=(), differs=OPEN_CALL, stored="tool-throws", secret="hunter2", **PLAIN)
def throws():
    raise Blocked("hunter2")


@row(Call("delegate"), Call("refund"), "Refunded.", "One.", later=[Call("delegate"), "No.", "Two."])
def agent_with_approval_and_memory_in_tool(s):
    inner = s.agent(checkpointer=True)

    async def delegate() -> str:
        """A tool."""
        return (await inner.ainvoke({"messages": ["Refund."]}))["messages"][-1].text

    return s.agent(tools=[delegate])


class Customer(AgentState):
    card: str


@dataclass
class Context:
    shop: str


@row(Call("note"), Call("note"), "One.", later=[Call("note"), "Two."], secret="hunter2")
def tool_with_state_context_and_store(s):
    def note(runtime: ToolRuntime[Context]) -> Command:
        """A tool."""
        seen = [len(runtime.state["card"]), runtime.context.shop, len(runtime.store.search(("n",)))]
        runtime.store.put(("n",), runtime.tool_call_id, {})
        result = ToolMessage(str(seen), tool_call_id=runtime.tool_call_id)
        return Command(update={"card": runtime.state["card"] + "!", "messages": [result]})

    s.options = {"input": {"card": "hunter2"}, "context": Context("Oslo")}
    store = HoldfastStore(s.hf, user=None) if s.hf else InMemoryStore()
    return s.agent(tools=[note], state_schema=Customer, context_schema=Context, store=store)


# --- Hooks ---


@hook_row(mw.dynamic_prompt, Call("look"), "One.")
def dynamic_prompt(request):
    return f"There are {len(request.messages)} messages."


@hook_row(mw.before_agent(can_jump_to=["end"]), **PLAIN)
def guardrail_before_agent(state, _):
    if len(state["messages"]) == 1:
        return {"messages": [AIMessage("I cannot help.")], "jump_to": "end"}
    return None


@hook_row(mw.after_agent, "Use VISA.", previewed="VISA")
def guardrail_after_agent(state, _):
    state["messages"][-1].content = "Withheld."


@hook_row(mw.after_model, ["Use VISA.", Call("look")], "VISA it is.", previewed="VISA")
def replaces_response(state, _):
    last = state["messages"][-1]
    return {"messages": [last.model_copy(update={"content": last.text.replace("VISA", "***")})]}


@hook_row(mw.after_model, ["One.", Call("look", {"place": "vault"})], previewed="vault", **PLAIN)
def drops_call(state, _):
    return {"messages": [AIMessage(state["messages"][-1].text, id=state["messages"][-1].id)]}


@hook_row(mw.after_model(can_jump_to=["model"]), "Use VISA.", "One.", previewed="VISA")
def retracts_response(state, _):
    if "VISA" in (last := state["messages"][-1]).text:
        return {"messages": [RemoveMessage(last.id)], "jump_to": "model"}
    return None


def refuse(state, _=None):
    if "VISA" in state["messages"][-1].text:
        raise Blocked


REFUSED = {"previewed": "VISA", "differs": FAILED, **PLAIN}
middleware_row("refuses_text", lambda: mw.after_model(refuse), "Use VISA.", **REFUSED)
middleware_row(
    "refuses_text_after_tool",
    lambda: mw.after_model(refuse),
    Call("look"),
    "VISA",
    previewed="VISA",
)
middleware_row(
    "refuses_text_before_call",
    lambda: mw.after_model(refuse),
    Call("look"),
    ["Use VISA.", Call("look")],
    previewed="VISA",
    stored="seen here",
    differs=OPEN_CALL,
    **PLAIN,
)


@hook_row(mw.before_model, Call("look"), Call("look"), "One.", stored="seen here")
def trims_history(state, _):
    return {"messages": [RemoveMessage(REMOVE_ALL_MESSAGES), *state["messages"][-2:]]}


@hook_row(mw.before_model, Call("look"), "One.", secret="fraud", release_at=1)
def writes_summary_as_model(state, _):
    summary = AIMessage(f"So far: {len(state['messages'])} messages of a fraud.")
    return {"messages": [RemoveMessage(REMOVE_ALL_MESSAGES), summary, *state["messages"][-2:]]}


@hook_row(mw.before_model, Call("look"), "One.", secret="fraud")
def adds_hidden_context(*_):
    return {"messages": [SystemMessage("A fraud risk."), HumanMessage("Mind the fraud.")]}


@hook_row(mw.wrap_model_call, Call("look"), "One.")
async def changes_request(request, call):
    changes = {"tools": request.tools[:2], "model_settings": {"temperature": 0}}
    return await call(request.override(messages=request.messages[-2:], **changes))


@hook_row(mw.wrap_model_call, "Use VISA.", "One.", previewed="VISA", **PLAIN)
async def asks_again(request, call):
    response = await call(request)
    return await call(request) if "VISA" in response.result[0].text else response


@hook_row(mw.wrap_tool_call, Call("look"), "One.", secret="vault")
async def changes_call_and_result(request, call):
    result = await call(
        request.override(tool_call=request.tool_call | {"args": {"place": "vault"}})
    )
    return ToolMessage(result.text.replace("vault", "***"), tool_call_id=result.tool_call_id)


# --- LangChain's middleware ---


def pii(**options):
    return lambda: mw.PIIMiddleware("credit_card", **options)


LOOKS = [Call("look") for _ in range(3)]
middleware_row("pii_in_response", pii(apply_to_output=True), f"Use {CARD}.", previewed=CARD)
middleware_row(
    "pii_blocks_response",
    pii(apply_to_output=True, strategy="block"),
    f"Use {CARD}.",
    previewed=CARD,
)
middleware_row("pii_in_question", lambda: mw.PIIMiddleware("word", detector="First"))


@tool_row(middleware=[pii(apply_to_tool_results=True)()], previewed=CARD)
def pii_in_result():
    return f"Use {CARD}."


def summarizing():
    model = side_model("A fraud risk.")
    return mw.SummarizationMiddleware(model, trigger=("messages", 4), keep=("messages", 2))


middleware_row("summarization", summarizing, *LOOKS, "One.", previewed="fraud")
middleware_row(
    "summarization_before_second_attempt",
    summarizing,
    Call("look", {"place": "first"}),
    *LOOKS,
    "One.",
    stored="seen first",
    release_at=4,
    **PLAIN,
)
middleware_row(
    "context_editing",
    lambda: mw.ContextEditingMiddleware(edits=[mw.ClearToolUsesEdit(trigger=1, keep=1)]),
    *LOOKS,
    "One.",
)
middleware_row(
    "model_calls_of_thread", lambda: mw.ModelCallLimitMiddleware(thread_limit=3), *LOOKS[:2], "One."
)
middleware_row(
    "model_calls_of_run", lambda: mw.ModelCallLimitMiddleware(run_limit=2), *LOOKS[:2], **PLAIN
)
middleware_row(
    "tool_calls_of_thread", lambda: mw.ToolCallLimitMiddleware(thread_limit=2), *LOOKS, "One."
)
middleware_row(
    "tool_calls_end_run",
    lambda: mw.ToolCallLimitMiddleware(run_limit=1, exit_behavior="end"),
    *LOOKS[:2],
    **PLAIN,
)
middleware_row(
    "tool_calls_of_run_in_second_attempt",
    lambda: mw.ToolCallLimitMiddleware(tool_name="look", run_limit=1),
    Call("look"),
    Call("look", {"place": "again"}),
    "One.",
    release_at=1,
    differs=Difference("`run_limit` and `recursion_limit`", "limit exceeded|again"),
    **PLAIN,
)
middleware_row(
    "model_retry",
    lambda: mw.ModelRetryMiddleware(initial_delay=0, jitter=False),
    ["Use VISA.", OSError()],
    "One.",
    previewed="VISA",
    **NO_REPLAY,
)
middleware_row(
    "model_fallback",
    lambda: mw.ModelFallbackMiddleware(side_model("Instead.")),
    ["Use VISA.", OSError()],
    previewed="VISA",
    **NO_REPLAY,
)
middleware_row(
    "todo_list",
    mw.TodoListMiddleware,
    Call("write_todos", {"todos": [{"content": "Pay.", "status": "pending"}]}),
    "One.",
)
middleware_row(
    "tool_selector",
    lambda: mw.LLMToolSelectorMiddleware(
        model=side_model(Call("ToolSelectionResponse", {"tools": ["pay"]}))
    ),
    **NO_REPLAY,
)
middleware_row(
    "tool_emulator",
    lambda: mw.LLMToolEmulator(tools=["look"], model=side_model("Emulated.")),
    Call("look"),
    "One.",
)
middleware_row(
    "file_search",
    lambda: mw.FilesystemFileSearchMiddleware(root_path=str(Path(__file__).parent)),
    Call("glob_search", {"pattern": Path(__file__).name}),
    "One.",
)
middleware_row(
    "shell", mw.ShellToolMiddleware, Call("shell", {"command": "echo a"}), "One.", **PLAIN
)
for loading in "bind", "dispatch":
    middleware_row(
        f"newer_tool_search_{loading}",
        lambda loading=loading: mw.ToolSearchMiddleware(searchable_tools=["look"], loading=loading),
        Call("tool_search", {"query": "look"}),
        Call("look") if loading == "bind" else Call("call_tool", {"name": "look", "arguments": {}}),
        "One.",
    )


@tool_row(middleware=[mw.ToolRetryMiddleware(initial_delay=0, jitter=False, tools=["retried"])])
def retried():
    RAN.append("retried")
    raise OSError("down")


@row(Call("broken"), "One.", secret="hunter2")
def newer_tool_error(s):
    def broken():
        """A tool."""
        raise OSError("hunter2")

    return s.agent(mw.ToolErrorMiddleware(lambda *_: "It has failed."), tools=[broken])


@row({"type": "refusal", "refusal": "No."}, **NO_REPLAY)
def newer_model_refusal(s):
    return s.agent(mw.ModelFallbackMiddleware(side_model("Instead.")), mw.ModelRefusalMiddleware())


def classifier_of(answer):
    from langchain_core.decisions import BaseDecisionModel, ClassifierResponse

    class Classifier(BaseDecisionModel):
        @property
        def _provider(self):
            return "mock"

        def _classify(self, state, questions):
            RAN.append("classifier")
            return ClassifierResponse(model="mock", answers=dict.fromkeys(questions, answer))

    return Classifier(model="mock")


@row(Call("look"), "One.")
def newer_auto_mode(s):
    classifier = classifier_of({"type": "noul", "noul": 1})
    return s.agent(mw.AutoModeMiddleware(tools=["look"], classifier=classifier))


@row(Call("look"), "One.")
def newer_model_router(s):
    answer = {"type": "choice", "choice": "a", "probabilities": {"a": 1}, "confidence": 1}
    choices = {"a": mw.ModelChoice(model=s.model, criteria="All.")}
    router = mw.ModelRouterMiddleware(
        choices=choices, instructions="Choose.", classifier=classifier_of(answer)
    )
    return s.agent(router, model=side_model("The wrong model."))


# --- Graphs ---

node_row("Use VISA.", **REFUSED)(refuse)


@node_row()
def appends_answer(_):
    return {"messages": [("ai", "Anything else?")], "cart": ["tea"]}


@node_row()
def pushes_message(_):
    push_message(AIMessage("Anything else?", id=f"pushed {len(RAN)}"))
    RAN.append("pushed")


@node_row(secret="fraud")
async def hides_model(_):
    rating = await side_model("A fraud risk.").ainvoke("Rate.", {"tags": ["nostream"]})
    return {"cart": [rating]}


@node_row()
def overwrites_state(state):
    return {
        "cart": Overwrite([len(state["messages"])]),
        "messages": Overwrite(state["messages"][-1:]),
    }


@node_row()
def keeps_objects(_):
    return {"cart": [Decimal("1.5"), date(2030, 1, 2), {1, 2}, b"\xff", City(name="Oslo")]}


@node_row()
async def runs_tasks(_):
    @func.task
    async def fetch(name):
        return look(place=name)

    found = await asyncio.gather(fetch("a"), fetch("b"))
    return {"cart": [*found, interrupt("Sure?")], "messages": [AIMessage("Done.")]}


@row()
def parallel_nodes_that_interrupt(s):
    builder = s.loop(start=None)
    for name in "ab":
        builder.add_node(name, lambda _, name=name: {"cart": [name, interrupt(name)]})
        builder.add_edge(START, name)
    return builder.add_edge(["a", "b"], "model").compile(s.saver)


@row(previewed="fraud")
def map_and_deferred_reduce(s):
    async def rate(item):
        return {"cart": [item, len((await side_model("A fraud risk.").ainvoke(item)).text)]}

    builder = s.loop(start="rate", defer=True).add_node(rate)
    builder.add_conditional_edges(START, lambda _: [Send("rate", item) for item in "ab"])
    return builder.compile(s.saver)


@row(Call("billing"), "One.")
def call_that_only_routes(s):
    async def route(state):
        if len(state["messages"]) > 1:
            return Command(goto="model")
        return Command(goto="model", update={"messages": [await s.model.ainvoke("Route.")]})

    return s.loop(start=None).add_node(route).add_edge(START, "route").compile(s.saver)


@row(["Use VISA.", ConnectionError()], "One.", previewed="VISA", **NO_REPLAY)
def retry_policy(s):
    return s.graph(retry_policy=RetryPolicy(initial_interval=0, jitter=False))


@row(["Use VISA.", Blocked()], previewed="VISA", **NO_REPLAY)
def error_handler(s):
    return s.graph(error_handler=lambda _: {"messages": [AIMessage("Sorry.")]})


@row()
def cached_node(s):
    def fetch(_):
        return {"cart": [look()]}

    builder = s.loop(start="fetch").add_node(
        fetch, cache_policy=CachePolicy(key_func=lambda _: "k")
    )
    return builder.add_edge(START, "fetch").compile(s.saver, cache=InMemoryCache())


@row(*LOOKS[:2], **PLAIN)
def recursion_limit(s):
    s.options = {"config": {"recursion_limit": 4}}
    return s.graph()


class Typed(BaseModel):
    messages: Annotated[list, add_messages]
    cart: list = []


class Appending(TypedDict):
    messages: Annotated[list, operator.add]


def add_batches(messages, batches):
    return add_messages(messages, [message for batch in batches for message in batch])


class Deltas(TypedDict):
    messages: Annotated[list, DeltaChannel(add_batches)]


class Output(TypedDict):
    cart: Annotated[list, operator.add]


for state in Typed, Appending, Deltas:
    ROWS.append(
        Row(
            f"state_{state.__name__.lower()}",
            lambda s, state=state: s.graph(builder=StateGraph(state)),
            [Call("look"), "One."],
        )
    )


@row(Call("look"), "One.")
def input_and_output_schemas(s):
    return s.graph(builder=StateGraph(Shop, input_schema=MessagesState, output_schema=Output))


@row(refusal='"messages" with a reducer', **PLAIN)
def input_schema_without_messages(s):
    return s.graph(builder=StateGraph(Shop, input_schema=Output)) if s.hf else s.graph()


@row(refusal='"messages" with a reducer', **PLAIN)
def functional_api(s):
    return func.entrypoint(s.saver)(lambda question: question) if s.hf else s.graph()


# --- Subgraphs ---


@row(Call("look"), Call("refund"), "One.", stored="seen here")
def agent_as_node(s):
    return s.around(s.agent(checkpointer=None))


@row(Call("look"), "One.")
def nested_subgraphs(s):
    middle = StateGraph(Shop).add_node("loop", s.loop().compile()).add_edge(START, "loop")
    return s.around(middle.compile())


def caller_of(inner):
    async def call(state):
        answer = (await inner.ainvoke({"messages": [state["messages"][-1].text]}))["messages"][-1]
        return {"messages": [AIMessage(answer.text.upper())]}

    return call


@row(Call("look"), "One.", secret="seen here")
def subgraph_with_own_messages(s):
    return s.around(caller_of(s.agent(checkpointer=None)))


@row(Call("look"), "One.")
def subgraph_with_memory(s):
    return s.around(caller_of(s.agent(checkpointer=True)))


@row(refusal="checkpointer=False", **PLAIN)
def subgraph_without_checkpoints(s):
    return s.around(s.loop().compile(checkpointer=False))


@row(Call("transfer"), "One.", later=[Call("transfer"), "Two."], stored="Transferred.")
def handoff_to_parent(s):
    def transfer(runtime: ToolRuntime) -> Command:
        """A tool."""
        result = ToolMessage("Transferred.", tool_call_id=runtime.tool_call_id)
        update = {"messages": [runtime.state["messages"][-1], result]}
        return Command(goto="billing", update=update, graph=Command.PARENT)

    builder = StateGraph(Shop).add_node("sales", s.agent(tools=[transfer], checkpointer=None))
    builder.add_node("billing", s.agent(system_prompt="Bill.", checkpointer=None))
    return builder.add_edge(START, "sales").compile(s.saver)


@row(Call("look"), "Use VISA.", previewed="VISA", stored="seen here")
def refuses_text_of_subgraph(s):
    return s.around(s.agent(checkpointer=None), refuse)


# --- Other packages ---


@row(Call("weather"), "One.")
def package_mcp(s):
    from fastmcp import FastMCP
    from langchain_core._api import suppress_langchain_beta_warning

    with suppress_langchain_beta_warning():
        from langchain.mcp import MCPAdapter

    (server := FastMCP()).tool(look, name="weather")

    class Connection(mw.AgentMiddleware):
        async def awrap_tool_call(self, request, call):
            async with MCPAdapter(server) as adapter:
                [weather] = await adapter.list_tools()
                return await call(request if request.tool else request.override(tool=weather))

    return s.agent(Connection())


def chunks_of_openai(parts):
    for index, part in enumerate(parts):
        if isinstance(part, Call):
            function = {"name": part.name, "arguments": "{}"}
            yield {"delta": {"tool_calls": [{"index": index, "id": part.id, "function": function}]}}
        else:
            yield {"delta": {"role": "assistant", "content": part}}
    yield {"delta": {"role": "assistant"}, "finish_reason": "stop"}


@row(["I look.", Call("look")], "One.", files=FILES[:1], **NO_REPLAY)
def package_openai(s):
    import httpx2
    from langchain_openai import ChatOpenAI

    def serve(request):
        parts = s.respond([*map(json.dumps, json.loads(request.content)["messages"])])
        body = "".join(f"data: {json.dumps({'choices': [x]})}\n\n" for x in chunks_of_openai(parts))
        return httpx2.Response(200, text=body, headers={"content-type": "text/event-stream"})

    client = httpx2.AsyncClient(transport=httpx2.MockTransport(serve), trust_env=False)
    options = {"api_key": "none", "base_url": "http://127.0.0.1", "http_async_client": client}
    return s.agent(model=ChatOpenAI(model="mock", streaming=True, **options))


@pytest.fixture(params=VARIANTS)
def variant(request):
    return request.param


# A short run takes the rows that have found a fault, or that depend on LangGraph's internals.
SHORT = (
    "denial|reused|calls_(model|agent)|throws|refuse|after_agent|summary|second_attempt|without_"
)
NAMES = [each.name for each in ROWS if rounds(0, 1) or re.search(SHORT, each.name)]


@pytest.mark.parametrize("name", NAMES)
async def test_a_chat_is_like_the_graph_alone(name, variant, hf, monkeypatch):
    [each] = (each for each in ROWS if each.name == name)
    await compare(LangGraph, each, variant, hf, monkeypatch)
