"""The checkpointer with real graphs, and what it stores for them."""

import asyncio
import copy
import hashlib
import itertools
import operator
import os
import threading
from base64 import b64encode
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from typing import Annotated, TypedDict

import pytest
from langchain_core.messages import AIMessage, AIMessageChunk, RemoveMessage
from langgraph.channels import DeltaChannel
from langgraph.checkpoint.base import BaseCheckpointSaver, empty_checkpoint
from langgraph.checkpoint.conformance import checkpointer_test, validate
from langgraph.checkpoint.serde.encrypted import EncryptedSerializer
from langgraph.config import get_config
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import Command, Send, interrupt

from cluster import rounds, until
from holdfast_client import Fenced, Holdfast, HoldfastError, InvalidArgument, safe_id
from holdfast_client.langgraph import HoldfastSaver, _cache
from langgraph_lib import (
    MIB,
    ODD_NAMES,
    chat_graph,
    checkpoint_of,
    empty_client,
    erase,
    keys_of,
    loop_graph,
    put,
    run_task,
    texts,
    thread_of,
    values_of,
)
from relay import Relay, bytes_of
from steps_lib import DAY_MS, as_kind, ended, suspended, working

# Strings that are not ids of the API, or that resemble each other once they are escaped.
HELLO = {"messages": ["hello"]}
T = thread_of("t")

CLUSTER = {"size": 3}
VARIANT = "invoke"


@pytest.fixture
def saver(hf):
    return HoldfastSaver(hf)


@pytest.fixture
def relay(cluster, hf):
    with Relay(cluster.endpoints[0]) as relay:
        relay.hf = Holdfast(endpoints=[relay.endpoint], namespace=hf.namespace)
        yield relay


@pytest.fixture(params=["invoke", "ainvoke"])
def invoke(request):
    if request.param == "invoke":
        return lambda graph, *arguments, **options: graph.invoke(*arguments, **options)
    return lambda graph, *arguments, **options: asyncio.run(graph.ainvoke(*arguments, **options))


@pytest.mark.parametrize("is_async", [False, True])
def test_either_client_serves_both_kinds_of_runs(hf, is_async):
    saver = HoldfastSaver(hf.as_async() if is_async else hf)
    graph = chat_graph(saver, lambda state: str(len(state["messages"])))
    graph.invoke(HELLO, T)
    assert texts(asyncio.run(graph.ainvoke(HELLO, T))) == ["hello", "1", "hello", "3"]
    assert len(list(graph.get_state_history(T))) == 6


def test_another_saver_resumes_at_an_interrupt_in_a_subgraph(hf, invoke):
    child = chat_graph(None, lambda _: f"you said {interrupt('may I?')}")
    builder = StateGraph(MessagesState).add_node("child", child).add_edge(START, "child")
    invoke(builder.compile(HoldfastSaver(hf)), HELLO, T)
    [task] = builder.compile(HoldfastSaver(hf)).get_state(T, subgraphs=True).tasks
    assert (task.interrupts[0].value, texts(task.state.values)) == ("may I?", ["hello"])
    state = invoke(builder.compile(HoldfastSaver(hf)), Command(resume="yes"), T)
    assert texts(state) == ["hello", "you said yes"]


def test_the_branches_of_a_fork_keep_their_own_values(hf, invoke):
    def graph():
        return chat_graph(HoldfastSaver(hf), lambda state: f"re {texts(state)[-1]}".ljust(2000))

    def turn(text, config):
        invoke(graph(), {"messages": [text]}, config)
        return graph().get_state(T).config

    def shown(config):
        return [text.strip() for text in texts(graph().get_state(config).values)]

    trunk = turn("1", T)
    left, right = turn("left", trunk), turn("right", trunk)
    longer = turn("2", left)
    assert shown(trunk) == ["1", "re 1"]
    assert shown(right) == ["1", "re 1", "right", "re right"]
    assert shown(longer) == ["1", "re 1", "left", "re left", "2", "re 2"]


@pytest.mark.parametrize("durability", ["async", "sync", "exit"])
@pytest.mark.parametrize("is_async", [False, True])
def test_a_task_that_is_tried_again_continues_its_run(hf, saver, durability, is_async):
    calls = []

    def node(name):
        calls.append(name)
        assert calls != ["first", "second"], "the model fails"
        return name

    graph = chat_graph(saver, lambda _: node("first"), lambda _: node("second"))
    config = thread_of("t", user_id="ada")

    def result_of(task, state):
        assert task.attempt != 2, "the handler fails after the run"
        return texts(state)

    def handle(task):
        run = saver.prepare(task, {"messages": [task.payload]}, config)
        return result_of(task, graph.invoke(*run, durability=durability))

    async def ahandle(task):
        run = await saver.aprepare(task, {"messages": [task.payload]}, config)
        return result_of(task, await graph.ainvoke(*run, durability=durability))

    handler = ahandle if is_async else handle
    ended = run_task(hf, handler, id="turn", payload="hi", user_id="task-owner")
    assert (ended.result, ended.attempt) == (["hi", "first", "second"], 3)
    assert calls == ["first", "second", "second"]
    assert graph.get_state(T).metadata["holdfast_task_id"] == "turn"

    # A new task with the id of the old one is another turn.
    erase(hf, "task-owner")
    assert run_task(hf, handler, id="turn", payload="again").result[3] == "again"


@pytest.mark.parametrize("fails_with_answer", [False, True])
@pytest.mark.parametrize("is_nested", [False, True])
def test_a_task_that_is_tried_again_applies_its_command_once(
    hf, saver, fails_with_answer, is_nested
):
    calls = itertools.count(1)

    def ask(_):
        fails = next(calls) == 2
        assert not fails or fails_with_answer, "the node fails before it gets the answer"
        first = interrupt("read?")
        assert not fails, "the node fails after it got the answer"
        return f"{first}, {interrupt('delete?')}"

    class State(MessagesState):
        notes: Annotated[list, operator.add]

    node = chat_graph(None, ask) if is_nested else lambda state: {"messages": [ask(state)]}
    graph = StateGraph(State).add_node("ask", node).add_edge(START, "ask").compile(saver)
    graph.invoke(HELLO, T)

    def answer(task):
        command = Command(resume=task.payload, update={"notes": [task.payload]})
        state = graph.invoke(*saver.prepare(task, command, T))
        assert task.attempt == 3, "the handler fails after the run"
        return [state["notes"], texts(state), [one.value for one in state.get("__interrupt__", [])]]

    assert run_task(hf, answer, payload="yes").result == [["yes"], ["hello"], ["delete?"]]
    assert run_task(hf, answer, payload="no").result == [["yes", "no"], ["hello", "yes, no"], []]


def test_a_task_that_is_tried_again_keeps_its_answer_while_another_node_waits(hf, saver):
    received = []

    def ask(_):
        received.append(interrupt("read?"))
        if len(received) == 1:
            until(lambda: len(asked) == 2)
            raise OSError("the node fails after it got the answer")
        return {"messages": [interrupt("delete?")]}

    def other(_):
        try:
            return {"messages": [interrupt("send?")]}
        finally:
            asked.append("send?")

    asked = []
    builder = StateGraph(MessagesState).add_node("other", other).add_node("ask", ask)
    graph = builder.add_edge(START, "other").add_edge(START, "ask").compile(saver)
    (id,) = (one.id for one in graph.invoke(HELLO, T)["__interrupt__"] if one.value == "read?")

    def answer(task):
        state = graph.invoke(*saver.prepare(task, Command(resume={id: "yes"}), T))
        assert task.attempt == 3, "the handler fails after the run"
        return sorted(one.value for one in state["__interrupt__"])

    assert run_task(hf, answer).result == ["delete?", "send?"]
    assert received == ["yes"] * 3


def test_a_run_cannot_write_after_its_task_was_taken_away(hf, saver, invoke):
    errors = []

    def handler(task):
        def late(_):
            hf.request("POST", f"tasks/{task.id}/complete", body={"epoch": task.epoch})
            return "late"

        try:
            invoke(chat_graph(saver, late), *saver.prepare(task, HELLO, T), durability="sync")
        except Fenced as error:
            errors.append(error)

    run_task(hf, handler, user_id="ada")
    until(lambda: errors)
    saved = saver.get_tuple(T)
    assert (texts(saved.checkpoint["channel_values"]), saved.pending_writes) == (["hello"], [])
    assert [thread.user_id for thread in saver.threads()] == ["ada"]


def streamed(_=None):
    return AIMessageChunk("a" * 500) + AIMessageChunk("b" * 500)


def test_step_290_sends_at_most_10_percent_more_than_step_10_in_2_requests(hf, relay, invoke):
    steps = []

    def step(_):
        # LangGraph waits for the checkpoint of a step, but not for its writes.
        until(lambda: not steps or len(set(relay.requests)) >= 2)
        steps.append(relay.take_requests())
        return {"messages": [streamed()]}

    graph = loop_graph(HoldfastSaver(relay.hf), MessagesState, step, lambda _: len(steps) > 290)
    invoke(graph, HELLO, T, durability="sync")
    print(f"step 10: {bytes_of(steps[10])} bytes, step 290: {bytes_of(steps[290])} bytes")
    assert (len(steps[10]), len(steps[290])) == (2, 2)
    assert bytes_of(steps[290]) <= 1.1 * bytes_of(steps[10])
    assert len(values_of(HoldfastSaver(hf), T)["messages"]) == 292


def test_turn_30_sends_at_most_10_percent_more_than_turn_3_with_new_savers(relay, invoke):
    turns = {}
    for turn in range(1, 31):
        state = invoke(chat_graph(HoldfastSaver(relay.hf), streamed), {"messages": ["q" * 1000]}, T)
        assert len(state["messages"]) == 2 * turn
        turns[turn] = relay.take_requests()
    print(f"turn 3: {bytes_of(turns[3])} bytes, turn 30: {bytes_of(turns[30])} bytes")
    assert len(turns[30]) == len(turns[3])
    assert bytes_of(turns[30]) <= 1.1 * bytes_of(turns[3])


def test_the_history_of_a_delta_channel_is_read_by_the_page(saver, relay):
    def append(values, writes):
        return [*values, *itertools.chain(*writes)]

    class State(TypedDict):
        log: Annotated[list, DeltaChannel(append, snapshot_frequency=1000)]
        short: Annotated[list, DeltaChannel(append, snapshot_frequency=70)]

    def step(state):
        return {"log": [str(len(state["log"])).ljust(1000)], "short": [len(state["log"])]}

    graph = loop_graph(saver, State, step, lambda state: len(state["log"]) >= 300)
    values = graph.invoke({"log": []}, T)
    HoldfastSaver(relay.hf).get_delta_channel_history(config=T, channels=["log"])
    assert len(relay.take_requests()) <= 8

    wanted = {"config": T, "channels": ["log", "short", "unused"]}
    history = saver.get_delta_channel_history(**wanted)
    assert len(history["log"]["writes"]) >= 300 and "seed" in history["short"]
    assert history == BaseCheckpointSaver.get_delta_channel_history(saver, **wanted)
    assert history == asyncio.run(saver.aget_delta_channel_history(**wanted))
    assert graph.get_state(T).values == values


def test_a_message_that_is_changed_in_place_is_saved(hf, saver):
    messages, config, expected = [], T, []
    for step in range(6):
        messages.append(AIMessageChunk("a" * 2000))
        if step % 2:
            messages[step // 2].content = "a" * 1999 + "b"
        config = put(saver, config, {"messages": messages})
        expected.append((config, copy.deepcopy(messages)))
    for config, messages in expected:
        assert values_of(HoldfastSaver(hf), config) == {"messages": messages}


@pytest.mark.parametrize(("room", "hashed_again"), [(6000, 0), (5999, 6000)])
def test_a_value_that_grows_is_hashed_once_if_the_cache_has_room(
    hf, monkeypatch, room, hashed_again
):
    sha256, lengths = hashlib.sha256, []
    monkeypatch.setattr(_cache, "MOST_HASHED_BYTES", room)
    saver, data = HoldfastSaver(hf), os.urandom(9000)
    config = put(saver, T, {"log": data[:6006]})  # Six bytes are outside the chain.
    monkeypatch.setattr(
        hashlib, "sha256", lambda data=b"": lengths.append(len(data)) or sha256(data)
    )
    put(saver, config, {"log": data})
    assert sum(lengths) == hashed_again
    assert values_of(HoldfastSaver(hf), T) == {"log": data}
    assert len({key.split("/")[4] for key in keys_of(hf, "lg-py/t/t/p/")}) == 1


def test_a_state_above_4_mib_is_stored_and_grows(hf, relay, invoke):
    large = os.urandom(3 * MIB).hex()
    invoke(chat_graph(HoldfastSaver(hf), lambda _: large), HELLO, T)
    state = invoke(chat_graph(HoldfastSaver(relay.hf), lambda _: "short"), HELLO, T)
    assert bytes_of(relay.take_requests()) < 50_000
    assert [text == large or text for text in texts(state)] == ["hello", True, "hello", "short"]


def test_nothing_is_seen_before_its_last_transaction(saver, relay):
    many = {f"c{i}": i for i in range(300)}
    config = put(saver, T, many)
    large = os.urandom(5 * MIB)
    writes = [*many.items(), ("large", large)]
    failing = HoldfastSaver(relay.hf)
    relay.refuses = lambda request: len({one.key for one in relay.requests} - {None}) > 1
    for fails in [
        lambda: put(failing, config, {"large": large}),
        lambda: failing.put_writes(config, writes, "task"),
    ]:
        with pytest.raises(HoldfastError):
            fails()
        assert len([request for request in relay.take_requests() if request.key]) == 2
        saved = saver.get_tuple(T)
        assert (saved.checkpoint["channel_values"], saved.pending_writes) == (many, [])
    saver.put_writes(config, writes, "task")
    assert saver.get_tuple(T).pending_writes == [("task", *write) for write in writes]


def test_the_first_ordinary_write_of_an_index_stays_and_the_last_special_one(saver):
    config = put(saver, T, {})
    saver.put_writes(config, [("a", 1), ("__error__", "old")], "task", "z")
    saver.put_writes(config, [("a", 2)], "task", "z")
    saver.put_writes(config, [("a", 3), ("b", 4), ("__error__", "new")], "task", "z")
    saver.put_writes(config, [("a", 5)], "zzz", "a")
    assert [value for _, _, value in saver.get_tuple(config).pending_writes] == [5, "new", 1, 4]


def test_a_graph_sends_to_600_nodes_at_once(saver, invoke):
    class State(TypedDict):
        done: Annotated[list, operator.add]

    numbers = list(range(600))
    builder = StateGraph(State).add_node("work", lambda n: {"done": [n]})
    builder.add_conditional_edges(START, lambda _: [Send("work", n) for n in numbers])
    invoke(builder.compile(saver), {"done": []}, T)
    last, before = saver.list(T, limit=2)
    assert last.checkpoint["channel_values"]["done"] == numbers
    assert [value for _, _, [value] in before.pending_writes] == numbers


@pytest.mark.parametrize("is_async", [False, True])
def test_a_thread_has_16_requests_under_way_and_holds_up_no_other(relay, is_async):
    saver, answers, started = HoldfastSaver(relay.hf), threading.Event(), set()

    def hold_back(request):
        if b"wide" in request.body:
            started.add(request)
            answers.wait()

    assert saver.get_tuple(thread_of("wide")) is None  # As a graph does before it writes.
    relay.refuses = hold_back
    configs = [thread_of("wide", checkpoint_ns=f"child{i}", user_id="ada") for i in range(17)]

    async def aput_all():
        await asyncio.gather(*(saver.aput(one, *checkpoint_of(saver, {})) for one in configs))

    with ThreadPoolExecutor(len(configs)) as pool:
        if is_async:
            calls = [pool.submit(asyncio.run, aput_all())]
        else:
            calls = [pool.submit(put, saver, config, {}) for config in configs]
        try:
            until(lambda: len(started) >= 16)
            put(saver, thread_of("other"), {})
            assert len(started) == 16
        finally:
            answers.set()
    for call in calls:
        call.result()
    assert len(list(saver.list(thread_of("wide")))) == 17


def chains_of(hf):
    return len({key.split("/")[4] for key in keys_of(hf) if "/p/" in key})


def test_a_value_is_written_whole_if_it_shares_nothing_after_a_deletion_or_when_it_is_forgotten(hf):
    saver, elements = HoldfastSaver(hf, cache_size=2), ["x" * 2000]

    def step(chains, change=lambda: elements.append("more")):
        change()
        config = put(saver, T, {"list": elements})
        assert values_of(HoldfastSaver(hf), config) == {"list": elements}
        assert chains_of(hf) == chains
        return config

    first = step(1)
    step(1)
    step(1, lambda: saver.get(first))  # Neither this read nor an equal value ends the chain.
    step(1)
    step(1, lambda: elements.insert(1, "edit"))
    step(1, elements.pop)
    step(2, lambda: elements.__setitem__(0, "y" * 2000))
    step(1, lambda: HoldfastSaver(hf).delete_thread("t"))
    step(2, lambda: put(saver, thread_of("a"), {"list": elements}))
    step(5, lambda: put(saver, thread_of("b"), {"list": elements, "other": elements}))


@pytest.mark.parametrize(("shared", "chains"), [(255, 2), (256, 1)])
@pytest.mark.parametrize("is_front", [True, False])
def test_a_value_shares_256_bytes_or_more(hf, saver, shared, chains, is_front):
    same = b"s" * shared
    first, second = (same + b"a" * 2000, same + b"b" * 2000)
    if not is_front:
        first, second = (b"a" * 2000 + same, b"b" * 900 + same + b"b" * 900)
    for middle in first, second:
        put(saver, T, {"log": b"head:" + middle + b"."})
    assert values_of(HoldfastSaver(hf), T) == {"log": b"head:" + second + b"."}
    assert chains_of(hf) == chains


def test_a_new_chain_starts_after_a_value_with_17_spans(hf, saver):
    log, chains = os.urandom(2000), []
    for _ in range(18):  # The last bytes are replaced, which adds one span.
        log = log[:-300] + os.urandom(600)
        put(saver, T, {"log": log})
        assert values_of(HoldfastSaver(hf), T) == {"log": log}
        chains.append(chains_of(hf))
    assert chains == [1] * 17 + [2]


def test_a_list_that_only_grows_is_always_a_whole_chain(hf, saver):
    for length in range(14, 19):
        put(saver, T, {"list": [f"{i:0200}" for i in range(length)]})
    rows = hf.items.list(prefix="lg-py/t/t/v/", values=True)
    assert ["chain" in row.value for row in rows] == [True] * 5


def test_a_trimmed_thread_stores_each_message_once_and_reads_only_its_window(hf):
    def trim(state):
        return {"messages": [RemoveMessage(message.id) for message in state["messages"][:-19]]}

    def tool(_):
        return {"messages": [AIMessage(os.urandom(5000).hex())]}

    builder = StateGraph(MessagesState).add_sequence([trim, tool]).add_edge(START, "trim")
    *workers, reader = [builder.compile(HoldfastSaver(hf)) for _ in range(3)]
    states = [workers[turn % 2].invoke(HELLO, T) for turn in range(30)]
    pieces = [*hf.items.list(prefix="lg-py/t/t/p/", limit=500)]
    assert sum(row.size_bytes for row in pieces) < 1.5 * 30 * 10_000
    assert [one.values for one in reader.get_state_history(T) if not one.next] == states[::-1]

    last_chain = max(pieces, key=lambda row: row.revision).key.rpartition("/")[0]
    hf.items.delete(f"{last_chain}/{0:012}")
    assert reader.get_state(T).values == states[-1]


def test_the_last_checkpoint_is_loaded_in_one_request_with_what_others_have_changed(saver, relay):
    ours = HoldfastSaver(relay.hf)

    def load(n_requests):
        relay.take_requests()
        assert ours.get_tuple(T) == saver.get_tuple(T)
        assert len(relay.take_requests()) == n_requests

    config = put(ours, T, {"log": "x" * 2000, "n": 1})
    load(1)
    saver.put_writes(config, [("n", 2)], "task")
    load(1)
    put(saver, config, {"log": "x" * 3000, "n": 2})
    load(3)
    load(1)
    saver.delete_thread("t")
    load(1)


def test_a_serializer_may_encrypt(hf):
    class Cipher:
        def encrypt(self, plaintext):
            return "reversed", os.urandom(8) + plaintext[::-1]

        def decrypt(self, _name, ciphertext):
            return ciphertext[8:][::-1]

    saver = HoldfastSaver(hf, serde=EncryptedSerializer(Cipher()))
    graph = chat_graph(saver, lambda _: "secret" * 400)
    graph.invoke(HELLO, T)
    assert texts(graph.invoke(HELLO, T)) == ["hello", "secret" * 400] * 2
    pieces = [row.value for row in hf.items.list(prefix="lg-py/t/t/p/", values=True)]
    assert len(pieces) == 3 and not any(b"secret" in piece for piece in pieces)


def test_the_items_are_as_the_page_describes_them(hf, saver):
    def base64(data):
        return b64encode(data).decode()

    def sha256(data):
        return hashlib.sha256(data).hexdigest()

    small, large, kept, hashed = os.urandom(1024), os.urandom(1025), "k" * 66, "h" * 67
    values = {kept: small, hashed: large, "two": bytes(512 * 1024 + 7)}
    versions = dict.fromkeys([*values, "empty"], 1)
    checkpoint = empty_checkpoint() | {"channel_values": values, "channel_versions": versions}
    config = saver.put(thread_of("a|b", user_id=7), checkpoint | {"id": "c1"}, {}, versions)
    saver.put_writes(config, [("x", bytes(65_536)), ("__interrupt__", bytes(65_537))], "task")

    rows = list(hf.items.list(values=True))
    assert [row.user_id for row in rows] == ["7"] * 11
    items = {row.key.removeprefix("lg-py/t/@a:7Cb/"): row.value for row in rows}
    pieced = items[f"v/@/~{sha256(hashed.encode())}/1"]
    assert items[f"p/{pieced.pop('chain')}/000000000000"] == large[5:-1]
    ends = {"head": base64(large[:5]), "tail": base64(large[-1:])}
    assert pieced == {"type": "bytes", **ends, "length": 1019, "sha256": sha256(large[5:-1])}
    assert items[f"p/{items['v/@/two/1']['chain']}/000000524288"] == bytes(1)
    assert items[f"v/@/{kept}/1"] == {"type": "bytes", "base64": base64(small)}
    assert items["lg-py/threads/@a:7Cb"] == {"thread_id": "a|b"}
    record = items["c/@/c1"]
    assert [record.pop(name)["type"] for name in ["checkpoint", "metadata"]] == ["msgpack"] * 2
    channels = [[channel, "1"] for channel in values]
    assert record == {"checkpoint_ns": "", "parent_id": None, "channels": channels}
    assert items["w/@/c1/task/0_0"] == {
        "task_id": "task",
        "task_path": "",
        "writes": [[0, "x", "bytes", 65_536]],
        "data": {"base64": base64(bytes(65_536))},
    }
    assert items["w/@/c1/task/-3_-3"]["data"]["length"] == 65_531


def test_a_piece_that_was_changed_or_deleted_is_an_error(hf, saver):
    put(saver, T, {"text": "x" * 2000})
    [key] = keys_of(hf, "lg-py/t/t/p/")
    changed = b"y" + hf.items.get(key).value[1:]
    for damage in [lambda: hf.items.put(key, changed), lambda: hf.items.delete(key)]:
        damage()
        with pytest.raises(HoldfastError, match="changed or deleted"):
            HoldfastSaver(hf).get(T)


@pytest.mark.parametrize("reads_before", [1, 2])
def test_a_thread_that_is_deleted_while_it_is_read_is_absent(saver, relay, reads_before):
    put(saver, T, {"small": 1, "large": "x" * 2000})
    relay.refuses = lambda _: len(set(relay.requests)) > reads_before and saver.delete_thread("t")
    assert HoldfastSaver(relay.hf).get_tuple(T) is None


def test_any_string_is_a_thread_a_namespace_a_channel_or_a_task(saver):
    places = [(thread_id, name) for name in ODD_NAMES for thread_id in [name, "shared"]]
    for thread_id, name in places:
        config = put(saver, thread_of(thread_id, checkpoint_ns=name), {name: name.ljust(2000)})
        saver.put_writes(config, [(name, thread_id)], name, name)
    for thread_id, name in places:
        [saved] = saver.list(thread_of(thread_id, checkpoint_ns=name))
        assert saver.get_tuple(thread_of(thread_id, checkpoint_ns=name)) == saved
        assert saved.checkpoint["channel_values"] == {name: name.ljust(2000)}
        assert saved.pending_writes == [(name, name, thread_id)]
    listed = [saved.config["configurable"] for saved in saver.list(None)]
    assert sorted((one["thread_id"], one["checkpoint_ns"]) for one in listed) == sorted(places)

    ids = sorted([*ODD_NAMES, "shared"])
    for prefix in [*ids, "auth0", "x", "x" * 124, "x" * 125]:
        found = sorted(thread.thread_id for thread in saver.threads(prefix))
        assert found == [one for one in ids if one.startswith(prefix)]
    saver.delete_thread("a")
    assert len(list(saver.threads())) == len(ids) - 1
    assert saver.get_tuple(thread_of("a/b", checkpoint_ns="a/b"))


def test_list_filters_by_large_metadata_and_by_id_and_reads_several_pages(saver):
    first = put(saver, thread_of(7), {}, {"tags": {"a": [1], "b": 2}, "note": "x" * 70_000})
    later = [put(saver, first, {}, {"tags": {"a": [1]}}) for _ in range(100)][::-1]

    def listed(config, **options):
        return [saved.config for saved in saver.list(config, **options)]

    assert listed(thread_of("7"), filter={"tags": {"b": 2, "a": [1]}}) == listed(first) == [first]
    assert listed(thread_of(7)) == [*later, first]
    assert listed(thread_of(7, checkpoint_ns=""), before=later[0], limit=7) == later[1:8]
    assert listed(thread_of(7), limit=0) == []


def test_erasing_a_user_leaves_nothing_of_the_thread_also_of_runs_without_a_user(hf, invoke):
    def graph():
        return chat_graph(HoldfastSaver(hf), lambda _: "x" * 100_000)

    invoke(graph(), HELLO, thread_of("other", user_id="bob"))
    others = keys_of(hf)
    invoke(graph(), HELLO, thread_of("t", user_id="auth0|1"))
    edited = graph().update_state(graph().get_state(T).config, {"messages": ["edit"]})
    invoke(graph(), HELLO, edited)
    put(HoldfastSaver(hf), T, {})
    erase(hf, "auth0|1")
    assert keys_of(hf) == others


@pytest.mark.parametrize("user_id", ["", "x" * 129, "a\nb", {"id": 7}, 1.5, True, object()])
def test_any_user_id_reaches_the_nodes_and_fails_no_run(hf, saver, user_id):
    seen = []
    graph = chat_graph(saver, lambda _: seen.append(get_config()["configurable"]["user_id"]) or "")
    graph.invoke(HELLO, thread_of("plain", user_id=user_id))
    config = thread_of("task", user_id=user_id)
    run_task(hf, lambda t: texts(graph.invoke(*saver.prepare(t, HELLO, config))), user_id="ada")
    owner = safe_id(user_id) if user_id and isinstance(user_id, str) else None
    assert [thread.user_id for thread in saver.threads()] == [owner, "ada"]
    assert seen == [user_id] * 2


def test_deep_copies_of_a_graph_and_a_config_continue_the_thread(hf, saver):
    graph = chat_graph(saver, lambda _: "answer")
    graph.invoke(HELLO, T)

    # With any checkpointer, LangGraph cannot run the nodes of a deep copy.
    copied = chat_graph(copy.deepcopy(graph).checkpointer, lambda _: "answer")

    def handler(task):
        return texts(copied.invoke(*copy.deepcopy(saver.prepare(task, HELLO, T))))

    assert run_task(hf, handler).result == ["hello", "answer"] * 2


def test_delete_idle_deletes_old_threads_and_can_be_repeated_after_a_failure(hf, saver, relay):
    put(saver, thread_of("old"), {"text": "x" * 2000})
    saver.put_writes(thread_of("old|only writes", checkpoint_id="lost"), [("a", 1)], "task")
    put(saver, thread_of("used"), {})
    assert saver.delete_idle(3_600_000) == 0

    written = max(thread.updated_at for thread in saver.threads())
    until(lambda: datetime.now(UTC) > written + timedelta(seconds=2))
    put(saver, thread_of("used"), {})

    def since_then():
        return (datetime.now(UTC) - written).total_seconds() * 1000 - 1000

    relay.refuses = lambda _: len({one for one in relay.requests if one.method == "DELETE"}) > 1
    with pytest.raises(HoldfastError):
        HoldfastSaver(relay.hf).delete_idle(since_then())
    assert asyncio.run(saver.adelete_idle(since_then())) == 2
    assert all("/used" in key for key in keys_of(hf))

    async def remaining():
        return [thread.thread_id async for thread in saver.athreads()]

    assert asyncio.run(remaining()) == ["used"]


def test_delete_idle_keeps_a_thread_that_ran_after_it_was_listed(saver, relay):
    put(saver, T, {})
    relay.refuses = lambda _: len(set(relay.requests)) > 1 and not put(saver, T, {})
    assert HoldfastSaver(relay.hf).delete_idle(0) == 0
    assert saver.get_tuple(T)


def test_bad_arguments_are_refused_with_their_names(cluster, hf, saver):
    graph = chat_graph(saver, lambda _: "answer")
    for argument, call in [
        ("hf", lambda: HoldfastSaver(None)),
        ("serde", lambda: HoldfastSaver(hf, serde="json")),
        ("cache_size", lambda: HoldfastSaver(hf, cache_size=0)),
        ("config.configurable.thread_id", lambda: graph.invoke(HELLO, {"configurable": {"a": 1}})),
        ("config.configurable.thread_id", lambda: saver.get_tuple(thread_of([]))),
        ("config.configurable.checkpoint_id", lambda: saver.put_writes(T, [("a", 1)], "task")),
        ("checkpoint.id", lambda: saver.put(T, empty_checkpoint() | {"id": "a/b"}, {}, {})),
        ("task", lambda: saver.prepare({"id": "task"}, None, T)),
        ("limit", lambda: saver.list(T, limit="1")),
        ("prefix", lambda: next(saver.threads(None))),
        ("thread_id", lambda: saver.delete_thread(None)),
        ("idle_ms", lambda: saver.delete_idle(-1)),
    ]:
        with pytest.raises(InvalidArgument) as raised:
            call()
        assert raised.value.argument == argument
    other = empty_client(cluster)
    ended = run_task(other, lambda task: saver.prepare(task, None, T), max_attempts=1)
    assert "task must be in the saver's namespace" in str(ended.error)
    assert keys_of(hf) == []


def check_conformance(cluster):
    @checkpointer_test(name="HoldfastSaver")
    async def savers():
        yield HoldfastSaver(empty_client(cluster))

    results = asyncio.run(validate(savers)).results
    assert [failure for result in results.values() for failure in result.failures] == []
    passed = {name: result.tests_passed for name, result in results.items() if result.detected}
    assert passed == {"put": 17, "put_writes": 10, "get_tuple": 10, "list": 16, "delete_thread": 5}


def test_the_conformance_suite_passes(cluster):
    check_conformance(cluster)


def test_the_conformance_suite_passes_while_the_leader_is_killed(cluster):
    with cluster.killing_leaders(5):
        while cluster.kills < rounds(2, 10):
            check_conformance(cluster)


def test_no_message_is_lost_or_doubled_while_the_leader_is_killed(cluster, hf):
    def handler(task):
        def answer(_):
            assert task.attempt != 1, "the model fails"
            return "answer"

        saver = HoldfastSaver(hf)
        run = saver.prepare(task, {"messages": [task.payload]}, T)
        return texts(chat_graph(saver, answer).invoke(*run))

    expected = []
    with cluster.killing_leaders(1.5):
        while cluster.kills < rounds(2, 10):
            expected += [f"question {len(expected)}".ljust(500), "answer"]
            assert run_task(hf, handler, payload=expected[-2], max_attempts=10).result == expected


@pytest.mark.parametrize("kind", ["def", "async"])
@pytest.mark.parametrize("shape", ["nodes", "one node", "subgraph"])
def test_each_step_answers_the_interrupt_of_the_step_before(hf, saver, kind, shape):
    nodes = [lambda _: interrupt("?")] * 3
    if shape == "one node":
        nodes = [lambda _: " ".join(interrupt("?") for _ in range(3))]
    graph, failed = chat_graph(saver, *nodes), set()
    if shape == "subgraph":
        builder = StateGraph(MessagesState).add_node("child", chat_graph(None, *nodes))
        graph = builder.add_edge(START, "child").compile(saver)

    async def handler(task):
        async def advance(step):
            if kind == "async":
                state = await graph.ainvoke(*await saver.aprepare(task, given, T))
            else:
                state = graph.invoke(*saver.prepare(task._task, given, T))
            if step.name not in failed:
                failed.add(step.name)
                raise OSError("each step executes twice")
            return " ".join(texts(state))

        given = HELLO
        for name in "abc":
            await task.step(name, advance)
            given = Command(resume=(await task.wait_for(name, timeout_ms=DAY_MS)).value)
        return await task.step("last", advance)

    hf.tasks.create("a", id="t", backoff_ms=1)
    with working(hf, as_kind(kind, handler)):
        for name in "abc":
            suspended(hf, name)
            hf.tasks.signal("t", name, name)
        assert ended(hf).result == "hello a b c"


def test_a_step_does_not_answer_a_question_that_another_task_has_reached(hf, saver):
    graph = chat_graph(saver, lambda _: interrupt("first?"), lambda _: interrupt("second?"))

    def advance(task, given):
        return texts(graph.invoke(*saver.prepare(task, given, T)))

    def handler(task):
        task.step("ask", lambda _: advance(task, HELLO))
        task.sleep("ok", DAY_MS)
        return task.step("resume", lambda _: advance(task, Command(resume="late")))

    hf.tasks.create("a", id="t")
    with working(hf, handler):
        suspended(hf, "ok")
        run_task(hf, lambda task: advance(task, Command(resume="other")))
        hf.tasks.signal("t", "ok")
        assert ended(hf).result == ["hello", "other"]


def test_a_step_of_the_same_task_is_not_taken_for_a_later_task(hf, saver):
    graph = chat_graph(saver, lambda _: interrupt("?"))

    def handler(task):
        state = graph.invoke(*saver.prepare(task, HELLO, T))
        task.step("x", lambda _: texts(graph.invoke(*saver.prepare(task, Command(resume="a"), T))))
        task.sleep("pause", 1)
        return texts(state)

    assert run_task(hf, handler).result == ["hello", "a"]
