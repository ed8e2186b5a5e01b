"""The real model classes and the paying tools for the Python programs, at the current gate."""

import asyncio
import functools
import os
import ssl
from urllib.request import ProxyHandler, build_opener

import openai

_context = functools.cache(ssl.create_default_context)  # Each new one takes 20 ms.


def client():
    http = openai.DefaultAsyncHttpxClient(verify=_context(), trust_env=False)
    url = f"{os.environ['GATE']}/model"
    return openai.AsyncOpenAI(base_url=url, api_key="none", max_retries=0, http_client=http)


def pydantic_model():
    from pydantic_ai.models.openai import OpenAIChatModel
    from pydantic_ai.providers.openai import OpenAIProvider

    return OpenAIChatModel("mock", provider=OpenAIProvider(openai_client=client()))


def langchain_model():
    from langchain_openai import ChatOpenAI

    root = client()
    return ChatOpenAI(
        model="mock", api_key="none", root_async_client=root, async_client=root.chat.completions
    )


def paying(name):
    """A blocking tool with this name."""
    url = f"{os.environ['GATE']}/payments/{name}"

    def tool() -> str:
        """Pays."""
        with build_opener(ProxyHandler({})).open(url, b"") as response:
            return response.read().decode()

    tool.__name__ = tool.__qualname__ = name
    return tool


def paying_async(name):
    """The same as a coroutine function. Like a real payment, it cannot be undone by cancelling."""
    blocking = paying(name)

    @functools.wraps(blocking)
    async def tool() -> str:
        return await asyncio.to_thread(blocking)

    return tool


def plain_model():
    """Returns a function from a question to its answer."""
    create = client().chat.completions.create

    async def model(content):
        response = await create(model="mock", messages=[{"role": "user", "content": content}])
        return response.choices[0].message.content

    return model


def streaming_model():
    """Returns a generator of an answer's words, which raises if the stream ends early."""
    create = client().chat.completions.create

    async def model(content):
        messages, choice = [{"role": "user", "content": content}], None
        async for chunk in await create(model="mock", messages=messages, stream=True):
            (choice,) = chunk.choices
            yield choice.delta.content or ""
        if choice is None or choice.finish_reason is None:
            raise EOFError("the model's stream has ended early")

    return model
