"""Pydantic AI on durable steps."""

from ._chat import answer_chat
from ._durability import HoldfastDurability, current_step, durable, write_draft

__all__ = ["HoldfastDurability", "answer_chat", "current_step", "durable", "write_draft"]
