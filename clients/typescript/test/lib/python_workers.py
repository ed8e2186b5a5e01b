"""A worker for the agent "assistant", with the scripted assistant of the Python client's tests.

The item `framework` says who answers: "pydantic_ai", "langgraph", or another worker. It can also
name a `service` of reasoning-services.js, its `url`, and after how many events to `stop`.
The item `recorded/TASK` gets the chunks of each complete answer.
"""

import asyncio
import functools
import os
import ssl
from contextvars import ContextVar

import httpx2
from pydantic_ai import ToolReturn
from pydantic_ai.ui.vercel_ai.response_types import DataChunk, FileChunk, SourceUrlChunk

from chat_lib import Assistant
from holdfast_client import Holdfast, Release
from holdfast_client.ai._answer import attempt

hf = Holdfast()
streams = ContextVar("streams")
tls = ssl.create_default_context()  # Each new one takes 20 ms.


class Citing(Assistant):
    def tools(self):
        return [*super().tools(), cite]


class RecordedStream(attempt.Stream):
    def __init__(self, *given):
        super().__init__(*given)
        streams.get().append(self)


def cite() -> ToolReturn:
    """Writes each kind of part that a tool can add to an answer."""
    parts = [DataChunk(type="data-step", id="a", data=each) for each in (1, None)]
    parts += [SourceUrlChunk(source_id="s", url="https://example.com")]
    parts += [FileChunk(url="data:image/png;base64,AAAA", media_type="image/png")]
    return ToolReturn("seen", metadata=parts)


def stopping_client(task, left):
    """An HTTP client that stops the task when the model has read so many events."""

    class Events(httpx2.AsyncByteStream):
        def __init__(self, body):
            self._body = body

        async def __aiter__(self):
            nonlocal left
            for event in b"".join([piece async for piece in self._body]).split(b"\n\n")[:-1]:
                yield event + b"\n\n"
                if (left := left - 1) == 0:
                    await hf.as_async().tasks.cancel(task.id)
                    await asyncio.Event().wait()

    async def on_response(response):
        if response.is_success:
            response.stream = Events(response.stream)

    hooks = {"response": [on_response]}
    return httpx2.AsyncClient(verify=tls, trust_env=False, timeout=None, event_hooks=hooks)


def model_of(service, **connection):
    if service == "openai":
        from pydantic_ai.models.openai import OpenAIResponsesModel
        from pydantic_ai.providers.openai import OpenAIProvider

        return OpenAIResponsesModel("gpt-5", provider=OpenAIProvider(**connection))
    if service == "anthropic":
        from pydantic_ai.models.anthropic import AnthropicModel
        from pydantic_ai.providers.anthropic import AnthropicProvider

        return AnthropicModel("claude-sonnet-4-5", provider=AnthropicProvider(**connection))
    from pydantic_ai.models.google import GoogleModel
    from pydantic_ai.providers.google import GoogleProvider

    return GoogleModel("gemini-3-pro-preview", provider=GoogleProvider(**connection))


async def answer(task):
    streams.set([])
    choice = (await task.client.items.get("framework")).value
    if isinstance(choice, dict):
        http = stopping_client(task, choice.get("stop", -1))
        model = model_of(
            choice["service"], base_url=choice["url"], api_key="none", http_client=http
        )
        return await assistant.handler("pydantic_ai", model)(task)
    if choice not in ("pydantic_ai", "langgraph"):
        raise Release(10)
    await task.client.items.put("worker", os.getpid())
    base = (await task.client.sessions.events(task.session_id).to_list())[-1].data
    result = await handler_of(choice)(task)
    for stream in streams.get():
        task.effects.items.put(f"recorded/{task.id}", {"base": base, "chunks": stream.chunks()})
    return result


assistant = Citing(hf)
handler_of = functools.cache(assistant.handler)
attempt.Stream = RecordedStream
hf.worker("assistant", answer, concurrency=4, ttl_ms=5000).run()
