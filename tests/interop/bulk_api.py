"""A stand-in for the bulk API of an Elasticsearch data stream, on loopback.

usage: bulk_api.py PORT FILE    appends each action and its document to FILE, as one line
"""

import json
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path


class Handler(BaseHTTPRequestHandler):
    def answer(self, body):
        text = json.dumps(body).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def do_GET(self):
        self.answer({"version": {"number": "8.11.0"}})

    def do_POST(self):
        if self.path != "/_bulk":
            self.send_error(404)
            return
        lines = self.rfile.read(int(self.headers["Content-Length"])).splitlines()
        pairs = list(zip(lines[::2], lines[1::2], strict=True))
        with Path(sys.argv[2]).open("a") as file:
            for action, document in pairs:
                entry = {"action": json.loads(action), "document": json.loads(document)}
                print(json.dumps(entry), file=file)
        self.answer({"errors": False, "items": [{"create": {"status": 201}} for _ in pairs]})


ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
