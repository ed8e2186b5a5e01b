"""Every request field of docs/openapi.json reaches every place that should have it.

A new field of a stored object needs a value in SAMPLES. The tests then name the places that lack
it. The clients and the console are compared with the same document in their own tests.
"""

import json
import os
import re
import subprocess
import sys
import tempfile
import uuid
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[3] / "tools/compare"))

import pytest

from cluster import DAEMON, PATIENCE_S, Cluster, take_port, until
from large.postgres_server import PostgresServer

TOP = Path(__file__).parents[3]
CLI = os.environ.get("HOLDFAST_CLI") or Path(DAEMON).with_name("holdfast")
DOCUMENT = json.loads((TOP / "docs/openapi.json").read_text())
SCHEMAS = DOCUMENT["components"]["schemas"]

# By field name. No value is a default.
SAMPLES = {
    "agent_id": "writer",
    "backoff_ms": 7002,
    "blocks": "whole",
    "cron": "0 0 29 2 *",
    "data": {"text": "hello"},
    "delay_ms": 3_600_000,
    "id": "x",
    "lane": "reports",
    "manual": True,
    "max_answer_bytes": 5_000_000,
    "max_attempts": 5,
    "max_backoff_ms": 9003,
    "max_bytes": 6_000_000,
    "max_running": 11,
    "max_starts_per_minute": 12,
    "max_tasks": 1300,
    "metadata": {"team": "sales"},
    "parallel": 2,
    "parent": None,  # It excludes a lane, so children have their own test.
    "pause_ms": 7_200_000,
    "paused": True,
    "payload": {"pages": 3},
    "priority": 7,
    "retention_ms": 60_004,
    "run_at": "2100-01-02T03:04:05.678Z",
    "session_id": "chat",
    "sliding": True,
    "state": {"step": 1},
    "status": "paused",
    "time_zone": "Asia/Tokyo",
    "timeout_ms": 5001,
    "ttl_ms": 86_400_005,
    "type": "report",
    "user_id": "ada",
    "when_busy": "replace",
    "write_policy": "owner",
    "writes_per_s": 14_000,
}

# Stored objects: the schemas of the request and of the response, and the path that reads one.
KINDS = {
    "namespace": ("NamespaceFields", "Namespace", ""),
    "agent": ("AgentFields", "Agent", "/agents/x"),
    "session": ("SessionFields", "Session", "/sessions/x"),
    "event": ("NewEvent", "Event", "/sessions/log/events"),
    "task": ("NewTask", "Task", "/tasks/x"),
    "schedule": ("ScheduleFields", "Schedule", "/schedules/x"),
}

# The exceptions.
NOT_STORED = {"when_busy", "delay_ms", "pause_ms"}  # They act when the request is executed.
NOT_SCHEDULED = {"id", "blocks", "parent", "delay_ms", "run_at"}
NOT_REPLACED = {"id", "parallel"}
SAME_TO_REPLACE = {"agent_id", "type", "lane", "blocks", "parent"}  # Or the new task is queued.
NOT_MIRRORED = {
    "namespace": {"quotas"},
    "agent": {"max_starts_per_minute", "manual"},
    "task": {"backoff_ms", "max_backoff_ms", "timeout_ms", "retention_ms"},
}
WITHOUT_MIRROR_TABLE = {"schedule"}
OPERANDS = {"agent_id", "payload"}
SET_BY_CHAT_HANDLER = OPERANDS | {"type", "session_id", "user_id", "lane", "parallel", "when_busy"}


def resolve(schema):
    """Follows references, and drops the alternative of null."""
    if "$ref" in schema:
        return resolve(SCHEMAS[schema["$ref"].split("/")[-1]])
    return resolve(schema["anyOf"][0]) if "anyOf" in schema else schema


def fields_of(schema):
    parts = resolve(schema).get("allOf", [schema])
    return {k: v for part in parts for k, v in resolve(part).get("properties", {}).items()}


def sample(schema):
    return {k: sample(v) if fields_of(v) else SAMPLES[k] for k, v in fields_of(schema).items()}


def request_of(kind):
    return sample(SCHEMAS[KINDS[kind][0]])


def without(fields, names):
    return {name: value for name, value in fields.items() if name not in names}


def assert_has(row, fields):
    expected = without(fields, NOT_STORED)
    assert {name: row[name] for name in expected if name in row} == expected


class Namespace:
    def __init__(self, url):
        self.url = url
        self.name = f"n{uuid.uuid4().hex}"

    def send(self, method, path, body):
        with closing(HTTPConnection(self.url.split("/")[2], timeout=PATIENCE_S)) as connection:
            text = None if body is None else json.dumps(body)
            connection.request(method, path, text, {"Content-Type": "application/json"})
            response = connection.getresponse()
            return response.status, json.load(response)

    def call(self, method, path, body=None):
        status, answer = self.send(method, f"/v1/namespaces/{self.name}{path}", body)
        assert status < 300, answer
        return answer

    def read(self, kind):
        answer = self.call("GET", KINDS[kind][2])
        return answer["items"][0] if kind == "event" else answer

    def cli(self, *words, status=0):
        command = [CLI, "-e", self.url, "-n", self.name, "-t", str(PATIENCE_S), *words]
        done = subprocess.run(command, capture_output=True, text=True)
        assert done.returncode == status, done.stderr
        return done.stdout + done.stderr


@pytest.fixture(scope="module")
def postgres():
    # The server's user may have no access to TMPDIR.
    with tempfile.TemporaryDirectory(prefix="holdfast-fields.", dir="/tmp") as directory:
        server = PostgresServer(Path(directory) / "postgres/data", take_port())
        server.create()
        with server.running(None, "-F"):
            yield server


@pytest.fixture(scope="module")
def url(postgres):
    with Cluster(1, flags=[f"--mirror={postgres.url}"]) as cluster:
        yield cluster.endpoints[0]


def create_namespace(url):
    ns = Namespace(url)
    ns.call("PUT", "", request_of("namespace"))
    # Only a task that is still blocked accepts more parts.
    tasks = [{"agent_id": "editor", name: SAMPLES["blocks"]} for name in ("id", "blocks")]
    ns.call("POST", "/tasks", {"tasks": tasks})
    return ns


@pytest.fixture
def ns(url):
    return create_namespace(url)


@pytest.fixture(scope="module")
def filled(url):
    ns = create_namespace(url)
    for kind in ("agent", "session", "schedule"):
        ns.call("PUT", KINDS[kind][2], request_of(kind))
    ns.call("POST", KINDS["event"][2], {"create": {}, "events": [request_of("event")]})
    ns.call("POST", "/tasks", {"tasks": [request_of("task")]})
    return ns


# --- Names ---


def probes(schema):
    """For each object in a request: its pointer, its fields, and a body with a stray one there."""
    schema = resolve(schema)
    if "items" in schema:
        for pointer, names, body in probes(schema["items"]):
            yield f"/0{pointer}", names, [body]
    elif schema.get("additionalProperties") is False:
        # The retry of an agent ignores a body that mentions none of its fields.
        yield "", set(fields_of(schema)), {"stray": " ".join(fields_of(schema))}
        valid = {"epoch": 1, "name": "n", "cron": "@daily", "events": [{"type": "t", "data": 1}]}
        others = {name: valid[name] for name in schema.get("required", []) if name in valid}
        for name, inner in fields_of(schema).items():
            for pointer, names, body in probes(inner):
                yield f"/{name}{pointer}", names, others | {name: body}


REQUESTS = {
    f"{method.upper()} {path}": found
    for path, item in DOCUMENT["paths"].items()
    for method, operation in item.items()
    if "requestBody" in operation
    and (content := operation["requestBody"]["content"].get("application/json"))
    and (found := list(probes(content["schema"])))
}


@pytest.mark.parametrize("line", REQUESTS)
def test_the_server_accepts_exactly_the_described_fields(filled, line):
    method, path = re.sub(r"{\w+}", "x", line.replace("{ns}", filled.name)).split()
    for pointer, names, body in REQUESTS[line]:
        status, problem = filled.send(method, path, body)
        if pointer.startswith("/drafts/"):  # Each draft has its own result.
            (problem,) = problem["results"]
            status = problem["status"]
        assert (status, problem.get("field")) == (400, f"{pointer}/stray"), problem
        assert set(problem["detail"].partition("expected one of: ")[2].split(", ")) == names


def test_random_requests_have_every_field():
    sent = set(re.findall(r"'(\w+)':", (TOP / "tests/lib/api/random_requests.c").read_text()))
    described = {name for found in REQUESTS.values() for _, names, _ in found for name in names}
    assert described - sent == set()


def assert_described(row, schema):
    fields = fields_of(schema)
    assert set(resolve(schema).get("required", [])) <= set(row) <= set(fields)
    for name, value in row.items():
        if value and fields_of(fields[name]):
            assert_described(value, fields[name])


# --- Values ---


@pytest.mark.parametrize("kind", KINDS)
def test_get_returns_every_field(filled, kind):
    row = filled.read(kind)
    assert_has(row, request_of(kind))
    assert_described(row, SCHEMAS[KINDS[kind][1]])


def test_replace_takes_every_field(ns):
    new = request_of("task")
    old = {name: new[name] for name in SAME_TO_REPLACE} | {"delay_ms": new["delay_ms"]}
    (before,) = ns.call("POST", "/tasks", {"tasks": [old]})["items"]
    defaults = {name for name in new if before.get(name) == new[name]} - SAME_TO_REPLACE
    assert defaults == set(), "these samples would pass even if they were dropped"

    ns.call("POST", "/tasks", {"tasks": [new]})

    kept = {name: before[name] for name in NOT_REPLACED}
    assert_has(ns.call("GET", f"/tasks/{before['id']}"), new | kept)


def test_a_schedule_passes_every_field_to_its_tasks(ns):
    task = without(request_of("task"), NOT_SCHEDULED)
    assert request_of("schedule")["task"] == task

    ns.call("PUT", "/schedules/x", {"cron": "@every 1s", "task": task})

    path = f"/tasks?agent_id={task['agent_id']}&values=true"
    assert_has(until(lambda: ns.call("GET", path)["items"])[0], task)


def test_export_and_import_keep_every_field(filled, tmp_path):
    copy = Namespace(filled.url)

    filled.cli("namespace", "export", filled.name, tmp_path / "export.jsonl")
    filled.cli("namespace", "patch", filled.name, "--mode=read-only")  # Or the copy is paused.
    copy.cli("namespace", "import", copy.name, tmp_path / "export.jsonl")
    filled.cli("namespace", "patch", filled.name, "--mode=open")

    for kind in KINDS:
        assert_has(copy.read(kind), request_of(kind))
    assert copy.read("agent")["paused_until"] == filled.read("agent")["paused_until"] is not None


@pytest.mark.parametrize("kind", without(KINDS, WITHOUT_MIRROR_TABLE))
def test_the_mirror_has_every_field(filled, postgres, kind):
    table = f"holdfast_mirror.{kind}s"
    key = "name" if kind == "namespace" else "id = 'x' AND namespace"
    query = f"SET timezone = UTC; SELECT to_json(t) FROM {table} t WHERE {key} = '{filled.name}'"

    until(lambda: postgres.ask(f"SELECT to_regclass('{table}')"))
    row = json.loads(until(lambda: postgres.ask(query)).replace("+00:00", "Z"))

    missing = NOT_MIRRORED.get(kind, set())
    assert_has(row, without(request_of(kind), missing | {"parent"}))  # The first child adds it.
    assert missing.isdisjoint(row)


# --- The command line ---


def arguments_for(task):
    fields = without(task, OPERANDS).items()
    flags = [f"--set={name}={'' if value is None else value}" for name, value in fields]
    return [task["agent_id"], json.dumps(task["payload"]), *flags]


def test_task_create_sets_every_field_and_task_get_shows_it(ns):
    task = request_of("task")

    ns.cli("task", "create", *arguments_for(task))

    assert_has(ns.read("task"), task)
    shown = ns.cli("task", "get", "x")
    for name, value in without(task, NOT_STORED | {"payload", "parent"}).items():
        assert re.search(rf"\b{name}\W+{value}\b", shown), shown


def test_schedule_create_sets_every_field_of_its_task(ns):
    task = request_of("schedule")["task"]
    ns.cli("schedule", "create", "x", "@daily", *arguments_for(task))
    assert ns.read("schedule")["task"] == task


def test_steps_are_listed_in_order_and_keep_every_field_in_an_export(ns, tmp_path):
    ns.cli("task", "create", "a", "--id=x")
    poll = {"epoch": ns.call("PUT", "/agents/a/instances/i", {})["epoch"], "take": 1}
    epoch = ns.call("POST", "/agents/a/instances/i/poll", poll)["tasks"][0]["epoch"]
    large = "x" * ((4 << 20) - 100)
    ns.call("POST", "/tasks/x/steps", {"epoch": epoch, "name": "z", "value": large})
    assert "not waiting" in ns.cli("task", "signal", "x", "é &", str(10**30))
    error = {"type": "E", "message": "m"}
    ns.call("POST", "/tasks/x/steps", {"epoch": epoch, "name": "a", "error": error})
    task = ns.call("POST", "/tasks/x/suspend", {"epoch": epoch, "name": "a", "timeout_ms": 10**9})
    copy = Namespace(ns.url)

    ns.cli("namespace", "export", ns.name, tmp_path / "export.jsonl")
    assert "4 steps" in copy.cli("namespace", "import", copy.name, tmp_path / "export.jsonl")

    listed = [json.loads(it.cli("task", "steps", "x", "--values", "-ojson")) for it in (ns, copy)]
    assert listed[0] == listed[1]
    assert [record["value"] for record in listed[1]["items"]] == [large, 10**30, None, None]
    assert_has(copy.read("task"), without(task, {"epoch", "revision"}))
    assert "waits for a signal" in copy.cli("task", "get", "x")
    assert "not waiting" not in copy.cli("task", "signal", "x", "a", "yes", "--string")
    assert re.search(r"wait +a +done .* yes", copy.cli("task", "steps", "x", "a", "--values"))


def test_failures_are_listed_under_their_step(ns):
    ns.cli("task", "create", "a", "--id=x")
    poll = {"epoch": ns.call("PUT", "/agents/a/instances/i", {})["epoch"], "take": 1}
    epoch = ns.call("POST", "/agents/a/instances/i/poll", poll)["tasks"][0]["epoch"]
    error = {"type": "Busy", "message": "m"}
    records = {
        "$holdfast/failure/1": {"step": "pay", "error": error, "final": False},
        "other": 1,
        "$holdfast/failure/2": {"step": "never", "error": error, "final": True},
        "$holdfast/failure/3": "not a failure",
        "$holdfast/reset/1": None,
        "pay": 2,
    }
    for name, value in records.items():
        ns.call("POST", "/tasks/x/steps", {"epoch": epoch, "name": name, "value": value})

    def rows(*words):
        return [line.split()[1:4] for line in ns.cli("task", "steps", "x", *words).splitlines()[1:]]

    pay = [["step", "pay", "done"], ["failure", "pay", "retried"]]
    assert rows() == [["step", "other", "done"], ["failure", "never", "final"], *pay]
    assert rows("pay") == pay
    listed = json.loads(ns.cli("task", "steps", "x", "-ojson"))
    assert [(row["name"], "value" in row) for row in listed["items"]] == [
        ("other", False),
        ("pay", False),
    ]
    assert [row["error"] for row in listed["failures"]] == [error, error]


def test_children_are_listed_exported_and_mirrored(ns, postgres, tmp_path):
    ns.cli("task", "create", "a", "--id=x")
    poll = {"epoch": ns.call("PUT", "/agents/a/instances/i", {})["epoch"], "take": 1}
    epoch = ns.call("POST", "/agents/a/instances/i/poll", poll)["tasks"][0]["epoch"]
    ns.cli("namespace", "export", ns.name, tmp_path / "without.jsonl")
    assert "parent" not in (tmp_path / "without.jsonl").read_text()  # It is omitted when unset.
    ns.cli("task", "create", "a", "--id=child", "--set=parent=x")
    wait = {"epoch": epoch, "name": "w", "timeout_ms": 10**9, "children": True}
    ns.call("POST", "/tasks/x/suspend", wait)
    copy = Namespace(ns.url)

    ns.cli("namespace", "export", ns.name, tmp_path / "export.jsonl")
    copy.cli("namespace", "import", copy.name, tmp_path / "export.jsonl")

    (child,) = json.loads(copy.cli("task", "list", "--parent=x", "-ojson"))["items"]
    assert (child["id"], child["parent"]) == ("child", "x")
    assert "it has unfinished children" in copy.cli("task", "get", "x")
    copy.cli("task", "cancel", "child")
    assert copy.read("task")["suspended_on"] is None
    query = "SELECT to_json(t) ->> 'parent' FROM holdfast_mirror.tasks t WHERE id = 'child'"
    until(lambda: postgres.ask("SELECT to_regclass('holdfast_mirror.tasks')"))
    assert until(lambda: postgres.ask(f"{query} AND namespace = '{copy.name}'")) == "x"


def test_help_lists_every_field(filled):
    for group, schema in ("task", "NewTask"), ("schedule", "ScheduledTaskFields"):
        listed = re.search(r"Fields:([\w\s,]+?)\n\n", filled.cli(group, "create", "--help"))[1]
        assert set(re.findall(r"\w+", listed)) == set(fields_of(SCHEMAS[schema])) - OPERANDS


def test_set_accepts_units_null_and_any_text(ns):
    flags = ["--set=Timeout_ms=1h30m", "--set=lane=", "--set=user_id=007", '--set=type=a="b"']
    ns.cli("task", "create", "a", "--id=x", "--session=s", *flags)
    expected = {"timeout_ms": 5_400_000, "lane": None, "user_id": "007", "type": 'a="b"'}
    assert_has(ns.read("task"), expected)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("priority", "is not FIELD=VALUE"),
        ("prio=1", 'cannot set "prio"'),
        ("payload=1", 'cannot set "payload"'),
        ("priority=high", "priority must be a whole number"),
        ("timeout_ms=", "timeout_ms must be a time"),
        ("lane=\udcff", "lane must be UTF-8"),
        ("type=u", "type is given twice"),
    ],
)
def test_set_explains_a_mistake(filled, text, message):
    assert message in filled.cli("task", "create", "a", "--type=t", "--set", text, status=2)


def test_set_reports_the_limits_of_the_server(filled):
    assert "from 0 to 9" in filled.cli("task", "create", "a", "--set=priority=10", status=1)


# --- The manual ---


def names_in(page, pattern):
    """The names in code style in the part of the page that the pattern's group matches."""
    return set(re.findall(r"`(\w+)`", re.search(pattern, (TOP / page).read_text(), re.S)[1]))


def test_the_manual_lists_every_field_of_a_task():
    task = set(fields_of(SCHEMAS["NewTask"]))
    page = "docs/api/tasks.md"
    table = re.search(r"\| field of a new task.*?\n\n", (TOP / page).read_text(), re.S)[0]
    first_column = "".join(re.findall(r"^\|[^|]*", table, re.M))
    assert set(re.findall(r"`(\w+)`", first_column)) == task
    of_chats = names_in("clients/typescript/docs/ai.md", r"\n\| `task` \|(.*?)\n")
    assert of_chats == task - NOT_SCHEDULED - SET_BY_CHAT_HANDLER
    assert names_in("docs/export-format.md", r"\n`task` has(.*?)\.") == task - NOT_SCHEDULED


@pytest.mark.parametrize("kind", KINDS)
def test_the_export_format_lists_every_field(kind):
    line = "header" if kind == "namespace" else kind
    listed = names_in("docs/export-format.md", rf"### `{line}`\n\n(.*?)\n\n")
    assert set(request_of(kind)) - NOT_STORED - listed == set()
