"""An application's tests use the fixtures of the installed package."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from cluster import Cluster, until

TESTS = """
import pytest

@pytest.mark.parametrize("i", range(50))
def test_sync(holdfast, i):
    assert holdfast.items.add("n", 1) == 1

@pytest.mark.asyncio
@pytest.mark.parametrize("i", range(50))
async def test_async(async_holdfast, i):
    assert await async_holdfast.items.add("n", 1) == 1
"""


@pytest.fixture(scope="module")
def venv(tmp_path_factory):
    path = tmp_path_factory.mktemp("venv")
    packages = [f"pytest=={pytest.__version__}", "pytest-asyncio==1.5.0", "pytest-xdist==3.9.0"]
    subprocess.run([sys.executable, "-m", "venv", path], check=True)
    subprocess.run([path / "bin/pip", "install", Path(__file__).parents[2], *packages], check=True)
    return path


@pytest.fixture
def run(venv, dev, tmp_path):
    def run(*flags, code=TESTS, status=0, **variables):
        (tmp_path / "test_app.py").write_text(code)
        result = subprocess.run(
            [
                venv / "bin/pytest",
                "-x",
                "-Werror",
                "-oasyncio_default_fixture_loop_scope=function",
                *flags,
            ],
            cwd=tmp_path,
            env=os.environ | {"TMPDIR": dev.directory} | variables,
            capture_output=True,
            text=True,
            start_new_session=True,
        )
        assert (result.returncode, result.stderr) == (status, ""), result.stdout
        return result.stdout

    return run


def test_parallel_tests_are_isolated_and_leave_nothing(run, dev):
    assert "100 passed" in run("-n3")
    until(lambda: not dev.directories())


def test_a_killed_runner_leaves_nothing(run, dev):
    run(code="import os\ndef test(holdfast): os.killpg(0, 9)", status=-signal.SIGKILL)
    until(lambda: not dev.directories())


def test_the_plugin_lets_gevent_patch_before_the_client_is_imported(run):
    assert "1 passed" in run(
        code="import sys\ndef test(): assert 'holdfast_client' not in sys.modules"
    )


@pytest.mark.parametrize(("program", "cause"), [("/absent", "No such file"), ("cat", "cat: ")])
def test_a_node_that_does_not_start_is_explained(run, program, cause):
    assert f'could not start "{program} --dev": {cause}' in run(status=1, HOLDFASTD=program)


def test_a_secured_cluster_is_given_by_variables_or_options(run):
    with Cluster(1, secure=True) as cluster:
        options = {"endpoints": cluster.endpoints[0], "ca": cluster.ca, "token": cluster.token}
        variables = {f"HOLDFAST_TEST_{name.upper()}": value for name, value in options.items()}
        code = f"{TESTS}\n@pytest.fixture\ndef holdfast_options(): return {options}"

        assert "100 passed" in run("-n2", HOLDFASTD="/absent", **variables)
        assert "100 passed" in run(code=code, HOLDFASTD="/absent")
        assert cluster.client().request("GET", "/v1/namespaces?prefix=test-").body["items"] == []
        output = run(code=code.replace(cluster.token, "wrong-secret"), status=1)
        assert "needs an admin token" in output
        assert "wrong-secret" not in output
