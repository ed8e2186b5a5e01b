"""What is particular to the chat worker of LangGraph. See also test_chat_workers.py."""

import operator
from contextlib import contextmanager
from decimal import Decimal
from typing import Annotated, TypedDict

import pytest
from langchain.agents import create_agent
from langchain.agents.middleware import after_model
from langchain.tools import ToolRuntime
from langchain_core.language_models import FakeListChatModel
from langchain_core.messages import AIMessage, RemoveMessage, ToolMessage
from langchain_core.runnables import RunnableLambda
from langchain_core.tools import StructuredTool
from langgraph.checkpoint.memory import InMemorySaver
from langgraph.config import get_stream_writer
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.prebuilt import ToolNode
from langgraph.runtime import Runtime
from langgraph.types import Command, Send, interrupt

from chat_lib import Assistant, Call, Chat, count_events_read
from cluster import erase, until
from holdfast_client import Fail, Release
from holdfast_client.ai import chat_thread_id
from holdfast_client.ai._calls import INTERRUPTED
from holdfast_client.langgraph import HoldfastSaver, answer_chat
from langgraph_lib import keys_of
from steps_lib import working

THREAD = {"configurable": {"thread_id": chat_thread_id("chat")}}


class State(MessagesState):
    cart: Annotated[list, operator.add]


@pytest.fixture
def assistant(hf):
    return Assistant(hf)


@contextmanager
def chatting(hf, graph, **options):
    async def answer(task):
        return await answer_chat(task, graph, **options)

    with working(hf, answer):
        yield Chat(hf)


def graph_of(hf, *nodes, state=State, **options):
    builder = StateGraph(state).add_sequence(nodes).add_edge(START, nodes[0].__name__)
    return builder.compile(**{"checkpointer": HoldfastSaver(hf), **options})


def shop_of(assistant):
    """Puts each question into the cart, and answers with the cart."""

    async def shop(state):
        await assistant.reach("shop")
        return {"cart": [state["messages"][-1].text]}

    async def reply(state):
        return {"messages": [await assistant.langchain_model().ainvoke("+".join(state["cart"]))]}

    return graph_of(assistant.hf, shop, reply)


def texts_in(graph):
    return [message.text for message in graph.get_state(THREAD).values["messages"]]


def say(state):
    return {"messages": [AIMessage("Done")]}


def test_a_graph_that_would_forget_the_chat_is_refused(hf):
    class Overwriting(TypedDict):
        messages: list

    fitting = graph_of(hf, say)
    for graph, options, words in (
        (graph_of(hf, say, checkpointer=None), {}, "checkpointer=HoldfastSaver(hf)"),
        (graph_of(hf, say, checkpointer=InMemorySaver()), {}, "checkpointer=HoldfastSaver(hf)"),
        (graph_of(hf, say, state=Overwriting), {}, '"messages" with a reducer'),
        (fitting, {"config": THREAD}, "config.configurable.thread_id is set by"),
        (fitting, {"input": {"messages": []}}, "input.messages is set by"),
        (fitting, {"durability": "exit"}, "durability is set by"),
        (fitting, {"last": 20}, "last is not an option of astream"),
    ):
        with chatting(hf, graph, **options) as chat:
            chat.send("go")
            assert words in chat.wait("failed").error.message


def test_the_input_the_config_and_the_options_reach_the_graph(hf):
    def reply(state, config, runtime: Runtime):
        given = *state["cart"], config["configurable"]["tone"], runtime.context["shop"]
        return {"messages": [("ai", " ".join(given))]}

    options = {"config": {"configurable": {"tone": "b"}}, "context": {"shop": "c"}}
    with chatting(hf, graph_of(hf, reply), input={"cart": ["a"]}, **options) as chat:
        assert chat.ask("go") == ["a b c"]
    [thread] = HoldfastSaver(hf).threads()
    assert (thread.thread_id, thread.user_id) == ("ai-chat.chat", "ann")


def test_the_state_lasts_and_forks_for_a_regeneration_or_an_edit(hf, assistant):
    with chatting(hf, graph := shop_of(assistant)) as chat:
        chat.ask("a")
        assert chat.ask("b") == ["Half and a+b"]
        chat.rewind(3)
        chat.start(chat.messages()[-1]["id"])
        chat.wait()
        assert chat.last() == ["Half and a+b"]
        chat.rewind(2)
        assert chat.ask("c") == ["Half and a+c"]
        assert texts_in(graph) == ["a", "Half and a", "c", "Half and a+c"]
        chat.rewind(0)
        assert chat.ask("d") == ["Half and d"]
    assert (texts_in(graph), assistant.count("shop")) == (["d", "Half and d"], 5)


def test_the_application_can_update_the_state_between_turns(hf, assistant):
    with chatting(hf, graph := shop_of(assistant)) as chat:
        chat.ask("a")
        for item in "xy":
            graph.update_state(THREAD, {"cart": [item]}, as_node="reply")
        assert chat.ask("b") == ["Half and a+x+y+b"]


def test_the_thread_follows_a_chat_that_has_a_new_user(hf, assistant):
    with chatting(hf, graph := shop_of(assistant)) as chat:
        chat.ask("tea")
        hf.sessions.patch(chat.id, user_id="bob")
        chat._task["user_id"] = "bob"
        assert chat.ask("milk") == ["Half and tea+milk"]
    assert [thread.user_id for thread in graph.checkpointer.threads()] == ["bob"]


def test_the_erasure_of_a_chats_former_user_leaves_its_thread(hf, assistant):
    with chatting(hf, shop_of(assistant)) as chat:
        chat.ask("tea")
        hf.sessions.patch(chat.id, user_id="bob")
        erase(hf, "ann")
        chat._task["user_id"] = "bob"
        assert chat.ask("milk") == ["Half and tea+milk"]


@pytest.mark.parametrize("ending", ["deletion", "expiry", "erasure"])
def test_the_thread_ends_with_its_chat(hf, ending):
    with chatting(hf, graph_of(hf, say)) as chat:
        chat.ask("tea")
    assert keys_of(hf, "lg-py/")
    if ending == "deletion":
        hf.sessions.delete(chat.id)
    elif ending == "expiry":
        hf.sessions.patch(chat.id, ttl_ms=1)
    else:
        hf.sessions.patch(chat.id, user_id="bob")
        erase(hf, "bob")
    until(lambda: not keys_of(hf, "lg-py/"))


def test_the_log_is_read_only_back_to_the_mark(hf, assistant, monkeypatch):
    counts = count_events_read(monkeypatch)
    with chatting(hf, assistant.graph()) as chat:
        chat.add_turns(300)
        chat.ask("a")
        assert sum(counts) == 601
        counts.clear()
        chat.ask("b")
    assert (counts, len(assistant.prompts[-1])) == ([2], 603)


def test_a_lost_thread_is_rebuilt_from_the_log_also_in_a_second_attempt(hf, assistant):
    with chatting(hf, assistant.graph()) as chat:
        chat.ask("read")
        chat.ask("b")
        before = assistant.prompts[-1]
        HoldfastSaver(hf).delete_idle(0)
        assistant.responds([Call("look")], [Release()], ["Done"])
        assert chat.ask("c") == ["look output-available", "Done"]
    expected = [*before, "text: Half and b", "user: c", "call: look", "result: seen"]
    assert (assistant.prompts[-1], assistant.count("look")) == (expected, 1)


def test_an_approval_without_its_checkpoint_has_expired(hf, assistant):
    with chatting(hf, assistant.graph()) as chat:
        chat.ask("pay")
        HoldfastSaver(hf).delete_idle(0)
        chat.decide(True)
        assert chat.wait("failed").error.message == "the approval request has expired"
        assert chat.ask("b") == ["Half and b"]
    assert assistant.count("pay") == 0


@pytest.mark.parametrize("mode", ["batched", "per_call"])
def test_each_decision_reaches_its_call_also_in_a_second_attempt(hf, assistant, mode):
    calls = [Call("pay", id="a"), Call("look", id="b"), Call("pay", id="c"), Call("refund", id="d")]
    assistant.responds(calls, [Release()], [Call("pay", id="a")], ["Done"])
    with chatting(
        hf, assistant.graph(**({} if mode == "batched" else {"interrupt_mode": mode}))
    ) as chat:
        looked = [] if mode == "batched" else ["look output-available"]
        asked = [f"{name} approval-requested" for name in ("pay", "pay", "refund")]
        assert chat.ask("go") == [asked[0], *looked, *asked[1:]]
        chat.decide(False, True, True)
        chat.wait()
        chat.decide(True)
        chat.wait()
    names = ["pay", "refund", "look"] if mode == "batched" else ["look", "pay", "refund"]
    ended = [f"{name} output-available" for name in [*names, "pay"]]
    assert chat.last() == ["pay output-denied", *ended, "Done"]
    assert [*map(assistant.count, ["look", "pay", "refund"])] == [1, 2, 1]


def test_an_ignored_request_can_be_approved_after_the_later_messages_are_removed(hf, assistant):
    with chatting(hf, graph := assistant.graph()) as chat:
        chat.ask("pay")
        chat.ask("no")
        chat.rewind(2)
        chat.decide(True)
        chat.wait()
    assert chat.last() == ["pay output-available", "Half and pay"]
    assert texts_in(graph) == ["pay", "", "paid", "Half and pay"]


def test_any_other_interrupt_is_a_call_that_returns_the_decision(hf):
    def confirm(state):
        answers = interrupt({"price": Decimal("1.5")}), interrupt("Sure?")
        return {"messages": [AIMessage(str(answers))]}

    with chatting(hf, graph_of(hf, confirm)) as chat:
        assert chat.ask("go") == ["interrupt approval-requested"]
        assert chat.messages()[-1]["parts"][0]["input"] == {"price": "1.5"}
        for approved in True, False:
            chat.decide(approved)
            chat.wait()
    assert chat.last() == ["interrupt output-available", "interrupt output-denied", "(True, False)"]


def test_a_tool_that_interrupts_appears_when_it_resumes(hf, assistant):
    def confirm() -> str:
        """A tool."""
        return str([interrupt("Sure?"), interrupt("Really?")])

    assistant.responds([Call("confirm")], ["Done"])
    with chatting(hf, assistant.graph(tools=[confirm])) as chat:
        assert chat.ask("go") == ["interrupt approval-requested"]
        for _ in range(2):
            chat.decide(True)
            chat.wait()
    assert chat.last() == [*["interrupt output-available"] * 2, "confirm output-available", "Done"]
    assert assistant.prompts[-1][-1] == "result: [True, True]"


def test_an_approval_in_a_subgraph_resumes_it(hf, assistant):
    builder = StateGraph(MessagesState).add_node("agent", assistant.graph(is_subgraph=True))
    graph = builder.add_edge(START, "agent").compile(checkpointer=HoldfastSaver(hf))
    with chatting(hf, graph) as chat:
        assert chat.ask("pay") == ["interrupt approval-requested"]
        chat.decide(True)
        chat.wait()
    assert chat.last() == ["interrupt output-available", "pay output-available", "Half and pay"]
    assert assistant.count("pay") == 1


@pytest.mark.parametrize(
    "breakpoint", [{"interrupt_before": ["pay"]}, {"interrupt_after": ["say"]}]
)
def test_a_breakpoint_fails_the_task_and_is_never_passed(hf, assistant, breakpoint):
    async def pay(state):
        await assistant.reach("pay")

    with chatting(hf, graph_of(hf, say, pay, **breakpoint)) as chat:
        chat.send("go")
        assert "interrupt()" in chat.wait("failed").error.message
        chat.retry("failed")
    assert assistant.count("pay") == 0


def test_a_tool_that_finished_beside_a_stopped_one_keeps_its_update(hf, assistant):
    def add(runtime: ToolRuntime) -> Command:
        """A tool."""
        result = ToolMessage("added", tool_call_id=runtime.tool_call_id)
        return Command(update={"cart": ["tea"], "messages": [result]})

    async def model(state):
        return {"messages": [await assistant.langchain_model().ainvoke(state["messages"])]}

    def each_call(state):
        return [Send("tools", [call]) for call in state["messages"][-1].tool_calls]

    builder = StateGraph(State).add_node(model).add_node(ToolNode([add, *assistant.tools()]))
    builder.add_edge(START, "model").add_conditional_edges("model", each_call)
    graph = builder.add_edge("tools", "model").compile(checkpointer=HoldfastSaver(hf))
    assistant.responds([Call("add"), Call("look")], [Release()], ["Done"])
    assistant.hold("look")
    with chatting(hf, graph) as chat:
        chat.send("go")
        until(lambda: graph.get_state(THREAD).values.get("cart"))
        chat.shows("added")
        chat.stop()
        assert chat.ask("next") == ["Done"]
    assert graph.get_state(THREAD).values["cart"] == ["tea"]
    assert texts_in(graph) == ["go", "", "added", INTERRUPTED, "next", "Done"]


def test_a_retry_after_a_stop_runs_the_approved_tool_that_was_abandoned(hf, assistant):
    with chatting(hf, assistant.graph()) as chat:
        chat.ask("pay")
        assistant.hold("pay")
        chat.decide(True)
        assistant.has_begun("pay")
        chat.stop()
        assert chat.last() == ["pay output-error"]
        assistant.release("pay")
        chat.retry()
    assert chat.last() == ["pay output-available", "Half and pay"]


def test_a_retry_can_ask_for_the_approval_of_a_call_that_the_stop_has_closed(hf, assistant):
    @after_model
    async def linger(*_):
        await assistant.reach("linger")

    assistant.hold("linger")
    with chatting(hf, assistant.graph(linger)) as chat:
        chat.send("look pay")
        chat.shows("tool-input-available")
        chat.stop()
        assistant.release("linger")
        chat.retry()
        assert chat.last() == ["pay approval-requested"]
        assert "errorText" not in chat.messages()[-1]["parts"][-1]
        chat.decide(True)
        chat.wait()
    assert chat.last() == ["pay output-available", "look output-available", "Half and look pay"]


def test_a_failure_omits_the_last_text_until_a_retry_succeeds(hf):
    errors = [ValueError()] * 6

    def flaky(state):
        if errors:
            raise errors.pop()
        return {"messages": [AIMessage("Again")]}

    with chatting(hf, graph := graph_of(hf, say, flaky)) as chat:
        chat.send("go")
        chat.wait("failed")
        assert "Done" not in str(chat.messages())
        chat.retry("failed")
        assert "Done" not in str(chat.messages())
        chat.retry()
    assert (chat.last(), texts_in(graph)) == (["Done", "Again"], ["go", "Done", "Again"])


def test_a_refused_text_is_omitted_but_the_calls_before_it_stay(hf, assistant):
    refusals = [Fail("withheld", retry=False)] * 2

    @after_model
    def moderate(state, _):
        if refusals and not state["messages"][-1].tool_calls:
            raise refusals.pop()

    with chatting(hf, assistant.graph(moderate)) as chat:
        chat.send("look")
        chat.wait("failed")
        assert chat.last() == ["look output-available"]
        chat.retry("failed")
        assert chat.last() == ["look output-available"]
        chat.retry()
        assert chat.last() == ["look output-available", "Half and look"]
    assert chat.messages()[-1]["metadata"]["langgraph"]["omitted"] == []


@pytest.mark.parametrize("is_async", [False, True])
def test_the_tokens_of_a_tools_own_model_are_neither_shown_nor_stored(hf, assistant, is_async):
    chain = RunnableLambda(str) | FakeListChatModel(responses=["§§"])

    def assess() -> str:
        """A tool."""
        chain.invoke("?")
        return "assessed"

    async def aassess() -> str:
        await chain.ainvoke("?")
        return "assessed"

    def plan(state):
        return {"messages": [AIMessage("", tool_calls=[{"id": "c", "name": "assess", "args": {}}])]}

    tools = ToolNode([StructuredTool.from_function(assess, aassess if is_async else None)])

    async def run_tools(state):
        await tools.ainvoke(state)
        await FakeListChatModel(responses=["¶"]).ainvoke("?")  # The call is still open.
        await assistant.reach("tools")

    assistant.hold("tools")
    with chatting(hf, graph_of(hf, plan, run_tools)) as chat:
        chat.send("go")
        assert "§" not in str(chat.drafts(lambda drafts: "¶" in str(drafts)))
        chat.stop()
    assert "§" not in str(chat.messages())


def test_tokens_and_custom_data_are_only_a_preview(hf, assistant):
    async def route(state):
        await FakeListChatModel(responses=["x"]).ainvoke("?")
        await FakeListChatModel(responses=["y"]).ainvoke("?", {"tags": ["nostream"]})
        get_stream_writer()("another event")
        get_stream_writer()({"type": "data-status", "data": "routed"})
        await assistant.reach("route")

    assistant.hold("route")
    with chatting(hf, graph_of(hf, route, say)) as chat:
        chat.send("go")
        [chunks] = chat.shows("routed")
        assistant.release("route")
        chat.wait()
    assert [chunk["delta"] for chunk in chunks if "delta" in chunk] == ["x"]
    assert chunks[-1] == {"type": "data-status", "data": "routed", "transient": True}
    assert [part["type"] for part in chat.messages()[-1]["parts"]] == ["step-start", "text"]


@pytest.mark.parametrize(
    ("change", "stored"),
    [
        (lambda messages: [AIMessage("***", id=messages[-1].id)], ["***"]),
        (lambda messages: [RemoveMessage(messages[-1].id), AIMessage("No")], ["No"]),
        (lambda messages: [RemoveMessage(each.id) for each in messages], ["Done"]),
    ],
    ids=["replaced", "retracted", "trimmed"],
)
def test_the_answer_follows_a_node_that_changes_it(hf, change, stored):
    def guard(state):
        return {"messages": change(state["messages"])}

    with chatting(hf, graph_of(hf, say, guard)) as chat:
        assert chat.ask("go") == stored


def test_an_image_of_the_model_is_a_file(hf):
    def draw(state):
        image = {"type": "image", "base64": "AAAA", "mime_type": "image/png"}
        return {"messages": [AIMessage([image])]}

    with chatting(hf, graph_of(hf, draw)) as chat:
        chat.ask("go")
    file = {"type": "file", "mediaType": "image/png", "url": "data:image/png;base64,AAAA"}
    assert chat.messages()[-1]["parts"][1:] == [file]


def test_a_retry_shows_a_response_whose_calls_had_not_begun_at_the_failure(hf, assistant):
    refusals = [Fail("withheld", retry=False)]

    @after_model
    def moderate(state, _):
        if refusals and state["messages"][-1].text:
            raise refusals.pop()

    assistant.responds([Call("read")], ["I look.", Call("look")], ["Done"])
    with chatting(hf, assistant.graph(moderate)) as chat:
        chat.send("go")
        chat.wait("failed")
        assert chat.last() == ["read output-available"]
        chat.retry()
    assert chat.last() == ["read output-available", "I look.", "look output-available", "Done"]


def test_the_next_question_has_the_state_of_an_answer_that_ended_without_a_worker(hf, assistant):
    def buy(runtime: ToolRuntime) -> Command:
        """A tool."""
        result = ToolMessage("bought", tool_call_id=runtime.tool_call_id)
        return Command(update={"cart": ["book"], "messages": [result]})

    model, saver = assistant.langchain_model(), HoldfastSaver(hf)
    graph = create_agent(model, [buy], state_schema=State, checkpointer=saver)
    assistant.responds([Call("buy")], [Release(60_000)], ["Yes"])
    with chatting(hf, graph) as chat:
        chat.send("go")
        chat.cancel_when_waiting()
        chat.repair()
        chat.ask("hello?")
    assert assistant.prompts[-1] == ["user: go", "call: buy", "result: bought", "user: hello?"]
    assert graph.get_state(THREAD).values["cart"] == ["book"]
