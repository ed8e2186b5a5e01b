"""The blocking client in a process that gevent has patched."""

import threading

import pytest

from cluster import until
from programs import assert_exit_after_wait, patient_client, running
from servers import serving, witnessing

# With a host name, the background thread has to resolve it.
PATCH = """
from gevent import monkey
monkey.patch_all()
from os import environ
environ["HOLDFAST_ENDPOINTS"] = environ["HOLDFAST_ENDPOINTS"].replace("127.0.0.1", "localhost")
"""


def test_a_lock_is_renewed_and_lost_without_a_loop_in_the_applications_thread(cluster):
    program = """
with hf.lock("green", ttl_ms=2000) as lock:
    monkey.get_original("time", "sleep")(3)  # No greenlet can run.
    time.sleep(0.1)
    assert asyncio._get_running_loop() is None
    assert hf.items.delete("green", if_match=lock.token)
    lock.lost.wait()
"""
    with running(cluster, program, PATCH):
        pass


@pytest.mark.parametrize(
    "handler",
    [
        """
def work(task):
    assert asyncio._get_running_loop() is None
    with task.client.lock(task.id, ttl_ms=10_000):
        draft = task.draft()
        for i in range(50):
            draft.add(i)
            time.sleep(0.001)
    if task.payload:
        task.stopping.wait()
""",
        "async def work(task): await asyncio.sleep(1000 if task.payload else 0)",
    ],
    ids=["def", "async"],
)
def test_a_worker_runs_and_cancels_tasks_and_closes_on_a_signal(cluster, handler):
    hf = cluster.client()
    agent = hf.sessions.create().id
    task = {"agent_id": agent, "session_id": agent, "lane": None, "max_attempts": 1}
    waiting = hf.tasks.create(**task, payload=True)
    hf.tasks.create_many([task] * 250)
    program = f"{handler}\nhf.worker({agent!r}, work, concurrency=8).run()"
    with running(cluster, program, PATCH) as process:
        until(lambda: hf.agents.get(agent).queued == 0 or process.poll())
        hf.tasks.cancel(waiting.id)
        until(lambda: hf.agents.get(agent).running == 0)
        process.terminate()
    row = hf.agents.get(agent)
    assert (row.succeeded, row.cancelled, row.instances) == (250, 1, 0)


def test_greenlets_run_steps_in_parallel(cluster):
    program = """
import gevent
def work(task):
    def branch(i):
        return task.step(str(i), lambda step: time.sleep(0.001) or hf.items.add("bodies", 1))
    values = [each.get() for each in [gevent.spawn(branch, i) for i in range(50)]]
    task.sleep("pause", 1)
    return sorted(values)
hf.worker("steps", work).run()
"""
    hf = cluster.client()
    id = hf.tasks.create("steps").id
    with running(cluster, program, PATCH) as process:
        until(lambda: hf.tasks.get(id).ended_at or process.poll())
        process.terminate()
    assert hf.tasks.get(id).result == [*range(1, 51)]


def test_the_witness_wakes_all_greenlets_that_wait_at_a_silent_node(cluster):
    program = """
import gevent
assert hf.request("GET", "/").body == "first"
calls = [gevent.spawn(hf.request, "GET", "/slow") for _ in range(20)]
assert [each.get().body for each in calls] == ["witness"] * 20
"""
    waiting, is_over = [], threading.Event()

    def pieces_of(request):
        if request.path == "/slow":
            waiting.append(request)
            is_over.wait()
        yield "first"

    with (
        serving(pieces_of) as first,
        witnessing(lambda: until(lambda: len(waiting) == 20)) as (second, _),
    ):
        client = patient_client(first, second.replace("127.0.0.1", "localhost"))
        with running(cluster, client + program, PATCH):
            pass
        is_over.set()


def test_rule_14_a_script_exits_while_a_witness_has_not_answered(cluster):
    assert_exit_after_wait(cluster, "hf.tasks.wait(id)", PATCH)
