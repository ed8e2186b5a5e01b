"""A stand-in for Kubernetes' kubelet and metrics server: marks pods as ready and reports their CPU.

usage: pod_metrics.py PORT API_URL DIRECTORY

DIRECTORY/load has the millicores that the pods share, and DIRECTORY/api the API server's key.
"""

import json
import ssl
import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.request import HTTPSHandler, ProxyHandler, Request, build_opener

PORT, API, DIRECTORY = sys.argv[1:]
CERTIFICATE = f"{DIRECTORY}/api/apiserver.crt"
VERSION = "metrics.k8s.io/v1beta1"
POD_AGE_S = 600  # The autoscaler ignores some samples of younger pods.

trust = ssl.create_default_context(cafile=CERTIFICATE)
opener = build_opener(ProxyHandler({}), HTTPSHandler(context=trust))


def timestamp(ago_s: int = 0) -> str:
    return time.strftime("%FT%TZ", time.gmtime(time.time() - ago_s))


def call_pods(method: str, path: str, body: bytes | None = None) -> dict:
    headers = {"Authorization": "Bearer admin", "Content-Type": "application/merge-patch+json"}
    request = Request(f"{API}/api/v1/namespaces/default/pods{path}", body, headers, method=method)
    with opener.open(request) as response:
        return json.load(response)


def mark_ready(name: str) -> None:
    ready = {"type": "Ready", "status": "True", "lastTransitionTime": timestamp(POD_AGE_S)}
    status = {"phase": "Running", "startTime": timestamp(POD_AGE_S), "conditions": [ready]}
    call_pods("PATCH", f"/{name}/status", json.dumps({"status": status}).encode())


def metrics(query: str) -> list[dict]:
    pods = call_pods("GET", f"?{query}")["items"]
    load = int(Path(DIRECTORY, "load").read_text())
    for pod in pods:
        if pod["status"]["phase"] != "Running":
            mark_ready(pod["metadata"]["name"])
    return [
        {
            "metadata": {"name": pod["metadata"]["name"]},
            "timestamp": timestamp(),
            "window": "15s",
            "containers": [{"name": "holdfast", "usage": {"cpu": f"{load // len(pods)}m"}}],
        }
        for pod in pods
    ]


class Handler(BaseHTTPRequestHandler):
    def answer(self, **body: object) -> None:
        text = json.dumps(body).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def do_GET(self) -> None:
        path, _, query = self.path.partition("?")
        if path.endswith("/pods"):
            self.answer(kind="PodMetricsList", apiVersion=VERSION, items=metrics(query))
        elif path.endswith(VERSION):
            pods = {"name": "pods", "namespaced": True, "kind": "PodMetrics", "verbs": ["list"]}
            self.answer(
                kind="APIResourceList", apiVersion="v1", groupVersion=VERSION, resources=[pods]
            )
        else:
            self.send_error(404)


server = ThreadingHTTPServer(("127.0.0.1", int(PORT)), Handler)
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(CERTIFICATE, f"{DIRECTORY}/api/apiserver.key")
server.socket = context.wrap_socket(server.socket, server_side=True)
server.serve_forever()
