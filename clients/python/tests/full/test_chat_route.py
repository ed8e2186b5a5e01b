"""What is particular to Python in the route for chats.

The TypeScript client's tests of the route also run with this one, in ai-python-route.test.js.
"""

import asyncio
import json
import subprocess
import sys
from pathlib import Path

import pytest
from starlette.middleware.base import BaseHTTPMiddleware
from starlette.requests import Request
from starlette.responses import Response

from cluster import PATIENCE_S
from holdfast_client import AsyncHoldfast, InvalidArgument
from holdfast_client.ai import ChatRefused, ServerChat, chat_response
from holdfast_client.ai._stream import AnswerStream
from relay import Relay

OWNERS = {"agent_id": "assistant", "user_id": "ann"}
TEXT = {"type": "text", "text": "Hi"}
LEFT = {"type": "http.disconnect"}


def scope_of(method, query, spec_version="2.3"):
    return {
        "type": "http",
        "asgi": {"spec_version": spec_version},
        "method": method,
        "path": "/",
        "query_string": query.encode(),
        "headers": [(b"content-type", b"application/json")],
    }


def piece(text, more_body=False):
    return {"type": "http.request", "body": text.encode(), "more_body": more_body}


def receiving(*messages):
    queue = asyncio.Queue()
    for message in messages:
        queue.put_nowait(message)
    return queue


async def call(hf, method, query, *messages, **options):
    """Returns the status and the body. `messages` are those of ASGI."""
    request = Request(scope_of(method, query), receiving(*messages).get)
    response = await chat_response(request, hf.as_async(), **OWNERS | options)
    return response.status_code, json.loads(response.body)


def question(*parts, **more):
    message = {"id": "q", "role": "user", "parts": parts, **more}
    return json.dumps({"trigger": "submit-message", "messages": [message]})


async def send(hf, body):
    return await call(hf, "POST", "chat=c&from_seq=0", piece(body))


def with_number(text):
    return question(TEXT, metadata="NUMBER").replace('"NUMBER"', text)


@pytest.mark.parametrize(
    "number",
    ["NaN", "-Infinity", "1e999", "9" * 5000, "[" * 100_000 + "]" * 100_000],
    ids=lambda text: text[:9],
)
async def test_json_that_only_python_parses_or_refuses_gets_400(hf, number):
    assert await send(hf, with_number(number)) == (400, {"message": "the body is not JSON"})
    assert hf.sessions.get("c") is None


@pytest.mark.parametrize("levels", [57, 58])
async def test_a_message_has_at_most_58_levels(hf, levels):
    status, _ = await send(hf, with_number("[" * levels + "]" * levels))
    assert status == (200 if levels == 57 else 413)


@pytest.mark.parametrize("number", ["9" * 5000, "%D9%A3", "1_0", "-1"], ids=lambda text: text[:6])
async def test_a_parameter_that_is_no_plain_number_gets_400(hf, number):
    status, _ = await call(hf, "GET", f"chat=c&from_seq={number}")
    assert status == 400


async def test_a_page_that_leaves_during_its_upload_gets_400(hf):
    response = await call(hf, "POST", "chat=c&from_seq=0", piece("{", more_body=True), LEFT)
    assert response == (400, {"message": "the body is incomplete"})


async def test_half_a_surrogate_pair_is_stored_but_left_out_of_the_title(hf):
    part = {"type": "text", "text": "a\ud83db"}
    assert (await send(hf, question(part)))[0] == 200
    _, state = await call(hf, "GET", "chat=c&from_seq=0")
    assert state["entries"][0]["message"]["parts"] == [part]
    assert hf.sessions.get("c").metadata["title"] == "a b"


async def test_an_edit_from_1_to_true_is_a_change(hf):
    for value in "1", "true":
        _, state = await send(hf, with_number(value))
        hf.tasks.cancel(state["task_id"])
    assert hf.sessions.events("c").to_list()[-1].data["metadata"] is True


async def test_times_have_the_text_that_a_node_sends(hf):
    _, sent = await send(hf, question(TEXT))
    _, loaded = await call(hf, "GET", "chat=c&from_seq=0")
    [event] = hf.request("GET", "sessions/c/events").body["items"]
    assert [state["entries"][0]["created_at"] for state in (sent, loaded)] == [
        event["created_at"]
    ] * 2


@pytest.mark.parametrize(
    "part",
    [
        {**TEXT, "state": 5},
        {**TEXT, "providerMetadata": {"a": 1}},
        {"type": "file", "url": "data:,", "mediaType": "text/plain", "filename": None},
        {"type": "data-x", "id": [], "data": 1},
        {"type": "tool-x", "toolCallId": "c", "state": []},
        {"type": "tool-x", "toolCallId": "c", "state": "output-error"},
        {"type": "unknown"},
    ],
)
async def test_a_part_that_the_ai_sdk_rejects_gets_400(hf, part):
    assert (await send(hf, question(TEXT, part)))[0] == 400


@pytest.mark.parametrize("approved", [1, "yes", None, True])
async def test_only_a_boolean_decides_an_approval(hf, approved):
    asked = {"type": "tool-x", "toolCallId": "c", "state": "approval-requested"}
    stored = {"id": "a", "role": "assistant", "parts": [{**asked, "approval": {"id": "i"}}]}
    hf.sessions.append("c", [{"type": "message", "data": stored}], create=OWNERS)
    part = {**asked, "state": "approval-responded", "approval": {"id": "i", "approved": approved}}
    status, _ = await send(hf, question(part, id="a", role="assistant"))
    assert status == (200 if approved is True else 400)


@pytest.mark.parametrize(
    ("argument", "options"),
    [
        ("user_id", {"user_id": 7}),
        ("user_id", {"user_id": 0}),
        ("agent_id", {"agent_id": "a b"}),
        ("session", {"session": lambda _: {}}),
        ("session.user_id", {"session": {"user_id": "bob"}}),
        ("task.priority", {"task": {"priority": 10}}),
        ("task.lane", {"task": {"lane": "other"}}),
        ("initial_messages[0]", {"initial_messages": [{"id": "s", "role": "system", "parts": []}]}),
        ("max_body_bytes", {"max_body_bytes": 0}),
    ],
)
async def test_a_wrong_option_raises(hf, argument, options):
    with pytest.raises(InvalidArgument) as caught:
        await call(hf, "GET", "chat=c&from_seq=0", **options)
    assert caught.value.argument == argument


async def test_a_wrong_result_or_status_of_on_send_raises_and_stores_nothing(hf):
    def send_with(outcome):
        def on_send(_):
            if isinstance(outcome, Exception):
                raise outcome
            return outcome

        return call(hf, "POST", "chat=c&from_seq=0", piece(question(TEXT)), on_send=on_send)

    for result in False, [], "no", Response():
        with pytest.raises(TypeError, match="a dict or None"):
            await send_with(result)
    for status in 399, 409, 500, "429":
        with pytest.raises(ValueError, match="from 400 to 499"):
            await send_with(ChatRefused(status, "No."))
    for status in 400, 499:
        assert await send_with(ChatRefused(status, "No.")) == (status, {"message": "No."})
    assert hf.sessions.get("c") is None


async def test_on_send_gets_the_request_and_copies_and_cannot_add_effects_later(hf):
    sends = []

    async def on_send(send):
        sends.append(send)
        send.changed[0]["parts"][0]["text"] = "changed"

    await call(hf, "POST", "chat=c&from_seq=0", piece(question(TEXT)), on_send=on_send)
    [stored] = await ServerChat(hf.as_async(), **OWNERS, session_id="c").messages()
    assert (sends[0].request.method, sends[0].body, stored["parts"]) == ("POST", None, [TEXT])
    with pytest.raises(InvalidArgument, match="already sent"):
        sends[0].effects.items.put("late", 1)


async def test_the_blocking_client_is_refused(hf):
    with pytest.raises(InvalidArgument, match="hf must be an AsyncHoldfast"):
        await chat_response(Request(scope_of("GET", "")), hf, **OWNERS)


async def test_a_failure_of_the_cluster_is_logged_and_hidden(cluster, caplog):
    status, body = await call(cluster.client(namespace="missing"), "GET", "chat=c&from_seq=0")
    assert (status, body) == (503, {"message": "the chat is unavailable"})
    assert "missing" in caplog.text


async def test_no_read_is_stale_whatever_the_clients_consistency(cluster, hf):
    _, state = await send(hf, question(TEXT))
    with Relay(cluster.endpoints[0]) as relay:
        stale = AsyncHoldfast(relay.endpoint, namespace=hf.namespace, consistency="stale")
        for query in "from_seq=0", "from_seq=9", f"task={state['task_id']}", "chat_action=list":
            assert (await call(stale, "GET", f"chat=c&{query}"))[0] == 200
        paths = [request.path for request in relay.take_requests()]
        await stale.sessions.get("c")
        assert "stale" in relay.take_requests()[0].path
    assert paths
    assert not [path for path in paths if "stale" in path]


@pytest.mark.parametrize("has_middleware", [False, True])
@pytest.mark.parametrize("spec_version", ["2.3", "2.4"])
async def test_a_page_that_leaves_its_stream_leaves_no_task(hf, spec_version, has_middleware):
    await send(hf, question(TEXT))
    inbox, is_open = receiving(piece("")), asyncio.Event()

    async def route(scope, receive, send):
        response = await chat_response(Request(scope, receive), hf.as_async(), **OWNERS)
        await response(scope, receive, send)

    async def write(message):
        # From version 2.4 of ASGI, a server reports a disconnect by raising.
        if is_open.is_set() and spec_version == "2.4":
            raise OSError
        if b'"type":"task"' in message.get("body", b""):
            is_open.set()
            inbox.put_nowait(LEFT)

    app = (
        BaseHTTPMiddleware(route, lambda request, then: then(request)) if has_middleware else route
    )
    before = asyncio.all_tasks()
    async with asyncio.timeout(PATIENCE_S):
        try:
            await app(scope_of("GET", "chat=c&after_seq=0", spec_version), inbox.get, write)
        except OSError:
            assert has_middleware, "only the middleware passes the server's error back"
        assert is_open.is_set()
        while asyncio.all_tasks() - before:
            await asyncio.sleep(0.01)


async def test_fastapi_ends_the_routes_dependencies_before_a_stream(hf):
    fastapi = pytest.importorskip("fastapi")  # The test of the oldest Starlette lacks it.
    await send(hf, question(TEXT))
    app, inbox, order = fastapi.FastAPI(), receiving(piece("")), []

    def database():
        yield
        order.append("released")

    def current_user(_=fastapi.Depends(database)):  # noqa: B008
        return "ann"

    @app.get("/")
    async def chat(request: Request, user=fastapi.Depends(current_user)):  # noqa: B008
        return await chat_response(request, hf.as_async(), agent_id="assistant", user_id=user)

    async def write(message):
        if message["type"] == "http.response.start":
            order.append(message["status"])
            inbox.put_nowait(LEFT)

    async with asyncio.timeout(PATIENCE_S):
        await app(scope_of("GET", "chat=c&after_seq=0"), inbox.get, write)
    problem = (
        'FastAPI no longer keeps dependencies in scope["fastapi_inner_astack"]: see _stream.py'
    )
    assert order == ["released", 200], problem


async def test_a_search_reads_4_mib_at_once_and_stops_when_the_page_has_left(cluster, hf):
    for id, count in {"d": 1, "c": 2, "b": 2, "a": 5}.items():
        for _ in range(count):
            hf.sessions.append(id, [{"type": "note", "data": "x" * 900_000}], create=OWNERS)
    with Relay(cluster.endpoints[0]) as relay:
        watched = AsyncHoldfast(relay.endpoint, namespace=hf.namespace)

        async def chats_read(checks):
            """The page leaves after the route has looked for it this often."""
            messages = piece('{"query":"tea"}'), *[piece("")] * checks, LEFT
            status, _ = await call(watched, "POST", "chat_action=search", *messages)
            bodies = [each.body for each in relay.take_requests() if "/transactions" in each.path]
            paths = {op["path"] for body in bodies for op in json.loads(body)["ops"]}
            return status, "".join(sorted(path.split("/")[1] for path in paths))

        assert [await chats_read(checks) for checks in range(4)] == [
            (408, "a"),
            (408, "abc"),
            (408, "abcd"),
            (200, "abcd"),
        ]


async def test_a_snippet_is_found_far_into_a_text_that_folding_lengthens(hf):
    await send(hf, question({"type": "text", "text": "ß" * 5000 + " Café!"}))
    _, found = await call(hf, "POST", "chat_action=search", piece('{"query":"cafe"}'))
    assert found["items"][0]["snippet"] == {"before": "ß" * 59 + " ", "match": "Café", "after": "!"}


@pytest.mark.parametrize(
    ("name", "unwanted"),
    [
        ("ChatSend, ServerChat, _log", "starlette"),
        ("chat_response", "langgraph langchain_core pydantic"),
    ],
)
def test_only_the_route_imports_starlette_and_it_imports_no_framework(name, unwanted):
    code = f"import sys\nfrom holdfast_client.ai import {name}\nprint(*sys.modules)"
    source = Path(__file__).parents[2] / "src"
    modules = subprocess.check_output([sys.executable, "-Bc", code], cwd=source, text=True)
    assert set(modules.split()).isdisjoint(unwanted.split())


async def test_a_stream_has_a_heartbeat_after_each_second_of_silence(fake, monkeypatch):
    async def follow(stream):
        for pause_s in 0.6, 2.5:
            await asyncio.sleep(pause_s)
            await stream._waiting.put(b"frame")

    async def write(message):
        if message.get("body"):
            sent.append((fake.now, message["body"]))

    sent, beat = [], b":\n\n"
    monkeypatch.setattr(AnswerStream, "_follow", follow)
    await AnswerStream(None, 0)(scope_of("GET", "", "2.4"), None, write)
    assert sent[1:] == [(600, b"frame"), (1600, beat), (2600, beat), (3100, b"frame")]
