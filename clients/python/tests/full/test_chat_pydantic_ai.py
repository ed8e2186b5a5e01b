"""What is particular to the chat worker of Pydantic AI. See also test_chat_workers.py."""

from contextlib import contextmanager
from dataclasses import replace

import pytest
from pydantic_ai import (
    Agent,
    CallDeferred,
    ModelAPIError,
    PartStartEvent,
    RunContext,
    TextPart,
)
from pydantic_ai.capabilities import AbstractCapability, Hooks, ModelFallback

from chat_lib import Assistant, Call, Chat, count_events_read, text
from holdfast_client import Fail, Release
from holdfast_client._fitting import REMOVED
from holdfast_client.pydantic_ai import HoldfastDurability, answer_chat
from steps_lib import working


@pytest.fixture
def assistant(hf):
    return Assistant(hf)


@contextmanager
def chatting(hf, agent, **options):
    async def answer(task):
        return await answer_chat(task, agent, **options)

    with working(hf, answer):
        yield Chat(hf)


@pytest.mark.parametrize("capabilities", [[], [HoldfastDurability()]])
def test_an_agent_that_would_store_or_stream_nothing_is_refused(hf, assistant, capabilities):
    agent = Agent(assistant.pydantic_model(), name="a", capabilities=capabilities)
    with chatting(hf, agent) as chat:
        chat.send("go")
        message = chat.wait("failed").error.message
    assert "HoldfastDurability(event_stream_handler=write_draft)" in message
    assert assistant.prompts == []


def test_a_new_attempt_streams_the_replayed_text_once(hf, assistant):
    last = ["Second", lambda: assistant.reach("model")]
    assistant.responds(["First", Call("look")], [Release()], last)
    assistant.hold("model")
    with chatting(hf, assistant.agent()) as chat:
        chat.send("go")
        [chunks] = chat.shows("Second")
        assistant.release("model")
        chat.wait()
    assert [chunk["delta"] for chunk in chunks if "delta" in chunk] == ["First", "Second"]
    assert chat.last() == ["First", "look output-available", "Second"]
    assert (len(assistant.prompts), assistant.count("look")) == (3, 1)


def test_options_reach_the_run_and_a_tool_s_own_agent_stays_out_of_the_chat(hf, assistant):
    agent, inner = assistant.agent(), assistant.agent(name="inner")

    @agent.tool
    async def delegate(context: RunContext[str]) -> None:
        await inner.run(context.deps)

    assistant.responds([Call("delegate")], ["Internal"], ["Done"])
    with chatting(hf, agent, deps="the deps") as chat:
        assert chat.ask("go") == ["delegate output-available", "Done"]
    assert assistant.prompts[1] == ["user: the deps"]
    assert chat.messages()[-1]["parts"][1]["output"] is None


def test_a_capability_that_changes_the_events_is_not_bypassed(hf, assistant):
    class Redaction(AbstractCapability):
        async def wrap_run_event_stream(self, ctx, *, stream):
            async for event in stream:
                is_text = isinstance(event, PartStartEvent) and isinstance(event.part, TextPart)
                yield replace(event, part=TextPart("***")) if is_text else event

    assistant.responds(["secret"])
    with chatting(hf, assistant.agent(), capabilities=[Redaction()]) as chat:
        assert chat.ask("go") == ["***"]


def test_a_fallback_replaces_the_half_text_of_a_failed_model(hf, assistant):
    assistant.responds(["Half", ModelAPIError("mock", "broken")], ["Whole"])
    other = assistant.pydantic_model()
    durability = {"model_step": {"max_attempts": 1}, "models": {"other": other}}
    with chatting(hf, assistant.agent(ModelFallback(other), **durability)) as chat:
        assert chat.ask("go") == ["Whole"]


def test_an_agent_with_a_private_tool_is_refused_before_any_call(hf, assistant):
    agent = assistant.agent()

    @agent.tool_plain(ui_visibility="private")
    def peek(key: str) -> str:
        return "secret"

    with chatting(hf, agent) as chat:
        chat.send("go")
        task = chat.wait("failed")
    assert (task.attempt, assistant.prompts) == (1, [])
    assert "'peek' has ui_visibility='private'" in task.error.message


@pytest.mark.parametrize("ending", ["failed", "cancelled"])
def test_an_incomplete_answer_has_the_text_that_a_hook_has_accepted(hf, assistant, ending):
    def mask(ctx, *, request_context, response):
        return replace(response, parts=[TextPart("****"), *response.tool_calls])

    assistant.responds(["4111", Call("look")], [Fail("no credit", retry=False)])
    if ending == "cancelled":
        assistant.hold("look")
    with chatting(hf, assistant.agent(Hooks(after_model_request=mask))) as chat:
        chat.send("go")
        if ending == "cancelled":
            assistant.has_begun("look")
            hf.tasks.cancel(chat.task_id)
        chat.wait(ending)
    assert chat.last()[0] == "****"


def test_the_model_gets_the_providers_state_only_of_answers_whose_responses_have_ended(
    hf, assistant
):
    def search(id):
        call = {"toolCallId": id, "input": {}, "output": {}, "providerExecuted": True}
        return {"type": "tool-search", "state": "output-available", **call}

    step = {"type": "step-start"}
    with chatting(hf, assistant.agent()) as chat:
        chat.ask("one")
        mark = chat.messages()[-1]["metadata"]
        for id, added in ("whole", []), ("continued by another worker", [text("Half")]):
            chat.add("user", text("two"))
            chat.add("assistant", search(id), text("Done"), *added, metadata=mark)
        lost = search("too large") | {"state": "output-error", "errorText": REMOVED}
        chat.add("user", text("large"))
        chat.add("assistant", lost, text("Done"), metadata=mark)
        chat.add("user", text("three"))
        done = search("own") | {"type": "tool-look", "providerExecuted": False}
        chat.start(chat.add("assistant", step, search("stopped"), done))
        chat.wait()
        assert chat.last()[-1] == "Half and three"
        chat.ask("four")
    searches = [each for each in assistant.prompts[-1] if each.startswith("builtin-tool-call")]
    hint = "does Pydantic AI still use the two members that _chat_history.Adapter overrides?"
    assert searches == ["builtin-tool-call: whole"], hint


def test_a_page_cannot_name_a_private_file_in_the_output_of_its_tool(hf, assistant):
    agent = assistant.agent()

    @agent.tool_plain
    def locate() -> str:
        raise CallDeferred

    assistant.responds([Call("locate")], ["Done"])
    file = {"kind": "image-url", "url": "s3://bucket/a.png", "media_type": "image/png"}
    with chatting(hf, agent) as chat, pytest.warns(UserWarning, match="s3"):
        chat.ask("go")
        message = chat.messages()[-1]
        message["parts"][1] |= {"state": "output-available", "output": file}
        chat.start(
            chat.add(
                "assistant", *message.pop("parts"), id=message["id"], metadata=message["metadata"]
            )
        )
        chat.wait()
    assert "s3" not in str(assistant.prompts)


def test_a_page_can_give_the_result_of_a_deferred_call(hf, assistant):
    agent = assistant.agent()

    @agent.tool_plain
    def locate() -> str:
        raise CallDeferred

    assistant.responds([Call("locate")], ["Done"])
    with chatting(hf, agent) as chat:
        assert chat.ask("go") == ["locate input-available"]
        message = chat.messages()[-1]
        message["parts"][1] |= {"state": "output-available", "output": "Oslo"}
        chat.start(chat.add("assistant", *message["parts"], id=message["id"]))
        chat.wait()
    assert chat.last() == ["locate output-available", "Done"]
    assert assistant.prompts[-1][-1] == "result: Oslo"


def test_an_answer_with_last_reads_and_sends_as_much_at_turn_300_as_at_turn_30(
    hf, assistant, monkeypatch
):
    counts, costs = count_events_read(monkeypatch), []
    with chatting(hf, assistant.agent(), last=20) as chat:
        for turns in 29, 269:
            chat.add_turns(turns)
            counts.clear()
            chat.ask("go")
            costs.append((counts[:], assistant.prompts[-1]))
    assert costs == [([20], [*["user: old", "text: old"] * 9, "user: go"])] * 2


def test_last_never_omits_the_question_of_an_approval(hf, assistant):
    with chatting(hf, assistant.agent(), last=1) as chat:
        chat.add("user", text("old"))
        chat.ask("pay")
        chat.decide(True)
        chat.wait()
    assert assistant.prompts == [["user: pay"], ["user: pay", "call: pay", "result: paid"]]


def test_the_partial_message_does_not_count_towards_last(hf, assistant):
    assistant.responds([Call("look")], [Release()], ["Done"])
    with chatting(hf, assistant.agent(), last=3) as chat:
        chat.add_turns(2)
        chat.ask("go")
    assert assistant.prompts[-1][:3] == ["user: old", "text: old", "user: go"]
