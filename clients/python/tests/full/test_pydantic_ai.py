"""Pydantic AI's agents on steps: kills, errors, approvals, changed tools and drafts."""

import asyncio
import signal
import subprocess
import sys
import time
from collections import Counter
from contextlib import closing
from pathlib import Path

import pytest
from pydantic_ai import (
    Agent,
    ApprovalRequired,
    BinaryContent,
    DeferredToolRequests,
    FunctionToolset,
    ModelAPIError,
    ModelHTTPError,
    RunContext,
    Tool,
    UsageLimits,
)
from pydantic_ai.capabilities import ModelFallback, PrefixTools, ProcessHistory
from pydantic_ai.exceptions import ModelRateLimitError
from pydantic_ai.models.function import FunctionModel

from cluster import bare_environment, until
from holdfast_client import InvalidArgument, Release
from holdfast_client.pydantic_ai import (
    HoldfastDurability,
    _durability,
    current_step,
    durable,
    write_draft,
)
from pydantic_ai_lib import agent_of, call, results_in, scripted
from steps_lib import DAY_MS, ended, run, statuses, suspended, working

PACKAGE = Path(__file__).parents[2]


def handler_of(agent, **options):
    """`agent` may be a function of the task, which stands for a deployment between attempts."""

    async def handle(task):
        chosen = agent if isinstance(agent, Agent) else agent(task)
        with durable(task):
            result = await chosen.run("go", **options)
            while isinstance(requests := result.output, DeferredToolRequests):
                answers = requests.build_results()
                for each in requests.approvals:
                    answer = await task.wait_for(each.tool_call_id, timeout_ms=DAY_MS)
                    answers.approvals[each.tool_call_id] = answer.value
                history = result.all_messages()
                result = await chosen.run(message_history=history, deferred_tool_results=answers)
        return result.output

    return handle


class Shop:
    """The model calls `pay`, fails once in the turn `fails_in`, and answers with the results."""

    def __init__(self, fails_in=2, turns=2):
        self.fails_in, self.turns, self.counts = fails_in, turns, Counter()

    def script(self, turn, messages):
        self.counts[turn] += 1
        if (turn, self.counts[turn]) == (self.fails_in, 1):
            raise ModelHTTPError(503, "mock")
        if turn == 1:
            return call("pay", "c1", cents=5)
        return call("look") if turn < self.turns else " ".join(results_in(messages))

    def pay(self, cents: int) -> str:
        self.counts["pay"] += 1
        return f"paid {cents}"

    def agent(self, *tools, **options):
        tools = [*tools, Tool(lambda: "seen", name="look")]
        return agent_of(
            self.script, tools=tools, output_type=[str, DeferredToolRequests], **options
        )


def test_a_kill_in_model_call_20_of_25_repeats_only_that_call(cluster, hf):
    hf.tasks.create("a", id="t", backoff_ms=1)
    command = [sys.executable, PACKAGE / "tests/pydantic_ai_lib.py"]
    env = bare_environment(
        HOLDFAST_ENDPOINTS=cluster.endpoints[0],
        HOLDFAST_NAMESPACE=hf.namespace,
        PYTHONPATH=PACKAGE / "src",
    )
    assert subprocess.run(command, env=env).returncode == -signal.SIGKILL
    with subprocess.Popen(command, env=env) as worker:
        try:
            assert ended(hf).result == " ".join(str(number * 2) for number in range(2, 50))
        finally:
            worker.terminate()
    counts = [hf.items.get(f"model/{turn:02}").value for turn in range(1, 26)]
    assert counts == [1] * 19 + [2] + [1] * 5
    assert [hf.items.get(key).value for key in ("executed", "committed")] == [48, 48]


def test_outside_durable_the_agent_works_as_usual():
    shop = Shop(fails_in=None)
    durability = HoldfastDurability(event_stream_handler=write_draft)
    assert shop.agent(shop.pay, durability=durability).run_sync("go").output == "paid 5"
    assert current_step() is None


@pytest.mark.parametrize("is_approved", [True, False])
@pytest.mark.parametrize("way", ["declared", "raised"])
def test_an_approved_tool_runs_once_also_after_a_model_error(hf, way, is_approved):
    shop = Shop()

    def pay(context: RunContext, cents: int) -> str:
        if not context.tool_call_approved:
            shop.counts["asked"] += 1
            raise ApprovalRequired
        return shop.pay(cents)

    tool = Tool(shop.pay, requires_approval=True) if way == "declared" else pay
    hf.tasks.create("a", id="t", backoff_ms=1)
    with working(hf, handler_of(shop.agent(tool))):
        suspended(hf, "c1")
        assert shop.counts["pay"] == 0
        hf.tasks.signal("t", "c1", is_approved)
        assert ended(hf).result == ("paid 5" if is_approved else "The tool call was denied.")
    assert +shop.counts == +Counter({1: 1, 2: 2, "pay": is_approved, "asked": way == "raised"})


@pytest.mark.parametrize(
    ("asks", "is_approved", "payments", "error"),
    [
        ("before", True, 1, None),
        ("after", True, 1, None),
        ("before", False, 0, "'a/tool/1/c1' was not executed in an earlier run"),
        ("after", False, 1, "'a/tool/1/c1' was executed, but not replayed"),
    ],
)
def test_a_changed_approval_rule_neither_repeats_nor_hides_a_payment(
    hf, asks, is_approved, payments, error
):
    shop = Shop(fails_in=3, turns=3)
    rule = lambda *_: (shop.counts[3] == 0) == (asks == "before")  # noqa: E731
    toolset = FunctionToolset([shop.pay], id="shop").approval_required(rule)
    hf.tasks.create("a", id="t", backoff_ms=1)
    with working(hf, handler_of(shop.agent(toolsets=[toolset]))):
        suspended(hf, "c1")
        hf.tasks.signal("t", "c1", is_approved)
        task = ended(hf)
    assert shop.counts["pay"] == payments
    assert error in task.error.message if error else task.result == "paid 5 seen"


@pytest.mark.parametrize("fails_in", [2, 3])
@pytest.mark.parametrize("change", ["removed", "stricter"])
def test_a_changed_tool_fails_the_task_until_the_earlier_code_retries(hf, change, fails_in):
    shop = Shop(fails_in, turns=3)

    def pay(cents: int, currency: str) -> str:
        return shop.pay(cents)

    old, new = shop.agent(shop.pay), shop.agent(*([pay] if change == "stricter" else []))
    task = run(hf, handler_of(lambda _: new if shop.counts[fails_in] else old))
    assert (task.status, shop.counts[fails_in]) == ("failed", 1)
    assert "'a/tool/1/c1' was executed, but not replayed" in task.error.message
    hf.tasks.retry("t")
    with working(hf, handler_of(old)):
        assert (ended(hf).result, shop.counts["pay"]) == ("paid 5 seen", 1)


def test_a_new_model_and_a_moved_tool_repeat_nothing(hf):
    shop = Shop()
    old = shop.agent(shop.pay)
    new = Agent(
        scripted(shop.script, "newer"),
        name="a",
        toolsets=[FunctionToolset([shop.pay], id="shop")],
        capabilities=[HoldfastDurability()],
    )
    assert run(hf, handler_of(lambda _: new if shop.counts[2] else old)).result == "paid 5"
    assert shop.counts == {1: 1, 2: 2, "pay": 1}


@pytest.mark.parametrize("id", ["same", "x" * 60, "x" * 61, "x" * 5000, "a\nb", "é" * 60])
def test_a_model_may_repeat_any_id_for_its_calls(hf, id):
    executed = []

    def script(turn, messages):
        if turn == 4 and "failed" not in executed:
            executed.append("failed")
            raise ConnectionError
        return call("note", id, turn=turn) if turn < 4 else " ".join(results_in(messages))

    def note(turn: int) -> int:
        executed.append(turn)
        return turn

    agent = Agent(
        scripted(script), name="n" * 48, tools=[note], capabilities=[HoldfastDurability()]
    )
    assert (run(hf, handler_of(agent)).result, executed) == ("1 2 3", [1, 2, 3, "failed"])


def test_a_replay_gives_the_model_the_same_bytes(hf):
    seen, image = [], BinaryContent(bytes(range(256)), media_type="image/png")

    def script(turn, messages):
        if turn == 2:
            seen.append(messages[-1].parts[0].content.data)
            assert len(seen) == 2
        return call("draw") if turn == 1 else "done"

    task = run(hf, handler_of(agent_of(script, tools=[Tool(lambda: image, name="draw")])))
    assert (task.result, seen) == ("done", [image.data] * 2)


class OwnError(ModelAPIError):
    pass


@pytest.mark.parametrize(
    ("error", "fallback_on"),
    [
        (OwnError("mock", "down"), ModelAPIError),
        (ModelHTTPError(503, "mock"), ModelHTTPError),
        (
            ModelHTTPError.for_category(ModelRateLimitError, status_code=429, model_name="mock"),
            lambda error: isinstance(error, ModelRateLimitError) and error.status_code == 429,
        ),
    ],
)
def test_a_fallback_gets_the_models_error_in_each_run(hf, error, fallback_on):
    calls, runs = Counter(), []

    def fail(*_):
        calls["first"] += 1
        raise error

    spare = scripted(lambda *_: calls.update(["spare"]) or "spare", "spare")
    durability = HoldfastDurability(model_step={"max_attempts": 1}, models={"spare": spare})
    agent = agent_of(fail, ModelFallback(spare, fallback_on=fallback_on), durability=durability)

    async def handle(task):
        runs.append(await handler_of(agent)(task))
        if len(runs) == 1:
            raise Release

    run(hf, handle)
    assert (runs, calls) == (["spare", "spare"], {"first": 1, "spare": 1})


def test_a_model_that_stays_down_fails_the_task_with_its_error_after_retry_after(hf):
    times = []

    def script(*_):
        times.append(time.time())
        raise ModelHTTPError(429, "mock", retry_after=0.3)

    hf.tasks.create("a", id="t", backoff_ms=1, max_attempts=2)
    with working(hf, handler_of(agent_of(script)), outage_ms=0):
        task = ended(hf)
    assert (task.status, task.error.type, len(times)) == ("failed", "ModelHTTPError", 2)
    assert times[1] - times[0] >= 0.25


@pytest.mark.parametrize(
    ("tool", "limit", "message"),
    [(lambda: 1, 1, "request_limit"), (lambda: object(), 5, "the value is not JSON")],
)
def test_an_error_that_would_recur_fails_without_a_retry(hf, tool, limit, message):
    agent = agent_of(lambda *_: call("look"), tools=[Tool(tool, name="look")])
    task = run(hf, handler_of(agent, usage_limits=UsageLimits(request_limit=limit)))
    assert (task.status, task.attempt) == ("failed", 1)
    assert message in task.error.message


def test_a_failing_tool_is_retried_by_its_policy_and_the_model_sees_nothing_of_it(hf):
    counts = Counter()

    async def work(name: str) -> str:
        counts[name] += 1
        if name == "flaky" and counts[name] < 5:
            raise ConnectionError
        return await asyncio.sleep(0.05, name)

    def script(turn, messages):
        counts[turn] += 1
        calls = [call("work", name="flaky"), call("work", name="steady")]
        return calls if turn == 1 else " ".join(results_in(messages))

    durability = HoldfastDurability(tool_step={"max_attempts": 5})
    task = run(
        hf, handler_of(agent_of(script, tools=[work], durability=durability)), max_attempts=2
    )
    assert (task.result, counts) == ("flaky steady", {1: 1, 2: 1, "flaky": 5, "steady": 1})


@pytest.mark.parametrize("is_named", [True, False])
def test_parallel_runs_keep_their_answers_or_are_refused(hf, is_named):
    runs = []
    agent = agent_of(lambda _, messages: messages[0].parts[0].content.upper())

    async def handle(task):
        async def branch(word):
            with durable(task, name=word if is_named else None):
                return word, (await agent.run(word)).output

        runs.append(dict(await asyncio.gather(*map(branch, "xyz" if runs else "zyx"))))
        if len(runs) == 1:
            raise Release

    task = run(hf, handle)
    if is_named:
        assert runs == [{"x": "X", "y": "Y", "z": "Z"}] * 2
    else:
        assert (runs, "runs twice at the same time" in task.error.message) == ([], True)


def test_an_agent_inside_a_tool_belongs_to_its_step_and_blocks_continue_the_count(hf):
    inner = agent_of(lambda *_: "inner")

    async def ask() -> str:
        return (await inner.run("go")).output

    script = lambda turn, messages: call("ask", "c") if turn == 1 else results_in(messages)  # noqa: E731
    once = handler_of(agent_of(script, tools=[ask]))

    async def handle(task):
        return [await once(task), await once(task)]

    assert run(hf, handle).result == ["inner", "inner"]
    models = [f"a/model/{turn}" for turn in (1, 2, 3, 4)]
    assert [*statuses(hf)] == [*models, "a/tool/1/c", "a/tool/3/c"]


async def by_run(agent):
    await agent.run("go")


async def by_run_stream(agent):
    async with agent.run_stream("go") as result:
        await result.get_output()


async def by_run_stream_events(agent):
    async with agent.run_stream_events("go") as events:
        async for _ in events:
            pass


async def by_run_sync(agent):
    await asyncio.to_thread(agent.run_sync, "go")


@pytest.mark.parametrize("start", [by_run, by_run_stream, by_run_stream_events, by_run_sync])
def test_an_agent_without_the_capability_fails_the_task_before_its_first_call(hf, start):
    shop = Shop(fails_in=None)

    async def handle(task):
        with durable(task):
            await start(Agent(scripted(shop.script), name="plain", tools=[shop.pay]))

    task = run(hf, handle)
    assert not shop.counts, "this run no longer begins with Agent.iter(), which _guard.py wraps"
    assert (task.status, task.attempt, task.error.type) == ("failed", 1, "StepMisuse")
    assert "agent 'plain' would store nothing: give it capabilities=" in task.error.message


def test_an_agent_without_the_capability_may_run_in_a_step_or_a_durable_run(hf):
    plain = Agent(scripted(lambda *_: "plain"))

    async def ask() -> str:
        return (await plain.run("go")).output

    async def process(messages):
        return await ask() and messages

    script = lambda turn, _: call("ask") if turn == 1 else call("final_result")  # noqa: E731
    agent = agent_of(
        script, ProcessHistory(process), tools=[ask], output_type=ask, instructions=ask
    )

    async def handle(task):
        with durable(task):
            outputs = [(await agent.run("go")).output, await task.step("ask", lambda _: ask())]
        return [*outputs, await ask()]

    assert run(hf, handle).result == ["plain"] * 3


def test_a_running_durable_agent_does_not_exempt_an_agent_beside_it(hf):
    shop = Shop(fails_in=None)
    plain = Agent(scripted(shop.script), name="plain", tools=[shop.pay])

    async def handle(task):
        has_begun, has_tried = asyncio.Event(), asyncio.Event()

        async def wait() -> None:
            has_begun.set()
            await has_tried.wait()

        async def beside():
            await has_begun.wait()
            has_tried.set()
            await plain.run("go")

        agent = agent_of(lambda turn, _: call("wait") if turn == 1 else "done", tools=[wait])
        with durable(task):
            await asyncio.gather(agent.run("go"), beside())

    assert (run(hf, handle).error.type, shop.counts) == ("StepMisuse", {})


@pytest.mark.parametrize("way", ["run", "override", "wrapper"])
def test_the_capability_counts_wherever_a_run_gets_it(hf, way):
    wrapped = [PrefixTools(HoldfastDurability(), "x")] if way == "wrapper" else []
    agent = Agent(scripted(lambda *_: "done"), name="a", capabilities=wrapped)

    async def handle(task):
        given = {"capabilities": [HoldfastDurability()]}
        with durable(task), agent.override(**given if way == "override" else {}):
            return (await agent.run("go", **given if way == "run" else {})).output

    task = run(hf, handle)
    assert (task.result, [*statuses(hf)]) == ("done", ["a/model/1"]), task.error


@pytest.mark.parametrize("is_in_time", [True, False])
def test_a_stop_lets_running_tools_finish_for_a_while_and_calls_no_model(
    hf, is_in_time, monkeypatch
):
    monkeypatch.setattr(_durability, "STOPPED_TOOLS_S", 600 if is_in_time else 0.01)
    counts, tasks = Counter(), []

    def script(turn, _):
        counts["model"] += 1
        return [call("pay", "a"), call("pay", "b")] if turn == 1 else "done"

    async def pay() -> str:
        counts["begun"] += 1
        while len(tasks) == 1 and not (is_in_time and tasks[0].stop_reason):
            await asyncio.sleep(0.01)
        await tasks[0].client.items.get("key")  # A cancellation would arrive by now.
        return "paid"

    handle = handler_of(agent_of(script, tools=[pay]))

    async def noting(task):
        tasks.append(task)
        return await handle(task)

    hf.tasks.create("a", id="t")
    with working(hf, noting):
        until(lambda: counts["begun"] == 2)
        hf.tasks.cancel("t")
        assert (ended(hf).status, counts["model"]) == ("cancelled", 1)
        hf.tasks.retry("t")
        assert ended(hf).result == "done"
    assert counts == {"model": 2, "begun": 2 if is_in_time else 4}


def test_a_stop_interrupts_a_model_call(hf, monkeypatch):
    monkeypatch.setattr(_durability, "STOPPED_TOOLS_S", 600)
    calls = []

    async def hang(messages, _):
        calls.append(messages)
        await asyncio.Event().wait()

    agent = Agent(FunctionModel(hang), name="a", capabilities=[HoldfastDurability()])
    ends = []

    async def handle(task):
        try:
            await handler_of(agent)(task)
        finally:
            ends.append(task.stop_reason)

    hf.tasks.create("a", id="t")
    with working(hf, handle):
        until(lambda: calls)
        hf.tasks.cancel("t")
        assert (ended(hf).status, ends) == ("cancelled", ["cancelled"])


def test_tokens_reach_a_follower_and_a_new_attempts_draft_has_the_replayed_text(hf):
    drafts, shown = [], []

    def script(turn, _):
        assert turn == 1 or len(drafts) == 2
        return ["Let me look. ", call("look")] if turn == 1 else "Found."

    durability = HoldfastDurability(event_stream_handler=write_draft)
    look = Tool(lambda: until(lambda: "".join(shown) == "Let me look. "), name="look")
    agent = agent_of(script, tools=[look], durability=durability)

    async def handle(task):
        drafts.append(task.draft())
        with durable(task, draft=drafts[-1]):
            return (await agent.run("go")).output

    hf.sessions.put("s")
    with working(hf, handle), closing(iter(hf.sessions.follow("s"))) as frames:
        next(frames)
        hf.tasks.create("a", id="t", session_id="s", backoff_ms=1)
        while "".join(shown) != "Let me look. ":
            shown += getattr(next(frames), "parts", [])
        assert ended(hf).result == "Found."
    assert [draft.parts for draft in drafts] == [[*"Let me look. "], ["Let me look. ", *"Found."]]
    assert len(statuses(hf)) == 3


def test_wrong_arguments_are_named(hf):
    with pytest.raises(InvalidArgument, match="model_step"):
        HoldfastDurability(model_step={"attempts": 1})
    assert (
        "async def" in run(hf, lambda task: durable(task).__enter__(), max_attempts=1).error.message
    )
