"""The route for the AI SDK's chats. It stores them exactly as the TypeScript client does."""

from typing import TYPE_CHECKING

from ._errors import ChatRefused
from ._on_send import ChatSend
from ._options import ChatSessionFields, ChatTaskFields
from ._server_chat import ServerChat
from ._threads import chat_thread_id

if TYPE_CHECKING:
    from ._route import chat_response
else:

    def __getattr__(name: str) -> object:
        """Imports the route on demand, because workers use this package without Starlette."""
        if name != "chat_response":
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        from ._route import chat_response

        return chat_response


__all__ = [
    "ChatRefused",
    "ChatSend",
    "ChatSessionFields",
    "ChatTaskFields",
    "ServerChat",
    "chat_response",
    "chat_thread_id",
]
