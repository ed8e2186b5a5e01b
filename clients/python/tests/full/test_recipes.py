"""The code of docs/opentelemetry.md and the recipe for tenants, as printed."""

import json
import os
import re
import sys
from contextlib import contextmanager
from pathlib import Path
from subprocess import PIPE, Popen

import pytest

from cluster import PATIENCE_S, Cluster, until
from holdfast_client import Holdfast

PACKAGE = Path(__file__).parents[2]
TRACING = (PACKAGE / "docs/opentelemetry.md").read_text()


@pytest.fixture
def hf(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in [name for name in os.environ if name.startswith(("LANG", "OTEL_"))]:
        monkeypatch.delenv(name)  # They would send traces elsewhere.
    with Cluster(size=1) as cluster:
        monkeypatch.setenv("HOLDFAST_ENDPOINTS", cluster.endpoints[0])
        monkeypatch.setenv("PYTHONPATH", str(PACKAGE / "src"))
        yield cluster.client()


@contextmanager
def running(*command, **options):
    with Popen(["setpriv", "--pdeathsig=KILL", *command], text=True, **options) as process:
        try:
            yield process
        finally:
            process.terminate()


def test_a_trace_continues_from_the_creator_of_a_task_to_its_handler(hf):
    Path("tracing.py").write_text(re.search(r"(?s)```python\n(.*?)```", TRACING)[1])
    hf.tasks.create("greeter", payload="without a trace or a name", max_attempts=1)
    with running(sys.executable, "tracing.py", stdout=PIPE) as program:
        until(lambda: hf.agents.get("greeter").succeeded or program.poll())
        program.terminate()
        output = program.communicate(timeout=PATIENCE_S)[0]
    spans = [json.loads(text) for text in re.findall(r"(?ms)^{.*?^}", output)]
    names = {span["context"]["span_id"]: span["name"] for span in spans}
    traces = {}
    for span in spans:
        has_failed = span["status"]["status_code"] == "ERROR"
        row = names.get(span["parent_id"]), span["name"], has_failed
        traces.setdefault(span["context"]["trace_id"], []).append(row)
    assert [*traces.values()] == [
        [
            ("sign up", "holdfast POST", False),
            (None, "sign up", False),
            ("process greeter", "holdfast GET", False),
            ("sign up", "process greeter", False),
        ],
        [("process greeter", "holdfast GET", False), (None, "process greeter", True)],
    ]


def test_a_worker_for_each_tenant_starts_and_stops_without_disturbing_the_others(hf):
    page = (PACKAGE / "../../docs/workers.md").read_text()
    code = re.search(r"(?s)## Tenants.*?```python\n(.*?)```", page)[1]
    Path("main.py").write_text(code.replace("sleep(5)", "sleep(0.1)"))
    Path("tenants.py").write_text(
        "import os\nasync def list_tenants(): return {*os.listdir('all')}"
    )

    def add(name):
        hf.request("PUT", f"/v1/namespaces/{name}")
        Path("all", name).mkdir(parents=True, exist_ok=True)
        return Holdfast(namespace=name)

    def assert_served(tenant):
        task = tenant.tasks.wait(tenant.tasks.create("greeter").id, wait_ms=1000 * PATIENCE_S)
        assert task.result == f"Hello from {tenant.namespace}"

    deleted, leaving = add("deleted"), add("leaving")
    with running(sys.executable, "main.py", stderr=PIPE) as program:
        assert_served(deleted)
        assert_served(leaving)
        assert_served(staying := add("staying"))
        hf.request("DELETE", "/v1/namespaces/deleted")
        assert any("the worker for deleted has failed" in line for line in program.stderr)
        assert_served(add("deleted"))
        Path("all/leaving").rmdir()
        until(lambda: leaving.agents.get("greeter").instances == 0)
        assert_served(staying)
        program.terminate()
        program.communicate(timeout=PATIENCE_S)
    assert (program.returncode, staying.agents.get("greeter").instances) == (0, 0)
