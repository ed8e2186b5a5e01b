"""Recognizes and flags the errors that show that a model's provider is unavailable."""

import re
from dataclasses import dataclass, replace

from ._attempts import parse_retry_after
from ._causes import (
    BROKEN,
    UNKNOWN_HOST,
    Chain,
    attribute_of,
    chains_of,
    class_names_of,
    connection_failure_of,
    member_of,
    response_status_of,
    status_of,
)
from ._errors import HoldfastError, InvalidArgument

FLAG = "_holdfast_outage"
LONGEST_RETRY_AFTER_MS = 60_000
# A 429 that matches this pattern is not an outage, because waiting does not help.
PERMANENT = re.compile(
    "insufficient_quota|enforced_spend_limit_reached|request too large|PerDay", re.I
)
# OpenAI says this about exhausted credit, but Google also about its limits per minute.
VAGUE_QUOTA = re.compile("exceeded your current quota", re.I)
# Google sends its delay in the body, which some packages only quote in their message.
RETRY_DELAY = re.compile(r"retryDelay\W+([0-9]+(\.[0-9]+)?)s")
# The error codes of an outage that providers report inside a stream that began with status 200.
OVERLOAD_CODES = (
    "overloaded_error",
    "rate_limit_error",
    "rate_limit_exceeded",
    "server_error",
    "server_is_overloaded",
    "api_error",
    "timeout_error",
)
# Inside a stream, Bedrock's errors have only a name.
BEDROCK_OVERLOADS = re.compile(
    "(throttling|serviceUnavailable|internalServer|modelStreamError|modelTimeout)Exception", re.I
)
CODE_FIELDS = ("type", "code")
# An error of these classes counts as an outage even without an HTTP status or a network error.
OUTAGE_CLASSES = {
    "TimeoutError",
    "TimeoutException",  # HTTPX.
    "APITimeoutError",  # The SDKs of OpenAI and Anthropic.
    "ModelTimeoutError",  # LangChain, Pydantic AI and the OpenAI Agents SDK.
    "ModelRateLimitError",  # LangChain and Pydantic AI.
    "OpenAIResponsesServerError",
    "ModelRequestTimeout",  # Pydantic AI.
    "ModelServerError",
    "ModelUnavailableError",
}


@dataclass(frozen=True)
class Outage:
    retry_after_ms: float
    is_broken: bool = False
    """The call was not refused, but broke off or timed out. The provider may charge for it."""


def flag_outage[Error: BaseException](error: Error) -> Error:
    """Returns the same error, and flags it if it shows that the provider is unavailable.

    After a flagged error, a task waits for up to the worker's `outage_ms`. The whole handler runs
    again for each try, so flag only the errors of model calls, and only if that repeats no tool.
    """
    if not isinstance(error, BaseException):
        raise InvalidArgument("error", "must be an exception")
    chains = [*chains_of(error)]
    is_ours = any(isinstance(link, HoldfastError) for chain in chains for link in chain)
    # Never flag a cancellation (which is not an Exception), or an error caused by Holdfast.
    if isinstance(error, Exception) and not is_ours and FLAG not in vars(error):
        # Flag an exception group if any member shows an outage. Each member stands for one address
        # or fallback model, and it is enough if one of them recovers.
        chain = next(filter(_shows_outage, chains), None)
        if chain is not None:
            delay_ms = next(filter(None, map(_retry_after_ms_of, chain)), 0)
            delay_ms = min(max(delay_ms, 0), LONGEST_RETRY_AFTER_MS)
            vars(error)[FLAG] = Outage(delay_ms, _is_broken(chain))
    return error


def flag_broken_stream[Error: BaseException](error: Error) -> Error:
    """Like flag_outage(), for a caller that has seen the response begin.

    The error itself does not always show that.
    """
    if outage := outage_of(flag_outage(error)):
        vars(error)[FLAG] = replace(outage, is_broken=True)
    return error


def outage_of(error: BaseException) -> Outage | None:
    """Returns the error's outage flag. An exception group is flagged if all its members are."""
    outage: Outage | None = vars(error).get(FLAG)
    if outage is None and isinstance(error, BaseExceptionGroup):
        outages = [*filter(None, map(outage_of, error.exceptions))]
        if len(outages) == len(error.exceptions):
            delay_ms = max(each.retry_after_ms for each in outages)
            return Outage(delay_ms, any(each.is_broken for each in outages))
    return outage


def _shows_outage(chain: Chain) -> bool:
    if any("ModelQuotaExceededError" in class_names_of(link) for link in chain):
        return False
    for link in chain:
        if (status := status_of(link)) == 429:
            return not _is_permanent(chain)
        if status is not None:
            return status == 408 or (status >= 500 and status != 501)
    if codes := [failure[0] for failure in map(connection_failure_of, chain) if failure]:
        return UNKNOWN_HOST not in codes
    return any(map(_is_overload_or_timeout, chain)) and not _is_permanent(chain)


def _is_broken(chain: Chain) -> bool:
    if any(map(response_status_of, chain)):
        return False
    failures = [failure[1] for failure in map(connection_failure_of, chain) if failure]
    return all(each in BROKEN for each in failures)


def _is_overload_or_timeout(error: BaseException) -> bool:
    fields = vars(error)
    # OpenAI's SDK unwraps the body's `error` member and Anthropic's does not, so check both.
    paths = (), ("body",), ("body", "error")
    codes = [member_of(fields, *path, name) for path in paths for name in CODE_FIELDS]
    return (
        any(isinstance(code, str) and code in OVERLOAD_CODES for code in codes)
        or bool(BEDROCK_OVERLOADS.fullmatch(str(member_of(fields, "response", "Error", "Code"))))
        or not OUTAGE_CLASSES.isdisjoint(class_names_of(error))
    )


def _texts_of(error: BaseException) -> str:
    # Read the body from `_content` (HTTPX, Requests): `text` could consume a stream, or raise.
    content = attribute_of(attribute_of(error, "response"), "_content")
    return f"{error} {vars(error).get('body')} {content}"


def _is_permanent(chain: Chain) -> bool:
    texts = " ".join(map(_texts_of, chain))
    return bool(PERMANENT.search(texts) or (VAGUE_QUOTA.search(texts) and "PerMinute" not in texts))


def _retry_after_ms_of(error: BaseException) -> float | None:
    sources = [attribute_of(each, "headers") for each in (error, attribute_of(error, "response"))]
    for headers in *sources, attribute_of(error, "litellm_response_headers"):
        if not hasattr(headers, "items"):
            continue
        texts = {str(name).lower(): str(text).strip() for name, text in headers.items()}
        for name, unit_ms in ("retry-after-ms", 1), ("retry-after", 1000):
            if re.fullmatch(r"[0-9]+(\.[0-9]+)?", texts.get(name, "")):
                return unit_ms * float(texts[name])
        if (until_date_ms := parse_retry_after(texts.get("retry-after", ""))) is not None:
            return until_date_ms
    if match := RETRY_DELAY.search(_texts_of(error)):
        return 1000 * float(match[1])
    seconds = vars(error).get("retry_after")  # Pydantic AI sets it.
    return 1000 * seconds if isinstance(seconds, int | float) else None
