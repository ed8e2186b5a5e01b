"""A plain HTTP server, for what needs real sockets but no node."""

import socket
import threading
from contextlib import contextmanager, nullcontext, suppress
from http.client import parse_headers
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from socketserver import StreamRequestHandler

MEMBER = "0123abcd"
SILENT = '{"silent_ms":1000000}'


class Server(ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self, host, handler):
        self.address_family = socket.AF_INET6 if ":" in host else socket.AF_INET
        super().__init__((host, 0), handler)
        self.url = f"http://{f'[{host}]' if ':' in host else host}:{self.server_port}"


@contextmanager
def _running(server):
    threading.Thread(target=server.serve_forever, args=[0.01]).start()
    try:
        yield server.url
    finally:
        server.shutdown()


@contextmanager
def serving(pieces_of, host="127.0.0.1"):
    """Gives its URL. Each response is text, in the pieces that the function gives for a request."""

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def respond(self):
            self.rfile.read(int(self.headers.get("content-length", 0)))
            self.wfile.write(
                b"HTTP/1.1 200 OK\r\nHoldfast-Revision: 0\r\nTransfer-Encoding: chunked\r\n"
                b"Holdfast-Request-Id: %s\r\n\r\n" % MEMBER.encode().ljust(24, b"0")
            )
            for piece in pieces_of(self):
                self.wfile.write(f"{len(piece):x}\r\n{piece}\r\n".encode())
            self.wfile.write(b"0\r\n\r\n")

        def handle(self):
            with suppress(ConnectionError):  # Clients may leave at any time.
                super().handle()

        do_GET = do_PUT = respond

    with Server(host, Handler) as server, _running(server) as url:
        yield url


@contextmanager
def witnessing(should_report=lambda: True, host="127.0.0.1"):
    """A node that responds with "witness". Gives its URL, and the paths of the questions.

    For each question, it reports that the member is silent if the function returns True. Otherwise,
    it sends no body until the block has ended.
    """
    questions, is_over = [], threading.Event()

    def pieces_of(request):
        if "/silence/" not in request.path:
            yield "witness"
            return
        questions.append(request.path)
        if should_report():
            yield SILENT
        else:
            is_over.wait()

    with serving(pieces_of, host) as url:
        try:
            yield url, questions
        finally:
            is_over.set()


def resolve_to(monkeypatch, addresses):
    """Makes the name "localhost" resolve to the list's current pairs of IP address and port."""
    resolve = socket.getaddrinfo

    def getaddrinfo(host, port, *values, **named):
        pairs = addresses if host == "localhost" else [(host, port)]
        return [row for pair in pairs for row in resolve(*pair, *values, **named)]

    monkeypatch.setattr(socket, "getaddrinfo", getaddrinfo)


@contextmanager
def unresponsive(is_full):
    """Gives the address of a port that nobody reads. If `is_full`, it accepts no connection."""
    with socket.create_server(("127.0.0.1", 0), backlog=0) as listener:
        address = listener.getsockname()
        with socket.create_connection(address) if is_full else nullcontext():
            yield address


class Scripted(StreamRequestHandler):
    disable_nagle_algorithm = True

    def handle(self):
        with suppress(ConnectionError):  # Clients may leave at any time.
            while self.rfile.readline():
                self.server.requests.append((self, parse_headers(self.rfile)))
                for piece in next(self.server.responses):
                    if piece is None:
                        return
                    self.wfile.write(piece)


@contextmanager
def scripted(*responses, host="127.0.0.1"):
    """Answers the head of each request with the next list of bytes, in which None disconnects.

    Gives its URL, and a list with the handler of the connection and the headers of each request.
    """
    with Server(host, Scripted) as server:
        server.responses, server.requests = iter(responses), []
        with _running(server) as url:
            yield url, server.requests
