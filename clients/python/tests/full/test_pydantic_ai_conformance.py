"""Pydantic AI's suite for durable engines. A recovery is a new task with the old one's records."""

import asyncio
from contextlib import suppress

import pytest
from pydantic_ai.durable_exec.conformance import DurableEngineSuite, EngineRun

from holdfast_client import Release, StepFailed, new_id
from holdfast_client.pydantic_ai import HoldfastDurability, durable
from steps_lib import throw


def copy(record):
    error = record.error
    return throw(StepFailed(record.name, error.type, error.message)) if error else record.value


class Engine:
    name = "Holdfast"
    durability = HoldfastDurability

    def __init__(self, hf):
        self.hf, self.runs = hf, {}

    async def records(self, id):
        records = [each async for each in self.hf.tasks.steps(id, values=True)]
        return sorted(records, key=lambda each: each.seq)

    async def run(self, agent, prompt, stored=()):
        id, outcomes, stored = new_id(), [], list(stored)

        async def handle(task):
            if stored:
                for record in stored:
                    with suppress(StepFailed):
                        await task.step(record.name, lambda _, record=record: copy(record))
                stored.clear()
                raise Release
            with durable(task):
                try:
                    outcomes.append((await agent.run(prompt)).output)
                except Exception as error:
                    outcomes.append(error)

        worker = self.hf.worker(id, handle)
        serving = asyncio.create_task(worker.serve())
        await self.hf.tasks.create(id, id=id, max_attempts=1)
        task = await self.hf.tasks.wait(id)
        worker.close()
        await serving
        self.runs[id] = agent, prompt
        records = await self.records(id)
        return EngineRun(
            id=id,
            output=outcomes[0] if outcomes else RuntimeError(task.error),
            units=[each.name for each in records if not each.error],
            failed=[each.name for each in records if each.error],
        )

    async def recover(self, run, *, after=None):
        return await self.run(*self.runs[run.id], (await self.records(run.id))[:after])


class TestHoldfast(DurableEngineSuite):
    @pytest.fixture
    def engine(self, hf, monkeypatch):
        monkeypatch.setenv("PYDANTIC_AI_REQUIRE_CONFORMANCE_EXTRAS", "1")
        return Engine(hf.as_async())
