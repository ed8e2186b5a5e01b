"""A process that runs many copies of one Python program of the manual. See host.js.

The file main.py has a page's code. The statements that only demonstrate its use are left out, and
the names that given.py defines replace those of the page. last.py runs before the worker starts.
If the program has an `app` and no worker, the answer has its `url`.
"""

import ast
import asyncio
import json
import os
import signal
import socket
import sys
from concurrent.futures import ThreadPoolExecutor

from holdfast_client import Worker
from holdfast_client._client import _Base

workers, servers, running = [], [], []


def start_worker(worker):
    workers.append(worker)
    running.append(asyncio.create_task(worker.serve()))


def start_server(app):
    import uvicorn

    listener = socket.create_server(("127.0.0.1", 0))
    servers.append(uvicorn.Server(uvicorn.Config(app, log_level="critical", lifespan="off")))
    running.append(asyncio.create_task(servers[-1].serve([listener])))
    return f"http://127.0.0.1:{listener.getsockname()[1]}"


def is_demonstration(statement):
    if isinstance(statement, ast.Assign):
        return "invoke(" in ast.unparse(statement)
    return isinstance(statement, ast.Expr | ast.For)


def run_program(files):
    given = {}
    exec(files["given.py"], given)
    names = {"__name__": "page", **given}

    def run(statements):
        for statement in statements:
            exec(compile(ast.Module([statement], []), "page", "exec"), names)
            names.update(given)

    page = ast.parse(files["main.py"]).body
    run(each for each in page if not is_demonstration(each))
    n_workers = len(workers)
    exec(files["last.py"], names)
    run(each for each in page if isinstance(each, ast.Expr) and ".worker(" in ast.unparse(each))
    return {"url": start_server(names["app"])} if len(workers) == n_workers else {}


async def close_all():
    while workers:
        workers.pop().close()
    while servers:
        servers.pop().should_exit = True
    await asyncio.gather(*running)
    running.clear()


async def end():
    await close_all()
    os._exit(0)  # As the supervisor would end it: a handler's thread may still be waiting.


async def main():
    loop = asyncio.get_running_loop()
    loop.set_default_executor(ThreadPoolExecutor(256))  # Held requests must not block other cells.
    loop.add_signal_handler(signal.SIGTERM, lambda: asyncio.ensure_future(end()))
    answers, sys.stdout = sys.stdout, sys.stderr
    while line := await asyncio.to_thread(sys.stdin.readline):
        command = json.loads(line)
        os.environ.update(command.get("env", {}))
        answer = run_program(command["files"]) if command else await close_all()
        print(json.dumps(answer or {}), file=answers, flush=True)


# A request is held until all other copies have reached their points. On a busy machine, that can
# exceed the default deadline, and a failed write would repeat its tool.
_Base.__init__.__kwdefaults__["deadline_ms"] = 120_000
Worker.run = start_worker
asyncio.run(main())
