"""An application without options goes on while the node that it uses is frozen. Over TLS."""

import base64
import json
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import aclosing
from queue import SimpleQueue

import pytest

from cluster import PATIENCE_S, frozen, rounds
from holdfast_client import Draft, Event, Open, _attempts, _cluster, _silence, new_id
from servers import resolve_to

CLUSTER = {"size": 3, "secure": True}
ABANDONED = "another node reports that this one is silent"


@pytest.fixture
def without_time_limits(monkeypatch, caplog):
    """Clients begin at their first endpoint, and leave it only on the word of another node."""
    monkeypatch.setattr(_attempts, "FIRST_LIMIT_MS", 2000 * PATIENCE_S)
    monkeypatch.setattr(_silence, "SILENCE_MS", 2000 * PATIENCE_S)
    monkeypatch.setattr(_silence, "MISSED_HEARTBEATS", 2 * PATIENCE_S)
    monkeypatch.setattr(_cluster, "pick", lambda count: 0)
    caplog.set_level("INFO", "holdfast_client")


def connect(cluster, endpoints, **options):
    return cluster.client(endpoints=endpoints, deadline_ms=1000 * PATIENCE_S, **options).as_async()


def nodes_from(cluster, role):
    leader = cluster.leader()
    return sorted(cluster.nodes, key=lambda node: (node is leader) != (role == "leader"))


async def read_until(frames, part):
    async for frame in frames:
        if isinstance(frame, Draft) and part in frame.parts:
            return


@pytest.mark.parametrize("role", ["leader", "follower"][: rounds(1, 2)])
@pytest.mark.usefixtures("without_time_limits")
async def test_each_activity_leaves_on_the_word_of_another_node(cluster, caplog, role):
    nodes = nodes_from(cluster, role)
    caller, waiter, reader, drafter, poller = (
        connect(cluster, [node.url for node in nodes]) for _ in range(5)
    )
    id, started = new_id(), SimpleQueue()
    worker = poller.worker(id, lambda task: started.put(task.payload), ttl_ms=300_000)
    await caller.sessions.put(id)
    await caller.tasks.create(id, payload="before")
    awaited = await waiter.tasks.create("nobody")
    draft = drafter.sessions.draft(id)
    draft.add("before")

    with ThreadPoolExecutor() as threads:
        running = threads.submit(worker.run)
        try:
            async with aclosing(reader.sessions.follow(id)) as frames:
                await read_until(frames, "before")
                assert started.get(timeout=PATIENCE_S) == "before"
                with frozen(nodes[0]):
                    assert await caller.items.add(id, 1) == 1
                    await caller.tasks.create(id, payload="after")
                    assert started.get(timeout=PATIENCE_S) == "after"
                    draft.add("after")
                    await read_until(frames, "after")
                    await caller.tasks.cancel(awaited.id)
                    assert (await waiter.tasks.wait(awaited.id)).status == "cancelled"
        finally:
            draft.stop()
            worker.close()
        running.result()

    # The frozen node still has the abandoned write in its socket.
    assert await connect(cluster, nodes[0].url).items.add(id, 1) == 2
    assert f"{nodes[0].url}: {ABANDONED}" in caplog.text
    assert "no response in time" not in caplog.text and started.empty()


def admit_user(cluster, user_id):
    """Returns a JWT with which the user can reach only their own sessions."""
    key, public = cluster.directory / "issuer.key", cluster.directory / "issuer.pem"
    subprocess.run(["openssl", "genrsa", "-out", key, "2048"], check=True)
    subprocess.run(["openssl", "rsa", "-in", key, "-pubout", "-out", public], check=True)
    local = "-e", cluster.nodes[0].directory, "-t", f"{PATIENCE_S}s"
    flags = "--issuer=app", "--audience=app", f"--keys={public}"
    cluster.cli(*local, "issuer", "create", "app", "own:default", *flags)

    def encode(data):
        return base64.urlsafe_b64encode(data).rstrip(b"=")

    claims = {"iss": "app", "aud": "app", "sub": user_id, "exp": int(time.time()) + 3600}
    text = b".".join(encode(json.dumps(part).encode()) for part in ({"alg": "RS256"}, claims))
    signature = subprocess.check_output(["openssl", "dgst", "-sha256", "-sign", key], input=text)
    return (text + b"." + encode(signature)).decode()


@pytest.mark.usefixtures("without_time_limits")
async def test_a_users_token_is_enough_to_ask_another_node(cluster):
    token, nodes = admit_user(cluster, "ann"), nodes_from(cluster, "follower")
    urls = [node.url for node in nodes]
    server, user = connect(cluster, urls[1:]), connect(cluster, urls, token=lambda: token)
    session = await server.sessions.create(user_id="ann")

    async with aclosing(user.sessions.follow(session.id)) as frames:
        assert await anext(frames) == Open()
        with frozen(nodes[0]):
            await server.sessions.append(session.id, [{"type": "t", "data": 1}])
            while not isinstance(frame := await anext(frames), Event):
                assert frame == Open()

    assert (frame.seq, frame.data) == (1, 1)


async def test_a_name_with_several_addresses_leads_past_the_frozen_one(cluster, monkeypatch):
    nodes = nodes_from(cluster, "follower")
    resolve_to(monkeypatch, [(node.host, node.api) for node in nodes])
    hf = connect(cluster, "localhost")
    key = new_id()

    assert await hf.items.add(key, 1) == 1
    with frozen(nodes[0]):
        assert [await hf.items.add(key, 1), await hf.items.add(key, 1)] == [2, 3]

    assert await connect(cluster, nodes[0].url).items.add(key, 1) == 4
