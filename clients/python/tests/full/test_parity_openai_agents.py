"""Compares an agent in `HoldfastSession.run` with the same agent and the SDK's own session.

Each row asks two questions in both ways. The prompts, the final outputs, the tools that have run
and the stored history must be equal.
"""

import asyncio
import difflib
import json
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from importlib.metadata import version

import agents
import pytest
from agents import Agent, GuardrailFunctionOutput, ModelSettings, RunConfig, Runner, RunState
from agents import ToolGuardrailFunctionOutput as Verdict
from agents.extensions.handoff_filters import remove_all_tools
from agents.extensions.tool_output_trimmer import ToolOutputTrimmer
from agents.mcp import MCPServer
from agents.run import ModelInputData
from mcp import types as mcp
from openai.types.responses import Response, ResponseCompletedEvent, ResponseOutputItem
from packaging.version import Version
from pydantic import BaseModel, TypeAdapter

from cluster import PATIENCE_S, rounds
from holdfast_client import new_id
from holdfast_client.openai_agents import HoldfastSession

# All but the first two put a call of `pay` before the last response of the first answer. With
# "retry", the worker's attempt fails at that last response once.
VARIANTS = ["plain", "streamed", "approval", "retry", "approval retry", "streamed approval retry"]
SECRET = "4111"
ITEM = TypeAdapter(ResponseOutputItem)
dumps = partial(json.dumps, sort_keys=True)
agents.set_tracing_disabled(True)


@dataclass(frozen=True)
class Row:
    name: str
    build: Callable
    """Gets the `Subject`, and returns an agent. It may set the subject's `config` and `options`."""
    responses: Sequence = ("One.",)
    """The responses to the first question. Each is a text, an item, or a list of these."""
    question: object = "First?"
    decide: Callable = RunState.approve
    ends: str = "One"
    """A pattern for the first output, or for the class of its error, with the SDK alone."""
    has_secret: bool = False
    """The SDK alone keeps SECRET out of the history."""
    after_retry: str | None = None
    """A difference that the manual lists: after a retry, the lines that match differ."""
    differs_in: str | None = None
    """The only variant that has this difference. By default, all with a retry have it."""
    usual: str | None = None
    """The variant of a short run. By default, the rows take the variants in turn."""
    since: str = "0"
    """Older versions of the SDK skip the row."""


def call(name, id=None, **arguments):
    fields = {"call_id": id or f"{name}-1", "name": name, "arguments": json.dumps(arguments)}
    return {"type": "function_call", **fields}


def message(part):
    return {"type": "message", "role": "assistant", "status": "completed", "content": [part]}


class Subject(agents.Model):
    """One conversation with a row's agent, and the model of all its agents."""

    def __init__(self, row, variant, is_interrupted):
        self.row, self.variant, self.prompts, self.ran = row, variant, [], []
        *first, last = row.responses
        first += [call("pay")] if re.search("approval|retry", variant) else []
        self.script = [*first, last, "Two."]
        self.fails_at = len(first) if is_interrupted else None

    def tool(self, name, result="found", **options):
        """`result` may be a function of the run's context."""

        async def execute(context: agents.RunContextWrapper, text: str = ""):
            self.ran.append(f"{name}({text})")
            value = result(context) if callable(result) else result
            return await value if asyncio.iscoroutine(value) else value

        return agents.function_tool(execute, name_override=name, **options)

    def agent(self, name="first", tools=(), **options):
        pay = self.tool("pay", "paid", needs_approval="approval" in self.variant)
        return Agent(name, model=self, tools=[pay, self.tool("look"), *tools], **options)

    def using(self, **config):
        self.config = RunConfig(**config)
        return self

    def running(self, **options):
        self.options = options
        return self

    async def get_response(
        self, system_instructions, input, model_settings, tools, output_schema, handoffs, *_, **more
    ):
        if (number := len(self.prompts)) == self.fails_at:
            self.fails_at = None
            raise RuntimeError("the attempt ends")
        offered = [each.name for each in tools] + [each.tool_name for each in handoffs]
        self.prompts.append(
            [
                f"instructions {system_instructions} {more['prompt']}",
                f"tools {offered} {output_schema and output_schema.name()}",
                f"choice {model_settings.tool_choice or 'auto'} {model_settings.temperature}",
                *map(dumps, input),
            ]
        )
        response = self.script[min(number, len(self.script) - 1)]
        output = [
            message({"type": "output_text", "text": x, "annotations": []}) if type(x) is str else x
            for x in (response if isinstance(response, list) else [response])
        ]
        items = [ITEM.validate_python({"id": f"{number}.{i}"} | x) for i, x in enumerate(output)]
        return agents.ModelResponse(items, agents.Usage(), None)

    async def stream_response(self, *args, **kwargs):
        output = (await self.get_response(*args, **kwargs)).output
        response = Response.model_construct(id="response", output=output, usage=None)
        yield ResponseCompletedEvent(
            type="response.completed", response=response, sequence_number=0
        )

    async def _run(self, agent, **given):
        if "streamed" not in self.variant:
            return await Runner.run(agent, **given, **self.options)
        result = Runner.run_streamed(agent, **given, **self.options)
        async for _ in result.stream_events():
            pass
        return result

    async def answer(self, request, run):
        """Builds the agent anew, as another process would. Returns the output, or the state."""
        agent = self.row.build(self.using().running())
        if (given := request.get("question")) is None:
            given = await RunState.from_string(agent, request["state"])
            for each in given.get_interruptions():
                self.row.decide(given, each)
        try:
            result = await run(given, partial(self._run, agent), run_config=self.config)
        except agents.AgentsException as error:
            return {"final": type(error).__name__}
        if result.interruptions:
            return {"state": result.to_state().to_string()}
        return {"final": f"{result.last_agent.name} {result.final_output!r}"}

    async def converse(self, send, session):
        """Returns everything that must be equal. Parallel tools run in any order."""
        lines = []
        for question in self.row.question, "Second?":
            reply = {"question": question}
            while "final" not in reply:
                reply = await send(reply)
            lines.append(f"final: {reply['final']}")
        lines += [f"prompt {i}: {line}" for i, each in enumerate(self.prompts) for line in each]
        lines += [f"history: {dumps(item)}" for item in await session.get_items()]
        return lines + [f"ran: {each}" for each in sorted(self.ran)]


async def alone(subject):
    session = agents.SQLiteSession("chat")

    def run(given, run_agent, **options):
        return run_agent(input=given, session=session, **options)

    try:
        return await subject.converse(partial(subject.answer, run=run), session)
    finally:
        session.close()


async def in_worker(subject, hf):
    async def handle(task):
        return await subject.answer(task.payload, partial(HoldfastSession.run, task))

    async def send(payload):
        fields = {"session_id": "chat", "backoff_ms": 1, "max_attempts": 2}
        await hf.tasks.create("a", id=(id := new_id()), payload=payload, **fields)
        task = await hf.tasks.wait(id, wait_ms=PATIENCE_S * 1000)
        assert task.status == "succeeded", task.error
        return task.result

    worker = hf.worker("a", handle)
    serving = asyncio.create_task(worker.serve())
    try:
        return await subject.converse(send, HoldfastSession(hf, "chat"))
    finally:
        worker.close(at_once=True)
        await serving


class Weather(BaseModel):
    degrees: int


class Server(MCPServer):
    name = "files"

    async def _unused(self, *_):
        raise NotImplementedError

    connect = cleanup = list_prompts = get_prompt = _unused

    async def list_tools(self, *_):
        return [mcp.Tool(name="read", inputSchema={"type": "object", "properties": {}})]

    async def call_tool(self, *_, **__):
        return mcp.CallToolResult(content=[mcp.TextContent(type="text", text="a file")])


def blocks(pattern, kind, **options):
    """A guardrail for the input or the output."""

    def check(context, agent, value):
        return GuardrailFunctionOutput(None, bool(re.search(pattern, str(value))))

    return [kind(check, **options)]


def masked(call):
    items = json.loads(json.dumps(call.model_data.input).replace(SECRET, "****"))
    return ModelInputData(items, "Be discreet.")


def broken(_):
    raise ValueError("no such order")


def handing_off(subject, **options):
    second = subject.agent("second", instructions="You are second.")
    return subject.agent(handoffs=[agents.handoff(second, **options)])


def forced_to_hand_off(subject):
    forced = ModelSettings(tool_choice="required")
    second = subject.agent("second", model_settings=ModelSettings(tool_choice="look"))
    return subject.agent(handoffs=[second], model_settings=forced)


def with_inner(subject, *tools, **options):
    inner = subject.agent("inner", tools).as_tool("inner", "Helps.", **options)
    return subject.agent(tools=[inner])


def with_tool(result="found", agent=None, **options):
    return lambda s: s.agent(tools=[s.tool("use", result, **options)], **agent or {})


def with_queue(subject):
    queue = agents.RunInputQueue()
    subject.using(input_queue=queue)
    return subject.agent(tools=[subject.tool("use", lambda _: queue.add_input("In Oslo."))])


def approve_and_add(state, item):
    state.approve(item)
    state.add_input("And hurry.")


async def shouted(result):
    return result.final_output.upper()


LOOK, USE, HANDOFF = call("look"), call("use"), call("transfer_to_second")
INNER = call("inner", input="Help.")
IMAGE = "data:image/png;base64,AAAA"
REASONING = {"type": "reasoning", "summary": [], "encrypted_content": "plan"}
COMPACTION = {"type": "compaction", "encrypted_content": "summary"}
REFUSAL = message({"type": "refusal", "refusal": "No."})
SEARCH = {
    "type": "web_search_call",
    "status": "completed",
    "action": {"type": "search", "query": "q"},
}
REMINDER = {"role": "developer", "content": "Be brief."}
STOPS = {"tool_use_behavior": {"stop_at_tool_names": ["use"]}}
FIRST_AGENT = r"final: \w+ 'One|prompt \d: (instructions|tools)"

ROWS = [
    Row("instructions", lambda s: s.agent(instructions=lambda _, agent: f"You are {agent.name}.")),
    Row("prompt template", lambda s: s.agent(prompt={"id": "p", "variables": {"a": "b"}})),
    Row("settings", lambda s: s.using(model_settings=ModelSettings(temperature=0.5)).agent()),
    Row("image in the question", Subject.agent,
        question=[{"role": "user", "content": [{"type": "input_image", "image_url": IMAGE}]}]),
    Row("several input items", Subject.agent,
        question=[{"role": "user", "content": "A"}, REMINDER]),
    Row("output type", lambda s: s.agent(output_type=Weather), ['{"degrees": 3}'],
        ends="degrees=3"),
    Row("refusal", Subject.agent, [REFUSAL], ends="ModelRefusalError"),
    Row("reasoning", Subject.agent, [[REASONING, LOOK], [REASONING, "One."]]),
    Row("reasoning without ids", lambda s: s.using(reasoning_item_id_policy="omit").agent(),
        [[REASONING, LOOK], "One."]),
    Row("compaction", Subject.agent,
        [LOOK, [COMPACTION, call("look", "2")], "One."]),
    Row("hosted tool", lambda s: s.agent(tools=[agents.WebSearchTool()]), [[SEARCH, LOOK], "One."]),
    Row("MCP", lambda s: s.agent(mcp_servers=[Server()]), [call("read"), "One."]),
    Row("text beside calls", Subject.agent, [["Wait.", LOOK, call("look", "2"), "Soon."], "One."]),
    Row("reused call id", Subject.agent, [LOOK, LOOK, "One."]),
    Row("invalid arguments", Subject.agent, [LOOK | {"arguments": "{"}, "One."]),
    Row("unknown tool", lambda s: s.using(tool_not_found_behavior="return_error_to_model").agent(),
        [USE, "One."]),
    Row("tool error", with_tool(broken), [USE, "One."]),
    Row("tool error function", with_tool(broken, failure_error_function=lambda *_: "Sorry."),
        [USE, "One."]),
    Row("tool error that ends the run", with_tool(broken, failure_error_function=None),
        [LOOK, USE], ends="UserError"),
    Row("tool timeout", with_tool(lambda _: asyncio.Event().wait(), timeout=0.001), [USE, "One."]),
    Row("tool that returns an image", with_tool(agents.ToolOutputImage(image_url=IMAGE)),
        [USE, "One."]),
    Row("tool that returns an object", with_tool(Weather(degrees=3)), [USE, "One."]),
    Row("tool's private data", with_tool(custom_data_extractor=lambda _: {"card": SECRET}),
        [USE, "One."], has_secret=True),
    Row("disabled tool", with_tool(is_enabled=False)),
    Row("tool input guardrail", with_tool(tool_input_guardrails=[
        agents.ToolInputGuardrail(lambda _: Verdict.reject_content("Not allowed."))]),
        [USE, "One."]),
    Row("tool output guardrail", with_tool(SECRET, tool_output_guardrails=[
        agents.ToolOutputGuardrail(lambda _: Verdict.reject_content("Hidden."))]),
        [USE, "One."], has_secret=True),
    Row("tool that ends the run", with_tool(agent=STOPS), [USE], ends="found"),
    Row("forced tool", lambda s: s.agent(model_settings=ModelSettings(tool_choice="pay")),
        usual="retry"),
    Row("tool forced by the run",
        lambda s: s.using(model_settings=ModelSettings(tool_choice="required")).agent(),
        usual="approval retry"),
    Row("tool that stays forced", lambda s: s.agent(
        model_settings=ModelSettings(tool_choice="required"), reset_tool_choice=False),
        usual="retry"),
    Row("denied call", with_tool(needs_approval=True), [[USE, LOOK], "One."],
        decide=lambda state, x: state.reject(x, rejection_message="No.") if x.name == "use"
        else state.approve(x)),
    Row("approval after a retry", with_tool(needs_approval=True), [LOOK, USE], ends="Two",
        usual="approval retry"),
    Row("approval for all calls", with_tool(needs_approval=True), [USE, call("use", "2"), "One."],
        decide=partial(RunState.approve, always_approve=True)),
    Row("input with an approval", Subject.agent, decide=approve_and_add, usual="approval retry",
        since="0.32"),
    Row("input queue", with_queue, [USE, call("use", "2"), "One."], usual="retry", since="0.32"),
    Row("context", lambda s: with_tool(lambda c: c.context.update(city="Oslo"),
        {"instructions": lambda c, _: str(c.context)})(s.running(context={})), [USE, "One."],
        after_retry="instructions", differs_in="retry", usual="retry"),
    Row("input guardrail", lambda s: s.agent(
        input_guardrails=blocks("First[^S]*$", agents.InputGuardrail, run_in_parallel=False)),
        ends="InputGuardrail"),
    Row("input guardrail that reads results", lambda s: s.agent(
        input_guardrails=blocks("paid[^?]*$", agents.InputGuardrail, run_in_parallel=False)),
        after_retry=r"final|prompt [12]|assistant", usual="retry"),
    Row("output guardrail", lambda s: s.agent(
        output_guardrails=blocks(SECRET, agents.OutputGuardrail)), [LOOK, f"It is {SECRET}."],
        ends="OutputGuardrail", has_secret=True, since="0.32"),
    Row("output guardrail for a tool", with_tool(SECRET,
        STOPS | {"output_guardrails": blocks(SECRET, agents.OutputGuardrail)}), [LOOK, USE],
        ends="OutputGuardrail", has_secret=True, since="0.32"),
    Row("input filter", lambda s: s.using(call_model_input_filter=masked).agent(),
        question=f"My card is {SECRET}."),
    Row("input filter that drops items", lambda s: s.using(
        call_model_input_filter=lambda c: ModelInputData(c.model_data.input[-2:], None)).agent(),
        [LOOK, "One."]),
    Row("output trimmer", lambda s: with_tool("x" * 900)(
        s.using(call_model_input_filter=ToolOutputTrimmer(recent_turns=1))), [USE, "One."]),
    Row("session callback that drops the history",
        lambda s: s.using(session_input_callback=lambda _, new: new).agent(), [LOOK, "One."],
        usual="approval retry"),
    Row("session callback that adds an item",
        lambda s: s.using(session_input_callback=lambda old, new: [*old, *new, REMINDER]).agent(),
        usual="retry"),
    Row("history limit", lambda s: s.using(session_settings={"limit": 2}).agent(), [LOOK, "One."],
        usual="approval retry"),
    Row("handoff", handing_off, [HANDOFF, "One."], after_retry=FIRST_AGENT, usual="retry"),
    Row("forced handoff", forced_to_hand_off, [HANDOFF, "One."], usual="retry",
        after_retry=FIRST_AGENT + "|prompt 2: choice"),
    Row("forced tool before a handoff", forced_to_hand_off, [LOOK, HANDOFF], usual="retry",
        ends="second"),
    Row("handoff filter", partial(handing_off, input_filter=remove_all_tools),
        [LOOK, HANDOFF, "One."], after_retry=FIRST_AGENT + "|prompt 3|pay-1", usual="approval"),
    Row("nested handoff history", partial(handing_off, nest_handoff_history=True),
        [LOOK, HANDOFF, "One."], after_retry=FIRST_AGENT + "|prompt 3|(pay|second)-1",
        usual="streamed"),
    Row("agent as a tool", partial(with_inner, custom_output_extractor=shouted),
        [INNER, call("look", text=SECRET), "Done.", "One."], has_secret=True),
    # The oldest versions cache an inner run by its call's id, so the two conversations would mix.
    Row("approval inside a tool", lambda s: with_inner(s, s.tool("use", needs_approval=True)),
        [INNER, USE, "Done.", "One."], since="0.32"),
    Row("turn limit", lambda s: s.running(max_turns=2).agent(), [LOOK, call("look", "2"), "One."],
        ends="MaxTurnsExceeded"),
    Row("error handler", lambda s: s.running(
        error_handlers={"model_refusal": lambda _: "Ask something else."}).agent(), [REFUSAL],
        ends="Ask something"),
]  # fmt: skip


def cases():
    for number, row in enumerate(ROWS):
        is_new = Version(row.since) > Version(version("openai-agents"))
        marks = pytest.mark.skipif(is_new, reason="the SDK is too old")
        usual = row.usual or VARIANTS[number % len(VARIANTS)]
        for variant in VARIANTS if rounds(0, 1) else [usual]:
            yield pytest.param(row, variant, id=f"{row.name}, {variant}", marks=marks)


@pytest.mark.parametrize(("row", "variant"), [*cases()])
async def test_an_agent_behaves_as_it_does_alone(hf, row, variant):
    theirs = await alone(Subject(row, variant, is_interrupted=False))
    ours = await in_worker(Subject(row, variant, "retry" in variant), hf.as_async())

    assert re.search(row.ends, theirs[0]), "the row does not reach its feature"
    if row.has_secret:
        assert not [line for line in ours if line.startswith("history") and SECRET in line]
    if row.after_retry and "retry" in variant and row.differs_in in (None, variant):
        assert ours != theirs, "the accepted difference has gone: delete it, also from the manual"
        ours, theirs = ([x for x in y if not re.search(row.after_retry, x)] for y in (ours, theirs))
    changes = [*difflib.unified_diff(theirs, ours, "alone", "worker", lineterm="", n=0)]
    assert not changes, "\n".join(changes)
