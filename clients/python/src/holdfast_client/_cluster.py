"""The settings and state that all calls of one client share."""

import functools
import os
import ssl
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from . import _checks as check
from . import _settings as settings
from ._addresses import FailedAddresses
from ._background.caller import Caller
from ._background.witness import Witness
from ._errors import InvalidArgument
from ._hooks import Hook
from ._io_async import AsyncPools
from ._io_sync import Pools
from ._options import Consistency, TokenSource
from ._patience import ResponseTimes
from ._time import pick

if TYPE_CHECKING:
    from ._background.draft_sender import DraftSender

MOST_REFUSED = 64

_system_trust = functools.cache(ssl.create_default_context)

open_tests: set[str] = set()
"""The namespace of each open block of `temporary_namespace`."""


class Cluster:
    def __init__(
        self,
        endpoints: str | Sequence[str] | None,
        namespace: str | None,
        token: str | TokenSource | None,
        ca: settings.Certificates | None,
        allow_plain_http: bool,
        consistency: Consistency,
        deadline_ms: float,
        around_request: Hook | None = None,
        around_handler: Hook | None = None,
    ) -> None:
        check.boolean(allow_plain_http, "allow_plain_http")
        check.consistency(consistency, "consistency")
        check.limit_ms(deadline_ms, "deadline_ms")
        hooks = {"around_request": around_request, "around_handler": around_handler}
        check.keywords(hooks, dict.fromkeys(hooks, check.function))
        ca = settings.variable("HOLDFAST_CA") if ca is None else ca
        token = settings.variable("HOLDFAST_TOKEN") if token is None else token
        self.endpoints = settings.endpoints_of(endpoints, ca is not None)
        self._is_barred_from_tests = endpoints is None and not open_tests
        self.namespace = settings.namespace_of(namespace)
        self.base = f"/v1/namespaces/{self.namespace}/"
        self.authorize = settings.authorizer_of(token)
        self.has_token_function = callable(token)
        self.consistency = consistency
        self.deadline_ms = deadline_ms
        self.around_request = around_request
        self.around_handler = around_handler
        self.current = pick(len(self.endpoints))
        """The index of the endpoint at which calls begin, unless their Affinity names another."""
        self.response_times = ResponseTimes()
        self.revision = 0
        """The highest revision seen in any response."""
        self.has_warned_of_headers = False
        self.draft_senders: dict[int, DraftSender] = {}
        """One sender per process id, because the background thread does not survive a fork."""
        self._witnesses: dict[int, list[Witness]] = {}
        self.refused_tokens = tuple[str, ...]()
        """Witnesses ask no more with these, because nodes log each refusal."""

        for endpoint in self.endpoints:
            if (
                token
                and endpoint.scheme == "http"
                and not (endpoint.is_loopback or allow_plain_http)
            ):
                raise InvalidArgument(
                    "endpoints",
                    f"has {endpoint}, which would receive the token unencrypted: "
                    "use https://, or set allow_plain_http",
                )
        trust = None if ca is None else settings.trust_of(ca)
        if trust is None and any(endpoint.scheme == "https" for endpoint in self.endpoints):
            trust = _system_trust()
        if trust is not None:
            trust.set_alpn_protocols(["http/1.1"])
        failed = FailedAddresses()
        self.sync_pools = Pools(trust, failed)
        self.async_pools = AsyncPools(trust, failed)

    def witnesses(self) -> list[Witness]:
        """This process's witness for each endpoint. There is none with a single endpoint."""
        if (pid := os.getpid()) not in self._witnesses:
            count = len(self.endpoints) if len(self.endpoints) > 1 else 0
            self._witnesses.setdefault(pid, [Witness(self, index) for index in range(count)])
        return self._witnesses[pid]

    def note_refused(self, authorization: str) -> None:
        self.refused_tokens = (*self.refused_tokens, authorization)[-MOST_REFUSED:]

    def check_use(self) -> None:
        """Raises during a test if the endpoints are those of the environment outside all tests."""
        if open_tests and self._is_barred_from_tests:
            raise InvalidArgument(
                "endpoints",
                f"is missing, so this client would use {self.endpoints[self.current]} during a "
                "test: create the client during the test, or pass endpoints",
            )


@dataclass(frozen=True)
class Scope:
    """A call's cluster and, inside a handler, the task epoch that fences the call's writes."""

    cluster: Cluster
    fence: str | None = None
    """The value of the Task-Epoch header."""
    caller: Caller | None = None
    """The context in which the background thread calls the token function."""

    def for_background(self) -> "Scope":
        """Returns a scope whose background calls run the token function in the current context."""
        return replace(self, caller=Caller()) if self.cluster.has_token_function else self

    def unfenced(self) -> "Scope":
        return replace(self, fence=None)
