"""What is kept of an answer that was stopped, has failed, or is too large."""

from collections.abc import Callable

from ..._fitting import REMOVED, is_large_output, without_oldest_outputs
from .._calls import calls_of, failed_call, interrupted, is_call, map_calls
from .._values import MAX_MESSAGE_BYTES, Message, Part, size_of, why_too_deep, why_unstorable
from .assembler import last_step_start
from .prompt import is_own_call


def up_to_last_call(
    message: Message, least: int, counts: Callable[[Part], bool] = lambda call: "input" in call
) -> Message:
    """Ends the message with the step of its last call that counts, but keeps `least` parts."""
    parts: list[Part] = message["parts"]
    calls = (i for i, part in enumerate(parts, 1) if is_own_call(part) and counts(part))
    end = max(calls, default=0)
    while 0 < end < len(parts) and parts[end]["type"] != "step-start":
        end += 1
    return {**message, "parts": parts[: max(end, least)]}


def without_last_text(message: Message, is_wholly_own: bool) -> Message:
    """Empties the last step, unless it calls a tool. A model would repeat or reject a half text."""
    parts: list[Part] = message["parts"]
    start = last_step_start(parts)
    # Without steps, an earlier task's part of the message cannot be told from this one's.
    if any(map(is_own_call, parts[start:])) or (start == 0 and not is_wholly_own):
        return message
    return {**message, "parts": parts[:start]}


def _without_output(part: Part) -> Part | None:
    has_output = is_call(part) and part.get("state") == "output-available"
    return (
        failed_call(part, REMOVED) if has_output and is_large_output(part.get("output")) else None
    )


def fitted(message: Message, other_bytes: int) -> tuple[Message, int]:
    """Removes outputs if the message and `other_bytes` exceed a transaction, and counts them."""
    size_bytes = size_of(message) if calls_of(message) else 0
    if size_bytes + other_bytes <= MAX_MESSAGE_BYTES:
        return message, 0
    parts, removed = without_oldest_outputs(message["parts"], size_bytes, _without_output)
    return {**message, "parts": parts}, removed


def _unless_too_deep(call: Part) -> Part:
    reason = why_too_deep({"parts": [call]})
    return failed_call(call, f"The tool has run, but its output {reason}.") if reason else call


def shortened(message: Message, base: Message, other_bytes: int) -> tuple[Message, int]:
    """Like `fitted`, for an incomplete message. It can also lose its last text, or all it adds."""
    message = map_calls(message, _unless_too_deep)
    for each in message, up_to_last_call(message, len(base["parts"])):
        shorter, removed = fitted(each, other_bytes)
        if not why_unstorable(shorter):
            return shorter, removed
    return interrupted(base), 0
