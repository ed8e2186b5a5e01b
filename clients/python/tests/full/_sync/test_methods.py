# Generated from ../_async by scripts/make_sync.py. Do not edit.
"""Every method against a real node."""

import os
from contextlib import closing
from datetime import UTC, datetime, timedelta

import pytest

from holdfast_client import (
    Changes,
    Conflict,
    Fenced,
    HoldfastError,
    Item,
    NotFound,
    Open,
    PreconditionFailed,
    safe_id,
)


@pytest.fixture
def hf(hf):
    return hf.as_sync()


def events(*data):
    return [{"type": "t", "data": each} for each in data]


def test_items_hold_any_json_and_bytes_under_any_key(hf):
    values = [None, "", False, 10**30, "half \ud83d", {"a": [1.5]}, b"", b"\0", os.urandom(4 << 20)]
    items = {f"/a b//ü?#%2e+\\&/{i}": value for i, value in enumerate(values)}
    for key, value in items.items():
        row = hf.items.put(key, value)
        assert hf.items.get(key) == Item(key, value, row.revision, None)
    found = hf.items.get_many([*items, "none"])
    assert {key: row.value for key, row in found.items()} == items
    assert [row.value for row in hf.items.list(values=True, limit=2)] == values
    for size in ((4 << 20) + 1, 16 << 20, (16 << 20) + 1):
        with pytest.raises(HoldfastError, match="413 too-large"):
            hf.items.put("large", bytes(size))


def test_items_are_changed_under_conditions_counted_touched_and_deleted(hf):
    row = hf.items.put("k", {"a": 1}, if_none_match="*", ttl_ms=60_000.5, user_id="auth0|1")
    with pytest.raises(PreconditionFailed) as caught:
        hf.items.put("k", 2, if_none_match="*")
    assert caught.value.revision == row.revision
    assert (hf.items.patch("k", {"b": 2}, if_match=[1, row.revision])).user_id == "auth0|1"
    hf.items.touch("k", ttl_ms=3_600_000)
    item = hf.items.get("k")
    assert item.value == {"a": 1, "b": 2}
    assert item.expires_at > row.created_at + timedelta(minutes=30)
    assert [hf.items.add("n", 2), hf.items.add("n", -5)] == [2, -3]
    assert [hf.items.delete("k"), hf.items.delete("k")] == [True, False]


def test_rule_11_thousands_of_items_are_listed_read_and_deleted(hf):
    keys = [f"many/{i:04}" for i in range(2560)]
    for start in range(0, len(keys), 256):
        with hf.transaction() as tx:
            for key in keys[start : start + 256]:
                tx.items.put(key, key)
    assert [row.key for row in hf.items.list(prefix="many/").to_list()] == keys
    assert [row.key for row in hf.items.list(order="desc").to_list(51)] == keys[:-52:-1]
    assert [*hf.items.get_many(keys)] == keys
    assert hf.items.delete_prefix("many/") == len(keys)


def test_sessions_and_their_logs(hf):
    id = (hf.sessions.create(user_id="ada", agent_id="a", state={"a": 1})).id
    assert (hf.sessions.patch(id, state={"b": 2}, agent_id=None)).agent_id is None
    hf.sessions.touch(id, ttl_ms=60_000)
    hf.sessions.append(id, events(1, 2, 3, 4), expected_seq=0, state_patch={"a": None})
    with pytest.raises(Conflict, match="sequence-conflict"):
        hf.sessions.append(id, events(5), expected_seq=3)
    with pytest.raises(Fenced):
        hf.sessions.append(id, events(5), session_epoch=9)
    assert (hf.sessions.rewind(id, 3, expected_seq=4)).deleted == 1
    assert (hf.sessions.trim(id, 2)).first_seq == 2
    assert [event.data for event in hf.sessions.events(id, limit=1)] == [2, 3]
    assert (hf.sessions.events(id).page()).last_seq == 3
    assert (hf.sessions.get(id)).state == {"b": 2}
    hf.sessions.put("a:b@c")
    assert [row.id for row in hf.sessions.list(user_id="ada")] == [id]
    assert [hf.sessions.delete(id), hf.sessions.get(id)] == [True, None]
    with pytest.raises(NotFound):
        hf.sessions.events("none").to_list()


def test_a_transaction_has_every_kind_of_operation(hf):
    with hf.transaction() as tx:
        tx.items.put("bytes", b"\xff")
        read = tx.items.get("bytes")
        skipped = tx.items.put("bytes", 1, if_none_match="*", or_skip=True)
        tx.items.put("json", {"a": 1})
        tx.items.patch("json", {"b": 2})
        tx.items.touch("json", ttl_ms=60_000)
        tx.items.add("n", 1)
        tx.items.delete("n")
        tx.items.check("n", if_none_match="*")
        tx.sessions.put("s")
        tx.sessions.patch("s", status="paused")
        tx.sessions.append("s", events(1, 2, 3))
        tx.sessions.rewind("s", 2)
        tx.sessions.trim("s", 2)
        tx.sessions.check("s", if_match="*")
        session = tx.sessions.get("s")
        tx.sessions.delete("s")
        tx.tasks.create("a", id="t")
        tx.tasks.create_many([{"agent_id": "a"}])
        tx.tasks.cancel("t")
    assert [i for i, result in enumerate(tx.results) if result.status >= 300] == [skipped]
    assert (tx.results[read].body, tx.results[session].body["event_count"]) == (b"\xff", 1)
    with hf.transaction(consistency="own-writes") as tx:
        tx.items.get("json")
    assert tx.results[0].body == {"a": 1, "b": 2}


def test_a_task_shows_its_attempts_and_can_skip_its_backoff(hf):
    hf.tasks.create("person", id="t", backoff_ms=3_600_000)
    hf.request("POST", "tasks/t/fail", body={"epoch": 0, "error": {"type": "Broken"}})
    task = hf.tasks.get("t")
    assert [attempt.error.type for attempt in task.attempts] == ["Broken"]
    assert task.waiting.until == task.run_at
    assert (hf.tasks.retry("t")).run_at == task.run_at
    assert (hf.tasks.retry("t", now=True)).run_at < task.run_at


def test_rule_28_the_second_decision_is_fenced_also_after_a_retry(hf):
    hf.tasks.create("person", id="t", run_at=datetime.now(UTC))
    assert (hf.tasks.wait("t", wait_ms=10)).status == "queued"
    hf.tasks.cancel("t")
    hf.tasks.retry("t")
    hf.tasks.decide("t", "yes", effects=lambda tx: tx.items.add("decisions", 1))
    with pytest.raises(Fenced):
        hf.tasks.decide("t", "no", effects=lambda tx: tx.items.add("decisions", 1))
    assert [task.result for task in hf.tasks.list(status="succeeded", values=True)] == ["yes"]
    assert (hf.items.get("decisions")).value == 1


def test_schedules_the_change_feed_and_other_paths(hf):
    with closing(hf.changes(prefix="tasks/")) as feed:
        assert next(feed) == Open()
        hf.schedules.put("s", cron="@daily", task={"agent_id": "a"})
        hf.schedules.patch("s", cron="@every 1s")
        while not isinstance(frame := next(feed), Changes):
            pass
    assert frame.changes[0].resource.startswith("tasks/s@")
    assert [schedule.cron for schedule in hf.schedules.list()] == ["@every 1s"]
    assert [hf.schedules.delete("s"), hf.schedules.get("s")] == [True, None]
    assert (hf.request("PUT", "agents/a", body={"max_running": 2})).body["max_running"] == 2
    assert (hf.request("GET", "/v1/cluster", consistency="stale")).body["leader"] == "n1"
    with pytest.raises(NotFound, match="not-found"):
        hf.request("HEAD", "items/none")


@pytest.mark.parametrize("path", ["/v1", "/v1/namespaces/default", "/ui"])
def test_an_endpoint_with_a_wrong_path_is_an_error_not_missing_data(cluster, path):
    endpoint = cluster.endpoints[0] + path
    wrong = cluster.client(endpoints=[endpoint]).as_sync()
    with pytest.raises(NotFound, match=f" from {endpoint}: "):
        wrong.items.get("k")


@pytest.mark.parametrize("length", [100, 101, 128, 129])
def test_a_schedule_accepts_every_safe_id(hf, length):
    id = safe_id("x" * length)
    row = hf.schedules.put(id, cron="@daily", task={"agent_id": "a"})
    assert (row.id == id) == (len(id) <= 100)
    hf.schedules.patch(id, paused=True)
    assert (hf.schedules.get(id)).paused and (hf.schedules.get(row.id)).paused
    assert hf.schedules.delete(id)


def test_an_agent_is_configured_paused_and_deleted(hf):
    assert (hf.agents.get("a"), hf.agents.summary("a")) == (None, None)
    row = hf.agents.put("a", max_running=2, metadata={"team": "x"})
    assert (hf.agents.pause("a", 600_000)).paused_until > row.created_at
    with pytest.raises(PreconditionFailed):
        hf.agents.resume("a", if_match=row.revision)
    hf.agents.resume("a")
    hf.agents.patch("a", max_running=None)
    [agent] = hf.agents.list().to_list()
    assert (agent.max_running, agent.paused_until, agent.metadata) == (None, None, {"team": "x"})
    assert [hf.agents.delete("a") for _ in range(2)] == [True, False]


def test_the_failed_tasks_of_an_agent_are_summarized_and_retried_by_error(hf):
    hf.tasks.create_many([{"agent_id": "a", "max_attempts": 1}] * 3)
    hf.request("PUT", "agents/a/instances/i", body={})
    [instance] = hf.agents.instances("a").to_list()
    poll = {"epoch": instance.epoch, "holding": {}, "take": 3}
    tasks = (hf.request("POST", "agents/a/instances/i/poll", body=poll)).body["tasks"]
    for task, type in zip(tasks, "AAB", strict=True):
        body = {"epoch": task["epoch"], "error": {"type": type, "message": "m"}}
        hf.request("POST", f"tasks/{task['id']}/fail", body=body)

    assert hf.agents.retry("a", error_type="A") == 2
    summary = hf.agents.summary("a")
    [waiting], [failure] = summary.waiting.items, summary.failures.items
    assert (waiting.count, failure.type, failure.newest.message) == (2, "B", "m")
    assert waiting.oldest.since <= summary.now


def test_a_bulk_change_continues_beyond_one_request(hf):
    for _ in range(7):
        hf.tasks.create_many([{"agent_id": "a"}] * 143)
    typed = hf.tasks.create("a", type="t")
    assert hf.agents.cancel("a", type=None) == 1001
    assert hf.agents.cancel("a", max_revision=typed.revision - 1) == 0
    assert hf.agents.cancel("a") == 1
    assert hf.agents.purge("a", "cancelled") == 1002
