"""Requests that a fixture stores with their responses, so that a test can repeat them."""

from dataclasses import dataclass, field

from connection import encode_body
from fixtures import exchange

DAY_MS = 86_400_000
BYTES = {"Content-Type": "application/octet-stream"}
MERGE = {"Content-Type": "application/merge-patch+json"}
IF_PRESENT, IF_ABSENT = {"If-Match": "*"}, {"If-None-Match": "*"}


@dataclass
class Request:
    status: int
    method: str
    path: str
    body: object = None
    headers: dict = field(default_factory=dict)


def events(*data, **fields):
    return {"events": [{"type": "t", "data": each} for each in data], **fields}


def namespaces():
    path = "/v1/namespaces/team"
    yield Request(201, "PUT", path, {"metadata": {"team": "blue", "gone": "soon"}})
    yield Request(200, "PATCH", path, {"metadata": {"gone": None, "café": "€"}})


def sessions():
    state = {"n": 2**63 - 1, "f": -0.125, "e": 1e300, "list": [None, True, {"y": []}], "gone": 1}
    full = {
        "agent_id": "planner",
        "user_id": "u-7",
        "status": "paused",
        "metadata": {"a": "1", "b": "2"},
        "ttl_ms": DAY_MS,
        "sliding": False,
        "write_policy": "any",
        "state": state,
    }
    patch = {"state": {"gone": None, "more": {"a": {}}}, "metadata": {"b": None}, "user_id": None}
    yield Request(201, "PUT", "sessions/full", full)
    yield Request(200, "PATCH", "sessions/full", patch, {**MERGE, **IF_PRESENT})
    yield Request(204, "POST", "sessions/full/touch", {"ttl_ms": 2 * DAY_MS})
    yield Request(201, "PUT", "sessions/plain", {}, IF_ABSENT)
    yield Request(200, "PUT", "sessions/plain", {"user_id": "replaced", "ttl_ms": DAY_MS})
    yield Request(201, "PUT", "sessions/closed", {"status": "closed", "state": {"a": 1}})
    yield Request(201, "PUT", "sessions/deleted", {})
    yield Request(204, "DELETE", "sessions/deleted")
    yield Request(410, "GET", "sessions/deleted")


def event_logs():
    """A log is trimmed, rewound, and continued after the gap."""
    path, create = "sessions/log/events", {"agent_id": "writer", "state": {"step": 0}}
    kinds = (None, False, -1, 0.5, "\0💾", [1, [2]], {"a": {}})
    yield Request(201, "POST", path, events(*kinds, create=create))
    yield Request(201, "POST", path, events(8, 9, expected_seq=7, state_patch={"step": 1}))
    yield Request(200, "DELETE", f"{path}?before_seq=3")
    yield Request(200, "DELETE", f"{path}?after_seq=8&expected_seq=9")
    yield Request(201, "POST", path, events({}, truncate_after=7))
    yield Request(201, "POST", "sessions/long/events", events(*[0] * 60, create={}))


def items():
    yield Request(201, "PUT", "items/json?user_id=u-7", b' {"kept": [1.0, "as it is"]} ')
    yield Request(201, "PUT", f"items/bytes?ttl_ms={DAY_MS}", b"\xff\xfe\x01 not UTF-8", BYTES)
    yield Request(201, "PUT", "items/nothing", b"", BYTES)
    yield Request(201, "PUT", "items/large", b"7" * 30_000, BYTES)  # It needs overflow pages.
    yield Request(201, "PUT", "items/a//b%2Fc/%C3%A9%20", "a name with everything")
    yield Request(201, "PUT", f"items/changed?ttl_ms={DAY_MS}", {"a": 1, "b": {"c": 2}})
    yield Request(200, "PATCH", "items/changed", {"a": None, "b": {"d": 3}})
    yield Request(201, "PUT", f"items/lock?ttl_ms={DAY_MS}", "worker 7", IF_ABSENT)
    yield Request(204, "POST", f"items/lock?touch&ttl_ms={2 * DAY_MS}", None, IF_PRESENT)
    yield Request(201, "PUT", "items/expired?ttl_ms=1", 0)
    yield Request(201, "PUT", "items/deleted", 0)
    yield Request(204, "DELETE", "items/deleted")
    yield Request(201, "PUT", "items/many/1", 1)
    yield Request(201, "PUT", "items/many/2", 2)
    yield Request(200, "DELETE", "items?prefix=many/")


def transactions():
    operations = [
        {"method": "PUT", "path": "items/in%20transaction", "headers": IF_ABSENT, "body": {"a": 1}},
        {"method": "PUT", "path": "items/bytes%20in%20transaction", "body_base64": "/wA="},
        {"method": "CHECK", "path": "sessions/full", "headers": IF_PRESENT},
        {"method": "PATCH", "path": "sessions/plain", "body": {"status": "paused"}},
        {"method": "POST", "path": "sessions/log/events", "body": events("in a transaction")},
    ]
    yield Request(200, "POST", "transactions", {"ops": operations})


def tasks():
    """No worker takes these tasks. They end through requests with the epoch 0."""
    rows = [
        {"id": "total", "payload": {"n": 0.1}, "priority": 3},
        {"id": "done", "blocks": "total", "user_id": "u-7"},
        {"id": "cancelled", "session_id": "log"},
        {"id": "later", "blocks": "total", "lane": "l", "delay_ms": DAY_MS, "timeout_ms": 5000},
        {"id": "down"},
    ]
    outage = {"epoch": 0, "delay_ms": DAY_MS, "error": {"type": "outage"}}
    yield Request(201, "PUT", "agents/desk", {"max_running": 2, "metadata": {"a": "1"}})
    yield Request(201, "POST", "tasks", {"tasks": [{"agent_id": "desk", **row} for row in rows]})
    yield Request(200, "POST", "tasks/done/complete", {"epoch": 0, "result": [1, "two"]})
    yield Request(200, "POST", "tasks/cancelled/cancel")
    yield Request(200, "POST", "tasks/down/fail", outage)
    yield Request(200, "GET", "tasks?blocks=total&values")


def agent_settings():
    task = {"id": "patient", "agent_id": "paced", "max_backoff_ms": DAY_MS, "delay_ms": DAY_MS}
    schedule = {"cron": "0 9 * * mon-fri", "time_zone": "+05:30", "paused": True}
    yield Request(201, "PUT", "agents/paced", {"max_starts_per_minute": 5, "manual": True})
    yield Request(201, "POST", "tasks", {"tasks": [task]})
    yield Request(201, "PUT", "schedules/offset", {**schedule, "task": {"agent_id": "paced"}})
    yield Request(200, "GET", "agents/paced")


def vectors():
    """Each form of a stored vector, and a search that finds three of them."""
    forms = {"numbers": [0.4, -0.3], "compact": "HoE=", "several": [[0, 1], "f4E="], "empty": []}
    for name, vector in forms.items():
        yield Request(201, "PUT", f"items/vectors/{name}", {"v": vector})
    search = {"prefix": "vectors/", "field": "v", "vector": [0, -1]}
    yield Request(200, "POST", "search/items", search)


def users():
    """A PUT keeps the user that it omits, and a request for another user is refused."""
    task = {"id": "owned", "agent_id": "desk", "user_id": "u-8", "delay_ms": DAY_MS}
    yield Request(201, "PUT", "items/owned?user_id=u-8", 1)
    yield Request(200, "PUT", "items/owned", 2)
    yield Request(201, "PUT", "sessions/owned", {"user_id": "u-8"})
    yield Request(200, "PUT", "sessions/owned", {"state": {"a": 1}})
    yield Request(409, "PUT", "sessions/owned", {"user_id": "u-9"})
    yield Request(201, "POST", "tasks", {"tasks": [task]})
    yield Request(409, "POST", "tasks", {"tasks": [{**task, "user_id": "u-9"}]})


# By the first feature level whose programs accept them.
GROUPS = {
    1: (namespaces, sessions, event_logs, items, transactions),
    2: (tasks,),
    3: (agent_settings,),
    6: (vectors,),
    8: (users,),
}


async def send_all(client, level):
    """Returns each request with its response, as fixtures.exchange() takes and returns them."""
    groups = [group for first, groups in GROUPS.items() if first <= level for group in groups]
    exchanges = []
    for number, each in enumerate(request for group in groups for request in group()):
        is_read = each.method == "GET" or each.path.startswith("search/")
        request = {
            **vars(each),
            "body": None if each.body is None else encode_body(each.body).decode("latin-1"),
            "headers": {**each.headers, "Idempotency-Key": None if is_read else f"key-{number}"},
        }
        exchanges.append({"request": request, "response": await exchange(client, request)})
    return exchanges
