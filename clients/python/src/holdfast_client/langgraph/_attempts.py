"""The state that lets a retried task continue the graph run that `prepare` started.

Every attempt resumes the graph with the same answers, and LangGraph appends each answer to those
that a node already has. So rewind() hides the answers of earlier attempts, or they would count
twice.
"""

import re
from collections.abc import Sequence
from typing import Any

from langgraph.checkpoint.base import PendingWrite
from langgraph.checkpoint.serde.types import INTERRUPT, RESUME

from .. import AsyncTask, Task
from ._breakpoints import Breakpoints
from ._layout import Answer, RunRecord, ThreadKeys, WritesRecord
from ._nodes import Nodes
from ._plans import Write
from ._requests import Row

# The task id that LangGraph gives to writes that come from a `Command`.
NO_TASK = "00000000-0000-0000-0000-000000000000"


def is_interrupt_id(value: object) -> bool:
    return isinstance(value, str) and re.fullmatch("[0-9a-f]{32}", value) is not None


def interrupt_ids(value: Any) -> list[str]:
    """Returns the ids in a value that was written to the INTERRUPT channel."""
    interrupts = value if isinstance(value, list | tuple) else [value]
    return [one.id for one in interrupts if is_interrupt_id(getattr(one, "id", None))]


class Attempt:
    def __init__(
        self,
        task: Task | AsyncTask,
        user_id: str | None,
        writer: str,
        keys: ThreadKeys,
        run: RunRecord,
    ) -> None:
        self.task_id, self.client = task.id, task.client
        self.user_id = user_id  # The user that the config, the task or its session names.
        # Identifies the graph run in stored records, even if a later task reuses the task id.
        self.writer = writer
        # These writes are added to every commit of the run, until one commit has succeeded.
        self.unstored = [Write(keys.run(writer), run), Write(keys.last_run, {"writer": writer})]
        self.base = run["base"]
        self.breakpoints = Breakpoints(task, user_id, keys.breakpoint(writer))
        self.nodes = Nodes(task._run)
        self.answers: dict[str, Answer] = {}  # This run's answers, by LangGraph's task id.
        self._keys = keys
        self._open, self._answered = set(run["open"]), set(run["answered"])

    def __deepcopy__(self, memo: object) -> "Attempt":
        """Returns self, because a copied config belongs to the same run."""
        return self

    def mark_interrupts(self, writes: Sequence[tuple[str, Any]]) -> list[Write]:
        """Returns writes that record the time of each new interrupt in `writes`.

        An older answer without an interrupt id then cannot match the new interrupt. Returns no
        writes if the thread had no open interrupt when the run began.
        """
        return [
            Write(self._keys.interrupt(id), {}, must_be_new=True, or_skip=True)
            for channel, value in writes
            if channel == INTERRUPT and self._open
            for id in interrupt_ids(value)
            if id not in self._open
        ]

    def rewind(
        self, rows: list[Row[WritesRecord]], writes: list[PendingWrite]
    ) -> list[PendingWrite]:
        """Returns the pending writes without the answers that this graph run has already given.

        Also omits an answer that a `Command` gave without an interrupt id.
        """
        counts = {task: len(value) for task, c, value in writes if c == RESUME and task != NO_TASK}
        answers = {
            task: Answer(id=id, index=counts.get(task, 0))
            for task, channel, value in writes
            if channel == INTERRUPT
            for id in interrupt_ids(value)
            if id in self._answered
        }
        for record in (row.value for row in rows):
            stored, task = record.get("answer"), record["task_id"]
            # If the node is interrupted again, ignore another run's stored answer. Its id may match
            # only because some versions of LangGraph give all interrupts of a node the same id.
            is_next = task in answers and record.get("writer") != self.writer
            if stored and stored["id"] in self._answered and not is_next:
                answers[task] = stored
        self.answers.update(answers)
        return [
            (task, c, value[: answers[task]["index"]] if c == RESUME and task in answers else value)
            for task, c, value in writes
            if (task, c) != (NO_TASK, RESUME)
        ]
