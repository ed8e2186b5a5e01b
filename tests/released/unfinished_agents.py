"""As unfinished.py, with Pydantic AI.

usage: python unfinished_agents.py begin|finish PREFIX RELEASE
"""

import asyncio
import sys
import threading
import time
from dataclasses import dataclass
from datetime import date, datetime
from zoneinfo import ZoneInfo

from pydantic import BaseModel, field_validator
from pydantic_ai import (
    Agent,
    DeferredToolRequests,
    ModelResponse,
    ModelRetry,
    RunContext,
    TextPart,
    ToolCallPart,
)
from pydantic_ai.models.function import FunctionModel

from holdfast_client import Holdfast
from holdfast_client.pydantic_ai import HoldfastDurability, durable

phase, agent_id, release = sys.argv[1:]
has_outputs = int(release) >= 6
hf = Holdfast()
stuck = threading.Event()


def agent_for(task):
    """Its first call is rejected, its second succeeds, and the third is `pay` or `slow`."""
    calls = [("look", {"n": 0}), ("look", {"n": 1}), (task.payload, {})]

    async def respond(messages, _):
        turn = sum(message.kind == "response" for message in messages)
        print(task.id, f"model/{turn}", flush=True)
        if turn < len(calls):
            return ModelResponse([ToolCallPart(*calls[turn], tool_call_id=f"c{turn}")])
        parts = [part for message in messages for part in message.parts]
        results = [str(part.content) for part in parts if part.part_kind == "tool-return"]
        return ModelResponse([TextPart(" ".join(results))])

    agent = Agent(
        FunctionModel(respond),
        name="clerk",
        output_type=[str, DeferredToolRequests],
        capabilities=[HoldfastDurability()],
    )

    @agent.tool_plain
    def look(n: int) -> dict[str, int]:
        print(task.id, f"look/{n}", flush=True)
        if n == 0:
            raise ModelRetry("try another")
        return {"found": n}

    @agent.tool_plain(requires_approval=True)
    def pay() -> str:
        print(task.id, "pay", flush=True)
        return "pay"

    @agent.tool_plain
    async def slow() -> str:
        stuck.set()
        if phase == "begin":
            await asyncio.Event().wait()
        print(task.id, "slow", flush=True)
        return "slow"

    return agent


class Invoice(BaseModel):
    due: date


@dataclass
class Line:
    cents: int


OUTPUT = {"invoice": Invoice(due=date(2030, 1, 2)), 7: (Line(250), [None, 0.5, True])}


async def bill(task):
    """Records a refused output, then one with every kind of value, and their usage."""

    async def respond(messages, info):
        turn = sum(message.kind == "response" for message in messages)
        print(task.id, f"model/{turn}", flush=True)
        call = ToolCallPart(info.output_tools[0].name, {"n": turn}, tool_call_id=f"c{turn}")
        return ModelResponse([call])

    def issue(ctx: RunContext, n: int):
        print(task.id, f"output/{n}", flush=True)
        ctx.usage.requests += 10
        if n == 0:
            raise ModelRetry("try another")
        return OUTPUT

    agent = Agent(
        FunctionModel(respond),
        name="biller",
        output_type=issue,
        capabilities=[HoldfastDurability()],
    )

    @agent.output_validator
    def validate(output):
        print(task.id, "validator", flush=True)
        return ["valid", output]

    with durable(task):
        result = await agent.run("go")
    await task.wait_for("approval", timeout_ms=3_600_000)
    return [repr(result.output), result.usage.requests]


class Update(BaseModel):
    name: str | None = None
    at: datetime | None = None

    @field_validator("at")
    @classmethod
    def in_berlin(cls, at):
        return at.astimezone(ZoneInfo("Europe/Berlin"))


async def edit(task):
    """The output has an unset field and a time zone, and its validator changes deps."""

    async def respond(_, info):
        print(task.id, "model", flush=True)
        arguments = {"at": "2030-01-02T11:00:00Z"}
        return ModelResponse([ToolCallPart(info.output_tools[0].name, arguments, "c")])

    agent = Agent(
        FunctionModel(respond),
        name="editor",
        output_type=Update,
        capabilities=[HoldfastDurability()],
    )

    @agent.output_validator
    def validate(ctx: RunContext, update):
        ctx.deps.append("validated")
        return update

    with durable(task):
        update = (await agent.run("go", deps=(deps := []))).output
    await task.wait_for("approval", timeout_ms=3_600_000)
    return [update.model_dump(mode="json", exclude_unset=True), deps]


def result_of_edit():
    """The records of 0.6.0 lack the members `notes` and `again`."""
    patch = {"at": "2030-01-02T12:00:00+01:00"}
    return [patch, [] if int(release) == 6 else ["validated"]]


async def handler(task):
    if task.payload == "edit":
        return await edit(task)
    if task.payload == "bill":
        return await bill(task)
    agent = agent_for(task)
    with durable(task):
        result = await agent.run("go")
        if isinstance(result.output, DeferredToolRequests):
            answer = await task.wait_for("approval", timeout_ms=3_600_000)
            answers = result.output.build_results(approvals={"c2": answer.value})
            history = result.all_messages()
            result = await agent.run(message_history=history, deferred_tool_results=answers)
    return result.output


worker = hf.worker(agent_id, handler, concurrency=2, grace_ms=0)
thread = threading.Thread(target=worker.run, daemon=True)
thread.start()
if phase == "begin":
    for kind in "pay", "slow":
        hf.tasks.create(agent_id, id=f"{agent_id}-{kind}", payload=kind)
    stuck.wait()
    while hf.tasks.get(f"{agent_id}-pay").suspended_on != "approval":
        time.sleep(0.02)
    for kind in ["edit", "bill"] if has_outputs else ["edit"]:
        hf.tasks.create(agent_id, id=f"{agent_id}-{kind}", payload=kind)
        while hf.tasks.get(f"{agent_id}-{kind}").suspended_on != "approval":
            time.sleep(0.02)
else:
    hf.tasks.signal(f"{agent_id}-edit", "approval", True)
    task = hf.tasks.wait(f"{agent_id}-edit")
    assert (task.error, task.result) == (None, result_of_edit()), task
    if has_outputs:
        hf.tasks.signal(f"{agent_id}-bill", "approval", True)
        task = hf.tasks.wait(f"{agent_id}-bill")
        assert (task.error, task.result) == (None, [repr(["valid", OUTPUT]), 22]), task
    hf.tasks.signal(f"{agent_id}-pay", "approval", True)
    for kind in "pay", "slow":
        task = hf.tasks.wait(f"{agent_id}-{kind}")
        assert (task.error, task.result) == (None, f"try another {{'found': 1}} {kind}"), task
worker.close()
thread.join()
