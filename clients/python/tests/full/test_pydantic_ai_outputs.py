"""A replayed output of Pydantic AI is like the original, and so are the changes to `deps`."""

import re
import threading
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import datetime, timedelta, tzinfo
from decimal import Decimal
from functools import cached_property
from http import HTTPMethod
from types import SimpleNamespace
from typing import Any, NamedTuple
from zoneinfo import ZoneInfo

import pydantic_ai as ai
import pytest
from pydantic import BaseModel

from holdfast_client.pydantic_ai import _outputs, durable
from holdfast_client.pydantic_ai._deps import Snapshot
from pydantic_ai_lib import agent_of, call, replayed, run_on
from steps_lib import run, throw

NOON = datetime(2030, 3, 30, 12, tzinfo=ZoneInfo("Europe/Berlin"))


class Update(BaseModel, frozen=True):
    name: str | None = None
    at: datetime | None = None
    more: Any = None


class Slot(NamedTuple):
    at: datetime


@dataclass(frozen=True, slots=True)
class Plan:
    updates: dict[str, list[Update]]
    slot: Slot


class OwnZone(tzinfo):
    def utcoffset(self, at):
        return at and timedelta(hours=1)


def returning(value):
    """An agent whose output function returns the value, and fails if it runs again."""
    values = [value]

    def book() -> object:
        return values.pop()

    return agent_of(lambda *_: call("final_result", "c"), output_type=book)


def replayed_with_notes(hf, agent, notes):
    """The output of a replay whose record has these notes, or for None, no such member."""
    outputs = []

    async def handle(task):
        with durable(task):
            outputs.append((await agent.run("go")).output)

    run(hf, handle)
    steps = sorted(hf.tasks.steps("t", values=True), key=lambda each: each.seq)
    records = {each.name: each.value for each in steps}
    del records["a/output/1/c"]["notes"]
    records["a/output/1/c"] |= {} if notes is None else {"notes": notes}
    assert run_on(hf, records, handle).status == "succeeded"
    return outputs[1]


def test_unset_fields_and_zones_are_restored_at_any_depth(hf, caplog):
    value = {(1, 2): (NOON, Plan({"a/b": [Update(at=NOON), Update(name=None)]}, Slot(NOON)))}
    output = replayed(hf, returning(value))[2]
    assert (repr(output), caplog.messages) == (repr(value), [])
    assert [each.model_fields_set for each in output[1, 2][1].updates["a/b"]] == [{"at"}, {"name"}]


@pytest.mark.parametrize(
    ("value", "loss"),
    [
        (Update(at=NOON.replace(tzinfo=OwnZone())), 'the time zone at /"at"'),
        ({NOON: 1}, "the time zone at /"),
        (Update(more=Counter("a")), 'the class Counter at /"more"'),
        (Update(more=[HTTPMethod.GET] * 2), 'the class HTTPMethod at /"more"/0, and 1 more'),
    ],
)
def test_another_loss_is_reported_and_the_function_runs_once(hf, value, loss, caplog):
    assert replayed(hf, returning(value)) == [value] * 3
    [warning] = caplog.messages
    assert f"loses in a replay {loss}:" in warning


@pytest.mark.parametrize("excess", [0, 1])
def test_notes_beyond_the_limit_are_omitted(hf, excess, monkeypatch, caplog):
    record = '{"class":"datetime:datetime","value":"","notes":{"":"Europe/Berlin"}}'
    monkeypatch.setattr(_outputs, "MOST_BYTES", len(record + NOON.isoformat()) - excess)
    output = replayed(hf, returning(NOON))[2]
    assert (output, output.tzinfo is NOON.tzinfo) == (NOON, not excess)
    assert caplog.text.count("exceed the limits of a step") == excess


def test_an_exception_while_taking_notes_is_only_reported(hf, monkeypatch, caplog):
    monkeypatch.setattr(_outputs, "notes_of", lambda _: throw(RecursionError()))
    assert (replayed(hf, returning(NOON)), "RecursionError" in caplog.text) == ([NOON] * 3, True)


@pytest.mark.parametrize("zone", ["No/Where", "../outside", "Asia/Tokyo"])
def test_notes_that_do_not_fit_are_skipped(hf, zone, caplog):
    notes = {"": ["more", "removed"], '/"at"': zone, '/"name"': ["a"], '/"removed"': "UTC"}
    output = replayed_with_notes(hf, returning(Update(at=NOON)), notes)
    assert (output.at.isoformat(), output.model_fields_set) == (NOON.isoformat(), {"name", "at"})
    [warning] = caplog.messages
    assert f"the time zone {zone}" in warning


@pytest.mark.parametrize(
    ("validate", "expected"),
    [
        (lambda update: update, {"at": "2030-03-30T11:00:00Z"}),
        (lambda _: Update(at=NOON), {"at": NOON.isoformat()}),  # It is equal too.
        (lambda _: Update(name="Ada"), {"name": "Ada", "at": None, "more": None}),
    ],
)
def test_a_record_of_release_6_gets_the_unset_fields_of_an_equal_response(hf, validate, expected):
    agent = agent_of(
        lambda *_: call("final_result", "c", at="2030-03-30T11:00:00Z"), output_type=Update
    )
    agent.output_validator(validate)
    output = replayed_with_notes(hf, agent, None)
    assert output.model_dump(mode="json", exclude_unset=True) == expected


@dataclass
class Deps:
    seen: list = field(default_factory=list)
    other: Any = None

    @cached_property
    def client(self):
        return object()


def around_a_wait(hf, agent):
    """The output, `deps.seen` and the number of requests, before and after a wait."""
    runs = []

    async def handle(task):
        with durable(task):
            result = await agent.run("go", deps=(deps := Deps(other=task)))
        runs.append((result.output, deps.seen, result.usage.requests))
        await task.sleep("pause", 1)

    task = run(hf, handle)
    assert task.status == "succeeded", task.error
    return runs


@pytest.mark.parametrize(
    ("later", "n_different"), [([None, "Monday"], 0), ([None, "Friday"], 1), (["Friday", None], 2)]
)
def test_a_validator_changes_deps_again_but_the_stored_verdict_counts(
    hf, later, n_different, caplog
):
    agent, days = agent_of(lambda turn, _: str(turn)), [None, "Monday", *later]

    @agent.output_validator
    def review(ctx: ai.RunContext, text: str) -> str:
        ctx.deps.seen.append(text)
        ctx.usage.requests += 10
        return days.pop(0) or throw(ai.ModelRetry("again"))

    assert around_a_wait(hf, agent) == [("Monday", ["1", "2"], 22)] * 2
    assert caplog.text.count("put a step around") == 1
    assert caplog.text.count("now give another result") == n_different


def test_a_step_keeps_the_effect_of_such_a_validator_from_repeating(hf, caplog):
    agent, prices = agent_of(lambda *_: "tea"), [400]

    @agent.output_validator
    async def review(ctx: ai.RunContext, text: str) -> str:
        ctx.deps.seen.append(await ctx.deps.other.step("price", lambda _: prices.pop()))
        return text

    assert (around_a_wait(hf, agent), caplog.messages) == ([("tea", [400], 1)] * 2, [])


@pytest.mark.parametrize("kind", ["function", "choice"])
def test_a_replay_fails_if_deps_changed_while_a_function_ran(hf, kind):
    receipts = ["paid"]

    def pay() -> str:
        return receipts.pop()

    choices = ai.Choices({"pay": ai.Choice("Pay.", value=pay)})
    output_type, response = {
        "function": (pay, call("final_result")),
        "choice": (choices, call("final_result", response="pay")),
    }[kind]
    agent = agent_of(lambda *_: response, output_type=output_type)

    @agent.output_validator
    def review(ctx: ai.RunContext, text: str) -> str:
        ctx.deps.seen.append(text)
        return text

    async def handle(task):
        with durable(task):
            await agent.run("go", deps=Deps())
        await task.sleep("pause", 1)

    task = run(hf, handle)
    assert (task.status, task.attempt, task.error.type, receipts) == ("failed", 1, "StepMisuse", [])
    assert re.match("the output function of step 'a/output/1.* deps changed", task.error.message)


@pytest.mark.parametrize("changes", [True, False])
@pytest.mark.parametrize("is_replayed", [True, False])
def test_a_replay_fails_if_a_tool_has_changed_deps(hf, changes, is_replayed):
    agent = agent_of(lambda turn, _: call("add") if turn == 1 else "done")

    @agent.tool
    def add(ctx: ai.RunContext) -> str:
        ctx.deps.seen += [500] * changes
        return "added"

    async def handle(task):
        deps = Deps()
        with durable(task), suppress(Exception):
            await agent.run("go", deps=deps)
        if is_replayed:
            await task.sleep("pause", 1)
        return sum(deps.seen)

    task = run(hf, handle)
    if changes and is_replayed:
        assert (task.status, task.attempt) == ("failed", 1)
        assert task.error.message.startswith("the tool 'add' ran while deps changed")
    else:
        assert task.result == 500 * changes


class Slotted:
    __slots__ = ("total",)


class Unreadable(list):
    def __iter__(self):
        raise RuntimeError


@pytest.mark.parametrize(
    ("deps", "action", "is_change"),
    [
        (SimpleNamespace(total=0), lambda deps: setattr(deps, "total", 1), True),
        (Slotted(), lambda deps: setattr(deps, "total", 1), True),
        ([Update(more={"a": 1})], lambda deps: deps[0].more.update(b=deps[0].more.pop("a")), True),
        ([Deps(other={1})], lambda deps: deps[0].other.symmetric_difference_update({1, 2}), True),
        ({"pool": object()}, lambda deps: deps.update(pool=object()), True),
        ([], lambda deps: deps.append(deps), True),
        ([0] * 10_000, lambda deps: deps.append(deps.pop() + 1), True),
        ([0] * 10_001, lambda deps: deps.append(deps.pop() + 1), False),
        ({"a": Decimal(1), "b": float("nan")}, lambda deps: deps.update(a=Decimal(1)), False),
        (Deps(other=threading.Semaphore()), lambda deps: deps.other.acquire(), False),
        (Deps(other=ai.Agent()), lambda deps: setattr(deps.other, "name", "inferred"), False),
        (Deps(), lambda deps: deps.client, False),
        ([Unreadable()], list.clear, False),
        ([], lambda deps: deps.append(Unreadable()), False),
    ],
)
def test_only_plain_data_counts_as_a_change(deps, action, is_change):
    snapshot = Snapshot(deps)
    action(deps)
    assert snapshot.has_changed() == is_change
