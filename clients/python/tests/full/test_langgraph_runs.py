"""Runs from `prepare` at breakpoints, in closing workers and in cancelled tasks.

These rely on details of LangGraph, so test_oldest_versions.py runs them too.
"""

import asyncio
import copy
import threading
from contextlib import suppress

import pytest
from langchain_core.callbacks import BaseCallbackHandler
from langgraph.config import get_store
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.store.memory import InMemoryStore
from langgraph.types import Command, interrupt

from cluster import until
from holdfast_client.langgraph import HoldfastSaver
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
