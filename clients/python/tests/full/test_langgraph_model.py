"""Random conversations through `prepare`, compared with a model of what the user has said.

A seed selects a graph, a fault and the point of the conversation at which it happens, so that
consecutive seeds try every combination. More faults and repeated answers are added at random.
"""

import asyncio
import itertools
import os
import random
import threading

import pytest
from langchain_core.messages import HumanMessage, RemoveMessage
from langgraph.checkpoint.memory import InMemorySaver
from langgraph.func import entrypoint
from langgraph.func import task as graph_task
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import Command, interrupt

from cluster import Cluster, rounds, until
from holdfast_client import Fail, Release
from holdfast_client.langgraph import HoldfastSaver
from langgraph_lib import chat_graph, thread_of

# The questions of each node.
NODES = [[], ["read?"], [], ["send?", "delete?"], ["pay?"]]
QUESTIONS = [question for node in NODES for question in node]
FAULTS = {
    "failure": OSError,
    "release": Release,
    "crash": OSError,  # The attempt stores nothing more.
    "new message": lambda: Release(3_600_000),
    "sent again": lambda: Fail(retry=False),
    "late retry": lambda: Fail(retry=False),
}
POINTS = 36  # A conversation without faults passes fewer.


def sequence(saver, *nodes):
    steps = [(f"step{i}", node) for i, node in enumerate(nodes)]
    return StateGraph(MessagesState).add_sequence(steps).add_edge(START, "step0").compile(saver)


def nested(saver, *nodes):
    inner = sequence(None, chat_graph(None, *nodes[:2]), chat_graph(None, *nodes[2:4]))
    return sequence(saver, inner, chat_graph(None, nodes[4]))


def parallel(saver, *nodes):
    builder = StateGraph(MessagesState).add_node("work", chat_graph(None, *nodes))
    builder.add_node("wait", lambda _: {"messages": interrupt("waiting")})
    return builder.add_edge(START, "work").add_edge(START, "wait").compile(saver)


def functional(saver, *nodes):
    @entrypoint(checkpointer=saver)
    def graph(state):
        results = [graph_task(node)(state).result() for node in nodes[:-1]]
        return {"messages": [*state["messages"], *results, nodes[-1](state)]}

    return graph


PLANS = list(itertools.product(range(POINTS), FAULTS, [chat_graph, nested, parallel, functional]))


def texts(state):
    return [getattr(one, "content", one) for one in (state or {}).get("messages", [])]


class CrashingSaver(HoldfastSaver):
    def put(self, *arguments):
        self.before_write()
        return super().put(*arguments)

    def put_writes(self, config, writes, task_id, task_path=""):
        self.before_write()
        super().put_writes(config, writes, task_id, task_path)


class Conversation:
    def __init__(self, hf, seed):
        self.hf, self.id, self.random = hf, f"seed-{seed}", random.Random(seed)
        self.fault_at, self.fault, self.shape = PLANS[seed % len(PLANS)]
        self.durability = self.random.choice(["async", "sync", "exit"])
        self.is_async = self.random.random() < 0.3
        self.saver = CrashingSaver(hf)
        self.saver.before_write = self.before_write
        self.graph = self.shape(self.saver, *map(self.node, NODES))
        self.config = thread_of(self.id)
        self.points, self.has_crashed, self.has_fault = 0, False, False
        self.turn, self.received = 0, set()

    def node(self, questions):
        def run(_):
            answers = []
            self.point()
            for question in questions:
                answers.append(interrupt(question))
                self.received.add((f"{self.turn} {question}", answers[-1]))
                self.point()
            return ", ".join(answers)

        return run

    def point(self):
        self.points += 1
        if self.points == self.fault_at + 1:
            fault, self.has_fault = self.fault, True
        elif self.has_fault and self.random.random() < 0.05:
            fault = self.random.choice(["failure", "release", "crash"])
        else:
            return
        self.has_crashed |= fault == "crash"
        raise FAULTS[fault]()

    def before_write(self):
        self.has_crashed |= self.fault == "crash" and self.has_fault and self.random.random() < 0.02
        if self.has_crashed:
            raise OSError("the worker has crashed")

    def handle(self, task):
        self.has_crashed = False
        self.point()
        given = Command(**task.payload) if "resume" in task.payload else task.payload
        run = self.saver.prepare(task, given, self.config)
        if self.is_async:
            state = asyncio.run(self.graph.ainvoke(*run, durability=self.durability))
        else:
            state = self.graph.invoke(*run, durability=self.durability)
        self.point()
        asked = {one.value: one.id for one in (state or {}).get("__interrupt__", [])}
        return {"texts": texts(state), "asked": asked}

    def send(self, payload, copies=1, when_busy="queue"):
        ids = [os.urandom(8).hex() for _ in range(copies)]
        fields = {"lane": self.id, "backoff_ms": 1, "max_backoff_ms": 1, "max_attempts": 50}
        with self.hf.transaction() as tx:
            for id in ids:
                tx.tasks.create("agent", id=id, payload=payload, when_busy=when_busy, **fields)
        return [self.settle(id) for id in ids][-1]

    def settle(self, id):
        def settled():
            row = self.hf.tasks.get(id)
            is_delayed = (row.run_at - row.created_at).total_seconds() > 3000
            return (row.ended_at or is_delayed) and row

        return until(settled)

    def retry(self, row):
        self.hf.tasks.retry(row.id)
        return self.settle(row.id)

    def open_questions(self):
        return {one.value for one in self.graph.get_state(self.config).interrupts} - {"waiting"}

    def answer(self, row, question):
        resume = f"{self.turn} {question}"
        if self.shape is parallel or self.random.random() < 0.3:
            resume = {row.result["asked"][question]: resume}
        is_double_click = self.has_fault and self.random.random() < 0.3
        row = self.send({"resume": resume}, 2 if is_double_click else 1)
        if self.is_sent_again(row) and self.open_questions() == {question}:
            return self.send({"resume": resume})
        return row

    def is_sent_again(self, row):
        return row.status == "failed" and self.fault == "sent again"

    def run(self, abandoned=None):
        self.turn += 1
        message = f"message {self.turn}"
        row = self.send({"messages": [message]}, when_busy="interrupt")
        # A message of which nothing was stored is a new one when it is retried.
        if abandoned and abandoned.status == "failed" and self.fault_at > 0:
            self.retry(abandoned)
            assert self.open_questions() == {QUESTIONS[0]}
        for question in [*QUESTIONS, None]:
            row = self.retry(row) if self.is_sent_again(row) else row
            if row.status != "succeeded":
                assert self.fault in ("new message", "late retry") and not abandoned, row.error
                return self.run(row)
            assert row.result["asked"].keys() - {"waiting"} == {question} - {None}
            row = self.answer(row, question) if question else row

        assert all(question == answer for question, answer in self.received), self.received
        said = row.result["texts"]
        answers = [", ".join(f"{self.turn} {question}" for question in node) for node in NODES]
        assert said[said.index(message) :] == [message, *answers]
        assert said.count("message 1") <= 1
        assert self.fault_at < POINTS - 1 or not self.has_fault, "POINTS is too low"
        return None


@pytest.fixture(scope="module")
def start():
    conversations = {}
    with Cluster(size=1) as cluster:
        hf = cluster.client()
        worker = hf.worker("agent", lambda task: conversations[task.lane].handle(task))
        serving = threading.Thread(target=worker.run)
        serving.start()
        yield lambda seed: conversations.setdefault(f"seed-{seed}", Conversation(hf, seed))
        worker.close()
        serving.join()


def seeds():
    if chosen := os.environ.get("HOLDFAST_TEST_SEED"):
        return [int(chosen)]
    return [i * 29 for i in range(rounds(24, 1000))]  # 29 is coprime to the number of plans.


@pytest.mark.parametrize("seed", seeds())
def test_each_message_and_answer_takes_effect_once(start, seed):
    start(seed).run()


def random_edit(chance, messages, name):
    """Returns an update that adds messages, and may trim the list or change some of it."""

    def message(id):
        size = chance.choice([5, 300, 3000])
        return HumanMessage(chance.choice(["x" * size, chance.randbytes(size).hex()]), id=id)

    ids = [each.id for each in messages]
    some = chance.sample(ids, min(len(ids), chance.randrange(3)))
    edits = [
        [],
        [message(id) for id in some],
        [RemoveMessage(id) for id in some],
        [RemoveMessage(id) for id in ids[chance.randrange(2) : -chance.randrange(8, 20)]],
    ]
    return [*chance.choice(edits), *(message(f"{name}.{i}") for i in range(chance.randrange(4)))]


def test_a_trimmed_thread_reads_as_with_the_memory_saver_after_edits_forks_and_restarts(hf):
    def graph_of(saver):
        return sequence(saver, lambda _: {})

    def messages_at(graph, config):
        return graph.get_state(config).values.get("messages", [])

    chance = random.Random(int(os.environ.get("HOLDFAST_TEST_SEED", "1")))
    model, workers = graph_of(InMemorySaver()), [graph_of(HoldfastSaver(hf)) for _ in range(2)]
    history = [(thread_of("t"), thread_of("t"))]
    for step in range(rounds(60, 1000)):
        if chance.random() < 0.1:
            workers[step % 2] = graph_of(HoldfastSaver(hf))
        is_fork = step > 0 and chance.random() < 0.1
        ours, theirs = chance.choice(history[1:]) if is_fork else history[-1]
        update = {"messages": random_edit(chance, messages_at(model, theirs), step)}
        ours = chance.choice(workers).update_state(ours, update, "step0")
        history.append((ours, model.update_state(theirs, update, "step0")))

    wanted = [messages_at(model, theirs) for _, theirs in history[1:]]
    reader = graph_of(HoldfastSaver(hf))
    assert [messages_at(reader, ours) for ours, _ in history[1:]] == wanted
    listed = reader.get_state_history(thread_of("t"))
    assert [each.values["messages"] for each in listed] == wanted[::-1]
    assert any("spans" in row.value for row in hf.items.list(prefix="lg-py/t/t/v/", values=True))
