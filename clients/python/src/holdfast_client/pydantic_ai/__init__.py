"""Pydantic AI on durable steps."""

from . import _guard
from ._chat import answer_chat
from ._durability import HoldfastDurability, current_step, durable, write_draft

__all__ = ["HoldfastDurability", "answer_chat", "current_step", "durable", "write_draft"]

_guard.install()
