"""Control groups of version 1 or 2 that limit the memory of one node each."""

import os
from pathlib import Path

from harness import Skipped

TOP = Path("/sys/fs/cgroup")


def _find_parent():
    """The directory in which new groups have the memory controller, and the version."""
    lines = [line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines()]
    own = {controllers: path.lstrip("/") for _, controllers, path in lines}
    if "memory" in own:
        directory = TOP / "memory" / own["memory"]
        return directory if directory.exists() else TOP / "memory", 1  # A container sees its own.
    # In version 2, a group that has processes cannot pass a controller on. Its parent does.
    directory = TOP / own.get("", "")
    for candidate in (directory, directory.parent):
        control = candidate / "cgroup.subtree_control"
        if control.exists() and "memory" in control.read_text().split():
            return candidate, 2
    raise Skipped("the memory controller of cgroups is not available to this process")


class MemoryGroup:
    """A new group without swap. It is removed at the end of the run."""

    def __init__(self, run, name, limit_bytes):
        parent, self._version = _find_parent()
        self._directory = parent / f"holdfast-test-{os.getpid()}-{name}"
        try:
            self._directory.mkdir()
        except OSError as error:
            raise Skipped(f"could not create a cgroup: {error}") from error
        run.cleanups.append(self._directory.rmdir)
        if self._version == 1:
            limit, swap, no_swap = (
                "memory.limit_in_bytes",
                "memory.memsw.limit_in_bytes",
                limit_bytes,
            )
        else:
            limit, swap, no_swap = "memory.max", "memory.swap.max", 0
        (self._directory / limit).write_text(str(limit_bytes))
        if (self._directory / swap).exists():
            (self._directory / swap).write_text(str(no_swap))

    def wrapper(self):
        """What to put before a command line, so that its process runs in this group."""
        return ["sh", "-c", 'echo $$ >"$0" && exec "$@"', self._directory / "cgroup.procs"]

    def anonymous_bytes(self):
        """The memory of the group's processes that is not a cache of files."""
        stat = dict(line.split() for line in (self._directory / "memory.stat").open())
        return int(stat["rss" if self._version == 1 else "anon"])
