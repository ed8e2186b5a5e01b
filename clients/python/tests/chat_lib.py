"""A chat without a route, and one scripted assistant for Pydantic AI and LangGraph."""

import asyncio
import json
from contextlib import aclosing
from dataclasses import dataclass, field

from cluster import PATIENCE_S, until
from holdfast_client import Event, flag_outage, new_id
from holdfast_client._async.rows import AsyncRows
from steps_lib import ended

FRAMEWORKS = ["pydantic_ai", "langgraph"]
POLL_S = 0.02


@dataclass
class Call:
    name: str
    args: dict = field(default_factory=dict)
    id: str = field(default_factory=new_id)


@dataclass
class Thought:
    text: str


async def wait_for_provider(request, call):
    """For LangChain's `wrap_model_call`."""
    try:
        return await call(request)
    except Exception as error:
        flag_outage(error)
        raise


class Assistant:
    """A model and its tools. Their state is in items, so that it outlasts a process.

    A prompt is a list of texts such as "user: hello", "call: pay" and "result: paid". By default,
    the model calls the tools that the question names, and then says "Half and" the question.
    """

    def __init__(self, hf):
        self.hf, self._hf = hf, hf.as_async()
        self.prompts = []

    def hold(self, name):
        """Makes the tool wait, or the "model" after its first word."""
        self.hf.items.put(f"hold/{name}", True)

    def release(self, name):
        self.hf.items.delete(f"hold/{name}")

    def count(self, name):
        item = self.hf.items.get(f"count/{name}")
        return item.value if item else 0

    def has_begun(self, name, count=1):
        until(lambda: self.count(name) >= count)

    async def reach(self, name):
        await self._hf.items.add(f"count/{name}", 1)
        while await self._hf.items.get(f"hold/{name}"):
            await asyncio.sleep(POLL_S)

    async def script(self, prompt):
        question = [each for each in prompt if each.startswith("user: ")][-1][6:]
        words = question.split()
        tools = [tool.__name__ for tool in self.tools() if tool.__name__ in words]
        if "think" in words:
            yield Thought("Let me see.")
        if tools and prompt[-1].startswith("user: "):
            for name in tools:
                yield Call(name)
            return
        if "wrong" in words and prompt[-1].startswith("user: "):
            yield Call("read", {"size": "large"})
            return
        if "fail" in words:
            raise ValueError("the password is hunter2")
        yield "Half"
        await self.reach("model")
        yield " and "
        yield question

    def responds(self, *responses):
        """Each model call takes the next list. It raises an exception, and awaits a function."""
        left = [*responses]

        async def script(_):
            for each in left.pop(0):
                if isinstance(each, BaseException):
                    raise each
                if callable(each):
                    await each()
                else:
                    yield each

        self.script = script

    def _respond(self, prompt):
        kinds = [each.partition(":")[0] for each in prompt]
        assert kinds.count("call") == kinds.count("result"), "each call needs one result"
        self.prompts.append(prompt)
        return self.script(prompt)

    def tools(self):
        """`pay` and `refund` need an approval."""

        def tool_of(name, result):
            async def tool() -> str:
                """A tool."""
                await self.reach(name)
                return result

            tool.__name__ = name
            return tool

        async def read(size: int = 10) -> str:
            """A tool."""
            await self.reach("read")
            return "r" * size

        results = {"look": "seen", "pay": "paid", "refund": "refunded"}
        return [read, *(tool_of(*each) for each in results.items())]

    def handler(self, framework, model=None, **options):
        if framework == "langgraph":
            from holdfast_client.langgraph import answer_chat

            agent = self.graph(model=model)
        else:
            from holdfast_client.pydantic_ai import answer_chat

            agent = self.agent(model=model)

        async def answer(task):
            return await answer_chat(task, agent, **options)

        return answer

    def pydantic_model(self):
        from pydantic_ai.models.function import DeltaThinkingPart, DeltaToolCall, FunctionModel

        def line_of(part):
            kind = part.part_kind
            if kind == "user-prompt" and not isinstance(part.content, str):
                names = (
                    each if isinstance(each, str) else each.media_type for each in part.content
                )
                return f"user: {' '.join(names)}"
            if kind == "builtin-tool-call":
                return f"{kind}: {part.tool_call_id}"
            if kind == "tool-call":
                return f"call: {part.tool_name}"
            kinds = {"user-prompt": "user", "tool-return": "result"}
            return f"{kinds.get(kind, kind)}: {part.content}"

        async def stream(messages, _):
            index = 0
            async for each in self._respond([line_of(p) for m in messages for p in m.parts]):
                index += 1
                if isinstance(each, Call):
                    call = DeltaToolCall(each.name, json.dumps(each.args), tool_call_id=each.id)
                    yield {index: call}
                else:
                    yield (
                        each
                        if isinstance(each, str)
                        else {index: DeltaThinkingPart(content=each.text)}
                    )

        return FunctionModel(stream_function=stream)

    def agent(self, *capabilities, model=None, name="a", **durability):
        from pydantic_ai import Agent, DeferredToolRequests, Tool

        from holdfast_client.pydantic_ai import HoldfastDurability, write_draft

        guarded = "pay", "refund"
        return Agent(
            model or self.pydantic_model(),
            name=name,
            output_type=[str, DeferredToolRequests],
            tools=[Tool(each, requires_approval=each.__name__ in guarded) for each in self.tools()],
            capabilities=[
                *capabilities,
                HoldfastDurability(event_stream_handler=write_draft, **durability),
            ],
        )

    def langchain_model(self):
        from langchain_core.language_models import BaseChatModel
        from langchain_core.messages import AIMessageChunk
        from langchain_core.outputs import ChatGenerationChunk

        def lines_of(message):
            if message.type == "ai":
                yield from [f"text: {message.text}"] if message.text else []
                yield from (f"call: {call['name']}" for call in message.tool_calls)
                return
            names = (each.get("text") or each.get("mime_type") for each in message.content_blocks)
            kinds = {"human": "user", "tool": "result"}
            yield f"{kinds.get(message.type, message.type)}: {' '.join(names)}"

        def chunk_of(each):
            if isinstance(each, Call):
                call = {"name": each.name, "args": json.dumps(each.args), "id": each.id}
                return AIMessageChunk("", tool_call_chunks=[call])
            if isinstance(each, Thought):
                return AIMessageChunk("", additional_kwargs={"reasoning_content": each.text})
            return AIMessageChunk(each)

        class Model(BaseChatModel):
            @property
            def _llm_type(model):
                return "mock"

            def _generate(model, *_, **__):
                raise AssertionError("a chat streams")

            def bind_tools(model, *_, **__):
                return model

            async def _astream(model, messages, *_, **__):
                async for each in self._respond([line for m in messages for line in lines_of(m)]):
                    yield ChatGenerationChunk(message=chunk_of(each))

        return Model()

    def graph(self, *middleware, model=None, tools=(), is_subgraph=False, **approvals):
        from langchain.agents import create_agent
        from langchain.agents.middleware import HumanInTheLoopMiddleware, wrap_model_call

        from holdfast_client.langgraph import HoldfastSaver

        asking = HumanInTheLoopMiddleware({"pay": True, "refund": True}, **approvals)
        return create_agent(
            model or self.langchain_model(),
            [*self.tools(), *tools],
            middleware=[wrap_model_call(wait_for_provider), asking, *middleware],
            checkpointer=None if is_subgraph else HoldfastSaver(self.hf),
        )


def text(words):
    return {"type": "text", "text": words}


def outline_of(message):
    """The texts of a message, and the names and states of its calls."""
    return [
        f"{part['type'][5:]} {part['state']}" if "toolCallId" in part else part["text"]
        for part in message["parts"]
        if "toolCallId" in part or "text" in part
    ]


class Chat:
    """Writes the log and creates the tasks as the route does."""

    def __init__(self, hf, id="chat", **task):
        self.hf, self.id = hf, id
        self._task = {"session_id": id, "user_id": "ann", "backoff_ms": 1, **task}
        hf.sessions.put(id, user_id="ann")

    def events(self):
        return self.hf.sessions.events(self.id).to_list()

    def messages(self):
        return [*{event.data["id"]: event.data for event in self.events()}.values()]

    def last(self):
        return outline_of(self.messages()[-1])

    def add(self, role, *parts, **fields):
        message = {"id": new_id(), "role": role, "parts": [*parts], **fields}
        self.hf.sessions.append(self.id, [{"type": "message", "data": message}])
        return message["id"]

    def add_turns(self, count):
        roles = ["user", "assistant"] * count
        messages = [{"id": new_id(), "role": role, "parts": [text("old")]} for role in roles]
        for start in range(0, len(messages), 256):
            events = [{"type": "message", "data": each} for each in messages[start : start + 256]]
            self.hf.sessions.append(self.id, events)

    def start(self, message_id):
        self.task_id = self.hf.tasks.create(
            "a", payload={"message_id": message_id}, **self._task
        ).id

    def send(self, *parts, **fields):
        parts = [text(each) if isinstance(each, str) else each for each in parts]
        self.start(self.add("user", *parts, **fields))

    def wait(self, status="succeeded"):
        task = ended(self.hf, self.task_id)
        assert task.status == status, task.error
        return task

    def ask(self, *parts, **fields):
        """Returns the outline of the answer."""
        self.send(*parts, **fields)
        self.wait()
        return self.last()

    def rewind(self, count):
        """Keeps so many messages, as for an edit or a regeneration."""
        self.hf.sessions.rewind(self.id, self.events()[count - 1].seq if count else 0)

    def decide(self, *decisions, **fields):
        """Decides the first open requests, and starts the task that continues the message."""
        event = self.events()[-1]
        asking = [each for each in event.data["parts"] if each.get("state") == "approval-requested"]
        for call, approved in zip(asking, decisions, strict=False):
            approval = call["approval"] | {"approved": approved} | fields
            call.update(state="approval-responded", approval=approval)
        self.hf.sessions.rewind(self.id, event.seq - 1)
        self.hf.sessions.append(self.id, [{"type": "message", "data": event.data}])
        self.start(event.data["id"])

    def drafts(self, condition):
        """Waits until the condition holds for the drafts, and returns their parts."""

        async def watch():
            views = self.hf.as_async().sessions.view(self.id, last=1)
            async with asyncio.timeout(PATIENCE_S), aclosing(views):
                while True:
                    drafts = [[*parts] for parts in (await anext(views)).drafts.values()]
                    if condition(drafts):
                        return drafts

        return asyncio.run(watch())

    def shows(self, words):
        return self.drafts(lambda drafts: words in json.dumps(drafts))

    def stop(self):
        self.hf.tasks.cancel(self.task_id)
        self.wait("cancelled")

    def cancel_when_waiting(self):
        """Cancels the task while no worker has it, after its first run."""
        until(
            lambda: (task := self.hf.tasks.get(self.task_id)).started_at and task.status == "queued"
        )
        self.stop()

    def repair(self):
        """Turns the partial message into the final one."""
        event = self.events()[-1]
        assert event.type == "partial_message"
        self.hf.sessions.rewind(self.id, event.seq - 1)
        final = {"id": f"{self.task_id}:{new_id()}", "type": "message", "data": event.data}
        self.hf.sessions.append(self.id, [final])

    def retry(self, status="succeeded"):
        self.hf.tasks.retry(self.task_id)
        return self.wait(status)


def count_events_read(monkeypatch):
    """Returns a list that gets the number of events in each page that an async client reads."""
    counts, read_page = [], AsyncRows._page

    async def counting(self, *values):
        page = await read_page(self, *values)
        counts.append(sum(isinstance(row, Event) for row in page.items))
        return page

    monkeypatch.setattr(AsyncRows, "_page", counting)
    return counts
