"""Finds a server's log writes among the requests to its volume, by where its log files lie."""

import contextlib
import fcntl
import math
import struct
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

from .volume import Request, Volume

# From <linux/fiemap.h>.
FS_IOC_FIEMAP = 0xC020660B
FIEMAP = struct.Struct("QQIIII")
EXTENT = struct.Struct("8xQQ32x")  # Its position on the device, and its length.
MAX_EXTENTS = 4096
PERIOD_S = 1


def extents(path: Path) -> list[range]:
    """The byte ranges of the device that hold the file. Empty if it has been renamed or deleted."""
    query = bytearray(
        FIEMAP.pack(0, 2**63, 0, 0, MAX_EXTENTS, 0) + bytes(MAX_EXTENTS * EXTENT.size)
    )
    try:
        with path.open("rb") as file:
            fcntl.ioctl(file, FS_IOC_FIEMAP, query)
    except FileNotFoundError:
        return []
    found = query[FIEMAP.size :][: FIEMAP.unpack_from(query)[3] * EXTENT.size]
    # Data that has no place on the device yet is reported at position 0.
    return [range(start, start + size) for start, size in EXTENT.iter_unpack(found) if start]


@contextlib.contextmanager
def log_writes(volume: Volume, log_files: Callable[[], Iterable[Path]]) -> Iterator[list[Request]]:
    """On exit, the list has the writes to these files during the block.

    Log files come and go, and others reuse their blocks. So their places are noted regularly.
    """
    places: list[set[range]] = []
    ended = threading.Event()
    start_s = time.time()

    def watch() -> None:
        while not ended.wait(start_s + len(places) * PERIOD_S - time.time()):
            places.append({extent for path in log_files() for extent in extents(path)})

    def is_log_write(request: Request) -> bool:
        period = min(max(math.floor((request.arrival_s - start_s) / PERIOD_S), 0), len(places) - 1)
        return request.is_write and any(request.offset in extent for extent in places[period])

    watcher = threading.Thread(target=watch)
    writes: list[Request] = []
    with volume.traced() as requests:
        watcher.start()
        try:
            yield writes
        finally:
            ended.set()
            watcher.join()
    writes += filter(is_log_write, requests)
