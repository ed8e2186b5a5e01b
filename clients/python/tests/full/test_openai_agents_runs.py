"""HoldfastSession.run, and the handlers of its page, with a tool that pays."""

import ast
import asyncio
import json
import re
import threading
from functools import partial
from pathlib import Path

import agents
import pytest
from agents import Agent, Model, ModelResponse, RunConfig, RunHooks, Runner, Usage
from openai import AsyncOpenAI
from openai.types.responses import (
    ResponseFunctionToolCall,
    ResponseOutputMessage,
    ResponseOutputText,
)

from cluster import PATIENCE_S
from holdfast_client import AsyncTask, InvalidArgument, new_id
from holdfast_client.openai_agents import HoldfastSession, _run
from provider import HEAD, providing, shorten_delays
from steps_lib import ended, throw, working

PAGE = Path(__file__).parents[2] / "docs/openai-agents.md"
TURN = ["user", "function_call", "function_call_output", "assistant"]
agents.set_tracing_disabled(True)


def call(name, arguments="{}"):
    return ResponseFunctionToolCall(
        type="function_call", call_id=new_id(), name=name, arguments=arguments
    )


def said(text):
    content = [ResponseOutputText(type="output_text", text=text, annotations=[])]
    return ResponseOutputMessage(
        id=new_id(), type="message", role="assistant", status="completed", content=content
    )


class Payer(Model):
    """Calls `pay` until it sees `rounds` results. `on_request` may raise, or return an output."""

    def __init__(self, rounds=1, on_request=lambda results: None, tool=None, **options):
        self.rounds, self.on_request = rounds, on_request
        self.payments, self.inputs, self.on_pay = 0, [], None

        async def pay() -> str:
            self.payments += 1
            return await self.on_pay() if self.on_pay else "paid"

        def ask() -> str:
            return "asked"

        tools = [
            agents.function_tool(pay, **tool or {}),
            agents.function_tool(ask, needs_approval=True),
        ]
        self.agent = Agent(**{"name": "payer", "model": self, "tools": tools} | options)

    async def get_response(self, system_instructions, input, *args, **kwargs):
        self.inputs.append(len(input))
        results = sum(item.get("type") == "function_call_output" for item in input)
        usual = call("pay") if results < self.rounds else said("Paid.")
        return ModelResponse(self.on_request(results) or [usual], Usage(), None)

    def stream_response(self, *args, **kwargs):
        raise NotImplementedError


def failing(count, error=ValueError):
    """An `on_request` that fails this often after a tool's result."""
    errors = [error() for _ in range(count)]
    return lambda results: throw(errors.pop()) if results and errors else None


def printed(agent, name="answer"):
    names = {"agent": agent}
    code = "\n".join(re.findall(r"(?s)```python\n(.*?)```", PAGE.read_text()))
    kept = [s for s in ast.parse(code).body if isinstance(s, ast.ImportFrom | ast.AsyncFunctionDef)]
    exec(compile(ast.Module(kept, []), "page", "exec"), names)
    return names[name]


def handler_of(agent, **options):
    async def handle(task):
        run_agent = partial(Runner.run, agent, **options)
        return (await HoldfastSession.run(task, task.payload, run_agent)).final_output

    return handle


def ask(hf, handler, id="t", **fields):
    usual = {"session_id": "chat", "user_id": "ada", "payload": "Pay.", "backoff_ms": 1}
    hf.tasks.create("a", id=id, **usual | fields)
    with working(hf, handler):
        return ended(hf, id)


def history(hf):
    return [event.data.get("role") or event.data["type"] for event in hf.sessions.events("chat")]


def rounds(hf):
    return hf.items.list(prefix="agent-rounds/", limit=500).to_list()


def types_of(task):
    return [each.error.type for each in task.attempts]


@pytest.fixture(autouse=True)
def short_delays(monkeypatch):
    shorten_delays(monkeypatch)


@pytest.mark.parametrize("is_async", [True, False])
def test_a_task_waits_for_its_provider_after_a_payment_and_pays_once(hf, is_async):
    payer = Payer(on_request=failing(5, TimeoutError))
    answer = printed(payer.agent)
    task = ask(hf, answer if is_async else lambda task: asyncio.run(answer(task)))
    assert (task.result, types_of(task), payer.payments) == ("Paid.", ["outage"], 1)
    assert (history(hf), rounds(hf)) == (TURN, [])


def test_a_failed_task_keeps_its_rounds_for_a_manual_retry(hf):
    payer = Payer(2, failing(3))
    assert ask(hf, printed(payer.agent)).status == "failed"
    assert [(row.user_id, bool(row.expires_at)) for row in rounds(hf)] == [("ada", True)]
    hf.tasks.retry("t")
    assert (ask(hf, printed(payer.agent)).result, payer.payments) == ("Paid.", 2)


@pytest.mark.parametrize(
    ("options", "more"),
    [
        ({"tool_use_behavior": "stop_on_first_tool"}, {}),
        ({}, {"max_turns": 1}),
        ({"on_request": lambda results: None if results else [call("pay"), call("ask")]}, {}),
    ],
)
def test_a_round_that_no_model_call_follows_is_not_repeated(hf, options, more):
    payer = Payer(**options)

    async def handle(task):
        await handler_of(payer.agent, **more)(task)
        assert task.attempt > 1, "the handler fails after the run"

    task = ask(hf, handle)
    assert (task.status, task.attempt, payer.payments, history(hf)) == ("succeeded", 2, 1, TURN)


def test_an_error_is_no_outage_if_each_try_would_repeat_a_tool_or_a_handoff(hf):
    raising = Payer(tool={"failure_error_function": None})
    raising.on_pay = lambda: throw(TimeoutError())
    second = Payer(name="second", on_request=lambda _: throw(TimeoutError()))
    first = Payer(handoffs=[second.agent], on_request=lambda _: [call("transfer_to_second")])
    for payer in raising, first:
        task = ask(hf, printed(payer.agent), new_id())
        assert (task.status, "outage" in types_of(task)) == ("failed", False)


def test_nothing_is_stored_once_a_handoff_has_removed_a_stored_round(hf):
    second = Payer(name="second", on_request=failing(1))
    handoff = agents.handoff(
        second.agent, input_filter=lambda data: data.clone(pre_handoff_items=(), new_items=())
    )
    first = Payer(handoffs=[handoff], on_request=lambda n: n and [call("transfer_to_second")])
    assert ask(hf, printed(first.agent), max_attempts=1).status == "failed"
    assert (second.payments, len(rounds(hf))) == (1, 1)


def test_an_agent_that_runs_as_a_tool_belongs_to_its_round(hf):
    inner, fail = Payer(), failing(2, TimeoutError)
    outer = Payer(
        tools=[inner.agent.as_tool("inner", "Pays.")],
        on_request=lambda n: fail(n) if n else [call("inner", '{"input": "Pay."}')],
    )
    task = ask(hf, printed(outer.agent))
    assert (types_of(task), inner.payments, history(hf)) == (["outage"], 1, TURN)


def test_the_own_filter_and_hooks_are_called_and_each_run_has_its_own_rounds(hf):
    payer, events = Payer(), set()

    def last_turn(data):
        items = data.model_data.input
        del items[: max(i for i, item in enumerate(items) if item.get("role") == "user")]
        return data.model_data

    class Hooks(RunHooks):
        async def on_llm_start(self, *_):
            events.add("start")

        async def on_llm_end(self, *_):
            events.add("end")

        async def on_tool_end(self, *_):
            events.add("tool")

    async def handle(task):
        own = {"run_config": RunConfig(call_model_input_filter=last_turn), "hooks": Hooks()}
        for text in "One.", "Two.":
            await HoldfastSession.run(task, text, partial(Runner.run, payer.agent), **own)
        assert task.attempt > 1, "the handler fails after both runs"

    assert ask(hf, handle).status == "succeeded"
    assert (payer.payments, payer.inputs) == (2, [1, 3, 1, 3, 3, 3])
    assert events == {"start", "end", "tool"}


def test_an_approved_tool_pays_once_whatever_fails_and_however_often_it_is_approved(hf):
    payer = Payer(tool={"needs_approval": True}, on_request=failing(3))
    handler = printed(payer.agent, "answer_or_ask")
    calls = ask(hf, handler, "question").result["calls"]
    assert (calls, payer.payments) == ([{"name": "pay", "arguments": "{}"}], 0)
    decision = {"task_id": "question", "approved": True}
    decide = partial(ask, hf, handler, type="decision", payload=decision)
    assert decide("first").status == "failed"
    assert "no longer open" in decide("second").result["text"]
    hf.tasks.retry("first")
    assert (decide("first").result, payer.payments, history(hf)) == ({"text": "Paid."}, 1, TURN)


def test_the_history_keeps_a_payment_whose_answer_a_guardrail_has_blocked(hf):
    blocks = agents.output_guardrail(lambda *_: agents.GuardrailFunctionOutput(None, True))
    assert ask(hf, printed(Payer(output_guardrails=[blocks]).agent)).result.startswith("I cannot")
    assert history(hf)[:3] == TURN[:3]  # The oldest versions of the SDK also keep the answer.


@pytest.mark.parametrize("finishes", [True, False])
def test_a_tool_may_finish_after_a_stop_and_is_then_not_repeated(hf, finishes, monkeypatch):
    payer, tasks = Payer(), []
    if not finishes:
        monkeypatch.setattr(_run, "STOPPED_TOOLS_S", 0.01)

    async def stop():
        payer.on_pay = None
        await hf.as_async().tasks.cancel("t")
        while not (finishes and tasks[0].stop_reason):
            await asyncio.sleep(0.01)
        await asyncio.sleep(0.05)
        return "paid"

    async def handle(task):
        tasks.append(task)
        return await printed(payer.agent)(task)

    payer.on_pay = stop
    assert ask(hf, handle).status == "cancelled"
    hf.tasks.retry("t")
    assert (ask(hf, handle).result, history(hf)) == ("Paid.", TURN)
    assert payer.payments == (1 if finishes else 2)


def test_a_closing_worker_begins_no_further_round_even_if_the_handler_catches_every_error(hf):
    has_begun = threading.Event()
    payer = Payer(10**9, lambda _: has_begun.set())

    async def handle(task):
        try:
            return await handler_of(payer.agent, max_turns=10**9)(task)
        except Exception:
            return "Sorry."

    hf.tasks.create("a", id="t", session_id="chat", payload="Pay.", max_attempts=1)
    worker = hf.worker("a", handle, grace_ms=5000)
    (thread := threading.Thread(target=worker.run)).start()
    assert has_begun.wait(PATIENCE_S)
    worker.close()
    thread.join()
    task = hf.tasks.get("t")
    assert (task.status, task.error, len(rounds(hf))) == ("queued", None, payer.payments)


def test_each_round_is_stored_once_and_leaves_room_in_the_effects(hf):
    assert ask(hf, handler_of(Payer(160).agent, max_turns=161)).result == "Paid."
    values = hf.items.list(prefix="agent-rounds/", values=True, limit=500)
    assert {len(row.value) for row in values} == {2}


def text_chunk(content, finish_reason=None):
    choice = {"index": 0, "delta": {"content": content}, "finish_reason": finish_reason}
    return {"choices": [choice]}


USAGE = {"usage": {"prompt_tokens": 1, "completion_tokens": 4, "total_tokens": 5}}


@pytest.mark.parametrize("end", [text_chunk("", "stop"), {"choices": []} | USAGE])
def test_a_stream_that_ends_early_fails_the_attempt_but_only_inside_a_run(hf, end, monkeypatch):
    half = [{"choices": []}, text_chunk("It is") | USAGE]
    streams = [half, [*half, text_chunk(" not safe."), end], half]

    def answer(response, *_):
        chunks = (HEAD | {"object": "chat.completion.chunk"} | each for each in streams.pop(0))
        response.begin(200, "text/event-stream")
        response.send(*(f"data: {json.dumps(each)}\n\n" for each in chunks), "")

    async def run_agent(**given):
        async with AsyncOpenAI(base_url=provider.url, api_key="none") as client:
            agent = Agent("a", model=agents.OpenAIChatCompletionsModel("mock", client))
            result = Runner.run_streamed(agent, **given)
            async for _ in result.stream_events():
                pass
        return result.final_output

    async def handle(task):
        return [await HoldfastSession.run(task, "Safe?", run_agent), await run_agent(input="Safe?")]

    with providing() as provider:
        monkeypatch.setattr(provider.RequestHandlerClass, "answer", answer)
        task = ask(hf, handle)
    hint = "_cut_streams.py needs ChatCmplStreamHandler.handle_stream to read the raw chunks"
    assert (task.result, types_of(task)) == (
        ["It is not safe.", "It is"],
        ["ModelBehaviorError"],
    ), hint
    assert history(hf) == ["user", "assistant"]


def test_the_sdk_reads_the_runs_settings_after_on_agent_start():
    config, payer = RunConfig(), Payer(0)

    class Hooks(RunHooks):
        async def on_agent_start(self, *_):
            config.model_settings = agents.ModelSettings(tool_choice="auto")

    async def respond(model_settings, **_):
        return ModelResponse([said(str(model_settings.tool_choice))], Usage(), None)

    payer.get_response = respond
    result = asyncio.run(Runner.run(payer.agent, "Hi", run_config=config, hooks=Hooks()))
    assert result.final_output == "auto", "_continuation.py lifts a forced tool choice in this way"


def test_bad_arguments_are_named(hf):
    async def handle(task: AsyncTask):
        usual = {"task": task, "input": "Hi", "run_agent": Runner.run}
        for name in [*usual, "run_config", "model_timeout_ms"]:
            with pytest.raises(InvalidArgument) as refusal:
                await HoldfastSession.run(**usual | {name: {"wrong": 1}})
            assert refusal.value.argument == name

    assert ask(hf, handle).error is None


def test_a_run_above_4_mib_stores_every_call_its_answer_and_its_newest_outputs(hf, caplog):
    async def read():
        return "x" * 1_400_000

    payer = Payer(rounds=3)
    payer.on_pay = read
    task = ask(hf, handler_of(payer.agent))
    assert (task.result, payer.payments, len(history(hf))) == ("Paid.", 3, 8)
    outputs = [
        event.data["output"] for event in hf.sessions.events("chat") if "output" in event.data
    ]
    assert [outputs[0][:17], *map(len, outputs[1:])] == ["The tool has run.", 1_400_000, 1_400_000]
    assert caplog.text.count("task 't' exceeds 4 MiB, so 1 of its tool outputs") == 1


def test_a_run_with_more_additions_than_a_transaction_has_operations_stores_them_in_order(hf):
    items = [{"role": "user", "content": str(i)} for i in range(257)]

    async def add_each(session, **_):
        for item in items:
            await session.add_items([item])

    async def handle(task):
        await HoldfastSession.run(task, "Go", add_each)

    assert ask(hf, handle).status == "succeeded"
    assert [event.data for event in hf.sessions.events("chat")] == items
