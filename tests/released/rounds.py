"""As rounds.mjs. Usage: python rounds.py begin|finish PREFIX"""

import asyncio
import os
import sys
from functools import partial

import agents
from openai.types.responses import (
    ResponseFunctionToolCall,
    ResponseOutputMessage,
    ResponseOutputText,
)

from holdfast_client import Holdfast
from holdfast_client.openai_agents import HoldfastSession
from steps_lib import ended, working

phase, name = sys.argv[1:3]
hf = Holdfast()
agents.set_tracing_disabled(True)


class Model(agents.Model):
    async def get_response(self, **request):
        items = request["input"]
        result = items[-1].get("output")
        if result and phase == "begin":
            os._exit(0)
        print(name, f"model/{len(items)}", flush=True)
        if result:
            content = [ResponseOutputText(type="output_text", text=result, annotations=[])]
            item = ResponseOutputMessage(
                id="m", type="message", role="assistant", status="completed", content=content
            )
        else:
            item = ResponseFunctionToolCall(
                type="function_call", call_id="c", name="pay", arguments="{}"
            )
        return agents.ModelResponse([item], agents.Usage(), None)

    def stream_response(self, *args, **kwargs):
        raise AssertionError("the run is not streamed")


@agents.function_tool
def pay() -> str:
    print(name, "pay", flush=True)
    return "receipt"


async def answer(task):
    agent = agents.Agent(name="payer", model=Model(), tools=[pay])
    return (await HoldfastSession.run(task, "Pay.", partial(agents.Runner.run, agent))).final_output


if phase == "begin":
    hf.tasks.create(name, id=name, session_id=name, user_id="ada")
with working(hf, answer, name):
    task = ended(hf, name)
failures = [each.error.type for each in task.attempts if each.error.type != "worker-lost"]
assert (task.status, failures, task.result) == ("succeeded", [], "receipt"), task
kinds = [
    item.get("role") or item["type"] for item in asyncio.run(HoldfastSession(hf, name).get_items())
]
assert kinds == ["user", "function_call", "function_call_output", "assistant"], kinds
