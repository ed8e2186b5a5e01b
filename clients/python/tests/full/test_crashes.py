"""A task that kills its worker's process, on a real node."""

import signal
import subprocess
import sys
from pathlib import Path

from cluster import PATIENCE_S, bare_environment
from steps_lib import ended, lose_tasks, register

WORKER = """
import os, signal, time
from holdfast_client import Holdfast

def handle(task):
    if task.id == "poison":
        os.kill(os.getpid(), signal.SIGKILL)
    time.sleep(0.1)

Holdfast().worker("a", handle, concurrency=32, ttl_ms=300_000).run()
"""


def test_only_the_task_that_kills_its_worker_fails(cluster, hf):
    ids = [*"abc", "poison", *"def"]
    for id in ids:
        hf.tasks.create("a", id=id, backoff_ms=0)
    for _ in range(3):
        lose_tasks(hf, len(ids))

    command = ["setpriv", "--pdeathsig=KILL", sys.executable, "-c", WORKER]
    env = bare_environment(HOLDFAST_ENDPOINTS=cluster.endpoints[0], HOLDFAST_NAMESPACE=hf.namespace)
    env["PYTHONPATH"] = Path(__file__).parents[2] / "src"
    crashed = subprocess.run(command, env=env, timeout=PATIENCE_S)
    assert crashed.returncode == -signal.SIGKILL
    register(hf, hf.tasks.get("poison").holder.removeprefix("a/"))
    with subprocess.Popen(command, env=env) as worker:
        try:
            outcomes = {id: ended(hf, id).status for id in ids}
        finally:
            worker.kill()
    assert outcomes == dict.fromkeys(ids, "succeeded") | {"poison": "failed"}
    assert hf.tasks.get("poison").error.type == "worker-lost"
