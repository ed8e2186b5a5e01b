"""The CPU time of the same scans on two nodes of different builds, which take turns.

usage: search_builds.py ROUNDS ITEMS ADDRESS NODE_PID EARLIER_ADDRESS EARLIER_PID

"tools/bench-compare search" starts the nodes.
"""

import json
import sys
import time
from contextlib import closing
from http.client import HTTPConnection
from statistics import median

from checkpoints import median_and_range
from search import cpu_ms
from search_costs import BASE, VECTORS, ask, fill

from holdfast_client import Holdfast

REPEATS = 11


def scan_ms(address: str, pid: str, options: dict[str, object], count: int) -> float:
    body = json.dumps({"field": "v", "vector": VECTORS[0], **options})
    with closing(HTTPConnection(address)) as connection:
        before = cpu_ms([int(pid)])
        assert json.loads(ask(connection, "search/items", body))["scanned"] == count
        time.sleep(0.005)  # The kernel adds up a thread's time when it sleeps.
        return cpu_ms([int(pid)]) - before


def main(rounds: str, items: str, *words: str) -> None:
    n, nodes = int(items), [(words[0], words[1]), (words[2], words[3])]
    for address, _ in nodes:
        Holdfast(address).request("PUT", BASE[:-1], body={})
        hf = Holdfast(address, namespace="scans")
        fill(hf, "compact/", n, True)
        fill(hf, "plain/", n // 10, False)
    time.sleep(10)  # A node writes its state file up to 8 s after a change.
    print("\n| CPU time of a search, ms | Holdfast | earlier | ratio |\n| --- | --- | --- | --- |")
    scans: list[tuple[int, str, dict[str, object]]] = [
        (n, "compact vectors", {"prefix": "compact/"}),
        (n // 10, "arrays, rejected by a later member", {"prefix": "plain/", "filter": {"z": 2}}),
    ]
    for count, title, options in scans:
        figures = []
        for _ in range(int(rounds)):
            pairs = [[scan_ms(*node, options, count) for node in nodes] for _ in range(REPEATS)]
            ours, theirs = map(median, zip(*pairs, strict=True))
            figures.append((ours, theirs, ours / theirs))
        cells = map(median_and_range, map(list, zip(*figures, strict=True)), [1, 1, 2])
        print(f"| {count} {title} | {' | '.join(cells)} |")


if __name__ == "__main__":
    main(*sys.argv[1:])
