"""As unfinished.mjs, without model calls.

usage: python unfinished.py begin|finish PREFIX RELEASE
"""

import asyncio
import sys
import threading
import time

from holdfast_client import Fail, Holdfast

phase, agent_id, release = sys.argv[1:]
has_children = int(release) >= 5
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


async def group(task, name, *payloads):
    tasks = [{"agent_id": agent_id, "type": "child", "payload": payload} for payload in payloads]
    outcomes = await task.children(name, tasks, timeout_ms=3_600_000)
    await task.step(f"after-{name}", lambda step: executed(task, name, None))
    return [outcome.result or outcome.error.message for outcome in outcomes]


async def child(task):
    value = await task.step("work", lambda step: executed(task, step.name, task.payload))
    if value == "fails":
        raise Fail("refused", retry=False)
    if value != "waits":
        return value
    answer = await task.wait_for("approval", timeout_ms=3_600_000)
    return await task.step("after", lambda step: executed(task, step.name, answer.value))


def unfinished_children():
    return [row for row in hf.tasks.list(parent=f"{agent_id}-parent") if not row.ended_at]


async def handler(task):
    if task.type == "child":
        return await child(task)
    if task.payload == "parent":
        first = await group(task, "first", "a", "b")
        return first + await group(task, "second", "c", "fails", "waits")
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
    if has_children:
        hf.tasks.create(agent_id, id=f"{agent_id}-parent", payload="parent")
        while [row.suspended_on for row in unfinished_children()] != ["approval"]:
            time.sleep(0.02)
else:
    if has_children:
        hf.tasks.signal(unfinished_children()[0].id, "approval", "yes")
        task = hf.tasks.wait(f"{agent_id}-parent")
        assert (task.error, task.result) == (None, ["a", "b", "c", "refused", "yes"]), task
    hf.tasks.signal(f"{agent_id}-waiting", "approval", "yes")
    for kind in "waiting", "half":
        task = hf.tasks.wait(f"{agent_id}-{kind}")
        assert (task.error, task.result) == (None, ["slow!", "fast!", "yes", 1]), task
worker.close()
thread.join()
