"""Names an agent's steps in one run of a task, and detects a replay that takes another path."""

import hashlib
import re
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager

from .._background.steps import Steps


def _short(text: str, most: int) -> str:
    """A step's name has at most 128 bytes, and a model can choose any id for a tool call."""
    is_plain = re.fullmatch(rf"[ -~]{{1,{most}}}", text)
    return text if is_plain else hashlib.sha256(text.encode(errors="replace")).hexdigest()[:32]


class Journal:
    def __init__(self, name: str) -> None:
        self._prefix = _short(name, 48)
        self.has_called_model = False
        """Whether the latest model call was executed, and not replayed."""
        self._is_running = False
        self._turn = 0  # The number of model calls.
        self._counts = Counter[str]()
        self._used: set[str] = set()
        self._stored: dict[tuple[str, int], set[str]] | None = None  # By kind and turn.

    @contextmanager
    def running(self, steps: Steps) -> Iterator[None]:
        """Parallel runs would get each other's stored responses."""
        if self._is_running:
            remedy = "put each run into its own durable(task, name=...)"
            steps.misuse(f"agent {self._prefix!r}", f"runs twice at the same time: {remedy}")
        self._is_running = True
        try:
            yield
        finally:
            self._is_running = False

    def name_of(self, kind: str, label: str) -> str:
        """The names of models and tools are left out, so a deployment can change them."""
        if kind == "model":
            self._turn, self.has_called_model = self._turn + 1, False
        name = f"{self._prefix}/{kind}/{self._turn}" + (label and f"/{_short(label, 60)}")
        self._counts[name] += 1
        name += f"#{self._counts[name]}" if self._counts[name] > 1 else ""
        self._used.add(name)
        return name

    def check(self, steps: Steps, kind: str, name: str, is_executing: bool) -> None:
        """Fails the task if a changed tool would repeat a call, or execute a rejected one.

        The records must be loaded, as they are when a step executes or has returned.
        """
        if self._stored is None:
            self._stored = {}
            for each in steps.history.positions if steps.history else ():
                if found := re.match(rf"{re.escape(self._prefix)}/(model|tool)/(\d+)", each):
                    self._stored.setdefault((found[1], int(found[2])), set()).add(each)
        remedy = "its tool or approval has changed. Deploy the earlier code, and retry the task"
        if kind == "model":
            self.has_called_model |= is_executing
            for skipped in self._stored.get(("tool", self._turn - 1), set()) - self._used:
                steps.misuse(f"step {skipped!r}", f"was executed, but not replayed: {remedy}")
        elif kind == "tool" and is_executing and ("model", self._turn + 1) in self._stored:
            steps.misuse(f"step {name!r}", f"was not executed in an earlier run: {remedy}")
