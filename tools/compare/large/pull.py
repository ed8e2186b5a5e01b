"""Measures a "pull": a backup job downloads the state to the second machine during chat turns."""

import contextlib
import dataclasses
import shutil
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Protocol

from . import steady
from .model import Model
from .programs import Command, Failed, command_line
from .volume import Requests, Volume

LOOK_S = 0.05


@dataclasses.dataclass(frozen=True)
class Pull:
    command: Command  # Downloads the copy into the directory passed to Server.pulls().
    is_written_first: bool = False  # True if the server writes the whole file before sending it.


class Server(steady.Server, Protocol):
    def pulls(self, directory: Path) -> dict[str, Pull]: ...


@dataclasses.dataclass(frozen=True)
class Moment:
    time_s: float
    disk: Requests


@dataclasses.dataclass(frozen=True)
class Course:
    start: Moment
    first_byte: Moment
    last_byte: Moment
    end: Moment  # After the command has verified or synced its copy.
    size_bytes: int

    def queue_depth(self) -> float:
        """The mean number of requests in flight on the server's disk during the download."""
        first, last = self.first_byte, self.last_byte
        return (last.disk.queued_ms - first.disk.queued_ms) / 1000 / (last.time_s - first.time_s)


def _size(directory: Path) -> int:
    size = 0
    for path in directory.rglob("*"):
        with contextlib.suppress(FileNotFoundError):  # The download may rename its file meanwhile.
            size += path.stat().st_size if path.is_file() else 0
    return size


def _watch(directory: Path, is_running: Callable[[], bool], volume: Volume) -> Course:
    def now() -> Moment:
        return Moment(time.time(), volume.requests())

    start = first_byte = last_byte = now()
    size, was_running = 0, True
    while was_running:
        time.sleep(LOOK_S)
        was_running = is_running()
        if (new_size := _size(directory)) > size:
            size, last_byte = new_size, now()
        elif size == 0:
            first_byte = now()
    return Course(start, first_byte, last_byte, now(), size)


@contextlib.contextmanager
def _directory_for_pulls(model: Model) -> Iterator[Path]:
    directory = model.machines[1].volume.path / "pulls"
    directory.mkdir()
    directory.chmod(0o777)  # Lets the user postgres write there.
    yield directory
    with model.unlimited():
        shutil.rmtree(directory)


def _run(model: Model, server: Server, name: str) -> Course:
    with _directory_for_pulls(model) as directory, tempfile.TemporaryFile("w+") as output:
        command = command_line(server.pulls(directory)[name].command, model.machines[1].group)
        with subprocess.Popen(command, stdout=output, stderr=output, cwd="/") as job:
            course = _watch(directory, lambda: job.poll() is None, model.machines[0].volume)
        output.seek(0)
        said = output.read()
    if job.returncode != 0 or "warning" in said:
        raise Failed(f"the pull of a {name} exited with status {job.returncode}: {said[-1000:]}")
    return course


def beside_turns(model: Model, server: Server, name: str, pull: Pull) -> dict[str, float]:
    with server.cold_server(), steady.observed(model, server) as load:
        course = _run(model, server, name)
    first, last = course.first_byte, course.last_byte
    figures = {f"{name}: whole pull, s": course.end.time_s - course.start.time_s}
    if pull.is_written_first:
        figures[f"{name}, writing: s"] = first.time_s - course.start.time_s
        figures |= load.figures(f"{name}, writing", course.start.time_s, first.time_s)
    figures[f"{name}, download: s"] = last.time_s - first.time_s
    figures |= load.figures(f"{name}, download", first.time_s, last.time_s)
    figures[f"{name}, download: mean queue depth"] = course.queue_depth()
    figures[f"{name}: file, GB"] = course.size_bytes / 1e9
    return figures


def alone(model: Model, server: Server, name: str) -> dict[str, float]:
    """Measures the server's disk I/O for a pull with no other load, relative to the file's size."""
    with server.cold_server():
        course = _run(model, server, name)
    before, after = course.start.disk, course.end.disk
    written_bytes = after.written_bytes - before.written_bytes
    figures = {f"{name}, alone: written, % of the file": 100 * written_bytes / course.size_bytes}
    figures[f"{name}, alone: mean queue depth"] = course.queue_depth()
    if model.iops and model.bytes_per_s:
        n_requests = after.reads + after.writes - before.reads - before.writes
        n_bytes = after.read_bytes - before.read_bytes + written_bytes
        disk_s = max(n_requests / model.iops, n_bytes / model.bytes_per_s)
        once_s = course.size_bytes / model.bytes_per_s
        figures[f"{name}, alone: calculated disk time, % of one read"] = 100 * disk_s / once_s
    return figures


def measure(model: Model, server: Server) -> Iterator[dict[str, float]]:
    """Runs one round, and yields the figures of each measurement."""
    for name, pull in server.pulls(Path()).items():
        yield beside_turns(model, server, name, pull)
    yield alone(model, server, "backup")
