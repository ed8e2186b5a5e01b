"""An empty shared repository of each kind. Each function returns the URL."""

import contextlib
import os
import shutil
import subprocess
from pathlib import Path

from harness import Skipped, eventually, require
from large import programs
from large.postgres_server import PostgresServer
from launcher import take_port

CEPH = Path(__file__).parents[2] / "lib/servers/ceph-rgw"


async def directory(run):
    return f"file://{run.directory}/archive?shared"


async def postgres(run):
    if shutil.which("psql") is None:
        raise Skipped('PostgreSQL is missing: "tools/dev setup --tests" installs it')
    server = PostgresServer(run.directory / "postgres/data", take_port())
    server.create()
    stack = contextlib.ExitStack()
    stack.enter_context(server.running())
    run.cleanups.append(stack.close)
    return server.url


async def s3(run):
    """The gateway holds 2 GiB, in memory. Its key goes into the environment."""
    if shutil.which("radosgw") is None:
        raise Skipped('Ceph is missing: "tools/dev setup --full=interop" installs it')
    home, port = run.directory / "ceph", take_port()
    home.mkdir()
    with (run.directory / "ceph.log").open("w") as log:
        command = programs.command_line([CEPH, home, take_port(), port])
        ceph = subprocess.Popen(command, stdout=log, stderr=log)
    run.cleanups += [ceph.wait, ceph.kill]

    async def is_ready():
        require(ceph.poll() is None, "Ceph did not start: see ceph.log")
        return (home / "ready").exists()

    await eventually(is_ready, "Ceph is ready")
    key, secret = (home / "ready").read_text().split()
    os.environ.update(AWS_ACCESS_KEY_ID=key, AWS_SECRET_ACCESS_KEY=secret)
    os.environ.pop("AWS_SESSION_TOKEN", None)
    endpoint = f"http://127.0.0.1:{port}"
    signing = ["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", f"{key}:{secret}"]
    header = "x-amz-content-sha256: UNSIGNED-PAYLOAD"
    programs.run(["curl", "-sSf", "-X", "PUT", *signing, "-H", header, f"{endpoint}/backup"])
    return f"s3://backup/large?endpoint={endpoint}&region=us-east-1"


KINDS = {"directory": directory, "postgres": postgres, "s3": s3}
