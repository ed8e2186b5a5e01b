"""The errors of real SDKs from a mock provider, and workers that use them on a real node."""

import asyncio
import json
import os
import socket
import time
import urllib.request
from datetime import timedelta

import anthropic
import anyio
import httpx
import openai
import pytest
import requests
from pydantic_ai import Agent, ModelHTTPError
from pydantic_ai.capabilities import ModelFallback
from pydantic_ai.models.fallback import FallbackModel
from pydantic_ai.models.openai import OpenAIChatModel
from pydantic_ai.providers.openai import OpenAIProvider

from cluster import PATIENCE_S, take_port, until
from holdfast_client import flag_outage
from holdfast_client._causes import explained
from holdfast_client._outages import outage_of
from holdfast_client.pydantic_ai import HoldfastDurability, durable, write_draft
from provider import DOWN, failing, providing, shorten_delays
from pydantic_ai_lib import call, scripted
from steps_lib import as_kind, ended, lose_tasks, throw, working

QUOTA = 429, {"message": "You exceeded your current quota", "code": "insufficient_quota"}
TOO_LARGE = 429, {"message": "Request too large for mock", "code": "rate_limit_exceeded"}
TOO_LONG = 400, {"message": "maximum context length exceeded"}
os.environ["no_proxy"] = "*"  # A proxy would replace the errors of connections with its own.
# The tests share these clients, because creating one is slow. The mock closes each connection.
OPENAI = openai.OpenAI(api_key="none", max_retries=0)
ASYNC_OPENAI = openai.AsyncOpenAI(api_key="none", max_retries=0)
ANTHROPIC = anthropic.Anthropic(api_key="none", max_retries=0)
HTTPX = httpx.Client()


@pytest.fixture
def provider(monkeypatch):
    shorten_delays(monkeypatch)
    with providing() as provider:
        yield provider


def ask(url, question="hello", **options):
    messages = [{"role": "user", "content": question}]
    completions = OPENAI.copy(base_url=url).chat.completions
    return completions.create(model="mock", messages=messages, **options)


async def ask_async(url):
    completions = ASYNC_OPENAI.copy(base_url=url).chat.completions
    return [each async for each in await completions.create(model="m", messages=[], stream=True)]


def ask_anthropic(url):
    messages = ANTHROPIC.copy(base_url=url).messages
    return [*messages.create(model="mock", messages=[], max_tokens=1, stream=True)]


SDKS = {
    "openai": lambda url: [*ask(url, stream=True)],
    "async openai": lambda url: asyncio.run(ask_async(url)),
    "anthropic": ask_anthropic,
}
CLIENTS = SDKS | {
    "httpx": lambda url: HTTPX.post(url, json={}).raise_for_status(),
    "requests": lambda url: requests.post(url, json={}).raise_for_status(),
    "urllib": lambda url: urllib.request.urlopen(url, json.dumps({}).encode()).read(),
}


def error_of(client, url):
    with pytest.raises(Exception) as caught:
        CLIENTS[client](url)
    return flag_outage(caught.value)


@pytest.mark.parametrize("client", CLIENTS)
def test_rule_38_statuses_and_broken_connections(provider, client):
    def outage_after(fault):
        provider.fault = lambda *_: fault
        return outage_of(error_of(client, provider.url))

    for fault in "close", "reset", "cut", DOWN, (408, {}), (429, {"message": "Slow down"}):
        assert outage_after(fault), fault
    assert outage_after((503, {}, {"Retry-After": "7"})).retry_after_ms == 7000
    # The error of urllib does not include the body.
    for fault in TOO_LONG, (501, {}), *([] if client == "urllib" else [QUOTA, TOO_LARGE]):
        assert outage_after(fault) is None, fault


@pytest.mark.parametrize("client", SDKS)
def test_rule_38_errors_inside_a_stream(provider, client):
    for fault, is_outage in [
        ({"type": "overloaded_error"}, True),
        ({"type": "server_error"}, True),
        ({"type": "tokens", "code": "rate_limit_exceeded"}, True),
        (TOO_LARGE[1], False),
        ({"type": "invalid_request_error"}, False),
    ]:
        provider.fault = lambda *_, fault=fault: fault
        assert bool(outage_of(error_of(client, provider.url))) == is_outage, fault


@pytest.mark.parametrize("client", CLIENTS)
def test_rule_38_refused_connections_and_name_servers(client, monkeypatch):
    port = take_port()
    url = f"http://provider.invalid:{port}"
    addresses = socket.getaddrinfo("127.0.0.1", port, type=socket.SOCK_STREAM)
    for resolve, is_outage in [
        (lambda: addresses, True),
        (lambda: addresses * 2, True),
        (lambda: throw(socket.gaierror(socket.EAI_AGAIN, "")), True),
        (lambda: throw(socket.gaierror(socket.EAI_NONAME, "")), False),
    ]:
        monkeypatch.setattr(socket, "getaddrinfo", lambda *_, resolve=resolve, **__: resolve())
        error = error_of(client, url)
        assert bool(outage_of(error)) == is_outage
        if "openai" in client:
            assert explained(error).startswith("Connection error. (E")


def test_rule_38_timeouts():
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"http://127.0.0.1:{silent.getsockname()[1]}"
        for request in lambda: ask(url, timeout=0.05), lambda: HTTPX.post(url, timeout=0.05):
            with pytest.raises((openai.APITimeoutError, httpx.TimeoutException)) as caught:
                request()
            assert outage_of(flag_outage(caught.value))


# --- Workers ---


def outcome(hf, handler, payload="hello", outage_ms=900_000, **fields):
    hf.tasks.create("a", id="t", payload=payload, backoff_ms=1, **fields)
    with working(hf, handler, outage_ms=outage_ms):
        return ended(hf)


def types_of(task):
    return [each.error.type for each in task.attempts]


def plain(provider):
    def handle(task):
        question = {}["missing"] if task.payload == "bug" else task.payload
        try:
            return ask(provider.url, question).choices[0].message.content
        except Exception as error:
            flag_outage(error)
            raise

    return handle


@pytest.mark.parametrize("kind", ["blocking", "async"])
@pytest.mark.parametrize("in_step", [False, True])
def test_rule_39_an_outage_uses_one_attempt(hf, provider, kind, in_step):
    async def handle(task):
        answer = plain(provider)
        return await task.step("model", lambda _: answer(task)) if in_step else answer(task)

    provider.fault = failing(8)
    task = outcome(hf, as_kind(kind, handle))
    assert (task.result, types_of(task), len(provider.requests)) == ("re: hello", ["outage"], 9)
    assert "Overloaded" in task.attempts[0].error.message


def test_rule_39_after_outage_ms_a_task_fails(hf, provider):
    provider.fault = lambda *_: DOWN
    task = outcome(hf, plain(provider), outage_ms=300, max_attempts=2)
    assert (task.status, types_of(task)) == ("failed", ["outage", "InternalServerError"])
    first, second = task.attempts
    assert second.started_at - first.ended_at >= timedelta(milliseconds=300)  # In cluster time.
    assert "Overloaded" in task.error.message


def test_rule_39_a_task_that_has_lost_two_workers_waits_in_its_last_attempt(hf, provider):
    hf.tasks.create("a", id="t", payload="hello", backoff_ms=0)
    for _ in range(2):
        lose_tasks(hf, 1)
    provider.fault = failing(5)
    with working(hf, plain(provider)):
        task = ended(hf)
    assert (task.result, types_of(task)) == ("re: hello", ["worker-lost"] * 2)


def test_rule_39_own_errors_fail_and_waiting_tasks_delay_nobody(hf, provider):
    faults = {"long": TOO_LONG, "large": TOO_LARGE, "quota": QUOTA, "odd": (500, {})}
    provider.fault = lambda question, _: faults.get(question)
    for id in "odd", "bug", "long", "large", "quota", "healthy":
        hf.tasks.create("a", id=id, payload=id, backoff_ms=1)
    with working(hf, plain(provider)):
        for id in "bug", "long", "large", "quota":
            assert ended(hf, id).status == "failed" and "outage" not in types_of(ended(hf, id))
        assert (ended(hf, "healthy").result, ended(hf, "healthy").attempt) == ("re: healthy", 1)
        until(lambda: provider.requests.count("odd") > 3)
        del faults["odd"]
        assert ended(hf, "odd").result == "re: odd"


# --- Pydantic AI ---


def model_at(url, **options):
    source = OpenAIProvider(openai_client=ASYNC_OPENAI.copy(base_url=url))
    return OpenAIChatModel("mock", provider=source, **options)


def handler_of(model, *capabilities, durability=None, **options):
    capabilities = [*capabilities, durability or HoldfastDurability()]
    agent = Agent(model, name="a", capabilities=capabilities, **options)

    async def handle(task):
        with durable(task):
            return (await agent.run(task.payload)).output

    return handle


@pytest.mark.parametrize("kind", ["plain", "pydantic-ai"])
def test_rule_38_the_stored_error_says_that_the_connection_was_closed(hf, provider, kind):
    provider.fault = lambda *_: "cut"
    handler = plain(provider) if kind == "plain" else handler_of(model_at(provider.url))
    task = outcome(hf, handler, max_attempts=1)
    cause = "RemoteProtocolError: the other side closed the connection"
    assert (task.error.message, len(provider.requests)) == (f"Connection error. ({cause})", 1)
    assert task.error.type == ("APIConnectionError" if kind == "plain" else "ModelConnectionError")


@pytest.mark.parametrize("fault", [DOWN, "cut", {"type": "server_error"}], ids=str)
def test_rule_39_a_streamed_model_call_waits(hf, provider, fault):
    provider.fault = failing(4, fault)
    durability = HoldfastDurability(event_stream_handler=write_draft)
    task = outcome(hf, handler_of(model_at(provider.url), durability=durability))
    assert (task.result, types_of(task)) == ("re: hello", ["outage"])


@pytest.mark.parametrize("error", [ModelHTTPError(529, "inner"), ConnectionResetError()], ids=repr)
def test_rule_39_the_error_of_a_tool_is_no_outage(hf, error):
    def charge() -> str:
        raise error

    task = outcome(hf, handler_of(scripted(lambda *_: call("charge")), tools=[charge]))
    assert (task.status, types_of(task)) == ("failed", [type(error).__name__] * 3)


def test_rule_39_the_error_of_an_event_handler_is_no_outage(hf):
    async def forward(*_):
        raise ConnectionResetError

    durability = HoldfastDurability(event_stream_handler=forward)
    task = outcome(hf, handler_of(scripted(lambda *_: "text"), durability=durability))
    assert (task.status, types_of(task)) == ("failed", ["ConnectionResetError"] * 3)


def test_rule_39_a_task_waits_if_one_of_its_fallback_models_may_return(hf, provider):
    provider.fault = lambda *_: QUOTA
    with providing() as second:
        second.fault = failing(4)
        model = FallbackModel(model_at(provider.url), model_at(second.url))
        task = outcome(hf, handler_of(model))
    assert (task.result, types_of(task)) == ("re: hello", ["outage"])


@pytest.mark.parametrize("streams", [False, True])
@pytest.mark.parametrize("owner", ["agent", "model"])
def test_request_timeout_interrupts_a_silent_provider(hf, provider, streams, owner):
    provider.fault = lambda *_: "comments"
    settings = {owner: {"request_timeout": 0.1}}
    model = model_at(provider.url, settings=settings.get("model"))
    durability = HoldfastDurability(**({"event_stream_handler": write_draft} if streams else {}))
    handler = handler_of(model, durability=durability, model_settings=settings.get("agent"))
    task = outcome(hf, handler, outage_ms=1)
    assert types_of(task) == ["outage", "outage", "ModelRequestTimeout"]


@pytest.mark.parametrize("kind", ["FallbackModel", "ModelFallback"])
def test_each_fallback_has_its_own_request_timeout(hf, provider, kind):
    provider.fault = lambda *_: "comments"
    first, second = model_at(provider.url), scripted(lambda *_: "second")
    settings = {"request_timeout": 0.5}
    if kind == "FallbackModel":
        # If the second model also times out on a slow machine, the task waits and tries again.
        handler = handler_of(FallbackModel(first, second), model_settings=settings)
    else:
        first = model_at(provider.url, settings=settings)
        durability = HoldfastDurability(model_step={"max_attempts": 1}, models={"second": second})
        handler = handler_of(first, ModelFallback(second), durability=durability)
    assert outcome(hf, handler).result == "second"


def test_a_deadline_of_the_application_is_no_outage(hf, provider):
    async def handle(task):
        with anyio.move_on_after(0.2) as scope:
            scopes.append(scope)
            await inner(task)
        return "gave up"

    def answer_after_the_deadline(*_):
        until(lambda: time.monotonic() > scopes[0].deadline + 0.1)  # The loop has the same clock.

    scopes, provider.fault = [], answer_after_the_deadline
    inner = handler_of(model_at(provider.url), model_settings={"request_timeout": PATIENCE_S})
    task = outcome(hf, handle)
    assert (task.result, types_of(task)) == ("gave up", [])
