"""As unfinished.mjs, without model calls. Usage: python unfinished.py begin|finish PREFIX"""

import asyncio
import sys
import threading
import time

from holdfast_client import Holdfast

phase, agent_id = sys.argv[1:]
hf = Holdfast()
stuck = threading.Event()


def executed(task, name, value):
    print(task.id, name, flush=True)
    return value


async def branch(task, name, seconds):
    async def slowly(step):
        return executed(task, step.name, await asyncio.sleep(seconds, name))

    first = await task.step(f"{name}/1", slowly)
    return await task.step(f"{name}/2", lambda step: executed(task, step.name, f"{first}!"))


async def barrier(step):
    stuck.set()
    if phase == "begin":
        await asyncio.Event().wait()
    return "yes"


async def handler(task):
    both = await asyncio.gather(branch(task, "slow", 0.1), branch(task, "fast", 0))
    await task.sleep("pause", 1)
    if task.payload == "half":
        middle = await task.step("half", barrier)
    else:
        middle = (await task.wait_for("approval", timeout_ms=3_600_000)).value
    return [*both, middle, await task.step("last", lambda step: executed(task, step.name, 1))]


worker = hf.worker(agent_id, handler, concurrency=2, grace_ms=0)
thread = threading.Thread(target=worker.run, daemon=True)
thread.start()
if phase == "begin":
    for kind in "waiting", "half":
        hf.tasks.create(agent_id, id=f"{agent_id}-{kind}", payload=kind)
    stuck.wait()
    while hf.tasks.get(f"{agent_id}-waiting").suspended_on != "approval":
        time.sleep(0.02)
else:
    hf.tasks.signal(f"{agent_id}-waiting", "approval", "yes")
    for kind in "waiting", "half":
        task = hf.tasks.wait(f"{agent_id}-{kind}")
        assert (task.error, task.result) == (None, ["slow!", "fast!", "yes", 1]), task
worker.close()
thread.join()
