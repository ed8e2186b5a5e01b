"""The programs of a release."""

import asyncio
import os
import re
import subprocess
from pathlib import Path

from harness import SOURCE, Skipped, require

EXIT_NO_HISTORY = 3  # Of tests/released/build.
COMMITS = re.findall(
    r"(?m)^\| [\d.]+ \| `([0-9a-f]{40})` \|", (SOURCE / "docs/compatibility.md").read_text()
)


def formats_after(oldest):
    """The released formats after this one. With SKIP_RELEASE_TESTS, only the newest."""
    tests_all = os.environ.get("SKIP_RELEASE_TESTS", "0") == "0"
    return range(oldest + 1 if tests_all else len(COMMITS), len(COMMITS) + 1)


async def build_release(build, data_format=None):
    """Returns the directory with the programs of that format's release, or of the newest."""
    commit = COMMITS[(data_format or len(COMMITS)) - 1]
    directory = Path(os.environ.get("HOLDFAST_RELEASES", build / "tests/releases")) / commit
    command = [SOURCE / "tests/released/build", commit, directory]
    done = await asyncio.to_thread(subprocess.run, command, capture_output=True, text=True)
    if done.returncode == EXIT_NO_HISTORY:
        raise Skipped(done.stderr.strip())
    require(done.returncode == 0, f"could not build {commit}: {done.stderr[-2000:]}")
    return directory.resolve()
