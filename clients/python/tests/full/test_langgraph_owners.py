"""A LangGraph thread belongs to one user."""

import asyncio

import pytest
from langgraph.types import Command, interrupt

from holdfast_client import Conflict, Holdfast, HoldfastError
from holdfast_client.langgraph import HoldfastSaver
from langgraph_lib import chat_graph, erase, keys_of, put, run_task, texts, thread_of
from relay import Relay

HELLO = {"messages": ["hello"]}
ADA, BOB, NOBODY = thread_of("t", user_id="ada"), thread_of("t", user_id="bob"), thread_of("t")


def graph_of(hf, reply=lambda _: "secret"):
    return chat_graph(HoldfastSaver(hf), reply)


def users_of(hf):
    return {row.user_id for row in hf.items.list(limit=500)}


def revisions_of(hf):
    return {row.key: row.revision for row in hf.items.list(limit=500)}


@pytest.mark.parametrize(
    "use",
    [
        lambda graph: graph.invoke(HELLO, BOB),
        lambda graph: asyncio.run(graph.ainvoke(HELLO, BOB)),
        lambda graph: graph.get_state(BOB),
        lambda graph: [*graph.get_state_history(BOB)],
        lambda graph: graph.update_state(BOB, HELLO),
        lambda graph: put(graph.checkpointer, BOB, {}),
    ],
)
@pytest.mark.parametrize("is_same_saver", [False, True])
def test_another_user_can_neither_read_nor_write(hf, use, is_same_saver):
    (graph := graph_of(hf)).invoke(HELLO, ADA)
    before = revisions_of(hf)
    with pytest.raises(Conflict) as caught:
        use(graph if is_same_saver else graph_of(hf))
    assert (caught.value.type, "ada" in str(caught.value)) == ("owner-differs", False)
    assert revisions_of(hf) == before


def test_a_task_of_another_user_fails(hf):
    (graph := graph_of(hf)).invoke(HELLO, ADA)

    def answer(task):
        return texts(graph.invoke(*graph.checkpointer.prepare(task, HELLO, NOBODY)))

    assert "another user" in run_task(hf, answer, user_id="bob").error.message
    assert run_task(hf, answer, user_id="ada").result == ["hello", "secret"] * 2


def test_a_list_of_all_threads_leaves_out_those_of_other_users(hf):
    saver = HoldfastSaver(hf)
    for thread_id, user_id in ("a", "ada"), ("b", "bob"), ("c", None):
        put(saver, thread_of(thread_id, user_id=user_id), {})

    def listed(config):
        return [each.config["configurable"]["thread_id"] for each in saver.list(config)]

    assert listed({"configurable": {"user_id": "bob"}}) == ["b", "c"]
    assert listed(None) == ["a", "b", "c"]


def test_the_id_of_a_thread_that_was_deleted_elsewhere_is_free(hf):
    (graph := graph_of(hf)).invoke(HELLO, ADA)
    HoldfastSaver(hf).delete_thread("t")
    put(graph.checkpointer, BOB, {})
    assert [thread.user_id for thread in graph.checkpointer.threads()] == ["bob"]


def test_a_transferred_thread_continues_and_is_erased_with_its_new_user(hf):
    graph = graph_of(hf, lambda _: interrupt("First?") + interrupt("Second?") + "x" * 100_000)
    for _ in range(501):  # More than a page of items.
        put(graph.checkpointer, thread_of("t", user_id="ada", checkpoint_ns="n"), {})
    graph.invoke(HELLO, ADA)
    graph.invoke(Command(resume="1"), ADA)
    history = [*graph.get_state_history(ADA)]

    asyncio.run(HoldfastSaver(hf).atransfer_thread("t", "bob"))
    erase(hf, "ada")
    assert [*graph.get_state_history(BOB)] == history
    with pytest.raises(Conflict):
        graph.get_state(ADA)
    assert texts(graph.invoke(Command(resume="2"), BOB))[-1] == "12" + "x" * 100_000
    erase(hf, "bob")
    assert keys_of(hf) == []


def test_the_new_user_is_refused_until_a_transfer_that_has_failed_is_repeated(cluster, hf):
    graph_of(hf).invoke(HELLO, ADA)
    with Relay(cluster.endpoints[0]) as relay:
        relay.refuses = lambda _: len({one for one in relay.requests if b"=bob" in one.body}) > 1
        saver = HoldfastSaver(Holdfast(endpoints=[relay.endpoint], namespace=hf.namespace))
        with pytest.raises(HoldfastError):
            saver.transfer_thread("t", "bob")
    with pytest.raises(Conflict):
        graph_of(hf).get_state(BOB)
    HoldfastSaver(hf).transfer_thread("t", "bob")
    assert users_of(hf) == {"bob"}


def test_a_transfer_does_not_restore_an_item_that_was_deleted_meanwhile(cluster, hf):
    graph_of(hf).invoke(HELLO, ADA)
    hf.items.put(deleted := "lg-py/t/t/i/deleted", {}, user_id="ada")

    def delete_first(request):
        if b"=bob" in request.body:
            hf.items.delete(deleted)

    with Relay(cluster.endpoints[0]) as relay:
        relay.refuses = delete_first
        saver = HoldfastSaver(Holdfast([relay.endpoint], namespace=hf.namespace))
        saver.transfer_thread("t", "bob")
    assert (users_of(hf), hf.items.get(deleted)) == ({"bob"}, None)


def run_in_session(hf, graph, given, config=NOBODY):
    """Runs a task without a user in the session `t`, and returns the thread's last message."""

    def answer(task):
        return texts(graph.invoke(*graph.checkpointer.prepare(task, given, config)))[-1]

    task = run_task(hf, answer, session_id="t")
    assert task.error is None
    return task.result


def test_the_thread_of_a_task_without_a_user_follows_the_user_of_the_tasks_session(hf):
    run_in_session(hf, graph := graph_of(hf), HELLO)  # The session does not exist yet.
    hf.sessions.put("t")
    for user_id in None, "guest", "ada":
        hf.sessions.patch("t", user_id=user_id)
        run_in_session(hf, graph, HELLO)
        assert users_of(hf) == {user_id}
    assert len(graph.get_state(ADA).values["messages"]) == 8
    erase(hf, "ada")
    assert keys_of(hf) == []


def test_neither_another_thread_nor_a_config_with_a_user_gets_the_sessions_user(hf):
    hf.sessions.put("t", user_id="ada")
    for config in thread_of("shared"), BOB:
        run_in_session(hf, graph_of(hf), HELLO, config)
    assert users_of(hf) == {None, "bob"}


def test_the_task_that_transfers_a_thread_can_answer_its_second_interrupt(hf):
    graph = graph_of(hf, lambda _: interrupt("First?") + interrupt("Second?"))
    hf.sessions.put("t", user_id="guest")
    for given in HELLO, Command(resume="1"):
        run_in_session(hf, graph, given)
    hf.sessions.patch("t", user_id="ada")
    assert run_in_session(hf, graph, Command(resume="2")) == "12"
