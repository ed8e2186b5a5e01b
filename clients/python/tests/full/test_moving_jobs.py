"""The steps for Celery's jobs in docs/moving.md, with real workers and a real Redis."""

import json
import re
import subprocess
import sys
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from celery import Celery
from redis import Redis

from cluster import PATIENCE_S, take_port, until
from holdfast_client import safe_id

PAGE = Path(__file__).parents[4] / "docs/moving.md"
[CHECK] = re.findall(r"```bash\n(.*?)```", PAGE.read_text(), re.S)
CELERY = [sys.executable, "-m", "celery", "-A", "jobs"]
JOBS = """
import os
from celery import Celery
from redis import Redis

app = Celery(broker=os.environ["REDIS_URL"])

@app.task(name="record")
def record(text):
    Redis.from_url(os.environ["REDIS_URL"]).rpush("ran", text)
"""


@contextmanager
def running(*command):
    with subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *command]) as process:
        try:
            yield process
        finally:
            process.kill()


def worker():
    return running(*CELERY, "worker", "--pool=solo", "--without-mingle", "--without-gossip")


def stop(process):
    process.terminate()
    assert process.wait(PATIENCE_S) == 0


def scheduled():
    """The jobs that the workers hold for later, once a worker replies."""

    def ask():
        command = [*CELERY, "inspect", "scheduled", "--json"]
        reply = subprocess.run(command, stdout=subprocess.PIPE, check=False)
        return reply.returncode == 0 and json.loads(reply.stdout)

    return [job for jobs in until(ask).values() for job in jobs]


def is_empty():
    return int(subprocess.check_output(["bash", "-c", CHECK])) == 0


@pytest.fixture
def url(tmp_path, monkeypatch):
    port = str(take_port())
    url = f"redis://127.0.0.1:{port}"
    (tmp_path / "jobs.py").write_text(JOBS)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("REDIS_URL", url)
    with running("redis-server", "--bind", "127.0.0.1", "--port", port, "--save", ""):
        until(lambda: subprocess.call(["redis-cli", "-u", url, "ping"]) == 0)
        yield url


@pytest.fixture
def redis(url):
    with Redis.from_url(url, decode_responses=True) as redis:
        yield redis


@pytest.fixture
def app(url):
    with Celery(broker=url, set_as_current=False) as app:
        yield app


def test_the_check_finds_a_job_of_each_priority(app, redis):
    for priority in range(10):
        assert is_empty()
        app.send_task("record", ["job"], priority=priority)
        assert not is_empty()
        app.control.purge()

    for priority in range(10):
        app.send_task("record", [priority], priority=priority)
    while not is_empty():  # Steps 4 and 5.
        with worker() as process:
            until(is_empty)
            stop(process)
    assert sorted(redis.lrange("ran", 0, -1)) == list("0123456789")


def test_the_check_finds_a_job_of_a_killed_worker(app, redis):
    app.send_task("record", ["later"], countdown=1800)
    with worker():
        until(lambda: redis.exists("unacked"))
    with worker():
        assert scheduled() == []
        assert not is_empty()


def test_later_jobs_become_one_task_each_with_their_times(app, redis, hf):
    now = datetime.now(UTC).replace(microsecond=0)
    times = {text: now + timedelta(days=days) for text, days in [("Grüße", 1), ("x" * 5000, 30)]}
    for text, eta in times.items():
        app.send_task("record", [text], eta=eta)
    with worker() as process:
        until(lambda: len(scheduled()) == len(times))
        saved = scheduled()
        stop(process)
    assert redis.llen("celery") + redis.hlen("unacked") == len(saved)

    for job in saved[:1] + saved:  # As if the first run were interrupted after one job.
        request = job["request"]
        hf.tasks.create(
            "celery",
            id=safe_id(f"celery:{request['id']}"),
            type=request["name"],
            payload=request["args"],
            run_at=job["eta"],
        )
    tasks = list(hf.tasks.list(values=True))
    assert sorted((task.payload[0], task.run_at) for task in tasks) == sorted(times.items())
