"""Steps through kills, restores and imports, at their limits, and with the last release."""

import itertools
import os
import re
import signal
import struct
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

import pytest

from cluster import DAEMON, PATIENCE_S, Cluster, bare_environment, erase, until
from holdfast_client import Conflict, NotFound
from relay import Relay
from steps_lib import DAY_MS, as_kind, ended, run, said, say, statuses, suspended, working

PACKAGE = Path(__file__).parents[2]
TOP = PACKAGE.parents[1]
PAGE = "\n".join(re.findall(r"(?s)```python\n(.*?)```", (PACKAGE / "docs/steps.md").read_text()))

CLUSTER = {"size": 3}
VARIANT = "kind"


@pytest.fixture(params=["def", "async"])
def kind(request):
    return request.param


def environment(hf, endpoints, path=f"{PACKAGE}/src:{PACKAGE}/tests"):
    return bare_environment(
        HOLDFAST_ENDPOINTS=",".join(endpoints),
        HOLDFAST_NAMESPACE=hf.namespace,
        PYTHONPATH=path,
    )


def supervise(hf, endpoints, kind, handler):
    """Restarts the worker until the task has ended. Returns how often it was killed."""
    command = [sys.executable, Path(__file__).with_name("step_agent.py"), kind, handler]
    kills = 0
    while True:
        with subprocess.Popen(command, env=environment(hf, endpoints)) as worker:
            try:
                until(lambda: worker.poll() or hf.tasks.get("t").ended_at)
                if worker.returncode is None:
                    return kills
                assert worker.returncode == -signal.SIGKILL
                kills += 1
            finally:
                worker.kill()


def test_300_steps_commit_once_through_kills_and_lost_responses(cluster, hf, kind):
    commits, kills = itertools.count(1), []

    def drops(request):
        number = next(commits) if request.path.endswith("/transactions") else 1
        if number % 100 == 0:
            kills.append(killer.submit(cluster.kill_leader))
        return number % 20 == 0

    hf.tasks.create("a", id="t", backoff_ms=1, max_attempts=10)
    with ThreadPoolExecutor(1) as killer, Relay(cluster.endpoints[0]) as relay:
        relay.drops = drops
        assert supervise(hf, [relay.endpoint], kind, "events") == 3
    assert len([kill.result() for kill in kills]) >= 3
    assert (ended(hf).status, said(hf)) == ("succeeded", [*range(300)])


@pytest.mark.parametrize(
    ("handler", "kills", "result", "counts"),
    [
        ("fallback", 1, "ZeroDivisionError", {"pay": 3, "escalate": 2}),
        ("counted", 1, "ZeroDivisionError", {"pay": 6}),
        ("loop", 1, None, {"model": 26, "tool": 24}),
        ("approval", 0, None, {"model": 2, "tool": 1}),
    ],
)
def test_only_the_unfinished_step_executes_again(cluster, hf, kind, handler, kills, result, counts):
    hf.tasks.create("a", id="t", backoff_ms=1)
    hf.tasks.signal("t", "ok")
    assert supervise(hf, cluster.endpoints, kind, handler) == kills
    assert (ended(hf).status, ended(hf).result) == ("succeeded", result)
    assert {item.key: item.value for item in hf.items.list(values=True)} == counts


def test_a_replaced_workers_step_stores_nothing(cluster, hf, kind):
    tasks, is_replaced, is_over = [], threading.Event(), threading.Event()

    async def stale(task):
        def work(step):
            say(step.effects, "stale")
            tasks.append(task)
            is_replaced.wait(PATIENCE_S)

        await task.step("x", work)

    def fresh(task):
        is_replaced.set()
        tasks[0].stopping.wait(PATIENCE_S)
        task.step("x", lambda step: say(step.effects, "fresh"))

    hf.tasks.create("a", id="t")
    with Relay(cluster.endpoints[0]) as relay:
        # No poll tells the first worker that it has lost the task.
        relay.refuses = lambda request: (
            b'"holding":{"t"' in request.body and not is_over.wait(PATIENCE_S)
        )
        relayed = cluster.client(endpoints=relay.endpoint, namespace=hf.namespace)
        with working(relayed, as_kind(kind, stale), ttl_ms=300_000):
            until(lambda: tasks)
            hf.request("POST", "tasks/t/release", body={"epoch": tasks[0].epoch})
            with working(hf, fresh):
                ended(hf)
        is_over.set()
    assert (tasks[0].stop_reason, said(hf)) == ("lost", ["fresh"])


def test_a_signal_counts_exactly_if_it_was_accepted(hf, kind):
    began = [threading.Event() for _ in range(100)]

    async def handler(task):
        began[int(task.id)].set()
        return await task.wait_for("ok", timeout_ms=task.payload) is not None

    def race(i):
        hf.tasks.create("a", id=str(i), payload=20 if i % 3 else DAY_MS)
        began[i].wait(PATIENCE_S)
        time.sleep(i / 2000)
        try:
            hf.tasks.signal(str(i), "ok")
        except Conflict as error:
            assert error.type in ("wait-expired", "task-finished")
            assert ended(hf, str(i)).result is False
        else:
            assert ended(hf, str(i)).result is True

    with working(hf, as_kind(kind, handler), concurrency=8), ThreadPoolExecutor(8) as pool:
        list(pool.map(race, range(100)))


def test_a_busy_loop_that_swallows_everything_is_suspended(hf, kind):
    is_over = threading.Event()

    async def handler(task):
        while not is_over.is_set():
            with suppress(BaseException):
                await task.sleep("x", DAY_MS)
        return (await task.wait_for("x", timeout_ms=1)).value

    hf.tasks.create("a", id="t")
    with working(hf, as_kind(kind, handler)):
        try:
            suspended(hf, "x")
        finally:
            is_over.set()
        hf.tasks.signal("t", "x", 1)
        assert ended(hf).result == 1


def test_record_4001_fails_the_task(hf, kind):
    calls = []

    async def handler(task):
        for i in range(4000):
            await task.step(str(i), lambda step: calls.append(step.name) or "x" * 1024)
        await (task.sleep("x", 1) if task.steps else task.step("x", str))

    hf.tasks.create("a", id="t")
    with working(hf, as_kind(kind, handler)):
        assert re.match("step 'x' .*steps-full.*new task", ended(hf).error.message)
        hf.tasks.retry("t")
        assert re.match("wait 'x' .*steps-full.*new task", ended(hf).error.message)
    assert (len(calls), len(ended(hf).attempts)) == (4000, 2)


def ask(task):
    task.step("ask", lambda step: say(step.effects, "asked") or "a secret")
    expired = task.wait_for("expired", timeout_ms=1)
    return [expired, task.wait_for("ok", timeout_ms=DAY_MS).value]


def suspend(hf):
    hf.tasks.create("a", id="t", user_id="ada")
    with working(hf, ask):
        return suspended(hf, "ok")


def test_an_erasure_leaves_no_record(hf):
    suspend(hf)
    erase(hf, "ada")
    with pytest.raises(NotFound):
        statuses(hf)
    assert (run(hf, lambda task: task.step("ask", lambda _: "new")).result, statuses(hf)) == (
        "new",
        {"ask": "done"},
    )


@pytest.mark.parametrize("shift_s", [0, -3600])
@pytest.mark.parametrize("way", ["restore", "import"])
def test_a_wait_survives_the_move_to_another_cluster(
    cluster, hf, tmp_path, monkeypatch, way, shift_s
):
    before, file, clock = suspend(hf), tmp_path / "backup", tmp_path / "clock"
    save = ["snapshot", "save"] if way == "restore" else ["namespace", "export", hf.namespace]
    cluster.cli("-e", cluster.endpoints[0], *save, file)
    library = Path(
        os.environ.get("HOLDFAST_CLOCK_SHIFT", DAEMON.parent / "tests/lib/faults/clock_shift.so")
    )
    clock.write_bytes(struct.pack("qq", shift_s, 0))
    other = Cluster(size=1)
    if way == "restore":
        other.restore(file)
    monkeypatch.setenv("LD_PRELOAD", str(library.resolve(strict=True)))
    monkeypatch.setenv("HOLDFAST_TEST_CLOCK", str(clock))
    with other:
        monkeypatch.undo()
        if way == "import":
            other.cli("-e", other.endpoints[0], "namespace", "import", hf.namespace, file)
        moved = other.client(namespace=hf.namespace)
        assert suspended(moved, "ok").waiting == before.waiting
        assert list(moved.tasks.steps("t", values=True)) == list(hf.tasks.steps("t", values=True))
        with working(moved, ask):
            moved.tasks.signal("t", "ok", "yes")
            assert (ended(moved).result, said(moved)) == ([None, "yes"], ["asked"])


@pytest.fixture
def page(hf):
    names = {"__name__": "page"}
    exec(PAGE, names)
    names["hf"] = hf
    return names


def test_the_refund_of_the_manual(hf, page):
    hf.tasks.create("a", id="t", payload=500)
    with working(hf, page["refund"]):
        suspended(hf, "approval")
        page["approve"]("t")
        assert re.fullmatch("paid 500 with key [0-9a-f]{32}", ended(hf).result)
    assert hf.items.get("offers/made").value == 1


@pytest.mark.parametrize("count", [1000, 0])
def test_children_wake_their_parent_once(hf, page, count):
    runs = []
    hf.tasks.create("a", id="t", user_id="ada", payload=[*range(count)])
    with (
        working(hf, lambda task: runs.append(task.id) or page["parent"](task)),
        working(hf, lambda task: task.payload, "child", concurrency=16),
    ):
        assert (ended(hf).result, len(runs)) == (sum(range(count)), 2 if count else 1)
    assert len(hf.tasks.list(user_id="ada").to_list()) == count + 1


def test_a_task_alternates_between_the_released_client_and_this_one(cluster, hf, tmp_path):
    table = (TOP / "docs/compatibility.md").read_text()
    commit = re.findall(r"(?m)^\| [\d.]+ \| `(\w{40})` \|", table)[-1]
    if subprocess.run(["git", "-C", TOP, "cat-file", "-e", commit]).returncode != 0:
        pytest.skip(f"the Git history does not contain {commit}")
    archive = tmp_path / "client.zip"
    source = f"{commit}:clients/python/src"
    subprocess.run(["git", "-C", TOP, "archive", "-o", archive, source], check=True)
    command = [sys.executable, Path(__file__).with_name("step_agent.py"), "async", "rounds"]
    hf.tasks.create("a", id="t")
    for number in range(4):
        client = archive if number % 2 == 0 else PACKAGE / "src"
        env = environment(hf, cluster.endpoints, f"{client}:{PACKAGE}/tests")
        with subprocess.Popen(command, env=env) as worker:
            try:
                suspended(hf, f"go/{number}") if number < 3 else ended(hf)
            finally:
                worker.terminate()
        if number < 3:
            hf.tasks.signal("t", f"go/{number}")
    assert ended(hf).result == ["declined", "tea", "rice"] * 3
    assert [item.value for item in hf.items.list(values=True)] == [1] * 15
