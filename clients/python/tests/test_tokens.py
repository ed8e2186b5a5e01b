"""Background work calls the token function as the code that started it, and waits for no other."""

import contextvars
import http.server
import json
import threading

import pytest

from cluster import PATIENCE_S, until
from holdfast_client import Holdfast

user = contextvars.ContextVar("user", default="service")


def run_as(name, work, *values):
    def enter():
        user.set(name)
        return work(*values)

    return contextvars.Context().run(enter)


@pytest.fixture
def recorder():
    """Records the token and the sessions of drafts. The token `limited` gets 429."""
    seen = []

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_POST(self):
            body = json.loads(self.rfile.read(int(self.headers["content-length"])))
            token = self.headers["authorization"].removeprefix("Bearer ")
            drafts = body.get("drafts") or [{"session_id": self.path.split("/")[5]}]
            seen.append((token, [each["session_id"] for each in drafts]))
            text = json.dumps({"results": [{"status": 200}] * len(drafts)}).encode()
            self.send_response(429 if token == "limited" else 200)
            self.send_header("retry-after", "3600")
            self.send_header("content-type", "application/json")
            self.send_header("content-length", str(len(text)))
            self.end_headers()
            self.wfile.write(text)

        def log_message(self, *_):
            pass

    class Server(http.server.ThreadingHTTPServer):
        request_queue_size = 1024

    with Server(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"127.0.0.1:{server.server_port}", seen
        server.shutdown()


def test_each_of_1000_drafts_is_sent_with_the_token_of_its_user(recorder):
    endpoint, seen = recorder
    hf = Holdfast(endpoint, token=lambda: user.get())
    for i in range(1000):
        run_as(f"u{i % 500}", hf.sessions.draft(f"u{i % 500}.{i}").add, "a")
    until(lambda: len({session for _, sessions in seen for session in sessions}) == 1000)
    assert all(each.startswith(f"{token}.") for token, sessions in seen for each in sessions)


@pytest.mark.parametrize("quick_calls", [0, 1])
def test_slow_tokens_hold_up_no_other(recorder, quick_calls):
    endpoint, seen = recorder
    has_ended, calls = threading.Event(), []

    def token():
        calls.append(user.get())
        if user.get() != "quick" and calls.count(user.get()) > quick_calls:
            has_ended.wait()
        return user.get()

    hf = Holdfast(endpoint, token=token, deadline_ms=2000 * PATIENCE_S)
    drafts = [hf.sessions.draft("slow") for _ in range(300)]
    try:
        for i, draft in enumerate(drafts):
            run_as(f"slow{i}", draft.add, "a")
        until(lambda: len(calls) == len(drafts) * (quick_calls + 1))
        run_as("quick", hf.sessions.draft("chat").add, "a")
        until(lambda: seen == [("quick", ["chat"])])
    finally:
        has_ended.set()
    until(lambda: len(seen) > len(drafts))


def test_a_rate_limited_token_has_16_requests_and_holds_up_no_other(recorder):
    endpoint, seen = recorder
    hf = Holdfast(endpoint, token=lambda: user.get(), deadline_ms=2000 * PATIENCE_S)
    for i in range(17):
        run_as("limited", hf.sessions.draft(f"s{i}").add, "a")
        until(lambda i=i: len(seen) == min(i + 1, 16))
    run_as("quick", hf.sessions.draft("chat").add, "a")
    until(lambda: len(seen) > 16)
    assert seen[16:] == [("quick", ["chat"])]


def test_a_lock_and_a_worker_use_the_token_of_the_code_that_started_them(cluster, hf):
    askers = []

    def token():
        askers.append(user.get())

    own = Holdfast(cluster.endpoints, namespace=hf.namespace, token=token)

    def hold():
        with own.lock("key", ttl_ms=1500):
            until(lambda: len(askers) > 2)

    run_as("ada", hold)
    assert set(askers) == {"ada"}

    def handle(task):
        user.set("handler")
        worker.close()
        task.effects.items.put("done", True)

    askers.clear()
    task = hf.tasks.create(agent_id="a")
    worker = own.worker("a", handle)
    run_as("bob", worker.run)
    assert (hf.tasks.get(task.id).status, set(askers)) == ("succeeded", {"bob"})
