"""What the tests of steps share."""

import json
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import pytest

from cluster import PATIENCE_S, until

DAY_MS = 86_400_000
VECTORS = json.loads((Path(__file__).parents[2] / "steps.json").read_bytes())


def with_vectors(group):
    """The test gets each member of a vector as an argument, so an unknown member fails it."""
    members = sorted({member for vector in VECTORS[group] for member in vector} - {"name"})
    cases = [pytest.param(*map(each.get, members), id=each["name"]) for each in VECTORS[group]]
    return pytest.mark.parametrize(members, cases)


class Awaitable:
    """A blocking Task with the methods of an AsyncTask."""

    def __init__(self, task):
        self._task = task

    def __getattr__(self, name):
        member = getattr(self._task, name)

        async def method(*values, **named):
            return member(*values, **named)

        return method if name in ("wait_for", "sleep", "children") else member

    async def step(self, name, work, **options):
        body = (lambda step: drive(work(step))) if callable(work) else work
        return self._task.step(name, body, **options)


def drive(value):
    """Runs a coroutine that needs no event loop."""
    if not hasattr(value, "send"):
        return value
    try:
        value.send(None)
    except StopIteration as end:
        return end.value
    raise AssertionError("the coroutine needs an event loop")


def as_kind(kind, handler):
    """Lets one `async def` test both Task and AsyncTask."""
    return handler if kind == "async" else lambda task: drive(handler(Awaitable(task)))


def throw(error):
    raise error


@contextmanager
def working(hf, handler, agent_id="a", **options):
    worker = hf.worker(agent_id, handler, **options)
    with ThreadPoolExecutor(1) as threads:
        running = threads.submit(worker.run)
        try:
            yield
        finally:
            worker.close(at_once=True)
        running.result()


def register(hf, name):
    """An earlier instance with this name loses its tasks, as if its lease had expired."""
    return hf.request("PUT", f"agents/a/instances/{name}", body={"ttl_ms": 300_000}).body["epoch"]


def lose_tasks(hf, count):
    """An instance takes this many tasks, and is lost."""
    path, poll = "agents/a/instances/lost/poll", {"epoch": register(hf, "lost"), "take": count}
    until(lambda: len(hf.request("POST", path, body=poll).body["tasks"]) == count)
    register(hf, "lost")


def ended(hf, id="t"):
    task = hf.tasks.wait(id, wait_ms=PATIENCE_S * 1000)
    assert task.ended_at, task
    return task


def suspended(hf, name, id="t"):
    until(lambda: (task := hf.tasks.get(id)).suspended_on == name or task.ended_at)
    task = hf.tasks.get(id)
    assert task.suspended, task
    return task


def run(hf, handler, **fields):
    """Creates the task "t", and returns its row when it has ended."""
    hf.tasks.create("a", id="t", backoff_ms=1, **fields)
    with working(hf, handler):
        return ended(hf)


def statuses(hf, id="t"):
    return {record.name: record.status for record in hf.tasks.steps(id)}


def own_records(hf, id="t"):
    """Those that the library has stored for itself, in order of creation."""
    records, query = [], {"values": True, "limit": 500}
    while query.get("cursor", "") is not None:
        page = hf.request("GET", f"tasks/{id}/steps", query=query).body
        records += [each for each in page["items"] if each["name"].startswith("$holdfast/")]
        query["cursor"] = page["next_cursor"]
    return sorted(records, key=lambda record: record["seq"])


def say(effects, data, **fields):
    effects.sessions.append("s", [{"type": "t", "data": data, **fields}], create={})


def said(hf):
    return [event.data for event in hf.sessions.events("s")] if hf.sessions.get("s") else []
