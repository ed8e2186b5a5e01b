"""A disk with the limits of a cloud volume, on which reads and writes share one budget.

Control groups cannot do that. So bench-volume.c serves an image file through FUSE, and a loop
device on it carries the file system.
"""

import contextlib
import ctypes
import dataclasses
import os
import signal
import struct
import time
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from .cgroups import Unavailable
from .programs import Failed, run, serving

CLONE_NEWNS = 0x20000
TRACED = struct.Struct("5Q")  # struct traced in bench-volume.c.
# Imitate a cloud volume, which counts a request above 256 KiB as several and has no cache to flush.
# The read-ahead is the usual one. A loop device keeps that of its previous use.
QUEUE_SETTINGS = {"max_sectors_kb": "256", "write_cache": "write through", "read_ahead_kb": "128"}


def make_mounts_private() -> None:
    """Enters a new mount namespace, so that later mounts end with this process and its children.

    Other processes do not see these mounts.
    """
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS) != 0:
        raise Unavailable(f"could not create a volume: {os.strerror(ctypes.get_errno())}")
    run(["mount", "--make-rprivate", "/"])


@dataclasses.dataclass(frozen=True)
class Behavior:
    """How a disk applies its limits. See struct limits in bench-volume.c."""

    name: str
    credit_us: int
    read_us: int = 0
    write_us: int = 0


STRICT = Behavior("strict", credit_us=5000)
# AWS reports throttling per second, and a request to its volumes takes about this long.
LENIENT = Behavior("lenient", credit_us=1_000_000, read_us=600, write_us=900)


class Request(NamedTuple):
    arrival_s: float  # Unix time.
    wait_ms: float  # In the disk's queue.
    offset: int
    size: int
    is_write: bool


@dataclasses.dataclass(frozen=True)
class Requests:
    reads: int
    writes: int
    read_bytes: int
    written_bytes: int
    queued_ms: int  # The sum of the times that the requests took.


class Volume:
    """An empty ext4 file system at `path`. Its image takes only the space that is written."""

    def __init__(self, build: Path, path: Path, size_bytes: int) -> None:
        server = build / "tools/compare/bench-volume"
        if not server.exists():
            raise Failed(f"{server} does not exist: install libfuse3-dev and build again")
        for device in "/dev/fuse", "/dev/loop-control":
            if not os.access(device, os.W_OK):
                raise Unavailable(f"could not create a volume: {device} is not available")
        self.path = path
        image, self._file = path.with_suffix(".image"), path.with_suffix(".fuse")
        image.touch()
        os.truncate(image, size_bytes)
        self._file.touch()
        self._trace = path.with_suffix(".trace")
        with contextlib.ExitStack() as stack:
            command, log = [server, image, self._file, self._trace], path.with_suffix(".log")
            stack.enter_context(serving(command, None, log, self._is_served, signal.SIGTERM))
            self.limit(0, 0)
            self._mount(stack)
            stack.callback(self.limit, 0, 0)
            self._stack = stack.pop_all()

    def close(self) -> None:
        self._stack.close()

    def _is_served(self) -> bool:
        return self._file.stat().st_size > 0

    def _mount(self, stack: contextlib.ExitStack) -> None:
        device = Path(run(["losetup", "--find", "--show", "--direct-io=on", self._file]).strip())
        self._block = Path("/sys/block") / device.name
        try:
            for name, value in QUEUE_SETTINGS.items():
                setting = self._block / "queue" / name
                stack.callback(setting.write_text, setting.read_text())
                setting.write_text(value)
            options = "nodiscard,lazy_itable_init=0,lazy_journal_init=0"
            run(["mkfs.ext4", "-q", "-E", options, "-i", "65536", device])
            self.path.mkdir()
            run(["mount", "-o", "noatime", device, self.path])
            stack.callback(run, ["umount", self.path])
        finally:
            run(["losetup", "--detach", device])  # Takes effect when the device is unmounted.

    def limit(self, iops: int, bytes_per_s: int, behavior: Behavior = STRICT) -> None:
        """Sets the volume's limits. 0 means unlimited."""
        numbers = iops, bytes_per_s, behavior.credit_us, behavior.read_us, behavior.write_us
        self._limits = " ".join(map(str, numbers)).encode()
        os.setxattr(self._file, "user.limits", self._limits)

    def _traced_bytes(self) -> int:
        os.setxattr(self._file, "user.limits", self._limits)  # Flushes the trace.
        return self._trace.stat().st_size // TRACED.size * TRACED.size

    @contextlib.contextmanager
    def traced(self) -> Iterator[list[Request]]:
        """On exit, the list has the requests that arrived during the block under a limit."""
        start = self._traced_bytes()
        requests: list[Request] = []
        yield requests
        with self._trace.open("rb") as trace:
            trace.seek(start)
            records = TRACED.iter_unpack(trace.read(self._traced_bytes() - start))
        boot_s = time.time() - time.monotonic()
        requests += (
            Request(boot_s + arrival_ns / 1e9, wait_ns / 1e6, offset, size, bool(is_write))
            for arrival_ns, wait_ns, offset, size, is_write in records
        )

    def requests(self) -> Requests:
        """The block device's cumulative I/O counters."""
        stat = [int(field) for field in (self._block / "stat").read_text().split()]
        return Requests(
            reads=stat[0],
            writes=stat[4],
            read_bytes=512 * stat[2],
            written_bytes=512 * stat[6],
            queued_ms=stat[10],
        )
