"""The checkpointer and the store for LangGraph."""

from ._chat import answer_chat
from ._saver import HoldfastSaver
from ._store import HoldfastStore
from ._store_index import HoldfastIndexConfig
from ._threads import Thread

__all__ = ["HoldfastIndexConfig", "HoldfastSaver", "HoldfastStore", "Thread", "answer_chat"]
