"""Measures the CPU time and the writes of each chat worker, for answers with many tool calls.

It needs an open node that nothing else uses, because it reads the node's counters. The TypeScript
client must be built, also in the tree of --earlier, where it needs this tree's node_modules.

A worker's process prints a line when it is ready. A question has the number of calls, the size of
each output, and the model's pause in milliseconds. For each question on its standard input, the
process runs the framework alone, and prints a line. LangGraph alone uses its InMemorySaver.
"""

import argparse
import os
import re
import subprocess
import sys
from collections import defaultdict
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import Self
from urllib.request import urlopen

from figures import cpu_ms, median_and_range

from holdfast_client import Holdfast, new_id

TOP = Path(__file__).resolve().parents[3]
WORKERS = "answerWith", "durable", "pydantic-ai", "langgraph"
# A measurement of short answers repeats them until it has so many model calls.
LEAST_MODEL_CALLS = 50
# The requests include this program's two for each answer, but neither polls nor drafts.
COUNTERS = {
    "requests": r'holdfast_http_requests_total\{route="(?![^"]*(?:poll|drafts|metrics))\S*',
    "kB in the log": "holdfast_proposed_bytes_total",
    "kB sent": "holdfast_http_received_bytes_total",
}


class Worker:
    """The process of one worker, with the client of the source tree `tree`."""

    def __init__(self, url: str, kind: str, tree: Path) -> None:
        self._url, self._hf, self._agent_id = url, Holdfast([url]), new_id()
        command: list[str | Path]
        if kind in ("answerWith", "durable"):
            package = "clients/typescript"
            command = ["node", TOP / package / "bench/tool-calls.js", kind, tree / package]
        else:
            command = [sys.executable, Path(__file__).with_name("tool_call_workers.py"), kind]
        given = {"HOLDFAST_ENDPOINTS": url, "PYTHONPATH": str(tree / "clients/python/src")}
        self._process = subprocess.Popen(
            [*command, self._agent_id],
            env=os.environ | given,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            bufsize=0,
        )

    def __enter__(self) -> Self:
        self._await_line()
        return self

    def __exit__(self, *_: object) -> None:
        self._process.communicate()

    def _await_line(self) -> None:
        if not (self._process.stdout and self._process.stdout.readline()):
            raise RuntimeError("a worker has exited")

    def run_alone(self, question: str) -> None:
        if self._process.stdin:
            self._process.stdin.write(f"{question}\n".encode())
        self._await_line()

    def answer(self, question: str) -> None:
        """Stores the question and its task, as the route does, and waits for the answer."""
        id, parts = new_id(), [{"type": "text", "text": question}]
        message = {"id": "q", "role": "user", "parts": parts}
        with self._hf.transaction() as tx:
            tx.sessions.append(id, [{"type": "message", "data": message}], create={"user_id": "u"})
            payload = {"message_id": "q"}
            tx.tasks.create(self._agent_id, id=id, session_id=id, user_id="u", payload=payload)
        if (task := self._hf.tasks.wait(id)).status != "succeeded":
            raise RuntimeError(f"an answer has failed: {task.error}")

    def counters(self) -> dict[str, float]:
        with urlopen(f"{self._url}/metrics") as response:
            text = response.read().decode()
        totals = {"CPU ms": cpu_ms([self._process.pid])}
        for name, pattern in COUNTERS.items():
            total = sum(map(float, re.findall(rf"(?m)^{pattern} (\S+)$", text)))
            totals[name] = total / 1000 if name.startswith("kB") else total
        return totals

    def measure(self, run: Callable[[], None], times: int) -> dict[str, float]:
        before = self.counters()
        for _ in range(times):
            run()
        return {name: (total - before[name]) / times for name, total in self.counters().items()}


def compare(options: argparse.Namespace, kind: str) -> None:
    """Prints one row for each number of calls. The variants take turns in each round."""
    trees = {"current": TOP} | ({"earlier": options.earlier.resolve()} if options.earlier else {})
    with ExitStack() as stack:
        workers = {n: stack.enter_context(Worker(options.url, kind, t)) for n, t in trees.items()}
        runs = {"alone": (workers["current"], workers["current"].run_alone)}
        runs |= {name: (worker, worker.answer) for name, worker in workers.items()}
        for _, run in runs.values():
            for _ in range(options.warm_up):
                run(f"2 {options.output_bytes} 0")
        for calls in options.calls:
            question = f"{calls} {options.output_bytes} {options.pause_ms}"
            figures: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
            for round in range(options.rounds):
                for name, (worker, run) in [*runs.items()][:: -1 if round % 2 else 1]:
                    times = max(LEAST_MODEL_CALLS // (calls + 1), 1)
                    for figure, value in worker.measure(partial(run, question), times).items():
                        figures[name][figure].append(value)
            for name in runs:
                shown = ["CPU ms"] if name == "alone" else figures[name]
                cells = (f"{each} {median_and_range(figures[name][each], 1)}" for each in shown)
                print(f"{kind}, {calls} calls, {name}: {'; '.join(cells)}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("url", help="of the node")
    parser.add_argument("--workers", nargs="+", choices=WORKERS, default=WORKERS)
    parser.add_argument("--calls", nargs="+", type=int, default=[0, 5, 50, 500])
    parser.add_argument("--output-bytes", type=int, default=1000)
    parser.add_argument("--pause-ms", type=int, default=10, help="lets each result be stored alone")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--warm-up", type=int, default=20, help="answers before the first round")
    parser.add_argument("--earlier", type=Path, help="another source tree, to compare its clients")
    options = parser.parse_args()
    for kind in options.workers:
        compare(options, kind)


if __name__ == "__main__":
    main()
