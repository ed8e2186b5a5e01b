# Generated from ../_async by scripts/make_sync.py. Do not edit.
"""What conformance.json cannot say: arguments, tokens, TLS, and real sockets."""

import math
import os
import pickle
import random
import time
import tomllib
from contextlib import ExitStack, closing, contextmanager
from datetime import UTC, datetime
from pathlib import Path
from uuid import UUID

import pytest

from cluster import Cluster, frozen, take_port
from fake import ok, problem
from holdfast_client import (
    UNSET,
    Event,
    Fenced,
    Holdfast,
    InvalidArgument,
    Open,
    OutcomeUnknown,
    PreconditionFailed,
    Unavailable,
    new_id,
)
from holdfast_client._io_sync import sleep_until
from relay import Relay
from servers import serving

EVENT = {"type": "t", "data": 1}
CIRCULAR = []
CIRCULAR.append(CIRCULAR)
UNAUTHENTICATED = problem(401, "unauthenticated")


def nested(depth):
    return [nested(depth - 1)] if depth else 1


def script(fake, *answers):
    """The requests get these answers, and are kept."""
    fake.on_request = lambda request: (
        request.answer(answers[len(fake.requests)]),
        fake.requests.append(request),
    )
    return fake.requests


@pytest.mark.parametrize(
    ("argument", "use"),
    [
        ("key", lambda hf: hf.items.get(None)),
        ("key", lambda hf: hf.items.get("ü" * 192 + "x")),
        ("key", lambda hf: hf.items.get("half \ud83d")),
        ("keys", lambda hf: hf.items.get_many("abc")),
        ("value.a[1]", lambda hf: hf.items.put("k", {"a": [1, math.nan]})),
        ("value.a", lambda hf: hf.items.put("k", {"a": {1}})),
        ("value", lambda hf: hf.items.put("k", {1: "a"})),
        ("value", lambda hf: hf.items.put("k", datetime.now(UTC))),
        ("value" + "[0]" * 8, lambda hf: hf.items.put("k", CIRCULAR)),
        ("value" + "[0]" * 8, lambda hf: hf.items.put("k", nested(65))),
        ("ttl", lambda hf: hf.items.put("k", 1, ttl=5)),
        ("ttl_ms", lambda hf: hf.items.put("k", 1, ttl_ms="5")),
        ("if_match", lambda hf: hf.items.put("k", 1, if_match=True)),
        ("idempotency_key", lambda hf: hf.items.put("k", 1, idempotency_key="a\n")),
        ("or_skip", lambda hf: hf.items.put("k", 1, or_skip=True)),
        ("amount", lambda hf: hf.items.add("k", 0.5)),
        ("prefix", lambda hf: hf.items.delete_prefix("")),
        ("limit", lambda hf: hf.items.list(limit=501)),
        ("id", lambda hf: hf.sessions.get("x" * 129)),
        ("id", lambda hf: hf.sessions.get("s\n")),
        ("id", lambda hf: hf.sessions.get("ü")),
        ("user_id", lambda hf: hf.sessions.create(user_id=7)),
        ("metadata", lambda hf: hf.sessions.create(metadata={"count": 1})),
        ("events", lambda hf: hf.sessions.append("s", [EVENT] * 257)),
        ("events[1].data", lambda hf: hf.sessions.append("s", [EVENT, {"type": "t"}])),
        ("create", lambda hf: hf.sessions.append("s", [EVENT], create=True)),
        ("after_seq", lambda hf: hf.sessions.follow("s", after_seq="3")),
        ("agent_id", lambda hf: hf.tasks.create(None)),
        ("run_at", lambda hf: hf.tasks.create("a", run_at=datetime(2030, 1, 1))),
        ("tasks[0].priority", lambda hf: hf.tasks.create_many([{"agent_id": "a", "priority": 10}])),
        ("task", lambda hf: hf.schedules.put("s", cron="@daily")),
        ("the transaction", lambda hf: hf.transaction().items.put("k", 1)),
        ("concurrency", lambda hf: hf.worker("a", print, concurrency=10_001)),
        ("path", lambda hf: hf.request("GET", "items/%2E%2e/stats")),
        ("headers", lambda hf: hf.request("GET", "stats", headers={"a": "b\r\nc: d"})),
        ("endpoints", lambda hf: Holdfast("a:port")),
        ("endpoints", lambda hf: Holdfast("/var/lib/holdfast")),
        ("namespace", lambda hf: Holdfast(namespace="My App")),
        ("ca", lambda hf: Holdfast(ca="no-such-file.pem")),
    ],
)
def test_a_bad_argument_is_refused_with_its_name(fake, argument, use):
    with pytest.raises(InvalidArgument) as caught:
        use(fake.client().as_sync())
    assert (caught.value.argument, fake.requests) == (argument, [])
    assert str(caught.value).startswith(f"{argument} ")


def test_null_and_absent_differ_and_values_at_the_limits_are_sent(fake):
    hf = fake.client().as_sync()
    requests = script(fake, ok({"items": [{}]}), ok(), ok())
    hf.tasks.create("a", lane=None, run_at=datetime(2030, 1, 1, tzinfo=UTC), payload="ü\ud83d")
    hf.sessions.patch("x" * 128, user_id=None, agent_id=UNSET)
    hf.items.put("ü" * 192, nested(64), ttl_ms=None, idempotency_key="x" * 128)
    task = {
        "lane": None,
        "run_at": "2030-01-01T00:00:00+00:00",
        "payload": "ü\ud83d",
        "agent_id": "a",
    }
    assert [request.body for request in requests] == [
        {"tasks": [task]},
        {"user_id": None},
        nested(64),
    ]


def test_a_transaction_is_not_sent_after_an_exception(fake):
    with pytest.raises(KeyError):
        with fake.client().as_sync().transaction() as tx:
            tx.items.put("k", 1)
            raise KeyError
    assert fake.requests == []


def test_rule_1_the_variables_count_as_people_write_them_and_proxies_do_not(monkeypatch):
    nowhere = f"http://127.0.0.1:{take_port()}"
    with serving(lambda request: [f"{request.path} {request.headers['authorization']}"]) as url:
        monkeypatch.setenv("HOLDFAST_ENDPOINTS", f'"{nowhere}/, {url.removeprefix("http://")}"\r')
        monkeypatch.setenv("HOLDFAST_NAMESPACE", "chat")
        monkeypatch.setenv("HOLDFAST_TOKEN", "secret\n")
        for name in ("http_proxy", "HTTP_PROXY", "ALL_PROXY"):
            monkeypatch.setenv(name, nowhere)
        reply = Holdfast().request("GET", "stats")
    assert reply.body == "/v1/namespaces/chat/stats Bearer secret"


def test_rule_2_the_deadline_is_for_the_whole_response():
    def trickle(request):
        for _ in range(10_000):
            time.sleep(0.02)
            yield "x"

    with serving(trickle) as url, pytest.raises(OutcomeUnknown, match="may have been executed"):
        Holdfast(url, deadline_ms=1000).items.put("k", 1)


def test_rule_3_keys_do_not_come_from_the_generator_that_programs_seed():
    ids = []
    for _ in range(2):
        random.seed(1)
        ids.append(UUID(new_id()))
    assert (ids[0].version, ids[0].node == ids[1].node) == (7, False)


def test_rule_6_an_error_can_be_sent_to_another_process(fake):
    script(fake, problem(409, "fenced", epoch=9))
    with pytest.raises(Fenced) as caught:
        fake.client().as_sync().items.put("k", 1)
    copy = pickle.loads(pickle.dumps(caught.value))
    assert (str(copy), copy.epoch) == ("PUT /v1/namespaces/default/items/k: 409 fenced: d", 9)


def test_rule_7_an_unreachable_cluster_has_not_executed_the_write():
    with pytest.raises(Unavailable, match=r"127\.0\.0\.1:\d+.*the write was not executed$"):
        Holdfast(f"127.0.0.1:{take_port()}", deadline_ms=200).items.put("k", 1)


def test_rule_7_a_last_attempt_that_times_out_does_not_hide_the_earlier_failure(fake):
    script(fake, problem(503, "no-leader"), "stall")
    with pytest.raises(Unavailable, match="no response in time; earlier: 503 no-leader"):
        fake.client().as_sync().items.get("k", deadline_ms=1000)


def test_rule_12_a_ca_is_trusted_by_its_client_alone():
    with Cluster(size=1, secure=True) as cluster:
        ca, saved = cluster.ca, cluster.directory / "saved.pem"
        saved.write_text(f"Our CA:\n{ca}", "utf-8-sig", newline="\r\n")
        with pytest.raises(ValueError, match="is not UTF-8"):
            Holdfast(cluster.endpoints, ca=ca.encode("utf-16"))
        for form in (ca, ca.encode(), saved, str(saved), ca.replace("\n", "\\n")):
            hf = Holdfast(f"127.0.0.1:{cluster.nodes[0].api}", ca=form, token=cluster.token)
            assert (hf.request("GET", "/v1/whoami")).body["name"] == "tests"
        cluster.cli("tls", "new", cluster.directory / "other.pem")
        for other in (None, cluster.cli("tls", "ca", cluster.directory / "other.pem")):
            with pytest.raises(Unavailable, match="no certificate can be verified"):
                cluster.client(ca=other).as_sync().items.put("k", 1, deadline_ms=math.inf)


def test_rule_2_silence_over_tls_is_a_timeout():
    with Cluster(size=1, secure=True) as cluster:
        hf = cluster.client().as_sync()
        hf.items.put("k", value := bytes(range(256)) * 4096)
        assert (hf.items.get("k")).value == value
        with frozen(node := cluster.nodes[0]):
            os.waitpid(node.process.pid, os.WUNTRACED)
            with pytest.raises(Unavailable, match="no response in time"):
                hf.items.get("k", deadline_ms=100)


def test_rule_13_a_token_function_is_asked_before_each_attempt_and_once_for_a_fresh_one(fake):
    asked = []

    def token(refresh):
        asked.append(refresh)
        if len(asked) == 1:
            raise OSError("offline")
        return f"token{len(asked)}"

    requests = script(fake, "cut", UNAUTHENTICATED, "cut", UNAUTHENTICATED, ok())
    with pytest.raises(Exception, match="401 unauthenticated"):
        fake.client(token=token).as_sync().items.put("k", 1)
    assert asked == [False, False, False, True, False]
    assert len({request.headers["idempotency-key"] for request in requests}) == 1
    fake.client(token=lambda: "plain").as_sync().items.put("k", 1)
    tokens = [request.headers["authorization"].split()[1] for request in requests]
    assert tokens == ["token2", "token3", "token4", "token5", "plain"]


def test_rule_13_a_token_is_in_no_error_or_log_and_goes_unencrypted_only_to_loopback(fake, caplog):
    caplog.set_level("DEBUG")
    script(fake, "cut", problem(403, "forbidden"))
    with pytest.raises(Exception, match="403") as caught:
        fake.client(token="secret").as_sync().items.get("k")
    errors = [caught.value]
    for options in (
        {"endpoints": "n1", "token": "secret"},
        {"token": "secret ü"},
        {"endpoints": "http://me:secret@n1"},
    ):
        with pytest.raises(InvalidArgument) as caught:
            Holdfast(**options)
        errors.append(caught.value)
    assert "trying again" in caplog.text
    assert "secret" not in caplog.text + repr([(error, vars(error)) for error in errors])
    for endpoint in ("localhost", "127.8.0.1", "[::1]", "https://n1"):
        Holdfast(endpoint, token="secret")
    Holdfast("n1", token="secret", allow_plain_http=True)


def test_rule_15_more_streams_than_a_pool_has_leave_calls_working():
    with Cluster(size=1) as cluster:
        hf = cluster.client().as_sync()
        hf.sessions.put("s")
        with ExitStack() as stack:
            streams = [stack.enter_context(closing(hf.sessions.follow("s"))) for _ in range(101)]
            for stream in streams:
                assert next(stream) == Open()
            hf.sessions.append("s", [{"type": "t", "data": "a\u2028b"}])
            for stream in streams:
                event = next(stream)
                assert (type(event), event.data, event.created_at.tzinfo) == (
                    Event,
                    "a\u2028b",
                    UTC,
                )


TAKEN, BUSY, DONE = ok({"revision": 8}, 201), problem(412, "precondition-failed"), ok(status=204)


def timeline(requests):
    return [(request.at_ms, request.line.split()[0]) for request in requests]


def test_rule_29_a_lock_is_taken_in_new_calls_renewed_and_deleted(fake):
    hf = fake.client().as_sync()
    requests = script(
        fake,
        BUSY,
        BUSY,
        TAKEN,
        DONE,
        DONE,
        ok({"revision": 9, "results": []}),
        problem(500, "internal"),
    )
    with hf.lock("l", ttl_ms=3000) as lock:
        sleep_until(2500)
        with hf.transaction() as tx:
            tx.check(lock)
    sleep_until(60_000)
    assert timeline(requests) == [
        (0, "PUT"),
        (10, "PUT"),
        (30, "PUT"),
        (1030, "POST"),
        (2030, "POST"),
        (2500, "POST"),
        (2500, "DELETE"),
    ]
    assert len({request.headers["idempotency-key"] for request in requests[:3]}) == 3
    assert requests[0].headers["if-none-match"] == "*"
    assert requests[3].headers["if-match"] == requests[6].headers["if-match"] == '"8"'
    assert requests[5].body["ops"] == [
        {"method": "CHECK", "path": "items/l", "headers": {"If-Match": '"8"'}}
    ]
    assert (lock.token, lock.lost.is_set()) == (8, False)


@pytest.mark.parametrize(("options", "end_ms"), [({"wait_ms": 0}, 0), ({}, 30_000)])
def test_rule_29_the_caller_limits_the_wait(fake, options, end_ms):
    fake.on_request = lambda request: request.answer(BUSY)
    with pytest.raises(PreconditionFailed):
        with fake.client().as_sync().lock("l", ttl_ms=3000, **options):
            pytest.fail("the lock is not free")
    assert fake.now == end_ms


def test_rule_30_a_lock_that_took_long_is_renewed_first_or_taken_again(fake):
    requests = script(
        fake, "stall", TAKEN, problem(404, "not-found"), TAKEN | {"wait_ms": 1001}, DONE, DONE
    )
    with fake.client().as_sync().lock("l", ttl_ms=3000):
        assert timeline(requests) == [
            (0, "PUT"),
            (2000, "PUT"),
            (2000, "POST"),
            (2010, "PUT"),
            (3011, "POST"),
        ]


@pytest.mark.parametrize(
    ("answers", "lost_ms"),
    [
        ([BUSY], 1000),
        ([problem(404, "not-found")], 1000),
        (
            [
                problem(503, "no-leader") | {"wait_ms": 900},
                DONE,
                problem(429, "rate-limited", retry_after_ms=9000),
            ],
            4000,
        ),
    ],
)
def test_rule_30_a_lock_is_lost_when_it_is_gone_or_its_time_is_over(fake, answers, lost_ms):
    requests = script(fake, TAKEN, *answers, BUSY)
    with fake.client().as_sync().lock("l", ttl_ms=3000) as lock:
        sleep_until(lost_ms - 1)
        assert not lock.lost.is_set()
        sleep_until(lost_ms + 1)
        assert lock.lost.is_set()
        sleep_until(60_000)
        assert len(requests) == 1 + len(answers)


def test_rule_2_a_slow_upload_continues_while_it_makes_progress(fake):
    fake.ms_per_kib = 50
    script(fake, ok())
    fake.client(deadline_ms=60_000).as_sync().items.put("k", bytes(1 << 20))
    assert fake.now == 1024 * 50


@pytest.mark.parametrize(
    ("endpoints", "deadline_ms", "times"),
    [(1, 60_000, [0, 10_010, 30_030]), (1, 12_000, [0, 10_010]), (3, 12_000, [0, 8000])],
)
def test_rule_2_a_buffered_upload_gets_time_for_its_size(fake, endpoints, deadline_ms, times):
    requests = script(fake, *["stall"] * 3)
    hf = fake.client(endpoints, deadline_ms=deadline_ms).as_sync()
    with pytest.raises(OutcomeUnknown):
        hf.items.put("k", bytes(1000 << 10))
    assert [request.at_ms for request in requests] == times


def test_rule_31_a_hook_surrounds_all_attempts_and_cannot_hide_an_error(fake):
    seen = []

    @contextmanager
    def hook(request):
        request.headers |= {"Traceparent": "t", "User-Agent": "shop", "Idempotency-Key": "same"}
        try:
            yield
            seen.append((request.method, request.path, request.background, request.status))
        except PreconditionFailed as error:
            seen.append(error.status)

    requests = script(fake, "cut", ok(status=201), BUSY)
    hf = fake.client(around_request=hook).as_sync()
    hf.items.put("k", 1, ttl_ms=1000)
    with pytest.raises(PreconditionFailed):
        hf.items.put("k", 2)
    assert seen == [("PUT", "/v1/namespaces/default/items/k", False, 201), 412]
    for request in requests:
        assert (request.headers["traceparent"], request.headers["user-agent"]) == ("t", "shop")
        assert request.headers["idempotency-key"] != "same"


def test_rule_31_an_invalid_hook_is_named_before_anything_is_sent(fake):
    @contextmanager
    def two_lines(request):
        request.headers["a"] = "b\r\nc: d"
        yield

    for hook, name in [(two_lines, "request.headers"), (repr, "around_request"), (1, "around_")]:
        with pytest.raises(InvalidArgument, match=name):
            fake.client(around_request=hook).as_sync().items.get("k")
    assert fake.requests == []


@pytest.mark.parametrize("fails_first", [True, False])
def test_rule_31_a_failing_hook_does_not_stop_background_requests(fake, caplog, fails_first):
    @contextmanager
    def hook(request):
        assert not (request.background and fails_first)
        try:
            yield
        finally:
            assert not request.background

    requests = script(fake, TAKEN, DONE, BUSY, BUSY)
    with fake.client(around_request=hook).as_sync().lock("l", ttl_ms=3000) as lock:
        sleep_until(2500)
        assert (len(requests), lock.lost.is_set()) == (3, True)
    assert caplog.text.count("around_request failed for POST") == 2


def test_rule_32_the_user_agent_has_the_version_of_the_package(fake):
    project = tomllib.loads((Path(__file__).parents[2] / "pyproject.toml").read_text())["project"]
    requests = script(fake, ok())
    fake.client().as_sync().tasks.cancel("t")
    assert requests[0].headers["user-agent"] == f"holdfast-client-python/{project['version']}"
    assert (requests[0].headers["content-length"], requests[0].text) == ("0", b"")


def test_get_works_behind_a_gateway_that_hides_all_headers(cluster):
    direct = Holdfast(cluster.endpoints)
    with Relay(cluster.endpoints[0]) as relay:
        behind = Holdfast(relay.endpoint)
        for value in ({"items": [], "missing": ["hidden"]}, None, b"1"):
            direct.items.put("hidden", value, ttl_ms=600_000)
            assert behind.items.get("hidden") == direct.items.get("hidden")
        assert behind.items.get("hidden/none") is None


def test_after_a_bare_value_only_a_response_that_names_the_key_is_believed(fake, caplog):
    bare = {**ok({"status": "maintenance"}), "bare": True}
    requests = script(
        fake,
        *(bare, problem(404, "not-found", resource="item")),
        *(bare, ok({"items": [], "missing": ["other"]})),
        *(bare, ok({"items": [], "missing": ["k"]})),
    )
    assert fake.client().as_sync().items.get("k") is None
    assert len(requests) == 6
    [warning] = [each.message for each in caplog.records if each.levelname == "WARNING"]
    assert "ETag and Holdfast-Revision" in warning
