"""Stops a graph between two steps when its worker is closing, so that no node is cut off.

A RunControl would do that too, but a config can only pass one through a private key, which takes
the graph's store away from its nodes.
"""

import threading
from typing import Any, Self
from uuid import UUID

from langchain_core.callbacks import BaseCallbackHandler
from langgraph.errors import GraphDrained

from .._background.run import Run


class Drain(BaseCallbackHandler):
    """Refuses the root graph's nodes. Stopping a graph that a node calls would repeat that node."""

    raise_error = run_inline = True
    ignore_agent = ignore_chat_model = ignore_llm = True

    def __init__(self, run: Run) -> None:
        self._run, self._lock = run, threading.Lock()
        self._root: UUID | None = None
        self._step: int | None = None

    def __deepcopy__(self, memo: object) -> Self:
        """Returns self, because a copied config belongs to the same run."""
        return self

    def on_chain_start(
        self,
        *_: Any,
        run_id: UUID,
        parent_run_id: UUID | None = None,
        metadata: dict[str, Any] | None = None,
        **__: Any,
    ) -> None:
        step = (metadata or {}).get("langgraph_step")
        with self._lock:
            if self._root is None:
                self._root, self._step = run_id, step
            elif parent_run_id == self._root and step != self._step:  # Never within a step.
                if self._run.is_leaving():
                    self._run.must_release = True
                    raise GraphDrained("the worker is closing")
                self._step = step

    def on_chain_end(self, *_: Any, run_id: UUID, **__: Any) -> None:
        with self._lock:
            if run_id == self._root:  # The handler may use its config for another call.
                self._root = None

    on_chain_error = on_chain_end
