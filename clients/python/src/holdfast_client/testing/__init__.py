"""A new namespace for each test of an application, with any test runner."""

import os
import uuid
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any

from .._client import Holdfast
from .._cluster import open_tests
from .._errors import HoldfastError, InvalidArgument, NotFound
from .._settings import endpoints_of, variable
from ._dev_node import DevNode

__all__ = ["temporary_namespace"]

_node = DevNode()


def _server_variables(options: dict[str, Any]) -> dict[str, str]:
    """Replaces all of the usual variables, which may name a production cluster and its token."""
    endpoints, token, ca = (options.get(name) for name in ("endpoints", "token", "ca"))
    urls = variable("HOLDFAST_TEST_ENDPOINTS")
    if endpoints is not None or urls is not None:
        token = variable("HOLDFAST_TEST_TOKEN") if token is None else token
        ca = variable("HOLDFAST_TEST_CA") if ca is None else ca
    if endpoints is not None:
        urls = ",".join(each.url_with_port for each in endpoints_of(endpoints, ca is not None))
    return {
        "HOLDFAST_ENDPOINTS": urls or _node.url(),
        "HOLDFAST_TOKEN": token if isinstance(token, str) else "",
        "HOLDFAST_CA": os.fsdecode(ca or ""),
    }


@contextmanager
def _environment(values: dict[str, str]) -> Iterator[None]:
    before = {name: os.environ[name] for name in values if name in os.environ}
    try:
        os.environ.update(values)
        yield
    finally:
        for name in values.keys() - before.keys():
            os.environ.pop(name, None)
        os.environ.update(before)


@contextmanager
def _open_test(name: str) -> Iterator[None]:
    open_tests.add(name)
    try:
        yield
    finally:
        open_tests.remove(name)


@contextmanager
def temporary_namespace(**options: Any) -> Iterator[Holdfast]:
    """Yields a client for an empty namespace, and deletes the namespace afterwards.

    The options are those of `Holdfast`. Without `endpoints`, those in HOLDFAST_TEST_ENDPOINTS are
    used, or else `holdfastd --dev` is started. Within the block, the environment variables make
    `Holdfast()` use the same namespace, so blocks must not run concurrently in one process.
    A client that took its endpoints from the environment before the block raises on each request.
    """
    __tracebackhide__ = True  # pytest would print the options, with the token.
    if "namespace" in options:
        raise InvalidArgument("namespace", "cannot be set: each test gets a new one")
    name = f"test-{uuid.uuid4()}"
    path = f"/v1/namespaces/{name}"
    variables = _server_variables(options) | {"HOLDFAST_NAMESPACE": name}
    with _environment(variables), _open_test(name):
        client = Holdfast(namespace=name, **options)
        try:
            client.request("PUT", path, body={}, idempotency_key=None)
        except HoldfastError as error:
            # Without the client's frames: pytest would print their arguments, with the token.
            raise RuntimeError(
                f"could not create a test namespace on {variables['HOLDFAST_ENDPOINTS']}: {error}\n"
                "A secured cluster needs an admin token in HOLDFAST_TEST_TOKEN, "
                "and its certificate in HOLDFAST_TEST_CA."
            ) from None
        try:
            yield client
        finally:
            with suppress(NotFound):  # The test or an earlier attempt has deleted it.
                client.request("DELETE", path, idempotency_key=None)
