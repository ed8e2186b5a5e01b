"""The Python programs of "tools/bench-compare chats". See clients/typescript/bench/chats.

usage: chats.py pydantic-ai|langgraph route PORT
       chats.py pydantic-ai|langgraph worker
       chats.py pydantic-ai|langgraph server PORT
"""

import asyncio
import json
import logging
import os
import sys
from collections.abc import AsyncIterator, Awaitable, Callable
from functools import partial
from typing import Any

from starlette.requests import Request
from starlette.responses import Response, StreamingResponse

from holdfast_client import AsyncHoldfast, AsyncTask

Respond = Callable[[Request], Awaitable[Response]]
# A framework's handler of a task, and its handler of a page's request without Holdfast.
Stack = tuple[Callable[[AsyncTask], Awaitable[object]], Respond]


async def tokens_for(question: str) -> AsyncIterator[str]:
    count, pause_ms = question.split()
    for i in range(int(count)):
        if i > 0:
            await asyncio.sleep(float(pause_ms) / 1000)
        yield f" {i}"


def with_pydantic_ai(_hf: AsyncHoldfast) -> Stack:
    from pydantic_ai import Agent
    from pydantic_ai.models.function import FunctionModel
    from pydantic_ai.ui.vercel_ai import VercelAIAdapter

    from holdfast_client.pydantic_ai import HoldfastDurability, answer_chat, write_draft

    def stream(messages: list[Any], _info: object) -> AsyncIterator[str]:
        return tokens_for(messages[-1].parts[-1].content)

    model = FunctionModel(stream_function=stream)
    durability = HoldfastDurability(event_stream_handler=write_draft)
    agent, plain = Agent(model, name="assistant", capabilities=[durability]), Agent(model)
    return partial(answer_chat, agent=agent), partial(VercelAIAdapter.dispatch_request, agent=plain)


def with_langgraph(hf: AsyncHoldfast) -> Stack:
    from langchain.agents import create_agent
    from langchain_core.language_models import GenericFakeChatModel
    from langchain_core.messages import AIMessageChunk, BaseMessage
    from langchain_core.outputs import ChatGenerationChunk

    from holdfast_client.langgraph import HoldfastSaver, answer_chat

    class Counter(GenericFakeChatModel):
        async def _astream(
            self, messages: list[BaseMessage], *_: Any, **__: Any
        ) -> AsyncIterator[ChatGenerationChunk]:
            async for token in tokens_for(messages[-1].text):
                yield ChatGenerationChunk(message=AIMessageChunk(content=token))

    model = Counter(messages=iter(()))
    graph = create_agent(model, checkpointer=HoldfastSaver(hf))
    plain: Any = create_agent(model)

    def event(kind: str, **fields: str) -> str:
        return f"data: {json.dumps({'type': kind, **fields})}\n\n"

    async def events_for(question: str) -> AsyncIterator[str]:
        yield event("text-start", id="t")
        async for chunk, _ in plain.astream({"messages": [question]}, stream_mode="messages"):
            yield event("text-delta", id="t", delta=chunk.text)
        yield event("text-end", id="t")

    async def respond(request: Request) -> Response:
        """LangGraph has no adapter for the AI SDK in Python. This one handles only text."""
        question = (await request.json())["messages"][-1]["parts"][0]["text"]
        return StreamingResponse(events_for(question), media_type="text/event-stream")

    return partial(answer_chat, graph=graph), respond


def serve(port: str, methods: list[str], respond: Respond) -> None:
    import uvicorn
    from fastapi import FastAPI

    app = FastAPI()

    @app.api_route("/api/chat", methods=methods)
    async def chat(request: Request) -> Response:
        return await respond(request)

    uvicorn.run(app, port=int(port), log_level="warning")


def main(framework: str, command: str, port: str = "") -> None:
    logging.basicConfig()
    hf = AsyncHoldfast()
    if command == "route":
        from holdfast_client.ai import chat_response

        def route(request: Request) -> Awaitable[Response]:
            return chat_response(request, hf, agent_id="assistant", user_id="ada")

        serve(port, ["GET", "POST", "DELETE"], route)
        return
    answer, respond = {"pydantic-ai": with_pydantic_ai, "langgraph": with_langgraph}[framework](hf)
    if command == "server":
        serve(port, ["POST"], respond)
    else:
        hf.worker("assistant", answer, concurrency=int(os.environ["CONCURRENCY"])).run()


if __name__ == "__main__":
    main(*sys.argv[1:])
