"""The route for adapter.js, which sends the route's arguments in the header `settings`."""

import json
from functools import lru_cache
from urllib.parse import unquote

from starlette.requests import Request
from starlette.types import Receive, Scope, Send

from holdfast_client import AsyncHoldfast
from holdfast_client.ai import chat_response


@lru_cache(maxsize=32)
def client_with(options: str) -> AsyncHoldfast:
    return AsyncHoldfast(**json.loads(options))


async def app(scope: Scope, receive: Receive, send: Send) -> None:
    if scope["type"] != "http":
        return
    request = Request(scope, receive)
    settings = json.loads(unquote(request.headers["settings"]))
    hf = client_with(json.dumps(settings.pop("client")))
    response = await chat_response(request, hf, **settings)
    await response(scope, receive, send)
