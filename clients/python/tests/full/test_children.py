"""Child tasks at their limits, and through kills."""

import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cluster import bare_environment, until
from steps_lib import DAY_MS, ended, own_records, run, suspended, working

PACKAGE = Path(__file__).parents[2]

CLUSTER = {"size": 3}


def parent_of(count):
    def handler(task):
        tasks = [{"agent_id": "child", "payload": i} for i in range(count)]
        outcomes = task.children("parts", tasks, timeout_ms=DAY_MS)
        return sum(each.result.split()[0] == str(i) for i, each in enumerate(outcomes))

    return handler


def test_3000_children_of_10_kb_survive_a_killed_worker_and_a_killed_leader(cluster, hf):
    command = [sys.executable, Path(__file__).with_name("step_agent.py"), "async", "parent"]
    env = bare_environment(
        HOLDFAST_ENDPOINTS=",".join(cluster.endpoints),
        HOLDFAST_NAMESPACE=hf.namespace,
        PYTHONPATH=f"{PACKAGE}/src:{PACKAGE}/tests",
    )
    kills = []

    async def child(task):
        if task.payload == 1500 and not kills:
            kills.append(killer.submit(cluster.kill_leader))
        return str(task.payload).ljust(10_000)

    hf.tasks.create("a", id="t")
    with ThreadPoolExecutor(1) as killer, working(hf, child, "long", concurrency=64):
        # The first worker is killed while it copies the outcomes, or just after.
        for is_over in lambda task: task.steps > 3, lambda task: task.ended_at:
            with subprocess.Popen(command, env=env) as worker:
                try:
                    until(lambda is_over=is_over: is_over(hf.tasks.get("t")))
                finally:
                    worker.kill()
    kills[0].result()
    assert ended(hf).result == 3000
    assert hf.items.get("runs").value <= 3


def test_a_retry_while_children_are_being_cancelled_returns_every_result(hf):
    hf.tasks.create("a", id="t")
    with working(hf, parent_of(1000)):
        suspended(hf, "parts")
        hf.tasks.cancel("t")
        until(lambda: hf.tasks.get("t").children < 1000)
        hf.tasks.retry("t")
        with working(hf, lambda task: str(task.payload), "child", concurrency=16):
            assert ended(hf).result == 1000


def test_a_page_has_at_most_1_mib_and_results_beyond_32_mib_fail_the_task(hf):
    with working(hf, lambda task: f"{task.payload} {'€' * 83_000}", "child", concurrency=4):
        assert run(hf, parent_of(9)).result == 9
        assert [len(record["value"]) for record in own_records(hf)] == [4, 4, 1]
        hf.tasks.create("a", id="large")
        with working(hf, parent_of(136)):
            task = ended(hf, "large")
    assert (task.attempt, "exceed a task's 32 MiB" in task.error.message) == (1, True)
