"""Blocking requests to a node through its local socket, which needs neither TLS nor a token."""

import contextlib
import http.client
import json
import socket
from pathlib import Path
from typing import Any

from .programs import Failed

NAMESPACE = "/v1/namespaces/default"


class Busy(Failed):
    """The node responded with 503."""


class Api:
    """A node's API. Thread-safe, because each request has its own connection."""

    def __init__(self, data_directory: Path) -> None:
        self._path = str(data_directory / "api.sock")

    def request(self, method: str, target: str, body: str | None = None) -> bytes:
        headers = {"Content-Type": "application/json"} if body else {}
        with contextlib.closing(http.client.HTTPConnection("localhost")) as connection:
            try:
                connection.sock = socket.socket(socket.AF_UNIX)
                connection.sock.connect(self._path)
                connection.sock.settimeout(120)
                connection.request(method, target, body, headers)
                response = connection.getresponse()
                content = response.read()
            except (OSError, http.client.HTTPException) as error:
                raise Failed(f"{method} {target}: {error}") from error
        if response.status >= 300:
            kind = Busy if response.status == 503 else Failed
            raise kind(f"{method} {target}: {response.status} {content[:300].decode()}")
        return content

    def get(self, target: str) -> Any:
        return json.loads(self.request("GET", target))

    def is_ready(self) -> bool:
        try:
            self.request("GET", "/readyz")
        except Failed:
            return False
        return True

    def state_bytes(self) -> int:
        metrics = self.request("GET", "/metrics").decode()
        return int(metrics.partition("\nholdfast_store_used_bytes ")[2].split()[0])
