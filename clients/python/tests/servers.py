"""A plain HTTP server, for what needs real sockets but no node."""

import threading
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


@contextmanager
def serving(pieces_of):
    """Gives its URL. Each response is text, in the pieces that the function gives for a request."""

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def respond(self):
            self.rfile.read(int(self.headers.get("content-length", 0)))
            self.wfile.write(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n")
            for piece in pieces_of(self):
                self.wfile.write(f"{len(piece):x}\r\n{piece}\r\n".encode())
            self.wfile.write(b"0\r\n\r\n")

        def handle(self):
            with suppress(ConnectionError):  # Clients may leave at any time.
                super().handle()

        do_GET = do_PUT = respond

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()
