"""Lets a graph's running nodes finish, so that the next attempt does not repeat their work.

- If a node fails, its error waits for its siblings, whose results LangGraph would drop.
- If the task is cancelled, the nodes that run tools may finish, and no other work begins.
- If the worker is closing, the graph stops between two steps. A RunControl would do that too, but a
  config can only pass one through a private key, which takes the graph's store away from its nodes.
"""

import asyncio
import inspect
import math
import threading
import time
from collections.abc import Generator
from dataclasses import dataclass, field
from typing import Any, Self
from uuid import UUID

from langchain_core.callbacks import BaseCallbackHandler
from langgraph.errors import GraphBubbleUp, GraphDrained

from .._background.endings import RunEnded
from .._background.run import Run
from .._background.step import enclosing_step
from .._background.steps import STOPPED_TOOLS_S
from .._time import now

# How long a node's error waits for its siblings, which may themselves wait for that node's retry.
SIBLINGS_S = 20
# How long it waits for a result to be stored. Some graphs store none before their end.
RESULT_S = 1
POLL_S = 0.02

Metadata = dict[str, Any] | None


@dataclass(eq=False)
class _Node:
    path: str
    """Its `langgraph_checkpoint_ns`, which the runs inside it share. It ends with its task id."""
    parent: UUID | None
    """The run of its graph, or of the node that has called it as a task."""
    step: int | None
    due: float = math.inf
    """When the siblings stop waiting for the result of this node, once it has returned."""
    tools: set[UUID] = field(default_factory=set)

    @property
    def task_id(self) -> str:
        return self.path.rpartition(":")[2]


class _Wait:
    """Waits for a failed node's siblings. It is no coroutine, so a sync graph may drop it."""

    def __init__(self, siblings: set[_Node]) -> None:
        self._siblings, self._end = siblings, now() + SIBLINGS_S * 1000

    def _is_over(self) -> bool:
        return now() >= min(self._end, max((x.due for x in [*self._siblings]), default=0))

    def block(self) -> None:
        while not self._is_over():
            time.sleep(POLL_S)

    def __await__(self) -> Generator[Any]:
        while not self._is_over():
            yield from asyncio.sleep(POLL_S).__await__()


def _is_async() -> bool:
    try:
        return asyncio.get_running_loop().is_running()
    except RuntimeError:
        return False


def _path_of(metadata: Metadata) -> str:
    return str((metadata or {}).get("langgraph_checkpoint_ns", ""))


class Nodes(BaseCallbackHandler):
    raise_error = run_inline = True

    def __init__(self, run: Run) -> None:
        self._run, self._lock = run, threading.RLock()
        self._may_drain = enclosing_step(run) is None  # The graph's stop would fail a step.
        self.stop_delay_s: float = STOPPED_TOOLS_S
        self._root: UUID | None = None
        self._step: int | None = None
        self._running: dict[UUID, _Node] = {}
        self._by_path: dict[str, _Node] = {}
        self._tools: dict[UUID, _Node] = {}  # By the runs of the running tools.
        self._returned: dict[str, _Node] = {}  # By LangGraph's task id, until they are finished.
        # By parent: the nodes of the current step whose results are not stored yet.
        self._unfinished: dict[UUID | None, set[_Node]] = {}

    def __deepcopy__(self, memo: object) -> Self:
        """Returns self, because a copied config belongs to the same run."""
        return self

    def on_chain_start(
        self,
        *_: Any,
        run_id: UUID,
        parent_run_id: UUID | None = None,
        metadata: Metadata = None,
        **__: Any,
    ) -> None:
        path, step = _path_of(metadata), (metadata or {}).get("langgraph_step")
        with self._lock:
            if self._root is None:
                self._root, self._step = run_id, step
            elif path and path not in self._by_path:
                self._refuse_if_stopped()
                if parent_run_id == self._root and step != self._step:
                    self._begin_root_step(step)
                self._add(run_id, _Node(path, parent_run_id, step))

    def _begin_root_step(self, step: int | None) -> None:
        """Stopping within a step, or in a graph that a node calls, would repeat a node."""
        if self._run.stop_reason == "cancelled" and self._run.interrupt is None:
            raise RunEnded("the task was cancelled")  # Nothing else stops a sync handler.
        if self._may_drain and self._run.is_leaving():
            self._run.must_release = True
            raise GraphDrained("the worker is closing")
        self._step = step

    def _refuse_if_stopped(self) -> None:
        if self._run.is_stop_delayed:
            raise RunEnded("the task was cancelled")

    def _add(self, run_id: UUID, node: _Node) -> None:
        siblings = self._unfinished.setdefault(node.parent, set())
        while siblings and (other := next(iter(siblings))).step != node.step:
            self._finish(other)
        siblings.add(node)
        self._running[run_id] = self._by_path[node.path] = node

    def _finish(self, node: _Node) -> None:
        with self._lock:
            self._unfinished.get(node.parent, set()).discard(node)
            self._returned.pop(node.task_id, None)
        self._run.allow_stop(node)

    def _end(self, run_id: UUID) -> _Node | None:
        """Returns the run's node, if it is one."""
        with self._lock:
            if run_id == self._root:  # The handler may use its config for another call.
                self._root = None
            children = self._unfinished.pop(run_id, set())
            if node := self._running.pop(run_id, None):
                del self._by_path[node.path]
        for child in children:
            self._finish(child)
        return node

    def on_chain_end(self, *_: Any, run_id: UUID, **__: Any) -> None:
        if node := self._end(run_id):
            node.due = now() + RESULT_S * 1000
            self._returned[node.task_id] = node

    def on_stored(self, task_id: str) -> None:
        """The saver calls this when it has stored a node's writes."""
        if node := self._returned.get(task_id):
            self._finish(node)

    @inspect.markcoroutinefunction
    def on_chain_error(self, error: BaseException, *, run_id: UUID, **_: Any) -> _Wait:
        if (node := self._end(run_id)) is None:
            return _Wait(set())
        self._finish(node)
        is_failure = not isinstance(error, GraphBubbleUp | asyncio.CancelledError)
        wait = _Wait(self._unfinished.get(node.parent, set()) if is_failure else set())
        if not _is_async():
            wait.block()
        return wait

    def on_chat_model_start(self, *_: Any, metadata: Metadata = None, **__: Any) -> None:
        node = self._by_path.get(_path_of(metadata))
        if node and not node.tools:  # A running tool may call a model.
            self._refuse_if_stopped()
            self._run.allow_stop(node)

    def on_tool_start(self, *_: Any, run_id: UUID, metadata: Metadata = None, **__: Any) -> None:
        if node := self._by_path.get(_path_of(metadata)):
            if not node.tools:
                self._refuse_if_stopped()
            node.tools.add(run_id)
            self._tools[run_id] = node
            self._run.delay_stop(node, self.stop_delay_s)

    def on_tool_end(self, *_: Any, run_id: UUID, **__: Any) -> None:
        if node := self._tools.pop(run_id, None):
            node.tools.discard(run_id)

    on_tool_error = on_tool_end
