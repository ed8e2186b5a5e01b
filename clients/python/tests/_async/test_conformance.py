"""The cases that all client libraries share. docs/internals/clients.md describes their form."""

import asyncio
import dataclasses
import json
import re
from collections.abc import AsyncGenerator, Mapping
from contextlib import aclosing, suppress
from datetime import datetime
from pathlib import Path

import pytest

import holdfast_client as library
from holdfast_client._io_async import sleep_until

CASES = json.loads((Path(__file__).parents[3] / "conformance.json").read_text())
UUID = r"[\da-f]{8}-[\da-f]{4}-7[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}"
CANCELLATIONS = (asyncio.CancelledError, KeyboardInterrupt)


def as_frame(frame):
    if isinstance(frame, library.Event):
        return {"type": "event", "event": frame}
    if isinstance(frame, library.TaskChange):
        return {"type": "task", "task": frame}
    fields = {name.rstrip("_"): value for name, value in vars(frame).items()}
    return {"type": type(frame).__name__.lower().removesuffix("s"), **fields}


def match(actual, expected, names):
    """An object may have more members than expected. `$name` is a UUID that no other name has."""
    if isinstance(expected, str) and (name := re.search(r"\$\w+", expected)):
        uuid = re.search(UUID, actual)[0]
        assert name[0] in names or uuid not in names.values()
        assert actual == expected.replace(name[0], names.setdefault(name[0], uuid))
    elif isinstance(expected, dict):
        for key, inner in expected.items():
            match(
                actual.get(key) if isinstance(actual, Mapping) else getattr(actual, key),
                inner,
                names,
            )
    elif isinstance(expected, list):
        for pair in zip(actual, expected, strict=True):
            match(*pair, names)
    else:
        assert actual == (
            datetime.fromisoformat(expected) if isinstance(actual, datetime) else expected
        )


async def collect(generator, most=None):
    values = []
    with suppress(*CANCELLATIONS):
        async with aclosing(generator):
            async for value in generator:
                values.append(value)
                if len(values) == most:
                    break
    return values


async def watch(view):
    snapshot = None
    with suppress(*CANCELLATIONS, library.NotFound):
        async for each in view:
            snapshot = each
    drafts = [{"id": id, "parts": parts} for id, parts in snapshot.drafts.items()]
    return dataclasses.replace(snapshot, drafts=drafts, tasks=[*snapshot.tasks.values()])


async def invoke(hf, spec, call):
    name = re.sub("[A-Z]", lambda found: f"_{found[0].lower()}", call["call"])
    target = library if name == "safe_id" else hf
    for word in name.split("."):
        target = getattr(target, word)
    value = target(*call["arguments"], **call.get("options", {}))
    if name == "safe_id":
        return value
    if name == "sessions.view":
        return await watch(value)
    if name == "sessions.draft":
        for step in spec["steps"]:
            await sleep_until(step["at_ms"])
            value.stop() if "stop" in step else value.add(step["add"])
        await sleep_until(spec["until_ms"] - 1)
        return value
    if isinstance(value, AsyncGenerator):
        return [as_frame(frame) for frame in await collect(value, call.get("take"))]
    if isinstance(value, library.AsyncRows):
        return await collect(aiter(value), call.get("take"))
    return await value


@pytest.mark.parametrize("spec", CASES, ids=lambda spec: f"rule {spec['rule']}: {spec['name']}")
async def test_case(fake, spec):
    hf = fake.client(**spec.get("client", {})).as_async()
    answers = [exchange["answer"] for exchange in spec["exchanges"]] + ["stall"] * 100

    def refuses(request):
        fake.requests.append(request)
        request.answer(answers[len(fake.requests) - 1])
        return request.answered.result() == "refuse"

    fake.refuses, fake.on_request = refuses, lambda request: None
    names = {}
    for call in spec["calls"]:
        expected = dict(call.get("error", {}))
        kind = expected.pop("class", None)
        with fake.cancelling_at(spec.get("cancel_at_ms") or spec.get("until_ms")):
            if kind is None:
                result = await invoke(hf, spec, call)
                if "result" in call:
                    match(result, call["result"], names)
            elif kind == "Aborted":
                with pytest.raises(CANCELLATIONS) as caught:
                    await invoke(hf, spec, call)
                notes = "".join(getattr(caught.value, "__notes__", []))
                assert ("may have been executed" in notes) == expected["may_be_executed"]
                match(re.findall(UUID, notes), ["$key"] * expected["may_be_executed"], names)
            else:
                with pytest.raises(getattr(library, kind)) as caught:
                    await invoke(hf, spec, call)
                assert caught.type.__name__ == kind
                match(caught.value, expected, names)
        assert fake.now == call.get("ends_at_ms", fake.now)

    await sleep_until(300_000)
    assert [(request.at_ms, request.node) for request in fake.requests] == [
        (exchange["at_ms"], exchange["node"]) for exchange in spec["exchanges"]
    ]
    for request, exchange in zip(fake.requests, spec["exchanges"], strict=True):
        if exchange["answer"] != "refuse":
            match(
                request,
                {"line": exchange["request"], "headers": exchange.get("headers", {})},
                names,
            )
            assert request.is_closed
            assert "body" not in exchange or request.body == exchange["body"]
