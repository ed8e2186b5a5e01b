"""Uses more of the generated Python client than the manual does. The argument is a node's URL."""

import sys

from holdfast_api import Client, models
from holdfast_api.api.agents import get_agent, poll, put_agent, register_instance
from holdfast_api.api.backups import list_archives
from holdfast_api.api.cluster import get_cluster
from holdfast_api.api.items import get_item, list_items, patch_item, put_item, touch_item
from holdfast_api.api.schedules import patch_schedule, put_schedule
from holdfast_api.api.sessions import get_session, patch_session, put_session
from holdfast_api.api.tasks import complete_task, create_tasks, fail_task
from holdfast_api.api.transactions import transact

NS = "default"
client = Client(sys.argv[1])


def items_hold_any_json():
    for value in ({"a": [1]}, [1, "b"], "text", 1.5, True):
        assert put_item.sync(NS, "any/ü x", client=client, body=value).key == "any/ü x"
        assert get_item.sync(NS, "any/ü x", client=client) == value
    patch_item.sync(NS, "any/ü x", client=client, body={"b": 2})
    assert list_items.sync(NS, client=client, prefix="any/", values=True).items[0].value == {"b": 2}
    assert touch_item.sync_detailed(NS, "any/ü x", client=client, touch=True).status_code == 204
    assert touch_item.sync(NS, "counter", client=client, add=2).value == 2
    assert put_item.sync(NS, "none", client=client, body=1, if_match='"1"').revision is None


def a_transaction_writes_bytes():
    put = models.Operation(models.OperationMethod.PUT, "items/bytes", body_base64="AP8=")
    get = models.Operation(models.OperationMethod.GET, "items/bytes")
    result = transact.sync(NS, client=client, body=models.Transaction([put, get]))
    assert result.results[1].body_base64 == "AP8="


def a_worker_ends_its_task():
    put_agent.sync(NS, "worker", client=client, body=models.AgentFields(max_running=1))
    tasks = models.CreateTasksRequest([models.NewTask("worker", backoff_ms=0)])
    first, again = (
        create_tasks.sync(NS, client=client, body=tasks, idempotency_key="once") for _ in range(2)
    )
    assert first == again
    epoch = register_instance.sync(NS, "worker", "w1", client=client).epoch
    request = models.PollRequest(epoch, take=1, wait_ms=5000)
    (task,) = poll.sync(NS, "worker", "w1", client=client, body=request).tasks
    failure = models.FailRequest(task.epoch, models.ErrorFields("Timeout", "too slow"))
    assert fail_task.sync(NS, task.id, client=client, body=failure).error.message == "too slow"
    (retried,) = poll.sync(NS, "worker", "w1", client=client, body=request).tasks
    late = complete_task.sync(NS, task.id, client=client, body=models.CompleteRequest(task.epoch))
    assert (late.type_, late.epoch) == ("/problems/fenced", retried.epoch)
    complete_task.sync(NS, task.id, client=client, body=models.CompleteRequest(retried.epoch))
    assert get_agent.sync(NS, "worker", client=client).succeeded == 1


def a_patch_sends_no_defaults():
    put_session.sync(NS, "s", client=client, body=models.SessionFields(sliding=False))
    state = models.JsonObject.from_dict({"step": 1})
    patch_session.sync(NS, "s", client=client, body=models.SessionPatch(state=state))
    session = get_session.sync(NS, "s", client=client)
    assert (session.sliding, session.state["step"]) == (False, 1)

    task = models.ScheduledTaskFields("reporter")
    fields = models.ScheduleFields("@daily", task, time_zone="Europe/Berlin", paused=True)
    put_schedule.sync(NS, "daily", client=client, body=fields)
    row = patch_schedule.sync(NS, "daily", client=client, body=models.SchedulePatch(cron="@weekly"))
    assert (row.cron, row.time_zone, row.paused) == ("@weekly", "Europe/Berlin", True)


def the_cluster_is_described():
    assert get_cluster.sync(client=client).members[0].name == "n1"
    assert list_archives.sync(client=client).mirror is None


items_hold_any_json()
a_transaction_writes_bytes()
a_worker_ends_its_task()
a_patch_sends_no_defaults()
the_cluster_is_described()
