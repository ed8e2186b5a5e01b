# Generated from ../_async by scripts/make_sync.py. Do not edit.
"""An application without options goes on while the node that it uses is frozen. Over TLS."""

import signal
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from queue import SimpleQueue

import pytest

from cluster import PATIENCE_S, rounds
from holdfast_client import Draft, _attempts, _cluster, _silence, new_id
from servers import resolve_to

CLUSTER = {"size": 3, "secure": True}
ABANDONED = "another node reports that this one is silent"


@contextmanager
def frozen(node):
    node.process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        node.process.send_signal(signal.SIGCONT)


def connect(cluster, endpoints):
    return cluster.client(endpoints=endpoints, deadline_ms=1000 * PATIENCE_S).as_sync()


def nodes_from(cluster, role):
    leader = cluster.leader()
    return sorted(cluster.nodes, key=lambda node: (node is leader) != (role == "leader"))


def read_until(frames, part):
    for frame in frames:
        if isinstance(frame, Draft) and part in frame.parts:
            return


@pytest.mark.parametrize("role", ["leader", "follower"][: rounds(1, 2)])
def test_each_activity_leaves_on_the_word_of_another_node(cluster, monkeypatch, caplog, role):
    nodes = nodes_from(cluster, role)
    # No time limit ends a wait.
    monkeypatch.setattr(_attempts, "FIRST_LIMIT_MS", 2000 * PATIENCE_S)
    monkeypatch.setattr(_silence, "SILENCE_MS", 2000 * PATIENCE_S)
    monkeypatch.setattr(_silence, "MISSED_HEARTBEATS", 2 * PATIENCE_S)
    monkeypatch.setattr(_cluster, "pick", lambda count: 0)
    caplog.set_level("INFO", "holdfast_client")
    caller, waiter, reader, drafter, poller = (
        connect(cluster, [node.url for node in nodes]) for _ in range(5)
    )
    id, started = new_id(), SimpleQueue()
    worker = poller.worker(id, lambda task: started.put(task.payload), ttl_ms=300_000)
    caller.sessions.put(id)
    caller.tasks.create(id, payload="before")
    awaited = waiter.tasks.create("nobody")
    draft = drafter.sessions.draft(id)
    draft.add("before")

    with ThreadPoolExecutor() as threads:
        running = threads.submit(worker.run)
        try:
            with closing(reader.sessions.follow(id)) as frames:
                read_until(frames, "before")
                assert started.get(timeout=PATIENCE_S) == "before"
                with frozen(nodes[0]):
                    assert caller.items.add(id, 1) == 1
                    caller.tasks.create(id, payload="after")
                    assert started.get(timeout=PATIENCE_S) == "after"
                    draft.add("after")
                    read_until(frames, "after")
                    caller.tasks.cancel(awaited.id)
                    assert (waiter.tasks.wait(awaited.id)).status == "cancelled"
        finally:
            draft.stop()
            worker.close()
        running.result()

    # The frozen node still has the abandoned write in its socket.
    assert connect(cluster, nodes[0].url).items.add(id, 1) == 2
    assert f"{nodes[0].url}: {ABANDONED}" in caplog.text
    assert "no response in time" not in caplog.text and started.empty()


def test_a_name_with_several_addresses_leads_past_the_frozen_one(cluster, monkeypatch):
    nodes = nodes_from(cluster, "follower")
    resolve_to(monkeypatch, [(node.host, node.api) for node in nodes])
    hf = connect(cluster, "localhost")
    key = new_id()

    assert hf.items.add(key, 1) == 1
    with frozen(nodes[0]):
        assert [hf.items.add(key, 1), hf.items.add(key, 1)] == [2, 3]

    assert connect(cluster, nodes[0].url).items.add(key, 1) == 4
