"""examples/langgraph-agent in the chat application, used through the application's routes."""

import json
import os
import random
import re
import signal
import socket
import subprocess
import sys
import threading
import time
import urllib.request
from collections import Counter
from contextlib import ExitStack, closing, contextmanager, suppress
from datetime import timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from uuid import uuid4

import pytest

from cluster import DAEMON, PATIENCE_S, take_port, until
from holdfast_client import Holdfast, TaskError
from holdfast_client.langgraph import HoldfastSaver
from steps_lib import ended

TOP = Path(__file__).parents[4]


class Model(BaseHTTPRequestHandler):
    """An OpenAI-compatible server. It sends the second half of an answer after `finish()`."""

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.server.requests.append([message["content"] for message in body["messages"]])
        self.server.finish = (finished := threading.Event()).set
        status = self.server.status
        self.send_response(status)
        is_ok = status == 200
        self.send_header("Content-Type", "text/event-stream" if is_ok else "application/json")
        self.send_header("Retry-After", self.server.retry_after)
        self.end_headers()
        if not is_ok:
            self.wfile.write(b'{"error": {"message": "a secret detail"}}')
            return
        if self.server.endings:
            self.send_text("Half", None)
            self.wfile.write(self.server.endings.pop(0))
            return
        if self.server.echoes:
            self.server.answered_at.append(time.monotonic())
            self.send_text(f"re: {body['messages'][-1]['content']}", "stop")
            return
        if len(self.server.requests) <= self.server.empty_answers:
            self.send_text("\n", "stop")
            return
        self.send_text(f"Answer {len(self.server.requests)}", None)
        finished.wait()
        self.send_text(" ends", "stop")

    def send_text(self, text, reason):
        choice = {"delta": {"role": "assistant", "content": text}, "finish_reason": reason}
        self.wfile.write(f"data: {json.dumps({'choices': [choice]})}\n\n".encode())


class ModelServer(ThreadingHTTPServer):
    request_queue_size = 256


def free_base():
    """For the six ports of tools/run-nodes, above those of other examples and below take_port()."""
    while True:
        base = random.SystemRandom().randrange(8200, 10000)
        with suppress(OSError):
            for offset in (0, 1, 100, 101, 200, 201):
                socket.create_server(("127.0.0.1", base + offset)).close()
            return base


class Example:
    def __init__(self, directory):
        self.directory = directory
        self.output = directory / "output"
        self.browser = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor()
        )
        (directory / "ports").write_text(f"{free_base()}\n")

    @contextmanager
    def running(self, model_url=""):
        command = ["setpriv", "--pdeathsig=TERM", TOP / "tools/run-example", DAEMON.parent]
        command += [self.directory, sys.executable]
        settings = {"PORT": str(take_port()), "MODEL_URL": model_url, "MODEL": "m", "MODEL_KEY": ""}
        with self.output.open("w") as output:
            process = subprocess.Popen(
                command, env=os.environ | settings, stdout=output, stderr=output
            )
        try:
            until(lambda: "Ctrl-C" in self.output.read_text() or process.poll() is not None)
            assert process.poll() is None, self.output.read_text()
            self.url = re.search(r"http://[\d.:]+", self.output.read_text())[0]
            self.send("login", name="ann", password="password of ann")
            self.endpoints = re.findall(r"https://[\d.:]+", (self.directory / "env").read_text())
            self.hf = Holdfast(
                self.endpoints,
                namespace="chat",
                token=(self.directory / "chat.token").read_text().strip(),
                ca=str(self.directory / "ca.pem"),
            )
            yield self
        finally:
            process.terminate()
            process.wait()

    def send(self, path, method="POST", **body):
        headers = {"Content-Type": "application/json"}
        request = urllib.request.Request(
            f"{self.url}/api/{path}", json.dumps(body).encode(), headers, method=method
        )
        with self.browser.open(request, timeout=PATIENCE_S) as response:
            return json.load(response)

    def kill(self, name):
        pids = re.findall(rf"kill -9 (\d+) +# the {name}", self.output.read_text())
        os.kill(int(pids[-1]), signal.SIGKILL)

    def kill_current_leader(self):
        """Unlike kill(), this does not depend on when the example has last printed its commands."""
        admin = Holdfast(
            self.endpoints,
            token=(self.directory / "admin.token").read_text().strip(),
            ca=str(self.directory / "ca.pem"),
            deadline_ms=PATIENCE_S * 1000,
        )

        def find_leader():
            name = admin.request("GET", "/v1/cluster").body["leader"]
            for path in Path("/proc").glob("[0-9]*/cmdline"):
                with suppress(OSError):  # The process has ended.
                    words = path.read_bytes().decode(errors="replace").split("\0")
                    is_node = words[0].endswith("/holdfastd")
                    if is_node and any(w.endswith(f"{self.directory}/{name}") for w in words):
                        return int(path.parent.name)
            return None

        os.kill(until(find_leader), signal.SIGKILL)

    @contextmanager
    def further_worker(self, model_url):
        """Starts it as the example's README says."""
        command = ["setpriv", "--pdeathsig=KILL", "bash", "-c", '. "$0" && exec "$@"']
        command += [
            self.directory / "env",
            sys.executable,
            TOP / "examples/langgraph-agent/agent.py",
        ]
        settings = {"MODEL_URL": model_url, "MODEL": "m", "MODEL_KEY": ""}
        settings["PYTHONPATH"] = str(TOP / "clients/python/src")
        with (self.directory / "further-agents.log").open("a") as log:
            process = subprocess.Popen(command, env=os.environ | settings, stderr=log)
        try:
            yield
        finally:
            process.kill()
            process.wait()


class Chat:
    def __init__(self, example, question):
        self.example, self.hf = example, example.hf
        self.id = example.send("chats", id=str(uuid4()), text=question)["id"]
        self.do("ask", text=question)

    def do(self, action, **body):
        self.example.send(f"chats/{self.id}/{action}", id=str(uuid4()), **body)

    def await_draft(self, start):
        def watch():
            with closing(self.hf.sessions.view(self.id)) as view:
                for snapshot in view:
                    if any("".join(parts).startswith(start) for parts in snapshot.drafts.values()):
                        shown.set()
                        return

        shown = threading.Event()
        threading.Thread(target=watch, daemon=True).start()
        until(shown.is_set)

    def await_end(self):
        """Returns the newest task that answers."""
        tasks = self.hf.tasks.list(session_id=self.id, agent_id="langgraph", order="desc")
        return self.hf.tasks.wait(tasks.to_list(1)[0].id)

    def log(self):
        return [event.data for event in self.hf.sessions.events(self.id)]

    def texts(self):
        return [data["text"] for data in self.log()]

    def checkpoints(self):
        return list(HoldfastSaver(self.hf).list({"configurable": {"thread_id": self.id}}))

    def thread(self):
        return [
            each.text for each in self.checkpoints()[0].checkpoint["channel_values"]["messages"]
        ]


def test_the_fake_model_needs_no_key_and_the_other_features_work(tmp_path):
    with Example(tmp_path).running() as example:
        chat = Chat(example, "Remember that I like tea")
        chat.await_end()
        chat.do("decide", approval=chat.log()[1]["approval"], approved=True)
        until(lambda: chat.texts()[-1] == "Saved: I like tea")

        chat.do("ask", text="Grüße")
        assert chat.await_end().status == "succeeded"
        assert chat.texts()[-1].startswith("You wrote: “Grüße”\n\nNote: I like tea\n\nI am a Lang")

        digest_id = example.send("digest", "PUT", cron="0 9 * * *")["id"]
        example.hf.schedules.patch(digest_id, cron="@every 1s")
        [digest] = until(example.hf.sessions.events(digest_id).to_list)
        assert digest.data == {"chats": [{"id": chat.id, "messages": 4}]}


@pytest.fixture(scope="module")
def model():
    with ModelServer(("127.0.0.1", 0), Model) as server:
        server.requests, server.status = [], 200
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture(scope="module")
def example(model, tmp_path_factory):
    example = Example(tmp_path_factory.mktemp("example"))
    with example.running(f"http://127.0.0.1:{model.server_port}/v1"):
        yield example


@pytest.fixture(autouse=True)
def fresh_model(model):
    model.requests, model.status = [], 200
    model.retry_after, model.empty_answers = "soon", 0
    model.echoes, model.answered_at = False, []
    model.endings = []  # Each ends one response after its first word.


def finish(chat, model, number):
    chat.await_draft(f"Answer {number}")
    model.finish()
    return chat.await_end()


def test_stop_keeps_the_half_answer_and_regenerate_replaces_an_answer(example, model):
    chat = Chat(example, "One")
    chat.await_draft("Answer 1")
    chat.do("stop")
    assert chat.log() == [{"text": "One"}, {"text": "Answer 1", "stopped": True}]

    chat.do("regenerate")
    chat.await_draft("Answer 2")
    chat.do("ask", text="Two")  # It stops the regeneration.
    finish(chat, model, 3)
    assert chat.log()[-1] == {"text": "Answer 3 ends", "stopped": False}

    chat.do("regenerate")
    finish(chat, model, 4)
    assert chat.texts() == ["One", "Answer 1", "Two", "Answer 3 ends", "Answer 4 ends"]
    assert chat.thread() == ["One", "Answer 1", "Two", "Answer 4 ends"]
    inputs = [request[1:] for request in model.requests]
    assert inputs == [["One"]] * 2 + [["One", "Answer 1", "Two"]] * 2


def test_a_task_that_is_tried_again_adds_no_input_twice(example, model):
    chat = Chat(example, "One")
    chat.await_draft("Answer 1")
    until(lambda: len(chat.checkpoints()) == 2)
    example.kill("worker")
    task = finish(chat, model, 2)
    assert (task.status, task.attempt) == ("succeeded", 2)
    assert chat.texts() == chat.thread() == ["One", "Answer 2 ends"]
    assert [each.metadata["source"] for each in chat.checkpoints()] == ["loop", "loop", "input"]


def test_the_details_of_a_models_error_stay_in_the_log(example, model):
    model.status = 401
    chat = Chat(example, "One")
    task = chat.await_end()
    assert (task.status, task.attempt) == ("failed", 1)
    assert task.error.message == "the model's server returned status 401"
    assert "a secret detail" in (example.directory / "agent.log").read_text()

    model.status = 200
    chat.do("regenerate")
    finish(chat, model, 2)
    assert chat.texts() == chat.thread() == ["One", "Answer 2 ends"]


@pytest.mark.parametrize(
    ("header", "seconds"), [("50", 50), ("61", 60), ("Fri, 01 Jan 2100 00:00:00 GMT", 60)]
)
def test_the_next_attempt_waits_as_long_as_the_model_asks(example, model, header, seconds):
    model.status, model.retry_after = 429, header
    chat = Chat(example, "One")
    tasks = example.hf.tasks.list(session_id=chat.id, values=True)
    [task] = until(lambda: [task for task in tasks if task.attempts])
    assert 1 <= (task.run_at - task.attempts[0].ended_at) / timedelta(seconds=seconds) <= 2
    assert task.error == TaskError("outage", "the model's server returned status 429")
    example.hf.tasks.cancel(task.id)


def test_an_empty_answer_is_not_stored(example, model):
    model.empty_answers = 1
    chat = Chat(example, "One")
    assert finish(chat, model, 2).attempt == 2
    assert chat.texts() == chat.thread() == ["One", "Answer 2 ends"]


def error_event(type):
    return f"data: {json.dumps({'error': {'type': type, 'message': 'key sk-secret'}})}\n\n".encode()


@pytest.mark.parametrize(
    ("ending", "error"),
    [
        (b"", TaskError("Fail", "the model has not finished its answer")),
        (
            error_event("invalid_request_error"),
            TaskError("Fail", "the model has reported an error"),
        ),
        (error_event("server_error"), TaskError("outage", "the model has reported an error")),
    ],
)
def test_a_stream_that_ends_early_is_tried_again(example, model, ending, error):
    model.endings, model.echoes = [ending], True
    chat = Chat(example, "One")
    assert [each.error for each in chat.await_end().attempts] == [error]
    assert chat.texts() == chat.thread() == ["One", "re: One"]


def test_an_answer_survives_the_death_of_the_leader(example, model):
    chat = Chat(example, "One")
    chat.await_draft("Answer 1")
    example.kill("leader")
    assert finish(chat, model, 1).status == "succeeded"
    assert chat.texts() == chat.thread() == ["One", "Answer 1 ends"]


def test_each_question_is_answered_once_after_an_outage(example, model):
    """OUTAGE_SECONDS and OUTAGE_QUESTIONS enlarge it. -s shows its figures."""
    seconds = float(os.environ.get("OUTAGE_SECONDS") or 0)
    count = int(os.environ.get("OUTAGE_QUESTIONS") or 6)
    hf, url = example.hf, f"http://127.0.0.1:{model.server_port}/v1"

    def has_tried_each(times):
        tries = Counter(request[-1] for request in [*model.requests])
        return all(tries[f"Question {i}"] >= times for i in range(count))

    def sleep_until(share):
        time.sleep(max(0, began + share * seconds - time.monotonic()))

    def workers():
        return {each.id for each in hf.agents.instances("langgraph")}

    until(lambda: hf.agents.get("langgraph"))  # The first worker has registered.
    model.status, model.echoes = 529, True
    with ExitStack() as stack:
        stack.enter_context(example.further_worker(url))
        with example.further_worker(url):
            until(lambda: len(workers()) == 3)
            began = time.monotonic()
            chats = [Chat(example, f"Question {i}") for i in range(count)]
            until(lambda: has_tried_each(1))
            sleep_until(1 / 3)
            earlier = workers()
        stack.enter_context(example.further_worker(url))
        sleep_until(2 / 3)
        example.kill_current_leader()
        until(lambda: workers() - earlier and has_tried_each(4))  # One more than its attempts.
        sleep_until(1)
        model.status, returned = 200, time.monotonic()
        tasks = [ended(hf, each.id) for chat in chats for each in hf.tasks.list(session_id=chat.id)]

    assert [task.status for task in tasks] == ["succeeded"] * count
    for i, chat in enumerate(chats):
        assert chat.texts() == chat.thread() == [f"Question {i}", f"re: Question {i}"]
    first, last = (choose(model.answered_at) - returned for choose in (min, max))
    print(
        f"{count} questions, down for {returned - began:.0f} s: "
        f"{len(model.requests) - len(model.answered_at)} refused requests and "
        f"{len(model.answered_at)} answers, from {first:.1f} to {last:.1f} s after the return; "
        f"tasks by attempt: {dict(Counter(task.attempt for task in tasks))}"
    )
