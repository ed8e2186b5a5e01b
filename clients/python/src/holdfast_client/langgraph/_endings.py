"""Detects a model's stream that ends early, which LangChain returns as if it were whole."""

from typing import Any, Self
from uuid import UUID

from langchain_core.callbacks import BaseCallbackHandler
from langchain_core.messages import AIMessage
from langchain_core.outputs import LLMResult

# The names that LangChain's packages have for the reason why a response has ended.
FINISH_SIGNS = "finish_reason", "stop_reason", "stopReason", "done_reason", "status"
# These report a usage from the start. Some other servers omit the reason, but end with their usage.
EARLY_USAGE = "anthropic", "google"


def _has_ended_early(message: AIMessage) -> bool:
    metadata = message.response_metadata
    if "model_provider" not in metadata or any(map(metadata.get, FINISH_SIGNS)):
        return False  # Mock models name no provider.
    has_usage = message.usage_metadata and message.usage_metadata["output_tokens"]
    return not has_usage or str(metadata["model_provider"]).startswith(EARLY_USAGE)


class EndingCheck(BaseCallbackHandler):
    """Fails the model's call. That is no outage: the provider would charge for each try."""

    raise_error = run_inline = True
    ignore_agent = ignore_chain = ignore_chat_model = True

    def __init__(self) -> None:
        self._streaming: set[UUID] = set()

    def __deepcopy__(self, memo: object) -> Self:
        """Returns self, because a copied config belongs to the same run."""
        return self

    def on_llm_new_token(self, *_: Any, run_id: UUID, **__: Any) -> None:
        self._streaming.add(run_id)

    def on_llm_end(self, response: LLMResult, *, run_id: UUID, **_: Any) -> None:
        generations = response.generations if run_id in self._streaming else []
        for message in (getattr(each, "message", None) for row in generations for each in row):
            if isinstance(message, AIMessage) and _has_ended_early(message):
                raise RuntimeError("the model's stream ended before its response was complete")
