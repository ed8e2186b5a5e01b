"""What an application's own routes and jobs can do with a chat."""

from collections.abc import Sequence
from typing import Any

from .. import _checks as check
from .._client import AsyncHoldfast
from ._chat import Chat
from ._options import Settings, check_client
from ._validation import check_messages


class ServerChat:
    """One user's chat, for code on the server.

    `session_id` is `safe_id(chat_id)`, as in the rows of sessions and tasks. If the chat belongs to
    another user, each method raises ChatRefused with the status 403.
    """

    def __init__(self, hf: AsyncHoldfast, *, agent_id: str, user_id: str, session_id: str) -> None:
        check_client(hf, "hf")
        check.label(user_id, "user_id")
        check.id(session_id, "session_id")
        self._chat = Chat(hf, "", user_id, Settings(agent_id), session_id)

    async def messages(self) -> list[dict[str, Any]]:
        """The messages that a page would show, without a running answer.

        The list is empty if there is no such chat.
        """
        return [entry.message for entry in (await self._chat.load(0)).entries]

    async def append(self, messages: Sequence[dict[str, Any]]) -> None:
        """Appends the messages whose id the chat lacks, so it can be repeated.

        It creates a missing chat, and starts no answer. While the chat is busy, it raises
        ChatRefused with the status 409.
        """
        check_messages(messages, "messages")
        check.json(messages, "messages")
        await self._chat.append(messages)

    async def stop(self) -> None:
        """Cancels the chat's answer, and the agent's other tasks that keep the chat busy."""
        await self._chat.stop()

    async def delete(self) -> None:
        """Cancels the chat's tasks, and deletes the chat. Its id cannot be used for a day."""
        await self._chat.delete()
