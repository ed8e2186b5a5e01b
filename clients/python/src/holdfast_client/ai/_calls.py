"""The states of tool calls in a message.

A model refuses a conversation in which a call has no result. An import can store any members in a
part, so only its `type` is certain.
"""

from collections.abc import Callable

from ._values import Json, Message, Part, only, without

INTERRUPTED = (
    "The answer ended before this call returned a result. The tool may or may not have run."
)
UNDECIDED = "The user continued without approving this call."


def is_call(part: Part) -> bool:
    kind: str = part["type"]
    return kind.startswith("tool-") or kind == "dynamic-tool"


def can_come_from_tool(part: Part) -> bool:
    """Whether this part or chunk is a source, a file or data, which tools write to an answer."""
    kind: str = part["type"]
    return (kind == "file" or kind.startswith(("source-", "data-"))) and not part.get("transient")


def approval_of(call: Part) -> Json:
    """Empty if the call has no approval."""
    approval = call.get("approval")
    return approval if isinstance(approval, dict) else {}


def lacks_state(call: Part) -> bool:
    """An import can store the parts of AI SDK 4, or those of a model's message."""
    return not isinstance(call.get("state"), str)


def is_finished(call: Part) -> bool:
    if lacks_state(call) or not call["state"].startswith("output-"):
        return False
    return not (call["state"] == "output-available" and call.get("preliminary"))


def _awaits_output(call: Part) -> bool:
    if call.get("state") != "approval-responded":
        return call.get("state") == "input-available"
    # From version 7, the SDK can approve a call without asking the user.
    approval = approval_of(call)
    return bool(approval.get("approved")) and approval.get("isAutomatic") is True


def is_decided(call: Part) -> bool:
    """The call was approved or denied, and a worker has to give it a result."""
    return call.get("state") == "approval-responded" and not _awaits_output(call)


def calls_of(message: Message | None) -> list[Part]:
    return [] if message is None else [part for part in message["parts"] if is_call(part)]


def calls_by_id(message: Message | None) -> dict[str, Part]:
    """Some providers reuse ids in each step, so the last call counts."""
    return {id_of(call): call for call in calls_of(message)}


def id_of(call: Part) -> str:
    id = call.get("toolCallId")
    return id if isinstance(id, str) else ""


def map_calls(message: Message, change: Callable[[Part], Part]) -> Message:
    """Returns the same object if no call changes."""
    parts = [change(part) if is_call(part) else part for part in message["parts"]]
    is_unchanged = all(new is old for new, old in zip(parts, message["parts"], strict=True))
    return message if is_unchanged else {**message, "parts": parts}


def failed_call(call: Part, error_text: str) -> Part:
    kept = without(call, "output", "preliminary")
    return {**kept, "state": "output-error", "errorText": error_text}


def closed_call(call: Part) -> Part:
    if is_finished(call):
        return call
    approval = approval_of(call)
    if not approval or approval.get("approved"):
        return failed_call(call, INTERRUPTED)
    reason = {"reason": UNDECIDED} if call.get("state") == "approval-requested" else {}
    return {**call, "state": "output-denied", "approval": {**approval, "approved": False, **reason}}


def with_decisions_closed(message: Message) -> Message:
    """For a message that no task works on: closes the decided calls that got no result."""
    return map_calls(message, lambda call: closed_call(call) if is_decided(call) else call)


def _is_unusable(part: Part) -> bool:
    state = part.get("state")
    if not is_call(part):
        return "text" in part and not part["text"] and state == "streaming"
    is_providers = part.get("providerExecuted") is True
    return state == "input-streaming" or (state == "input-available" and is_providers)


def interrupted(message: Message) -> Message:
    """What is kept of a stopped or failed answer. The user can still decide its approvals."""
    parts = [
        {**part, "state": "done"} if part["type"] in ("text", "reasoning") else part
        for part in message["parts"]
        if not _is_unusable(part)
    ]
    while parts and parts[-1]["type"] == "step-start":
        parts.pop()
    return map_calls(
        {**message, "parts": parts},
        lambda call: call if call.get("state") == "approval-requested" else closed_call(call),
    )


def _with_result(call: Part, given: Part) -> Part:
    state = given.get("state")
    if _awaits_output(call) and state in ("output-available", "output-error"):
        name = "output" if state == "output-available" else "errorText"
        return {**without(call, name), **only(given, "state", name)}
    if call.get("state") == "approval-requested" and state == "approval-responded":
        request, response = approval_of(call), approval_of(given)
        if response.get("id") == request.get("id"):
            decision = only(response, "approved", "reason")
            approval = {**without(request, "approved", "reason"), **decision}
            return {**call, "state": state, "approval": approval}
    return call


def with_tool_results(
    stored: Message, page: Message | None, *, is_followed: bool = False
) -> Message:
    """The stored message, with the page's outputs and approvals for the calls that await them.

    If another stored message follows it, its approval requests have expired, and the model may
    already have been told so.
    """
    given = calls_by_id(page)
    if is_followed:
        given = {
            id: call for id, call in given.items() if call.get("state") != "approval-responded"
        }
    return map_calls(stored, lambda call: _with_result(call, given.get(id_of(call), {})))
