"""A scripted model for Pydantic AI. As a program, this is a worker that kills itself once."""

import json
import os
import signal

from pydantic_ai import Agent, ModelResponse, TextPart, ToolCallPart
from pydantic_ai.models.function import DeltaToolCall, FunctionModel

from holdfast_client import Holdfast, Release, new_id
from holdfast_client.pydantic_ai import HoldfastDurability, current_step, durable
from steps_lib import ended, run, working


def call(tool, id=None, **arguments):
    return ToolCallPart(tool, arguments, tool_call_id=id or new_id())


def results_in(messages):
    parts = [part for message in messages for part in message.parts]
    return [str(part.content) for part in parts if part.part_kind == "tool-return"]


def scripted(script, name="mock"):
    """`script(turn, messages)` returns a text, or a list of texts and calls. Turns begin at 1."""

    async def respond(messages, _):
        parts = script(1 + sum(message.kind == "response" for message in messages), messages)
        parts = parts if isinstance(parts, list) else [parts]
        return ModelResponse([TextPart(each) if isinstance(each, str) else each for each in parts])

    async def stream(messages, info):
        for index, part in enumerate((await respond(messages, info)).parts):
            if isinstance(part, TextPart):
                for letter in part.content:
                    yield letter
            else:
                arguments = json.dumps(part.args)
                yield {index: DeltaToolCall(part.tool_name, arguments, tool_call_id=new_id())}

    return FunctionModel(respond, stream_function=stream, model_name=name)


def agent_of(script, *capabilities, durability=None, **options):
    capabilities = [*capabilities, durability or HoldfastDurability()]
    return Agent(scripted(script), name="a", capabilities=capabilities, **options)


def replayed(hf, agent, **options):
    """Runs the agent, and replays it twice. Returns its three outputs."""
    outputs = []

    async def handle(task):
        with durable(task):
            outputs.append((await agent.run("go", **options)).output)
        if len(outputs) < 3:
            raise Release

    task = run(hf, handle)
    assert task.status == "succeeded", task.error
    return outputs


def run_on(hf, records, handle):
    """Runs a second task, which begins with these records."""

    async def handler(task):
        if task.steps:
            return await handle(task)
        for name, value in records.items():
            await task.step(name, lambda _, value=value: value)
        raise Release

    hf.tasks.create("a", id="second")
    with working(hf, handler):
        return ended(hf, "second")


def main():
    hf = Holdfast()

    def script(turn, messages):
        if (hf.items.add(f"model/{turn:02}", 1), turn) == (1, 20):
            os.kill(os.getpid(), signal.SIGKILL)
        if turn == 25:
            return " ".join(results_in(messages))
        return [call("double", number=turn * 2), call("double", number=turn * 2 + 1)]

    def double(number: int) -> int:
        hf.items.add("executed", 1)
        current_step().effects.items.add("committed", 1)
        return number * 2

    agent = Agent(scripted(script), name="a", tools=[double], capabilities=[HoldfastDurability()])

    async def handle(task):
        with durable(task):
            return (await agent.run("go")).output

    hf.worker("a", handle, ttl_ms=5000).run()


if __name__ == "__main__":
    main()
