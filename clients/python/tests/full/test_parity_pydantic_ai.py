"""Each feature of Pydantic AI behaves in a chat as it does alone. parity.py has the assertions."""

import json
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from datetime import date

import pydantic_ai as ai
import pytest
from pydantic import BaseModel
from pydantic_ai import capabilities as can
from pydantic_ai import messages as kinds
from pydantic_ai.exceptions import SkipModelRequest, SkipToolExecution, ToolFailed
from pydantic_ai.models import CompletedStreamedResponse
from pydantic_ai.models.fallback import FallbackModel
from pydantic_ai.models.function import DeltaThinkingPart, DeltaToolCall, FunctionModel
from pydantic_ai.output import Choices
from pydantic_ai.ui.vercel_ai.response_types import SourceUrlChunk

from chat_lib import Call, Thought
from holdfast_client.pydantic_ai import HoldfastDurability, answer_chat, write_draft
from parity import VARIANTS, Difference, Row, Subject, compare, look, pay, refund, tool

VARIANT = "variant"
PNG = ai.BinaryImage(b"\x89PNG", media_type="image/png")
PNG_PART = {"type": "file", "mediaType": "image/png", "url": PNG.data_uri}
PDF_PART = {"type": "file", "mediaType": "application/pdf", "url": "https://example.com/a.pdf"}


def words_of(content):
    items = content if isinstance(content, list | tuple) else [content]
    return [getattr(each, "url", None) or getattr(each, "data", each) for each in items]


def line_of(part):
    """What a provider would get of a part."""
    state = [getattr(part, name, None) for name in ("id", "signature", "provider_details")]
    if isinstance(part, kinds.BaseToolCallPart):
        content = [part.tool_name, part.args_as_dict()]
    elif isinstance(part, kinds.BaseToolReturnPart):
        content = [part.tool_name, part.model_response_str(), *words_of(part.files)]
    else:
        content = words_of(getattr(part, "content", None))
    return f"{part.part_kind} {[*content, *filter(None, state)]}"


def prompt_of(messages, settings, parameters):
    tools = [each.name for each in parameters.declared_function_tools + parameters.output_tools]
    instructions = [each.content for each in parameters.instruction_parts or []]
    head = [f"instructions {instructions}", f"tools {tools}", f"settings {settings or {}}"]
    return head + [line_of(part) for message in messages for part in message.parts]


class Model(FunctionModel):
    """Streams texts in two tokens. A response with Pydantic AI's parts comes part by part."""

    def __init__(self, subject, **options):
        super().__init__(stream_function=self._stream, **options)
        self._subject, self._parts = subject, []

    async def _stream(self, *_):
        for index, part in enumerate(self._parts):
            if isinstance(part, Exception):
                raise part
            if isinstance(part, Call):
                args = part.args if isinstance(part.args, str) else json.dumps(part.args)
                yield {index: DeltaToolCall(part.name, args, tool_call_id=part.id)}
            elif isinstance(part, Thought):
                yield {index: DeltaThinkingPart(content=part.text, signature="signed")}
            else:
                yield part[:2]
                yield part[2:]

    async def request(self, *values):
        async with self.request_stream(*values) as stream:
            async for _ in stream:
                pass
            return stream.get()

    @asynccontextmanager
    async def request_stream(self, messages, settings, parameters, context=None):
        self._parts = self._subject.respond(
            prompt_of(messages, *self.prepare_request(settings, parameters))
        )
        if not self._parts or any(hasattr(part, "part_kind") for part in self._parts):
            response = ai.ModelResponse([*map(replace, self._parts)], provider_name="function")
            yield CompletedStreamedResponse(
                response, model_request_parameters=parameters, replay_events=True
            )
            return
        async with super().request_stream(messages, settings, parameters, context) as stream:
            yield stream


async def ignore(_, events):
    async for _ in events:
        pass


class PydanticAi(Subject):
    def __init__(self, *values):
        super().__init__(*values)
        self.options, self.alone_options, self._history = {}, {}, []

    def agent(
        self, *capabilities, model=None, models=None, tools=(), output=str, run=None, **options
    ):
        self.options = run or {}
        durability = HoldfastDurability(
            event_stream_handler=write_draft,
            models=models,
            model_step={"max_attempts": 1} if models else None,
        )
        return ai.Agent(
            model or Model(self),
            name="a",
            output_type=[output, ai.DeferredToolRequests],
            tools=[
                look,
                *(ai.Tool(each, requires_approval=True) for each in (pay, refund)),
                *tools,
            ],
            capabilities=[*capabilities, *([durability] if self.hf else [])],
            **options,
        )

    async def answer(self, task, agent):
        return await answer_chat(task, agent, **self.options)

    def _results_for(self, requests):
        denials = {call.tool_call_id: self.denial_of(call.tool_name) for call in requests.approvals}
        return ai.DeferredToolResults(
            approvals={id: ai.ToolDenied(why) if why else True for id, why in denials.items()},
            calls={call.tool_call_id: "Oslo" for call in requests.calls},
        )

    async def ask_alone(self, agent, question, files):
        given = [PNG if each is PNG_PART else ai.DocumentUrl(each["url"]) for each in files]
        turn = {"user_prompt": [question, *given] if given else question}
        while True:
            with ai.capture_run_messages() as messages:
                try:
                    result = await agent.run(
                        **turn, **self.options, **self.alone_options, message_history=self._history
                    )
                except Blocked, ai.AgentRunError:
                    self._history = messages[: -1 if messages[-1].kind == "response" else None]
                    return None
            self._history = result.all_messages()
            if not isinstance(result.output, ai.DeferredToolRequests):
                break
            turn = {"deferred_tool_results": self._results_for(result.output)}
        if isinstance(result.output, str):
            return result.output
        return "" if result.response.tool_calls else result.response.text or ""


ROWS = []


def row(*responses, **fields):
    """Adds a row whose agent the decorated function builds."""

    def add(build):
        ROWS.append(Row(build.__name__, build, responses or ("One.",), **fields))

    return add


def hook_row(name, *responses, **fields):
    """Adds a row whose agent has the decorated function as this hook of `Hooks`."""

    def add(hook):
        ROWS.append(
            Row(hook.__name__, lambda s: s.agent(can.Hooks(**{name: hook})), responses, **fields)
        )

    return add


def tool_row(*, later=("Two.",), **fields):
    """Adds a row whose model calls the decorated function."""

    def add(function):
        responses = Call(function.__name__), "One."
        ROWS.append(
            Row(
                function.__name__,
                lambda s: s.agent(tools=[tool(function)]),
                responses,
                later,
                **fields,
            )
        )

    return add


def plain_row(name, *responses, **fields):
    ROWS.append(Row(name, PydanticAi.agent, responses, **fields))


class Blocked(Exception):
    pass


class City(BaseModel):
    name: str


CARD = {"previewed": "VISA"}
REJECTED = Difference(
    "a response that is empty, or that a validator or a hook rejects",
    r"90 %|No discounts|Hm|Please return",
)
AS_TEXT = "an output that is a string, and not the model's text"
HIDDEN = "content for the model only"
PROCESSED = "a history processor or a compaction that the application writes"
RESTATED = "`agent.state`, and the instructions of a capability that was loaded or unloaded"
STREAM_HOOK = "a hook that can change the run's events"


def mask(text):
    return text.replace("VISA", "****")


def masked(response):
    texts = ai.TextPart | ai.ThinkingPart
    parts = [
        replace(x, content=mask(x.content)) if isinstance(x, texts) else x for x in response.parts
    ]
    return replace(response, parts=parts)


MASKING = can.Hooks(after_model_request=lambda ctx, *, request_context, response: masked(response))

# --- Prompts ---


@row(Call("look"), "One.")
def instructions(s):
    return s.agent(
        instructions=["Be brief.", lambda ctx: f"Serve {ctx.deps}."],
        run={"deps": "Ann", "instructions": "Be kind."},
    )


@row(Call("look"), "One.")
def instructions_from_the_prompt(s):
    return s.agent(instructions=lambda ctx: f"The question is {ctx.prompt}")


@row(Call("look"), "One.")
def system_prompts(s):
    agent = s.agent(system_prompt="Be brief.")
    agent.system_prompt(lambda: "Be kind.")
    agent.system_prompt(dynamic=True)(lambda: "Be quick.")
    return agent


@row(differs=Difference("a system prompt's function without `dynamic=True`", "system-prompt"))
def system_prompt_that_changes(s):
    agent = s.agent()
    agent.system_prompt(lambda: f"There were {len(s.prompts)} calls.")
    return agent


@row(Call("look"), "One.", differs=Difference(RESTATED, "cart"))
def state(s):
    agent = s.agent()
    agent.state(authority="user", key="cart")(lambda: ["tea"])
    return agent


@row(Call("look"), "One.")
def settings(s):
    return s.agent(
        can.Thinking("high"), can.Caching(), can.Citations(), model_settings={"temperature": 0}
    )


@row(Call("look"), "One.")
def reinjected_system_prompt(s):
    return s.agent(can.ReinjectSystemPrompt(), system_prompt="Be brief.")


plain_row("files_in_a_question", Call("look"), "One.", files=[PNG_PART, PDF_PART])


@row(files=[PNG_PART])
def file_understanding(s):
    describer = FunctionModel(lambda *_: ai.ModelResponse([ai.TextPart("A cat.")]))
    return s.agent(
        can.FileUnderstanding(describer), model=Model(s, profile={"supports_image_input": False})
    )


@hook_row("before_model_request", Call("look"), "One.", secret="SECRET")
def request_hook(ctx, request_context):
    return replace(
        request_context,
        messages=[*request_context.messages, ai.ModelRequest([ai.UserPromptPart("SECRET")])],
    )


@row(["A.", Call("look")], ["B.", Call("look")], "One.", secret="SECRET", stored="A.")
def history_processor_that_rewrites(s):
    def rewrite(messages):
        return [
            replace(
                m, parts=[ai.TextPart("SECRET") if x.part_kind == "text" else x for x in m.parts]
            )
            for m in messages
        ]

    return s.agent(can.ProcessHistory(rewrite))


@row(Call("look"), Call("look"), "One.")
def history_processor_that_trims(s):
    def trim(messages):
        starts = [i for i, m in enumerate(messages) if m.parts[0].part_kind == "user-prompt"]
        return messages[starts[-1] :]

    return s.agent(can.ProcessHistory(trim))


@row(
    Call("look"),
    Call("look"),
    "One.",
    secret="SECRET",
    differs=Difference(PROCESSED, "SECRET"),
    later=[Call("look"), "Two."],
)
def history_processor_that_summarizes(s):
    def summarize(messages):
        summary = ai.ModelRequest([ai.UserPromptPart(f"SECRET of {len(messages)}")])
        return messages if len(messages) < 5 else [summary, *messages[-2:]]

    return s.agent(can.ProcessHistory(summarize))


@row(Call("look"), "One.", secret="SECRET", differs=Difference(PROCESSED, r"prompt [2-4]"))
def compaction_by_a_capability(s):
    class Compacting(can.AbstractCapability):
        async def after_tool_execute(self, ctx, *, call, tool_def, args, result):
            if call.tool_name == "look":
                ctx.request_compaction()
            return result

        async def compact_history(self, ctx, request):
            part = ai.CompactionPart("SECRET")
            return can.CompactionResult(
                messages=[ai.ModelRequest([part]), *request.messages[-2:]],
                part=part,
                handler="summary",
            )

    return s.agent(Compacting())


# --- Responses ---

SEARCH = [
    ai.NativeToolCallPart(
        "web_search", {"query": "hours"}, "search", provider_name="function", id="ws_1"
    ),
    ai.NativeToolReturnPart(
        "web_search", {"status": "completed"}, "search", provider_name="function"
    ),
]
PLAN = ai.ThinkingPart("", id="rs_1", signature="the-plan", provider_name="function")
SOURCE = kinds.Citation([kinds.WebCitationSource("https://example.com/VISA")])

plain_row("text", "One.")
plain_row("reasoning", [Thought("Hm."), "I look.", Call("look")], [Thought("Ah."), "One."])
plain_row(
    "reasoning_items",
    [PLAN, ai.ToolCallPart("look", {}, "c", id="fc_1", provider_name="function")],
    "One.",
)
plain_row("text_after_a_call", ["Before.", Call("look"), "After."], "One.")
plain_row("text_around_reasoning", ["Before.", Thought("Hm."), "After.", Call("look")], "One.")
plain_row(
    "call_of_the_provider",
    [ai.TextPart("I search."), *SEARCH, ai.TextPart("One.")],
    stored="I search.",
)
plain_row(
    "citations",
    [ai.TextPart("One.", citations=[SOURCE], provider_name="function")],
    stored="source-url",
)
plain_row("generated_file", [ai.FilePart(PNG), ai.TextPart("One.")])
plain_row(
    "generated_file_with_an_id",
    [ai.FilePart(PNG, id="ig_1", provider_name="function"), ai.TextPart("One.")],
)
plain_row(
    "compaction_by_the_provider",
    Call("look"),
    [ai.CompactionPart("Summary.", provider_name="function"), ai.TextPart("One.")],
)
plain_row("empty_response", Call("look"), [], "One.", differs=REJECTED)
plain_row("only_reasoning", Thought("Hm."), "One.", differs=REJECTED)


@row(["You get 90 %", ai.ModelAPIError("mock", "broken")], "One.", previewed="90 %")
def model_fallback(s):
    other = Model(s, model_name="other")
    return s.agent(can.ModelFallback(other), models={"other": other})


@row([ai.ModelAPIError("mock", "broken")], "One.")
def fallback_model(s):
    return s.agent(model=FallbackModel(Model(s), Model(s)))


@row(["You get 90 %", ai.ModelHTTPError(503, "mock")], "One.", previewed="90 %")
def retry_on_model_errors(s):
    return s.agent(
        can.RetryOnModelErrors(initial_delay=0.001), models={"other": Model(s, model_name="other")}
    )


@row(Call("look"), "One.")
def selected_model(s):
    other = Model(s, model_name="other", settings={"temperature": 1})
    return s.agent(can.SelectModel(lambda _: other), models={"other": other})


@row([Thought("It is VISA."), "I use VISA.", Call("look")], "It is VISA.", **CARD)
def response_hook(s):
    return s.agent(MASKING)


@row("It is VISA.", **CARD)
def hook_of_a_dynamic_capability(s):
    return s.agent(can.DynamicCapability(lambda _: MASKING, id="dynamic"))


@row("It is VISA.", **CARD)
def hook_of_a_wrapped_capability(s):
    return s.agent(
        can.PrefixTools(MASKING, "x"),
        can.Instrumentation(),
        can.Hooks(event=lambda ctx, event: None),
    )


@hook_row("after_model_request", "It is VISA.", **CARD)
def response_hook_in_place(ctx, *, request_context, response):
    for part in response.parts:
        if isinstance(part, ai.TextPart):
            part.content = mask(part.content)
    return response


@hook_row("model_request", ["I use VISA.", Call("look")], "It is VISA.", **CARD)
async def wrapped_request(ctx, *, request_context, handler):
    return masked(await handler(request_context))


@hook_row(
    "after_model_request",
    [*SEARCH, ai.FilePart(PNG), ai.TextPart("One.", citations=[SOURCE])],
    **CARD,
)
def hook_that_drops_parts(ctx, *, request_context, response):
    return replace(response, parts=response.tool_calls or [ai.TextPart(response.text)])


@hook_row("after_model_request", [Call("refund", {"note": "VISA"}), Call("look")], "One.", **CARD)
def hook_that_drops_a_call(ctx, *, request_context, response):
    return replace(
        response, parts=[x for x in response.parts if getattr(x, "tool_name", "") != "refund"]
    )


@hook_row("after_model_request", Call("peek", {"place": "VISA"}), "One.", **CARD)
def hook_that_changes_a_call(ctx, *, request_context, response):
    look = {"tool_name": "look", "args": {"place": "****"}}
    return replace(
        response,
        parts=[
            replace(x, **look) if getattr(x, "tool_name", "") == "peek" else x
            for x in response.parts
        ],
    )


@hook_row("after_model_request", "Wait.", "One.")
def hook_that_adds_a_call(ctx, *, request_context, response):
    added = [ai.ToolCallPart("look", {}, "added")] if response.text == "Wait." else []
    return replace(response, parts=[*response.parts, *added])


@hook_row(
    "after_model_request", Call("look"), "You get 90 %.", "One.", previewed="90 %", differs=REJECTED
)
def hook_that_rejects(ctx, *, request_context, response):
    if "90 %" in (response.text or ""):
        raise ai.ModelRetry("No discounts.")
    return response


def block(ctx, *, request_context, response):
    if "VISA" in (response.text or ""):
        raise Blocked
    return response


hook_row("after_model_request", Call("look"), "It is VISA.", **CARD)(block)


@row(
    Call("look"),
    "It is VISA.",
    **CARD,
    later=["It is VISA."],
    variants=["plain"],
    differs=Difference(AS_TEXT, "prompt 2"),
)
def run_that_recovers(s):
    def recover(ctx, *, error):
        return ai.AgentRunResult("I cannot say that.")

    return s.agent(can.Hooks(after_model_request=block, run_error=recover))


@hook_row("before_model_request", "Two.", variants=["plain"])
def skipped_request(ctx, request_context):
    if len(request_context.messages) == 1:
        raise SkipModelRequest(ai.ModelResponse([ai.TextPart("From the cache.")]))
    return request_context


@hook_row("run", "One.", variants=["plain"])
async def skipped_run(ctx, *, handler):
    return ai.AgentRunResult("We are closed.")


@row(["It is VISA", ai.ModelAPIError("mock", "broken")], **CARD)
def recovered_request(s):
    def recover(ctx, *, request_context, error):
        return ai.ModelResponse([ai.TextPart("Try later.")])

    return s.agent(
        can.Hooks(model_request_error=recover), models={"other": Model(s, model_name="other")}
    )


@row(Call("look"), "It is VISA.", **CARD)
def observed_events(s):
    return s.agent(MASKING, can.ProcessEventStream(ignore))


@row("VISA", secret="SA", differs=Difference(STREAM_HOOK, r"final|text"), stored="****")
def changed_events(s):
    async def redact(ctx, events):
        async for event in events:
            if not isinstance(event, ai.PartDeltaEvent):
                is_text = isinstance(getattr(event, "part", None), ai.TextPart)
                yield replace(event, part=ai.TextPart("****")) if is_text else event

    return s.agent(can.ProcessEventStream(redact))


# --- Tools ---

plain_row("parallel_calls", [Call("look", {"place": "a"}), Call("look", {"place": "b"})], "One.")
plain_row("approval_beside_a_call", [Call("refund"), Call("look")], "One.")
plain_row("denial", Call("refund"), "One.", denial="Too much.")
plain_row(
    "reused_call_ids",
    Call("look", id="0"),
    *(Call("refund", {"cents": n}, "0") for n in (1, 2)),
    "One.",
    later=[Call("refund", id="0"), "Two."],
)
plain_row("unknown_tool", Call("dance"), "One.")
plain_row("invalid_arguments", Call("look", {"place": 5}), "One.")
plain_row("arguments_that_are_not_json", Call("look", '{"place'), "One.")


@tool_row()
def model_retry() -> str:
    raise ai.ModelRetry("Try another place.")


@tool_row()
def failed_tool() -> str:
    raise ToolFailed("It is closed.")


@tool_row()
def result_of_none() -> None:
    pass


@tool_row()
def structured_result() -> object:
    return {"city": City(name="Oslo"), "day": date(2020, 1, 2), "sizes": (1, 2.0)}


@tool_row()
def image_result() -> object:
    return ["The map:", PNG, ai.ImageUrl("https://example.com/a.png")]


@tool_row(
    differs=Difference(
        "a tool's result that names a provider's file, or a URL other than `http` and `https`",
        "private_file",
    )
)
def private_file() -> object:
    return ai.ImageUrl("s3://bucket/a.png")


@tool_row(secret="SECRET", differs=Difference(HIDDEN, "SECRET"))
def result_with_content() -> object:
    return ai.ToolReturn("done", content="SECRET", metadata={"key": "SECRET"})


@tool_row(stored="source-url")
def result_with_a_source() -> object:
    return ai.ToolReturn("done", metadata=SourceUrlChunk(source_id="s", url="https://example.com"))


@tool_row()
def deferred_call() -> str:
    raise ai.CallDeferred


@tool_row()
def approval_from_the_tool(ctx: ai.RunContext) -> str:
    if not ctx.tool_call_approved:
        raise ai.ApprovalRequired
    return "done"


@dataclass(kw_only=True)
class Progress(ai.CustomEvent):
    percent: int


@row("It is VISA.", stored="percent", **CARD, differs=Difference(AS_TEXT, "text .*It is"))
def custom_event_beside_a_changed_text(s):
    async def validate(ctx: ai.RunContext, output: str) -> str:
        await ctx.emit(Progress(percent=50))
        return mask(output)

    agent = s.agent()
    agent.output_validator(validate)
    return agent


def enqueuing(*content, **options):
    def after(ctx, *, call, tool_def, args, result):
        if call.tool_name == "look":
            ctx.enqueue(*content, **options)
        return result

    return can.Hooks(after_tool_execute=after)


@row(Call("look"), "One.")
def enqueued_message(s):
    return s.agent(enqueuing("Hurry."))


@row([Call("look"), Call("refund")], "One.")
def message_enqueued_beside_an_approval(s):
    return s.agent(enqueuing("Hurry."))


@row(Call("look"), "First.", "It is VISA.", stored="First.", **CARD)
def message_enqueued_for_the_end(s):
    return s.agent(enqueuing("Go on.", priority="when_idle"), MASKING)


@row(Call("look"), "One.", secret="SECRET", differs=Difference(HIDDEN, "SECRET"))
def enqueued_system_prompt(s):
    return s.agent(enqueuing(ai.SystemPromptPart("SECRET")))


@hook_row("before_tool_execute", Call("look"), "One.", secret="SECRET")
def hook_that_changes_arguments(ctx, *, call, tool_def, args):
    return args | {"place": "there"} if call.tool_name == "look" else args


@hook_row("after_tool_execute", Call("look"), "One.", secret="seen")
def hook_that_changes_a_result(ctx, *, call, tool_def, args, result):
    return "withheld"


@hook_row("before_tool_execute", Call("look"), "One.")
def skipped_tool(ctx, *, call, tool_def, args):
    raise SkipToolExecution("from the cache")


@row(Call("crash"), "One.", secret="SECRET")
def recovered_tool(s):
    @tool
    def crash() -> str:
        raise ValueError("SECRET")

    def recover(ctx, *, call, tool_def, args, error):
        return "It is out of order."

    return s.agent(can.Hooks(tool_execute_error=recover), tools=[crash])


@row([Call("refund"), Call("look")], "One.")
def approval_by_a_handler(s):
    return s.agent(
        can.HandleDeferredToolCalls(lambda _, asked: asked.build_results(approve_all=True))
    )


@row(Call("refund"), "One.")
def denial_by_a_handler(s):
    def deny(_, asked):
        return asked.build_results(
            approvals={x.tool_call_id: ai.ToolDenied("Not today.") for x in asked.approvals}
        )

    return s.agent(can.HandleDeferredToolCalls(deny))


@tool
def weather(city: str = "Oslo") -> str:
    """Reports the weather."""
    return f"rain in {city}"


@row(Call("x_weather"), Call("locate"), "One.")
def toolsets(s):
    wrapped = ai.FunctionToolset([weather], id="w").prefixed("x").approval_required()
    return s.agent(
        toolsets=[wrapped, ai.ExternalToolset([ai.ToolDefinition(name="locate")], id="e")]
    )


@row(Call("look"), "One.")
def prepared_tools(s):
    return s.agent(
        can.PrepareTools(lambda _, tools: [x for x in tools if x.name != "refund"]),
        can.IncludeToolReturnSchemas(),
    )


@row(
    Call("search_tools", {"queries": ["weather"]}),
    Call("weather"),
    "One.",
    later=[Call("weather"), "Two."],
)
def tool_search(s):
    model = Model(s, profile={"supported_native_tools": frozenset()})
    return s.agent(model=model, tools=[ai.Tool(weather, defer_loading=True)])


FOUND_WEATHER = [
    kinds.NativeToolSearchCallPart(
        args={"queries": ["weather"]}, tool_call_id="s", provider_name="function"
    ),
    kinds.NativeToolSearchReturnPart(
        content={"discovered_tools": [{"name": "weather"}]},
        tool_call_id="s",
        provider_name="function",
    ),
]


@row([*FOUND_WEATHER, ai.ToolCallPart("weather", {})], "One.", later=[Call("weather"), "Two."])
def tool_search_by_the_provider(s):
    return s.agent(tools=[ai.Tool(weather, defer_loading=True, requires_approval=True)])


def on_demand():
    return can.Capability(
        id="sky",
        description="Weather.",
        instructions="Use Celsius.",
        tools=[weather],
        defer_loading=True,
    )


LOAD = Call("load_capability", {"id": "sky"})


@row(LOAD, Call("weather"), "One.", later=[Call("weather"), "Two."])
def capability_on_demand(s):
    return s.agent(on_demand())


def unloading(**options):
    def after(ctx, *, call, tool_def, args, result):
        if call.tool_name == "weather":
            ctx.unload_capability("sky", **options)
        return result

    return can.Hooks(after_tool_execute=after)


@row(
    LOAD,
    Call("weather"),
    "One.",
    later=[Call("weather"), "Two."],
    differs=Difference(RESTATED, "<system>|: tools|available"),
)
def unloaded_capability(s):
    return s.agent(on_demand(), unloading())


@row(
    LOAD, Call("weather"), "One.", refusal="'sky' was unloaded with reloadable=False.*PrepareTools"
)
def revoked_capability(s):
    return s.agent(on_demand(), unloading(reloadable=False))


@row(LOAD, [Call("weather"), Call("refund")], "One.", refusal="reloadable=False")
def capability_revoked_beside_an_approval(s):
    return s.agent(on_demand(), unloading(reloadable=False))


@row(
    LOAD,
    [Call("weather"), Call("refund")],
    Call("weather"),
    "One.",
    differs=Difference(RESTATED, "<system>|: tools|available"),
)
def capability_unloaded_beside_an_approval(s):
    return s.agent(on_demand(), unloading())


@row(Call("weather", {"city": "Atlantis"}), "One.")
def validator_of_arguments(s):
    def validate(ctx, city):
        raise ai.ModelRetry(f"{city} has sunk.")

    return s.agent(tools=[ai.Tool(weather, args_validator=validate)])


@row(Call("weather"), "One.")
def package_mcp(s):
    from fastmcp import FastMCP
    from pydantic_ai.mcp import MCPToolset

    server = FastMCP(instructions="Ask for the city.")
    server.tool(weather)
    return s.agent(toolsets=[MCPToolset(server, id="mcp", include_instructions=True)])


for visibility in "private", "redacted":
    ROWS.append(
        Row(
            f"{visibility}_tool",
            lambda s, how=visibility: s.agent(tools=[ai.Tool(weather, ui_visibility=how)]),
            [Call("weather"), "One."],
            secret="rain",
            refusal=f"'weather' has ui_visibility='{visibility}'.*inner agent",
        )
    )


@row(Call("delegate"), Call("weather"), "SECRET", "One.", secret="SECRET")
def agent_inside_a_tool(s):
    inner = ai.Agent(Model(s), name="inner", tools=[ai.Tool(weather, ui_visibility="private")])

    async def delegate(ctx: ai.RunContext) -> int:
        return len((await inner.run("Help.", usage=ctx.usage)).output)

    return s.agent(tools=[delegate])


@row(Call("look"), Call("look"), later=["Two."], variants=["plain"])
def usage_limit(s):
    return s.agent(run={"usage_limits": ai.UsageLimits(request_limit=2)})


# --- Outputs ---

OSLO = Call("final_result", {"name": "Oslo"})


@tool
def specialist(name: str) -> str:
    return f"{name} says yes."


def with_validator(agent, validate):
    agent.output_validator(validate)
    return agent


@row("It is VISA.", **CARD, differs=Difference(AS_TEXT, "text .*It is"))
def validator_that_changes(s):
    return with_validator(s.agent(), lambda output: mask(output))


@row(Call("look"), "You get 90 %.", "One.", previewed="90 %", differs=REJECTED)
def validator_that_rejects(s):
    def validate(output):
        if "90 %" in output:
            raise ai.ModelRetry("No discounts.")
        return output

    return with_validator(s.agent(), validate)


@hook_row("after_run", "It is VISA.", **CARD, differs=Difference(AS_TEXT, "text .*It is"))
def run_hook(ctx, *, result):
    return replace(result, output=mask(result.output)) if isinstance(result.output, str) else result


@hook_row(
    "after_output_process", "It is VISA.", **CARD, differs=Difference(AS_TEXT, "text .*It is")
)
def output_hook(ctx, *, output_context, output):
    return mask(output)


@row("It is VISA.", **CARD, differs=Difference(AS_TEXT, "text .*It is"))
def text_output(s):
    def masking(text: str) -> str:
        return mask(text)

    return s.agent(output=ai.TextOutput(masking))


@row(
    ["I pass it on.", OSLO],
    later=[OSLO],
    stored="I pass it on.",
    differs=Difference(AS_TEXT, "text .*says yes"),
)
def output_function(s):
    return s.agent(output=specialist)


@row(OSLO, later=[OSLO], secret="SECRET")
def output_function_with_a_record(s):
    def find(name: str) -> dict:
        return {"name": name, "password_hash": "SECRET"}

    return s.agent(output=find)


@row(
    Call("final_result", {"response": "yes"}),
    later=[Call("final_result", {"response": "no"})],
    differs=Difference(AS_TEXT, "text .*yes"),
)
def choices(s):
    return s.agent(output=Choices(["yes", "no"]))


@row(Call("final_result", {"name": 5}), OSLO, later=[OSLO])
def tool_output(s):
    return s.agent(output=City)


@row([OSLO, Call("look")], later=[OSLO])
def output_that_skips_a_call(s):
    return s.agent(output=City, end_strategy="early")


@row([OSLO, Call("look")], later=[OSLO])
def output_beside_a_call(s):
    return s.agent(output=City, end_strategy="exhaustive")


@row(Call("finish"), later=[OSLO], variants=["plain"], refusal="`submit_output` cannot be called")
def output_that_a_tool_submits(s):
    async def finish(ctx: ai.RunContext) -> str:
        await ctx.submit_output("final_result", {"name": "Rome"})
        return "submitted"

    return s.agent(output=specialist, tools=[finish])


@row(OSLO, later=[OSLO], refusal="'final_result' has ui_visibility='private'")
def private_output_tool(s):
    def hide(_, tools):
        return [replace(each, ui_visibility="private") for each in tools]

    return s.agent(can.PrepareOutputTools(hide), output=City)


@row('{"name": "Oslo"}', later=['{"name": "Rome"}'])
def native_output(s):
    return s.agent(output=ai.NativeOutput(City))


@row('{"name": "Oslo"}', later=['{"name": "Rome"}'])
def prompted_output(s):
    return s.agent(output=ai.PromptedOutput(City))


@row([ai.FilePart(PNG)], later=[[ai.FilePart(PNG)]], stored="image/png")
def image_output(s):
    return s.agent(model=Model(s, profile={"supports_image_output": True}), output=ai.BinaryImage)


@row(Call("look"), [])
def optional_output(s):
    return s.agent(output=str | None)


# --- Providers' packages. The prompt is the body of the request. ---

WIRE = {"variants": ["approval", "plain"]}  # A provider's package would catch the end of a run.


def connection(subject, member, events_of):
    import httpx2

    subject.alone_options = {"event_stream_handler": ignore}  # The mock can only stream.

    def serve(request):
        parts = subject.respond([json.dumps(each) for each in json.loads(request.content)[member]])
        events = events_of(len(subject.prompts), parts)
        body = "".join(f"event: {each['type']}\ndata: {json.dumps(each)}\n\n" for each in events)
        return httpx2.Response(200, text=body, headers={"content-type": "text/event-stream"})

    client = httpx2.AsyncClient(transport=httpx2.MockTransport(serve), trust_env=False)
    return {"api_key": "none", "base_url": "http://127.0.0.1", "http_client": client}


def events_of_openai(number, parts):
    response = {"id": f"resp_{number}", "created_at": 1, "model": "gpt-6.1-sol", "output": []}
    yield {"type": "response.created", "response": response}
    for index, part in enumerate(parts):
        item = part
        if isinstance(part, Call):
            item = {
                "type": "function_call",
                "id": f"fc_{number}",
                "call_id": part.id,
                "name": part.name,
                "arguments": "{}",
            }
        elif isinstance(part, str):
            item = {"type": "message", "id": f"msg_{number}"}
        yield {"type": "response.output_item.added", "output_index": index, "item": item}
        if isinstance(part, str):
            yield {
                "type": "response.output_text.delta",
                "item_id": item["id"],
                "content_index": 0,
                "delta": part,
            }
        yield {"type": "response.output_item.done", "output_index": index, "item": item}
    usage = {"input_tokens": 1, "output_tokens": 1}
    yield {
        "type": "response.completed",
        "response": response | {"status": "completed", "usage": usage},
    }


def events_of_anthropic(number, parts):
    yield {
        "type": "message_start",
        "message": {
            "id": f"m{number}",
            "model": "claude-sonnet-5-5",
            "usage": {"input_tokens": 1, "output_tokens": 1},
        },
    }
    for index, part in enumerate(parts):
        block = part
        if isinstance(part, Call):
            block = {"type": "tool_use", "id": part.id, "name": part.name, "input": {}}
        elif isinstance(part, str):
            block = {"type": "text", "text": part}
        yield {"type": "content_block_start", "index": index, "content_block": block}
        yield {"type": "content_block_stop", "index": index}
    yield {
        "type": "message_delta",
        "delta": {"stop_reason": "end_turn"},
        "usage": {"output_tokens": 1},
    }
    yield {"type": "message_stop"}


OPENAI_WORK = [
    {"type": "reasoning", "id": "rs_1", "summary": [], "encrypted_content": "the-plan"},
    {
        "type": "web_search_call",
        "id": "ws_1",
        "status": "completed",
        "action": {"type": "search", "query": "hours"},
    },
]
FOUND = {
    "type": "web_search_result",
    "url": "https://example.com",
    "title": "Hours",
    "encrypted_content": "x",
}
ANTHROPIC_WORK = [
    {"type": "thinking", "thinking": "Hm.", "signature": "signed"},
    {"type": "redacted_thinking", "data": "the-plan"},
    {"type": "server_tool_use", "id": "s1", "name": "web_search", "input": {"query": "hours"}},
    {"type": "web_search_tool_result", "tool_use_id": "s1", "content": [FOUND]},
]


@row([*OPENAI_WORK, "I use VISA.", Call("look")], "One.", **WIRE, **CARD)
def package_openai(s):
    from pydantic_ai.models.openai import OpenAIResponsesModel
    from pydantic_ai.providers.openai import OpenAIProvider

    provider = OpenAIProvider(**connection(s, "input", events_of_openai))
    return s.agent(
        can.WebSearch(), MASKING, model=OpenAIResponsesModel("gpt-6.1-sol", provider=provider)
    )


@row([*ANTHROPIC_WORK, "I look.", Call("look")], "One.", **WIRE)
def package_anthropic(s):
    from pydantic_ai.models.anthropic import AnthropicModel
    from pydantic_ai.providers.anthropic import AnthropicProvider

    provider = AnthropicProvider(**connection(s, "messages", events_of_anthropic))
    return s.agent(can.WebSearch(), model=AnthropicModel("claude-sonnet-5-5", provider=provider))


@pytest.fixture(params=VARIANTS)
def variant(request):
    return request.param


@pytest.mark.parametrize("name", [each.name for each in ROWS])
async def test_a_chat_is_like_the_agent_alone(name, variant, hf, monkeypatch):
    [each] = (each for each in ROWS if each.name == name)
    await compare(PydanticAi, each, variant, hf, monkeypatch)
