"""Control groups of version 1 or 2 that give a server the memory and disk of a small machine."""

import dataclasses
import os
from pathlib import Path

TOP = Path("/sys/fs/cgroup")


class Unavailable(Exception):
    """This process cannot set the limits."""


@dataclasses.dataclass(frozen=True)
class Disk:
    """Limits for the disk that holds `path`, for reads and writes separately. 0 is no limit."""

    path: Path
    iops: int = 3000
    bytes_per_s: int = 125_000_000

    def device(self) -> str:
        """MAJOR:MINOR of the whole disk, because a partition cannot have limits."""
        number = self.path.stat().st_dev
        entry = Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}").resolve()
        if not entry.exists():
            raise Unavailable(f"{self.path} is not on a block device")
        disk = entry.parent if (entry / "partition").exists() else entry
        return (disk / "dev").read_text().strip()


def _find_parent(name_1: str, name_2: str) -> tuple[Path, int]:
    """Returns the parent directory for new groups with this controller, and the cgroup version."""
    lines = [line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines()]
    own = {controllers: path.lstrip("/") for _, controllers, path in lines}
    if name_1 in own:
        directory = TOP / name_1 / own[name_1]
        # In a container, that directory may not exist: the root is then the process's own group.
        return directory if directory.exists() else TOP / name_1, 1
    # In cgroup v2, a group that contains processes cannot enable controllers for its children. So
    # try the parent of this process's group too.
    directory = TOP / own.get("", "")
    for candidate in (directory, directory.parent):
        control = candidate / "cgroup.subtree_control"
        if control.exists() and name_2 in control.read_text().split():
            return candidate, 2
    raise Unavailable(f"the {name_2} controller of cgroups is not available to this process")


class Group:
    """A new group without swap. Its memory limit includes the page cache."""

    def __init__(self, name: str, memory_bytes: int, disk: Disk | None = None) -> None:
        self._name = f"holdfast-{os.getpid()}-{name}"
        self._directories: list[Path] = []  # In cgroup v1, one directory for each controller.
        try:
            self._limit_memory(memory_bytes)
            if disk is not None and (disk.iops or disk.bytes_per_s):
                self._limit_disk(disk)
        except (OSError, Unavailable) as error:
            self.close()
            raise Unavailable(f"could not create a cgroup with limits: {error}") from error

    def _create(self, name_1: str, name_2: str) -> tuple[Path, int]:
        parent, version = _find_parent(name_1, name_2)
        directory = parent / self._name
        if directory not in self._directories:
            directory.mkdir()
            self._directories.append(directory)
        return directory, version

    def _limit_memory(self, size_bytes: int) -> None:
        directory, version = self._create("memory", "memory")
        if version == 1:
            limit, swap = "memory.limit_in_bytes", "memory.memsw.limit_in_bytes"
        else:
            limit, swap = "memory.max", "memory.swap.max"
        (directory / limit).write_text(str(size_bytes))
        if (directory / swap).exists():
            (directory / swap).write_text(str(size_bytes if version == 1 else 0))

    def _limit_disk(self, disk: Disk) -> None:
        directory, version = self._create("blkio", "io")
        for way in "read", "write":
            for unit, limit in ("iops", disk.iops), ("bps", disk.bytes_per_s):
                if version == 1:
                    file, value = f"blkio.throttle.{way}_{unit}_device", str(limit)
                else:
                    file, value = "io.max", f"{way[0]}{unit}={limit or 'max'}"
                (directory / file).write_text(f"{disk.device()} {value}")

    def wrapper(self) -> list[str]:
        """The command prefix that runs a program in this group."""
        enter = ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"']
        return [word for directory in self._directories for word in (*enter, str(directory))]

    def anonymous_bytes(self) -> int:
        """The anonymous memory of the group's processes, which excludes the page cache."""
        lines = (self._directories[0] / "memory.stat").read_text().splitlines()
        stat = dict(line.split() for line in lines)
        return int(stat["anon" if "anon" in stat else "rss"])

    def close(self) -> None:
        """Remove the group. Its processes must have exited."""
        while self._directories:
            self._directories.pop().rmdir()


def evict(directory: Path) -> None:
    """Drop the files of stopped servers from the page cache.

    A cached page is charged to the cgroup that read it first. A server in another cgroup could
    otherwise use the page without it counting against its memory limit.
    """
    for path in filter(Path.is_file, directory.rglob("*")):
        with path.open("rb") as file:
            os.fdatasync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
