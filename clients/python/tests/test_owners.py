"""No call reaches the data of another user by accident."""

from collections.abc import Callable

import pytest

from holdfast_client import AsyncHoldfast, Conflict, Holdfast, InvalidArgument, Operations, Task
from steps_lib import run


@pytest.mark.parametrize("kind", [Holdfast, AsyncHoldfast])
@pytest.mark.parametrize(
    ("name", "select"),
    [
        ("user_id", lambda hf: hf.sessions.list(user_id=None)),
        ("user_id", lambda hf: hf.tasks.list(user_id=None, values=True)),
        ("session_id", lambda hf: hf.tasks.list(session_id=None)),
        ("user_id", lambda hf: hf.changes(user_id=None)),
    ],
)
def test_a_missing_user_does_not_select_everyone(
    kind: type[Holdfast | AsyncHoldfast], name: str, select: Callable[[object], object]
) -> None:
    with pytest.raises(InvalidArgument, match="every user's data") as refusal:
        select(kind())
    assert refusal.value.argument == name


def append_as_bob(effects: Operations) -> None:
    effects.sessions.append("chat", [{"type": "t", "data": 1}], create={"user_id": "bob"})


@pytest.mark.parametrize(
    "write",
    [
        lambda task: append_as_bob(task.effects),
        lambda task: task.effects.tasks.create("shipping", id="order"),
        lambda task: task.step("save", lambda step: append_as_bob(step.effects)),
    ],
)
def test_a_task_is_not_retried_if_its_effects_name_a_foreign_id(
    hf: Holdfast, write: Callable[[Task], object]
) -> None:
    hf.sessions.put("chat", user_id="ada")
    hf.tasks.create("mailer", id="order")
    runs = []

    def handle(task: Task) -> None:
        runs.append(task.attempt)
        write(task)

    task = run(hf, handle)
    assert (task.status, runs) == ("failed", [1])
    assert "another" in task.error.message


def test_a_put_keeps_the_owner_of_a_session_unless_its_user_id_is_none(hf: Holdfast) -> None:
    hf.sessions.put("chat", user_id="ada")
    with pytest.raises(Conflict) as refusal:
        hf.sessions.put("chat", user_id="bob")
    assert refusal.value.type == "owner-differs"
    assert hf.sessions.put("chat").user_id == "ada"
    assert hf.sessions.put("chat", user_id=None).user_id is None
