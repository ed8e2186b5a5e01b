"""A node's `local` repository, as its files show it."""

import base64
import time

from pulls import size_of

PART_BYTES = 48 << 10


async def add_history(cluster, kib):
    """Stores old data that never changes, so that a day's writes are small beside a full backup."""
    client = cluster.client("history")
    await client.put("/v1/namespaces/history", {})
    part_bytes = max(PART_BYTES, (kib << 10) // 64)
    for n in range((kib << 10) // part_bytes):
        await client.put(
            f"items/{n}", base64.b64encode(client.random.randbytes(part_bytes)).decode()
        )


class Local:
    def __init__(self, node):
        self.path = node.directory / "archive"
        self.url = f"file://{self.path}"

    def size(self):
        return size_of(self.path)

    def _names(self, pattern):
        return sorted(self.path.glob(f"*/*/{pattern}"))

    def fulls(self):
        """Their directories, the oldest first."""
        return [path.parent for path in self._names("full/*/MANIFEST")]

    def deltas(self):
        return self._names("log/[0-9]*")

    def room_for(self, count):
        """The bytes for so many full backups like the newest, and for the incremental ones."""
        return int((count + 0.7) * size_of(self.fulls()[-1]))

    def has_leftovers(self):
        """True if a segment has no manifest, or log entries precede the oldest full backup."""
        fulls = self.fulls()
        firsts = {_index_of(path) for path in self.deltas() + self._names("merged/[0-9]*")}
        # The last object that begins before the full backup may extend past it.
        has_steps = sum(first <= _index_of(fulls[0]) for first in firsts) > 1
        return has_steps or any(path.parent not in fulls for path in self._names("full/*/seg-*"))


def _index_of(path):
    """The log index of a full backup, or the first one of an incremental or merged backup."""
    return int(path.name.partition("-")[0])


def mark_verified(full):
    """Leaves the mark of a test restore, for which the node would wait an hour."""
    marks = full.parent.with_name("verified")
    marks.mkdir(exist_ok=True)
    mark = marks / f"{full.name}-{int(time.time() * 1000):014}-{1:020}-{1:010}"
    mark.touch()
    return mark
