"""Runs one graph with Holdfast's checkpointer and with PostgreSQL's in turns, and prints a table.

usage: checkpoints.py ENDPOINTS STATE_FILE POSTGRES_URL ROUNDS

"tools/bench-compare checkpoints" starts the servers. STATE_FILE is the LMDB file of one node.
"""

import os
import random
import socket
import stat
import struct
import sys
import time
from contextlib import suppress
from importlib.metadata import version
from pathlib import Path
from statistics import mean, median
from typing import Any

from langchain_core.messages import AIMessage
from langchain_core.runnables import RunnableConfig
from langgraph.checkpoint.base import BaseCheckpointSaver
from langgraph.checkpoint.postgres import PostgresSaver
from langgraph.graph import END, START, MessagesState, StateGraph

from holdfast_client import Holdfast, new_id
from holdfast_client.langgraph import HoldfastSaver

STEPS = 300
CHARACTERS = 1000
MARKS = (10, 290)
REACH = 5  # A figure is the median of the steps that are at most so far from a mark.
TABLES = ("checkpoints", "checkpoint_blobs", "checkpoint_writes")
TCP_BYTES_SENT = struct.Struct("200xQ")  # tcpi_bytes_sent in Linux's struct tcp_info.

Figures = dict[str, float]


def make_texts() -> list[str]:
    """English words in random order, since PostgreSQL compresses what it stores."""
    words, chance = (Path(__file__).parents[1] / "LICENSE").read_text().split(), random.Random(1)
    return [" ".join(chance.choices(words, k=CHARACTERS))[:CHARACTERS] for _ in range(STEPS)]


class Traffic:
    """What this process has sent over TCP, as the kernel counts it."""

    def __init__(self) -> None:
        self._by_socket: dict[int, int] = {}

    def total(self) -> int:
        for descriptor in map(int, os.listdir("/proc/self/fd")):
            with suppress(OSError):  # It is the listing's own descriptor, or is not TCP.
                if stat.S_ISSOCK((status := os.fstat(descriptor)).st_mode):
                    with socket.socket(fileno=os.dup(descriptor)) as copy:
                        info = copy.getsockopt(socket.SOL_TCP, socket.TCP_INFO, TCP_BYTES_SENT.size)
                    self._by_socket[status.st_ino] = TCP_BYTES_SENT.unpack(info)[0]
        return sum(self._by_socket.values())


def measure(saver: BaseCheckpointSaver[str]) -> Figures:
    texts, traffic = make_texts(), Traffic()
    entered, sent, left = [], [], []

    def add_message(state: MessagesState) -> dict[str, Any]:
        entered.append((time.perf_counter(), time.process_time()))
        sent.append(traffic.total())
        left.append((time.perf_counter(), time.process_time()))
        return {"messages": [AIMessage(texts[len(state["messages"])])]}

    builder = StateGraph(MessagesState).add_node(add_message).add_edge(START, "add_message")
    builder.add_conditional_edges(
        "add_message", lambda state: "add_message" if len(state["messages"]) < STEPS else END
    )
    graph = builder.compile(checkpointer=saver)
    config: RunnableConfig = {"configurable": {"thread_id": new_id()}, "recursion_limit": STEPS + 1}
    graph.invoke({"messages": []}, config, durability="sync")
    cpu_seconds = mean(entered[i][1] - left[i - 1][1] for i in range(1, STEPS))
    figures = {"the client's processor time per step, mean, ms": cpu_seconds * 1e3}
    if [message.text for message in graph.get_state(config).values["messages"]] != texts:
        sys.exit(f"{type(saver).__name__} has returned other messages than it got")
    for mark in MARKS:
        steps = range(mark - REACH, mark + REACH + 1)
        for clock, name in enumerate(("time", "the client's processor time")):
            seconds = median(entered[i][clock] - left[i - 1][clock] for i in steps)
            figures[f"{name} for step {mark}, ms"] = seconds * 1e3
        figures[f"sent in step {mark}, kB"] = median(sent[i] - sent[i - 1] for i in steps) / 1e3
    return figures


def holdfast_sizes(hf: Holdfast, state_file: str) -> Figures:
    stats = hf.request("GET", "stats").body
    return {
        "stored data, MB": stats["bytes"] + stats["answer_bytes"],
        "stored in the files of one server, MB": os.stat(state_file).st_blocks * 512,
    }


def postgres_sizes(saver: PostgresSaver) -> Figures:
    def ask(query: str) -> int:
        connection: Any = saver.conn
        return int(connection.execute(query).fetchone()["n"] or 0)

    def data_in(table: str) -> int:
        """The size of a column is that after compression."""
        sizes = "SELECT format('coalesce(pg_column_size(%I), 0)', column_name) AS size"
        query = f"{sizes} FROM information_schema.columns WHERE table_name = '{table}'"
        connection: Any = saver.conn
        row_size = " + ".join(column["size"] for column in connection.execute(query))
        return ask(f"SELECT sum({row_size}) AS n FROM {table}")

    return {
        "stored data, MB": sum(map(data_in, TABLES)),
        "stored in the files of one server, MB": sum(
            ask(f"SELECT pg_total_relation_size('{table}') AS n") for table in TABLES
        ),
    }


def median_and_range(values: list[float], digits: int) -> str:
    middle, least, most = (f"{pick(values):.{digits}f}" for pick in (median, min, max))
    return middle if least == most else f"{middle} ({least} to {most})"


def main(endpoints: str, state_file: str, postgres_url: str, rounds: str) -> None:
    hf = Holdfast(endpoints)
    ours, theirs = [], []
    with PostgresSaver.from_conn_string(postgres_url) as postgres:
        postgres.setup()
        before = holdfast_sizes(hf, state_file), postgres_sizes(postgres)
        for _ in range(int(rounds)):
            ours.append(measure(HoldfastSaver(hf)))
            theirs.append(measure(postgres))
        time.sleep(10)  # A node writes its state file up to 8 s after a change.
        after = holdfast_sizes(hf, state_file), postgres_sizes(postgres)
    for all_figures, old, new in zip((ours, theirs), before, after, strict=True):
        for figures in all_figures:
            figures |= {name: (new[name] - old[name]) / int(rounds) / 1e6 for name in new}
    rival = f"langgraph-checkpoint-postgres {version('langgraph-checkpoint-postgres')}"
    print(f"\n| LangGraph {version('langgraph')}, median and range of {rounds} rounds ", end="")
    print(f"| Holdfast | {rival} | ratio |\n| --- | --- | --- | --- |")
    for name in sorted(ours[0], key=lambda name: name.split()[0]):
        a, b = ([figures[name] for figures in each] for each in (ours, theirs))
        ratios = median_and_range([x / y for x, y in zip(a, b, strict=True)], 3)
        print(f"| {name} | {median_and_range(a, 2)} | {median_and_range(b, 2)} | {ratios} |")
    print("\nRatios are calculated for each round. Stored sizes are means of all rounds.")


if __name__ == "__main__":
    main(*sys.argv[1:])
