"""HoldfastSession with the SDK's runner, and beside the SDK's own SQLiteSession."""

import asyncio
import gc
import itertools
import os
import random
import re
import subprocess
import sys
import weakref
from pathlib import Path

import pytest
from agents import Agent, Model, ModelResponse, Runner, SQLiteSession, Usage, set_tracing_disabled
from agents import Session as SessionProtocol
from openai.types.responses import ResponseOutputMessage, ResponseOutputText

from cluster import PATIENCE_S, rounds, until
from holdfast_client import Conflict, HoldfastError, InvalidArgument, new_id
from holdfast_client.openai_agents import HoldfastSession
from steps_lib import ended, working

PACKAGE = Path(__file__).parents[2]
set_tracing_disabled(True)


class CountingModel(Model):
    """Answers with the number of items that it got, after failing so many times."""

    def __init__(self, failures=0):
        self.failures = failures

    async def get_response(self, system_instructions, input, *args, **kwargs):
        if self.failures > 0:
            self.failures -= 1
            raise ConnectionError("the model is down")
        text = ResponseOutputText(type="output_text", text=f"got {len(input)}", annotations=[])
        message = ResponseOutputMessage(
            id=new_id(), type="message", role="assistant", status="completed", content=[text]
        )
        return ModelResponse([message], Usage(), None)

    def stream_response(self, *args, **kwargs):
        raise NotImplementedError


CLUSTER = {"size": 3}


@pytest.fixture
def hf(cluster):
    return cluster.client(deadline_ms=PATIENCE_S * 1000)


def item(text):
    return {"role": "user", "content": str(text)}


def texts_in(hf, id):
    contents = [event.data["content"] for event in hf.sessions.events(id)]
    return [each if isinstance(each, str) else each[0]["text"] for each in contents]


async def run_task(hf, handler, **fields):
    """Returns the task when it has ended."""
    hf, agent_id = hf.as_async(), new_id()
    worker = hf.worker(agent_id, handler)
    serving = asyncio.create_task(worker.serve())
    task = await hf.tasks.create(agent_id, **{"max_attempts": 1, "backoff_ms": 1} | fields)
    task = await hf.tasks.wait(task.id)
    worker.close()
    await serving
    return task


async def compare(session, reference, chance, count):
    for _ in range(count):
        [name] = chance.choices(
            ["add_items", "get_items", "pop_item", "clear_session"], [6, 6, 7, 1]
        )
        arguments = []
        if name == "add_items":
            size = chance.choice([0, 1, 1, 1, 2, 3])
            arguments = [[item(f"ü\u2028\0{chance.random()}") for _ in range(size)]]
        elif name == "get_items":
            arguments = [chance.choice([None, 0, 1, 2, 5, 1000])]
        ours, theirs = [await getattr(each, name)(*arguments) for each in (session, reference)]
        assert ours == theirs, (name, arguments)
    assert await session.get_items() == await reference.get_items()


@pytest.mark.parametrize("kind", ["as_sync", "as_async"])
def test_the_runner_continues_a_conversation(hf, kind):
    agent, id = Agent("a", model=CountingModel()), f"auth0|{kind}"
    session = HoldfastSession(getattr(hf, kind)(), id, user_id="ada", ttl_ms=600_000)
    assert isinstance(session, SessionProtocol)
    for text in ("one", "two"):
        asyncio.run(Runner.run(agent, text, session=session))
    limited = HoldfastSession(hf, id, session_settings={"limit": 2})
    asyncio.run(Runner.run(agent, "three", session=limited))
    assert texts_in(hf, session.session_id) == ["one", "got 1", "two", "got 3", "three", "got 3"]
    assert {event.type for event in hf.sessions.events(session.session_id)} == {"agent_item"}
    row = hf.sessions.get(session.session_id)
    assert (row.user_id, row.ttl_ms) == ("ada", 600_000)


def test_only_items_create_the_session(hf):
    session = HoldfastSession(hf, new_id())
    asyncio.run(session.add_items([]))
    asyncio.run(session.clear_session())
    assert (asyncio.run(session.get_items()), asyncio.run(session.pop_item())) == ([], None)
    assert hf.sessions.get(session.session_id) is None


def test_a_missing_namespace_is_not_an_empty_session(cluster):
    with pytest.raises(HoldfastError, match="namespace"):
        asyncio.run(HoldfastSession(cluster.client(namespace="missing"), "a").get_items())


@pytest.mark.parametrize("is_async", [True, False])
def test_a_retried_task_adds_its_input_once(hf, is_async):
    agent, id = Agent("a", model=CountingModel(failures=2)), f"@{new_id()}"

    async def answer(task):
        await Runner.run(agent, "one", session=HoldfastSession.of(task))
        await Runner.run(agent, "two", session=HoldfastSession.of(task))
        assert await task.client.as_async().sessions.get(id) is None

    handler = answer if is_async else lambda task: asyncio.run(answer(task))
    task = asyncio.run(run_task(hf, handler, session_id=id, user_id="ada", max_attempts=3))
    assert (task.status, task.attempt) == ("succeeded", 3)
    assert texts_in(hf, id) == ["one", "got 1", "two", "got 3"]
    assert hf.sessions.get(id).user_id == "ada"


def test_the_changes_of_an_ended_task_are_freed(hf):
    attempts = []

    async def add(task):
        attempts.append(weakref.ref(task.effects))
        await HoldfastSession.of(task).add_items([item(1)])

    assert asyncio.run(run_task(hf, add, session_id=new_id())).status == "succeeded"
    until(lambda: gc.collect() >= 0 and attempts[0]() is None)


def compare_round(hf, seed):
    """Random operations, in turns directly and in a task."""
    chance, id, reference = random.Random(seed), new_id(), SQLiteSession("reference")

    async def in_task(task):
        await compare(HoldfastSession.of(task), reference, chance, 15)

    for _ in range(3):
        asyncio.run(compare(HoldfastSession(hf, id), reference, chance, 15))
        task = asyncio.run(run_task(hf, in_task, session_id=id))
        assert task.status == "succeeded", (seed, task.error)
        assert asyncio.run(HoldfastSession(hf, id).get_items()) == asyncio.run(
            reference.get_items()
        )
    reference.close()


@pytest.mark.parametrize("seed", range(rounds(8, 100)))
def test_random_operations_match_sqlite(hf, seed):
    compare_round(hf, seed)


def test_random_operations_match_sqlite_while_the_leader_is_killed(cluster, hf):
    with cluster.killing_leaders(1):
        seeds = itertools.count(1000)
        while cluster.kills < rounds(2, 10):
            compare_round(hf, next(seeds))


def test_long_logs_with_other_events(hf):
    session, items = HoldfastSession(hf, new_id()), [item(i) for i in range(513)]
    asyncio.run(session.add_items(items[:257]))
    asyncio.run(session.add_items(items[257:]))
    hf.sessions.append(session.session_id, [{"type": "other", "data": i} for i in range(20)])
    for limit in (1, 500, 501, 513, 514):
        assert asyncio.run(session.get_items(limit)) == items[-limit:]
    assert asyncio.run(session.get_items()) == items
    assert asyncio.run(session.get_items(-1)) == []
    assert asyncio.run(session.pop_item()) == items[-1]


def test_a_large_item_is_stored_and_too_much_adds_nothing(hf):
    session, large = HoldfastSession(hf, new_id()), item("x" * 3_000_000)
    asyncio.run(session.add_items([large]))
    with pytest.raises(HoldfastError) as refusal:
        asyncio.run(session.add_items([*[item(1)] * 256, large, large]))
    assert refusal.value.status == 413
    assert asyncio.run(session.get_items()) == [large]


def test_callers_that_overlap_pop_different_items(hf):
    id, items = new_id(), [item(i) for i in range(8)]

    async def pop_four(session):
        return await asyncio.gather(*(session.pop_item() for _ in range(4)))

    def pop_in_two_loops(task):
        return [asyncio.run(pop_four(HoldfastSession.of(task))) for _ in range(2)]

    asyncio.run(HoldfastSession(hf, id).add_items(items + items[:4]))
    popped = asyncio.run(pop_four(HoldfastSession(hf, id)))
    assert sorted(popped, key=str) == items[:4]
    task = asyncio.run(run_task(hf, pop_in_two_loops, session_id=id))
    assert task.result == [items[:3:-1], items[3::-1]]
    assert texts_in(hf, id) == []


def test_a_task_does_not_pop_what_was_added_after_it_read(hf):
    session = HoldfastSession(hf, new_id())
    asyncio.run(session.add_items([item(1), item(2)]))

    async def pop(task):
        await HoldfastSession.of(task).pop_item()
        await session.add_items([item(3)])
        await HoldfastSession.of(task).pop_item()

    assert asyncio.run(run_task(hf, pop, session_id=session.session_id)).status == "failed"
    assert texts_in(hf, session.session_id) == ["1", "2", "3"]


def test_bad_arguments_are_named(hf):
    session = HoldfastSession(hf, "a")
    for name, call in [
        ("hf", lambda: HoldfastSession("a", "a")),
        ("id", lambda: HoldfastSession(hf, 7)),
        ("user_id", lambda: HoldfastSession(hf, "a", user_id="")),
        ("ttl_ms", lambda: HoldfastSession(hf, "a", ttl_ms="1")),
        ("session_settings", lambda: HoldfastSession(hf, "a", session_settings=1)),
        ("task", lambda: HoldfastSession.of(hf)),
        ("limit", lambda: asyncio.run(session.get_items(1.5))),
        ("items", lambda: asyncio.run(session.add_items(item(1)))),
        ("items[1].a", lambda: asyncio.run(session.add_items([item(1), {"a": b""}]))),
    ]:
        with pytest.raises(InvalidArgument) as refusal:
            call()
        assert refusal.value.argument == name
    task = asyncio.run(run_task(hf, lambda task: HoldfastSession.of(task)))
    assert task.error.message.startswith("task.session_id is None")


def test_the_code_of_the_page_runs(cluster, hf):
    page = (PACKAGE / "docs/openai-agents.md").read_text()
    code = "\n".join(re.findall(r"```python\n(.*?)```", page, re.DOTALL))
    environment = os.environ | {
        "HOLDFAST_ENDPOINTS": ",".join(cluster.endpoints),
        "PYTHONPATH": f"{PACKAGE}/src:{PACKAGE}/tests:{PACKAGE}/tests/full",
    }
    setup = "from test_openai_agents import *\nagent = Agent('a', model=CountingModel())\n"
    command = ["setpriv", "--pdeathsig=KILL", sys.executable, "-c", setup + code]
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True) as program:
        try:
            tasks = hf.tasks.list(session_id="chat-7")
            until(lambda: tasks.to_list() or program.poll() is not None)
            assert hf.tasks.wait(tasks.to_list()[0].id).result == "got 5"
        finally:
            program.terminate()
        assert (program.stdout.read(), program.wait()) == ("got 3\n", 0)


@pytest.mark.parametrize("method", ["get_items", "pop_item", "clear_session"])
async def test_another_users_session_is_neither_read_nor_changed(hf, method):
    id, shared = new_id(), new_id()
    early = HoldfastSession(hf, id, user_id="bob")
    assert await early.get_items() == []
    # The nodes accept Bob's task only before Ada's session exists.
    task = hf.tasks.create(id, session_id=id, user_id="bob", max_attempts=1)
    await HoldfastSession(hf, id, user_id="ada").add_items([item("secret")])

    with pytest.raises(Conflict) as refusal:
        await getattr(early, method)()
    assert (refusal.value.status, refusal.value.type) == (409, "owner-differs")

    async def handle(task):
        return await getattr(HoldfastSession.of(task), method)()

    with working(hf, handle, id):
        assert "belongs to another user" in ended(hf, task.id).error.message
    for user_id in "ada", None:
        assert await HoldfastSession(hf, id, user_id=user_id).get_items() == [item("secret")]

    await HoldfastSession(hf, shared).add_items([item("hello")])
    assert await HoldfastSession(hf, shared, user_id="bob").get_items() == [item("hello")]
