"""A TCP proxy that acts between the execution of a command's request and its response."""

import re
import select
import socket
import socketserver
import threading
from contextlib import suppress

from cluster import PATIENCE_S, until


class Connection(socketserver.BaseRequestHandler):
    def handle(self):
        # The command may be killed at any time.
        with suppress(ConnectionError), socket.create_connection(self.server.node) as node:
            for end in node, self.request:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.relay(self.request, node)

    def relay(self, client, node):
        request = None
        response_bytes = 0
        while True:
            source = select.select([client, node], [], [])[0][0]
            if not (data := source.recv(1 << 16)):
                return
            if source is client and (line := re.match(rb"([A-Z]+ /\S*) HTTP/1.1\r\n", data)):
                request = line[1].decode()
                if self.server.drops(request):
                    return
            elif source is node and request and not data.startswith(b"HTTP/1.1 100"):
                self.server.requests.append(request)
                self.server.on_response(request)
                request = None
            if source is node:
                response_bytes += len(data)
                if self.server.cuts(response_bytes):
                    return
            (node if source is client else client).sendall(data)


class Tap(socketserver.ThreadingTCPServer):
    def __init__(
        self,
        shell,
        on_response=lambda request: None,
        drops=lambda request: False,
        cuts=lambda response_bytes: False,
    ):
        super().__init__(("127.0.0.1", 0), Connection)
        self.node = ("127.0.0.1", shell.cluster.nodes[0].api)
        self.url = f"http://127.0.0.1:{self.server_address[1]}"
        self.on_response = on_response
        self.drops = drops
        self.cuts = cuts
        self.requests = []
        threading.Thread(target=self.serve_forever, args=[0.01], daemon=True).start()

    def __exit__(self, *error):
        self.shutdown()
        super().__exit__(*error)


def interrupt(shell, command, number, is_due):
    """Sends the signal when `is_due(requests)`. Returns the requests until then, or None if the
    command succeeded first."""
    started, seen = [], []

    def on_response(request):
        if not seen and is_due(tap.requests):
            seen.extend(tap.requests)
            until(lambda: started)[0].send_signal(number)

    with Tap(shell, on_response) as tap:
        started.append(shell.start(command, HOLDFAST_ENDPOINTS=tap.url))
        try:
            status = started[0].wait(PATIENCE_S)
        finally:
            started[0].kill()
    assert seen or status == 0, shell.run("cat $N.log")
    return seen or None
