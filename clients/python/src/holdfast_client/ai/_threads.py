"""The LangGraph thread of a chat."""

from .._client import AsyncHoldfast
from .._ids import safe_id


def chat_thread_id(session_id: str) -> str:
    """Returns the id of the LangGraph thread that belongs to the chat in this session.

    A page chooses its chat's id, so the prefix keeps it from the application's other threads.
    """
    return f"ai-chat.{session_id}"


async def delete_thread(hf: AsyncHoldfast, session_id: str) -> None:
    """Does what `HoldfastSaver.adelete_thread` does, because a route need not have LangGraph."""
    segment = safe_id(chat_thread_id(session_id))
    await hf.items.delete_prefix(f"lg-py/t/{segment}/c/")  # No checkpoint outlives its values.
    await hf.items.delete_prefix(f"lg-py/t/{segment}/")
    await hf.items.delete(f"lg-py/threads/{segment}")
