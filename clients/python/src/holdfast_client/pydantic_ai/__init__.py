"""Pydantic AI on durable steps."""

from ._durability import HoldfastDurability, current_step, durable, write_draft

__all__ = ["HoldfastDurability", "current_step", "durable", "write_draft"]
