"""The package declares what it imports, and works with the newest Python."""

import ast
import shutil
import subprocess
import sys
from importlib.metadata import packages_distributions, version

import pytest

from declared import CORE_TESTS, EXTRAS, PACKAGE, requirements_of

# Some packages of the other tests do not support it yet.
NEWEST_PYTHON = "python3.15"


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


def test_the_newest_python_passes_the_tests(tmp_path, monkeypatch):
    monkeypatch.setenv("HOLDFAST_TEST_ROUNDS", "0")
    if not (newest := shutil.which(NEWEST_PYTHON)):
        pytest.skip(f"{NEWEST_PYTHON} is missing")
    python = tmp_path / "bin/python"
    for command in (
        [newest, "-m", "venv", tmp_path],
        [python, "-m", "pip", "install", "-q", "--no-compile", "-r", "requirements.txt"],
        [python, "-m", "pytest", "-q", "--tb=short", *CORE_TESTS],
    ):
        subprocess.run(command, cwd=PACKAGE / "tests", check=True)
