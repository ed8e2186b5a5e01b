"""Serves the requests of `HoldfastChatTransport` and `HoldfastChats`."""

from collections.abc import Sequence
from functools import partial
from typing import Any

from starlette.requests import Request
from starlette.responses import Response

from .. import _checks as check
from .._client import AsyncHoldfast
from .._errors import HoldfastError, InvalidArgument, logger
from .._operation import encode
from .._rows import Page, SessionRow
from ._chat import Chat
from ._delta import to_delta
from ._errors import FULL, ChatRefused, is_full, public_error_of
from ._on_send import OnSend, run_on_send
from ._options import MAX_BODY_BYTES, ChatSessionFields, ChatTaskFields, Settings, check_client
from ._requests import (
    from_seq_in,
    integer_in,
    position_in,
    read_json,
    sending_in,
    task_in,
    title_in,
)
from ._search import CHATS_PER_REQUEST, search, terms_of
from ._stream import AnswerStream
from ._titles import summary_of
from ._values import Json

_check_request = check.rule(
    lambda value: isinstance(value, Request), "a Request of Starlette or FastAPI"
)
_check_search = check.fields({"query": lambda *_: None, "cursor": check.text}, ["query"])


def _json(body: object, status: int = 200) -> Response:
    return Response(encode(body), status, {"cache-control": "no-store"}, "application/json")


def _refusal_for(error: InvalidArgument | HoldfastError) -> ChatRefused:
    """What a page may learn of an error."""
    if isinstance(error, InvalidArgument):
        return ChatRefused(400, str(error))
    if is_full(error):
        return ChatRefused(409, FULL)
    if error.status in (400, 409, 410, 412, 413):
        return ChatRefused(
            error.status, error.problem.get("detail") or error.problem.get("title", "")
        )
    logger.warning("could not serve a chat: %s", error)
    doubt = "; the request may have been executed" if error.may_be_executed else ""
    return ChatRefused(503, f"the chat is unavailable{doubt}")


class _Call:
    """A request of a user who is signed in."""

    def __init__(self, request: Request, hf: AsyncHoldfast, user_id: str, settings: Settings):
        self._request = request
        self._query = request.query_params
        self._hf = hf
        self._user_id = user_id
        self._settings = settings

    async def serve(self) -> Response:
        match self._request.method, self._query.get("chat_action", ""):
            case "GET", "list":
                return await self._list()
            case "POST", "search":
                return await self._search()
            case "GET", "":
                return await self._get(self._chat())
            case "POST", "":
                return await self._send(self._chat())
            case "POST", "rename":
                await self._chat().rename(title_in(await self._body()))
            case "DELETE", "":
                await self._chat().stop(task_in(self._query))
            case "DELETE", "stop":
                await self._chat().stop()
            case "DELETE", "clear":
                await self._chat().clear(position_in(self._query))
            case "DELETE", "delete":
                await self._chat().delete()
            case _:
                return Response(None, 405, {"allow": "GET, POST, DELETE"})
        return _json({})

    def _chat(self) -> Chat:
        if not (chat_id := self._query.get("chat")):
            raise ChatRefused(400, "the parameter chat is missing")
        return Chat(self._hf, chat_id, self._user_id, self._settings)

    async def _body(self) -> Any:
        return await read_json(self._request, self._settings.max_body_bytes)

    async def _get(self, chat: Chat) -> Response:
        if (after_seq := integer_in(self._query, "after_seq")) is not None:
            await chat.existing_session()
            return AnswerStream(chat, after_seq)
        if "task" in self._query:
            task = await chat.task(task_in(self._query))
            return _json(task and {"status": task.status, "error": public_error_of(task)})
        from_seq = from_seq_in(self._query)
        return _json(to_delta(await chat.load(from_seq), from_seq))

    async def _send(self, chat: Chat) -> Response:
        position = position_in(self._query)
        sending = sending_in(await self._body())
        on_send, admit = self._settings.on_send, None
        if on_send is not None:
            admit = partial(run_on_send, on_send, self._request, self._user_id, self._query["chat"])
        state = await chat.send(sending, position, admit)
        return _json(to_delta(state, position.seen_seq or 0, sending.messages))

    async def _sessions(self, limit: int | None, cursor: str | None) -> Page[SessionRow]:
        return await self._hf.sessions.list(
            agent_id=self._settings.agent_id,
            user_id=self._user_id,
            sort="updated",
            limit=limit,
            consistency="linearizable",
        ).page(cursor)

    async def _list(self) -> Response:
        page = await self._sessions(integer_in(self._query, "limit"), self._query.get("cursor"))
        chats = [chat for session in page.items if (chat := summary_of(session))]
        return _json({"items": chats, "next_cursor": page.next_cursor})

    async def _search(self) -> Response:
        _check_search(body := await self._body(), "request")
        terms = terms_of(body["query"])
        page = await self._sessions(CHATS_PER_REQUEST, body.get("cursor"))
        hits: list[Json] = []
        async for found in search(self._hf, page.items, terms):
            if await self._request.is_disconnected():
                raise ChatRefused(408, "the request was aborted")
            hits += found
        return _json({"items": hits, "next_cursor": page.next_cursor})


async def chat_response(
    request: Request,
    hf: AsyncHoldfast,
    *,
    agent_id: str,
    user_id: str | None,
    session: ChatSessionFields | None = None,
    task: ChatTaskFields | None = None,
    initial_messages: Sequence[dict[str, Any]] = (),
    max_body_bytes: int = MAX_BODY_BYTES,
    on_send: OnSend | None = None,
) -> Response:
    """Serves GET, POST and DELETE of one path for `HoldfastChatTransport` and `HoldfastChats`.

    `agent_id` names the workers that answer. `user_id` is the user who sends the request, or None
    if nobody is signed in. An empty chat starts with `initial_messages`, which are stored with the
    user's first message. `on_send` runs at least once before each answer. It returns the `context`
    of the task's payload, or raises ChatRefused.

    A wrong argument raises InvalidArgument. A wrong request gets a response with a 4xx status.
    """
    _check_request(request, "request")
    check_client(hf, "hf")
    settings = Settings(
        agent_id,
        {} if session is None else session,
        {} if task is None else task,
        initial_messages,
        max_body_bytes,
        on_send,
    )
    if user_id is None or user_id == "":
        return _json({"message": "no user is signed in"}, 401)
    check.label(user_id, "user_id")
    try:
        return await _Call(request, hf, user_id, settings).serve()
    except (ChatRefused, InvalidArgument, HoldfastError) as error:
        refusal = error if isinstance(error, ChatRefused) else _refusal_for(error)
        code = {} if refusal.code is None else {"code": refusal.code}
        return _json({"message": str(refusal), **code}, refusal.status)
