"""Runs applications side by side against one failure.

clients/typescript/bench/pauses/activities.js describes the lines that an application exchanges.
"""

import json
import subprocess
import time
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from pathlib import Path

from large.programs import Command, Failed, command_line

CLIENTS = Path(__file__).resolve().parents[3] / "clients"
SCRIPTS = CLIENTS / "typescript/bench/pauses"
Pauses = dict[str, float]
"""The longest pause of each activity, in milliseconds."""


def measure(commands: Mapping[str, Command], fail: Callable[[], None]) -> dict[str, Pauses]:
    """Starts the applications, calls `fail` when all are at work, and returns their pauses."""
    with ExitStack() as stack:
        processes = {}
        for name, command in commands.items():
            processes[name] = process = subprocess.Popen(
                command_line(command), stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0
            )
            stack.enter_context(process)
            stack.callback(process.kill)

        def receive(name: str) -> bytes:
            output = processes[name].stdout
            assert output is not None
            if not (line := output.readline()):
                raise Failed(f"the application {name!r} exited early")
            return bytes(line)

        def send(line: object) -> None:
            for process in processes.values():
                assert process.stdin is not None
                process.stdin.write(f"{line}\n".encode())

        for name in commands:
            receive(name)
        send("start")
        for name in commands:
            receive(name)
        failed_at = 1000 * time.monotonic()
        fail()
        send(failed_at)
        return {name: json.loads(receive(name)) for name in commands}
