"""A disk with the limits of a cloud volume, on which reads and writes share one budget.

Control groups cannot do that. So bench-volume.c serves an image file through FUSE, and a loop
device on it carries the file system.
"""

import contextlib
import ctypes
import dataclasses
import os
import signal
from pathlib import Path

from .cgroups import Unavailable
from .programs import Failed, run, serving

CLONE_NEWNS = 0x20000
# Imitate a cloud volume, which counts a request above 256 KiB as several and has no cache to flush.
QUEUE_SETTINGS = {"max_sectors_kb": "256", "write_cache": "write through"}


def make_mounts_private() -> None:
    """Enters a new mount namespace, so that later mounts end with this process and its children.

    Other processes do not see these mounts.
    """
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS) != 0:
        raise Unavailable(f"could not create a volume: {os.strerror(ctypes.get_errno())}")
    run(["mount", "--make-rprivate", "/"])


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
        with contextlib.ExitStack() as stack:
            command, log = [server, image, self._file], path.with_suffix(".log")
            stack.enter_context(serving(command, None, log, self._is_served, signal.SIGTERM))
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

    def limit(self, iops: int, bytes_per_s: int) -> None:
        """Sets the volume's limits. 0 means unlimited."""
        os.setxattr(self._file, "user.limits", f"{iops} {bytes_per_s}".encode())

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
