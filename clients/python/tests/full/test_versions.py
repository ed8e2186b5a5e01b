"""The package works with the oldest versions that pyproject.toml accepts, and the newest Python.

All other tests run with the newest supported ones, which the requirements files pin.
The oldest versions of the extras are tested only with HOLDFAST_TEST_ROUNDS.
"""

import ast
import shutil
import subprocess
import sys
import tomllib
from importlib.metadata import packages_distributions, version
from pathlib import Path

import pytest
from packaging.requirements import Requirement

from cluster import rounds

PACKAGE = Path(__file__).parents[2]
PROJECT = tomllib.loads((PACKAGE / "pyproject.toml").read_text())["project"]
# By extra: the tests, and the packages that only they need.
TESTS = {
    "": (["_async", "_sync", "test_traps.py", "test_worker.py"], []),
    "ai": (["full/test_chat_route.py"], []),
    "langgraph": (
        [f"full/test_langgraph{part}.py" for part in ("", "_model", "_runs", "_store")],
        ["langgraph-checkpoint-conformance"],
    ),
    "openai-agents": (["full/test_openai_agents.py", "full/test_openai_agents_runs.py"], ["mypy"]),
    "pydantic-ai": (["full/test_pydantic_ai.py"], []),
}
# By extra: pytest's arguments for its chat worker. These run without a provider's package.
CHAT = "full/test_chat_workers.py", "-k"
CHAT_TESTS = {
    "langgraph": [
        "full/test_chat_langgraph.py",
        *CHAT,
        "langgraph and not (ends_early or per_call)",
    ],
    "pydantic-ai": ["full/test_chat_pydantic_ai.py", *CHAT, "pydantic_ai and not ends_early"],
}
# No release of LangChain declares the oldest versions of both LangGraph and langchain-core.
LANGCHAIN = "langchain==1.3.9"
# Some packages of the other tests do not support it yet.
NEWEST_PYTHON = "python3.15"
EXTRAS = ["", *PROJECT["optional-dependencies"]]


def requirements_of(extra):
    lines = PROJECT["optional-dependencies"][extra] if extra else PROJECT["dependencies"]
    return [Requirement(line) for line in lines]


def test_each_imported_package_is_declared():
    owners = packages_distributions()
    for path in (PACKAGE / "src").rglob("*.py"):
        folder = path.parent.name.replace("_", "-")
        declared = requirements_of("") + (requirements_of(folder) if folder in EXTRAS else [])
        modules = set()
        for node in ast.walk(ast.parse(path.read_text())):
            if isinstance(node, ast.Import):
                modules |= {each.name for each in node.names}
            elif isinstance(node, ast.ImportFrom) and node.level == 0:
                modules.add(node.module)
        if path.name == "holdfast_client_pytest.py":  # Only pytest loads the plugin.
            modules -= {"pytest", "holdfast_client", "holdfast_client.testing"}
        for top in {name.split(".")[0] for name in modules} - sys.stdlib_module_names:
            assert any(each.name in owners[top] for each in declared), f"{path} imports {top}"


@pytest.mark.parametrize("extra", EXTRAS)
def test_each_range_has_two_ends_and_includes_the_pinned_version(extra):
    for each in requirements_of(extra):
        assert {bound.operator for bound in each.specifier} == {">=", "<"}
        assert version(each.name) in each.specifier


@pytest.mark.parametrize("extra", EXTRAS[: rounds(1, len(EXTRAS))])
def test_the_oldest_versions_pass_the_tests(extra, tmp_path, monkeypatch):
    monkeypatch.setenv("HOLDFAST_TEST_ROUNDS", "0")  # The pinned versions get the long runs.
    files, tools = TESTS[extra]
    pins = [str(each).replace(">=", "==") for each in requirements_of(extra)]
    pins += [f"{name}=={version(name)}" for name in ["pytest", *tools]]
    python = tmp_path / "bin/python"
    commands = [
        [sys.executable, "-m", "venv", tmp_path],
        [python, "-m", "pip", "install", "-q", "--no-compile", *PROJECT["dependencies"], *pins],
        [python, "-m", "pytest", "-q", "--tb=short", *files],
    ]
    if extra == "langgraph":
        commands.append([python, "-m", "pip", "install", "-q", "--no-deps", LANGCHAIN])
    if extra in CHAT_TESTS:
        commands.append([python, "-m", "pytest", "-q", "--tb=short", *CHAT_TESTS[extra]])
    for command in commands:
        subprocess.run(command, cwd=PACKAGE / "tests", check=True)


def test_the_newest_python_passes_the_tests(tmp_path, monkeypatch):
    monkeypatch.setenv("HOLDFAST_TEST_ROUNDS", "0")
    if not (newest := shutil.which(NEWEST_PYTHON)):
        pytest.skip(f"{NEWEST_PYTHON} is missing")
    python = tmp_path / "bin/python"
    for command in (
        [newest, "-m", "venv", tmp_path],
        [python, "-m", "pip", "install", "-q", "--no-compile", "-r", "requirements.txt"],
        [python, "-m", "pytest", "-q", "--tb=short", *TESTS[""][0]],
    ):
        subprocess.run(command, cwd=PACKAGE / "tests", check=True)
