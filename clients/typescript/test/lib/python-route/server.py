"""The route and ServerChat for adapter.js, which sends their arguments in the header `settings`."""

import asyncio
import json
from functools import lru_cache, partial
from typing import Any
from urllib.parse import unquote
from urllib.request import ProxyHandler, build_opener

from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.types import Receive, Scope, Send

from holdfast_client import AsyncHoldfast
from holdfast_client.ai import ChatRefused, ChatSend, ServerChat, chat_response


@lru_cache(maxsize=32)
def client_with(options: str) -> AsyncHoldfast:
    return AsyncHoldfast(**json.loads(options))


def post(url: str, body: object) -> Any:
    with build_opener(ProxyHandler({})).open(url, json.dumps(body).encode()) as response:
        return json.load(response)


async def call_on_send(url: str, send: ChatSend) -> Any:
    """Runs the test's function, and repeats what it has done. Its last argument can be options."""
    given = {name: getattr(send, name) for name in ("user_id", "chat_id", "changed", "body")}
    outcome = await asyncio.to_thread(post, url, given)
    if "refusal" in outcome:
        raise ChatRefused(*outcome["refusal"])
    for group, method, words in outcome["effects"]:
        options = words.pop() if isinstance(words[-1], dict) else {}
        getattr(getattr(send.effects, group), method)(*words, **options)
    return outcome.get("context")


async def call_method(chat: ServerChat, request: Request) -> Response:
    method = getattr(chat, request.url.path[1:])
    try:
        return JSONResponse({"result": await method(*await request.json())})
    except ChatRefused as error:
        return JSONResponse({"refusal": [error.status, str(error)]})


async def app(scope: Scope, receive: Receive, send: Send) -> None:
    if scope["type"] != "http":
        return
    request = Request(scope, receive)
    settings = json.loads(unquote(request.headers["settings"]))
    hf = client_with(json.dumps(settings.pop("client")))
    if "on_send" in settings:
        settings["on_send"] = partial(call_on_send, settings["on_send"])
    if "session_id" in settings:
        response = await call_method(ServerChat(hf, **settings), request)
    else:
        response = await chat_response(request, hf, **settings)
    await response(scope, receive, send)
