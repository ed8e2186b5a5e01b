"""Which errors are flagged, and which messages are explained. Real SDKs are tested in full/."""

import asyncio
import errno
import json
import pickle
import socket
import ssl
import tarfile
import time
from email.utils import formatdate
from pathlib import Path
from types import SimpleNamespace

import pytest

from holdfast_client import Fail, InvalidArgument, RunEnded, Unavailable, flag_outage
from holdfast_client._causes import explained
from holdfast_client._outages import Outage, flag_broken_stream, outage_of
from worker_lib import StatusError, caused

VECTORS = json.loads((Path(__file__).parents[2] / "outages.json").read_bytes())


def is_flagged(error):
    assert flag_outage(error) is error
    return outage_of(error) is not None


def refused():
    return ConnectionRefusedError(errno.ECONNREFUSED, "db.internal refused")


def in_stream(body):
    return StatusError(200, body=body)


@pytest.mark.parametrize("status", [200, 399, 400, 407, 408, 409, 428, 429, 430, 499, 500, 501])
def test_rule_38_statuses_up_to_501(status):
    assert is_flagged(StatusError(status)) == (status in (408, 429, 500))


@pytest.mark.parametrize("status", [502, 529, 599, 600])
def test_rule_38_statuses_above_501_in_a_response(status):
    error = OSError()
    error.response = SimpleNamespace(status=status)
    assert is_flagged(caused(Fail(), error)) == (status < 600)


@pytest.mark.parametrize(
    "error",
    [
        refused(),
        ConnectionResetError(),
        BrokenPipeError(),
        TimeoutError(),
        ssl.SSLEOFError(),
        OSError(errno.EHOSTUNREACH, ""),
        OSError(errno.ENETUNREACH, ""),
        socket.gaierror(socket.EAI_AGAIN, ""),
        RuntimeError(refused()),
        caused(OSError(), ExceptionGroup("", [OSError(errno.EADDRNOTAVAIL, ""), refused()])),
        ExceptionGroup("", [StatusError(401), StatusError(529)]),
        caused(TimeoutError(), asyncio.CancelledError()),
        in_stream({"type": "error", "error": {"type": "overloaded_error"}}),
        in_stream({"type": "server_error"}),
        in_stream({"type": "tokens", "code": "rate_limit_exceeded"}),
        in_stream({"code": 502}),
    ],
    ids=repr,
)
def test_rule_38_connections_timeouts_and_overloads_are_flagged(error):
    assert is_flagged(error)


@pytest.mark.parametrize(
    "error",
    [
        KeyError("bug"),
        FileNotFoundError(errno.ENOENT, ""),
        tarfile.ReadError(),
        ssl.SSLCertVerificationError(),
        socket.gaierror(socket.EAI_NONAME, ""),
        StatusError(429, "You exceeded your current quota"),
        StatusError(429, body={"code": "insufficient_quota"}),
        StatusError(429, "Request too large for gpt"),
        in_stream({"code": "rate_limit_exceeded", "message": "Request too large"}),
        in_stream({"type": "invalid_request_error"}),
        in_stream({"type": ["server_error"]}),
        caused(StatusError(400), refused()),
        Unavailable("", problem={"status": 503}),
        caused(TimeoutError(), Unavailable(""), refused()),
        ExceptionGroup("", [refused(), Unavailable("")]),
        caused(asyncio.CancelledError(), refused()),
        caused(RunEnded(), refused()),
    ],
    ids=repr,
)
def test_rule_38_other_errors_are_not_flagged(error):
    assert not is_flagged(error)


def error_for(provider, status, headers, body):
    """The error in which the provider's SDK reports a response of outages.json."""
    error = Exception(f"{status} {body}")
    error.response = SimpleNamespace(status_code=status, headers=headers)
    if provider == "bedrock":
        error.response = {"Error": {"Code": body["name"], "Message": body["message"]}}
        error.response["ResponseMetadata"] = {"HTTPStatusCode": status}
    elif provider == "google":
        error.code, error.status = body["error"]["code"], body["error"]["status"]
    else:
        error.body = body["error"] if provider == "openai" else body
    return error


@pytest.mark.parametrize("vector", VECTORS, ids=lambda each: f"{each['provider']}: {each['name']}")
def test_rule_38_the_vectors(vector):
    error = error_for(*(vector[name] for name in ("provider", "status", "headers", "body")))
    expected = vector["outage"] and Outage(**vector["outage"])
    assert outage_of(flag_outage(caused(Fail(), error))) == expected


def test_rule_38_botocore_and_litellm_keep_details_in_their_own_attributes():
    unreachable = Exception("Could not connect to the endpoint URL")
    unreachable.kwargs = {"error": refused()}
    assert outage_of(flag_outage(unreachable)) == Outage(0)
    cut = type("ProtocolError", (type("HTTPError", (Exception,), {}),), {})()
    assert outage_of(flag_outage(cut)) == Outage(0, is_broken=True)
    limited = StatusError(429, litellm_response_headers={"retry-after": "7"})
    assert outage_of(flag_outage(limited)) == Outage(7000)


def test_rule_38_a_call_is_broken_if_it_may_have_reached_the_model():
    marked = flag_broken_stream(StatusError(503))
    errors = refused(), OSError(errno.ETIMEDOUT, ""), ConnectionResetError(), TimeoutError(), marked
    assert [outage_of(flag_outage(each)).is_broken for each in errors] == [False] * 2 + [True] * 3
    assert outage_of(ExceptionGroup("", [flag_outage(refused()), marked])).is_broken
    assert outage_of(flag_broken_stream(StatusError(400))) is None


def test_rule_38_a_bug_during_the_handling_of_an_outage_is_not_flagged():
    with pytest.raises(KeyError) as caught:
        try:
            raise flag_outage(StatusError(529))
        except StatusError:
            {}["bug"]
    assert outage_of(caught.value.__context__) and not is_flagged(caught.value)


def test_rule_38_a_chain_has_at_most_eight_errors_and_may_be_a_cycle():
    assert is_flagged(caused(*(OSError() for _ in range(7)), ExceptionGroup("", [refused()])))
    assert not is_flagged(caused(*(OSError() for _ in range(8)), refused()))
    members = [OSError() for _ in range(50)]
    group = ExceptionGroup("", members)
    for member in members:
        member.__cause__ = group
    assert not is_flagged(group)


def test_rule_38_a_group_counts_as_flagged_only_if_all_its_members_are():
    flagged = [flag_outage(StatusError(503, headers={"Retry-After": f"{i}"})) for i in (1, 2)]
    assert outage_of(ExceptionGroup("", flagged)).retry_after_ms == 2000
    assert outage_of(ExceptionGroup("", [*flagged, refused()])) is None


def test_rule_38_unusual_errors():
    class Unfinished(TimeoutError):
        response = property(lambda _: 1 / 0)

    assert is_flagged(Unfinished())
    assert outage_of(pickle.loads(pickle.dumps(flag_outage(refused()))))
    with pytest.raises(InvalidArgument, match="error must be an exception"):
        flag_outage("text")


@pytest.mark.parametrize(
    ("headers", "delay_ms"),
    [
        ({}, 0),
        ({"Retry-After": "2.5"}, 2500),
        ({"Retry-After": "60"}, 60_000),
        ({"Retry-After": "61"}, 60_000),
        ({"Retry-After": "9" * 5000}, 60_000),
        ({"Retry-After": "9", "retry-after-ms": "60001"}, 60_000),
        ({"Retry-After": "9", "retry-after-ms": "1500"}, 1500),
        ({"Retry-After": "9", "retry-after-ms": "nan"}, 9000),
        ({"Retry-After": formatdate(1_000_030, usegmt=True)}, 30_000),
        ({"Retry-After": formatdate(999_999, usegmt=True)}, 0),
        ({"Retry-After": "Fri, 01 Jan 99999 00:00:00 GMT"}, 0),
        ({"Retry-After": "-1"}, 0),
        ({"Retry-After": "soon"}, 0),
    ],
)
def test_rule_39_retry_after(headers, delay_ms, monkeypatch):
    monkeypatch.setattr(time, "time", lambda: 1_000_000)
    error = flag_outage(caused(Fail(), StatusError(503, headers=headers)))
    assert outage_of(error).retry_after_ms == delay_ms


@pytest.mark.parametrize(
    ("message", "cause", "addition"),
    [
        ("Connection error.", refused(), " (ECONNREFUSED: the connection was refused)"),
        (
            "Connection error.",
            socket.gaierror(socket.EAI_NONAME, "db.internal"),
            " (ENOTFOUND: the host name is unknown)",
        ),
        ("Connection error.", KeyError(), ""),
        ("Connection error. Please try again.", refused(), ""),
    ],
)
def test_rule_38_only_a_vague_message_is_explained(message, cause, addition):
    assert explained(caused(OSError(message), cause)) == message + addition
