"""Carries Pydantic AI's errors through a step's record, which has only a type and a message."""

import re

from pydantic_ai import AgentRunError, ModelAPIError, ModelHTTPError, UserError, exceptions
from pydantic_ai.durable_exec import is_non_retryable, model_error_retry_after

from .._background.endings import Fail, StepFailed
from .._background.retries import LONGEST_BACKOFF_MS
from .._causes import explained


class NotJson(Fail):
    """A value cannot be stored. Its type keeps the serializer's text from end users."""


def as_failure(error: Exception) -> Fail:
    """Wraps `error` in a Fail that has its retry policy and its Pydantic AI class name."""
    names = [each.__name__ for each in type(error).__mro__]
    name = next((each for each in names if hasattr(exceptions, each)), names[0])
    delay_s = model_error_retry_after(error, maximum=LONGEST_BACKOFF_MS / 1000)
    kind: type[Fail] = type(name, (Fail,), {})
    delay_ms = delay_s and max(delay_s, 0) * 1000
    failure = kind(explained(error), retry=not is_non_retryable(error), delay_ms=delay_ms)
    failure.__cause__ = error
    return failure


def restored(failure: StepFailed) -> StepFailed:
    """Makes the failure also an instance of its Pydantic AI class, so model fallbacks catch it."""
    known = getattr(exceptions, failure.type, None)
    # The group's members are not stored, so create one that has the group's message.
    if known is exceptions.FallbackExceptionGroup:
        members = [ModelAPIError("", failure.message)]
        group: StepFailed = known.__new__(
            type(failure.type, (StepFailed, known), {}), failure.message, members
        )
        vars(group).update(vars(failure))
        return group
    if not (isinstance(known, type) and issubclass(known, AgentRunError | UserError)):
        return failure
    status = re.match(r"status_code: (\d+)", failure.message)
    model = ModelHTTPError(int(status[1]), "") if status else ModelAPIError("", "")
    extra = (ModelHTTPError,) if status and known is not ModelHTTPError else ()
    kind: type[StepFailed] = type(failure.type, (StepFailed, *extra, known), {})
    error = kind.__new__(kind, *failure.args)
    vars(error).update(vars(model) | vars(failure))
    return error
