"""The programs of the last release."""

import asyncio
import os
import re
import subprocess
from pathlib import Path

from harness import SOURCE, Skipped, require

EXIT_NO_HISTORY = 3  # Of tests/released/build.


async def build_last_release(build):
    page = (SOURCE / "docs/compatibility.md").read_text()
    commit = re.findall(r"(?m)^\| \d+ \| `([0-9a-f]{40})` \|", page)[-1]
    directory = Path(os.environ.get("HOLDFAST_RELEASES", build / "tests/releases")) / commit
    command = [SOURCE / "tests/released/build", commit, directory]
    done = await asyncio.to_thread(subprocess.run, command, capture_output=True, text=True)
    if done.returncode == EXIT_NO_HISTORY:
        raise Skipped(done.stderr.strip())
    require(done.returncode == 0, f"could not build {commit}: {done.stderr[-2000:]}")
    return directory.resolve()
