"""A mock of a model provider with the APIs of OpenAI and Anthropic, over real HTTP."""

import json
import socket
import struct
import threading
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from holdfast_client._background import provider_wait

DOWN = 529, {"message": "Overloaded"}
HEAD = {"id": "c", "created": 1, "model": "mock"}


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def handle(self):
        with suppress(ConnectionError):  # Clients may leave at any time.
            super().handle()

    def do_POST(self):
        provider = self.server
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        messages = body.get("messages", [])
        question = next((each["content"] for each in messages if each["role"] == "user"), None)
        has_result = any(each["role"] == "tool" for each in messages)
        provider.requests.append(question)
        fault = provider.fault(question, has_result)
        self.close_connection = True
        if fault == "reset":
            self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            self.connection.close()
        elif fault == "cut":
            self.begin(200, "text/event-stream")
            self.send(": processing\n\n")
        elif fault in ("half", "usage"):
            choice = {"index": 0, "delta": {"role": "assistant", "content": "re:"}}
            chunk = HEAD | {"object": "chat.completion.chunk", "choices": [choice]}
            if fault == "usage":
                chunk["usage"] = {"prompt_tokens": 1, "completion_tokens": 1, "total_tokens": 2}
            self.begin(200, "text/event-stream")
            self.send(f"data: {json.dumps(chunk)}\n\n", "")
        elif fault == "comments":  # They satisfy a read timeout.
            self.begin(200, "text/event-stream")
            while not provider.is_closed.wait(0.02):
                self.send(": processing\n\n")
        elif isinstance(fault, dict):
            self.begin(200, "text/event-stream")
            self.send(
                f"event: error\ndata: {json.dumps({'type': 'error', 'error': fault})}\n\n", ""
            )
        elif isinstance(fault, tuple):
            self.begin(fault[0], "application/json", *fault[2:])
            self.send(json.dumps({"error": fault[1]}), "")
        elif fault != "close":
            self.answer(question, question == "pay" and not has_result, body.get("stream"))

    def answer(self, question, calls_tool, streams):
        call = {"index": 0, "id": "c1", "type": "function"}
        call["function"] = {"name": "charge", "arguments": "{}"}
        message = {"tool_calls": [call]} if calls_tool else {"content": f"re: {question}"}
        choice = {"index": 0, "finish_reason": "tool_calls" if calls_tool else "stop"}
        choice["delta" if streams else "message"] = {"role": "assistant", **message}
        kind = "chat.completion.chunk" if streams else "chat.completion"
        text = json.dumps(HEAD | {"object": kind, "choices": [choice]})
        self.begin(200, "text/event-stream" if streams else "application/json")
        self.send(f"data: {text}\n\ndata: [DONE]\n\n" if streams else text, "")

    def begin(self, status, type, headers=None):
        self.send_response(status)
        usual = {"Content-Type": type, "Transfer-Encoding": "chunked", "Connection": "close"}
        for name, value in (usual | (headers or {})).items():
            self.send_header(name, value)
        self.end_headers()

    def send(self, *pieces):
        """An empty piece ends the body."""
        for piece in pieces:
            self.wfile.write(f"{len(piece):x}\r\n{piece}\r\n".encode())


class _Provider(ThreadingHTTPServer):
    request_queue_size = 256


@contextmanager
def providing():
    """Gives the server, with its `url`, and the question of each of its `requests`.

    A test sets `fault(question, has_tool_result)`. It returns None for an answer, "close", "reset",
    "cut", "comments", the error for a stream, or a tuple of a status, an error and any headers.
    "half" and "usage" are streams without a finish reason; the second ends with a usage.
    The question "pay" is answered with a call of the tool `charge`.
    """
    with _Provider(("127.0.0.1", 0), _Handler) as provider:
        provider.url = f"http://127.0.0.1:{provider.server_port}"
        provider.requests, provider.is_closed = [], threading.Event()
        provider.fault = lambda *_: None
        threading.Thread(target=provider.serve_forever, args=[0.01]).start()
        try:
            yield provider
        finally:
            provider.is_closed.set()
            provider.shutdown()


def failing(count, fault=DOWN, *, after_tool=False):
    """A `fault` for the first `count` requests, or for those from the first tool's result on."""
    left, has_begun = count, not after_tool

    def next_fault(_, has_result):
        nonlocal left, has_begun
        has_begun = has_begun or has_result
        left -= has_begun
        return fault if has_begun and left >= 0 else None

    return next_fault


def shorten_delays(monkeypatch):
    for name in "SHORTEST_DELAY_MS", "LONGEST_DELAY_MS":
        monkeypatch.setattr(provider_wait, name, 5)
