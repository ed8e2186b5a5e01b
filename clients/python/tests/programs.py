"""Runs code that uses the client in a process of its own."""

import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

from cluster import PATIENCE_S, bare_environment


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
