"""The route for the AI SDK's chats. It stores them exactly as the TypeScript client does."""

from ._threads import chat_thread_id

__all__ = ["chat_thread_id"]
