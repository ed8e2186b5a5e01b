"""Chat turns through the installed Python client, and a check that none is lost or repeated.

usage: chat_load.py run|check FILE

"run" asks and answers questions until FILE.stop exists. It then writes the number of turns of
each session to FILE. "check" compares the cluster with FILE. Both fail if a call does.
"""

import json
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from holdfast_client import Holdfast, Task

SESSIONS = [f"load-{n}" for n in range(8)]
command, record = sys.argv[1], Path(sys.argv[2])
hf = Holdfast()


def answer(task: Task) -> None:
    task.effects.sessions.append(task.session_id, [{"type": "answer", "data": task.payload}])
    task.effects.items.add("load/answers", 1)


def ask(session: str) -> int:
    """Asks each question when the one before is answered, and returns their number."""
    n = 0
    while not Path(f"{record}.stop").exists():
        with hf.transaction() as tx:
            tx.sessions.append(session, [{"type": "question", "data": n}], create={})
            tx.tasks.create("load", id=f"{session}-{n}", session_id=session, payload=n)
        assert hf.tasks.wait(f"{session}-{n}").status == "succeeded"
        n += 1
        time.sleep(0.01)  # Leaves CPU time for the nodes and for other tests.
    return n


def run() -> None:
    worker = hf.worker("load", answer, concurrency=len(SESSIONS))
    with ThreadPoolExecutor(len(SESSIONS) + 1) as threads:
        serving = threads.submit(worker.run)
        try:
            counts = dict(zip(SESSIONS, threads.map(ask, SESSIONS), strict=True))
        finally:
            Path(f"{record}.stop").touch()
            worker.close()
        serving.result()
    record.write_text(json.dumps(counts))


def check() -> None:
    counts = json.loads(record.read_text())
    for session in SESSIONS:
        expected = [(kind, n) for n in range(counts[session]) for kind in ("question", "answer")]
        assert [(event.type, event.data) for event in hf.sessions.events(session)] == expected
    assert hf.items.get("load/answers").value == sum(counts.values())
    print(f"each of {sum(counts.values())} turns is stored once")


{"run": run, "check": check}[command]()
