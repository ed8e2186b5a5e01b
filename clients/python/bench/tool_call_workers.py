"""The Python workers of tool_calls.py, which describes the protocol.

usage: tool_call_workers.py pydantic-ai|langgraph AGENT_ID
"""

import asyncio
import json
import logging
import os
import sys
from collections.abc import AsyncIterator, Awaitable, Callable
from functools import partial
from typing import Any

from holdfast_client import AsyncHoldfast, AsyncTask

REPORT = [f" {i}" for i in range(20)]

# A framework's handler of a task, and a function that streams an answer without Holdfast.
Stack = tuple[Callable[[AsyncTask], Awaitable[object]], Callable[[str], Awaitable[None]]]


async def read(size: int) -> str:
    """Reads a document."""
    return os.urandom(size // 2).hex()  # The nodes compress their log.


async def next_call(question: str, messages: int) -> dict[str, str] | None:
    calls, size, pause_ms = map(int, question.split())
    await asyncio.sleep(pause_ms / 1000)
    call = {"name": "read", "args": json.dumps({"size": size}), "id": f"call-{messages // 2}"}
    return call if messages // 2 < calls else None


def with_pydantic_ai(_hf: AsyncHoldfast) -> Stack:
    from pydantic_ai import Agent, UsageLimits
    from pydantic_ai.models.function import DeltaToolCall, FunctionModel
    from pydantic_ai.ui.vercel_ai import VercelAIAdapter
    from pydantic_ai.ui.vercel_ai.request_types import SubmitMessage

    from holdfast_client.pydantic_ai import HoldfastDurability, answer_chat, write_draft

    async def stream(messages: list[Any], _info: object) -> AsyncIterator[Any]:
        if call := await next_call(messages[0].parts[-1].content, len(messages)):
            yield {0: DeltaToolCall(call["name"], call["args"], tool_call_id=call["id"])}
        for token in () if call else REPORT:
            yield token

    model, limits = FunctionModel(stream_function=stream), UsageLimits(request_limit=None)
    durability = HoldfastDurability(event_stream_handler=write_draft)
    agent = Agent(model, name="assistant", tools=[read], capabilities=[durability])
    plain = Agent(model, tools=[read])

    async def alone(question: str) -> None:
        message = {"id": "q", "role": "user", "parts": [{"type": "text", "text": question}]}
        request = SubmitMessage.model_validate({"id": "chat", "messages": [message]})
        adapter = VercelAIAdapter(plain, request)
        async for _ in adapter.encode_stream(adapter.run_stream(usage_limits=limits)):
            pass

    return partial(answer_chat, agent=agent, usage_limits=limits), alone


def with_langgraph(hf: AsyncHoldfast) -> Stack:
    from langchain.agents import create_agent
    from langchain_core.language_models import GenericFakeChatModel
    from langchain_core.messages import AIMessageChunk, BaseMessage
    from langchain_core.outputs import ChatGenerationChunk
    from langgraph.checkpoint.memory import InMemorySaver

    from holdfast_client.langgraph import HoldfastSaver, answer_chat

    class Reader(GenericFakeChatModel):
        def bind_tools(self, *_: Any, **__: Any) -> Any:
            return self

        async def _astream(
            self, messages: list[BaseMessage], *_: Any, **__: Any
        ) -> AsyncIterator[ChatGenerationChunk]:
            call: Any = await next_call(messages[0].text, len(messages))
            if call:
                yield ChatGenerationChunk(
                    message=AIMessageChunk(content="", tool_call_chunks=[call])
                )
            for token in () if call else REPORT:
                yield ChatGenerationChunk(message=AIMessageChunk(content=token))

    model, memory = Reader(messages=iter(())), InMemorySaver()
    graph = create_agent(model, [read], checkpointer=HoldfastSaver(hf))
    plain = create_agent(model, [read], checkpointer=memory)

    async def alone(question: str) -> None:
        given: Any = {"messages": [question]}
        async for _ in plain.astream(
            given, {"configurable": {"thread_id": "t"}}, stream_mode="messages"
        ):
            pass
        memory.delete_thread("t")

    return partial(answer_chat, graph=graph), alone


async def work(framework: str, agent_id: str) -> None:
    hf = AsyncHoldfast()
    answer, alone = {"pydantic-ai": with_pydantic_ai, "langgraph": with_langgraph}[framework](hf)
    worker = hf.worker(agent_id, answer)
    serving = asyncio.create_task(worker.serve())
    print(flush=True)
    while question := await asyncio.to_thread(sys.stdin.readline):
        await alone(question.strip())
        print(flush=True)
    worker.close()
    await serving


if __name__ == "__main__":
    logging.basicConfig()
    asyncio.run(work(*sys.argv[1:]))
