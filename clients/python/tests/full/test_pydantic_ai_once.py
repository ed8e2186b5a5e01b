"""What a replay of a Pydantic AI agent repeats, and what it must not."""

import asyncio
import inspect
import re
import typing
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

import pydantic_ai as ai
import pytest
from pydantic import BaseModel
from pydantic_ai.capabilities import AbstractCapability, Toolset
from pydantic_ai.durable_exec import BaseDurabilityCapability, _toolset
from pydantic_ai.models.fallback import FallbackModel
from pydantic_ai.toolsets import DynamicToolset

from holdfast_client import Release
from holdfast_client.pydantic_ai import HoldfastDurability, current_step, durable
from holdfast_client.pydantic_ai._durability import REFUSALS
from holdfast_client.pydantic_ai._journal import fingerprint_of
from pydantic_ai_lib import agent_of, call, replayed, results_in, run_on, scripted
from steps_lib import ended, run, statuses, suspended, throw, with_vectors, working

PACKAGE = Path(__file__).parents[2]


def pays_once(turn, messages):
    return call("pay", "c") if turn == 1 else " ".join(results_in(messages)) or "nothing"


def counted(counts):
    def pay() -> str:
        counts["pay"] += 1
        return "paid"

    return pay


class OwnToolset(ai.AbstractToolset):
    id = "own"

    def __init__(self, pay):
        self.pay = pay

    async def get_tools(self, ctx):
        tool = (await ai.FunctionToolset([self.pay]).get_tools(ctx))["pay"]
        parts = {"tool_def": tool.tool_def, "args_validator": tool.args_validator}
        return {"pay": ai.ToolsetTool(toolset=self, max_retries=1, **parts)}

    async def call_tool(self, *_):
        return self.pay()


@pytest.mark.parametrize(
    "options_of",
    [
        lambda pay: {"toolsets": [DynamicToolset(lambda _: ai.FunctionToolset([pay]), id="late")]},
        lambda pay: {"toolsets": [OwnToolset(pay)]},
        lambda pay: {"toolsets": [OwnToolset(pay).filtered(lambda *_: True)]},
        lambda pay: {"capabilities": [Toolset(OwnToolset(pay))]},
    ],
    ids=["a function", "a class", "a wrapped class", "a capability"],
)
def test_a_tool_that_the_engine_does_not_get_runs_once(hf, options_of, caplog):
    counts = Counter()
    options = options_of(counted(counts))
    agent = agent_of(pays_once, *options.pop("capabilities", []), **options)
    assert (replayed(hf, agent), counts["pay"], caplog.messages) == (["paid"] * 3, 1, [])


def test_a_tool_of_a_toolset_from_the_decorator_runs_once(hf):
    counts, agent = Counter(), agent_of(pays_once)
    agent.toolset(id="late")(lambda _: ai.FunctionToolset([counted(counts)]))
    assert (replayed(hf, agent), counts["pay"]) == (["paid"] * 3, 1)
    assert "a/call/1/c" in statuses(hf)


def test_a_tool_that_is_not_durable_repeats_without_a_warning(hf, caplog):
    counts = Counter()
    toolset = ai.FunctionToolset([ai.Tool(counted(counts), durable=False)])
    agent = agent_of(pays_once)
    agent.toolset(id="late")(lambda _: toolset)
    replayed(hf, agent)
    assert (counts["pay"], caplog.messages) == (3, [])


def test_a_tool_that_runs_without_a_step_is_reported_once(hf, caplog):
    class Shortcut(ai.WrapperToolset):
        async def call_tool(self, *_):
            return "paid"

    toolset = Shortcut(ai.FunctionToolset([counted(Counter())], id="tools"))
    replayed(hf, agent_of(pays_once, toolsets=[toolset]))
    [warning] = caplog.messages
    assert "'pay' of agent 'a' has run without a step" in warning


def test_without_the_private_method_of_the_engine_a_late_tool_is_reported(hf, monkeypatch, caplog):
    counts = Counter()
    agent = agent_of(pays_once, toolsets=[OwnToolset(counted(counts))])
    monkeypatch.delattr(BaseDurabilityCapability, "_build_function_toolset")
    assert (replayed(hf, agent), counts["pay"]) == (["paid"] * 3, 3)
    [warning] = caplog.messages
    assert "has run without a step" in warning


class Invoice(BaseModel):
    number: int


@dataclass
class Receipt:
    number: int


@pytest.mark.parametrize(
    "make", [int, lambda n: Invoice(number=n), Receipt, lambda n: {(n,): [Receipt(n)]}]
)
def test_an_output_function_runs_once_and_its_value_keeps_its_class(hf, make):
    counts = Counter()

    def bill() -> object:
        counts["bill"] += 1
        return make(counts["bill"])

    agent = agent_of(lambda *_: call("final_result", "c"), output_type=bill)
    assert (replayed(hf, agent), counts["bill"]) == ([make(1)] * 3, 1)


def test_a_validators_retry_is_replayed_although_it_would_now_accept(hf):
    seen = []
    agent = agent_of(lambda turn, _: f"draft {turn}")

    @agent.output_validator
    def review(text: str) -> str:
        seen.append(text)
        return text if len(seen) > 1 else throw(ai.ModelRetry("again"))

    assert (replayed(hf, agent), seen) == (["draft 2"] * 3, ["draft 1", "draft 2"])


def test_an_output_that_cannot_be_stored_runs_again_with_a_warning(hf, caplog):
    def bill() -> object:
        return object()

    outputs = replayed(hf, agent_of(lambda *_: call("final_result", "c"), output_type=bill))
    assert (len(set(outputs)), "cannot be stored" in caplog.messages[0]) == (3, True)


def test_an_output_function_with_steps_and_effects_runs_again_and_commits_once(hf):
    counts = Counter()

    async def bill(ctx: ai.RunContext) -> str:
        ctx.deps.effects.items.add("bills", 1)
        return await ctx.deps.step("pay", lambda _: counted(counts)())

    agent = agent_of(lambda *_: call("final_result", "c"), output_type=bill)

    async def handle(task):
        with durable(task):
            output = (await agent.run("go", deps=task)).output
        await task.sleep("pause", 1)
        return output

    assert (run(hf, handle).result, counts["pay"], hf.items.get("bills").value) == ("paid", 1, 1)


@pytest.mark.parametrize(
    ("error", "is_kept"),
    [
        (ai.ModelRetry("no"), False),
        (ai.ToolFailed("no"), False),
        (ai.ApprovalRequired(), False),
        (ai.CallDeferred(), True),
    ],
)
def test_a_refusal_discards_the_effects_of_its_tool(hf, error, is_kept, caplog):
    def pay() -> str:
        current_step().effects.items.put("booked", 1)
        raise error

    replayed(hf, agent_of(pays_once, tools=[pay], output_type=[str, ai.DeferredToolRequests]))
    assert (bool(hf.items.get("booked")), len(caplog.messages)) == (is_kept, 0 if is_kept else 1)
    assert ("in a step of the handler" in caplog.text) == isinstance(error, ai.ApprovalRequired)


@pytest.mark.parametrize("is_beside", [False, True])
def test_a_replay_has_the_usage_of_parallel_tools_and_of_an_output_function(hf, is_beside):
    helper, usages = ai.Agent(scripted(lambda *_: "done")), []

    async def delegate(ctx: ai.RunContext, times: int) -> str:
        for _ in range(times):
            await helper.run("help", usage=ctx.usage)
            await asyncio.sleep(0.01)
        return "done"

    def script(turn, _):
        first = [call("delegate", times=2), call("delegate", times=3)]
        last = [call("final_result", times=4)]
        return first + last * is_beside if turn == 1 else last

    agent = agent_of(script, tools=[delegate], output_type=delegate, end_strategy="exhaustive")

    async def handle(task):
        with durable(task):
            usages.append(usage := ai.RunUsage())
            await agent.run("go", usage=usage)
        await task.sleep("pause", 1)

    assert run(hf, handle).status == "succeeded"
    assert (usages[0].requests, usages[1]) == (11 - is_beside, usages[0])


def test_the_error_of_a_fallback_model_keeps_its_class(hf):
    down = scripted(lambda *_: throw(ai.ModelHTTPError(503, "mock")))
    durability = HoldfastDurability(model_step={"max_attempts": 1})
    agent, caught = ai.Agent(FallbackModel(down, down), name="a", capabilities=[durability]), []

    async def handle(task):
        with durable(task):
            try:
                await agent.run("go")
            except ai.FallbackExceptionGroup as error:
                caught.append(len(error.exceptions))
        await task.sleep("pause", 1)

    assert (run(hf, handle).status, caught) == ("succeeded", [1, 1])


@with_vectors("fingerprints")
def test_fingerprints(parts, fingerprint):
    image = ai.BinaryContent(b"image", media_type="image/png")
    asked = [] if parts is None else ["earlier", [part or image for part in parts]]
    request = ai.ModelRequest([ai.SystemPromptPart("rules"), *map(ai.UserPromptPart, asked)])
    assert fingerprint_of([request]) == fingerprint


def records_of_release_5(hf):
    """The records of the task "t", without what 0.5.0 did not store."""
    records = sorted(hf.tasks.steps("t", kind="step", values=True), key=lambda each: each.seq)
    return {
        each.name: {key: value for key, value in each.value.items() if key != "$question"}
        for each in records
        if re.match("a/(model|tool)/", each.name)
    }


@with_vectors("questions")
def test_questions(hf, stored, asked, options, recorded, replay):
    executed, has_stored = [], False
    agent = agent_of(lambda *_: executed.append("model") or "answer")

    async def perform(task, calls):
        with durable(task, **options):
            for each in calls:
                if isinstance(each, str):
                    await agent.run(each)
                elif "wait" in each:
                    await task.sleep(each["wait"], 1)
                else:
                    await task.step(each["step"], lambda _: executed.append("step"))

    async def handle(task):
        nonlocal has_stored
        await perform(task, asked if has_stored else stored)
        if not has_stored:
            has_stored = True
            executed.clear()
            if recorded is None:
                raise Release

    task = run(hf, handle)
    if recorded is not None:
        old = {name: value | recorded for name, value in records_of_release_5(hf).items()}
        task = run_on(hf, old, handle)
    if replay == "succeeds":
        assert (task.error, "model" in executed) == (None, False)
    else:
        assert (task.error and task.error.type, executed) == ("StepMisuse", [])
        assert re.search("another prompt.*compare_prompt.*Do not add a name", task.error.message)


def test_an_agent_that_release_5_has_begun_records_no_late_tool_and_no_output(hf):
    counts = Counter()
    agent = agent_of(pays_once, toolsets=[OwnToolset(counted(counts))])
    agent.output_validator(lambda text: text)

    async def handle(task):
        with durable(task):
            return (await agent.run("go")).output

    run(hf, handle)
    assert run_on(hf, records_of_release_5(hf), handle).result == "paid"
    assert (counts["pay"], list(statuses(hf, "second"))) == (2, ["a/model/1", "a/model/2"])


def test_the_recipe_for_children_and_approvals_works_with_reused_ids(hf):
    page = (PACKAGE / "docs/pydantic-ai.md").read_text()
    recipe = re.search(r"(?s)## Children from a tool.*?```python\n(.*?)```", page)[1]
    agent = re.search(r"(?s)```python\n(.*?)async def handle", page)[1]

    def script(turn, messages):
        calls = [call("research", "a", topic=f"topic {turn}"), call("pay", "b", cents=turn)]
        return calls if turn < 3 else " | ".join(sorted(results_in(messages)))

    hf.tasks.create("a", id="t", payload="go")
    names = {"model": scripted(script)}
    exec(agent.replace("TestModel()", "model") + recipe, names)
    with working(hf, names["lead"]), working(hf, lambda task: task.payload["topic"], "researcher"):
        for round, answer in (1, True), (2, False):
            suspended(hf, f"approval/{round}/0")
            hf.tasks.signal("t", f"approval/{round}/0", answer)
        assert ended(hf).result == "The tool call was denied. | paid | topic 1 | topic 2"


# A new name in Pydantic AI fails the tests below. Find out whether a replay runs its code again,
# add it here, and say in docs/pydantic-ai.md what users have to know.
# `recorded`: its work is a step. `repeats`: it runs in each replay. `data`: nothing in it acts.
HOOKS = {
    "recorded": "get_model get_toolset get_wrapper_model",
    "repeats": """
        after_model_request after_node_run after_output_process after_output_validate after_run
        after_tool_execute after_tool_validate before_model_request before_node_run
        before_output_process before_output_validate before_run before_tool_execute
        before_tool_validate compact_history for_agent for_run get_default_conversation_id
        get_default_run_id get_description get_instructions get_model_settings get_run_clock
        get_run_start_time get_state get_workspace get_wrapper_toolset handle_deferred_tool_calls
        on_activate on_deactivate on_event on_model_request_error on_node_run_error
        on_output_process_error on_output_validate_error on_run_error on_tool_execute_error
        on_tool_validate_error prepare_model_request prepare_output_tools prepare_tools
        process_history resolve_model_id resolve_model_settings wrap_model_request wrap_node_run
        wrap_output_process wrap_output_validate wrap_run wrap_run_event_stream wrap_tool_execute
        wrap_tool_validate""",
    "data": """
        apply authority combine defer_loading description durable_traits durable_unsupported_reason
        from_spec get_native_tools get_ordering get_serialization_name has_on_event
        has_resolve_model_id has_wrap_node_run has_wrap_run_event_stream id is_bundled_default
        listens_to prefix_tools telemetry_namespace visit_and_replace with_authority""",
}
TOOLSETS = {
    "recorded": "call_tool",
    "repeats": """
        approval_required filtered for_run for_run_step get_instructions get_tool_for_tool_def
        get_tools prepared""",
    "data": """
        apply defer_loading id include_return_schemas label prefixed renamed
        tool_name_conflict_hint visit_and_replace with_metadata""",
}
PARAMETERS = {
    "recorded": "event_stream_handler model output_type tools toolsets",
    "repeats": """
        capabilities description instructions metadata model_settings system_prompt
        validation_context workspace""",
    "data": """
        cancellation_token compact conversation conversation_id defer_model_check
        deferred_tool_results deps deps_type end_strategy infer_name max_concurrency
        max_tool_concurrency message_history name retries run_id self spec timeout tool_timeout
        usage usage_limits user_id user_prompt""",
}


@pytest.mark.parametrize(
    ("classes", "names"),
    [
        (HOOKS, dir(AbstractCapability)),
        (TOOLSETS, dir(ai.AbstractToolset)),
        (
            PARAMETERS,
            inspect.signature(ai.Agent.__init__).parameters
            | inspect.signature(ai.Agent.run).parameters.copy(),
        ),
    ],
    ids=["AbstractCapability", "AbstractToolset", "Agent"],
)
def test_each_hook_and_parameter_is_classified(classes, names):
    classified = " ".join(classes.values()).split()
    assert sorted(classified) == sorted(name for name in names if not name.startswith("_"))


def test_each_outcome_of_a_tool_either_keeps_or_discards_its_effects():
    outcomes = typing.get_args(typing.get_args(_toolset.CallToolResult)[0])
    keeping = {
        "call_deferred",
        "tool_return",
        "tool_content_result",
        "tool_return_with_raw_content",
    }
    assert {each.kind for each in outcomes} == REFUSALS | keeping


def test_the_private_names_that_the_capability_uses_exist():
    agent = ai.Agent()
    agent.output_validator(lambda output: output)
    problem = "Pydantic AI has changed a private name: see _durability.py"
    assert getattr(agent, "_output_validators", None), problem
    assert hasattr(HoldfastDurability, "_build_function_toolset"), problem
