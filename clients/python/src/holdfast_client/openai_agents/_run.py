"""Runs an agent in a task's handler, so that a retry repeats no finished round of tools."""

import asyncio
import inspect
import math
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Any

from agents import ModelResponse, RunConfig, RunHooks, Session
from agents.run import CallModelData, ModelInputData

from .. import AsyncTask, Release, Task, flag_outage
from .._background.steps import STOPPED_TOOLS_S
from ._continuation import Continuation, split_at_question
from ._cut_streams import checks_streams
from ._deferred import Deferred
from ._rounds import Rounds


class AgentRun(RunHooks[Any]):
    """One call of `Runner.run`. It forwards all hooks and the input filter to the application's."""

    def __init__(
        self,
        task: Task | AsyncTask,
        rounds: Rounds,
        config: RunConfig,
        hooks: RunHooks[Any],
        model_timeout_ms: float,
    ) -> None:
        self._task, self._rounds, self._config, self._hooks = task, rounds, config, hooks
        self._model_timeout_ms = model_timeout_ms
        self._limit = asyncio.timeout(None)
        self._agents: set[int] = set()
        self._input: list[Any] = []  # The model's next input, before the application's filter.
        self._has_open_round = False  # Tools may have begun whose results are not stored.
        self._continuation: Continuation | None = None
        for name in dir(hooks):
            if name.startswith("on_") and name not in vars(AgentRun):
                setattr(self, name, getattr(hooks, name))

    async def execute[T](
        self, given: Any, session: Session, history: Deferred, run: Callable[..., Awaitable[T]]
    ) -> T:
        """`given` is a list of items, or a RunState."""
        stored = await self._rounds.load()
        before: list[Any] = []
        turn: list[Any] = []
        if isinstance(given, list):
            given = given + stored
        elif stored:
            # The session has the question. Resuming the state would repeat its approved tools.
            given = stored
            _, turn = split_at_question(await history.read(math.inf))
        else:
            self._rounds.resume_after(before := await history.read(1))
            self._has_open_round = True
        config = replace(self._config, call_model_input_filter=self._filter)
        if stored:
            self._continuation = Continuation(config, session, turn, stored)
        added_before = len(history.added())

        async def run_and_store() -> T:
            checks_streams.set(True)  # This task has its own copy of the context.
            try:
                async with self._limit:
                    return await run(input=given, session=session, run_config=config, hooks=self)
            except Exception as error:
                # Each try would repeat an open round, a handoff, or rounds that were not stored.
                if len(self._agents) == 1 and self._rounds.is_intact and not self._has_open_round:
                    flag_outage(error)
                raise
            finally:
                if not self._task._run.is_abandoned:
                    await self._rounds.store_end([*before, *history.added(added_before)])
                    await history.fit()
                    self._rounds.delete_at_end()

        return await self._finishing_its_round(asyncio.create_task(run_and_store()))

    async def _filter(self, call: CallModelData[Any]) -> ModelInputData:
        """Only notes the input, because agents that run as tools inherit it, unlike the hooks."""
        self._input = [*call.model_data.input]
        own = self._config.call_model_input_filter
        filtered = call.model_data if own is None else own(call)
        return await filtered if inspect.isawaitable(filtered) else filtered

    async def on_agent_start(self, context: Any, agent: Any) -> None:
        await self._hooks.on_agent_start(context, agent)
        if self._continuation is not None:
            self._continuation.on_agent_start(agent)

    async def on_llm_start(self, context: Any, agent: Any, *args: Any, **kwargs: Any) -> None:
        self._agents.add(id(agent))
        await self._rounds.store_input(self._input)
        self._has_open_round = False
        self._stop_if_asked()
        await self._hooks.on_llm_start(context, agent, *args, **kwargs)
        self._limit.reschedule(asyncio.get_running_loop().time() + self._model_timeout_ms / 1000)

    async def on_llm_end(self, context: Any, agent: Any, response: ModelResponse) -> None:
        self._limit.reschedule(None)
        if self._continuation is not None:
            self._continuation.on_response()
        await self._hooks.on_llm_end(context, agent, response)
        if any(item.type not in ("message", "reasoning") for item in response.output):
            if response.output[-1].type != "message":  # Keep an answer that follows hosted tools.
                self._stop_if_asked()
            self._has_open_round = True

    def _stop_if_asked(self) -> None:
        run = self._task._run
        if run.is_interrupted or run.is_leaving():
            run.must_release = True
            raise Release

    async def _finishing_its_round[T](self, running: asyncio.Task[T]) -> T:
        """Awaits the run. If the task is cancelled, its running tools may finish and be stored."""
        try:
            return await asyncio.shield(running)
        except asyncio.CancelledError:
            try:
                if self._has_open_round and self._task.stop_reason == "cancelled":
                    await asyncio.wait([running], timeout=STOPPED_TOOLS_S)
            finally:
                running.cancel()
                # The cancellation takes the place of the run's own outcome.
                await asyncio.gather(running, return_exceptions=True)
            raise
