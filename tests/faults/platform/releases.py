"""The programs of the previous release, which is the last row of docs/compatibility.md."""

import asyncio
import os
import re
import subprocess
from pathlib import Path

from harness import SOURCE, Skipped, require

EXIT_NO_HISTORY = 3  # Of tests/released/build.
_FEATURES = (SOURCE / "storage/schema/feature.h").read_text()
# The feature level of the previous release.
BASE_LEVEL = int(re.search(r"#define FEATURE_LEVEL_BASE +(\d+)", _FEATURES)[1])


async def build_release(build):
    """Returns the directory with its programs."""
    table = (SOURCE / "docs/compatibility.md").read_text()
    commit = re.findall(r"(?m)^\| [\d.]+ \| `([0-9a-f]{40})` \|", table)[-1]
    directory = Path(os.environ.get("HOLDFAST_RELEASES", build / "tests/releases")) / commit
    command = [SOURCE / "tests/released/build", commit, directory]
    done = await asyncio.to_thread(subprocess.run, command, capture_output=True, text=True)
    if done.returncode == EXIT_NO_HISTORY:
        raise Skipped(done.stderr.strip())
    require(done.returncode == 0, f"could not build {commit}: {done.stderr[-2000:]}")
    return directory.resolve()
