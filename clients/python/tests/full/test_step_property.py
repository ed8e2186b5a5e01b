"""Random handlers with parallel branches, loops, failures and waits, crashed at every point."""

import asyncio
import hashlib
import itertools
import os
import random
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, field

import pytest

from cluster import PATIENCE_S, rounds
from holdfast_client import Fail, Fenced, RunEnded, StepFailed, new_id
from holdfast_client._background.history import History
from holdfast_client._background.order import Order, Turn
from steps_lib import Awaitable, drive, ended, working

MAX_ATTEMPTS = 3
EXECUTIONS = {"ok": 1, "flaky": 2, "broken": MAX_ATTEMPTS, "refused": 1}
AT_ONCE = 8
FIRST_SEED = int(os.environ.get("HOLDFAST_TEST_SEED") or random.randrange(10**9))


def program_of(seed):
    """A part is a step's behavior, "wait", a list in sequence, or a tuple of parallel parts."""
    draw = random.Random(seed)

    def part(depth):
        kind = 2 if depth > 2 else draw.randrange(3 + depth)
        if kind == 0:
            return tuple(part(depth + 1) for _ in range(draw.randint(2, 3)))
        if kind == 1:
            return [part(depth + 1)] * 2
        return draw.choice(["ok", "ok", "ok", "flaky", "broken", "refused"])

    return [part(3), ([part(2), part(3)], [part(3), part(3)]), "wait", part(2)]


@dataclass
class Trial:
    program: object
    crash_at: int = 0
    delays_s: dict = field(default_factory=dict)
    points: itertools.count = field(default_factory=lambda: itertools.count(1))
    executions: Counter = field(default_factory=Counter)
    done: set = field(default_factory=set)
    faults: set = field(default_factory=set)


class Execution:
    """One run of a program with asyncio, whose branches share a log and a counter."""

    max_attempts = None

    def __init__(self, hf, task, trial):
        self.hf, self.task, self.trial = hf, task, trial
        self.has_crashed = False

    async def pause(self, seconds):
        await asyncio.sleep(seconds)

    async def block(self, function):
        """The function runs even if a task group cancels this branch before a thread is free."""
        await asyncio.shield(asyncio.get_running_loop().run_in_executor(None, function))

    async def branch(self, parts, path, log):
        calls = [self.run(part, f"{path}.{i}", log) for i, part in enumerate(parts)]
        if len(parts) == 2:
            await asyncio.gather(*calls)
        else:
            async with asyncio.TaskGroup() as group:
                for call in calls:
                    group.create_task(call)

    def name_of(self, path, log):
        log.append("call")
        return f"step/{log.count('call')}"

    def release(self):
        with suppress(Fenced):
            self.hf.request(
                "POST", f"tasks/{self.task.id}/release", body={"epoch": self.task.epoch}
            )

    async def point(self):
        """To the cluster, a release by somebody else is a crash. Requests in flight may count."""
        if next(self.trial.points) == self.trial.crash_at:
            self.has_crashed = True
            await self.block(self.release)
        if self.has_crashed:
            while not self.task.stopping.is_set():
                await self.pause(0.005)
            raise RunEnded

    async def work(self, step, behavior, path, seen):
        trial = self.trial
        await self.point()
        await self.pause(trial.delays_s.get(path, random.random() / 150))
        trial.executions[path] += 1
        if trial.executions[path] > EXECUTIONS[behavior] + min(trial.crash_at, 1):
            trial.faults.add("too many executions")
        await self.point()
        if behavior == "refused" or trial.faults:
            raise Fail(seen, retry=False)
        if behavior == "broken" or (behavior == "flaky" and trial.executions[path] == 1):
            raise OSError(seen)
        step.effects.items.add(f"{self.task.id}/{path}", 1)
        return seen

    async def run(self, part, path, log):
        if isinstance(part, tuple):
            await self.branch(part, path, log)
        elif isinstance(part, list):
            for i, each in enumerate(part):
                await self.run(each, f"{path}:{i}", log)
        elif part == "wait":
            await self.point()
            await self.task.sleep(path, 1)
        else:
            await self.step(part, path, log)

    async def step(self, behavior, path, log):
        """Outcomes carry the state at their call. If all match, one calm run could give them."""
        seen = f"{path} {hashlib.sha256(repr(log).encode()).hexdigest()[:8]}"
        try:
            name = self.name_of(path, log)
            outcome = await self.task.step(
                name,
                lambda step: self.work(step, behavior, path, seen),
                max_attempts=self.max_attempts,
            )
        except StepFailed as error:
            outcome = f"failed {error.message}"
        await self.point()
        fails = behavior in ("broken", "refused")
        if outcome != (f"failed {seen}" if fails else seen):
            self.trial.faults.add("an outcome of another history")
        if not fails:
            self.trial.done.add(path)
        log.append(outcome)


class ThreadExecution(Execution):
    """Threads keep their state per branch, and name their steps after their place."""

    max_attempts = MAX_ATTEMPTS  # Whether two steps overlap depends on timing.

    async def pause(self, seconds):
        time.sleep(seconds)

    async def block(self, function):
        function()

    async def branch(self, parts, path, log):
        logs = [[] for _ in parts]
        with ThreadPoolExecutor(len(parts)) as pool:
            calls = [self.run(part, f"{path}.{i}", logs[i]) for i, part in enumerate(parts)]
            futures = [pool.submit(drive, call) for call in calls]
        for future in futures:
            future.result()
        log += itertools.chain(*logs)

    def name_of(self, path, log):
        return f"step/{path}"


@pytest.fixture
def attempt(hf, kind):
    trials = {}

    async def execute(execution_of, task):
        log, trial = [], trials[task.id]
        if not trial.faults:
            await execution_of(hf, task, trial).run(trial.program, "", log)
        return len(log)

    async def with_asyncio(task):
        return await execute(Execution, task)

    def with_threads(task):
        return drive(execute(ThreadExecution, Awaitable(task)))

    def run(trial):
        trials[id := new_id()] = trial
        hf.tasks.create("a", id=id, max_attempts=MAX_ATTEMPTS, backoff_ms=1)
        task = ended(hf, id)
        if task.status != "succeeded":
            trial.faults.add(f"{task.status}: {task.error}")
        effects = [item.value for item in hf.items.list(prefix=f"{id}/", values=True)]
        if effects != [1] * len(trial.done):
            trial.faults.add("a wrong effect")
        return task.result, trial.faults

    with working(hf, with_asyncio if kind == "asyncio" else with_threads, concurrency=2 * AT_ONCE):
        yield run


@pytest.mark.parametrize("kind", ["asyncio", "threads"])
@pytest.mark.parametrize("seed", range(FIRST_SEED, FIRST_SEED + rounds(1, 8)))
def test_a_crash_at_any_point_changes_nothing(attempt, seed):
    calm = Trial(program_of(seed))
    expected = attempt(calm)
    assert expected[1] == set(), f"HOLDFAST_TEST_SEED={seed}: {calm.program}"
    trials = [Trial(calm.program, point) for point in range(1, next(calm.points))]
    with ThreadPoolExecutor(AT_ONCE) as pool:
        for trial, result in zip(trials, pool.map(attempt, trials), strict=True):
            assert result == expected, f"HOLDFAST_TEST_SEED={seed}: {trial}"


@pytest.mark.parametrize("kind", ["asyncio"])
def test_it_fails_without_the_queue(attempt, monkeypatch):
    def grant_at_once(order, seq):
        turn = Turn(seq)
        turn.granted.set_result(None)
        return turn

    monkeypatch.setattr(Order, "add", grant_at_once)
    # A slow first branch makes the runs differ, unless a busy machine delays the other even more.
    program, delay_s = [(["ok"] * 2, ["ok"] * 2), "wait"], 0.05
    while "an outcome of another history" not in attempt(Trial(program, 0, {":0.0:0": delay_s}))[1]:
        delay_s *= 2
        assert delay_s < PATIENCE_S


@pytest.mark.parametrize("kind", ["asyncio", "threads"])
def test_it_fails_without_the_failure_records(attempt, monkeypatch):
    monkeypatch.setattr(History, "_add_failure", lambda *_: None)
    trial = Trial([("broken", "ok")])
    assert "too many executions" in attempt(trial)[1]
