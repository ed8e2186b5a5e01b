"""A worker for test_steps.py to kill. Items count the executions of each kind of step."""

import asyncio
import os
import signal
import sys

from holdfast_client import Fail, Holdfast, StepFailed
from steps_lib import DAY_MS, as_kind, say, throw

hf = Holdfast()


def count(name, kill_at=()):
    number = hf.items.add(name, 1)
    if number in kill_at:
        os.kill(os.getpid(), signal.SIGKILL)
    return number


async def events(task):
    def work(step):
        say(step.effects, int(step.name))
        count("bodies", kill_at=[70, 140, 210])

    for i in range(300):
        await task.step(str(i), work)


async def fallback(task):
    try:
        return await task.step("pay", lambda _: 1 / (count("pay") > 3))
    except StepFailed as error:
        await task.step("escalate", lambda _: count("escalate", kill_at=[1]))
        return error.type


async def counted(task):
    try:
        await task.step("pay", lambda _: count("pay", kill_at=[3]) / 0, max_attempts=5)
    except StepFailed as error:
        return error.type


async def rounds(task):
    """The client of the previous release runs this too."""

    async def branch(number, name, seconds):
        await task.step(f"{number}/{name}/slow", lambda s: asyncio.sleep(seconds, count(s.name)))
        return await task.step(f"{number}/{name}", lambda step: count(step.name) and name)

    values = []
    for number in range(3):
        try:
            refusal = Fail("declined", retry=False)
            await task.step(f"{number}/pay", lambda s, e=refusal: count(s.name) and throw(e))
        except StepFailed as error:
            values.append(error.message)
        values += await asyncio.gather(branch(number, "tea", 0.03), branch(number, "rice", 0))
        await task.wait_for(f"go/{number}", timeout_ms=DAY_MS)
    return values


async def parent(task):
    count("runs")
    tasks = [{"agent_id": "long", "payload": i, "retention_ms": 0} for i in range(3000)]
    outcomes = await task.children("parts", tasks, timeout_ms=DAY_MS)
    return sum(each.result == str(i).ljust(10_000) for i, each in enumerate(outcomes))


async def loop(task):
    for turn in range(1, 26):
        await task.step(f"model/{turn}", lambda _: count("model", kill_at=[20]))
        if turn < 25:
            await task.step(f"tool/{turn}", lambda _: count("tool"))


async def approval(task):
    await task.wait_for("ok", timeout_ms=DAY_MS)
    await task.step("tool", lambda _: count("tool"))
    await task.step("model", lambda _: 1 / (count("model") > 1))


hf.worker("a", as_kind(sys.argv[1], globals()[sys.argv[2]]), ttl_ms=3000).run()
