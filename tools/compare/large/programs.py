"""Runs programs, optionally in a control group. None of them outlives this process."""

import contextlib
import signal
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from .cgroups import Group

Command = Sequence[str | int | Path]
PATIENCE_S = 7200  # Long enough to copy a large state.


class Failed(Exception):
    """A program or a request failed."""


def command_line(command: Command, group: Group | None = None) -> list[str]:
    wrapper = group.wrapper() if group else []
    return [*wrapper, "setpriv", "--pdeathsig=KILL", *map(str, command)]


def run(command: Command, group: Group | None = None) -> str:
    """Run a program to its end, and return its output."""
    done = subprocess.run(command_line(command, group), capture_output=True, text=True, cwd="/")
    if done.returncode != 0:
        shown = " ".join(map(str, command))
        output = done.stderr or done.stdout
        raise Failed(f"{shown} exited with status {done.returncode}: {output[-1000:]}")
    return done.stdout


@contextlib.contextmanager
def printing(command: Command, output: Path, stop: signal.Signals) -> Iterator[Callable[[], None]]:
    """Run a program during the block. Yields a function that raises Failed if it has exited."""
    with output.open("w") as file:
        process = subprocess.Popen(command_line(command), stdout=file, stderr=file, cwd="/")

    def check() -> None:
        if process.poll() is not None:
            raise Failed(f"the load exited early: {output.read_text()[-1000:]}")

    try:
        yield check
    finally:
        process.send_signal(stop)
        process.wait()


@contextlib.contextmanager
def serving(
    command: Command,
    group: Group | None,
    log: Path,
    is_ready: Callable[[], bool],
    stop: signal.Signals = signal.SIGINT,
) -> Iterator[None]:
    """Start a server, wait until it is ready, and send it `stop` after the block."""
    with log.open("w") as output:
        server = subprocess.Popen(
            command_line(command, group), stderr=output, cwd="/", start_new_session=True
        )
    try:
        deadline = time.monotonic() + PATIENCE_S
        while not is_ready():
            if server.poll() is not None or time.monotonic() > deadline:
                raise Failed("the server did not become ready")
            time.sleep(0.1)
        yield
    except Failed as error:
        state = "is running" if server.poll() is None else f"exited with status {server.returncode}"
        tail = log.read_text().splitlines()[-5:]
        raise Failed("\n".join([str(error), f"{log.stem} {state}; its log ends:", *tail])) from None
    finally:
        server.send_signal(stop)
        server.wait()
