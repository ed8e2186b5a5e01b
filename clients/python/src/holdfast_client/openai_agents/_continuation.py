"""Makes a run that continues after stored rounds behave like the run that was interrupted.

The SDK takes the rounds for the input of a new turn. So it would pass them to the session's
callback, apply the history's limit to the turn's earlier items, and force the first tool again.
"""

import inspect
from collections.abc import Sequence
from typing import Any

from agents import Agent, Handoff, ModelSettings, RunConfig, Session, SessionSettings

from ._rounds import last_index


def split_at_question(items: list[Any]) -> tuple[list[Any], list[Any]]:
    """Returns the items before the last user message, and the rest."""
    index = max(0, last_index(items, lambda item: item.get("role") == "user"))
    return items[:index], items[index:]


class Continuation:
    """Changes `config`, which must be the run's own copy.

    `turn` is what the session already has of this turn. It is empty unless a RunState was resumed.
    """

    def __init__(
        self, config: RunConfig, session: Session, turn: Sequence[Any], stored: Sequence[Any]
    ) -> None:
        self._config, self._turn, self._stored = config, turn, stored
        self._callback, self._settings = config.session_input_callback, config.model_settings
        self._has_responded = False
        if self._callback is not None:
            config.session_input_callback = self._combine
        settings = (session.session_settings or SessionSettings()).resolve(config.session_settings)
        if turn and settings.limit is not None:
            config.session_settings = SessionSettings(limit=max(0, settings.limit) + len(turn))

    def on_agent_start(self, agent: Agent[Any]) -> None:
        """Lifts a forced tool choice for the first model call, as the SDK does after a tool."""
        if self._has_responded or not agent.reset_tool_choice or self._began_with_handoff(agent):
            return
        if agent.model_settings.resolve(self._settings).tool_choice is not None:
            free = ModelSettings(tool_choice="auto")
            self._config.model_settings = (self._settings or ModelSettings()).resolve(free)

    def on_response(self) -> None:
        """Restores the settings, which other agents of the run share."""
        self._has_responded = True
        self._config.model_settings = self._settings

    def _began_with_handoff(self, agent: Agent[Any]) -> bool:
        """An agent that was forced to hand off must be forced to do so again."""
        names = [
            each.tool_name if isinstance(each, Handoff) else Handoff.default_tool_name(each)
            for each in agent.handoffs
        ]
        calls = (i for i in (*self._turn, *self._stored) if i.get("type") == "function_call")
        return next((call["name"] in names for call in calls), False)

    async def _combine(self, history: list[Any], added: list[Any]) -> list[Any]:
        if not self._turn:
            start = len(added) - len(self._stored)
            return [*await self._call_back(history, added[:start]), *added[start:]]
        # The turn already has whatever the callback had put after the question.
        older, turn = split_at_question(history)
        kept, _ = split_at_question(await self._call_back(older, turn[:1]))
        return [*kept, *turn, *added]

    async def _call_back(self, history: list[Any], added: list[Any]) -> list[Any]:
        assert self._callback is not None
        combined = self._callback(history, added)
        return await combined if inspect.isawaitable(combined) else combined
