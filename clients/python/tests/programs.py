"""Runs code that uses the client in a process of its own."""

import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

from cluster import PATIENCE_S, bare_environment, until
from servers import witnessing


@contextmanager
def running(cluster, code, prelude=""):
    """The program has to exit by itself with status 0, and print no warning."""
    head = "import asyncio, os, time\nfrom holdfast_client import *\nhf = Holdfast()\n"
    env = bare_environment(
        HOLDFAST_ENDPOINTS=cluster.endpoints[0],
        PYTHONPATH=Path(__file__).parents[1] / "src",
    )
    command = [sys.executable, "-Walways::ResourceWarning", "-c", prelude + head + code]
    with subprocess.Popen(command, env=env, stderr=subprocess.PIPE, text=True) as process:
        try:
            yield process
            ending = process.communicate(timeout=PATIENCE_S)[1], process.returncode
            assert ending == ("", 0), f"status {ending[1]}: {ending[0]}"
        finally:
            process.kill()


def patient_client(first, second):
    """Code that sets `hf` to a client which begins at `first`, and never times out there."""
    return f"""
from holdfast_client import _attempts
from holdfast_client._background import witness
_attempts.FIRST_LIMIT_MS = witness.HEAD_MS = witness.SILENCE_MS = 1e6
first = {first!r}
hf = Holdfast([first, {second!r}], deadline_ms=1e6)
hf._scope.cluster.current = 0
"""


def assert_exit_after_wait(cluster, wait, prelude=""):
    """`wait` is code that waits for the task `id`, which ends once a witness has been asked."""
    hf = cluster.client()
    id = hf.tasks.create("nobody").id
    with witnessing(lambda: False) as (url, questions):
        client = patient_client(cluster.endpoints[0], url)
        code = f"{client}id = {id!r}\nhf.tasks.get(id)\nassert {wait}.status == 'cancelled'"
        with running(cluster, code, prelude) as process:
            until(lambda: questions or process.poll() is not None)
            hf.tasks.cancel(id)
    assert len(questions) == 1
