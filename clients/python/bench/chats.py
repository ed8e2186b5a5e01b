"""The Python route and workers of "tools/bench-compare chats". See clients/typescript/bench/chats.

usage: chats.py pydantic-ai|langgraph route PORT
       chats.py pydantic-ai|langgraph worker
"""

import asyncio
import logging
import os
import sys
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from functools import partial
from typing import Any

from holdfast_client import AsyncHoldfast, AsyncTask

ANSWERS_ALONE = 50

# A framework's handler of a task, and a function that streams an answer without Holdfast.
Stack = tuple[Callable[[AsyncTask], Awaitable[object]], Callable[[str], Awaitable[None]]]

last_question = ""


async def tokens_for(question: str) -> AsyncIterator[str]:
    global last_question
    last_question = question
    count, pause_ms = question.split()
    for i in range(int(count)):
        if i > 0:
            await asyncio.sleep(float(pause_ms) / 1000)
        yield f" {i}"


def with_pydantic_ai(_hf: AsyncHoldfast) -> Stack:
    from pydantic_ai import Agent
    from pydantic_ai.models.function import FunctionModel

    from holdfast_client.pydantic_ai import HoldfastDurability, answer_chat, write_draft

    def stream(messages: list[Any], _info: object) -> AsyncIterator[str]:
        return tokens_for(messages[-1].parts[-1].content)

    model = FunctionModel(stream_function=stream)
    durability = HoldfastDurability(event_stream_handler=write_draft)
    agent, plain = Agent(model, name="assistant", capabilities=[durability]), Agent(model)

    async def discard(_context: object, events: Any) -> None:
        async for _ in events:
            pass

    async def alone(question: str) -> None:
        await plain.run(question, event_stream_handler=discard)

    return partial(answer_chat, agent=agent), alone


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
    graph, plain = create_agent(model, checkpointer=HoldfastSaver(hf)), create_agent(model)

    async def alone(question: str) -> None:
        given: Any = {"messages": [question]}
        async for _ in plain.astream(given, stream_mode="messages"):
            pass

    return partial(answer_chat, graph=graph), alone


async def work(framework: str) -> None:
    hf = AsyncHoldfast()
    answer, alone = {"pydantic-ai": with_pydantic_ai, "langgraph": with_langgraph}[framework](hf)
    worker = hf.worker("assistant", answer, concurrency=int(os.environ["CONCURRENCY"]))
    serving = asyncio.create_task(worker.serve())
    await asyncio.to_thread(sys.stdin.read)
    worker.close()
    await serving

    question, before = f"{last_question.split()[0]} 1", time.process_time()
    await asyncio.gather(*(alone(question) for _ in range(ANSWERS_ALONE)))
    print(1e6 * (time.process_time() - before) / ANSWERS_ALONE)


def serve(port: int) -> None:
    import uvicorn
    from fastapi import FastAPI, Request, Response

    from holdfast_client.ai import chat_response

    hf, app = AsyncHoldfast(), FastAPI()

    @app.api_route("/api/chat", methods=["GET", "POST", "DELETE"])
    async def chat(request: Request) -> Response:
        return await chat_response(request, hf, agent_id="assistant", user_id="ada")

    uvicorn.run(app, port=port, log_level="warning")


if __name__ == "__main__":
    logging.basicConfig()
    if sys.argv[2] == "route":
        serve(int(sys.argv[3]))
    else:
        asyncio.run(work(sys.argv[1]))
