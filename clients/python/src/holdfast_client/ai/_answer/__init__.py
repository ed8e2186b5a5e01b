"""The worker's side of a chat, which the integrations of Pydantic AI and LangGraph share.

It is private, because it relies on a framework that replays its own work: each attempt must produce
the whole answer, and must not repeat a finished tool call.
"""
