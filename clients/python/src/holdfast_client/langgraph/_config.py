"""Reads the checkpointer's settings from the config of a run."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any
from uuid import UUID

from langchain_core.runnables import RunnableConfig

from .. import InvalidArgument, safe_id
from .. import _checks as check
from ._attempts import Attempt
from ._layout import ThreadKeys

# The key under which `prepare` puts the Attempt into `configurable`. The two leading underscores
# keep it out of LangGraph's traces and metadata.
ATTEMPT = "__holdfast_attempt"


@dataclass(frozen=True)
class Place:
    keys: ThreadKeys
    ns: str
    checkpoint_id: str  # Empty if the config names no checkpoint.

    def config(self) -> RunnableConfig:
        return {
            "configurable": {
                "thread_id": self.keys.thread_id,
                "checkpoint_ns": self.ns,
                "checkpoint_id": self.checkpoint_id,
            }
        }


def text_of(value: object, name: str) -> str:
    """Converts an id to a string. Ids often come from a database as numbers or UUIDs."""
    if isinstance(value, str):
        return value
    if isinstance(value, int | UUID) and not isinstance(value, bool):
        return str(value)
    raise InvalidArgument(name, "must be a string, an integer or a UUID")


def configurable_of(config: RunnableConfig | None) -> Mapping[str, Any]:
    if config is not None and not isinstance(config, (dict, Mapping)):
        raise InvalidArgument("config", "must be a dict")
    return (config or {}).get("configurable") or {}


def member_of(config: RunnableConfig | None, name: str) -> str | None:
    value = configurable_of(config).get(name)
    return None if value is None else text_of(value, f"config.configurable.{name}")


def thread_id_of(config: RunnableConfig) -> str:
    thread_id = member_of(config, "thread_id")
    if thread_id is None:
        problem = "is missing: a graph with a checkpointer needs it"
        raise InvalidArgument("config.configurable.thread_id", problem)
    return thread_id


def place_of(config: RunnableConfig) -> Place:
    thread_id = thread_id_of(config)
    ns, checkpoint_id = member_of(config, "checkpoint_ns"), member_of(config, "checkpoint_id")
    return Place(ThreadKeys(thread_id), ns or "", checkpoint_id or "")


def user_of(config: RunnableConfig | None, of_task: str | None = None) -> str | None:
    """Returns the graph run's user id, or None. `of_task` is for a config that is not yet prepared.

    An invalid `user_id` raises no error, because applications may put anything into that key.
    """
    given, attempt = configurable_of(config).get("user_id"), attempt_of(config)
    if of_task is None and attempt is not None:
        of_task = attempt.user_id
    if given is None:
        return of_task
    try:
        user_id = text_of(given, "user_id")
        check.label(user_id, "user_id")
    except InvalidArgument:
        if of_task is not None:
            return of_task
        return safe_id(given) if isinstance(given, str) and given else None
    return user_id


def attempt_of(config: RunnableConfig | None) -> Attempt | None:
    attempt: Attempt | None = configurable_of(config).get(ATTEMPT)
    return attempt
