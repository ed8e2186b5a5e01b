"""Turns a graph's interrupts into requests for approval, and the decisions into its answers.

A request's id has all that its answer needs, because a later attempt may find the interrupt gone.
"""

import re
from collections.abc import Iterator, Sequence
from typing import Any

from langgraph.types import Interrupt

from ..ai._answer.assembler import Chunk, last_step_start
from ..ai._answer.prompt import well_formed
from ..ai._calls import INTERRUPTED, approval_of, calls_of, id_of
from ..ai._values import Json, Message
from ._chat_messages import INTERRUPT_TOOL, call_chunk, stands_for_interrupt

# The interrupt, its form, the request's position in it, and the task that has asked.
REQUEST_ID = re.compile(r"([0-9a-f]{32})/(batched|per_call|plain)/(\d+)/(.+)")


def _requests_in(value: Any) -> tuple[str, list[Any]]:
    """Recognizes the two modes of HumanInTheLoopMiddleware."""
    if isinstance(value, dict) and value.get("type") == "tool_approval" and "name" in value:
        return "per_call", [value]
    if isinstance(value, dict) and value.get("action_requests") and "review_configs" in value:
        return "batched", value["action_requests"]
    return "plain", [value]


def _is_about(request: Json, call: Json) -> bool:
    is_equal = (request.get("name"), request.get("args")) == (call["name"], call["args"])
    return is_equal and request.get("tool_call_id", call["id"]) == call["id"]


def request_chunks(
    interrupts: Sequence[Interrupt], open_calls: list[Json], task_id: str
) -> Iterator[Chunk]:
    unasked = [*open_calls]
    for interrupt in interrupts:
        form, requests = _requests_in(interrupt.value)
        for i, request in enumerate(requests):
            call_id = id = f"{interrupt.id}/{form}/{i}/{task_id}"
            about = (call for call in unasked if form != "plain" and _is_about(request, call))
            if call := next(about, None):
                unasked.remove(call)
                call_id = call["id"]
            else:  # The chat does not have a subgraph's calls yet.
                yield call_chunk(id, INTERRUPT_TOOL, request)
            yield {"type": "tool-approval-request", "toolCallId": call_id, "approvalId": id}


def without_held_calls(message: Message) -> Message:
    """Omits the calls that wait for an interrupt, but need no approval themselves.

    A page would take them for its own tools, and would not send its decisions before their results.
    """
    parts = [part for part in message["parts"] if part.get("state") != "input-available"]
    return {**message, "parts": parts}


def held_call_chunks(message: Message, open_calls: Sequence[Json]) -> Iterator[Chunk]:
    """Opens the calls that a resumed graph will finish, if they are omitted or were stopped."""
    step = message["parts"][last_step_start(message["parts"]) :]
    shown = {id_of(part) for part in step if part.get("errorText") != INTERRUPTED}
    for call in open_calls:
        if call["id"] not in shown:
            yield call_chunk(call["id"], call["name"], call["args"])


def is_from_graph(approval: Json) -> bool:
    return REQUEST_ID.fullmatch(str(approval.get("id"))) is not None


def _decision_of(approval: Json) -> Json:
    if approval["approved"]:
        return {"type": "approve"}
    reason = well_formed(approval.get("reason"))
    return {"type": "reject", **({"message": reason} if reason else {})}


def answers_in(message: Message) -> dict[str, Any]:
    """By the interrupt's id. It includes earlier rounds, whose answers `prepare` leaves out."""
    rounds: dict[tuple[str, str, str], dict[int, Json]] = {}
    for approval in map(approval_of, calls_of(message)):
        if "approved" in approval and (id := REQUEST_ID.fullmatch(str(approval.get("id")))):
            rounds.setdefault((id[1], id[2], id[4]), {})[int(id[3])] = approval
    answers: dict[str, Any] = {}
    for (interrupt_id, form, _), by_position in rounds.items():
        approvals = [by_position[i] for i in sorted(by_position)]
        if form == "batched":
            answers[interrupt_id] = {"decisions": [*map(_decision_of, approvals)]}
        elif form == "per_call":
            answers[interrupt_id] = _decision_of(approvals[0])
        else:
            answers[interrupt_id] = approvals[0]["approved"] is True
    return answers


def answered_chunks(message: Message) -> Iterator[Chunk]:
    """Ends the decided calls that stand for interrupts. No tool gives them a result."""
    for call in filter(stands_for_interrupt, calls_of(message)):
        if call.get("state") in ("approval-responded", "output-error"):  # The latter after a stop.
            end = {"type": "tool-output-available", "output": True}
            is_approved = approval_of(call).get("approved")
            yield {
                **(end if is_approved else {"type": "tool-output-denied"}),
                "toolCallId": id_of(call),
            }
