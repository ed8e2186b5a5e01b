"""No call reaches the data of another user by accident."""

import asyncio
import math
from collections.abc import Callable

import pytest

from cluster import until
from holdfast_client import (
    AsyncHoldfast,
    Conflict,
    Holdfast,
    InvalidArgument,
    NotFound,
    Operations,
    Task,
    safe_id,
)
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


def in_transaction(hf, method, key, **options):
    with hf.transaction() as tx:
        getattr(tx.items, method)(key, 2, **options)


def use_lock(hf, key):
    with hf.lock(key, ttl_ms=60_000, wait_ms=math.inf) as lock, hf.transaction() as tx:
        tx.check(lock)


# Each call that can give an item a value.
WRITES = [
    lambda hf, key, **options: hf.items.put(key, 2, **options),
    lambda hf, key, **options: hf.items.put(key, b"2", **options),
    lambda hf, key, **options: hf.items.patch(key, 2, **options),
    lambda hf, key, **options: hf.items.add(key, 2, **options),
    lambda hf, key, **options: asyncio.run(hf.as_async().items.put(key, 2, **options)),
    lambda hf, key, **options: in_transaction(hf, "put", key, **options),
    lambda hf, key, **options: in_transaction(hf, "patch", key, **options),
    lambda hf, key, **options: in_transaction(hf, "add", key, **options),
]


def test_only_a_conditional_write_takes_another_users_item(hf):
    for i, write in enumerate(WRITES):
        row = hf.items.put(f"cart/{i}", 1, user_id="ada")
        with pytest.raises(Conflict) as refusal:
            write(hf, row.key, user_id="bob")
        assert refusal.value.type == "owner-differs"
        write(hf, row.key, user_id="bob", if_match=row.revision)
        assert hf.items.get_many([row.key])[row.key].user_id == "bob"


def test_each_call_works_with_an_item_of_a_session_and_a_write_needs_that_session(hf):
    id = safe_id("auth0|1")
    prefix, key = f"@session/{id}/", f"@session/{id}/vote"

    def assert_absent():
        for write in *WRITES, use_lock:
            with pytest.raises(NotFound, match=id):
                write(hf, key)
        with pytest.raises(NotFound):
            hf.items.touch(key)
        assert (hf.items.get(key), hf.items.delete(key)) == (None, False)

    assert_absent()
    with hf.transaction() as tx:
        tx.sessions.put(id)
        tx.items.put(key, 1)
    for write in WRITES:
        hf.items.put(key, 1, ttl_ms=600_000)
        write(hf, key)
        assert hf.items.get(key).value != 1
    hf.items.touch(key)
    use_lock(hf, f"{prefix}lock")
    rows = *hf.items.search(prefix=prefix).items, *hf.items.list(prefix=prefix)
    assert [*(row.key for row in rows), *hf.items.get_many([key])] == [key] * 3
    hf.items.put(f"{prefix}other", 1)
    assert (hf.items.delete(key), hf.items.delete_prefix(prefix)) == (True, 1)

    hf.items.put(key, 1)
    hf.sessions.delete(id)
    until(lambda: not hf.items.list(prefix=prefix).to_list())
    assert_absent()
