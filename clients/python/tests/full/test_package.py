"""A user installs the package in each way that its README gives, and runs the README's code."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from cluster import Cluster

PACKAGE = Path(__file__).parents[2]
README = (PACKAGE / "README.md").read_text()
REFERENCE = (PACKAGE / "docs/reference.md").read_text()
FIRST, *OTHERS = re.findall(r"(?ms)^```python\n(.*?)^```", README + REFERENCE)
HEAD = "from holdfast_client import Holdfast\n\nhf = Holdfast()\n"
PROGRAMS = [FIRST, *(HEAD + code for code in OTHERS)]
PYDANTIC_AI = "\n".join(
    re.findall(r"(?s)```python\n(.*?)```", (PACKAGE / "docs/pydantic-ai.md").read_text())
)
INSTALLS = re.findall(r"(?m)^ {4}(pip .*)", README)
# None: it is a worker, which runs until it gets a signal.
OUTPUTS = [
    "question: Ada\nanswer: Hello, Ada\n",
    None,
    "hello 0 0\n",
    "carts/ada {'apples': 4}\n",
    "1\n",
    "",
]


def run(command, **options):
    result = subprocess.run(command, shell=True, capture_output=True, text=True, **options)
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout + result.stderr


def install_in(tmp_path, install):
    """Returns the variables for the new environment."""
    clone = tmp_path / "clone"  # It has nothing but the package's folder.
    shutil.copytree(PACKAGE, clone / "clients/python")
    run(
        "git init && git add . && git -c user.name=test -c user.email=t@invalid commit -m all",
        cwd=clone,
    )
    run(f"{sys.executable} -m venv venv", cwd=tmp_path)
    env = os.environ | {"PATH": f"{tmp_path}/venv/bin:{os.environ['PATH']}", "PYTHONPATH": ""}
    if ".whl" in install:
        run(f"pip wheel --no-deps {clone}/clients/python", cwd=tmp_path, env=env)
    install = install.replace("PATH", str(clone)).replace("URL", f"file://localhost{clone}")
    run(install, cwd=tmp_path, env=env)
    shutil.rmtree(clone)
    return env


@pytest.mark.parametrize("install", INSTALLS)
def test_the_code_of_the_readme_runs_in_a_new_environment(install, tmp_path):
    env = install_in(tmp_path, install)
    assert len([*tmp_path.glob("venv/lib/*/site-packages/holdfast_client/py.typed")]) == 1

    page = (PACKAGE / "../../docs/testing-applications.md").read_text()
    code, command = re.search(r"(?s)```python\n(.*?)```\s+([^\n]*)", page).groups()
    (tmp_path / command.split()[-1]).write_text(code)
    run(f"pip install pytest=={pytest.__version__}", env=env)
    assert "2 passed" in run(command, cwd=tmp_path, env=env)

    with Cluster() as cluster:
        hf = cluster.client()
        env["HOLDFAST_ENDPOINTS"] = ",".join(cluster.endpoints)
        for code, output in zip(PROGRAMS, OUTPUTS, strict=True):
            code = re.sub(
                r"127\.0\.0\.1:7(\d)80", lambda found: cluster.endpoints[int(found[1])], code
            )
            (tmp_path / "readme.py").write_text(code)
            if output is not None:
                assert run("python readme.py", cwd=tmp_path, env=env) == output
                if "Ada" in output:  # A second run answers its own question.
                    (tmp_path / "readme.py").write_text(code.replace("Ada", "Bob"))
                    assert run("python readme.py", cwd=tmp_path, env=env).endswith("Hello, Bob\n")
                continue
            with subprocess.Popen(["python", "readme.py"], cwd=tmp_path, env=env) as worker:
                try:
                    good, bad = (
                        hf.tasks.create("mailer", payload=each).id for each in ({"to": "a"}, {})
                    )
                    assert (hf.tasks.wait(good).result, hf.tasks.wait(bad).attempt) == ("sent", 1)
                finally:
                    worker.terminate()
            assert worker.returncode == 0


@pytest.mark.parametrize(
    "install",
    [
        'pip install "holdfast-client[pydantic-ai] @ git+URL#subdirectory=clients/python"',
        'pip install "$(echo ./holdfast_client-*.whl)[pydantic-ai]"',
    ],
)
def test_the_page_on_pydantic_ai_runs_with_tls_and_a_token(install, tmp_path):
    env = install_in(tmp_path, install)
    (tmp_path / "page.py").write_text(PYDANTIC_AI)
    with Cluster(secure=True) as cluster:
        (tmp_path / "ca.pem").write_text(cluster.ca)
        env |= {"HOLDFAST_CA": "ca.pem", "HOLDFAST_TOKEN": cluster.token}
        env["HOLDFAST_ENDPOINTS"] = ",".join(cluster.endpoints)
        assert run("python page.py", cwd=tmp_path, env=env) == 'paying\n{"pay":"paid"}\n'


def test_the_route_needs_only_its_extra_and_a_worker_does_not_need_that(tmp_path):
    env = install_in(tmp_path, "pip install ./holdfast_client-*.whl")
    run("python -c 'from holdfast_client.ai import _log, chat_thread_id'", cwd=tmp_path, env=env)
    run('pip install "$(echo ./holdfast_client-*.whl)[ai]"', cwd=tmp_path, env=env)
    run("python -c 'from holdfast_client.ai import chat_response'", cwd=tmp_path, env=env)


def test_mypy_reports_a_misspelled_attribute_of_an_error(tmp_path):
    code = "from holdfast_client import HoldfastError\nHoldfastError('').stauts"
    env = os.environ | {"MYPYPATH": str(PACKAGE / "src")}
    command = [sys.executable, "-m", "mypy", "-c", code]
    result = subprocess.run(command, cwd=tmp_path, env=env, capture_output=True, text=True)
    assert 'has no attribute "stauts"' in result.stdout
