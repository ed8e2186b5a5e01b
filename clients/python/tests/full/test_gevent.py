"""The blocking client in a process that gevent has patched."""

import pytest

from cluster import until
from programs import running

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
