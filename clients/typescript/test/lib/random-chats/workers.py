"""A process with the chat workers `pydantic_ai` and `langgraph`. See workers.js.

The imports take seconds, so a child process does the work, and a new one follows a killed one.
"""

import asyncio
import gc
import itertools
import json
import logging
import os
import sys
from contextvars import ContextVar

import pydantic_ai as ai
from langchain.agents import create_agent
from langchain.agents.middleware import HumanInTheLoopMiddleware, wrap_model_call
from langchain_core.language_models import BaseChatModel
from langchain_core.messages import AIMessageChunk
from langchain_core.outputs import ChatGenerationChunk
from pydantic_ai.models.function import DeltaToolCall, FunctionModel

from chat_lib import wait_for_provider
from holdfast_client import AsyncHoldfast, langgraph, pydantic_ai

current_task = ContextVar("current_task")
numbers = itertools.count()
replies = {}


async def ask(**request):
    task, writer = current_task.get()
    replies[number := next(numbers)] = future = asyncio.Future()
    request |= {"id": number, "task_id": task.id, "session_id": task.session_id}
    # Like the providers' packages, this refuses half an emoji.
    writer.write(json.dumps(request, ensure_ascii=False).encode() + b"\n")
    reply = await asyncio.shield(future)
    if "status" in reply:
        raise ai.ModelHTTPError(reply["status"], "test", headers=reply.get("headers"))
    if "error" in reply:
        raise RuntimeError(reply["error"])
    return reply


async def respond(prompt):
    """Yields words, and then calls."""
    reply = await ask(point="model", prompt=[*prompt])
    if reply["words"]:
        yield reply["words"][0]
        await ask(point="text")
        yield reply["words"][1]
    for call in reply["calls"]:
        yield call


async def look(call: str, amount: int) -> str:
    """A tool."""
    return (await ask(point="tool", call=call, amount=str(amount)))["output"]


async def pay(call: str, amount: int) -> str:
    """A tool that needs an approval."""
    return await look(call, amount)


def line_of_part(part):
    if part.part_kind == "tool-call":
        return "call", part.tool_call_id, str(part.args_as_dict()["amount"])
    if part.part_kind == "tool-return":
        return "result", part.tool_call_id, part.content
    return {"user-prompt": "user", "text": "assistant"}[part.part_kind], part.content


async def stream_of_agent(messages, _):
    async for each in respond(line_of_part(part) for one in messages for part in one.parts):
        if isinstance(each, str):
            yield each
        else:
            yield {each["id"]: DeltaToolCall(each["name"], each["input"], tool_call_id=each["id"])}


def lines_of_message(message):
    if message.type == "tool":
        yield "result", message.tool_call_id, message.text
    elif message.text:
        yield {"human": "user", "ai": "assistant"}[message.type], message.text
    for call in getattr(message, "tool_calls", ()):
        yield "call", call["id"], str(call["args"]["amount"])


class ModelOfGraph(BaseChatModel):
    _llm_type = "test"

    def _generate(self, *_, **__):
        raise AssertionError("a chat streams")

    def bind_tools(self, *_, **__):
        return self

    async def _astream(self, messages, *_, **__):
        async for each in respond(line for one in messages for line in lines_of_message(one)):
            if isinstance(each, str):
                chunk = AIMessageChunk(each)
            else:
                call = {"name": each["name"], "args": each["input"], "id": each["id"]}
                chunk = AIMessageChunk("", tool_call_chunks=[call])
            yield ChatGenerationChunk(message=chunk)


hf = AsyncHoldfast()
agent = ai.Agent(
    FunctionModel(stream_function=stream_of_agent),
    name="assistant",
    output_type=[str, ai.DeferredToolRequests],
    tools=[look, ai.Tool(pay, requires_approval=True)],
    toolsets=[ai.ExternalToolset([ai.ToolDefinition(name="locate")], id="page")],
    capabilities=[pydantic_ai.HoldfastDurability(event_stream_handler=pydantic_ai.write_draft)],
)
graph = create_agent(
    ModelOfGraph(),
    [look, pay],
    middleware=[wrap_model_call(wait_for_provider), HumanInTheLoopMiddleware({"pay": True})],
    checkpointer=langgraph.HoldfastSaver(hf),
)


async def serve():
    reader, writer = await asyncio.open_connection("127.0.0.1", int(sys.argv[1]))
    writer.write(b"%d\n" % os.getpid())

    def worker_of(agent_id, answer_chat, program):
        async def answer(task):
            current_task.set((task, writer))
            return await answer_chat(task, program)

        return hf.worker(agent_id, answer, concurrency=100, ttl_ms=300_000)

    async with asyncio.TaskGroup() as group:
        group.create_task(worker_of("pydantic_ai", pydantic_ai.answer_chat, agent).serve())
        group.create_task(worker_of("langgraph", langgraph.answer_chat, graph).serve())
        async for line in reader:
            reply = json.loads(line)
            replies.pop(reply["id"]).set_result(reply)
        os._exit(0)


# Many tasks are meant to fail.
logging.getLogger("holdfast_client").addHandler(logging.NullHandler())
gc.freeze()
for _ in sys.stdin:  # Each line asks for a child.
    if os.fork() == 0:
        asyncio.run(serve())
    os.wait()
