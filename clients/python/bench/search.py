"""Benchmarks semantic search in LangGraph's store, on Holdfast and on PostgreSQL with pgvector.

usage: search.py ENDPOINTS NODE_PIDS POSTGRES_URL POSTGRES_PID ROUNDS MEMORIES

"tools/bench-compare search" starts the servers.
"""

import sys
import time
from collections import defaultdict
from statistics import median
from typing import Any

import numpy as np
from figures import cpu_ms, median_and_range
from langgraph.store.base import BaseStore, PutOp
from langgraph.store.postgres import PostgresStore

from holdfast_client import Holdfast
from holdfast_client.langgraph import HoldfastStore

DIMENSIONS = 1536
TOPICS = 32  # The vectors' rank before noise. Real embeddings also vary in few directions.
QUERIES = 20
KINDS = 10  # A filtered search selects one of these kinds.
BATCH = 200


def make_vectors(count: int) -> Any:
    chance = np.random.default_rng(1)
    vectors = chance.normal(size=(count, TOPICS)) @ chance.normal(size=(TOPICS, DIMENSIONS))
    vectors += 3 * chance.normal(size=vectors.shape)
    return (vectors / np.linalg.norm(vectors, axis=1, keepdims=True)).astype(np.float32)


def fill(store: BaseStore, users: dict[str, range]) -> None:
    """Stores the memories. Each memory's text is the index of its vector."""
    puts = [
        PutOp(("users", user), str(i), {"text": str(i), "kind": i % KINDS, "more": "x" * 150})
        for user, numbers in users.items()
        for i in numbers
    ]
    for start in range(0, len(puts), BATCH):
        store.batch(puts[start : start + BATCH])


def fill_postgres(store: PostgresStore, users: dict[str, range]) -> None:
    """Fills the store. Drops the vector index and rebuilds it afterwards, which is much faster."""
    connection: Any = store.conn
    store.setup()
    [index] = connection.execute("SELECT * FROM pg_indexes WHERE indexdef LIKE '%USING hnsw%'")
    connection.execute(f"DROP INDEX {index['indexname']}")
    fill(store, users)
    for command in (
        "SET maintenance_work_mem = '1GB'",
        index["indexdef"],
        "VACUUM ANALYZE",
        "CHECKPOINT",
    ):
        connection.execute(command)


def measure(
    store: BaseStore, pids: list[int], vectors: Any, user: str, numbers: range, is_filtered: bool
) -> tuple[float, float, float]:
    """Returns the servers' CPU ms per query, the median latency in ms, and the recall."""
    candidates = np.array([i for i in numbers if not is_filtered or i % KINDS == 0])
    results, latencies, before = [], [], cpu_ms(pids)
    for query in range(QUERIES):
        start = time.perf_counter()
        pattern = {"kind": 0} if is_filtered else None
        results.append(store.search(("users", user), query=str(query), filter=pattern))
        latencies.append(1000 * (time.perf_counter() - start))
    cpu, n_found, n_nearest = (cpu_ms(pids) - before) / QUERIES, 0, 0
    for query, found in enumerate(results):
        nearest = candidates[np.argsort(vectors[candidates] @ vectors[query])[-10:]]
        n_found += len({*nearest} & {int(memory.key) for memory in found})
        n_nearest += len(nearest)
    return cpu, median(latencies), n_found / n_nearest


def main(
    endpoints: str, node_pids: str, url: str, postgres_pid: str, rounds: str, most: str
) -> None:
    sizes = [int(most) // 100, int(most) // 10, int(most)]
    users, end = {}, QUERIES
    for i, size in enumerate(sizes + [sizes[0]] * 50):
        users[f"user{i:02}"], end = range(end, end + size), end + size
    vectors = make_vectors(end)
    index: Any = {
        "dims": DIMENSIONS,
        "embed": lambda texts: [vectors[int(text)].tolist() for text in texts],
        "fields": ["text"],
    }
    holdfast = HoldfastStore(Holdfast(endpoints), index=index | {"model": "m"})
    figures = defaultdict(list)
    with PostgresStore.from_conn_string(url, index=index) as postgres:
        fill(holdfast, users)
        fill_postgres(postgres, users)
        systems = {
            "Holdfast": (holdfast, [*map(int, node_pids.split())]),
            "PostgreSQL": (postgres, [int(postgres_pid)]),
        }
        for _ in range(int(rounds) + 1):  # The first round warms up.
            for user in [*users][: len(sizes)]:
                for is_filtered in False, True:
                    for name, (store, pids) in systems.items():
                        row = f"{len(users[user])}{', filtered' * is_filtered} | {name}"
                        figures[row].append(
                            measure(store, pids, vectors, user, users[user], is_filtered)
                        )
    print(f"\n| memories, of {end - QUERIES} in all | store | CPU, ms | latency, ms | recall |")
    print("| --- " * 5 + "|")
    for row, values in figures.items():
        cells = (median_and_range([*column], 2) for column in zip(*values[1:], strict=True))
        print(f"| {row} | {' | '.join(cells)} |")


if __name__ == "__main__":
    main(*sys.argv[1:])
