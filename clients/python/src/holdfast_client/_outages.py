"""Recognizes and flags the errors that show that a model's provider is unavailable."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import TypeVar

from ._attempts import parse_retry_after
from ._causes import (
    UNKNOWN_HOST,
    Chain,
    attribute_of,
    chains_of,
    class_names_of,
    connection_failure_of,
    status_of,
)
from ._errors import HoldfastError, InvalidArgument

FLAG = "_holdfast_outage"
LONGEST_RETRY_AFTER_MS = 60_000
# A 429 that matches this pattern is not an outage, because waiting does not help.
PERMANENT = re.compile("insufficient_quota|exceeded your current quota|request too large", re.I)
# The error codes of an outage that providers report inside a stream that began with status 200.
OVERLOAD_CODES = (
    "overloaded_error",
    "rate_limit_error",
    "rate_limit_exceeded",
    "server_error",
    "server_is_overloaded",
)
CODE_FIELDS = ("type", "code")
# An error of these classes counts as an outage even without an HTTP status or a network error.
OUTAGE_CLASSES = {
    "TimeoutError",
    "TimeoutException",  # HTTPX.
    "APITimeoutError",  # The SDKs of OpenAI and Anthropic.
    "ModelTimeoutError",  # LangChain, Pydantic AI and the OpenAI Agents SDK.
    "ModelRateLimitError",  # LangChain and Pydantic AI.
    "IncompleteStreamError",  # LangChain.
    "OpenAIResponsesServerError",
    "ModelRequestTimeout",  # Pydantic AI.
    "ModelServerError",
    "ModelUnavailableError",
}

Error = TypeVar("Error", bound=BaseException)


@dataclass(frozen=True)
class Outage:
    retry_after_ms: float


def flag_outage(error: Error) -> Error:
    """Returns the same error, and flags it if it shows that the provider is unavailable.

    A worker with `outage_ms` delays the task after a flagged error, and then runs the whole handler
    again. So flag only the errors of model calls, and only if a rerun repeats no tool call.
    """
    if not isinstance(error, BaseException):
        raise InvalidArgument("error", "must be an exception")
    chains = [*chains_of(error)]
    is_ours = any(isinstance(link, HoldfastError) for chain in chains for link in chain)
    # Never flag a cancellation (which is not an Exception), or an error caused by Holdfast.
    if isinstance(error, Exception) and not is_ours:
        # Flag an exception group if any member shows an outage. Each member stands for one address
        # or fallback model, and it is enough if one of them recovers.
        chain = next(filter(_shows_outage, chains), None)
        if chain is not None:
            delay_ms = next(filter(None, map(_retry_after_ms_of, chain)), 0)
            vars(error)[FLAG] = Outage(min(max(delay_ms, 0), LONGEST_RETRY_AFTER_MS))
    return error


def outage_of(error: BaseException) -> Outage | None:
    """Returns the error's outage flag. An exception group is flagged if all its members are."""
    outage: Outage | None = vars(error).get(FLAG)
    if outage is None and isinstance(error, BaseExceptionGroup):
        outages = [*filter(None, map(outage_of, error.exceptions))]
        if len(outages) == len(error.exceptions):
            return Outage(max(each.retry_after_ms for each in outages))
    return outage


def _shows_outage(chain: Chain) -> bool:
    if any("ModelQuotaExceededError" in class_names_of(link) for link in chain):
        return False
    for link in chain:
        if (status := status_of(link)) == 429:
            return not _is_permanent(link)
        if status is not None:
            return status == 408 or (status >= 500 and status != 501)
    if codes := [failure[0] for failure in map(connection_failure_of, chain) if failure]:
        return UNKNOWN_HOST not in codes
    return any(_is_overload_or_timeout(link) and not _is_permanent(link) for link in chain)


def _is_overload_or_timeout(error: BaseException) -> bool:
    fields = vars(error)
    body = fields.get("body")
    # OpenAI's SDK unwraps the body's `error` member and Anthropic's does not, so check both.
    sources = [fields, body, body.get("error") if isinstance(body, Mapping) else None]
    codes = [
        each.get(name) for each in sources if isinstance(each, Mapping) for name in CODE_FIELDS
    ]
    has_code = any(isinstance(code, str) and code in OVERLOAD_CODES for code in codes)
    return has_code or not OUTAGE_CLASSES.isdisjoint(class_names_of(error))


def _is_permanent(error: BaseException) -> bool:
    # Read the body from `_content` (HTTPX, Requests): `text` could consume a stream, or raise.
    content = attribute_of(attribute_of(error, "response"), "_content")
    return PERMANENT.search(f"{error} {vars(error).get('body')} {content}") is not None


def _retry_after_ms_of(error: BaseException) -> float | None:
    for source in error, attribute_of(error, "response"):
        headers = attribute_of(source, "headers")
        if not hasattr(headers, "items"):
            continue
        texts = {str(name).lower(): str(text).strip() for name, text in headers.items()}
        for name, unit_ms in ("retry-after-ms", 1), ("retry-after", 1000):
            if re.fullmatch(r"[0-9]+(\.[0-9]+)?", texts.get(name, "")):
                return unit_ms * float(texts[name])
        if (until_date_ms := parse_retry_after(texts.get("retry-after", ""))) is not None:
            return until_date_ms
    # Pydantic AI sets `retry_after`, even for Google, which sends the delay in the body.
    seconds = vars(error).get("retry_after")
    return 1000 * seconds if isinstance(seconds, int | float) else None
