"""Measures a node's CPU and memory cost for a vector search, and its effect on other requests.

usage: search_costs.py ADDRESS NODE_PID HOLDFAST_BENCH ROUNDS ITEMS SECONDS

"tools/bench-compare search" starts the nodes.
"""

import json
import re
import subprocess
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from pathlib import Path
from statistics import median
from threading import Event

from figures import cpu_ms, median_and_range
from search import make_vectors

from holdfast_client import Holdfast, encode_vector

BASE = "/v1/namespaces/scans/"
REPEATS = 5
VECTORS = make_vectors(100).tolist()
QUERY = json.dumps(VECTORS[0])


def fill(hf: Holdfast, prefix: str, count: int, is_compact: bool) -> None:
    vectors = [encode_vector(vector) if is_compact else vector for vector in VECTORS]
    for start in range(0, count, len(vectors)):
        with hf.transaction() as tx:
            for i, vector in enumerate(vectors[: count - start], start):
                tx.items.put(f"{prefix}{i}", {"text": "x" * 150, "v": vector, "z": 1})


def ask(connection: HTTPConnection, path: str, body: str | None = None) -> bytes:
    connection.request(
        "POST" if body else "GET", BASE + path, body, {"Content-Type": "application/json"}
    )
    response = connection.getresponse()
    if response.status != 200:
        raise RuntimeError(f"{path}: {response.read()!r}")
    return response.read()


def search(connection: HTTPConnection, prefix: str) -> None:
    ask(connection, "search/items", f'{{"prefix":"{prefix}","field":"v","vector":{QUERY}}}')


def list_values(connection: HTTPConnection, prefix: str) -> None:
    path = first = f"items?prefix={prefix}&values=true&limit=500"
    while cursor := re.search(rb'"next_cursor":"(.*?)"', ask(connection, path)[-2000:]):
        path = f"{first}&cursor={cursor[1].decode()}"


@contextmanager
def searching(address: str, n_clients: int) -> Iterator[None]:
    ended = Event()

    def repeat() -> None:
        with closing(HTTPConnection(address)) as connection:
            while not ended.is_set():
                search(connection, "large/")

    with ThreadPoolExecutor(n_clients + 1) as pool:
        clients = [pool.submit(repeat) for _ in range(n_clients)]
        try:
            yield
        finally:
            ended.set()
        for client in clients:
            client.result()


def read_ms(connection: HTTPConnection) -> float:
    start = time.perf_counter()
    ask(connection, "items/small/0")
    return 1000 * (time.perf_counter() - start)


def turns_p99_ms(program: str, address: str, seconds: str) -> float:
    flags = ["--workload=turns", "--rate=100", "--connections=16", "--output=json"]
    output = subprocess.check_output(
        [program, f"--endpoint={address}", f"--duration={seconds}", *flags]
    )
    return float(json.loads(output)["latency_ms"]["p99"])


def anonymous_kib(pid: str) -> int:
    return int(Path(f"/proc/{pid}/status").read_text().partition("RssAnon:")[2].split()[0])


def main(address: str, pid: str, program: str, rounds: str, items: str, seconds: str) -> None:
    Holdfast(address).request("PUT", BASE[:-1], body={})
    hf, n = Holdfast(address, namespace="scans"), int(items)
    sizes = {"small/": n // 10, "large/": n, "huge/": 10 * n, "plain/": n // 10}
    for prefix, count in sizes.items():
        fill(hf, prefix, count, prefix != "plain/")
    time.sleep(10)  # Wait for the node's flush, which comes up to 8 s after a change.
    connection, figures = HTTPConnection(address), defaultdict(list)

    def note_cpu(row: str, work: Callable[[HTTPConnection, str], None], prefix: str) -> None:
        before = cpu_ms([int(pid)])
        for _ in range(REPEATS):
            work(connection, prefix)
        figures[f"{row}, CPU ms"].append((cpu_ms([int(pid)]) - before) / REPEATS)

    for _ in range(int(rounds)):
        before_kib = anonymous_kib(pid)
        for prefix, count in sizes.items():
            kind = "plain" if prefix == "plain/" else "compact"
            note_cpu(f"searching {count} {kind} vectors", search, prefix)
        figures["growth of the node's memory meanwhile, KiB"].append(
            anonymous_kib(pid) - before_kib
        )
        note_cpu(f"listing {n} compact vectors with their values", list_values, "large/")
    for _ in range(int(rounds)):
        with searching(address, 16):
            figures["a read beside 16 searches, ms"].append(
                median(read_ms(connection) for _ in range(100))
            )
        for n_clients in 0, 1:
            with searching(address, n_clients):
                row = f"another tenant's turns beside {n_clients} searching clients, p99, ms"
                figures[row].append(turns_p99_ms(program, address, seconds))
    print("\n| one node | median (range) |\n| --- | --- |")
    for row, values in figures.items():
        print(f"| {row} | {median_and_range(values, 1)} |")


if __name__ == "__main__":
    main(*sys.argv[1:])
