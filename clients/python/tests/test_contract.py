"""The rows, fields and paths that are written by hand are those of docs/openapi.json."""

import dataclasses
import json
import re
from pathlib import Path

import pytest

import holdfast_client as library
from fake import ok
from holdfast_client import _builders, _options

DOCUMENT = json.loads((Path(__file__).parents[3] / "docs/openapi.json").read_text())
SAME = "Append Change Event ItemRow OperationResult Schedule Session SessionOwner TaskError Trim"
SAME += " Agent AgentRow AgentSummary FailureGroup Instance StepRecord WaitingGroup"
ROWS = {name: name for name in SAME.split()} | {
    "TaskRow": "Task",
    "TaskAttempt": "TaskAttempt",
    "Waiting": "Waiting",
    "TaskChange": "TaskFrame",
    "Draft": "DraftFrame",
    "Rewind": "RewindFrame",
    "Changes": "ChangeFrame",
    "Mark": "PositionFrame",
}


def resolve(node):
    kind, name = node["$ref"].split("/")[2:] if "$ref" in node else (None, None)
    return DOCUMENT["components"][kind][name] if kind else node


def fields_of(schema):
    parts = resolve(schema).get("allOf", [schema])
    return {name.removesuffix("_base64") for part in parts for name in resolve(part)["properties"]}


@pytest.mark.parametrize(("row", "schema"), ROWS.items())
def test_a_row_has_the_fields_of_its_schema(row, schema):
    names = {field.name.rstrip("_") for field in dataclasses.fields(getattr(library, row))}
    if row == "TaskRow":
        names.remove("suspended")  # Inherited from TaskChange, and derived from suspended_on.
    assert names == fields_of(DOCUMENT["components"]["schemas"][schema])


@pytest.mark.parametrize(
    ("shape", "types", "schema"),
    [
        (_builders.SESSION, _options.SessionFields, "SessionFields"),
        (_builders.AGENT, _options.AgentFields, "AgentFields"),
        (_builders.EVENT, _options.NewEvent, "NewEvent"),
        (_builders.TASK, _options.NewTask, "NewTask"),
        (_builders.SCHEDULED_TASK, _options.ScheduledTask, "ScheduledTaskFields"),
    ],
)
def test_a_request_has_the_fields_of_its_schema(shape, types, schema):
    assert (
        set(shape)
        == set(types.__annotations__)
        == fields_of(DOCUMENT["components"]["schemas"][schema])
    )


def test_each_method_sends_a_path_and_parameters_of_the_document(fake):
    hf = fake.client()
    answer = {
        "items": [{"name": "a"}],
        "next_cursor": None,
        "value": 1,
        "deleted": 0,
        "more": False,
        "status": "failed",
    }
    fake.on_request = lambda request: (fake.requests.append(request), request.answer(ok(answer)))
    for group, names in (
        ("sessions", "get put patch delete touch"),
        ("items", "get delete touch delete_prefix"),
        ("tasks", "create get wait cancel retry"),
        ("schedules", "get patch delete"),
    ):
        for name in names.split():
            getattr(getattr(hf, group), name)("x")
    hf.items.put("x", 1, ttl_ms=1, user_id="u"), hf.items.patch("x", 1), hf.items.add("x", 1)
    hf.tasks.signal("x", "n", 1)
    hf.tasks.steps("x", kind="step", name="n", values=True, limit=1).page("c")
    hf.sessions.create(), hf.sessions.append("x", [{"type": "t", "data": 1}])
    hf.sessions.rewind("x", 1, expected_seq=1), hf.sessions.trim("x", 1)
    hf.schedules.put("x", cron="@daily", task={"agent_id": "a"}), hf.schedules.list().page("c")
    hf.items.list(prefix="p", after="a", before="b", values=True, order="asc", limit=1).page()
    hf.sessions.list(agent_id="a", user_id="u", status="active", sort="updated").page()
    hf.sessions.events("x", after_seq=1, before_seq=2, min_revision=1).page()
    hf.tasks.list(
        agent_id="a", session_id="s", user_id="u", blocks="b", status="failed", values=True
    ).page()

    for request in fake.requests:
        method, target = request.line.split()
        path, _, query = f"/v1/namespaces/default/{target}".partition("?")
        (operations,) = (
            item
            for pattern, item in DOCUMENT["paths"].items()
            if re.fullmatch(re.sub(r"{\w+}", "[^/]+", pattern), path)
        )
        known = {resolve(each)["name"] for each in operations[method.lower()].get("parameters", [])}
        assert set(re.findall(r"(\w+)=", query)) <= known, request.line
    assert len(fake.requests) == 32


def test_a_schedule_has_the_fields_of_its_schema():
    assert set(_builders.SCHEDULE) == fields_of(DOCUMENT["components"]["schemas"]["ScheduleFields"])
