"""The dependencies that pyproject.toml declares."""

import tomllib
from pathlib import Path

from packaging.requirements import Requirement

PACKAGE = Path(__file__).parents[1]
PROJECT = tomllib.loads((PACKAGE / "pyproject.toml").read_text())["project"]
EXTRAS = ["", *PROJECT["optional-dependencies"]]
# The tests that other versions of Python and of the dependencies must pass.
CORE_TESTS = ["_async", "_sync", "test_traps.py", "test_worker.py"]


def requirements_of(extra):
    lines = PROJECT["optional-dependencies"][extra] if extra else PROJECT["dependencies"]
    return [Requirement(line) for line in lines]
