"""Adjusts the requests of Schemathesis, and records which operations have succeeded."""

import itertools
import os
import time
from collections import defaultdict

import requests
import schemathesis

NODE = os.environ["NODE_URL"]
UNUSED_ADDRESS = f"127.0.0.1:{os.environ['UNUSED_PORT']}"
CONDITIONS = ("If-Match", "If-None-Match", "Session-Epoch", "Task-Epoch", "Idempotency-Key")
# These operations need exactly one of two parameters, which a schema cannot say.
EXCLUSIVE_PARAMETERS = {"deleteEvents": {"after_seq": 0}, "touchItem": {"add": 1}}
KEY = {"kty": "OKP", "crv": "Ed25519", "x": "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}
HEADER = {"kind": "header", "format": 1}

http = requests.Session()
http.trust_env = False
names = (f"x{number}" for number in itertools.count())
calls = defaultdict(itertools.count)  # By operation.


def name_of(case):
    return case.operation.definition.raw["operationId"]


def is_between(value, least, most):
    try:
        return least <= float(value) <= most
    except TypeError, ValueError, OverflowError:
        return False


def avoid_waits_and_refusals(query, body):
    """A correct node would wait, answer 503 or 507, or dial out. Invalid values are kept."""
    if is_between(query.get("min_revision"), 2, 2**64):
        query["min_revision"] = 1
    for fields in (query, body):
        if is_between(fields.get("wait_ms"), 2, 30000):
            fields["wait_ms"] = 1
    if isinstance(body.get("quotas"), dict):
        for name, value in body["quotas"].items():
            if is_between(value, 1, 2**40) and not isinstance(value, bool | str):
                body["quotas"][name] = value + 2**40
    if body.get("mode") == "read-only":
        body["mode"] = "open"
    if isinstance(body.get("peer_address"), str):
        body["peer_address"] = UNUSED_ADDRESS


def send(method, path, body=None):
    response = http.request(method, NODE + path, json=body, timeout=120)
    response.raise_for_status()
    return response.json()


def create_contents(base, query, body):
    """Fills a namespace, and returns the path parameters that name what is in it."""
    send("POST", f"{base}/sessions/x/events", {"create": {}, "events": [{"type": "t", "data": 1}]})
    send("PUT", f"{base}/items/x", 1)
    send("PUT", f"{base}/schedules/x", {"cron": "@yearly", "task": {"agent_id": "x"}})
    send("PUT", f"{base}/agents/idle")
    send("POST", f"{base}/tasks", {"tasks": [{"id": "x", "agent_id": "x", "payload": 1}]})
    epoch = send("PUT", f"{base}/agents/x/instances/x")["epoch"]
    if "holder" in body:
        body.update(holder="x/x", holder_epoch=epoch)
    for fields in (query, body):
        if "epoch" in fields:
            fields["epoch"] = epoch
    return {"s": "x", "key": "x", "id": "x", "a": "x", "i": "x", "t": "x"}


def create_target(case, query, body):
    """Creates what the path names, and returns its parameters."""
    name = next(names)
    base = f"/v1/namespaces/{name}"
    if case.path.startswith("/v1/tokens/"):
        send("PUT", f"/v1/tokens/{name}", {"rights": [], "sha256": [name[1:].zfill(64)]})
        return {"name": name}
    if case.path.startswith("/v1/issuers/"):
        issuer = {"issuer": name, "audience": "a", "keys": KEY, "rights": []}
        send("PUT", f"/v1/issuers/{name}", issuer)
        return {"name": name}
    if name_of(case) == "acceptTime":
        body["date"] = time.strftime("%Y-%m-%d", time.gmtime())
    if case.path.startswith("/v1/archives/"):
        return {"id": send("GET", "/v1/archives")["items"][0]["id"]}
    if not case.path.startswith("/v1/namespaces/"):
        return {"name": "fenced" if case.path.startswith("/problems/") else "n1"}

    send("PUT", base)
    target = {"ns": name, **create_contents(base, query, body)}
    if "/tasks/{t}/" in case.path and "epoch" in body:
        instance = f"{base}/agents/x/instances/x"
        polled = send("POST", f"{instance}/poll", {"epoch": body["epoch"], "take": 1})
        body["epoch"] = polled["tasks"][0]["epoch"]
    elif case.path.endswith("{s}/release"):
        claim = {"holder": "x/x", "holder_epoch": body["epoch"]}
        body["epoch"] = send("POST", f"{base}/sessions/x/claim", claim)["epoch"]
    elif "/erasures/" in case.path:
        target["id"] = send("DELETE", f"{base}/users/nobody")["id"]
    elif case.path.endswith("/import") and case.method == "POST":
        body.update(header=HEADER, mode="merge")
    elif "/import" in case.path:
        target["id"] = send("POST", f"{base}/import", {"header": HEADER, "mode": "merge"})["id"]
        target["n"] = 1
        if case.method == "PUT":
            case.body = '{"kind":"item","key":"y","value_text":"1"}'
    elif case.path.endswith("{a}") and case.method == "DELETE":
        target["a"] = "idle"
    return target


@schemathesis.hook
def before_call(context, case, kwargs):
    query = case.query if isinstance(case.query, dict) else {}
    body = case.body if isinstance(case.body, dict) else {}
    headers = case.headers or {}
    is_valid = case.meta.generation.mode.is_positive
    avoid_waits_and_refusals(query, body)
    if "Session-Epoch" in headers:
        # With a numeric header, Schemathesis expects that an unknown one is refused.
        headers.pop("x-schemathesis-unknown-property", None)

    # Random names and conditions hardly ever match, so every second valid request gets real ones.
    if is_valid and next(calls[name_of(case)]) % 2 == 0:
        for name in CONDITIONS:
            headers.pop(name, None)
        for name in ("cursor", "consistency"):
            query.pop(name, None)
        if name_of(case) in EXCLUSIVE_PARAMETERS:
            case.query = dict(EXCLUSIVE_PARAMETERS[name_of(case)])
        target = create_target(case, query, body)
        for name in case.path_parameters or {}:
            case.path_parameters[name] = target.get(name, case.path_parameters[name])


@schemathesis.hook
def after_call(context, case, response):
    if response.status_code < 300 and case.method != "OPTIONS":
        with open("succeeded", "a") as file:
            print(name_of(case), file=file)
