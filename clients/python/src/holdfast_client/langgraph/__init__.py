"""The checkpointer for LangGraph."""

from ._saver import HoldfastSaver
from ._threads import Thread

__all__ = ["HoldfastSaver", "Thread"]
