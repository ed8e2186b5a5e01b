"""What is kept of an answer that was stopped, or has failed."""

from .._calls import calls_by_id, failed_call, id_of, interrupted, map_calls
from .._values import Message, Part, is_same, why_unstorable
from .assembler import last_step_start
from .prompt import is_own_call


def up_to_last_call(message: Message, least: int) -> Message:
    """Ends the message with the step of its last tool call, but keeps at least `least` parts."""
    parts: list[Part] = message["parts"]
    calls = (i for i, part in enumerate(parts, 1) if is_own_call(part) and "input" in part)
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


def shortened(message: Message, base: Message) -> Message:
    """A message that does not fit loses its new tool outputs, then its last text, then the rest."""
    if (reason := why_unstorable(message)) is None:
        return message
    stored = calls_by_id(base)

    def without_output(call: Part) -> Part:
        if call.get("state") != "output-available" or is_same(call, stored.get(id_of(call))):
            return call
        return failed_call(call, f"The tool has run, but with its output the answer {reason}.")

    shorter = map_calls(message, without_output)
    choices = shorter, up_to_last_call(shorter, len(base["parts"]))
    return next((each for each in choices if not why_unstorable(each)), interrupted(base))
