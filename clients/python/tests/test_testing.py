"""The helper for applications' tests, and the commands that install the clients."""

import asyncio
import os
import re
from pathlib import Path

import pytest

from holdfast_client import Holdfast, InvalidArgument, NotFound
from holdfast_client.testing import temporary_namespace

TOP = Path(__file__).parents[3]
BARE_INSTALL = re.compile(
    r"\b(npm|pnpm|yarn|bun|pip[3x]?|uv|poetry|pdm)\s+(i|install|add)\s+([^\s`&;|]+ +(\\\n *)?)*?"
    r"""\\?["']?holdfast([-_]client)?(?![\w/-]|(\[\S*\])? @)""",
    re.I,
)


def test_a_namespace_is_empty_and_lasts_for_its_block(monkeypatch):
    for name in "ENDPOINTS", "NAMESPACE", "TOKEN", "CA":
        monkeypatch.setenv(f"HOLDFAST_{name}", "/not valid")
    before = dict(os.environ)

    for _ in range(2):
        with pytest.raises(ZeroDivisionError), temporary_namespace() as hf:
            assert (hf.items.add("n", 1), Holdfast().items.add("n", 1)) == (1, 2)
            raise ZeroDivisionError
        with pytest.raises(NotFound):
            hf.items.get("n")
    assert os.environ == before


def test_a_client_from_before_a_test_does_not_reach_its_cluster(cluster, monkeypatch):
    monkeypatch.setenv("HOLDFAST_ENDPOINTS", cluster.endpoints[0])
    imported, explicit = Holdfast(), Holdfast(cluster.endpoints)
    requests = [
        lambda: imported.items.add("n", 1),
        lambda: asyncio.run(imported.as_async().items.add("n", 1)),
        lambda: next(imported.changes()),
        lambda: imported.worker("a", print).run(),
    ]

    with temporary_namespace():
        with temporary_namespace():
            pass  # The end of an inner block changes nothing.
        for request in requests:
            with pytest.raises(InvalidArgument, match=f"{cluster.endpoints[0]} during a test"):
                request()
        assert explicit.items.add("n", 1) == 1
    assert imported.items.add("n", 1) == 2


@pytest.mark.parametrize(
    ("command", "package", "is_bare"),
    [
        ("npm i", "-D ai holdfast-client@1", True),
        ("pip install", '"holdfast_client[langgraph]"', True),
        ("uv add", "holdfast", True),
        ("npm install", "holdfast-client-1.0.0.tgz", False),
        ("pip install", '"holdfast-client[langgraph] @ git+URL"', False),
    ],
)
def test_a_bare_name_is_recognized(command, package, is_bare):
    assert bool(BARE_INSTALL.search(f"{command} {package}")) == is_bare


def test_nothing_installs_a_client_by_a_name_that_anyone_could_register():
    paths = [*TOP.glob("*.md")]
    for folder in "api", "clients", "daemon", "deploy", "docs", "examples", "tools":
        for parent, folders, files in os.walk(TOP / folder):
            folders[:] = {*folders} - {"node_modules", "dist", "__pycache__", ".venv", "venv"}
            paths += [Path(parent, name) for name in files]

    assert TOP / "clients/python/README.md" in paths
    assert [path for path in paths if BARE_INSTALL.search(path.read_text("latin-1"))] == []
