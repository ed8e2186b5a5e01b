"""What a cluster uses, and whether that grows."""

import collections
import contextlib
import os
import re
from pathlib import Path

# By the first word of a figure's name: the factor and the addend by which it may exceed its early
# value. The requests depend on which node acts first after time has passed.
TOLERANCES = {
    "bytes": (1.25, 256 << 10),
    "descriptors": (1, 8),
    "files": (1.1, 8),
    "mappings": (1.1, 20),
    "memory": (1.25, 8 << 10),
    "metrics": (1, 10),
    "records": (1, 8),
    "requests": (1.5, 20),
    "threads": (1, 2),
}


def of_node(node):
    process = Path(f"/proc/{node.pid}")
    status = (process / "status").read_text()
    figures = collections.Counter(
        descriptors=len(os.listdir(process / "fd")),
        mappings=(process / "maps").read_text().count("\n"),
        threads=int(re.search(r"Threads:\s+(\d+)", status)[1]),
    )
    figures["memory in KiB"] = int(re.search(r"RssAnon:\s+(\d+)", status)[1])
    for parent, folders, files in os.walk(node.directory):
        part = os.path.relpath(parent, node.directory).partition("/")[0]
        figures[f"files in {part}/"] += len(folders) + len(files)
        for name in files:
            with contextlib.suppress(FileNotFoundError):  # The node is running.
                figures[f"bytes in {part}/"] += os.path.getsize(f"{parent}/{name}")
    return figures


def of_bucket(bucket):
    """The requests are those of the nodes since the counts were cleared."""
    figures = collections.Counter()
    for caller in bucket.counts.keys() - {"cli"}:
        figures.update({f"requests to S3: {k}": n for k, n in bucket.counts[caller].items()})
    figures["files in S3"] = len(bucket.objects)
    figures["bytes in S3"] = sum(len(data) for data, _ in bucket.objects.values())
    return figures


def _values(early, late):
    for name in sorted({name for sample in early + late for name in sample}):
        yield name, [sample[name] for sample in early], [sample[name] for sample in late]


def grown(early, late):
    """The names of the figures that are too high in every late sample."""
    names = []
    for name, before, after in _values(early, late):
        factor, addend = TOLERANCES[name.split()[0]]
        if min(after) > factor * max(before) + addend:
            names.append(name)
    return names


def show(early, late):
    for name, *columns in _values(early, late):
        print(f"{name:32}", *(f"{min(each):9} to {max(each):<9}" for each in columns))
