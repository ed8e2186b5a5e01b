"""Tells the tokens of a model that a tool has called from those of the chat's answer."""

from collections.abc import Callable
from typing import Any, Self
from uuid import UUID

from langchain_core.callbacks import BaseCallbackHandler
from langchain_core.outputs import ChatGenerationChunk


class ToolModels(BaseCallbackHandler):
    """Follows the runs that descend from a tool's run.

    An open tool call cannot tell this, because a call that only routes never gets a result.
    """

    # It must see each token before the graph's stream does. LangGraph adds its own handler last.
    raise_error = run_inline = True

    def __init__(self, on_tool: Callable[[], None]) -> None:
        """`on_tool` is called when a tool begins."""
        self._on_tool = on_tool
        self.message_ids: set[str | None] = set()
        self._runs: set[UUID] = set()

    def __deepcopy__(self, memo: object) -> Self:
        """Returns self, because a copied config belongs to the same run."""
        return self

    def on_tool_start(self, *_: Any, run_id: UUID, **__: Any) -> None:
        self._runs.add(run_id)
        self._on_tool()

    def _on_start(
        self, *_: Any, run_id: UUID, parent_run_id: UUID | None = None, **__: Any
    ) -> None:
        if parent_run_id in self._runs:
            self._runs.add(run_id)

    on_chain_start = on_chat_model_start = on_retriever_start = _on_start

    def on_llm_new_token(self, *_: Any, run_id: UUID, chunk: object = None, **__: Any) -> None:
        if run_id in self._runs and isinstance(chunk, ChatGenerationChunk):
            self.message_ids.add(chunk.message.id)
