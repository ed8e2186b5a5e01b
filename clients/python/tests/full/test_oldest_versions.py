"""The package works with the oldest versions that pyproject.toml accepts.

All other tests run with the newest supported ones, which the requirements files pin.
The oldest versions of the extras are tested only with HOLDFAST_TEST_ROUNDS.
"""

import subprocess
import sys
from importlib.metadata import version

import pytest

from cluster import rounds
from declared import CORE_TESTS, EXTRAS, PACKAGE, PROJECT, requirements_of

# By extra: the tests, and the packages that only they need.
TESTS = {
    "": (CORE_TESTS, []),
    "ai": (["full/test_chat_route.py"], []),
    "langgraph": (
        [f"full/test_langgraph{part}.py" for part in ("", "_model", "_runs", "_store")],
        ["langgraph-checkpoint-conformance"],
    ),
    "openai-agents": (
        [f"full/test_{name}.py" for name in ("openai_agents", "openai_agents_runs")]
        + ["full/test_parity_openai_agents.py"],
        [],
    ),
    "pydantic-ai": (["full/test_pydantic_ai.py"], ["starlette"]),
}
# By extra: pytest's arguments for its chat worker. These run without a provider's package.
CHAT = "full/test_chat_workers.py", "-k"
CHAT_TESTS = {
    "langgraph": [
        "full/test_chat_langgraph.py",
        "full/test_parity_langgraph.py",
        *CHAT,
        "langgraph and not (ends_early or per_call or package_ or newer_)",
    ],
    "pydantic-ai": [
        "full/test_chat_pydantic_ai.py",
        "full/test_parity_pydantic_ai.py",
        *CHAT,
        "pydantic_ai and not (ends_early or package_)",
    ],
}
# No release of LangChain declares the oldest versions of both LangGraph and langchain-core.
LANGCHAIN = "langchain==1.3.9"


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
