"""Runs from `prepare` at breakpoints, in closing workers and in cancelled tasks.

These rely on details of LangGraph, so test_oldest_versions.py runs them too.
"""

import asyncio
import copy
import threading
from contextlib import suppress

import pytest
from langchain_core.callbacks import BaseCallbackHandler
from langchain_core.language_models import FakeListChatModel
from langchain_core.tools import tool
from langgraph import func
from langgraph.config import get_store
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.store.memory import InMemoryStore
from langgraph.types import Command, RetryPolicy, interrupt

from cluster import until
from holdfast_client.langgraph import HoldfastSaver, _nodes
from langgraph_lib import run_task, thread_of

QUESTION = {"messages": ["Pay."]}
BREAKPOINTS = [("interrupt_before", "pay"), ("interrupt_after", "plan")]


def nothing():
    pass


class Graphs:
    def __init__(self, hf, is_async):
        self.hf, self.saver, self.is_async, self.starts = hf, HoldfastSaver(hf), is_async, []

    def node(self, name, work):
        def node(state):
            self.starts.append(name)
            work()
            return {"messages": [name]}

        return name, work if hasattr(work, "invoke") else node

    def build(self, nodes, **options):
        """The nodes run in sequence. Each is a graph, or a function whose starts are recorded."""
        builder = StateGraph(MessagesState).add_sequence([self.node(*n) for n in nodes.items()])
        builder.add_edge(START, next(iter(nodes)))
        return builder.compile(**{"checkpointer": self.saver} | options)

    def handler(self, graph, *inputs, fails_once=False, config=None, **options):
        """Invokes the graph with each input, and with a deep copy of its config."""
        config = thread_of("chat") | (config or {})

        def handle(task):
            for each in inputs:
                graph.invoke(*copy.deepcopy(self.saver.prepare(task, each, config)), **options)
            assert task.attempt > 1 or not fails_once

        async def ahandle(task):
            for each in inputs:
                prepared = await self.saver.aprepare(task, each, config)
                await graph.ainvoke(*copy.deepcopy(prepared), **options)
            assert task.attempt > 1 or not fails_once

        return ahandle if self.is_async else handle

    def run(self, *values, **options):
        return run_task(self.hf, self.handler(*values, **options))

    def close_during_first_node(self, graph_of, wrap):
        """`graph_of(close)` makes the graph, and `wrap(task, handle)` calls its handler."""
        tasks = []

        def close():
            worker.close()
            until(tasks[0]._run.is_leaving)

        handle = self.handler(graph := graph_of(close), QUESTION)

        def handler(task):
            tasks.append(task)
            wrap(task, lambda: asyncio.run(handle(task)) if self.is_async else handle(task))

        self.hf.tasks.create("agent", id="t", max_attempts=1)
        (worker := self.hf.worker("agent", handler, grace_ms=5000)).run()
        return graph, self.hf.tasks.get("t")


@pytest.fixture(params=["sync", "async"])
def graphs(request, hf):
    return Graphs(hf, request.param == "async")


@pytest.mark.parametrize("mode", ["sync", "async", "exit", "command"])
@pytest.mark.parametrize(("breakpoint", "node"), BREAKPOINTS)
def test_only_an_approval_passes_a_breakpoint(graphs, breakpoint, node, mode):
    def pay():
        assert graphs.starts[-2] == "pay", "the first payment fails"

    is_command = mode == "command"
    nodes = {"plan": lambda: is_command and interrupt("Which bill?"), "pay": pay}
    graph, given = graphs.build(nodes, **{breakpoint: [node]}), QUESTION
    options = {} if is_command else {"durability": mode}
    if is_command:
        graphs.run(graph, QUESTION)
        given = Command(resume="This one.", update={"messages": ["Chosen."]})

    asking = graphs.run(graph, given, fails_once=True, **options)
    if breakpoint == "interrupt_after":
        assert (asking.status, asking.attempt) == ("failed", 1)
        assert "interrupt(), or interrupt_before" in asking.error.message
        graphs.hf.tasks.retry(asking.id)
        retried = run_task(graphs.hf, graphs.handler(graph, given, **options), id=asking.id)
        assert "would pass the breakpoint" in retried.error.message
    else:
        assert (asking.status, asking.attempt) == ("succeeded", 2)
    assert "pay" not in graphs.starts

    approval = graphs.run(graph, None, **options)
    assert (approval.status, graphs.starts[-2:]) == ("succeeded", ["pay", "pay"])


@pytest.mark.parametrize(("breakpoint", "node"), BREAKPOINTS)
def test_outside_a_task_a_breakpoint_stops_the_graph_until_its_approval(hf, breakpoint, node):
    graphs = Graphs(hf, is_async=False)
    graph = graphs.build({"plan": nothing, "pay": nothing}, **{breakpoint: [node]})
    for given, starts in (QUESTION, ["plan"]), (None, ["plan", "pay"]):
        graph.invoke(given, thread_of("chat"))
        assert graphs.starts == starts


def test_a_handler_may_approve_interrupt_before_by_itself(graphs):
    graph = graphs.build({"plan": nothing, "pay": nothing}, interrupt_before=["pay"])
    graphs.run(graph, QUESTION, None)
    assert graphs.starts == ["plan", "pay"]


@pytest.mark.parametrize(
    "options", [{"interrupt_before": ["plan", "pay"]}, {"interrupt_after": ["look", "plan"]}]
)
def test_each_breakpoint_of_a_subgraph_fails_its_task(graphs, options):
    nodes = dict.fromkeys(["look", "plan", "pay"], nothing)
    graph = graphs.build({"inner": graphs.build(nodes, checkpointer=None, **options)})
    for given in QUESTION, None:
        task = graphs.run(graph, given)
        assert ("one in a subgraph" in task.error.message, task.attempt) == (True, 1)
    assert graphs.starts == ["look", "plan"]


def test_a_retry_continues_a_subgraph_and_keeps_the_other_callbacks(graphs):
    called = set()

    class Own(BaseCallbackHandler):
        def on_chain_start(self, *_, **__):
            called.add(id(self))

        def __deepcopy__(self, memo):
            return self

    def model():
        assert graphs.starts[-2] == "model", "the first call fails"

    inner = graphs.build({"pay": nothing, "model": model}, checkpointer=None)
    graph = graphs.build({"plan": nothing, "inner": inner}).with_config(callbacks=[Own()])
    graphs.run(graph, QUESTION, config={"callbacks": [Own()]})
    assert (graphs.starts, len(called)) == (["plan", "pay", "model", "model"], 2)


@pytest.mark.parametrize("checkpointer", [None, False])
def test_a_closing_worker_stops_the_graph_but_not_one_in_a_node(graphs, checkpointer):
    inner = graphs.build({"a": nothing, "b": nothing}, checkpointer=checkpointer)

    def graph_of(close):
        def first():
            close()
            inner.invoke(QUESTION)
            assert get_store() is not None

        return graphs.build({"first": first, "second": nothing}, store=InMemoryStore())

    def apologize(task, handle):
        with suppress(Exception):
            handle()
        task.effects.items.put("apology", True)

    graph, task = graphs.close_during_first_node(graph_of, apologize)
    assert (task.status, graphs.starts) == ("queued", ["first", "a", "b"])
    assert graphs.hf.items.get("apology") is None
    task = run_task(graphs.hf, graphs.handler(graph, QUESTION), id="t")
    assert (task.status, graphs.starts) == ("succeeded", ["first", "a", "b", "second"])


def test_a_closing_worker_finishes_the_nodes_of_a_step_that_has_begun(graphs):
    def graph_of(close):
        builder, once = StateGraph(MessagesState), threading.Lock()
        for name in "abc":
            builder.add_node(*graphs.node(name, lambda: once.acquire(False) and close()))
        builder.add_edge(START, "a").add_edge(START, "b").add_edge(["a", "b"], "c")
        return builder.compile(checkpointer=graphs.saver).with_config(max_concurrency=1)

    _, task = graphs.close_during_first_node(graph_of, lambda _, handle: handle())
    assert (task.status, sorted(graphs.starts)) == ("queued", ["a", "b"])


def test_a_closing_worker_stops_no_graph_inside_a_step(graphs):
    _, task = graphs.close_during_first_node(
        lambda close: graphs.build({"first": close, "second": nothing}),
        lambda task, handle: task.step("graph", lambda _: handle()),
    )
    assert (task.status, graphs.starts) == ("succeeded", ["first", "second"])


def test_a_node_whose_result_is_being_stored_at_a_stop_is_not_repeated_by_a_manual_retry(hf):
    graphs = Graphs(hf, is_async=True)

    class Stopping(HoldfastSaver):
        async def aput_writes(self, *values, **named):
            if graphs.starts == ["pay"]:
                await hf.as_async().tasks.cancel("t")
                await hf.as_async().tasks.wait("t", wait_ms=500)  # The handler is cancelled.
            await super().aput_writes(*values, **named)

    graphs.saver = Stopping(hf)
    handler = graphs.handler(graphs.build({"pay": nothing, "model": nothing}), QUESTION)
    assert run_task(hf, handler, id="t").status == "cancelled"
    hf.tasks.retry("t")
    assert (run_task(hf, handler, id="t").status, graphs.starts.count("pay")) == ("succeeded", 1)


NODES_CHANGED = "Nodes no longer recognizes LangGraph's nodes by `langgraph_checkpoint_ns`"


@pytest.mark.parametrize("form", ["nodes", "subgraph", "tasks"])
def test_a_node_that_fails_lets_its_sibling_finish(graphs, form):
    def pay():
        until(lambda: "look" in graphs.starts)
        graphs.hf.tasks.wait("t", wait_ms=200)  # Time for LangGraph to cancel this node.

    def look():
        until(lambda: "pay" in graphs.starts)
        assert graphs.starts.count("look") == 2, "the first lookup fails"

    nodes = dict([graphs.node("pay", pay), graphs.node("look", look)])
    builder = StateGraph(MessagesState)
    for name, node in nodes.items():
        builder.add_node(name, node).add_edge(START, name)
    graph = builder.compile(checkpointer=graphs.saver)
    if form == "subgraph":
        graph = graphs.build({"inner": builder.compile()})
    elif form == "tasks":

        def call(state):
            futures = [func.task(node, name=name)(state) for name, node in nodes.items()]
            return [each.result() for each in futures]

        async def acall(state):
            tasks = (func.task(node, name=name)(state) for name, node in nodes.items())
            return await asyncio.gather(*tasks)

        graph = func.entrypoint(graphs.saver)(acall if graphs.is_async else call)
    handler = graphs.handler(graph, QUESTION)
    assert run_task(graphs.hf, handler, id="t").status == "succeeded"
    assert sorted(graphs.starts) == ["look", "look", "pay"], NODES_CHANGED


def test_a_sibling_can_wait_for_the_retry_of_a_node_that_has_failed(hf, monkeypatch):
    monkeypatch.setattr(_nodes, "SIBLINGS_S", 0.1)
    graphs, is_ready = Graphs(hf, is_async=True), threading.Event()

    def produce():
        until(lambda: "consume" in graphs.starts)
        assert graphs.starts.count("produce") == 2, "the first try fails"
        is_ready.set()

    retry = RetryPolicy(initial_interval=0, jitter=False, retry_on=AssertionError)
    builder = StateGraph(MessagesState).add_node(
        *graphs.node("produce", produce), retry_policy=retry
    )
    builder.add_node(*graphs.node("consume", lambda: until(is_ready.is_set)))
    builder.add_edge(START, "produce").add_edge(START, "consume")
    task = graphs.run(builder.compile(checkpointer=graphs.saver), QUESTION)
    assert (task.status, task.attempt) == ("succeeded", 1)


class Stopped:
    """Runs a graph of async nodes in a task, which the graph's own code cancels once."""

    def __init__(self, hf):
        self.hf, self.graphs, self.events, self._tasks = hf, Graphs(hf, is_async=True), [], []
        self.model = FakeListChatModel(responses=["Done."])

    async def stop(self):
        if len(self._tasks) == 1:
            await self.hf.as_async().tasks.cancel("t")
            await asyncio.to_thread(until, lambda: self._tasks[0].stop_reason)

    async def hang(self):
        if len(self._tasks) == 1:
            await asyncio.Event().wait()

    def tool(self, name, *work):
        async def run():
            self.events.append(name)
            for each in work:
                await each()

        return lambda: tool(name, description="A tool.")(run).ainvoke({})

    def run(self, *nodes, is_parallel=False):
        """Each node is a list of async functions. Returns the events before and after a retry."""
        builder = StateGraph(MessagesState)
        for i, work in enumerate(nodes):

            async def node(_, work=work):
                for each in work:
                    await each()
                return {"messages": ["done"]}

            builder.add_node(f"n{i}", node).add_edge(
                f"n{i - 1}" if i and not is_parallel else START, f"n{i}"
            )
        handle = self.graphs.handler(builder.compile(checkpointer=self.graphs.saver), QUESTION)

        async def handler(task):
            self._tasks.append(task)
            await handle(task)
            await self.hang()  # The stop must also reach a handler whose graph has ended.

        assert run_task(self.hf, handler, id="t").status == "cancelled"
        before, self.events = self.events, []
        self.hf.tasks.retry("t")
        assert run_task(self.hf, handler, id="t").status == "succeeded"
        return before, self.events

    async def think(self):
        await self.model.ainvoke("?")
        self.events.append("model")


@pytest.fixture
def stopped(hf, monkeypatch):
    monkeypatch.setattr(_nodes, "STOPPED_TOOLS_S", 3600)  # A stop that waits for it fails the test.
    return Stopped(hf)


def test_a_stop_lets_a_tool_finish_and_begins_no_other_work(stopped):
    pay = stopped.tool("pay", stopped.stop, stopped.think)
    assert stopped.run([pay], [stopped.tool("ship")]) == (["pay", "model"], ["ship"]), NODES_CHANGED


def test_a_stop_reaches_the_handler_after_the_last_tool(stopped):
    assert stopped.run([stopped.tool("pay", stopped.stop)]) == (["pay"], [])


def test_a_stop_waits_for_a_tool_but_not_for_the_node_beside_it(stopped):
    pay = stopped.tool("pay", stopped.stop)
    assert stopped.run([pay], [stopped.hang], is_parallel=True) == (["pay"], [])


@pytest.mark.parametrize("later", ["ship", "model"])
def test_after_a_stop_a_node_begins_no_further_tool_or_model_call(stopped, later):
    work = stopped.think if later == "model" else stopped.tool(later)
    assert stopped.run([stopped.tool("pay", stopped.stop), work]) == (["pay"], ["pay", later])


def test_a_stop_does_not_wait_for_a_node_that_has_gone_on_to_its_model(stopped):
    work = [stopped.tool("look"), stopped.think, stopped.stop, stopped.hang]
    assert stopped.run(work) == (["look", "model"], ["look", "model"])


def test_a_stop_abandons_a_tool_after_its_limit(stopped, monkeypatch):
    monkeypatch.setattr(_nodes, "STOPPED_TOOLS_S", 0.1)
    assert stopped.run([stopped.tool("pay", stopped.stop, stopped.hang)]) == (["pay"], ["pay"])


def test_a_stop_ends_the_graph_of_a_sync_handler_before_its_next_step(hf):
    graphs, tasks = Graphs(hf, is_async=False), []

    def pay():
        hf.tasks.cancel("t")
        until(lambda: tasks[0].stop_reason)

    handle = graphs.handler(graphs.build({"pay": pay, "ship": nothing}), QUESTION)
    task = run_task(hf, lambda task: (tasks.append(task), handle(task))[1], id="t")
    assert (task.status, graphs.starts) == ("cancelled", ["pay"])
    hf.tasks.retry("t")
    assert (run_task(hf, handle, id="t").status, graphs.starts) == ("succeeded", ["pay", "ship"])
