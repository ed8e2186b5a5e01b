import asyncio
import inspect
import os
from collections import defaultdict

import pytest

from cluster import Cluster, empty_client, rounds
from dev_nodes import DevNodes
from fake import Fake

for name in ("ENDPOINT", "ENDPOINTS", "NAMESPACE", "TOKEN", "CA"):
    os.environ.pop(f"HOLDFAST_{name}", None)
    os.environ.pop(f"HOLDFAST_TEST_{name}", None)


@pytest.fixture
def fake(monkeypatch):
    fake = Fake(monkeypatch)
    yield fake
    fake.close()


@pytest.fixture(scope="module")
def cluster(request):
    """One node, unless the test module sets CLUSTER to other arguments for Cluster."""
    with Cluster(**getattr(request.module, "CLUSTER", {"size": 1})) as cluster:
        yield cluster


@pytest.fixture
def hf(cluster):
    return empty_client(cluster)


@pytest.fixture
def dev(tmp_path_factory):
    with DevNodes(tmp_path_factory.mktemp("dev")) as nodes:
        yield nodes


def pytest_collection_modifyitems(items):
    """If a module's VARIANT names a fixture with parameters, its cases take these in turn.

    With HOLDFAST_TEST_ROUNDS, each case runs in every variant.
    """
    if rounds(0, 1):
        return
    cases = defaultdict(list)
    for item in items:
        name = getattr(item.module, "VARIANT", None)
        if name in item.fixturenames:
            others = {key: value for key, value in item.callspec.params.items() if key != name}
            cases[item.path, item.originalname, repr(others)].append(item)
    for number, variants in enumerate(cases.values()):
        for item in variants:
            if item is not variants[number % len(variants)]:
                items.remove(item)


def pytest_pyfunc_call(pyfuncitem):
    """Runs a test that is an async def, in the fake's loop if it has one."""
    if not inspect.iscoroutinefunction(pyfuncitem.obj):
        return None
    values = {
        name: pyfuncitem.funcargs[name] for name in inspect.signature(pyfuncitem.obj).parameters
    }
    run = values["fake"].loop.run_until_complete if "fake" in values else asyncio.run
    run(pyfuncitem.obj(**values))
    return True
