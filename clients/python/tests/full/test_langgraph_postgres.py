"""The program of docs/langgraph-postgres.md, with a real PostgreSQL."""

import operator
import subprocess
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Annotated, TypedDict

import pytest
from langgraph.channels import DeltaChannel
from langgraph.checkpoint.postgres import PostgresSaver
from langgraph.graph import START, StateGraph
from langgraph.types import Command, Send, interrupt

from cluster import erase
from holdfast_client.langgraph import HoldfastSaver
from langgraph_lib import PACKAGE, keys_of, put, run_page, run_task, thread_of, values_of
from relay import Relay

T = thread_of("it's/1", user_id="ada")


@dataclass
class Order:
    """The copying program cannot import this class."""

    text: str


def extend(log, writes):
    return [*log, *(entry for write in writes for entry in write)]


class State(TypedDict):
    order: Order
    turns: Annotated[int, operator.add]
    log: Annotated[list, DeltaChannel(extend, snapshot_frequency=3)]


class Answers(TypedDict):
    answers: list


def graph_of(saver, calls):
    """Four nodes finish beside a subgraph that asks two questions."""
    inner = StateGraph(Answers).add_node("ask", lambda _: {"answers": [*map(interrupt, "AB")]})
    subgraph = inner.add_edge(START, "ask").compile()

    def work(n):
        calls.append(n)
        return {"log": [n]}

    builder = StateGraph(State).add_node(work)
    builder.add_node("review", lambda _: {"log": subgraph.invoke({"answers": []})["answers"]})
    builder.add_conditional_edges(START, lambda _: ["review", *(Send("work", n) for n in range(4))])
    return builder.compile(checkpointer=saver)


def begin(saver, config=T):
    graph_of(saver, []).invoke({"order": Order("tea" * 1000), "turns": 1, "log": ["go"]}, config)


def answer(saver, *answers):
    calls = []
    states = [graph_of(saver, calls).invoke(Command(resume=each), T) for each in answers]
    assert calls == []
    return states[-1]


def history_of(saver):
    return {saved.checkpoint["id"]: saved for saved in saver.list(None)}


@pytest.fixture(scope="module")
def url():
    command = [PACKAGE / "../../tests/lib/shell/postgres-on-socket"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as server:
        url = server.stdout.readline().decode().strip()
        assert url, "PostgreSQL did not start"
        yield url


@pytest.fixture
def source(url):
    with PostgresSaver.from_conn_string(url) as source:
        source.setup()
        source.conn.execute("TRUNCATE checkpoints, checkpoint_blobs, checkpoint_writes")
        yield source


@pytest.fixture
def copy(cluster, hf, url):
    def run(endpoint=cluster.endpoints[0]):
        status, lines = run_page("langgraph-postgres", endpoint, hf.namespace, DATABASE_URL=url)
        return status, [line.split()[0] for line in lines]

    return run


def test_a_copy_has_the_history_and_continues_at_its_interrupt(source, hf, copy):
    target = HoldfastSaver(hf)
    for _ in range(2):
        begin(source)
        answer(source, "a", "b")
    graph = graph_of(source, [])
    earlier = next(each for each in graph.get_state_history(T) if each.metadata["step"] == 1)
    begin(source, thread_of(**earlier.config["configurable"], user_id="ada"))  # A fork.
    begin(source, thread_of("other"))
    assert copy() == (0, ["copied", "copied"])
    answer(source, "c")  # This adds writes, but no checkpoint.
    assert copy() == (0, ["copied", "unchanged"])

    assert history_of(target) == history_of(source)
    assert list(graph_of(target, []).get_state_history(T)) == list(graph.get_state_history(T))
    assert answer(target, "d") == answer(source, "d")
    continued = history_of(target)
    assert copy() == (1, ["conflict", "unchanged"])
    assert history_of(target) == continued
    begin(target)
    assert answer(target, "e", "f")["turns"] == 3

    erase(hf, "ada")
    assert {key.split("/")[2] for key in keys_of(hf, "lg-py/")} == {"other"}


def test_it_can_be_interrupted_and_repeated(cluster, source, hf, copy):
    target = HoldfastSaver(hf)
    begin(source)
    with Relay(cluster.endpoints[0]) as relay:
        for allowed in (3, 7):
            relay.refuses = lambda _, allowed=allowed: len(set(relay.requests)) > allowed
            assert copy(relay.endpoint) == (1, [])
            relay.take_requests()
    assert 0 < len(history_of(target)) < len(history_of(source))
    with ThreadPoolExecutor() as pool:
        assert [status for status, _ in pool.map(copy, cluster.endpoints * 2)] == [0, 0]
    assert history_of(target) == history_of(source)

    def resume(task):
        state = graph_of(target, []).invoke(*target.prepare(task, Command(resume="a"), T))
        return [each.value for each in state["__interrupt__"]]

    assert run_task(hf, resume).result == ["B"]
    continued = history_of(target)
    assert copy() == (0, ["unchanged"])
    assert history_of(target) == continued


def test_the_sends_of_an_old_checkpoint_are_converted(source, hf, copy):
    config = thread_of("old", checkpoint_ns="")
    parent = put(source, config, {"n": 1})
    source.put_writes(parent, [("__pregel_tasks", Send("work", 1))], "task")
    put(source, parent, {"n": 1})
    source.conn.execute("UPDATE checkpoints SET checkpoint = jsonb_set(checkpoint, '{v}', '3')")
    assert copy() == (0, ["copied"])
    assert values_of(HoldfastSaver(hf), config) == {"n": 1, "__pregel_tasks": [Send("work", 1)]}
