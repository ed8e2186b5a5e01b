"""Agents of Pydantic AI and LangGraph behind their own AG-UI adapters, for copilotkit.test.js.

A question names a tool, or is "talk". The mock model and the tools record their calls in `log`, and
stop at the point `pause` until the test posts to /continue.
"""

import asyncio
from uuid import uuid4

from ag_ui_langgraph import LangGraphAgent, add_langgraph_fastapi_endpoint
from fastapi import FastAPI, Request
from langchain_core.language_models import BaseChatModel
from langchain_core.messages import AIMessageChunk
from langchain_core.outputs import ChatGenerationChunk
from langgraph.checkpoint.memory import InMemorySaver
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.prebuilt import ToolNode, tools_condition
from langgraph.types import interrupt
from pydantic_ai import Agent, DeferredToolRequests, Tool
from pydantic_ai.models.function import DeltaToolCall, FunctionModel
from pydantic_ai.ui.ag_ui import AGUIAdapter

app = FastAPI()
state = {}


def record_ends(app):
    """Logs "ended" when a request to LangGraph is over, also after its client has left."""

    async def serve(scope, receive, send):
        try:
            await app(scope, receive, send)
        finally:
            if scope.get("path") == "/langgraph":
                state["log"].append("ended")

    return serve


app.add_middleware(record_ends)


@app.post("/reset")
async def reset(pause: str = "", fail: bool = False):
    state.update(log=[], pause=pause, fail=fail, gate=asyncio.Event())


@app.post("/continue")
async def proceed():
    state["gate"].set()


@app.get("/log")
async def log():
    return state["log"]


async def reach(point):
    state["log"].append(point)
    if state["pause"] == point:
        await state["gate"].wait()


async def answer():
    yield "Half "
    await reach("answer")
    if state.pop("fail", False):
        raise RuntimeError("the model is down")
    yield "done"


async def look() -> str:
    """Looks something up."""
    await reach("look")
    return "found"


async def pay() -> str:
    """Pays."""
    await reach("pay")
    return "paid"


async def pydantic_model(messages, _):
    if (last := messages[-1].parts[-1].content) in ("look", "pay"):
        yield {0: DeltaToolCall(last, "{}")}
        return
    async for word in answer():
        yield word


agent = Agent(
    FunctionModel(stream_function=pydantic_model),
    tools=[look, Tool(pay, requires_approval=True)],
    output_type=[str, DeferredToolRequests],
)


@app.post("/pydantic")
async def run(request: Request):
    return await AGUIAdapter.dispatch_request(request, agent=agent)


class GraphModel(BaseChatModel):
    _llm_type = property(lambda _: "mock")

    def _generate(self, *values, **named):
        raise NotImplementedError("it only streams")

    async def _astream(self, messages, *values, **named):
        if (last := messages[-1].content) in ("look", "pay"):
            for call in {"name": last, "id": str(uuid4()), "args": ""}, {"args": "{}"}:
                chunk = AIMessageChunk("", tool_call_chunks=[call | {"index": 0}])
                yield ChatGenerationChunk(message=chunk)
            return
        async for word in answer():
            yield ChatGenerationChunk(message=AIMessageChunk(word))


async def ask_and_pay() -> str:
    """Pays after an approval."""
    return await pay() if interrupt("Pay?")["approved"] else "denied"


async def call_model(values):
    return {"messages": [await GraphModel().ainvoke(values["messages"])]}


ask_and_pay.__name__ = "pay"
builder = StateGraph(MessagesState).add_node("model", call_model)
builder.add_node("tools", ToolNode([look, ask_and_pay])).add_edge("tools", "model")
builder.add_edge(START, "model").add_conditional_edges("model", tools_condition)
graph = builder.compile(checkpointer=InMemorySaver())
adapter = LangGraphAgent(name="graph", graph=graph, emit_interrupt_outcome=True)
add_langgraph_fastapi_endpoint(app, adapter, "/langgraph")
