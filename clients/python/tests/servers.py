"""A plain HTTP server, for what needs real sockets but no node."""

import threading
from contextlib import contextmanager, suppress
from http.client import parse_headers
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from socketserver import StreamRequestHandler


@contextmanager
def _running(server):
    threading.Thread(target=server.serve_forever, args=[0.01]).start()
    try:
        yield f"http://127.0.0.1:{server.server_port}"
    finally:
        server.shutdown()


@contextmanager
def serving(pieces_of):
    """Gives its URL. Each response is text, in the pieces that the function gives for a request."""

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def respond(self):
            self.rfile.read(int(self.headers.get("content-length", 0)))
            self.wfile.write(
                b"HTTP/1.1 200 OK\r\nHoldfast-Revision: 0\r\nTransfer-Encoding: chunked\r\n\r\n"
            )
            for piece in pieces_of(self):
                self.wfile.write(f"{len(piece):x}\r\n{piece}\r\n".encode())
            self.wfile.write(b"0\r\n\r\n")

        def handle(self):
            with suppress(ConnectionError):  # Clients may leave at any time.
                super().handle()

        do_GET = do_PUT = respond

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server, _running(server) as url:
        yield url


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
def scripted(*responses):
    """Answers the head of each request with the next list of bytes, in which None disconnects.

    Gives its URL, and a list with the handler of the connection and the headers of each request.
    """
    with ThreadingHTTPServer(("127.0.0.1", 0), Scripted) as server:
        server.responses, server.requests = iter(responses), []
        with _running(server) as url:
            yield url, server.requests
