"""The session for the OpenAI Agents SDK."""

from ._session import HoldfastSession

__all__ = ["HoldfastSession"]
