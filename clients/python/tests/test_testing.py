"""The helper for applications' tests, and the commands that install the clients."""

import os
import re
from pathlib import Path

import pytest

from holdfast_client import Holdfast, NotFound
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
