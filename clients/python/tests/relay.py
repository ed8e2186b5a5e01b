"""An HTTP proxy in front of a node, with which a test counts, delays or refuses requests."""

import http.client
import threading
from contextlib import closing
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import urlsplit


@dataclass(frozen=True)
class Request:
    method: str
    path: str
    key: str | None
    body: bytes


def bytes_of(requests):
    return sum(len(request.path) + len(request.body) for request in requests)


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def forward(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        request = Request(self.command, self.path, self.headers["Idempotency-Key"], body)
        self.server.requests.append(request)
        status, content_type, data = 400, "application/json", b"{}"
        if not self.server.refuses(request):
            with closing(http.client.HTTPConnection(self.server.node)) as connection:
                connection.request(self.command, self.path, body or None, dict(self.headers))
                answer = connection.getresponse()
                status, data = answer.status, answer.read()
                content_type = answer.getheader("Content-Type", content_type)
        if self.server.drops(request):
            self.close_connection = True
            return
        self.send_response(status)
        self.send_header("Content-Type", content_type)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    do_GET = do_PUT = do_PATCH = do_POST = do_DELETE = forward

    def log_message(self, *_):
        """The requests are in `Relay.requests`."""


class Relay(ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self, endpoint):
        super().__init__(("127.0.0.1", 0), Handler)
        self.node = urlsplit(endpoint).netloc
        self.endpoint = f"http://127.0.0.1:{self.server_port}"
        self.requests = []
        self.refuses = lambda request: False
        self.drops = lambda request: False  # The response, after the node has sent it.
        threading.Thread(target=self.serve_forever, args=[0.01], daemon=True).start()

    def __exit__(self, *error):
        self.shutdown()
        super().__exit__(*error)

    def take_requests(self):
        """Each request once, however often a busy machine makes the client repeat it."""
        taken, self.requests = self.requests, []
        return list(dict.fromkeys(taken))
