"""The programs of a release."""

import asyncio
import os
import re
import subprocess
from pathlib import Path

from harness import SOURCE, Skipped, require

EXIT_NO_HISTORY = 3  # Of tests/released/build.


async def build_release(build, data_format=None):
    """Without a format, the last one."""
    page = (SOURCE / "docs/compatibility.md").read_text()
    commits = re.findall(r"(?m)^\| \d+ \| `([0-9a-f]{40})` \|", page)
    commit = commits[(data_format or len(commits)) - 1]
    directory = Path(os.environ.get("HOLDFAST_RELEASES", build / "tests/releases")) / commit
    command = [SOURCE / "tests/released/build", commit, directory]
    done = await asyncio.to_thread(subprocess.run, command, capture_output=True, text=True)
    if done.returncode == EXIT_NO_HISTORY:
        raise Skipped(done.stderr.strip())
    require(done.returncode == 0, f"could not build {commit}: {done.stderr[-2000:]}")
    return directory.resolve()
