"""Keeps a retry from passing a breakpoint. LangGraph takes its input, None, as the approval."""

from typing import Self
from weakref import WeakKeyDictionary

from langgraph.callbacks import GraphCallbackHandler, GraphInterruptEvent
from langgraph.checkpoint.base import CheckpointTuple

from .. import AsyncTask, Fail, Task
from .._background.run import Run

# An entry of `channel_versions` that no channel has. LangGraph never marks it as seen, so
# `interrupt_before` applies again.
UNSEEN = "__holdfast_unseen"

# The keys of the graph runs whose handler has seen a breakpoint. It may then approve by itself.
_seen: WeakKeyDictionary[Run, set[str]] = WeakKeyDictionary()


class Breakpoints(GraphCallbackHandler):
    """`key` is that of the item that names the checkpoint at which this graph run has stopped."""

    raise_error = True
    # An async graph would call the handler in another thread for each of these events.
    ignore_agent = ignore_chain = ignore_chat_model = ignore_llm = True

    def __init__(self, task: Task | AsyncTask, user_id: str | None, key: str) -> None:
        self._items, self._user_id, self._key = task.client.as_sync().items, user_id, key
        self._seen = _seen.setdefault(task._run, set())

    def __deepcopy__(self, memo: object) -> Self:
        """Returns self, because a copied config belongs to the same run."""
        return self

    def rearm(self, saved: CheckpointTuple) -> None:
        """Makes LangGraph stop again at `interrupt_before`, at a checkpoint that this run added."""
        if saved.metadata.get("source") == "loop" and self._key not in self._seen:
            versions = saved.checkpoint["channel_versions"]
            versions[UNSEEN] = next(iter(versions.values()))

    def refuse_to_pass(self, stopped_at: str | None, newest_id: str) -> None:
        """Fails the task if the thread is still where `interrupt_after` has stopped it.

        Nothing makes LangGraph stop there again.
        """
        if stopped_at == newest_id and self._key not in self._seen:
            problem = "a further attempt would pass the breakpoint at which the graph has stopped"
            raise Fail(f"{problem}: ask for approvals with interrupt()", retry=False)

    def on_interrupt(self, event: GraphInterruptEvent) -> None:
        if event.interrupts:
            return
        self._seen.add(self._key)
        if event.status != "interrupt_before":
            self._items.put(self._key, event.checkpoint_id, user_id=self._user_id)
            # The checkpoint is stored before this event, so a crash in between leaves no marker.
            problem = "a crash could pass a breakpoint of interrupt_after, or one in a subgraph"
            remedy = "ask for approvals with interrupt(), or interrupt_before in the root graph"
            raise Fail(f"{problem}: {remedy}", retry=False)
